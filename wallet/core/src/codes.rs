//! Encoding and decoding of PSBTs as multi-part QR codes.
//!
//! The formats are Blockchain Commons' UR (BCR-2020-005, with `crypto-psbt` of BCR-2020-006) and Coinkite's BBQr. The decoder
//! accepts scanned texts in any order and letter case, with duplicates, or images of the codes.

mod bbqr;
mod draw;
mod image;
#[cfg(test)]
mod tests;
mod ur;

use std::{fmt, str::FromStr};

pub use self::{
    draw::{draw_png, draw_svg},
    image::{
        MAX_IMAGE_BYTES, MAX_IMAGES, MAX_PIXELS, MAX_PIXELS_IN_ALL, is_image, read_image,
        read_images,
    },
    ur::Fountain,
};

/// The most codes of one document.
pub const MAX_PARTS: usize = 1295;
/// The most texts that are looked at; each code may come more than once.
pub const MAX_SCANNED: usize = 10_000;
/// Longest document that comes out of codes, in bytes.
pub const MAX_DOCUMENT_BYTES: usize = 4 * 1024 * 1024;
/// How many codes are convenient to scan; documents that need more get denser codes.
const PREFERRED_MAX_PARTS: usize = 40;
/// The most missing codes that an error names.
const MAX_NAMED: usize = 20;

/// Why scanned codes gave no document.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CodeError {
    /// Some codes were not scanned; counted from 1.
    #[error("{} of {total} codes are missing: {}", .missing.len(), named(.missing))]
    Missing {
        /// The missing ones.
        missing: Vec<usize>,
        /// How many there are.
        total: usize,
    },
    /// Codes of two documents.
    #[error("the QR codes belong to two different PSBTs; scan one at a time")]
    Mixed,
    /// No text could be read.
    #[error("invalid QR code data: {0}")]
    Damaged(String),
    /// Something else than a PSBT.
    #[error("the QR codes contain '{0}', not a PSBT")]
    OtherKind(String),
    /// More codes or bytes than are read.
    #[error("the PSBT is too large for QR codes (limit: {MAX_PARTS} codes and 4 MiB); use a file")]
    TooLarge,
    /// An image that cannot be read.
    #[error("cannot read the image: {0}")]
    Image(String),
    /// An image without a QR code.
    #[error("no readable QR code found in the image")]
    NoCode,
}

impl CodeError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Missing { .. } => "codes-missing",
            Self::Mixed => "codes-mixed",
            Self::Damaged(_) => "codes-damaged",
            Self::OtherKind(_) => "codes-other-kind",
            Self::TooLarge => "codes-too-large",
            Self::Image(_) => "image-invalid",
            Self::NoCode => "image-without-code",
        }
    }

    /// Returns what the user can do about it.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Missing { .. } => Some("scan the missing codes and append their lines"),
            Self::NoCode => {
                Some("take the picture again: closer, straight, sharp and in even light")
            }
            Self::Image(_) => Some("save it as PNG or JPEG"),
            _ => None,
        }
    }
}

fn named(missing: &[usize]) -> String {
    let shown = missing.iter().take(MAX_NAMED).map(ToString::to_string);
    let shown = shown.collect::<Vec<_>>().join(", ");
    let more = missing.len().saturating_sub(MAX_NAMED);
    if more > 0 {
        format!("{shown} and {more} more")
    } else {
        shown
    }
}

/// A format of codes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum CodeFormat {
    /// For Sparrow, SeedSigner, Keystone, Passport, Jade and others.
    #[default]
    Ur,
    /// For Coldcard Q; Sparrow reads it too.
    Bbqr,
}

impl fmt::Display for CodeFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ur => "ur",
            Self::Bbqr => "bbqr",
        })
    }
}

impl FromStr for CodeFormat {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.to_ascii_lowercase().as_str() {
            "ur" => Ok(Self::Ur),
            "bbqr" => Ok(Self::Bbqr),
            _ => Err(format!("unknown QR format '{text}' (expected ur or bbqr)")),
        }
    }
}

/// Writes a PSBT as the texts of its codes, each once, in capital letters, which need the least space in a code.
///
/// # Errors
/// [`CodeError::TooLarge`] when it needs more than [`MAX_PARTS`] codes.
pub fn write(psbt: &[u8], format: CodeFormat) -> Result<Vec<String>, CodeError> {
    write_within(psbt, format, usize::MAX)
}

/// As [`write()`], with at most `max_chars` characters in a code. Limits below 80 cannot be met.
///
/// # Errors
/// As [`write()`].
pub fn write_within(
    psbt: &[u8],
    format: CodeFormat,
    max_chars: usize,
) -> Result<Vec<String>, CodeError> {
    match format {
        CodeFormat::Ur => ur::write(psbt, max_chars),
        CodeFormat::Bbqr => bbqr::write(psbt, max_chars),
    }
}

/// Chooses how much a code holds: the least that needs few codes. The three sizes are those of versions 8, 12 and 17, of
/// which the first suits plain cameras.
fn part_bytes(document: usize, sizes: [usize; 3]) -> usize {
    let is_enough = |size: &usize| document.div_ceil(*size) <= PREFERRED_MAX_PARTS;
    sizes.into_iter().find(is_enough).unwrap_or(sizes[2])
}

/// Returns whether a text holds scanned codes.
pub fn is_scanned(text: &str) -> bool {
    tokens(text).any(|token| ur::is_part(token) || bbqr::is_part(token))
}

/// Puts the document of scanned codes together.
///
/// # Errors
/// See [`CodeError`].
pub fn read(text: &str) -> Result<Vec<u8>, CodeError> {
    let parts: Vec<&str> = tokens(text).filter(|it| ur::is_part(it)).collect();
    let others: Vec<&str> = tokens(text).filter(|it| bbqr::is_part(it)).collect();
    if parts.len() + others.len() > MAX_SCANNED {
        return Err(CodeError::TooLarge);
    }
    match (parts.is_empty(), others.is_empty()) {
        (false, false) => Err(CodeError::Mixed),
        (false, true) => ur::read(&parts),
        _ => bbqr::read(&others),
    }
}

/// The words of a text, without the signs that other programs put around them.
fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let around = |c: char| matches!(c, '"' | '\'' | ',' | ';' | '[' | ']');
    let words = text.split(|c: char| c.is_whitespace() || c == '\0');
    words.map(move |word| word.trim_matches(around))
}
