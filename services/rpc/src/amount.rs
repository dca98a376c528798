//! Amounts in BTC: read exactly, and written with eight decimals.
//!
//! In a result an amount is a float. Every amount up to 21 million coins has a float of its own, so
//! nothing is lost.

use std::io;

use serde::Serialize;
use serde_json::Value;

use crate::context::MAX_INLINE_JSON_BYTES;

const SAT_PER_BTC: f64 = 1e8;
/// Any amount has fewer digits in satoshis.
const MAX_DIGITS: usize = 18;

/// Returns satoshis (or satoshis per kvB) as a JSON number in BTC (or BTC/kvB).
pub(crate) fn btc(satoshis: impl Into<u64>) -> Value {
    Value::from(satoshis.into() as f64 / SAT_PER_BTC)
}

/// Like [`btc`], for an amount that may be negative.
pub(crate) fn signed_btc(satoshis: i64) -> Value {
    Value::from(satoshis as f64 / SAT_PER_BTC)
}

/// Parses a decimal number, which may have an exponent, into units of `10^-decimals`; `None` if it is not
/// a whole number of those.
pub(crate) fn parse_fixed(text: &str, decimals: i32) -> Option<i64> {
    let (sign, text) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
    if !is_number(whole) || !is_number(fraction) {
        return None;
    }
    let all = format!("{whole}{fraction}");
    let trimmed = all.trim_end_matches('0');
    let shift = i64::from(exponent.parse::<i32>().ok()?)
        + i64::from(decimals)
        + i64::try_from(whole.len()).ok()?
        - i64::try_from(trimmed.len()).ok()?;
    let digits = trimmed.trim_start_matches('0');
    if digits.is_empty() {
        return Some(0);
    }
    let scale = 10_i64.checked_pow(u32::try_from(shift).ok()?)?;
    let digits = Some(digits).filter(|it| it.len() <= MAX_DIGITS)?;
    digits.parse::<i64>().ok()?.checked_mul(scale * sign)
}

/// Appends a value as JSON in which amounts have eight decimals.
pub(crate) fn write_json(output: &mut Vec<u8>, value: &impl Serialize) {
    let mut serializer = serde_json::Serializer::with_formatter(output, EightDecimals);
    let written = value.serialize(&mut serializer);
    written.expect("a response has only string keys, and memory takes any write");
}

/// Returns whether writing and dropping a value would keep a thread from other requests for too long.
pub(crate) fn is_large(value: &Value) -> bool {
    let mut room = MAX_INLINE_JSON_BYTES;
    !fits(value, &mut room)
}

fn fits(value: &Value, room: &mut usize) -> bool {
    /// What a value costs besides its text, counted in bytes.
    const OVERHEAD: usize = 64;
    let Some(left) = room.checked_sub(OVERHEAD + value.as_str().map_or(0, str::len)) else {
        return false;
    };
    *room = left;
    match value {
        Value::Array(items) => items.iter().all(|it| fits(it, room)),
        Value::Object(members) => members.values().all(|it| fits(it, room)),
        _ => true,
    }
}

/// Writes a float with eight decimals if they represent it exactly. Others, such as a difficulty, keep all
/// their digits.
struct EightDecimals;

impl serde_json::ser::Formatter for EightDecimals {
    fn write_f64<W: ?Sized + io::Write>(&mut self, writer: &mut W, value: f64) -> io::Result<()> {
        let text = format!("{value:.8}");
        if text.parse() == Ok(value) {
            writer.write_all(text.as_bytes())
        } else {
            serde_json::ser::CompactFormatter.write_f64(writer, value)
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SUPPLY: i64 = 2_100_000_000_000_000;

    fn written(value: &Value) -> String {
        let mut output = Vec::new();
        write_json(&mut output, value);
        String::from_utf8(output).expect("JSON is text")
    }

    #[test]
    fn amounts_have_eight_decimals_and_other_floats_all_their_digits() {
        assert_eq!(written(&btc(1000_u64)), "0.00001000");
        assert_eq!(written(&btc(0_u64)), "0.00000000");
        assert_eq!(written(&signed_btc(SUPPLY - 1)), "20999999.99999999");
        let difficulty = Value::from(4.656542373906925e-10);
        assert_eq!(written(&difficulty), "4.656542373906925e-10");
    }

    #[test]
    fn only_whole_satoshis_are_amounts() {
        let parse = |text| parse_fixed(text, 8);
        assert_eq!(parse("1e-8"), Some(1));
        assert_eq!(parse("0.1E+1"), Some(100_000_000));
        assert_eq!(parse("0.000000010000000000000000000"), Some(1));
        assert_eq!(parse("0e-99"), Some(0));
        for text in [
            "1e-9",
            "0.000000019",
            "1e11",
            "",
            ".1",
            "1.",
            "1e",
            "+1",
            "1 ",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn every_amount_is_written_and_read_exactly(satoshis in -SUPPLY..=SUPPLY) {
            let (sign, size) = (if satoshis < 0 { "-" } else { "" }, satoshis.abs());
            let expected = format!("{sign}{}.{:08}", size / 100_000_000, size % 100_000_000);
            prop_assert_eq!(&written(&signed_btc(satoshis)), &expected);
            prop_assert_eq!(parse_fixed(&expected, 8), Some(satoshis));
        }
    }
}
