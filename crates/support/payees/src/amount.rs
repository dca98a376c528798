//! Amounts as spreadsheets format them: with a decimal point or comma, and with groups of thousands.

use std::collections::BTreeSet;

use synod_payment_text::{Ticker, parse_sat};

use super::{
    columns::Reading,
    table::Row,
    vocabulary::{is_other_unit, is_ticker, is_ticker_sign},
};

/// Characters that only ever separate groups of thousands.
const SPACES: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '\u{2019}'];

/// The unit of a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Unit {
    Sat,
    Btc,
    /// A whole coin, as `Btc` is, under the network's own name.
    Ticker,
}

/// The unit that a file gives a number, and the currency sign with which it does so.
pub(super) type Currency = (Option<Unit>, Option<char>);

impl Unit {
    pub(super) fn parse(word: &str) -> Option<Self> {
        match word.to_ascii_lowercase().as_str() {
            "sat" | "sats" | "satoshi" | "satoshis" => Some(Self::Sat),
            "btc" | "bitcoin" | "₿" => Some(Self::Btc),
            word => is_ticker(word).then_some(Self::Ticker),
        }
    }
}

pub(super) fn is_payable(word: &str) -> bool {
    Unit::parse(word).is_some()
}

/// Splits a cell into its number and the unit after it, or the ticker's sign on either side.
pub(super) fn split(cell: &str) -> (&str, &str) {
    if let Some(number) = cell.strip_prefix(is_ticker_sign) {
        return (number.trim(), &cell[..cell.len() - number.len()]);
    }
    let number = cell.trim_end_matches(|c: char| c.is_ascii_alphabetic() || is_ticker_sign(c));
    let unit = &cell[number.len()..];
    Unit::parse(unit).map_or((cell, ""), |_| (number.trim_end(), unit))
}

/// Returns the rough size of a cell that could be an amount, or a part of one.
pub(super) fn size(cell: &str) -> Option<f64> {
    let (number, _) = split(cell);
    let digits = normalize(number, '.', ',').or(normalize(number, ',', '.'));
    digits.or(expand(number))?.parse().ok()
}

pub(super) fn is_number(cell: &str) -> bool {
    size(cell).is_some()
}

pub(super) fn has_unit(cell: &str) -> bool {
    !split(cell).1.is_empty() && is_number(cell)
}

/// Returns the number and the currency, which may be empty, of a cell that could be a sum of money, even a negative or foreign one.
pub(super) fn figure(cell: &str) -> Option<(&str, &str)> {
    let number = cell.trim_matches(|c: char| !c.is_ascii_digit());
    let is_mark = |c: char| c.is_whitespace() || "()+-−.,".contains(c);
    let (before, after) = cell.split_once(number).filter(|_| is_number(number))?;
    let (before, after) = (before.trim_matches(is_mark), after.trim_matches(is_mark));
    let unit = if after.is_empty() { before } else { after };
    let is_currency = unit.is_empty() || is_payable(unit) || is_other_unit(unit);
    is_currency.then_some((number, unit))
}

/// Returns whether a cell contains a number with a separator or a currency.
pub(super) fn has_money(cell: &str) -> bool {
    let mut figures = cell.split([' ', ';']).chain([cell]).filter_map(figure);
    figures.any(|(number, unit)| number.contains(['.', ',']) || !unit.is_empty())
}

pub(super) fn no_unit() -> String {
    let coin = Ticker::typed_unit();
    format!("has no unit: add {coin} or sat, or name the column amount_{coin} or amount_sat")
}

/// Rewrites a number with these decimal and group separators as digits and a point.
fn normalize(number: &str, decimal: char, group: char) -> Option<String> {
    let (whole, fraction) = number.split_once(decimal).unwrap_or((number, "0"));
    let groups: Vec<&str> = whole.split(|c| c == group || SPACES.contains(&c)).collect();
    let is_digits = |text: &&str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
    let is_grouped = groups[0].len() <= 3
        && !groups[0].starts_with('0')
        && groups[1..].iter().all(|it| it.len() == 3);
    let is_valid =
        groups.iter().all(is_digits) && is_digits(&fraction) && (groups.len() == 1 || is_grouped);
    is_valid.then(|| format!("{}.{fraction}", groups.concat()))
}

/// Writes out a small number in scientific notation, as spreadsheets save 0.00005 by default. Large ones lose digits that way.
fn expand(number: &str) -> Option<String> {
    let (mantissa, exponent) = number.split_once(['E', 'e'])?;
    let places: u8 = exponent.strip_prefix('-')?.parse().ok()?;
    let zeros = "0".repeat(places.checked_sub(1)?.into());
    let (first, rest) = mantissa.split_once(['.', ',']).unwrap_or((mantissa, ""));
    (first.len() == 1).then(|| format!("0.{zeros}{first}{rest}"))
}

