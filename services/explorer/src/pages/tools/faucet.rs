//! `GET /faucet` and `POST /faucet/send`.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use bytes::Bytes;
use serde::Deserialize;
use synod_api::AmountSat;
use synod_api::payment_text::{BareNumber, PaymentText, parse_amount};
use synod_explorer_index::text;
use synod_primitives::Txid;
use synod_service::Token;

use crate::actions::Actions;
use crate::pages::frame::failure::{PageQuery, not_found_page, page_or_error};
use crate::pages::frame::form::{FieldError, Form, parse_address, reason};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::state::faucet::dust_limit_sat;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::transactions::is_current;

/// What the field holds at first, in coins.
const DEFAULT_AMOUNT: &str = "1";

/// The form, and what became of the last request.
#[derive(Template)]
#[template(path = "faucet.html")]
struct FaucetPage<'a> {
    page: Page,
    form: &'a Form,
    /// Makes this copy of the form pay once, however often it is sent.
    key: &'a str,
    amount: &'a str,
    most: String,
    sent: Option<Html>,
    is_unknown: bool,
}

/// What the form is shown with.
#[derive(Deserialize)]
pub(crate) struct FormQuery {
    /// The payment that was just made.
    sent: Option<String>,
}

/// Shows the form, and above it the payment that was just made.
pub(crate) async fn form(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(query): PageQuery<FormQuery>,
) -> Response {
    let form = Form::default();
    let Some(txid) = query.sent.and_then(|text| text.parse::<Txid>().ok()) else {
        return show(&explorer, &visit, StatusCode::OK, &form, None);
    };
    let outcome = async {
        Ok(match is_current(&explorer, txid).await? {
            true => show(&explorer, &visit, StatusCode::OK, &form, Some(txid)),
            false => show(&explorer, &visit, StatusCode::NOT_FOUND, &form, None),
        })
    };
    page_or_error(&explorer, &visit, outcome.await)
}

/// Leads to the form from where it is sent to.
pub(crate) async fn back() -> Redirect {
    Redirect::to("/faucet")
}

/// Has the faucet pay, and leads to a page that shows the payment: loading that again pays nothing.
pub(crate) async fn send(
    State(explorer): State<Views>,
    actions: Actions,
    visit: Visit,
    body: Bytes,
) -> Response {
    let (form, t) = (Form::parse(&body), visit.language.texts());
    let Some(most) = explorer.faucet_limit() else {
        return not_found_page(&explorer, &visit, t.faucet, t.faucet_off);
    };
    let (address, amount) = match payment(&form, most, t) {
        Ok(payment) => payment,
        Err(error) => {
            let status = StatusCode::UNPROCESSABLE_ENTITY;
            return show(&explorer, &visit, status, &form.refused(error), None);
        }
    };
    let key = form.request_key();
    match actions
        .request_coins(&address, amount, key.as_deref())
        .await
    {
        Ok(txid) => Redirect::to(&t.with_language(&format!("/faucet?sent={txid}"))).into_response(),
        Err(error) => {
            let refusal = FieldError::new("amount", reason(error.problem(), visit.language));
            show(
                &explorer,
                &visit,
                error.status(),
                &form.refused(refusal),
                None,
            )
        }
    }
}

/// Reads whom to pay and how much. The address may be a payment link; its own amount counts as long as the
/// form's is the one that it holds at first.
fn payment(form: &Form, most: AmountSat, t: &Texts) -> Result<(String, AmountSat), FieldError> {
    form.check_secrets(&["address", "amount"], t)?;
    let payment = PaymentText::parse(form.text("address"));
    let payment = payment.map_err(|_| FieldError::new("address", t.forms.bad_address))?;
    let least_sat = dust_limit_sat(&parse_address("address", &payment.address, t)?);
    let typed = form.text("amount");
    let linked = payment
        .amount
        .filter(|_| typed.is_empty() || typed == DEFAULT_AMOUNT);
    let coins = || text::parse_coins(typed).and_then(|sat| AmountSat::new(sat).ok());
    let amount = linked
        .or_else(coins)
        .or_else(|| parse_amount(typed, BareNumber::Bitcoin).ok())
        .ok_or_else(|| FieldError::new("amount", html::with_unit(t.faucet_bad_amount)))?;
    if !(least_sat..=most.to_sat()).contains(&amount.to_sat()) {
        let values = [
            ("least", html::text(&html::sats(least_sat.cast_signed()))),
            ("most", html::amount(most.to_sat().cast_signed())),
        ];
        let range = html::sentence(t.forms.faucet_range, &values);
        return Err(FieldError::new("amount", range.to_text()));
    }
    Ok((payment.address, amount))
}

fn show(
    explorer: &Views,
    visit: &Visit,
    status: StatusCode,
    form: &Form,
    sent: Option<Txid>,
) -> Response {
    let t = visit.language.texts();
    let Some(most) = explorer.faucet_limit() else {
        return not_found_page(explorer, visit, t.faucet, t.faucet_off);
    };
    let fresh = match Token::generate() {
        Ok(fresh) => fresh,
        Err(error) => return synod_service::ApiError::internal(error).into_response(),
    };
    let mut frame = visit.clone();
    if visit.path.starts_with("/faucet/") {
        // The address of a sent form is no page to come back to.
        "/faucet".clone_into(&mut frame.path);
    }
    let page = FaucetPage {
        page: Page::new(explorer, &frame, t.faucet).in_section("faucet"),
        form,
        // Correctness: a refused request may have been undecided, so its repetition has the same key.
        key: form.kept_or("key", fresh.reveal()),
        amount: form.kept_or("amount", DEFAULT_AMOUNT),
        most: text::coins(most.to_sat().cast_signed()),
        sent: sent.map(|txid| html::link("tx", &txid.to_string())),
        is_unknown: status == StatusCode::NOT_FOUND && !form.is_refused(),
    };
    respond(status, &page)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::ENGLISH;

    const ADDRESS: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

    fn read(address: &str, amount: &str) -> Option<u64> {
        let address = address.replace('@', ADDRESS);
        let form = Form::parse(format!("address={address}&amount={amount}").as_bytes());
        let most = AmountSat::new(100_000_000).expect("small");
        let (address, amount) = payment(&form, most, &ENGLISH).ok()?;
        assert_eq!(address, ADDRESS);
        Some(amount.to_sat())
    }

    #[test]
    fn links_and_units_are_read_in_the_form() {
        assert_eq!(read(" @ ", "0.5"), Some(50_000_000));
        assert_eq!(read("@", ".5"), Some(50_000_000));
        assert_eq!(read("@", "10000 sats"), Some(10_000));
        assert_eq!(
            read("BITCOIN:@?amount=0.1", DEFAULT_AMOUNT),
            Some(10_000_000)
        );
        assert_eq!(read("bitcoin:@?amount=0.1", "0.2 BTC"), Some(20_000_000));
        assert_eq!(read("@", "0,5"), None);
    }

    #[test]
    fn amounts_from_the_dust_limit_to_the_maximum_are_accepted() {
        let amounts = ["293sat", "294sat", "1", "1.00000001"].map(|it| read("@", it));
        assert_eq!(amounts, [None, Some(294), Some(100_000_000), None]);
    }
}
