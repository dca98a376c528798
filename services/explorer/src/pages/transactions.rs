//! `GET /transactions`: all transactions, filtered by kind and date.

use std::ops::Range;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::de::{self, IntoDeserializer};
use serde::{Deserialize, Deserializer};
use synod_explorer_index::explore::{TxFilter, TxKind, TxView, parse_period};
use synod_explorer_index::text;
use utoipa::{IntoParams, ToSchema};

use super::counterparties::{self, Party};
use super::failure::{PageQuery, PageResult, page_or_error, refusal_page};
use super::html::{self, Html};
use super::page::{Page, Visit, respond};
use super::parts::ROWS;
use super::preferences::encode;
use super::summary::{self, Progress, has_stake};
use super::table::{MAX_ROWS, Table, plain};
use super::texts::Texts;
use crate::http::state::Explorer;

/// The transactions that are in memory while a CSV file is written.
const CSV_BATCH: usize = 1000;

/// The filters of the list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Filters {
    /// Only transactions of this kind. By default, all but coinbases.
    #[serde(default, deserialize_with = "unless_empty")]
    kind: Option<TxKind>,
    /// `confirmed` (the default) lists the chain, `unconfirmed` the mempool.
    #[serde(default, deserialize_with = "unless_empty")]
    #[param(inline)]
    status: Option<Source>,
    /// The first day in UTC (`2026-01-31`) or second (`2026-01-31T09:00:00Z`).
    #[serde(default, deserialize_with = "unless_empty")]
    #[param(value_type = Option<String>)]
    from: Option<DateBound>,
    /// The last day or second, inclusive.
    #[serde(default, deserialize_with = "unless_empty")]
    #[param(value_type = Option<String>)]
    to: Option<DateBound>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum Source {
    Confirmed,
    Unconfirmed,
}

/// A day or a second.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct DateBound {
    text: String,
    seconds: Range<i64>,
}

impl TryFrom<String> for DateBound {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let seconds = parse_period(&text)
            .ok_or("expected a date such as 2026-01-31 or 2026-01-31T09:00:00Z")?;
        Ok(Self { text, seconds })
    }
}

/// A form also sends the fields that were left empty.
fn unless_empty<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let text = String::deserialize(deserializer)?;
    if text.is_empty() {
        return Ok(None);
    }
    let value: de::value::StringDeserializer<D::Error> = text.into_deserializer();
    T::deserialize(value).map(Some)
}

impl Filters {
    pub(super) fn resolve(&self, explorer: &Explorer) -> TxFilter {
        let start = self.from.as_ref().map_or(0, |bound| bound.seconds.start);
        let end = self.to.as_ref().map_or(i64::MAX, |bound| bound.seconds.end);
        TxFilter {
            kind: self.kind,
            period: start..end,
            is_unconfirmed: self.is_unconfirmed(),
            has_stake: has_stake(explorer),
        }
    }

    fn is_unconfirmed(&self) -> bool {
        self.status == Some(Source::Unconfirmed)
    }

    /// Appends the filters and a cursor to a path.
    fn link(&self, path: &str, cursor: Option<u64>) -> String {
        let pairs = [
            self.kind.map(|kind| format!("kind={}", kind.name())),
            self.is_unconfirmed()
                .then(|| "status=unconfirmed".to_owned()),
            self.from
                .as_ref()
                .map(|bound| format!("from={}", encode(&bound.text))),
            self.to
                .as_ref()
                .map(|bound| format!("to={}", encode(&bound.text))),
            cursor.map(|cursor| format!("cursor={cursor}")),
        ];
        let pairs: Vec<String> = pairs.into_iter().flatten().collect();
        let separator = if pairs.is_empty() { "" } else { "?" };
        format!("{path}{separator}{}", pairs.join("&"))
    }
}

/// Where the page begins.
#[derive(Deserialize)]
pub(crate) struct ListStart {
    cursor: Option<u64>,
}

struct KindChoice {
    name: &'static str,
    label: &'static str,
    is_selected: bool,
}

struct Row {
    link: Html,
    kind: &'static str,
    sender: Option<Html>,
    payment: Html,
    when: Html,
    status: Html,
}

#[derive(Template)]
#[template(path = "transactions.html")]
struct TransactionsPage {
    page: Page,
    kinds: Vec<KindChoice>,
    is_unconfirmed: bool,
    unconfirmed_count: usize,
    first_day: String,
    last_day: String,
    rows: Vec<Row>,
    csv: String,
    newest: Option<String>,
    older: Option<String>,
}

