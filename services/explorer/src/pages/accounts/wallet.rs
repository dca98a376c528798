//! `GET /wallet?q=`: the balance, transactions and addresses of a descriptor, an extended public key or a named wallet.

use std::collections::HashSet;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::{ImmatureCoin, WalletAddress, WalletScan};
use synod_explorer_index::text;

use super::scan::{self, branch_and_index};
use crate::pages::frame::failure::{PageQuery, PageResult, page_or_error};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::omitted;
use crate::pages::frame::refused_filter::invalid_wallet;
use crate::pages::frame::table::{coins, download, name_of, optional, plain, untrusted};
use crate::pages::transaction::inputs_outputs::owner_with_address;
use crate::pages::transaction::summary;
use crate::state::wallet_names::is_demo_wallet;
use crate::views::Views;
use crate::views::filter::unless_empty;
use crate::views::paging::Part;
use crate::views::paths::{ROWS, encode};
use crate::views::scripts::address_of;
use crate::views::wallet_scan::{self, GapLimit};
use crate::views::wallets::WalletSummary;

/// Whose addresses, and which of them.
#[derive(Deserialize)]
pub(crate) struct WalletQuery {
    q: String,
    #[serde(default)]
    from: usize,
    #[serde(default, deserialize_with = "unless_empty")]
    gap_limit: Option<GapLimit>,
}

struct Row {
    index: String,
    who: Html,
    is_used: bool,
    balance: Html,
    pending: Option<Html>,
    tx_count: String,
}

/// A transaction, and what it did to the wallet.
struct HistoryRow {
    link: Html,
    change: Html,
    payment: Html,
    date: String,
    status: Html,
}

/// A coin that cannot be spent yet.
struct CoinRow {
    link: Html,
    amount: Html,
    spendable_height: String,
}

impl CoinRow {
    fn of(coin: &ImmatureCoin) -> Self {
        Self {
            link: html::link("tx", &coin.txid),
            amount: html::amount(coin.amount_sat),
            spendable_height: text::grouped(coin.spendable_height.into()),
        }
    }
}

#[derive(Template)]
#[template(path = "wallet.html")]
struct WalletPage {
    page: Page,
    query: String,
    /// `None` for a descriptor or key that the visitor entered.
    name: Option<String>,
    is_demo: bool,
    has_unnamed_addresses: bool,
    stake_owner: Option<String>,
    history: Vec<HistoryRow>,
    unlisted_count: usize,
    confirmed: Html,
    immature: Option<Html>,
    immature_coins: Vec<CoinRow>,
    omitted_coins: Html,
    pending: Option<Html>,
    received: Html,
    used: String,
    gap_limit: u32,
    scan: Html,
    rows: Vec<Row>,
    csv: String,
    statement: String,
    earlier: Option<String>,
    later: Option<String>,
}

/// A link to the page of a named wallet.
pub(crate) fn link(name: &str) -> Html {
    html::linked(&format!("/wallet?q={}", encode(name)), html::text(name))
}

/// Shows a wallet.
pub(crate) async fn wallet(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(asked): PageQuery<WalletQuery>,
) -> Response {
    let outcome = render(&explorer, &visit, &asked, false).await;
    page_or_error(&explorer, &visit, outcome)
}

