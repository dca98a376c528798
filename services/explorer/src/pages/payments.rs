//! `GET /payments`, `/payments.csv` and `/v1/payments`: one row for each output.

use std::collections::HashSet;
use std::fmt::{self, Display};
use std::str::FromStr;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use synod_explorer_index::explore::{ExploreError, TxFilter, TxView};
use synod_explorer_index::names::Names;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::TxNumber;
use synod_explorer_index::text;
use synod_primitives::hex;
use synod_service::page::{self, Paged};
use synod_service::{ApiError, Json, Query};
use utoipa::ToSchema;

use super::counterparties::{Party, change_and_paid, senders};
use super::failure::{PageQuery, PageResult, page_or_error};
use super::filter::{Dates, Renamed};
use super::html::{self, Html};
use super::inputs_outputs::references;
use super::page::{Page, Visit, respond};
use super::parts::ROWS;
use super::references::{ReferenceQuery, cell, columns};
use super::table::{BATCH, Columns, optional, plain, stream, untrusted};
use super::transactions::Filters;
use super::v1::read_error;
use crate::http::esplora::body::address_of;
use crate::http::state::Explorer;

/// The most transactions that are read at once.
const STRIDE: usize = 200;

/// A spendable output.
#[derive(Serialize, ToSchema)]
pub(crate) struct OutputPayment {
    /// The Unix time of its block, or else of its arrival in the mempool.
    time: i64,
    /// The height of its block; null in the mempool.
    height: Option<u32>,
    /// Its transaction.
    txid: String,
    /// Its index there.
    vout: u32,
    /// The recipient; null for a script without an address.
    address: Option<String>,
    /// The recipient's name; null if it has none.
    name: Option<String>,
    /// The locking script in hex.
    script: String,
    /// The amount.
    amount_sat: i64,
    /// Whether it returns to a sender or to the same demo wallet. Change to a new address looks like a payment.
    is_change: bool,
    /// The address that contributes most to the inputs; null for a coinbase.
    largest_sender: Option<String>,
    /// The payer's reference, which is untrusted text; absent if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    reference: Option<String>,
}

const COLUMNS: Columns<'_, OutputPayment> = &[
    ("time", &|row| text::iso_time(row.time)),
    ("height", &|row| optional(row.height)),
    ("txid", &|row| plain(&row.txid)),
    ("vout", &|row| plain(row.vout)),
    ("address", &|row| optional(row.address.as_ref())),
    ("name", &|row| optional(row.name.as_deref().map(untrusted))),
    ("amount_sat", &|row| plain(row.amount_sat)),
    ("is_change", &|row| plain(row.is_change)),
    ("largest_sender", &|row| {
        optional(row.largest_sender.as_ref())
    }),
    ("script", &|row| plain(&row.script)),
    ("reference", &|row| optional(row.reference.as_ref())),
];

/// The first output of a page: the cursor of its transaction, and its index.
#[derive(Clone, Copy)]
struct Position(u64, u32);

impl Position {
    const NEWEST: Self = Self(u64::MAX, 0);
}

impl Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0, self.1)
    }
}

impl FromStr for Position {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (transaction, vout) = text.split_once('.').unwrap_or_default();
        Ok(Self(transaction.parse()?, vout.parse()?))
    }
}

/// Iterates over the outputs from `first` on that match the filter.
fn payments_of(
    view: &TxView,
    first: u32,
    filter: &TxFilter,
    names: &Names,
) -> impl Iterator<Item = OutputPayment> {
    let sender = senders(view).first().and_then(Party::address);
    let (change, _) = change_and_paid(view, names);
    let change: HashSet<&[u8]> = change
        .into_iter()
        .map(|output| output.script_pubkey.as_bytes())
        .collect();
    let references = references(&view.transaction);
    (0..)
        .zip(view.transaction.outputs())
        .skip(first as usize)
        .filter_map(move |(vout, output)| {
            let script = output.script_pubkey.as_bytes();
            if synod_script::is_unspendable(script)
                || filter
                    .script
                    .is_some_and(|key| key != script_key(&output.script_pubkey))
            {
                return None;
            }
            let address = address_of(script);
            Some(OutputPayment {
                time: view.time()?,
                height: view.number().map(TxNumber::height),
                txid: view.transaction.txid().to_string(),
                vout,
                name: address.as_deref().and_then(|address| names.of(address)),
                address,
                script: hex::encode(script),
                amount_sat: output.value.sat(),
                is_change: change.contains(script),
                largest_sender: sender.clone(),
                reference: references.get(&(vout as usize)).map(plain),
            })
        })
}

