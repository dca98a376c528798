//! Parses amounts, recipients and BIP21 links, for services that must not depend on the wallet.

pub use synod_payment_text::Ticker;
use synod_payment_text::{AmountError, Payment, PaymentError, parse_btc, parse_sat};

use crate::AmountSat;

/// Why an amount or a payment was not understood.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PaymentTextError {
    /// Not a number with a known unit.
    #[error("'{0}' is not an amount: write 0.1{unit} or 10000sat", unit = Ticker::typed_unit())]
    Amount(String),
    /// A number where a unit is needed: the text, and the satoshis that it may mean.
    #[error("'{0}' has no unit: write {0}{unit} or {1}sat", unit = Ticker::typed_unit())]
    NoUnit(String, u64),
    /// A link with two amounts, or with an unknown required parameter.
    #[error("this payment link cannot be paid: '{0}'")]
    Link(String),
}

/// The interpretation of a number without a unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BareNumber {
    /// Bitcoin, as in the faucet.
    Bitcoin,
    /// Satoshis, as in `ADDRESS:AMOUNT`; a number with a point is refused then, and under a [`Ticker`] any number.
    Satoshis,
}

/// Reads an amount such as `0.1btc`, `0.1 BTC` or `10000 sats`, exactly, without floating point.
///
/// # Errors
/// See [`PaymentTextError`]; nothing and more than 21 million coins are refused.
pub fn parse_amount(text: &str, bare: BareNumber) -> Result<AmountSat, PaymentTextError> {
    let parsed = match bare {
        BareNumber::Bitcoin => {
            parse_btc(text).map_err(|_| PaymentTextError::Amount(text.trim().to_owned()))
        }
        BareNumber::Satoshis => parse_sat(text).map_err(amount_error),
    };
    to_amount(parsed?)
}

fn to_amount(sat: u64) -> Result<AmountSat, PaymentTextError> {
    AmountSat::new(sat).map_err(|_| PaymentTextError::Amount(sat.to_string()))
}

fn amount_error(error: AmountError) -> PaymentTextError {
    match error {
        AmountError::NoUnit(text, sat) => PaymentTextError::NoUnit(text, sat),
        AmountError::BareNumber(number) => PaymentTextError::NoUnit(number.to_string(), number),
        AmountError::Malformed(text)
        | AmountError::TooPrecise(text)
        | AmountError::RateTooPrecise(text)
        | AmountError::RateMalformed(text)
        | AmountError::RateTooHigh(text)
        | AmountError::RateZero(text)
        | AmountError::OutOfRange(text) => PaymentTextError::Amount(text.trim().to_owned()),
    }
}

/// The recipient, and the amount if the text has one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PaymentText {
    /// The recipient's address; it is not checked here.
    pub address: String,
    /// The amount.
    pub amount: Option<AmountSat>,
}

impl PaymentText {
    /// Reads `ADDRESS`, `ADDRESS:AMOUNT` or a payment link (`bitcoin:ADDRESS?amount=0.1`, BIP21).
    ///
    /// # Errors
    /// See [`PaymentTextError`].
    pub fn parse(text: &str) -> Result<Self, PaymentTextError> {
        let payment = Payment::parse(text).map_err(|error| match error {
            PaymentError::Amount(error) => amount_error(error),
            PaymentError::TwoAmounts => PaymentTextError::Link("amount".to_owned()),
            PaymentError::Required(name) => PaymentTextError::Link(name),
        })?;
        Ok(Self {
            // White space within comes from addresses that are shown in groups.
            address: payment.address.split_whitespace().collect(),
            amount: payment.amount_sat.map(to_amount).transpose()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_read_exactly_in_both_units() {
        let sat = |text| parse_amount(text, BareNumber::Bitcoin).map(AmountSat::to_sat);
        for (text, wanted) in [
            ("0.1", 10_000_000),
            ("0.00000001btc", 1),
            ("0.1 BTC", 10_000_000),
            ("21000000", 2_100_000_000_000_000),
            ("5000sat", 5000),
            ("10000 Sats", 10_000),
        ] {
            assert_eq!(sat(text), Ok(wanted), "{text}");
        }
        for bad in [
            "21000000.00000001",
            "0.000000001",
            "-1",
            "1e3",
            "",
            ".",
            ".5",
            "5.",
            "5 0",
            "0x1",
            "0",
            "0,5",
            "1.5sat",
        ] {
            assert!(sat(bad).is_err(), "{bad}");
        }
        let error = parse_amount("0.1", BareNumber::Satoshis).expect_err("no unit");
        let wanted = "'0.1' has no unit: write 0.1btc or 10000000sat";
        assert_eq!(error.to_string(), wanted);
    }

    #[test]
    fn payment_uris_parse_to_address_and_amount() {
        let read = |text: &str| {
            let read = PaymentText::parse(text)?;
            Ok::<_, PaymentTextError>((read.address, read.amount.map(AmountSat::to_sat)))
        };
        let x = "bcrt1qx".to_owned();
        for (text, amount) in [
            ("bcrt1qx", None),
            (" bcrt 1qx ", None),
            ("bcrt1qx:5000", Some(5000)),
            ("bitcoin:bcrt1qx", None),
            ("bitcoin:bcrt1qx?label=a&amount=.5", Some(50_000_000)),
            ("Bitcoin:bcrt1qx?AMOUNT=2.", Some(200_000_000)),
        ] {
            assert_eq!(read(text), Ok((x.clone(), amount)), "{text}");
        }
        for bad in [
            "bcrt1qx:0.5",
            "bitcoin:bcrt1qx?amount=1&amount=2",
            "bitcoin:bcrt1qx?req-x=1",
            "bitcoin:bcrt1qx?amount=1,5",
        ] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }
}
