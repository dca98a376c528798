//! `GET /transactions`: all transactions, filtered by kind, address and date.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::{TxFilter, TxKind};

use crate::pages::frame::failure::{PageQuery, PageResult, page_or_error};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::table::stream;
use crate::pages::transaction::columns;
use crate::pages::transaction::summary;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::filter::{Dates, UncheckedDates};
use crate::views::transactions::ListedTx;
use crate::views::transactions::filters::Filters;
use crate::views::transactions::lists::{self, TransactionList};
use crate::views::transactions::timestamp_hash;

impl Filters {
    pub(crate) fn form(
        &self,
        dates: &Dates,
        path: &str,
        reference: Option<&str>,
        explorer: &Views,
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
    rewards: Option<String>,
    newest: Option<String>,
    older: Option<String>,
}

/// Lists transactions.
pub(crate) async fn list(
    State(explorer): State<Views>,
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
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(filters): PageQuery<Filters>,
    PageQuery(dates): PageQuery<UncheckedDates>,
) -> Response {
    let dates = dates.allow_reversed();
    let rows = lists::all(&explorer, filters.resolve(&dates, &explorer)).await;
    let outcome = rows.map(|rows| stream("transactions", &columns::of_list(), rows));
    page_or_error(&explorer, &visit, outcome)
}

async fn show(
    explorer: &Views,
    visit: &Visit,
    filters: &Filters,
    dates: &Dates,
    cursor: Option<u64>,
) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let filter = filters.resolve(dates, explorer);
    let found = TransactionList::load(explorer, &filter, cursor).await?;
    let row = |tx @ ListedTx { view, .. }: &ListedTx| Row {
        link: html::link("tx", &view.transaction.txid().to_string()),
        kind: summary::coinbase_label(view, t)
            .or_else(|| timestamp_hash(view).map(|_| t.explain.timestamp))
            .unwrap_or_else(|| kind_label(TxKind::of(view, filter.has_stake), t)),
        sender: summary::sender(view, explorer, t),
        payment: summary::payment_without_payer(view, explorer, t),
        when: view
            .time()
            .map(|time| html::age(time, now, t))
            .unwrap_or_default(),
        status: summary::linked_state(tx, t),
    };
    let link = |path, cursor: Option<u64>| filters.link(dates, path, cursor);
    let page = TransactionsPage {
        page: Page::new(explorer, visit, t.transactions)
            .in_section("transactions")
            .api(link("/v1/transactions", cursor)),
        form: filters.form(dates, "/transactions", None, explorer, t),
        payments: link("/payments", None),
        is_unconfirmed: filter.is_unconfirmed,
        unconfirmed_count: found.unconfirmed_count,
        rows: found.rows.iter().map(row).collect(),
        csv: link("/transactions.csv", None),
        rewards: filters.rewards_link(dates, "/transactions"),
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
