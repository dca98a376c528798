//! Turns bytes into text: UTF-8, unless a byte-order mark says UTF-16. No encoding is guessed.

use std::io::{self, BufRead};

use zeroize::Zeroizing;

/// Bytes that are not text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not UTF-8 text; save the file as UTF-8")]
pub struct NotText {
    /// The first line that is not, counted from 1.
    pub line: u64,
}

impl NotText {
    fn at(text: &str, character: char) -> Self {
        let before = text.split(character).next().unwrap_or_default();
        let ends = before.matches(['\r', '\n']).count() - before.matches("\r\n").count();
        Self {
            line: ends as u64 + 1,
        }
    }
}

impl From<NotText> for io::Error {
    fn from(error: NotText) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Returns the text of a file, without its byte-order mark and with `\n` for every line ending.
///
/// # Errors
/// A byte is malformed, or a character is NUL, as in UTF-16 without a byte-order mark.
pub fn decode(bytes: &[u8]) -> Result<String, NotText> {
    let text = Zeroizing::new(decode_verbatim(bytes)?);
    if text.contains('\0') {
        return Err(NotText::at(&text, '\0'));
    }
    Ok(Zeroizing::new(text.replace("\r\n", "\n")).replace('\r', "\n"))
}

/// As [`decode`], but keeps line endings and NUL.
///
/// # Errors
/// A byte is malformed.
pub fn decode_verbatim(bytes: &[u8]) -> Result<String, NotText> {
    match decode_lossy(bytes) {
        (text, true) => Err(NotText::at(&text, char::REPLACEMENT_CHARACTER)),
        (mut text, false) => Ok(std::mem::take(&mut *text)),
    }
}

/// Reads the first line [verbatim](decode_verbatim), without its ending. After a line of UTF-8 it does not wait for more.
///
/// # Errors
/// The system's error, or [`io::ErrorKind::InvalidData`] if that line has a malformed byte.
pub fn read_first_line(mut source: impl BufRead) -> io::Result<Zeroizing<String>> {
    let mut bytes = Zeroizing::new(Vec::new());
    loop {
        // In UTF-16, this byte is only half of a character.
        let has_ended = source.read_until(b'\n', &mut bytes)? == 0;
        let (text, is_malformed) = decode_lossy(&bytes);
        if has_ended || text.contains('\n') {
            let line = text.split('\n').next().unwrap_or_default();
            if is_malformed && line.contains(char::REPLACEMENT_CHARACTER) {
                return Err(NotText { line: 1 }.into());
            }
            let line = line.strip_suffix('\r').unwrap_or(line);
            return Ok(Zeroizing::new(line.to_owned()));
        }
    }
}

/// Returns the text with U+FFFD for malformed bytes, and whether there were any.
fn decode_lossy(bytes: &[u8]) -> (Zeroizing<String>, bool) {
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    (Zeroizing::new(text.into_owned()), is_malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    fn encodings(text: &str) -> [Vec<u8>; 4] {
        let marked = format!("\u{feff}{text}");
        [
            text.into(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            marked.into(),
        ]
    }

    #[test]
    fn text_is_read_in_every_encoding_that_names_itself() {
        for ending in ["\n", "\r\n", "\r"] {
            let text = format!("Zoë{ending}房租 😀{ending}");
            for bytes in encodings(&text) {
                assert_eq!(decode(&bytes).as_deref(), Ok("Zoë\n房租 😀\n"));
                assert_eq!(decode_verbatim(&bytes).as_ref(), Ok(&text));
            }
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn anything_else_is_refused_with_its_line() {
        for (bytes, line) in [
            (&b"caf\xe9"[..], 1),
            (b"a\r\n\r\n\xb7\xbf\xd7\xe2\r\n", 3),
            (b"a\rb\r\x80", 3),
            (b"\xef\xbb\xbfa\n\xe9", 2),
            (b"\xff\xfea\0\n\0b", 2),
            (b"\xff\xfe\x00\xd8", 1),
            (b"a\0b\0", 1),
            (b"\0a\0b", 1),
            (b"\xff\xfe\0\0a\0\0\0", 1),
        ] {
            assert_eq!(decode(bytes), Err(NotText { line }), "{bytes:?}");
        }
    }

    #[test]
    fn the_first_line_loses_only_its_ending() {
        // Each of the last two letters has a byte 0x0a in UTF-16.
        let line = " pass \u{10a}\u{a05} ";
        for rest in ["", "\r", "\n", "\r\n", "\r\nsecond\r\nthird"] {
            for bytes in encodings(&format!("{line}{rest}")) {
                assert_eq!(*read_first_line(&bytes[..]).expect("text"), line);
            }
        }
        let mut source = &b"first\n\xff"[..];
        assert_eq!(*read_first_line(&mut source).expect("text"), "first");
        assert_eq!(source, b"\xff");
        assert!(read_first_line(&b"caf\xe9\n"[..]).is_err());
    }
}
