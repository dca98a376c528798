//! Reads a passphrase: the first line of a text file.

use std::io::{BufRead, ErrorKind};

use zeroize::Zeroizing;

/// Longest passphrase, in bytes.
pub const MAX_PASSPHRASE_BYTES: usize = 4096;
/// The longest line in UTF-16, with a byte-order mark and a line ending, and one more character.
const MAX_LINE_BYTES: u64 = 2 * (MAX_PASSPHRASE_BYTES as u64 + 4);

/// A passphrase; its memory is erased when it is dropped.
pub type Passphrase = Zeroizing<String>;

/// Why a passphrase is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PassphraseError {
    /// It has a malformed byte.
    #[error("the passphrase is not UTF-8 text; save the file as UTF-8")]
    NotText,
    /// It has a NUL.
    #[error(
        "the passphrase contains NUL, as UTF-16 without a byte-order mark does; save the file as UTF-8"
    )]
    Nul,
    /// Empty, or longer than [`MAX_PASSPHRASE_BYTES`].
    #[error("the passphrase must be 1 to {MAX_PASSPHRASE_BYTES} bytes long")]
    Length,
    /// The operating system refused.
    #[error("the passphrase cannot be read: {0}")]
    Unreadable(ErrorKind),
}

/// Returns the first line of a passphrase file, without a byte-order mark and the line ending.
///
/// It may contain NUL, because stored keys may have such a passphrase. See [`refuse_nul`].
///
/// # Errors
/// When that line is no passphrase.
pub fn first_line(file: impl BufRead) -> Result<Passphrase, PassphraseError> {
    let mut file = file.take(MAX_LINE_BYTES);
    match synod_input::read_first_line(&mut file) {
        Ok(line) if (1..=MAX_PASSPHRASE_BYTES).contains(&line.len()) => Ok(line),
        Err(error) if error.kind() != ErrorKind::InvalidData => {
            Err(PassphraseError::Unreadable(error.kind()))
        }
        // The limit may have split a character.
        Err(_) if file.limit() > 0 => Err(PassphraseError::NotText),
        _ => Err(PassphraseError::Length),
    }
}

/// Checks the passphrase of a new key, or one that has failed to open a key.
///
/// # Errors
/// [`PassphraseError::Nul`].
pub fn refuse_nul(passphrase: &str) -> Result<(), PassphraseError> {
    if passphrase.contains('\0') {
        return Err(PassphraseError::Nul);
    }
    Ok(())
}

/// Returns the passphrase after a byte-order mark. Stored keys may have the mark of their passphrase file as a part of
/// their passphrase, so this is tried if the passphrase itself fails.
pub fn with_byte_order_mark(passphrase: &str) -> Passphrase {
    Zeroizing::new(["\u{feff}", passphrase].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(file: &[u8]) -> Result<String, PassphraseError> {
        first_line(file).map(|it| it.to_string())
    }

    #[test]
    fn a_passphrase_is_the_first_line_without_its_end() {
        let with_spaces = read(b" pass word \r\nsecond \xff");
        assert_eq!(with_spaces, Ok(" pass word ".to_owned()));
        assert_eq!(read(b"x"), Ok("x".to_owned()));
        assert_eq!(read(b"\xef\xbb\xbfx\r\n"), Ok("x".to_owned()));
        assert_eq!(read(b"\n"), Err(PassphraseError::Length));
        assert_eq!(read(&[0xff, b'\n']), Err(PassphraseError::NotText));
    }

    #[test]
    fn the_longest_passphrase_is_the_same_in_every_encoding() {
        for (line, fits) in [
            ("x".repeat(MAX_PASSPHRASE_BYTES), true),
            ("x".repeat(MAX_PASSPHRASE_BYTES + 1), false),
            ("房".repeat(MAX_PASSPHRASE_BYTES * 2), false),
        ] {
            let file = format!("\u{feff}{line}\r\nmore");
            let utf16 = Vec::from_iter(file.encode_utf16().flat_map(u16::to_le_bytes));
            let expected = fits.then_some(line).ok_or(PassphraseError::Length);
            assert_eq!(read(file.as_bytes()), expected);
            assert_eq!(read(&utf16), expected);
        }
    }
}
