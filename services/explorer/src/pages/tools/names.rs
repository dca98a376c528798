//! `GET /names` and its forms: the names of addresses, transactions and keys.

use askama::Template;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use serde::Deserialize;
use synod_explorer_index::names;
use synod_explorer_index::store::NamedRef;

use crate::actions::names::keep;
use crate::pages::common::failure::PageQuery;
use crate::pages::common::form::Form;
use crate::pages::common::html::{self, Html};
use crate::pages::common::page::{Page, Visit, respond};
use crate::pages::common::preferences::is_own_path;
use crate::pages::common::table::{download, untrusted};
use crate::state::Explorer;
use crate::state::access::WithRole;
use crate::texts::Texts;
use crate::views::paths::ROWS;

/// Which part of the list is asked for.
#[derive(Deserialize)]
pub(crate) struct ListStart {
    #[serde(default)]
    from: usize,
}

struct Row {
    name: String,
    kind: &'static str,
    link: Html,
}

#[derive(Template)]
#[template(path = "names.html")]
struct NamesPage {
    page: Page,
    is_editable: bool,
    refusal: Option<String>,
    rows: Vec<Row>,
    earlier: Option<String>,
    later: Option<String>,
}

/// The page of something that has a name.
pub(crate) fn link_to(name: &NamedRef, t: &Texts) -> (&'static str, Html) {
    match name.kind.as_str() {
        "addr" => (t.address, html::link("address", &name.reference)),
        "tx" => (t.transaction, html::link("tx", &name.reference)),
        _ => (t.member_key, html::link("validator", &name.reference)),
    }
}

/// Lists the names.
pub(crate) async fn names(
    WithRole(explorer): WithRole,
    visit: Visit,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    show(&explorer, &visit, start.from, None)
}

fn show(explorer: &Explorer, visit: &Visit, from: usize, refusal: Option<String>) -> Response {
    let t = visit.language.texts();
    let all = explorer.names.list();
    let from = from.min(all.len().saturating_sub(1)) / ROWS * ROWS;
    let end = (from + ROWS).min(all.len());
    let row = |it: &NamedRef| {
        let (kind, link) = link_to(it, t);
        let name = it.name.clone();
        Row { name, kind, link }
    };
    let href = |from: usize| format!("/names?from={from}");
    let mut frame = visit.clone();
    "/names".clone_into(&mut frame.path);
    let status = match refusal {
        None => StatusCode::OK,
        Some(_) => StatusCode::UNPROCESSABLE_ENTITY,
    };
    let page = NamesPage {
        page: Page::new(explorer, &frame, t.names).api("/v1/names".to_owned()),
        is_editable: explorer.may_edit(),
        refusal,
        rows: all[from..end].iter().map(row).collect(),
        earlier: (from > 0).then(|| href(from - ROWS)),
        later: (end < all.len()).then(|| href(end)),
    };
    respond(status, &page)
}

/// `POST /names`: sets one name, or those of a file of labels.
pub(crate) async fn give(WithRole(explorer): WithRole, visit: Visit, body: Bytes) -> Response {
    let (form, t) = (Form::parse(&body), visit.language.texts());
    let given = match form.text("labels") {
        "" => {
            let kind = match form.text("kind") {
                "" => kind_of(form.text("ref")),
                kind => kind,
            };
            let name = names::named(kind, form.text("ref"), form.text("name"));
            name.map(|it| vec![it])
                .ok_or_else(|| t.name_refused.to_owned())
        }
        labels => names::parse(labels).map_err(|error| format!("{error:#}")),
    };
    let kept = match given {
        Ok(names) => keep(&explorer, names)
            .await
            .map_err(|error| error.problem().detail.clone()),
        Err(reason) => Err(reason),
    };
    match kept {
        Ok(()) => {
            let back = form.text("back");
            Redirect::to(if is_own_path(back) { back } else { "/names" }).into_response()
        }
        Err(reason) => show(&explorer, &visit, 0, Some(reason)),
    }
}

/// Distinguishes ids and keys from addresses by their form.
fn kind_of(reference: &str) -> &'static str {
    let is_hex = reference.bytes().all(|it| it.is_ascii_hexdigit());
    match reference.len() {
        64 if is_hex => "tx",
        40 | 66 if is_hex => "pubkey",
        _ => "addr",
    }
}

/// `GET /names.jsonl`: all names as labels, for wallets and other explorers.
pub(crate) async fn file(WithRole(explorer): WithRole) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "application/jsonl"),
        (
            header::CONTENT_DISPOSITION,
            "attachment; filename=\"labels.jsonl\"",
        ),
        (header::CACHE_CONTROL, "no-cache"),
    ];
    (headers, names::format(&explorer.names.list())).into_response()
}

/// `GET /names.csv`: all names as a table.
pub(crate) async fn table(WithRole(explorer): WithRole) -> Response {
    download(
        "names",
        &explorer.names.list(),
        &[
            ("name", &|row| untrusted(&row.name)),
            ("type", &|row| untrusted(&row.kind)),
            ("ref", &|row| untrusted(&row.reference)),
        ],
    )
}
