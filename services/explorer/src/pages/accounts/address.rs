//! `GET /address/{address}` and `GET /scripthash/{hash}`.

use askama::Template;
use axum::extract::Path;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use serde::Deserialize;
use synod_explorer_index::explore::CoinCursor;
use synod_explorer_index::explore::ScriptUse;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::store::TxNumber;
use synod_explorer_index::{ADDRESSES, text};
use synod_primitives::hex;
use synod_script::{Address, Asm};

use super::coins::{self, Coins};
use super::qr::qr;
use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::naming::Naming;
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::{Fact, height_with_finality, mono};
use crate::pages::statistics::chart;
use crate::pages::transaction::inputs_outputs::type_facts;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::addresses::{AddressView, Change, HistoryCursor};
use crate::views::filter::Dates;
use crate::views::search::input::refusal;

/// Which page of the history.
#[derive(Deserialize)]
pub(crate) struct Cursor {
    /// The position after the last row seen: `height.position`.
    before: Option<String>,
    /// The unconfirmed transactions that were seen.
    #[serde(default)]
    pending: usize,
    /// The last unspent output that was seen.
    coins: Option<String>,
}

/// A row of the history.
struct ChangeRow {
    link: Html,
    change: Html,
    status: Html,
    when: Html,
}

/// What an address holds and did.
struct Sums {
    /// The balance over the chain alone, as coins and in satoshis.
    confirmed: Html,
    confirmed_sat: String,
    /// What the mempool would change of it.
    unconfirmed: Option<Html>,
    received: Html,
    sent: Html,
    tx_count: String,
    is_unused: bool,
}

impl Sums {
    fn of(sums: &ScriptUse) -> Self {
        let tx_count = sums.chain.tx_count + sums.mempool.tx_count;
        Self {
            confirmed: html::amount(sums.confirmed_sat()),
            confirmed_sat: html::sats(sums.confirmed_sat()),
            unconfirmed: (sums.mempool.tx_count > 0).then(|| html::change(sums.pending_sat())),
            received: html::amount(sums.chain.funded_sat),
            sent: html::amount(sums.chain.spent_sat),
            tx_count: text::grouped(u64::try_from(tx_count).unwrap_or(0)),
            is_unused: tx_count == 0,
        }
    }
}

/// A page of the history.
struct History {
    rows: Vec<ChangeRow>,
    older: Option<String>,
    is_first: bool,
}

/// An address or a script.
#[derive(Template)]
#[template(path = "address.html")]
struct AddressPage {
    page: Page,
    name: String,
    is_address: bool,
    path: String,
    /// What it is called.
    label: Option<String>,
    /// A note that links to the named wallet that it belongs to.
    wallet: Option<Html>,
    sums: Sums,
    facts: Vec<Fact>,
    qr: Html,
    /// The balance over time.
    chart: Html,
    history: History,
    coins: Coins,
    /// Path and query of the unspent outputs' first page, without their place.
    coins_link: String,
    naming: Naming,
}

/// What the page is about.
struct Subject {
    key: [u8; 32],
    name: String,
    path: String,
    script: Option<synod_primitives::Script>,
    is_address: bool,
}

