//! `GET /search?q=`.

use askama::Template;
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;

use super::frame::failure::{PageQuery, error_page};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::paths::encode;
use crate::views::search::input::{trimmed, unquoted};
use crate::views::search::{Hit, HitKind, Outcome, PaymentState, resolve};
use crate::views::secrets::{SecretRemoved, contains_secret};

/// What is looked for.
#[derive(Deserialize)]
pub(crate) struct SearchParameters {
    q: Option<String>,
}

/// An output with the reference.
struct PaymentRow {
    link: Html,
    payee: Html,
    amount: Html,
    state: Html,
}

impl PaymentRow {
    fn of(hit: &Hit, t: &Texts) -> Option<Self> {
        let payment = hit.payment.as_ref()?;
        let (class, words) = match payment.state {
            PaymentState::Unconfirmed => ("pending", t.unconfirmed),
            PaymentState::Confirmed => ("ok", t.confirmed),
            PaymentState::Final => ("ok", t.is_final),
            PaymentState::Replaced => ("stale", t.replaced),
            PaymentState::Dropped => ("stale", t.dropped_gone),
        };
        Some(Self {
            link: html::linked(&hit.page, html::short(&hit.id)),
            payee: match &payment.address {
                Some(address) => html::named_link("address", address, payment.name.as_deref()),
                None => html::text(t.script),
            },
            amount: html::amount(payment.amount_sat),
            state: html::badge(class, words),
        })
    }
}

/// Says why there is no page, or which ones there are.
#[derive(Template)]
#[template(path = "search.html")]
struct SearchPage {
    page: Page,
    warning: Option<&'static str>,
    hits: Vec<Hit>,
    payments: Vec<PaymentRow>,
    all_payments: String,
}

impl SearchPage {
    fn label(&self, hit: &Hit) -> &'static str {
        let t = self.page.t;
        match hit.kind {
            HitKind::Block => t.block,
            HitKind::Transaction | HitKind::Payment => t.transaction,
            HitKind::Address => t.address,
            HitKind::ScriptHash => t.script_hash,
            HitKind::Validator => t.validator,
            HitKind::Owner => t.staking.owner,
            HitKind::Member => t.members,
            HitKind::Wallet => t.wallet,
            HitKind::Store => t.records.store,
            HitKind::Record => t.lists.record,
            HitKind::Name => t.names,
        }
    }
}

/// Leads to the page of what is looked for. It also responds to every page whose URL had a secret.
pub(crate) async fn search(
    State(explorer): State<Views>,
    mut visit: Visit,
    removed: Option<Extension<SecretRemoved>>,
    PageQuery(query): PageQuery<SearchParameters>,
) -> Response {
    let (t, typed) = (visit.language.texts(), query.q.unwrap_or_default());
    if removed.is_some() || contains_secret(&typed) {
        "/".clone_into(&mut visit.path);
        return show(&explorer, &visit, "", Outcome::of_secret(t));
    }
    if unquoted(&typed).is_empty() {
        return redirect("/");
    }
    let outcome = match resolve(&explorer, &typed, t).await {
        Ok(outcome) => outcome,
        Err(error) => return error_page(&explorer, &visit, error),
    };
    if let Some(path) = outcome.destination() {
        return redirect(path);
    }
    show(&explorer, &visit, &trimmed(&typed), outcome)
}

fn show(explorer: &Views, visit: &Visit, query: &str, outcome: Outcome) -> Response {
    let t = visit.language.texts();
    let (title, status) = match outcome.hits.len() {
        0 => (t.search_none, StatusCode::NOT_FOUND),
        1 => (t.search_page.one_result, StatusCode::OK),
        _ => (t.search_several, StatusCode::OK),
    };
    let mut page = Page::new(explorer, visit, title);
    query.clone_into(&mut page.query);
    page.api = (!query.is_empty()).then(|| format!("/v1/search?q={}", encode(query)));
    let mut hits = outcome.hits;
    let payments = Vec::from_iter(hits.iter().filter_map(|hit| PaymentRow::of(hit, t)));
    hits.retain(|hit| hit.payment.is_none());
    let page = SearchPage {
        page,
        warning: outcome.warning,
        hits,
        payments,
        all_payments: format!("/payments?reference={}", encode(&outcome.reference)),
    };
    respond(status, &page)
}

fn redirect(path: &str) -> Response {
    let mut response = StatusCode::SEE_OTHER.into_response();
    if let Ok(path) = HeaderValue::from_str(path) {
        response.headers_mut().insert(header::LOCATION, path);
    }
    response
}
