//! `GET /stores`, `/store/{name}` and `/store/{name}/record`: key-value stores, their keys, and the history of a key.

mod parts;
mod write;

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_api::records::{Record, RecordStore};
use synod_explorer_index::kv::key_of_cursor;

pub(super) use self::write::{WriteCard, describe_write};
use super::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{Fact, fact, rich};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::paths::{ROWS, encode};
use crate::views::records::Records;

/// Versions on a page of a history, which shows whole values.
const VERSIONS: usize = 10;

/// Which part of a list is requested; a malformed cursor starts it over.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Selection {
    prefix: String,
    key: String,
    cursor: String,
}

struct StoreRow {
    link: Html,
    owner: Html,
    writers: usize,
    state: Html,
}

#[derive(Template)]
#[template(path = "stores.html")]
struct StoresPage {
    page: Page,
    rows: Vec<StoreRow>,
    later: Option<String>,
}

struct KeyRow {
    key: Html,
    value: Html,
    version: Html,
    state: Html,
}

#[derive(Template)]
#[template(path = "store.html")]
struct StorePage {
    page: Page,
    name: String,
    state: Html,
    facts: Vec<Fact>,
    prefix: String,
    rows: Vec<KeyRow>,
    /// Links to the histories of keys that were deleted last.
    deleted: Vec<Html>,
    has_more_pending: bool,
    later: Option<String>,
}

struct VersionCard {
    title: &'static str,
    state: Html,
    facts: Vec<Fact>,
    /// `None` for a deletion.
    value: Option<String>,
}

#[derive(Template)]
#[template(path = "record.html")]
struct RecordPage {
    page: Page,
    store: Html,
    key: Html,
    versions: Vec<VersionCard>,
    has_more_pending: bool,
    later: Option<String>,
}

fn frame(explorer: &Views, visit: &Visit, title: &str, api: String) -> Page {
    Page::new(explorer, visit, title)
        .in_section("records")
        .api(api)
}

fn no_such_store(explorer: &Views, visit: &Visit) -> Response {
    let t = visit.language.texts();
    not_found_page(explorer, visit, t.not_found, t.records.no_such_store)
}

