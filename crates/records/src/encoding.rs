//! A payload as an output script, format version 1.

use crate::{Change, Condition, LimitError, MAX_PAYLOAD_BYTES, Payload};

/// The tag and the format version.
const PREFIX: &[u8] = b"SYNK\x01";

const OP_RETURN: u8 = 0x6a;
const OP_PUSHDATA1: u8 = 0x4c;
const OP_PUSHDATA2: u8 = 0x4d;
const OP_PUSHDATA4: u8 = 0x4e;

const MARKER: u8 = 0;
const CREATE: u8 = 1;
const SET_WRITERS: u8 = 2;
const BATCH: u8 = 3;

const PUT: u8 = 0;
const DELETE: u8 = 1;
const IF_ABSENT: u8 = 2;
const IF_VERSION: u8 = 3;

/// The width of a value's length.
const VALUE_LENGTH_BYTES: usize = 3;

impl Payload {
    /// Returns the output script that carries the payload.
    ///
    /// # Errors
    /// When it exceeds a limit.
    pub fn to_script(&self) -> Result<Vec<u8>, LimitError> {
        self.check()?;
        let data = self.encode();
        let length = data.len().to_le_bytes();
        let push = match data.len() {
            0..=75 => vec![length[0]],
            76..=0xff => vec![OP_PUSHDATA1, length[0]],
            0x100..=0xffff => vec![OP_PUSHDATA2, length[0], length[1]],
            0x1_0000..=MAX_PAYLOAD_BYTES => [&[OP_PUSHDATA4], &length[..4]].concat(),
            bytes => return Err(LimitError::Size(bytes)),
        };
        Ok([vec![OP_RETURN], push, data].concat())
    }

    /// Reads an output script; `None` unless it is a valid payload of this format version.
    #[must_use]
    pub fn from_script(script: &[u8]) -> Option<Self> {
        let mut reader = Reader(script.strip_prefix(&[OP_RETURN])?);
        let length = match reader.byte()? {
            length @ 0..=75 => usize::from(length),
            OP_PUSHDATA1 => reader.number(1)?,
            OP_PUSHDATA2 => reader.number(2)?,
            OP_PUSHDATA4 => reader.number(4)?,
            _ => return None,
        };
        if length != reader.0.len() || length > MAX_PAYLOAD_BYTES {
            return None;
        }
        let payload = Reader(reader.0.strip_prefix(PREFIX)?).payload()?;
        payload.check().is_ok().then_some(payload)
    }

    /// Returns the payload of a transaction: the first valid one among its output scripts.
    pub fn find<'a>(scripts: impl IntoIterator<Item = &'a [u8]>) -> Option<Self> {
        scripts.into_iter().find_map(Self::from_script)
    }

    fn encode(&self) -> Vec<u8> {
        let mut data = PREFIX.to_vec();
        data.push(match self {
            Self::Marker => MARKER,
            Self::Create { .. } => CREATE,
            Self::SetWriters { .. } => SET_WRITERS,
            Self::Batch { .. } => BATCH,
        });
        if let Some(store) = self.store() {
            push_short(&mut data, store.as_bytes());
        }
        for Condition { key, version } in self.conditions() {
            data.push(version.map_or(IF_ABSENT, |_| IF_VERSION));
            push_short(&mut data, key.as_bytes());
            data.extend(version.iter().flatten());
        }
        match self {
            Self::Marker => {}
            Self::Create { writers, .. } | Self::SetWriters { writers, .. } => {
                for writer in writers {
                    push_short(&mut data, writer);
                }
            }
            Self::Batch { changes, .. } => {
                for Change { key, value } in changes {
                    data.push(if value.is_some() { PUT } else { DELETE });
                    push_short(&mut data, key.as_bytes());
                    if let Some(value) = value {
                        data.extend(&value.len().to_le_bytes()[..VALUE_LENGTH_BYTES]);
                        data.extend(value.as_bytes());
                    }
                }
            }
        }
        data
    }
}

/// Appends 1 to 256 bytes after their length less one.
fn push_short(data: &mut Vec<u8>, bytes: &[u8]) {
    data.push((bytes.len() - 1).to_le_bytes()[0]);
    data.extend(bytes);
}

/// The bytes that are still to be read.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn payload(mut self) -> Option<Payload> {
        let kind = self.byte()?;
        if kind == MARKER {
            return self.0.is_empty().then_some(Payload::Marker);
        }
        let store = text(self.short()?)?;
        if kind == BATCH {
            return self.batch(store);
        }
        let mut writers = Vec::new();
        while !self.0.is_empty() {
            writers.push(self.short()?.to_vec());
        }
        match kind {
            CREATE => Some(Payload::Create { store, writers }),
            SET_WRITERS => Some(Payload::SetWriters { store, writers }),
            _ => None,
        }
    }

    fn batch(mut self, store: String) -> Option<Payload> {
        let (mut conditions, mut changes) = (Vec::new(), Vec::new());
        while let Some(operation) = self.byte() {
            let key = text(self.short()?)?;
            match operation {
                PUT => {
                    let length = self.number(VALUE_LENGTH_BYTES)?;
                    let value = Some(text(self.take(length)?)?);
                    changes.push(Change { key, value });
                }
                DELETE => changes.push(Change { key, value: None }),
                IF_ABSENT => conditions.push(Condition { key, version: None }),
                IF_VERSION => {
                    let version = Some(self.take(32)?.try_into().ok()?);
                    conditions.push(Condition { key, version });
                }
                _ => return None,
            }
        }
        Some(Payload::Batch {
            store,
            conditions,
            changes,
        })
    }

    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    /// Reads a little-endian number.
    fn number(&mut self, width: usize) -> Option<usize> {
        let bytes = self.take(width)?.iter().rev();
        Some(bytes.fold(0, |number, byte| (number << 8) | usize::from(*byte)))
    }

    fn short(&mut self) -> Option<&'a [u8]> {
        let length = self.number(1)?;
        self.take(length + 1)
    }
}

fn text(bytes: &[u8]) -> Option<String> {
    String::from_utf8(bytes.to_vec()).ok()
}
