//! `GET /names` and its forms: the names of addresses, transactions and keys.

use askama::Template;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use serde::Deserialize;
use synod_explorer_index::names;
use synod_explorer_index::store::NamedRef;

use crate::actions::Actions;
use crate::pages::frame::failure::PageQuery;
use crate::pages::frame::form::{FieldError, Form, parse_address, reason};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::preferences::is_own_path;
use crate::pages::frame::table::{download, untrusted};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::names::has_valid_subject;
use crate::views::paging::Part;
use crate::views::paths::encode;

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
    form: Form,
    rows: Vec<Row>,
    earlier: Option<String>,
    later: Option<String>,
}

/// The page of something that has a name.
pub(crate) fn link_to(name: &NamedRef, t: &Texts) -> (&'static str, Html) {
    // Search knows whose a key is, and a name can outlive its transaction.
    let search = format!("/search?q={}", encode(&name.reference));
    let found = html::linked(&search, html::short(&name.reference));
    match name.kind.as_str() {
        "addr" => (t.address, html::link("address", &name.reference)),
        "tx" => (t.transaction, found),
        _ => (t.member_key, found),
    }
}

/// Lists the names.
pub(crate) async fn names(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    show(&explorer, &visit, start.from, Form::default())
}

fn show(explorer: &Views, visit: &Visit, from: usize, form: Form) -> Response {
    let t = visit.language.texts();
    let all = explorer.names.list();
    let part = Part::with(from, all.len());
    let row = |it: &NamedRef| {
        let (kind, link) = link_to(it, t);
        let name = it.name.clone();
        Row { name, kind, link }
    };
    let href = |from: usize| format!("/names?from={from}");
    let mut frame = visit.clone();
    "/names".clone_into(&mut frame.path);
    let status = form.status();
    let page = NamesPage {
        page: Page::new(explorer, &frame, t.names).api("/v1/names".to_owned()),
        is_editable: visit.may_edit(),
        form,
        rows: all[part.rows()].iter().map(row).collect(),
        earlier: part.earlier().map(href),
        later: part.later().map(href),
    };
    respond(status, &page)
}

/// `POST /names`: sets one name, or those of a file of labels.
pub(crate) async fn give(
    State(explorer): State<Views>,
    actions: Actions,
    visit: Visit,
    body: Bytes,
) -> Response {
    let (form, t) = (Form::parse(&body), visit.language.texts());
    let field = if form.text("labels").is_empty() {
        "name"
    } else {
        "labels"
    };
    let kept = match read(&form, t) {
        _ if !visit.may_edit() => Err(FieldError::new(field, t.forms.read_only)),
        Ok(names) => actions
            .give_names(names)
            .await
            .map_err(|error| FieldError::new(field, reason(error.problem(), visit.language))),
        Err(error) => Err(error),
    };
    match kept {
        Ok(()) => {
            let back = form.text("back");
            let back = if is_own_path(back) { back } else { "/names" };
            Redirect::to(&t.with_language(back)).into_response()
        }
        Err(error) => show(&explorer, &visit, 0, form.refused(error)),
    }
}

fn read(form: &Form, t: &Texts) -> Result<Vec<NamedRef>, FieldError> {
    form.check_secrets(&["ref", "name", "labels"], t)?;
    let labels = form.text("labels");
    if !labels.is_empty() {
        let mut all = Vec::new();
        for (line, text) in (1_usize..).zip(labels.lines()) {
            let refused =
                |why: &str| FieldError::new("labels", why.replace("{line}", &line.to_string()));
            let found = names::parse(text).map_err(|_| refused(t.forms.bad_labels))?;
            if !found.iter().all(has_valid_subject) {
                return Err(refused(t.forms.bad_label_subject));
            }
            all.extend(found);
        }
        return Ok(all);
    }
    let (reference, name) = (form.text("ref"), form.text("name"));
    let refused = || FieldError::new("ref", t.forms.bad_reference);
    let kind = match form.text("kind") {
        "" => kind_of(reference),
        kind => kind,
    };
    let named = names::named(kind, reference, name).ok_or_else(refused)?;
    if has_valid_subject(&named) {
        return Ok(vec![named]);
    }
    if !reference.bytes().all(|it| it.is_ascii_hexdigit()) {
        parse_address("ref", reference, t)?;
    }
    Err(refused())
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
pub(crate) async fn file(State(explorer): State<Views>) -> Response {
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
pub(crate) async fn table(State(explorer): State<Views>) -> Response {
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