/// `GET /wallet.csv?q=`.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(asked): PageQuery<WalletQuery>,
) -> Response {
    let outcome = render(&explorer, &visit, &asked, true).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn render(
    explorer: &Views,
    visit: &Visit,
    asked: &WalletQuery,
    is_table: bool,
) -> PageResult {
    let t = visit.language.texts();
    let mut found = match wallet_scan::scan(explorer, &asked.q, asked.gap_limit, t).await? {
        Ok(found) => found,
        Err(reason) => return Ok(invalid_wallet(explorer, visit, "q", &reason)),
    };
    let WalletScan { addresses, report } = &found.wallet;
    match (is_table, report.is_complete) {
        (true, true) => return Ok(write_table(explorer, addresses)),
        (true, false) => return Ok(scan::incomplete_page(explorer, visit)),
        (false, _) => {}
    }
    let sums = WalletSummary::read(explorer, &mut found).await?;
    let scripts = HashSet::from_iter(found.wallet.addresses.iter().map(|it| it.script.as_bytes()));
    let history = sums
        .latest
        .iter()
        .zip(&sums.net_sat)
        .map(|(tx, sat)| HistoryRow {
            link: html::link("tx", &tx.view.transaction.txid().to_string()),
            change: html::change(*sat),
            payment: summary::payment_of_wallet(&tx.view, &scripts, explorer, t),
            date: tx.view.time().map(text::utc_time).unwrap_or_default(),
            status: summary::linked_state(tx, t),
        });
    Ok(show(
        explorer,
        visit,
        asked,
        &found.wallet,
        &sums,
        history.collect(),
    ))
}

fn show(
    explorer: &Views,
    visit: &Visit,
    asked: &WalletQuery,
    wallet: &WalletScan,
    sums: &WalletSummary,
    history: Vec<HistoryRow>,
) -> Response {
    let (t, found) = (visit.language.texts(), &wallet.addresses);
    let part = Part::with(asked.from, found.len());
    let query = format!(
        "{}{}",
        encode(&asked.q),
        GapLimit::parameter(asked.gap_limit)
    );
    let href = |from: usize| format!("/wallet?q={query}&from={from}#addresses");
    let (pending, immature) = (
        sums.unconfirmed_sat,
        sums.immature.as_deref().unwrap_or_default(),
    );
    let row = |it: &WalletAddress| Row {
        index: branch_and_index(&it.branch, it.index),
        who: owner_with_address(&it.script, &explorer.names, t),
        is_used: it.is_used(),
        balance: html::amount(it.sums.confirmed_sat()),
        pending: (it.sums.mempool.tx_count > 0).then(|| html::change(it.sums.pending_sat())),
        tx_count: plain(it.sums.chain.tx_count + it.sums.mempool.tx_count),
    };
    let used = found.iter().filter(|it| it.is_used()).count();
    let page = Page::new(explorer, visit, t.wallet).api(format!("/v1/wallet?q={query}"));
    let named = explorer.names.wallet(&asked.q);
    let page = WalletPage {
        page,
        query: asked.q.clone(),
        name: named.as_ref().map(|wallet| wallet.name.clone()),
        is_demo: named.is_some_and(|wallet| is_demo_wallet(&wallet.name)),
        has_unnamed_addresses: found.iter().any(WalletAddress::is_past_named),
        stake_owner: explorer.names.stake_owner(&asked.q),
        history,
        unlisted_count: sums.unlisted_count,
        confirmed: html::amount(sums.confirmed_sat),
        immature: sums.immature_sat().filter(|sat| *sat > 0).map(html::amount),
        immature_coins: immature.iter().take(ROWS).map(CoinRow::of).collect(),
        omitted_coins: omitted(immature.len().saturating_sub(ROWS), t),
        pending: (pending != 0).then(|| html::change(pending)),
        received: html::amount(sums.received_sat),
        used: text::grouped(used as u64),
        gap_limit: wallet.report.gap_limit,
        scan: scan::note(&wallet.report, t),
        rows: found[part.rows()].iter().map(row).collect(),
        statement: format!("/statement?wallet={query}"),
        csv: format!("/wallet.csv?q={query}"),
        earlier: part.earlier().map(href),
        later: part.later().map(href),
    };
    respond(StatusCode::OK, &page)
}

fn write_table(explorer: &Views, found: &[WalletAddress]) -> Response {
    let address = |row: &WalletAddress| optional(address_of(row.script.as_bytes()));
    download(
        "wallet",
        found,
        &[
            ("branch", &|row| untrusted(&row.branch)),
            ("index", &|row| plain(row.index)),
            ("address", &address),
            ("name", &|row| name_of(explorer, address(row))),
            ("transactions", &|row| {
                plain(row.sums.chain.tx_count + row.sums.mempool.tx_count)
            }),
            ("balance_btc", &|row| coins(row.sums.confirmed_sat())),
            ("unconfirmed_btc", &|row| coins(row.sums.pending_sat())),
            ("received_btc", &|row| coins(row.sums.chain.funded_sat)),
        ],
    )
}
