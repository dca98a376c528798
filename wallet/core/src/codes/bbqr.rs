//! The BBQr format: `B$`, encoding, file type, part count and part index (two base 36 digits each), then the data.

use std::{collections::BTreeMap, io::Read};

use bdk_wallet::bitcoin::hex::FromHex;
use data_encoding::BASE32_NOPAD;
use flate2::{Compress, Compression, FlushCompress, Status, read::DeflateDecoder};

use super::{CodeError, MAX_DOCUMENT_BYTES, MAX_PARTS, part_bytes};

const START: &str = "B$";
const HEADER: usize = 8;
const BASE36: &[u8; 36] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
/// Bytes in a part, by the size of its code: whole groups of base 32.
const PART_BYTES: [usize; 3] = [165, 300, 560];
/// The memory that a receiver has for what was compressed: 2^10 bytes.
const WINDOW_BITS: u8 = 10;

pub(super) fn is_part(text: &str) -> bool {
    let start = text.get(..START.len());
    text.len() >= HEADER && start.is_some_and(|start| start.eq_ignore_ascii_case(START))
}

pub(super) fn write(psbt: &[u8], max_chars: usize) -> Result<Vec<String>, CodeError> {
    let small = compress(psbt).filter(|small| small.len() < psbt.len());
    let (encoding, bytes) = match &small {
        Some(small) => ('Z', small.as_slice()),
        None => ('2', psbt),
    };
    let fitting = max_chars.saturating_sub(HEADER) / 8 * 5;
    let size = fitting.clamp(5, part_bytes(bytes.len(), PART_BYTES));
    let total = bytes.len().div_ceil(size);
    if total > MAX_PARTS {
        return Err(CodeError::TooLarge);
    }
    // Parts of equal length are easier to scan than a small last one.
    let length = bytes.len().div_ceil(total.max(1)).next_multiple_of(5);
    let mut parts: Vec<&[u8]> = bytes.chunks(length.max(5)).collect();
    if parts.is_empty() {
        parts.push(bytes);
    }
    let total = base36(parts.len());
    let part = |(place, part): (usize, &&[u8])| {
        format!(
            "{START}{encoding}P{total}{}{}",
            base36(place),
            BASE32_NOPAD.encode(part)
        )
    };
    Ok(parts.iter().enumerate().map(part).collect())
}

pub(super) fn read(texts: &[&str]) -> Result<Vec<u8>, CodeError> {
    let damaged = |what: &str| CodeError::Damaged(what.to_owned());
    let mut parts = BTreeMap::new();
    let mut common: Option<String> = None;
    for text in texts {
        let text = text.to_ascii_uppercase();
        let (header, data) = text.split_at_checked(HEADER).ok_or(damaged("too short"))?;
        let (same, place) = header
            .split_at_checked(6)
            .ok_or(damaged("invalid BBQr header"))?;
        let place = from_base36(place).ok_or(damaged("invalid BBQr header"))?;
        if common.get_or_insert_with(|| same.to_owned()) != same {
            return Err(CodeError::Mixed);
        }
        let known = parts.insert(place, data.to_owned());
        if known.is_some_and(|known| known != data) {
            return Err(CodeError::Mixed);
        }
    }
    let common = common.unwrap_or_default();
    let total = common.get(4..).and_then(from_base36);
    let total = total.filter(|total| (1..=MAX_PARTS).contains(total));
    let total = total.ok_or(damaged("invalid BBQr part count"))?;
    let missing: Vec<usize> = (0..total).filter(|it| !parts.contains_key(it)).collect();
    if !missing.is_empty() {
        let missing = missing.into_iter().map(|place| place + 1).collect();
        return Err(CodeError::Missing { missing, total });
    }
    let kind = common.get(3..4).unwrap_or_default();
    if !["P", "B"].contains(&kind) {
        return Err(CodeError::OtherKind(kind.to_owned()));
    }
    let encoding = common.get(2..3).unwrap_or_default();
    let mut bytes = Vec::new();
    for data in parts.range(..total).map(|(_, data)| data) {
        let part = match encoding {
            "H" => Vec::<u8>::from_hex(data).ok(),
            "2" | "Z" => BASE32_NOPAD
                .decode(data.trim_end_matches('=').as_bytes())
                .ok(),
            _ => return Err(damaged("unknown BBQr encoding")),
        };
        bytes.extend(part.ok_or(damaged("invalid character"))?);
    }
    match encoding {
        "Z" => decompress(&bytes),
        _ => Ok(bytes),
    }
}

fn compress(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut deflate = Compress::new_with_window_bits(Compression::best(), false, WINDOW_BITS);
    // What does not get smaller is written as it is, so no more capacity is needed.
    let mut small = Vec::with_capacity(bytes.len());
    let done = deflate.compress_vec(bytes, &mut small, FlushCompress::Finish);
    (done.ok()? == Status::StreamEnd).then_some(small)
}

fn decompress(bytes: &[u8]) -> Result<Vec<u8>, CodeError> {
    let mut whole = Vec::new();
    let most = MAX_DOCUMENT_BYTES as u64 + 1;
    let read = DeflateDecoder::new(bytes)
        .take(most)
        .read_to_end(&mut whole);
    read.map_err(|_| CodeError::Damaged("the BBQr parts are inconsistent".to_owned()))?;
    if whole.len() > MAX_DOCUMENT_BYTES {
        return Err(CodeError::TooLarge);
    }
    Ok(whole)
}

fn base36(number: usize) -> String {
    let digits = [number / 36 % 36, number % 36];
    digits
        .map(|digit| char::from(BASE36[digit]))
        .iter()
        .collect()
}

fn from_base36(text: &str) -> Option<usize> {
    let digit = |c: u8| BASE36.iter().position(|known| *known == c);
    let [high, low] = text.as_bytes() else {
        return None;
    };
    Some(digit(*high)? * 36 + digit(*low)?)
}
