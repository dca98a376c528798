//! Uniform Resources (BCR-2020-005): a PSBT as numbered fragments, followed by fountain-coded mixtures that replace
//! missed fragments.
//!
//! The `ur` crate encodes, decodes Bytewords and computes which fragments a mixture holds. Its `Decoder` is not used: it
//! cannot report which fragments are missing, and it allocates for whatever fragment count a code claims.

use std::{collections::BTreeSet, fmt};

use minicbor::bytes::ByteSlice;
use ur::{
    bytewords::{self, Style},
    fountain::Part,
};

use super::{CodeError, MAX_DOCUMENT_BYTES, MAX_PARTS, part_bytes};
use crate::text::displayable;

/// The prefix of every UR, in either letter case.
const SCHEME: &str = "ur:";
/// The UR type of PSBTs that all signers know.
const KIND: &str = "crypto-psbt";
/// The accepted UR types: some programs write the newer name, or untyped bytes.
const KINDS: [&str; 3] = [KIND, "psbt", "bytes"];
/// Bytes in a fragment, by the size of its QR code.
const PART_BYTES: [usize; 3] = [90, 200, 400];
/// The most characters of a code besides its fragment: type, sequence numbers, CBOR header and checksum.
const OVERHEAD_CHARS: usize = 74;

/// The endless sequence of codes: each fragment once, then mixtures.
pub struct Fountain(ur::Encoder<'static>);

impl Fountain {
    /// Starts the sequence for a PSBT.
    ///
    /// # Errors
    /// [`CodeError::TooLarge`] when it has more than [`MAX_PARTS`] fragments.
    pub fn new(psbt: &[u8]) -> Result<Self, CodeError> {
        Self::within(psbt, usize::MAX)
    }

    /// As [`Self::new`], with at most `max_chars` characters in a code.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn within(psbt: &[u8], max_chars: usize) -> Result<Self, CodeError> {
        let fitting = max_chars.saturating_sub(OVERHEAD_CHARS) / 2;
        let size = fitting.clamp(1, part_bytes(psbt.len(), PART_BYTES));
        let encoder = ur::Encoder::new(&wrap(psbt), size, KIND).ok();
        let encoder = encoder.filter(|it| it.fragment_count() <= MAX_PARTS);
        encoder.map(Self).ok_or(CodeError::TooLarge)
    }

    /// Returns the number of fragments; that many codes are enough when none is missed.
    pub fn parts(&self) -> usize {
        self.0.fragment_count()
    }
}

impl Iterator for Fountain {
    type Item = String;

    fn next(&mut self) -> Option<String> {
        self.0.next_part().ok().map(|text| text.to_uppercase())
    }
}

impl fmt::Debug for Fountain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fountain({} parts)", self.parts())
    }
}

/// Encodes a PSBT as a CBOR byte string.
fn wrap(psbt: &[u8]) -> Vec<u8> {
    minicbor::to_vec(<&ByteSlice>::from(psbt)).expect("writing to a vector cannot fail")
}

pub(super) fn write(psbt: &[u8], max_chars: usize) -> Result<Vec<String>, CodeError> {
    let fountain = Fountain::within(psbt, max_chars)?;
    let count = fountain.parts();
    if count == 1 {
        let text = ur::encode(&wrap(psbt), &ur::Type::Custom(KIND));
        return Ok(vec![text.to_uppercase()]);
    }
    Ok(fountain.take(count).collect())
}

pub(super) fn is_part(text: &str) -> bool {
    let start = text.get(..SCHEME.len());
    start.is_some_and(|start| start.eq_ignore_ascii_case(SCHEME))
}