/// Lists the stores.
pub(crate) async fn stores(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(selection): PageQuery<Selection>,
) -> Response {
    let outcome = show_stores(&explorer, &visit, &selection.cursor).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show_stores(explorer: &Views, visit: &Visit, after: &str) -> PageResult {
    let t = visit.language.texts();
    let found = Records::current(explorer)
        .await?
        .stores(after, ROWS)
        .await?;
    let row = |store: &RecordStore| StoreRow {
        link: parts::store_link(&store.name),
        owner: parts::writer(explorer, &store.owner),
        writers: store.writers.len(),
        state: parts::state(store.state, t),
    };
    let page = StoresPage {
        page: frame(explorer, visit, t.records.title, "/v1/stores".to_owned()),
        rows: found.items.iter().map(row).collect(),
        later: found.next_cursor.map(|it| format!("/stores?cursor={it}")),
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Shows a store with its keys.
pub(crate) async fn store(
    State(explorer): State<Views>,
    visit: Visit,
    Path(name): Path<String>,
    PageQuery(selection): PageQuery<Selection>,
) -> Response {
    let outcome = show_store(&explorer, &visit, name, selection).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show_store(
    explorer: &Views,
    visit: &Visit,
    name: String,
    selection: Selection,
) -> PageResult {
    let (t, mut snapshot) = (visit.language.texts(), Records::current(explorer).await?);
    let Some(store) = snapshot.find(&name).await? else {
        return Ok(no_such_store(explorer, visit));
    };
    let (prefix, after) = (selection.prefix, key_of_cursor(&selection.cursor));
    let after = after.as_deref().filter(|key| !key.is_empty());
    let found = snapshot.records(&store, &prefix, after, ROWS).await?;
    let mut deleted = snapshot.deleted_keys(&store, ROWS).await?;
    deleted.retain(|key| key.starts_with(&prefix));
    let row = |record: &Record| KeyRow {
        key: parts::key_link(&name, &record.key),
        value: parts::preview(record.value.as_deref().unwrap_or_default()),
        version: html::link("tx", &record.version.to_string()),
        state: parts::state(record.state, t),
    };
    let (body, filter) = (&store.body, format!("prefix={}", encode(&prefix)));
    let api = format!("/v1/stores/{name}/records?{filter}");
    let page = StorePage {
        page: frame(explorer, visit, &name, api),
        state: parts::state(body.state, t),
        facts: vec![
            rich(t.records.owner, parts::writer(explorer, &body.owner)),
            rich(
                t.records.writers,
                parts::writers(explorer, &body.writers, t),
            ),
            rich(
                t.records.writers_set_by,
                html::link("tx", &body.version.to_string()),
            ),
        ],
        rows: found.items.iter().map(row).collect(),
        deleted: deleted
            .iter()
            .map(|key| parts::key_link(&name, key))
            .collect(),
        has_more_pending: store.has_more_pending(),
        later: found
            .next_cursor
            .map(|it| format!("/store/{name}?{filter}&cursor={it}")),
        prefix,
        name,
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Shows the versions of a key.
pub(crate) async fn record(
    State(explorer): State<Views>,
    visit: Visit,
    Path(name): Path<String>,
    PageQuery(selection): PageQuery<Selection>,
) -> Response {
    let outcome = show_record(&explorer, &visit, &name, &selection).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show_record(
    explorer: &Views,
    visit: &Visit,
    name: &str,
    selection: &Selection,
) -> PageResult {
    let (t, mut snapshot) = (visit.language.texts(), Records::current(explorer).await?);
    let Some(store) = snapshot.find(name).await? else {
        return Ok(no_such_store(explorer, visit));
    };
    let (key, before) = (&selection.key, selection.cursor.parse().ok());
    let Some(found) = snapshot.history(&store, key, before, VERSIONS).await? else {
        return Ok(not_found_page(
            explorer,
            visit,
            t.not_found,
            t.not_found_text,
        ));
    };
    let filter = format!("key={}", encode(key));
    let api = format!("/v1/stores/{name}/history?{filter}");
    let page = RecordPage {
        page: frame(explorer, visit, &parts::printable(key), api),
        store: parts::store_link(name),
        key: parts::key(key),
        versions: found
            .items
            .iter()
            .enumerate()
            .map(|(index, it)| version_card(explorer, it, index == 0 && before.is_none(), t))
            .collect(),
        has_more_pending: store.has_more_pending(),
        later: found
            .next_cursor
            .map(|it| format!("/store/{name}/record?{filter}&cursor={it}")),
    };
    Ok(respond(StatusCode::OK, &page))
}

fn version_card(explorer: &Views, record: &Record, is_current: bool, t: &Texts) -> VersionCard {
    let mut facts = vec![
        rich(t.version, html::link("tx", &record.version.to_string())),
        rich(t.records.writer, parts::writer(explorer, &record.writer)),
    ];
    facts.extend(record.height.map(|it| rich(t.block, html::height_link(it))));
    let time = record.time.and_then(|it| i64::try_from(it).ok());
    facts.extend(time.map(|it| rich(t.time, html::date_and_age(it, explorer.clock.now(), t))));
    let size = |value: &String| synod_explorer_index::text::bytes(value.len() as u64);
    facts.extend(record.value.as_ref().map(|it| fact(t.size, size(it))));
    VersionCard {
        title: match (record.value.is_some(), is_current) {
            (true, true) => t.records.current_value,
            (true, false) => t.records.earlier_value,
            (false, true) => t.records.currently_deleted,
            (false, false) => t.records.deleted,
        },
        state: parts::state(record.state, t),
        facts,
        value: record.value.as_deref().map(parts::printable),
    }
}