/// Refuses an amount that may be one part of a number with an unquoted comma.
pub(super) fn check_split(row: &Row, by: &Reading<'_>, unit: Option<Unit>) -> Result<(), String> {
    let (cells, at) = (&row.cells, by.amount);
    // A split number moves a number into the next cell.
    let Some([amount, next]) = cells.get(at..at + 2) else {
        return Ok(());
    };
    let is_thousands = next.split(|c: char| !c.is_ascii_digit()).next() == Some("000");
    // A sign before the number does not show where that ends.
    let has_end = has_unit(amount) && !amount.starts_with(is_ticker_sign);
    // A ticker's coins are not written with four decimals, so such digits are an invoice number or a fee.
    let is_long = next.len() > 3 && next.find('.') != Some(3) && next.parse::<f64>().is_ok();
    let is_followed = by.table.is_regular && !by.columns[at + 1].is_text();
    let is_apart = is_followed && (by.is_chosen || (is_long && unit == Some(Unit::Ticker)));
    if has_end || !(is_thousands || (is_number(next) && !is_apart)) {
        return Ok(());
    }
    let with_previous = cells[..at].last().map(|it| format!("{it},{amount}"));
    for joined in std::iter::once(format!("{amount},{next}")).chain(with_previous) {
        let (number, own) = split(&joined);
        let may_have_decimals = Unit::parse(own).or(unit).is_some_and(|it| it != Unit::Sat);
        let is_grouped = is_thousands || normalize(number, '.', ',').is_some();
        if is_grouped || (may_have_decimals && is_number(number)) {
            let advice = match is_followed && !is_thousands {
                true => "if they are two, name the first with --amount-column",
                false => "write the number without a comma, or put its unit after it",
            };
            return Err(format!("'{joined}' may be one or two cells: {advice}"));
        }
    }
    Ok(())
}

fn ambiguous(cell: &str, number: &str) -> String {
    let (whole, coin) = (number.replace(['.', ','], ""), Ticker::unit());
    let cause = "as its separator may be decimal or group thousands";
    let advice = format!("write {whole} for a whole number, or {coin} with four decimals");
    format!("'{cell}' is ambiguous, {cause}: {advice}, as in {number}0")
}

/// The decimal separator of a file, if it is known.
#[derive(Clone, Copy)]
pub(super) struct Notation {
    decimal: Option<char>,
    /// An amount shows it; otherwise it is assumed from the delimiter.
    is_shown: bool,
}

impl Notation {
    /// Takes the decimal separator from the amounts that have only one reading. Without any, a comma-separated file has a point.
    pub(super) fn detect<'c>(amounts: impl Iterator<Item = &'c str>, delimiter: u8) -> Self {
        let numbers = amounts.map(|cell| split(cell).0);
        let readings = numbers.map(|it| (normalize(it, '.', ','), normalize(it, ',', '.')));
        let certain = readings.filter(|(point, comma)| point.is_some() != comma.is_some());
        let shown = BTreeSet::from_iter(certain.map(|(point, _)| point.map_or(',', |_| '.')));
        let is_shown = shown.len() == 1;
        let assumed = (shown.is_empty() && delimiter == b',').then_some('.');
        let decimal = shown.first().copied().filter(|_| is_shown).or(assumed);
        Self { decimal, is_shown }
    }

    /// Reads an amount. Only a payment in bitcoin may be a bare number of satoshis.
    pub(super) fn parse(self, cell: &str, of: Currency, is_balance: bool) -> Result<u64, String> {
        let (unit, sign) = of;
        let (number, coin) = (split(cell).0, Ticker::typed_unit());
        let number = &expand(number).unwrap_or_else(|| number.to_owned());
        let has_separator = number.contains(['.', ',']);
        let is_coins = unit.is_some_and(|it| it != Unit::Sat);
        let needs_unit = has_separator || is_balance || Ticker::current().is_some();
        let digits = match (normalize(number, '.', ','), normalize(number, ',', '.')) {
            _ if cell.is_empty() => return Err("the amount is missing".to_owned()),
            (None, None) => return Err(format!("'{cell}' is not an amount; write a number")),
            _ if unit.is_none() && needs_unit => return Err(format!("'{cell}' {}", no_unit())),
            // One separator before three digits.
            (Some(point), Some(comma)) if has_separator => {
                let is_fraction = self.decimal.is_some_and(|it| number.contains(it));
                let is_certain = if is_coins && Ticker::current().is_some() {
                    // Such coins are paid in thousands as well as in thousandths. Currencies whose sign comes first group with commas.
                    self.is_shown || (!is_fraction && sign.is_some_and(|it| it != '€'))
                } else {
                    // Satoshis are whole, and nobody pays thousands of bitcoin.
                    is_fraction == is_coins
                };
                match self.decimal.filter(|_| is_certain) {
                    Some('.') => point,
                    Some(_) => comma,
                    None => return Err(ambiguous(cell, number)),
                }
            }
            (Some(digits), _) | (_, Some(digits)) => digits,
        };
        let suffix = if is_coins { coin.as_str() } else { "sat" };
        parse_sat(&format!("{digits}{suffix}")).map_err(|error| error.to_string())
    }
}
