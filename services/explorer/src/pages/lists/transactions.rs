//! `GET /transactions`: all transactions, filtered by kind, address and date.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::{TxFilter, TxKind, TxView};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::text;

use crate::pages::frame::failure::{PageQuery, PageResult, page_or_error};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::table::{BATCH, Columns, optional, plain, stream};
use crate::pages::transaction::summary::{self, Progress};
use crate::state::Explorer;
use crate::texts::Texts;
use crate::views::filter::{Dates, UncheckedDates};
use crate::views::paths::ROWS;
use crate::views::transactions::filters::Filters;
use crate::views::transactions::timestamp_hash;
use crate::views::transactions::{Counterparty, TransactionSummary};

impl Filters {
    pub(crate) fn form(
        &self,
        dates: &Dates,
        path: &str,
        reference: Option<&str>,
        explorer: &Explorer,
        t: &Texts,
    ) -> Html {
        Html::of(&FilterForm {
            t,
            path,
            is_set: self.kind.is_some()
                || self.address.is_some()
                || self.is_unconfirmed()
                || reference.is_some_and(|it| !it.is_empty()),
            kinds: kind_choices(&self.resolve(dates, explorer), t),
            is_unconfirmed: self.is_unconfirmed(),
            address: self.address.as_ref().map_or("", |address| &address.text),
            reference,
            days: dates.days(),
        })
    }
}

#[derive(Template)]
#[template(path = "_filters.html")]
struct FilterForm<'a> {
    t: &'a Texts,
    path: &'a str,
    /// Whether the list is filtered by more than dates. A filter in use is not folded away.
    is_set: bool,
    kinds: Vec<KindChoice>,
    is_unconfirmed: bool,
    address: &'a str,
    /// `None` for a list without this filter.
    reference: Option<&'a str>,
    days: [String; 2],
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
    form: Html,
    payments: String,
    is_unconfirmed: bool,
    unconfirmed_count: usize,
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
    PageQuery(dates): PageQuery<UncheckedDates>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let dates = dates.allow_reversed();
    let outcome = show(&explorer, &visit, &filters, &dates, start.cursor).await;
    page_or_error(&explorer, &visit, outcome)
}

/// `GET /transactions.csv`.
pub(crate) async fn table(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
    PageQuery(dates): PageQuery<UncheckedDates>,
) -> Response {
    let dates = dates.allow_reversed();
    let outcome = write_table(&explorer, filters.resolve(&dates, &explorer)).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(
    explorer: &Explorer,
    visit: &Visit,
    filters: &Filters,
    dates: &Dates,
    cursor: Option<u64>,
) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let mut snapshot = explorer.snapshot().await?;
    let filter = filters.resolve(dates, explorer);
    let found = snapshot.list_txs(&filter, cursor, ROWS).await?;
    let progress = Progress::of(explorer, &snapshot, t);
    let row = |view: &TxView| Row {
        link: html::link("tx", &view.transaction.txid().to_string()),
        kind: summary::coinbase_label(view, t)
            .or_else(|| timestamp_hash(view).map(|_| t.explain.timestamp))
            .unwrap_or_else(|| kind_label(TxKind::of(view, filter.has_stake), t)),
        sender: summary::sender(view, &explorer.names, t),
        payment: summary::payment_without_payer(view, explorer, t),
        when: view
            .time()
            .map(|time| html::age(time, now, t))
            .unwrap_or_default(),
        status: progress.linked_words(view),
    };
    let link = |path, cursor: Option<u64>| filters.link(dates, path, cursor);
    let page = TransactionsPage {
        page: Page::new(explorer, visit, t.transactions)
            .in_section("transactions")
            .api(link("/v1/transactions", cursor)),
        form: filters.form(dates, "/transactions", None, explorer, t),
        payments: link("/payments", None),
        is_unconfirmed: filter.is_unconfirmed,
        unconfirmed_count: snapshot.pool.len(),
        rows: found.views.iter().map(row).collect(),
        csv: link("/transactions.csv", None),
        newest: cursor.map(|_| link("/transactions", None)),
        older: found
            .next_cursor
            .map(|next| link("/transactions", Some(next))),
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

fn largest(parties: &[Counterparty]) -> String {
    optional(parties.first().and_then(|party| party.address.as_ref()))
}

/// Formats `address:satoshis` for each party, with the script in hex for one without an address.
fn amounts(parties: &[Counterparty]) -> String {
    let pair = |party: &Counterparty| {
        format!(
            "{}:{}",
            party.address.as_ref().unwrap_or(&party.script),
            party.amount_sat
        )
    };
    parties.iter().map(pair).collect::<Vec<_>>().join(" ")
}

const COLUMNS: Columns<'_, TransactionSummary> = &[
    ("txid", &|row| plain(&row.txid)),
    ("kind", &|row| plain(row.kind.name())),
    ("time", &|row| optional(row.time.map(text::iso_time))),
    ("height", &|row| {
        optional(row.block.as_ref().map(|block| block.height))
    }),
    ("largest_sender", &|row| largest(&row.senders)),
    ("largest_recipient", &|row| largest(&row.recipients)),
    ("recipients_sat", &|row| {
        plain(
            row.recipients
                .iter()
                .map(|party| party.amount_sat)
                .sum::<i64>(),
        )
    }),
    ("fee_sat", &|row| optional(row.fee_sat)),
    ("recipients", &|row| amounts(&row.recipients)),
];

async fn write_table(explorer: &Explorer, filter: TxFilter) -> PageResult {
    let shared = explorer.clone();
    let read = move |mut snapshot: Snapshot, cursor| {
        let (explorer, filter) = (shared.clone(), filter.clone());
        async move {
            let found = snapshot
                .list_txs(&filter, Some(cursor), BATCH as usize)
                .await?;
            let rows = TransactionSummary::with_proposers_of(
                Vec::new(),
                &explorer,
                &mut snapshot,
                &found.views,
            )
            .await?;
            Ok((rows, found.next_cursor))
        }
    };
    stream(
        explorer,
        "transactions",
        COLUMNS,
        (explorer.snapshot().await?, u64::MAX),
        read,
    )
    .await
}
