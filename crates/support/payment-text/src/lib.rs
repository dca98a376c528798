//! The grammar of amounts, `ADDRESS:AMOUNT` and BIP21 payment links. Addresses are not validated here.
//!
//! `synod-api` and `synod-wallet-core`, which must not depend on each other, wrap it in their own types and test it.

mod amount;
mod ticker;

use percent_encoding::percent_decode_str;

pub use amount::{
    AmountError, MAX_MONEY_SAT, SAT_PER_BTC, format_btc, parse_btc, parse_decimal, parse_sat,
};
pub use ticker::{Ticker, TickerError};

/// The scheme of payment links (BIP21).
const SCHEME: &str = "bitcoin:";

/// Why a payment cannot be parsed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PaymentError {
    /// Its amount is invalid.
    Amount(AmountError),
    /// The link has more than one amount.
    TwoAmounts,
    /// The link has this unknown `req-` parameter.
    Required(String),
}

/// The parts of a payment. Its texts are untrusted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Payment<'a> {
    /// The address, as written.
    pub address: &'a str,
    /// The amount in satoshis.
    pub amount_sat: Option<u64>,
    /// The link's label and message, as `LABEL: MESSAGE` if it has both.
    pub label: Option<String>,
}

impl<'a> Payment<'a> {
    /// Parses `ADDRESS`, `ADDRESS:AMOUNT` or `bitcoin:ADDRESS?amount=0.1&label=Rent`.
    ///
    /// # Errors
    /// See [`PaymentError`].
    pub fn parse(text: &'a str) -> Result<Self, PaymentError> {
        let text = text.trim();
        if let Some((scheme, rest)) = text.split_at_checked(SCHEME.len())
            && scheme.eq_ignore_ascii_case(SCHEME)
        {
            return Self::parse_link(rest);
        }
        let (address, amount_sat) = match text.rsplit_once(':') {
            Some((address, amount)) => (
                address,
                Some(parse_sat(amount).map_err(PaymentError::Amount)?),
            ),
            None => (text, None),
        };
        Ok(Self {
            address,
            amount_sat,
            label: None,
        })
    }

    fn parse_link(rest: &'a str) -> Result<Self, PaymentError> {
        let (address, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (mut amount_sat, mut label, mut message) = (None, None, None);
        for field in query.split('&') {
            let (name, value) = field.split_once('=').unwrap_or((field, ""));
            let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
            // URL libraries write a space as `+`, and a plus sign as `%2B`.
            let text = || Some(decode(&value.replace('+', " ")).trim().to_owned());
            match name.to_ascii_lowercase().as_str() {
                "amount" if amount_sat.is_some() => return Err(PaymentError::TwoAmounts),
                "amount" => {
                    amount_sat = Some(link_amount(&decode(value)).map_err(PaymentError::Amount)?);
                }
                "label" => label = text(),
                "message" => message = text(),
                name if name.starts_with("req-") => {
                    return Err(PaymentError::Required(name.to_owned()));
                }
                _ => {}
            }
        }
        let mut texts = Vec::from_iter(label.into_iter().chain(message));
        texts.retain(|text| !text.is_empty());
        texts.dedup();
        Ok(Self {
            address: address.trim_start_matches('/'),
            amount_sat,
            label: (!texts.is_empty()).then(|| texts.join(": ")),
        })
    }
}

/// Parses the amount of a link, whose point may have digits on one side only.
fn link_amount(text: &str) -> Result<u64, AmountError> {
    let text = text.trim();
    let zero = if text.starts_with('.') { "0" } else { "" };
    let number = text.strip_suffix('.').unwrap_or(text);
    parse_btc(&format!("{zero}{number}"))
}
