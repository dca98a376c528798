//! Reads whole files, up to a size limit.

use std::{
    fs::File,
    io::{self, ErrorKind, Read},
    path::Path,
};

use zeroize::Zeroizing;

use crate::decode;

/// The size limit of a file that has no limit of its own.
pub const MAX_FILE_BYTES: u64 = 64 << 20;

/// Reads a file of at most [`MAX_FILE_BYTES`].
///
/// # Errors
/// As [`read_all`].
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    read_all(File::open(path)?, MAX_FILE_BYTES)
}

/// Reads a text file of at most [`MAX_FILE_BYTES`].
///
/// # Errors
/// As [`read_text_up_to`].
pub fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    read_text_up_to(File::open(path)?, MAX_FILE_BYTES)
}

/// Reads a source to its end, and [decodes](decode) it.
///
/// # Errors
/// As [`read_all`], and [`ErrorKind::InvalidData`] if it is not text.
pub fn read_text_up_to(source: impl Read, max_bytes: u64) -> io::Result<String> {
    let bytes = Zeroizing::new(read_all(source, max_bytes)?);
    Ok(decode(&bytes)?)
}

/// Reads a source to its end. It may be a pipe or a device, whose size is not known beforehand.
///
/// # Errors
/// The system's error, or [`ErrorKind::FileTooLarge`].
pub fn read_all(source: impl Read, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source
        .take(max_bytes.saturating_add(1))
        .read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        let message = format!("the file is larger than {max_bytes} bytes");
        return Err(io::Error::new(ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_is_read_up_to_its_limit() {
        assert_eq!(read_all(&b"abc"[..], 3).expect("it fits"), b"abc");
        for refused in [read_all(&b"abcd"[..], 3), read_all(io::repeat(0), 3)] {
            let error = refused.expect_err("too large");
            assert_eq!(error.kind(), ErrorKind::FileTooLarge);
            assert_eq!(error.to_string(), "the file is larger than 3 bytes");
        }
    }
}