pub(super) fn read(texts: &[&str]) -> Result<Vec<u8>, CodeError> {
    let mut document: Option<Document> = None;
    let mut whole = BTreeSet::new();
    for text in texts {
        let mut steps = text[SCHEME.len()..].split('/');
        let kind = steps.next().unwrap_or_default().to_ascii_lowercase();
        if !KINDS.contains(&kind.as_str()) {
            return Err(CodeError::OtherKind(displayable(&kind)));
        }
        let (first, second) = (steps.next().unwrap_or_default(), steps.next());
        let words = second.unwrap_or(first).to_ascii_lowercase();
        // A misread code counts as missing; another scan of it may follow.
        let Ok(bytes) = bytewords::decode(&words, Style::Minimal) else {
            continue;
        };
        if second.is_none() {
            whole.insert(bytes);
            continue;
        }
        let damaged = || CodeError::Damaged("a code is not a valid UR fragment".to_owned());
        let (head, part) = decode_part(&bytes).ok_or_else(damaged)?;
        let document = match &mut document {
            Some(document) => document,
            none => none.insert(Document::new(head, part.data().len())?),
        };
        document.add(head, &part)?;
    }
    let bytes = match (document, whole.pop_first()) {
        (Some(document), None) => document.join()?,
        (None, Some(bytes)) if whole.is_empty() => bytes,
        (None, None) => {
            return Err(CodeError::Damaged(
                "no code has a valid checksum".to_owned(),
            ));
        }
        _ => return Err(CodeError::Mixed),
    };
    let psbt = minicbor::decode::<&ByteSlice>(&bytes).map(|psbt| psbt.to_vec());
    psbt.map_err(|_| CodeError::Damaged("the content is not a CBOR byte string".to_owned()))
}

/// Decodes a fragment with its fragment count, message length and checksum, which [`Part`] does not expose.
fn decode_part(bytes: &[u8]) -> Option<([u32; 3], Part)> {
    let (number, count, length, checksum, _): (u32, u32, u32, u32, &ByteSlice) =
        minicbor::decode(bytes).ok()?;
    // Security: `Part::indexes` panics on sequence number 0.
    (number > 0).then_some(([count, length, checksum], minicbor::decode(bytes).ok()?))
}

/// A document whose parts are coming in.
struct Document {
    length: usize,
    checksum: u32,
    size: usize,
    parts: Vec<Option<Vec<u8>>>,
    /// Mixtures by the places of their parts.
    mixtures: Vec<(Vec<usize>, Vec<u8>)>,
}

impl Document {
    /// Takes the number of parts, the length and the checksum from the first part that comes.
    fn new([count, length, checksum]: [u32; 3], size: usize) -> Result<Self, CodeError> {
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        // Security: the work for a mixture grows with the number of parts that it claims.
        if count > MAX_PARTS || length > MAX_DOCUMENT_BYTES {
            return Err(CodeError::TooLarge);
        }
        if length == 0 || size == 0 || length.div_ceil(size) != count {
            return Err(CodeError::Damaged("inconsistent message length".to_owned()));
        }
        Ok(Self {
            length,
            checksum,
            size,
            parts: vec![None; count],
            mixtures: Vec::new(),
        })
    }

    fn add(&mut self, head: [u32; 3], part: &Part) -> Result<(), CodeError> {
        let ([count, length, checksum], data) = (head, part.data());
        let same = usize::try_from(count) == Ok(self.parts.len())
            && usize::try_from(length) == Ok(self.length)
            && (checksum, data.len()) == (self.checksum, self.size);
        if !same {
            return Err(CodeError::Mixed);
        }
        let places = part.indexes();
        match places[..] {
            [place] => self.parts[place] = Some(data.to_vec()),
            _ => self.mixtures.push((places, data.to_vec())),
        }
        Ok(())
    }

    /// Takes known parts out of the mixtures until no further part comes out.
    fn resolve(&mut self) {
        let mut is_new = true;
        while is_new && self.parts.contains(&None) {
            is_new = false;
            let parts = &mut self.parts;
            self.mixtures.retain_mut(|(places, data)| {
                places.retain(|place| match &parts[*place] {
                    Some(part) => {
                        mix(data, part);
                        false
                    }
                    None => true,
                });
                if let [place] = places[..] {
                    parts[place] = Some(std::mem::take(data));
                    is_new = true;
                }
                places.len() > 1
            });
        }
    }

    fn join(mut self) -> Result<Vec<u8>, CodeError> {
        self.resolve();
        let total = self.parts.len();
        let missing = (1..).zip(&self.parts).filter(|(_, part)| part.is_none());
        let missing: Vec<usize> = missing.map(|(number, _)| number).collect();
        if !missing.is_empty() {
            return Err(CodeError::Missing { missing, total });
        }
        let mut bytes: Vec<u8> = self.parts.into_iter().flatten().flatten().collect();
        bytes.truncate(self.length);
        if crc32fast::hash(&bytes) != self.checksum {
            return Err(CodeError::Damaged("message checksum mismatch".to_owned()));
        }
        Ok(bytes)
    }
}

fn mix(data: &mut [u8], part: &[u8]) {
    for (byte, other) in data.iter_mut().zip(part) {
        *byte ^= other;
    }
}
