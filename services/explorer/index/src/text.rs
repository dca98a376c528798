//! Formats bytes, amounts and times for display.

use synod_script::{Instructions, ScriptType};
pub use synod_service::iso_time;

/// Keeps the printable characters of bytes that may hold text.
pub fn printable(bytes: &[u8]) -> String {
    bytes
        .iter()
        .map(|byte| char::from(*byte))
        .filter(|character| character.is_ascii_graphic() || *character == ' ')
        .collect()
}

/// Reads the text in a coinbase's unlocking script: what it pushes after the height, without the bytes
/// that say how long it is.
pub fn coinbase_note(script: &[u8]) -> String {
    /// Characters from which on bytes are taken for text where a script pushes none.
    const LEAST: usize = 4;
    let pushes = Instructions::new(script).map_while(Result::ok).skip(1);
    let notes: Vec<&str> = pushes
        .filter_map(|push| readable(push.data))
        .filter(|note| note.len() > 1)
        .collect();
    if !notes.is_empty() {
        return notes.join(" ");
    }
    let is_text = |byte: &u8| byte.is_ascii_graphic() || *byte == b' ';
    let runs = script.split(|byte| !is_text(byte));
    let runs = runs.filter(|run| run.len() >= LEAST).filter_map(readable);
    runs.collect::<Vec<_>>().join(" ")
}

/// Reads bytes as text where they are: UTF-8 without control characters, and not empty.
pub fn readable(bytes: &[u8]) -> Option<&str> {
    let text = std::str::from_utf8(bytes).ok()?;
    let is_text = !text.is_empty() && text.chars().all(|it| !it.is_control() || it == '\n');
    is_text.then_some(text)
}

/// Writes satoshis as coins with all eight decimals, thousands parted in the whole part.
pub fn coins(sat: i64) -> String {
    let sign = if sat < 0 { "-" } else { "" };
    let sat = sat.unsigned_abs();
    format!(
        "{sign}{}.{:08}",
        grouped(sat / 100_000_000),
        sat % 100_000_000
    )
}

/// Writes a number with its thousands parted by thin spaces.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() * 2);
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push('\u{202f}');
        }
        out.push(digit);
    }
    out
}

/// Reads an amount in coins: digits with at most eight decimals.
pub fn parse_coins(text: &str) -> Option<u64> {
    let text = text.trim();
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let is_empty = whole.is_empty() && part.is_empty();
    if is_empty || part.len() > 8 || !is_number(whole) || !is_number(part) {
        return None;
    }
    let whole: u64 = if whole.is_empty() {
        0
    } else {
        whole.parse().ok()?
    };
    let part: u64 = format!("{part:0<8}").parse().ok()?;
    whole.checked_mul(100_000_000)?.checked_add(part)
}

/// Writes a fee rate.
pub fn rate(sat_vb: f64) -> String {
    if sat_vb >= 100.0 {
        format!("{sat_vb:.0}")
    } else {
        format!("{sat_vb:.1}")
    }
}

/// Writes a number of bytes.
pub fn bytes(count: u64) -> String {
    if count < 1000 {
        format!("{count} B")
    } else if count < 999_995 {
        format!("{:.2} kB", count as f64 / 1e3)
    } else {
        format!("{:.2} MB", count as f64 / 1e6)
    }
}

/// Writes a difficulty: plain where it is small, with few digits where it is large.
pub fn difficulty(value: f64) -> String {
    if value == 0.0 {
        "0".to_owned()
    } else if value < 0.001 {
        format!("{value:.2e}")
    } else if value < 1000.0 {
        format!("{value:.3}")
    } else {
        grouped(whole(value))
    }
}

/// The whole part of a number; what is negative or no number is 0.
pub fn whole(value: f64) -> u64 {
    #[expect(
        clippy::cast_sign_loss,
        reason = "the cast saturates, and 0 is what is wanted"
    )]
    let whole = value as u64;
    whole
}

/// Writes Unix seconds as `2026-11-21 10:00:00 UTC`.
pub fn utc_time(unix: i64) -> String {
    iso_time(unix).replace('T', " ").replace('Z', " UTC")
}

/// Returns the common name of a script's type.
pub fn script_kind(script: &[u8]) -> &'static str {
    match ScriptType::of(script) {
        ScriptType::P2pk => "P2PK",
        ScriptType::P2pkh => "P2PKH",
        ScriptType::P2sh => "P2SH",
        ScriptType::Multisig => "Multisig",
        ScriptType::OpReturn => "OP_RETURN",
        ScriptType::P2wpkh => "P2WPKH",
        ScriptType::P2wsh => "P2WSH",
        ScriptType::P2tr => "P2TR (taproot)",
        ScriptType::Anchor => "P2A (anchor)",
        ScriptType::WitnessUnknown => "Unknown witness program",
        ScriptType::Nonstandard => "Nonstandard",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_written_in_utc() {
        for (unix, expected) in [
            (0, "1970-01-01T00:00:00Z"),
            (1_296_688_602, "2011-02-02T23:16:42Z"),
            (951_782_400, "2000-02-29T00:00:00Z"),
            (4_102_444_799, "2099-12-31T23:59:59Z"),
            (-1, "1969-12-31T23:59:59Z"),
        ] {
            assert_eq!(iso_time(unix), expected);
        }
        assert_eq!(utc_time(1_296_688_602), "2011-02-02 23:16:42 UTC");
        assert!(utc_time(i64::MAX).starts_with("9999-"));
    }

    #[test]
    fn coins_keep_all_decimals_and_read_back() {
        assert_eq!(coins(5_000_000_000), "50.00000000");
        assert_eq!(coins(-1), "-0.00000001");
        assert_eq!(
            coins(2_100_000_000_000_000),
            "21\u{202f}000\u{202f}000.00000000"
        );
        for (text, sat) in [
            ("1", 100_000_000),
            ("0.00000001", 1),
            (".5", 50_000_000),
            ("2.", 200_000_000),
        ] {
            assert_eq!(parse_coins(text), Some(sat), "{text}");
        }
        for text in ["", ".", "-1", "1e8", "0.000000001", "1,5", "99999999999999"] {
            assert_eq!(parse_coins(text), None, "{text}");
        }
    }

    #[test]
    fn only_printable_text_is_extracted_from_bytes_and_coinbase_scripts() {
        assert_eq!(readable("héllo".as_bytes()), Some("héllo"));
        assert_eq!(readable(b"\x00abc"), None);
        assert_eq!(readable(b"\xff"), None);
        assert_eq!(readable(b""), None);
        assert_eq!(printable(b"\x04/Synod/\xff"), "/Synod/");
        for (script, note) in [
            (
                &b"\x03\x41\x42\x43\x07/Synod/\x04\x01\xff\x02\x03"[..],
                "/Synod/",
            ),
            (
                b"\x01\x05\x20a note of thirty-two characters!",
                "a note of thirty-two characters!",
            ),
            (b"\x03\x01\x02\x03\xff/Mined by hand/", "/Mined by hand/"),
            (b"\x02\x41\x42", ""),
        ] {
            assert_eq!(coinbase_note(script), note);
        }
    }
}