/// Lists transactions.
pub(crate) async fn list(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let outcome = show(&explorer, &visit, &filters, start.cursor).await;
    page_or_error(&explorer, &visit, outcome)
}

/// `GET /transactions.csv`.
pub(crate) async fn table(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
) -> Response {
    let outcome = write_table(&explorer, &visit, &filters).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(
    explorer: &Explorer,
    visit: &Visit,
    filters: &Filters,
    cursor: Option<u64>,
) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let mut snapshot = explorer.snapshot().await?;
    let filter = filters.resolve(explorer);
    let found = snapshot.list_txs(&filter, cursor, ROWS).await?;
    let progress = Progress::of(explorer, &snapshot, t);
    let row = |view: &TxView| Row {
        link: html::link("tx", &view.transaction.txid().to_string()),
        kind: kind_label(TxKind::of(view, filter.has_stake), t),
        sender: summary::sender(view, &explorer.names, t),
        payment: summary::payment_without_payer(view, explorer, t),
        when: view
            .time()
            .map(|time| html::age(time, now, t))
            .unwrap_or_default(),
        status: progress.linked_words(view),
    };
    let day = |bound: &DateBound| -> String {
        text::iso_time(bound.seconds.start)
            .chars()
            .take(10)
            .collect()
    };
    let page = TransactionsPage {
        page: Page::new(explorer, visit, t.transactions)
            .in_section("transactions")
            .api(filters.link("/v1/transactions", cursor)),
        kinds: kind_choices(&filter, t),
        is_unconfirmed: filter.is_unconfirmed,
        unconfirmed_count: snapshot.pool.len(),
        first_day: filters.from.as_ref().map(day).unwrap_or_default(),
        last_day: filters.to.as_ref().map(day).unwrap_or_default(),
        rows: found.views.iter().map(row).collect(),
        csv: filters.link("/transactions.csv", None),
        newest: cursor.map(|_| filters.link("/transactions", None)),
        older: found
            .next_cursor
            .map(|next| filters.link("/transactions", Some(next))),
    };
    Ok(respond(StatusCode::OK, &page))
}

fn kind_choices(filter: &TxFilter, t: &Texts) -> Vec<KindChoice> {
    [
        TxKind::Payment,
        TxKind::Stake,
        TxKind::Record,
        TxKind::Coinbase,
    ]
    .into_iter()
    .filter(|kind| filter.has_stake || *kind != TxKind::Stake)
    .map(|kind| KindChoice {
        name: kind.name(),
        label: kind_label(kind, t),
        is_selected: filter.kind == Some(kind),
    })
    .collect()
}

fn kind_label(kind: TxKind, t: &Texts) -> &'static str {
    match kind {
        TxKind::Coinbase => t.reward,
        TxKind::Stake => t.stake,
        TxKind::Record => t.lists.record,
        TxKind::Payment => t.payment,
    }
}

async fn write_table(explorer: &Explorer, visit: &Visit, filters: &Filters) -> PageResult {
    let mut snapshot = explorer.snapshot().await?;
    let filter = filters.resolve(explorer);
    let mut table = Table::new(&[
        "txid",
        "kind",
        "time",
        "height",
        "largest_sender",
        "largest_recipient",
        "recipients_sat",
        "fee_sat",
    ]);
    let mut cursor = None;
    for _ in 0..MAX_ROWS as usize / CSV_BATCH {
        let found = snapshot.list_txs(&filter, cursor, CSV_BATCH).await?;
        for view in &found.views {
            let recipients = counterparties::recipients(view, &explorer.names);
            let largest = |parties: &[Party<'_>]| {
                parties.first().and_then(Party::address).unwrap_or_default()
            };
            table.row(&[
                plain(view.transaction.txid()),
                plain(TxKind::of(view, filter.has_stake).name()),
                view.time().map(text::iso_time).unwrap_or_default(),
                view.number()
                    .map(|number| plain(number.height()))
                    .unwrap_or_default(),
                largest(&counterparties::senders(view)),
                largest(&recipients),
                plain(recipients.iter().map(|party| party.amount_sat).sum::<i64>()),
                plain(view.fee_sat),
            ]);
        }
        cursor = found.next_cursor;
        if cursor.is_none() {
            return Ok(table.download("transactions"));
        }
    }
    let t = visit.language.texts();
    Ok(refusal_page(
        explorer,
        visit,
        StatusCode::PAYLOAD_TOO_LARGE,
        t.table_too_long,
        t.lists.too_long,
    ))
}
