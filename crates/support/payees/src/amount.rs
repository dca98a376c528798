//! Amounts as spreadsheets format them: with a decimal point or comma, and with groups of thousands.

use synod_payment_text::{Ticker, parse_sat};

use super::vocabulary::{is_ticker, is_ticker_sign};

/// Characters that only ever separate groups of thousands.
const SPACES: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '\u{2019}'];

/// The unit of a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unit {
    Sat,
    Btc,
}

impl Unit {
    pub(super) fn parse(word: &str) -> Option<Self> {
        match word.to_ascii_lowercase().as_str() {
            "sat" | "sats" | "satoshi" | "satoshis" => Some(Self::Sat),
            "btc" | "bitcoin" | "₿" => Some(Self::Btc),
            word => is_ticker(word).then_some(Self::Btc),
        }
    }
}

/// Splits a cell into its number and the unit after it, or the ticker's sign on either side.
fn split(cell: &str) -> (&str, Option<Unit>) {
    if let Some(number) = cell
        .strip_prefix(is_ticker_sign)
        .or(cell.strip_suffix(is_ticker_sign))
    {
        return (number.trim(), Some(Unit::Btc));
    }
    let number = cell.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    match Unit::parse(&cell[number.len()..]) {
        Some(unit) => (number.trim_end(), Some(unit)),
        None => (cell, None),
    }
}

/// Returns whether a cell could be an amount, or a part of one.
pub(super) fn is_number(cell: &str) -> bool {
    let (number, _) = split(cell);
    normalize(number, '.', ',')
        .or(normalize(number, ',', '.'))
        .or(expand(number))
        .is_some()
}

/// Returns whether a cell has a unit.
pub(super) fn has_unit(cell: &str) -> bool {
    split(cell).1.is_some()
}

/// Describes a cell that needs a unit.
pub(super) fn no_unit(cell: &str) -> String {
    let coin = Ticker::typed_unit();
    format!(
        "'{cell}' has no unit: add {coin} or sat, or name the column amount_{coin} or amount_sat"
    )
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
    let zeros = exponent
        .strip_prefix('-')?
        .parse::<u8>()
        .ok()?
        .checked_sub(1)?;
    let (first, rest) = mantissa.split_once(['.', ',']).unwrap_or((mantissa, ""));
    (first.len() == 1).then(|| format!("0.{}{first}{rest}", "0".repeat(zeros.into())))
}

/// How a file writes its numbers.
#[derive(Debug, Clone, Copy)]
pub(super) struct Notation {
    delimiter: u8,
    /// The decimal separator, if it is known.
    decimal: Option<char>,
    /// An amount shows that separator; otherwise it is assumed from the delimiter.
    is_shown: bool,
}

impl Notation {
    /// Takes the decimal separator from the amounts that have only one reading. Without any, a comma-separated file has a point.
    pub(super) fn detect<'c>(amounts: impl Iterator<Item = &'c str>, delimiter: u8) -> Self {
        let mut separators: Vec<char> = amounts
            .filter_map(|cell| {
                let (number, _) = split(cell);
                match (normalize(number, '.', ','), normalize(number, ',', '.')) {
                    (Some(_), None) => Some('.'),
                    (None, Some(_)) => Some(','),
                    _ => None,
                }
            })
            .collect();
        separators.dedup();
        let decimal = match separators[..] {
            [] if delimiter == b',' => Some('.'),
            [only] => Some(only),
            _ => None,
        };
        Self {
            delimiter,
            decimal,
            is_shown: separators.len() == 1,
        }
    }

    /// Returns the decimal separator with which to read a number such as `1.250` or `1,250`; `None` if it is ambiguous.
    fn decimal_of(self, number: &str, is_coins: bool, sign: Option<char>) -> Option<char> {
        let decimal = self.decimal?;
        let is_fraction = number.contains(decimal);
        let is_certain = if is_coins && Ticker::current().is_some() {
            // Such coins are paid in thousands as well as in thousandths. Currencies whose sign comes first group with commas.
            self.is_shown || (!is_fraction && sign.is_some_and(|it| it != '€'))
        } else {
            // Satoshis are whole, and nobody pays thousands of bitcoin.
            is_fraction == is_coins
        };
        is_certain.then_some(decimal)
    }

    /// Refuses the amount in `cells[at]` if it may be one part of a number with an unquoted comma.
    pub(super) fn check_split(
        self,
        cells: &[String],
        at: usize,
        unit: Option<Unit>,
    ) -> Result<(), String> {
        // A split number moves a number into the next cell.
        let (b',', Some([amount, next])) = (self.delimiter, cells.get(at..at + 2)) else {
            return Ok(());
        };
        let is_thousands = next.split(|c: char| !c.is_ascii_digit()).next() == Some("000");
        // A sign before the number does not show where that ends.
        let has_end = has_unit(amount) && !amount.starts_with(is_ticker_sign);
        if has_end || !(is_thousands || is_number(next)) {
            return Ok(());
        }
        let with_previous = cells[..at]
            .last()
            .map(|previous| format!("{previous},{amount}"));
        for joined in [format!("{amount},{next}")]
            .into_iter()
            .chain(with_previous)
        {
            let (number, own) = split(&joined);
            let may_have_decimals = own.or(unit) == Some(Unit::Btc);
            if is_thousands
                || normalize(number, '.', ',').is_some()
                || (may_have_decimals && is_number(number))
            {
                return Err(format!(
                    "'{joined}' may be one number or two cells: write the number without a comma, or put sat or {} after '{}'",
                    Ticker::typed_unit(),
                    split(amount).0
                ));
            }
        }
        Ok(())
    }

    /// Reads an amount; `column` is the unit that the file gives it, and `sign` its currency sign.
    pub(super) fn parse(
        self,
        cell: &str,
        column: Option<Unit>,
        sign: Option<char>,
    ) -> Result<u64, String> {
        if cell.is_empty() {
            return Err("the amount is missing".to_owned());
        }
        let coin = Ticker::typed_unit();
        let (number, own) = split(cell);
        if own.is_some() && column.is_some() && own != column {
            return Err(format!(
                "the unit of '{cell}' differs from that of its column"
            ));
        }
        let expanded = expand(number);
        let number = expanded.as_deref().unwrap_or(number);
        let readings = (normalize(number, '.', ','), normalize(number, ',', '.'));
        let has_separator = number.contains(['.', ',']);
        let unit = own.or(column);
        let number = match readings {
            (None, None) if column.is_some() => {
                return Err(format!(
                    "'{cell}' is not an amount: write a plain number, such as 1250"
                ));
            }
            (None, None) => {
                return Err(format!(
                    "'{cell}' is not an amount: write a number with its unit, such as 50000sat or 0.0005{coin}"
                ));
            }
            _ if unit.is_none() && has_separator => return Err(no_unit(cell)),
            (Some(number), None) | (None, Some(number)) => number,
            (Some(number), Some(_)) if !has_separator => number,
            // One separator before three digits.
            (Some(point), Some(comma)) => {
                match self.decimal_of(number, unit == Some(Unit::Btc), sign) {
                    Some('.') => point,
                    Some(_) => comma,
                    None => {
                        return Err(format!(
                            "'{cell}' is ambiguous, as its separator may be decimal or group thousands: write {} for a whole number, or {} with four decimals, as in {number}0",
                            number.replace(['.', ','], ""),
                            Ticker::unit()
                        ));
                    }
                }
            }
        };
        let suffix = if unit == Some(Unit::Btc) {
            coin.as_str()
        } else {
            "sat"
        };
        parse_sat(&format!("{number}{suffix}")).map_err(|error| error.to_string())
    }
}