async fn read(
    mut snapshot: Snapshot,
    filter: &TxFilter,
    names: &Names,
    start: Position,
    limit: usize,
) -> Result<(Vec<OutputPayment>, Option<Position>), ExploreError> {
    let (mut rows, mut before) = (Vec::new(), Some(start.0.saturating_add(1)));
    while before.is_some() {
        let found = snapshot
            .list_txs(filter, before, STRIDE.min(limit + 1))
            .await?;
        for (cursor, view) in found.cursors.into_iter().zip(&found.views) {
            let first = if cursor == start.0 { start.1 } else { 0 };
            for payment in payments_of(view, first, filter, names) {
                if rows.len() == limit {
                    return Ok((rows, Some(Position(cursor, payment.vout))));
                }
                rows.push(payment);
            }
        }
        before = found.next_cursor;
    }
    Ok((rows, None))
}

/// A page of payments.
#[derive(Serialize, ToSchema)]
pub(crate) struct OutputPaymentPage {
    /// The payments.
    items: Vec<OutputPayment>,
}

/// List payments
///
/// One item for each spendable output, the newest transaction first; 50 by default. Repeat the filters with each cursor.
#[utoipa::path(
    get, path = "/v1/payments", operation_id = "listOutputPayments", tag = "synod",
    params(Renamed<Filters>, Renamed<Dates>, page::PageQuery),
    responses((status = 200, description = "A page of payments.", body = OutputPaymentPage)),
)]
pub(crate) async fn list(
    State(explorer): State<Explorer>,
    Query(filters): Query<Filters>,
    Query(dates): Query<Dates>,
    Query(query): Query<page::PageQuery>,
) -> Result<Json<Paged<OutputPaymentPage>>, ApiError> {
    let start = query.parse_cursor()?.unwrap_or(Position::NEWEST);
    let snapshot = explorer.snapshot().await.map_err(read_error)?;
    let (filter, limit) = (
        filters.resolve(&dates, &explorer),
        query.limit.unwrap_or(ROWS),
    );
    let (items, next) = read(snapshot, &filter, &explorer.names, start, limit)
        .await
        .map_err(read_error)?;
    Ok(Json(Paged {
        body: OutputPaymentPage { items },
        next_cursor: next.map(plain),
    }))
}

/// `GET /payments.csv`.
pub(crate) async fn table(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
    PageQuery(dates): PageQuery<Dates>,
    PageQuery(query): PageQuery<ReferenceQuery>,
) -> Response {
    let marking = query.marking();
    let (filter, names) = (filters.resolve(&dates, &explorer), explorer.names.clone());
    let batch = move |snapshot, start| {
        let (filter, names) = (filter.clone(), names.clone());
        async move {
            let (mut rows, next) = read(snapshot, &filter, &names, start, BATCH as usize).await?;
            for row in &mut rows {
                row.reference = cell(row.reference.as_deref(), marking);
            }
            Ok((rows, next))
        }
    };
    let outcome = async {
        stream(
            &explorer,
            "payments",
            columns(COLUMNS, marking),
            (explorer.snapshot().await?, Position::NEWEST),
            batch,
        )
        .await
    };
    page_or_error(&explorer, &visit, outcome.await)
}

/// Where the page begins.
#[derive(Deserialize)]
pub(crate) struct ListStart {
    cursor: Option<String>,
}

#[derive(Template)]
#[template(path = "payments.html")]
struct PaymentsPage {
    page: Page,
    form: Html,
    rows: Vec<OutputPayment>,
    csv: String,
    newest: Option<String>,
    older: Option<String>,
}

impl PaymentsPage {
    /// Returns the link to the file with references, if the page shows any.
    fn csv_with_references(&self) -> Option<String> {
        let separator = if self.csv.contains('?') { '&' } else { '?' };
        let has_reference = self.rows.iter().any(|row| row.reference.is_some());
        has_reference.then(|| format!("{}{separator}references=true", self.csv))
    }
}

/// `GET /payments`.
pub(crate) async fn show(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
    PageQuery(dates): PageQuery<Dates>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let (t, cursor) = (
        visit.language.texts(),
        start.cursor.and_then(|text| text.parse().ok()),
    );
    let link = |path, cursor: Option<Position>| filters.link(&dates, path, cursor);
    let outcome = async {
        let (snapshot, filter) = (
            explorer.snapshot().await?,
            filters.resolve(&dates, &explorer),
        );
        let (rows, next) = read(
            snapshot,
            &filter,
            &explorer.names,
            cursor.unwrap_or(Position::NEWEST),
            ROWS,
        )
        .await?;
        let page = PaymentsPage {
            page: Page::new(&explorer, &visit, t.lists.by_output)
                .in_section("transactions")
                .api(link("/v1/payments", cursor)),
            form: filters.form(&dates, "/payments", &explorer, t),
            rows,
            csv: link("/payments.csv", None),
            newest: cursor.map(|_| link("/payments", None)),
            older: next.map(|_| link("/payments", next)),
        };
        PageResult::Ok(respond(StatusCode::OK, &page))
    };
    page_or_error(&explorer, &visit, outcome.await)
}
