//! Amounts, parsed exactly.

use crate::Ticker;

/// Satoshis in one bitcoin.
pub const SAT_PER_BTC: u64 = 100_000_000;

/// The number of satoshis that can ever exist (21 million bitcoin).
pub const MAX_MONEY_SAT: u64 = 21_000_000 * SAT_PER_BTC;

/// Why a typed amount or fee rate was not understood.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AmountError {
    /// The text is not a number with a known unit.
    #[error("'{0}' is not an amount: write 50000sat or 0.0005{unit}", unit = Ticker::typed_unit())]
    Malformed(String),
    /// A number with a point and no unit: the text, and the satoshis that it is as bitcoin.
    #[error("'{0}' has no unit: write {0}{unit} or {1}sat", unit = Ticker::typed_unit())]
    NoUnit(String, u64),
    /// A whole number without a unit, on a network with a ticker.
    #[error(
        "'{0}' has no unit: write {0}{unit} for {0} {ticker}, or {0}sat for {coins}",
        unit = Ticker::typed_unit(),
        ticker = Ticker::unit(),
        coins = format_btc(*.0)
    )]
    BareNumber(u64),
    /// More digits after the point than the unit has.
    #[error(
        "'{0}' has too many decimal places for its unit: write whole satoshis or up to eight decimals, such as 50000sat or 0.0005{unit}",
        unit = Ticker::typed_unit()
    )]
    TooPrecise(String),
    /// Zero, or more than 21 million bitcoin.
    #[error("'{0}' is out of range: an amount is from 1sat to 21000000{unit}", unit = Ticker::typed_unit())]
    OutOfRange(String),
    /// A fee rate with more than three digits after the point, which is usually one in Bitcoin Core's unit.
    #[error(
        "the fee rate '{0}' has more than three decimal places: it is in sat/vB, and 0.0001 BTC/kvB is 10 sat/vB"
    )]
    RateTooPrecise(String),
    /// A fee rate that is not a plain number.
    #[error("'{0}' is not a fee rate: write the sat/vB without a unit, such as 2 or 1.5")]
    RateMalformed(String),
    /// A fee rate above one coin per virtual byte.
    #[error("'{0}' is out of range for a fee rate: write the sat/vB, such as 2 or 1.5")]
    RateTooHigh(String),
    /// A fee rate of zero.
    #[error(
        "'{0}' is too low for a fee rate: leave it out to pay the network's rate, which is 0 on a network without fees"
    )]
    RateZero(String),
}

impl AmountError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Malformed(_) | Self::BareNumber(_) | Self::RateMalformed(_) => "amount-malformed",
            Self::NoUnit(..) | Self::TooPrecise(_) | Self::RateTooPrecise(_) => {
                "amount-too-precise"
            }
            Self::OutOfRange(_) | Self::RateTooHigh(_) | Self::RateZero(_) => "amount-out-of-range",
        }
    }
}

/// Formats satoshis as coins with eight decimals, as in `0.00050000 BTC`, or with the current [`Ticker`].
pub fn format_btc(sat: u64) -> String {
    format!(
        "{}.{:08} {}",
        sat / SAT_PER_BTC,
        sat % SAT_PER_BTC,
        Ticker::unit()
    )
}

/// Parses `50000`, `50000 sat` or `0.0005btc` into satoshis. Units are case-insensitive, and the current [`Ticker`] equals `btc`.
///
/// # Errors
/// See [`AmountError`]; zero is refused, and so is a number without a unit if it has a point or there is a ticker.
pub fn parse_sat(text: &str) -> Result<u64, AmountError> {
    let lower = text.trim().to_ascii_lowercase();
    let number = lower.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = &lower[number.len()..];
    let sat = if unit == "btc" || Ticker::is_current(unit) {
        parse_decimal(number.trim_end(), 8, text)?
    } else if ["satoshis", "satoshi", "sats", "sat"].contains(&unit) {
        parse_decimal(number.trim_end(), 0, text)?
    } else if lower.contains('.') {
        match parse_decimal(&lower, 8, text)? {
            0 => 0,
            sat => return Err(AmountError::NoUnit(lower, sat)),
        }
    } else {
        parse_decimal(&lower, 0, text)?
    };
    if sat == 0 || sat > MAX_MONEY_SAT {
        return Err(AmountError::OutOfRange(text.to_owned()));
    }
    if unit.is_empty() && Ticker::current().is_some() {
        return Err(AmountError::BareNumber(sat));
    }
    Ok(sat)
}

/// Like [`parse_sat`], but a number without a unit is in bitcoin.
///
/// # Errors
/// See [`AmountError`].
pub fn parse_btc(text: &str) -> Result<u64, AmountError> {
    let text = text.trim();
    if text.ends_with(|c: char| c.is_ascii_alphabetic()) {
        parse_sat(text)
    } else {
        parse_sat(&format!("{text}btc"))
    }
}

/// Reads a decimal number and scales it by ten to the power of `decimals`, without floating point.
///
/// # Errors
/// See [`AmountError`], which quotes `whole`.
pub fn parse_decimal(number: &str, decimals: usize, whole: &str) -> Result<u64, AmountError> {
    let malformed = || AmountError::Malformed(whole.to_owned());
    let (int, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = |s: &str| s.bytes().all(|b| b.is_ascii_digit());
    if int.is_empty() || !digits(int) || !digits(fraction) || number.ends_with('.') {
        return Err(malformed());
    }
    let fraction = fraction.trim_end_matches('0');
    if fraction.len() > decimals {
        return Err(AmountError::TooPrecise(whole.to_owned()));
    }
    let scaled = format!("{int}{fraction:0<decimals$}");
    scaled
        .parse()
        .map_err(|_| AmountError::OutOfRange(whole.to_owned()))
}