/// Shows an address.
pub(crate) async fn address(
    State(explorer): State<Views>,
    visit: Visit,
    Path(text): Path<String>,
    PageQuery(cursor): PageQuery<Cursor>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let t = visit.language.texts();
    let Ok(address) = Address::parse(&text, ADDRESSES) else {
        let reason = refusal(&text, t).unwrap_or(t.search_none);
        return not_found_page(&explorer, &visit, t.not_found, reason);
    };
    let script = address.script_pubkey();
    let name = address.format(ADDRESSES);
    if dates.is_given() {
        let statement = dates.link("/statement", &[("address", Some(&name))], None);
        return Redirect::to(&statement).into_response();
    }
    let subject = Subject {
        key: script_key(&script),
        path: format!("/address/{name}"),
        name,
        script: Some(script),
        is_address: true,
    };
    let outcome = show(&explorer, &visit, subject, &cursor).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Shows a script that has no address, by its hash.
pub(crate) async fn script(
    State(explorer): State<Views>,
    visit: Visit,
    Path(hash): Path<String>,
    PageQuery(cursor): PageQuery<Cursor>,
) -> Response {
    let t = visit.language.texts();
    let Ok(key) = hex::decode_array(&hash) else {
        return not_found_page(&explorer, &visit, t.not_found, t.search_none);
    };
    let name = hex::encode(key);
    let path = format!("/scripthash/{name}");
    let subject = Subject {
        key,
        name,
        path,
        script: None,
        is_address: false,
    };
    let outcome = show(&explorer, &visit, subject, &cursor).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, subject: Subject, cursor: &Cursor) -> PageResult {
    let t = visit.language.texts();
    let (key, from) = (subject.key, cursor.history());
    let place = cursor.coins.as_deref().and_then(coins::parse_place);
    let coins_from = place.unwrap_or(CoinCursor::Unconfirmed(0));
    let Some(found) = AddressView::load(explorer, &key, subject.script, from, coins_from).await?
    else {
        return Ok(not_found_page(explorer, visit, t.not_found, t.search_none));
    };
    // A link to another part of one list keeps the part of the other.
    let is_first = from == HistoryCursor::Unconfirmed(0);
    let history_part = if is_first {
        String::new()
    } else {
        format!("{}&", history_query(from))
    };
    let coins_part = place.map_or_else(String::new, |it| {
        format!("&coins={}", coins::write_place(it))
    });
    let history = History {
        rows: found
            .history
            .iter()
            .map(|it| ChangeRow::of(it, explorer, t))
            .collect(),
        older: found
            .older_history
            .map(|it| format!("{}?{}{coins_part}#history", subject.path, history_query(it))),
        is_first,
    };
    let title = if subject.is_address {
        t.address
    } else {
        t.script
    };
    let api = format!("/v1/addresses/{}", subject.name);
    let label = explorer.names.of(&subject.name);
    let page = AddressPage {
        page: Page::new(explorer, visit, title).api(api),
        sums: Sums::of(&found.sums),
        facts: facts(explorer, &key, found.script.as_ref(), t),
        qr: match subject.is_address {
            true => qr(&subject.name, t),
            false => Html::default(),
        },
        chart: chart::line(t.balance, &found.balances, t, |sat| {
            let coins = text::coins(sat.round() as i64);
            format!(
                "{} {}",
                coins.trim_end_matches('0').trim_end_matches('.'),
                html::unit()
            )
        }),
        history,
        coins: Coins::of(explorer, &found, coins_from, t),
        coins_link: format!("{}?{history_part}", subject.path),
        naming: Naming::new(visit, "addr", &subject.name, label.clone()),
        label,
        wallet: explorer
            .names
            .wallet_with_address(&subject.name)
            .map(|wallet| {
                html::sentence(
                    t.part_of_wallet,
                    &[("wallet", crate::pages::accounts::wallet::link(&wallet.name))],
                )
            }),
        is_address: subject.is_address,
        name: subject.name,
        path: subject.path,
    };
    Ok(respond(StatusCode::OK, &page))
}

impl Cursor {
    fn history(&self) -> HistoryCursor {
        let before = self.before.as_deref().and_then(parse_cursor);
        before.map_or(
            HistoryCursor::Unconfirmed(self.pending),
            HistoryCursor::Before,
        )
    }
}

fn history_query(cursor: HistoryCursor) -> String {
    match cursor {
        HistoryCursor::Unconfirmed(seen) => format!("pending={seen}"),
        HistoryCursor::Before(number) => format!("before={}", cursor_of(number)),
    }
}

impl ChangeRow {
    fn of(change: &Change, explorer: &Views, t: &Texts) -> Self {
        Self {
            link: html::link("tx", &change.txid.to_string()),
            change: html::change(change.sat),
            status: match change.height {
                Some(height) => height_with_finality(explorer, height, t),
                None => html::badge("pending", t.unconfirmed),
            },
            when: html::age(change.time, explorer.clock.now(), t),
        }
    }
}

fn facts(
    explorer: &Views,
    key: &[u8; 32],
    script: Option<&synod_primitives::Script>,
    t: &Texts,
) -> Vec<Fact> {
    let mut facts = Vec::new();
    if let Some(script) = script {
        facts.extend(type_facts(script.as_bytes(), explorer, t));
        facts.push(mono(t.script, Asm(script.as_bytes())));
    }
    facts.push(mono(t.script_hash, hex::encode(key)));
    facts
}

pub(crate) fn cursor_of(number: TxNumber) -> String {
    format!("{}.{}", number.height(), number.position())
}

pub(crate) fn parse_cursor(text: &str) -> Option<TxNumber> {
    let (height, position) = text.split_once('.')?;
    let position = position
        .parse()
        .ok()
        .filter(|position| *position < 1 << 20)?;
    Some(TxNumber::new(height.parse().ok()?, position))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_reads_back_and_garbage_is_the_first_page() {
        let number = TxNumber::new(700, 3);
        assert_eq!(parse_cursor(&cursor_of(number)), Some(number));
        for text in ["", "7", "7.x", "-1.0", "7.1048576", "99999999999.0"] {
            assert_eq!(parse_cursor(text), None, "{text}");
        }
    }
}
