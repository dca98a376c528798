//! `GET /faucet` and `POST /faucet/send`.

use askama::Template;
use axum::extract::{Query, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use serde::Deserialize;
use synod_api::payment_text::{BareNumber, PaymentText, parse_amount};
use synod_api::{AmountSat, Problem};
use synod_explorer_index::text;
use synod_primitives::Txid;

use crate::actions::faucet::request_coins;
use crate::pages::common::failure::{PageQuery, not_found_page};
use crate::pages::common::html::{self, Html};
use crate::pages::common::page::{Page, Visit, respond};
use crate::state::Explorer;
use crate::texts::Language;

/// What the field holds at first, in coins.
const DEFAULT_AMOUNT: &str = "1";

/// What is asked for.
#[derive(Default, Deserialize)]
struct Request {
    address: String,
    amount: String,
}

/// The form, and what became of the last request.
#[derive(Template)]
#[template(path = "faucet.html")]
struct FaucetPage {
    page: Page,
    address: String,
    amount: String,
    most: String,
    sent: Option<Html>,
    refusal: Option<String>,
}

/// What the form is shown with.
#[derive(Deserialize)]
pub(crate) struct FormQuery {
    /// The payment that was just made.
    sent: Option<String>,
}

/// Shows the form, and above it the payment that was just made.
pub(crate) async fn form(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(query): PageQuery<FormQuery>,
) -> Response {
    let request = Request {
        address: String::new(),
        amount: DEFAULT_AMOUNT.to_owned(),
    };
    let sent = query.sent.and_then(|text| text.parse::<Txid>().ok());
    let sent = sent.map(|txid| Ok(html::link("tx", &txid.to_string())));
    show(&explorer, &visit, StatusCode::OK, request, sent)
}

/// Leads to the form from where it is sent to.
pub(crate) async fn back() -> Redirect {
    Redirect::to("/faucet")
}

/// Has the faucet pay, and leads to a page that shows the payment: loading that again pays nothing.
pub(crate) async fn send(State(explorer): State<Explorer>, visit: Visit, body: Bytes) -> Response {
    let request = parse(&body).unwrap_or_default();
    let Some((address, amount)) = payment(&request) else {
        let t = visit.language.texts();
        let refusal = Err(crate::pages::common::html::with_unit(t.faucet_bad_amount));
        return show(
            &explorer,
            &visit,
            StatusCode::UNPROCESSABLE_ENTITY,
            request,
            Some(refusal),
        );
    };
    match request_coins(&explorer, &address, amount, None).await {
        Ok(txid) => Redirect::to(&format!("/faucet?sent={txid}")).into_response(),
        Err(error) => {
            let refusal = Err(words(error.problem(), visit.language));
            show(&explorer, &visit, error.status(), request, Some(refusal))
        }
    }
}

/// Says why the faucet does not pay; its own words are English.
fn words(problem: &Problem, language: Language) -> String {
    let t = language.texts();
    let translated = match &*problem.code {
        _ if language == Language::English => return problem.detail.clone(),
        "address-other-network" => t.wrong_network,
        "bad-address" => t.faucet_bad_address,
        "bad-amount" => t.faucet_too_much,
        _ => t.faucet_cannot,
    };
    translated.to_owned()
}

/// Reads whom to pay and how much. The address may be a payment link; its own amount counts as long as the
/// form's is the one that it holds at first.
fn payment(request: &Request) -> Option<(String, AmountSat)> {
    let payment = PaymentText::parse(&request.address).ok()?;
    let typed = request.amount.trim();
    let linked = payment
        .amount
        .filter(|_| typed.is_empty() || typed == DEFAULT_AMOUNT);
    let coins = || text::parse_coins(typed).and_then(|sat| AmountSat::new(sat).ok());
    let amount = linked
        .or_else(coins)
        .or_else(|| parse_amount(typed, BareNumber::Bitcoin).ok())?;
    Some((payment.address, amount))
}

/// Reads a form: its encoding is that of a query.
fn parse(body: &[u8]) -> Option<Request> {
    let uri: Uri = format!("/?{}", std::str::from_utf8(body).ok()?)
        .parse()
        .ok()?;
    Query::try_from_uri(&uri).ok().map(|Query(request)| request)
}

fn show(
    explorer: &Explorer,
    visit: &Visit,
    status: StatusCode,
    request: Request,
    outcome: Option<Result<Html, String>>,
) -> Response {
    let t = visit.language.texts();
    let Some(faucet) = &explorer.faucet else {
        return not_found_page(explorer, visit, t.faucet, t.faucet_off);
    };
    let most = text::coins(i64::try_from(faucet.max_amount().to_sat()).unwrap_or(i64::MAX));
    let (sent, refusal) = match outcome {
        None => (None, None),
        Some(Ok(link)) => (Some(link), None),
        Some(Err(text)) => (None, Some(text)),
    };
    let mut frame = visit.clone();
    if visit.path.starts_with("/faucet/") {
        // The address of a sent form is no page to come back to.
        "/faucet".clone_into(&mut frame.path);
    }
    let page = Page::new(explorer, &frame, t.faucet).in_section("faucet");
    let Request { address, amount } = request;
    respond(
        status,
        &FaucetPage {
            page,
            address,
            amount,
            most,
            sent,
            refusal,
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_and_units_are_read_in_the_form() {
        let read = |address: &str, amount: &str| {
            let (address, amount) = (address.to_owned(), amount.to_owned());
            let (address, amount) = payment(&Request { address, amount })?;
            Some((address, amount.to_sat()))
        };
        let x = |sat| Some(("x".to_owned(), sat));
        assert_eq!(read(" x ", "0.5"), x(50_000_000));
        assert_eq!(read("x", ".5"), x(50_000_000));
        assert_eq!(read("x", "10000 sats"), x(10_000));
        assert_eq!(read("BITCOIN:x?amount=0.1", DEFAULT_AMOUNT), x(10_000_000));
        assert_eq!(read("bitcoin:x?amount=0.1", "0.2 BTC"), x(20_000_000));
        assert_eq!(read("x", "0,5"), None);
    }

    #[test]
    fn a_form_is_read_and_garbage_is_not() {
        let request = parse(b"address=bcrt1q+x&amount=0.5").expect("a form");
        assert_eq!(
            (request.address.as_str(), request.amount.as_str()),
            ("bcrt1q x", "0.5")
        );
        assert!(parse(b"\xff").is_none());
        assert!(parse(b"address=x").is_none());
    }
}
