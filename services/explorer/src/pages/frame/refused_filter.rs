//! The page for a filter that cannot be read. It has the form again, with the error beside the field.

use askama::Template;
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use synod_api::KeyHashHex;
use synod_service::parse_period;

use super::form::{FieldError, Form, parse_address};
use super::page::{Page, Visit, respond};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::filter::{NO_DATE, REVERSED, ScriptId};
use crate::views::secrets::has_only_public_keys;
use crate::views::transactions::filters::BAD_REFERENCE;
use crate::views::wallet_scan::GapLimit;

#[derive(Template)]
#[template(path = "refused_filter.html")]
struct RefusedFilter<'a> {
    page: Page,
    path: &'a str,
    form: &'a Form,
    /// The names and labels of the fields that are typed.
    shown: Vec<(&'static str, &'static str)>,
    hidden: Vec<&'a str>,
}

impl<'a> RefusedFilter<'a> {
    fn new(
        page: Page,
        path: &'a str,
        form: &'a Form,
        shown: Vec<(&'static str, &'static str)>,
    ) -> Self {
        let is_hidden = |name: &&str| shown.iter().all(|it| it.0 != *name);
        let hidden = form.names().filter(is_hidden).collect();
        Self {
            page,
            // Security: more slashes at the start would name another host.
            path: path.trim_start_matches('/'),
            form,
            shown,
            hidden,
        }
    }
}

/// Returns `None` unless a typed field has caused `error`, the parser's message.
pub(super) fn page(explorer: &Views, visit: &Visit, uri: &Uri, error: &str) -> Option<Response> {
    let t = visit.language.texts();
    let form = Form::parse(uri.query()?.as_bytes());
    let mut shown = labels(t);
    shown.retain(|(name, _)| form.names().any(|it| it == *name));
    let mut faults = shown
        .iter()
        .map(|&(name, _)| check(name, form.text(name), error, t));
    let fault = faults.find_map(Result::err)?;
    let (page, form) = (
        Page::new(explorer, visit, t.forms.check_filter),
        form.refused(fault),
    );
    let page = RefusedFilter::new(page, uri.path(), &form, shown);
    Some(respond(StatusCode::BAD_REQUEST, &page))
}

/// The page for a `field` that holds no wallet.
///
/// Security: a text that cannot be read may be a secret that is not recognized. So it is kept only if its keys are public.
pub(crate) fn invalid_wallet(
    explorer: &Views,
    visit: &Visit,
    field: &'static str,
    reason: &str,
) -> Response {
    let t = visit.language.texts();
    let (path, query) = visit.path.split_once('?').unwrap_or((&visit.path, ""));
    let mut form = Form::parse(query.as_bytes()).refused(FieldError::new(field, reason));
    if !has_only_public_keys(form.text(field)) {
        form.clear(field);
    }
    let mut frame = visit.clone();
    "/".clone_into(&mut frame.path);
    let page = Page::new(explorer, &frame, t.wallet);
    let page = RefusedFilter::new(page, path, &form, vec![(field, t.wallet_label)]);
    respond(StatusCode::NOT_FOUND, &page)
}

fn labels(t: &Texts) -> Vec<(&'static str, &'static str)> {
    vec![
        ("address", t.address),
        ("reference", t.payer_reference),
        ("owner", t.staking.owner),
        ("gap_limit", t.lists.gap_limit),
        ("from", t.lists.from_date),
        ("since", t.lists.from_date),
        ("to", t.lists.to_date),
        ("until", t.lists.to_date),
    ]
}

fn check(name: &'static str, text: &str, error: &str, t: &Texts) -> Result<(), FieldError> {
    let reason = match name {
        _ if text.is_empty() => return Ok(()),
        "address" if ScriptId::try_from(text.to_owned()).is_err() => {
            return parse_address(name, text, t).map(drop);
        }
        "reference" if error.ends_with(BAD_REFERENCE) => t.search_page.bad_reference,
        "owner" if text.parse::<KeyHashHex>().is_err() => t.forms.bad_owner,
        "gap_limit" if GapLimit::try_from(text.to_owned()).is_err() => t.lists.bad_gap_limit,
        "from" | "since" | "to" | "until"
            if error.ends_with(NO_DATE) && parse_period(text).is_none() =>
        {
            t.lists.bad_date
        }
        "to" | "until" if error.ends_with(REVERSED) => t.lists.reversed_period,
        _ => return Ok(()),
    };
    Err(FieldError::new(name, reason))
}
