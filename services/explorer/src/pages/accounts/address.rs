//! `GET /address/{address}` and `GET /scripthash/{hash}`.

use askama::Template;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use serde::Deserialize;
use synod_explorer_index::explore::{ExploreError, ScriptUse, TxStatus};
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{HistoryRow, TxNumber};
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
use crate::state::Explorer;
use crate::state::access::WithRole;
use crate::texts::Texts;
use crate::views::filter::Dates;
use crate::views::paths::ROWS;
use crate::views::search::input::refusal;

/// Rows of history on one page.
const PAGE: u32 = ROWS as u32;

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
    WithRole(explorer): WithRole,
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
    WithRole(explorer): WithRole,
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
    let outcome = async {
        let is_mistyped = explorer
            .snapshot()
            .await?
            .reader
            .is_mistyped_script(&key)
            .await?;
        if is_mistyped {
            return Ok(not_found_page(
                &explorer,
                &visit,
                t.not_found,
                t.search_none,
            ));
        }
        show(&explorer, &visit, subject, &cursor).await
    };
    page_or_error(&explorer, &visit, outcome.await)
}

async fn show(explorer: &Explorer, visit: &Visit, subject: Subject, cursor: &Cursor) -> PageResult {
    let t = visit.language.texts();
    let mut snapshot = explorer.snapshot().await?;
    let key = subject.key;
    let script = match &subject.script {
        Some(script) => Some(script.clone()),
        None => snapshot.reader.script(&key).await?,
    };
    let sums = snapshot.script_use(&key).await?;
    // A link to another part of one list keeps the part of the other.
    let place = cursor.coins.as_deref().and_then(coins::parse_place);
    let history_part = match cursor.before() {
        Some(number) => format!("before={}&", cursor_of(number)),
        None if cursor.pending > 0 => format!("pending={}&", cursor.pending),
        None => String::new(),
    };
    let balances = snapshot.balances(&key).await?;
    let title = if subject.is_address {
        t.address
    } else {
        t.script
    };
    let api = format!("/v1/addresses/{}", subject.name);
    let label = explorer.names.of(&subject.name);
    let page = AddressPage {
        page: Page::new(explorer, visit, title).api(api),
        sums: Sums::of(&sums),
        facts: facts(explorer, &key, script.as_ref(), t),
        qr: match subject.is_address {
            true => qr(&subject.name, t),
            false => Html::default(),
        },
        chart: chart::line(t.balance, &balances, t, |sat| {
            let coins = text::coins(sat.round() as i64);
            format!(
                "{} {}",
                coins.trim_end_matches('0').trim_end_matches('.'),
                html::unit()
            )
        }),
        history: history(explorer, &mut snapshot, &subject, cursor, t).await?,
        coins: Coins::of(explorer, &mut snapshot, &key, &sums, place, t).await?,
        coins_link: format!("{}?{history_part}", subject.path),
        naming: Naming::new(explorer, "addr", &subject.name, label.clone()),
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
    fn before(&self) -> Option<TxNumber> {
        self.before.as_deref().and_then(parse_cursor)
    }
}

/// Lists a page of the history: what is not confirmed first.
async fn history(
    explorer: &Explorer,
    snapshot: &mut Snapshot,
    subject: &Subject,
    cursor: &Cursor,
    t: &Texts,
) -> Result<History, ExploreError> {
    let (key, before) = (&subject.key, cursor.before());
    let mut rows = match before {
        None => pending_rows(snapshot, key, cursor.pending, explorer.clock.now(), t),
        Some(_) => Vec::new(),
    };
    let place = cursor.coins.as_deref().and_then(coins::parse_place);
    let coins_part = place.map(|it| format!("&coins={}", coins::write_place(it)));
    let coins_part = coins_part.unwrap_or_default();
    // What is confirmed follows when all that is not was shown.
    let seen = cursor.pending.saturating_add(rows.len());
    let older = if before.is_none() && snapshot.pool.of_script(key).nth(seen).is_some() {
        Some(format!(
            "{}?pending={seen}{coins_part}#history",
            subject.path
        ))
    } else {
        let history = snapshot.script_history(key, before, PAGE).await?;
        rows.extend(change_rows(explorer, snapshot, &history, t).await?);
        let last = history.last().filter(|_| history.len() == PAGE as usize);
        last.map(|row| {
            let last = cursor_of(row.number);
            format!("{}?before={last}{coins_part}#history", subject.path)
        })
    };
    Ok(History {
        rows,
        older,
        is_first: before.is_none() && cursor.pending == 0,
    })
}

fn facts(
    explorer: &Explorer,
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

fn pending_rows(
    snapshot: &Snapshot,
    key: &[u8; 32],
    seen: usize,
    now: i64,
    t: &Texts,
) -> Vec<ChangeRow> {
    let entries = snapshot.pool.of_script(key).rev().skip(seen).take(ROWS);
    entries
        .map(|entry| {
            let (funded, spent) = entry.effect_on(key);
            ChangeRow {
                link: html::link("tx", &entry.transaction.txid().to_string()),
                change: html::change(funded.sat - spent.sat),
                status: html::badge("pending", t.unconfirmed),
                when: html::age(entry.seen_at, now, t),
            }
        })
        .collect()
}

async fn change_rows(
    explorer: &Explorer,
    snapshot: &mut Snapshot,
    history: &[HistoryRow],
    t: &Texts,
) -> Result<Vec<ChangeRow>, ExploreError> {
    let now = explorer.clock.now();
    let numbers: Vec<TxNumber> = history.iter().map(|row| row.number).collect();
    let views = snapshot.txs_at(&numbers).await?;
    let rows = history.iter().zip(&views);
    Ok(rows
        .map(|(row, view)| {
            let when = match view.status {
                TxStatus::Confirmed { time, .. } => html::age(i64::from(time), now, t),
                _ => Html::default(),
            };
            ChangeRow {
                link: html::link("tx", &view.transaction.txid().to_string()),
                change: html::change(row.funded_sat - row.spent_sat),
                status: height_with_finality(explorer, row.number.height(), t),
                when,
            }
        })
        .collect())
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
