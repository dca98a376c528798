//! Transactions and their parts (BIP144 encoding).

mod drafts;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;

use crate::amount::Amount;
use crate::encode::{DecodeError, Reader, count_size, write_count, write_var_bytes};
use crate::hash::{Txid, Wtxid, sha256d};
use crate::weight::Weight;

pub(crate) use drafts::Drafts;
use drafts::{Parts, Span};

/// The raw bytes of a script, which the script crate interprets.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Script(pub Bytes);

impl Script {
    /// Makes a script from its bytes.
    #[must_use]
    pub fn new(bytes: impl Into<Bytes>) -> Self {
        Self(bytes.into())
    }

    /// Returns the bytes.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the length in bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there is no byte.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Debug for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Script({})", crate::hex::encode(&self.0))
    }
}

/// A reference to an output: its transaction and its index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct OutPoint {
    /// The transaction.
    pub txid: Txid,
    /// The index of the output.
    pub vout: u32,
}

impl OutPoint {
    /// The encoded size in bytes.
    pub const SIZE: usize = 36;

    /// The prevout of a coinbase input: a zero txid and the maximum index.
    pub const NULL: Self = Self {
        txid: Txid::ZERO,
        vout: u32::MAX,
    };

    /// Creates an outpoint.
    #[must_use]
    pub const fn new(txid: Txid, vout: u32) -> Self {
        Self { txid, vout }
    }

    /// Returns whether this is [`OutPoint::NULL`].
    #[must_use]
    pub fn is_null(&self) -> bool {
        *self == Self::NULL
    }

    /// Encodes the outpoint.
    #[must_use]
    pub fn encode(&self) -> [u8; Self::SIZE] {
        let mut out = [0; Self::SIZE];
        out[..32].copy_from_slice(self.txid.as_bytes());
        out[32..].copy_from_slice(&self.vout.to_le_bytes());
        out
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let txid = Txid::from_bytes(reader.read_array()?);
        Ok(Self {
            txid,
            vout: reader.read_u32()?,
        })
    }
}

impl fmt::Display for OutPoint {
    /// Writes `txid:vout`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.txid, self.vout)
    }
}

/// Text that is not `txid:vout`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("invalid outpoint (expected txid:vout)")]
pub struct OutPointError;

impl FromStr for OutPoint {
    type Err = OutPointError;

    fn from_str(text: &str) -> Result<Self, OutPointError> {
        let (txid, vout) = text.split_once(':').ok_or(OutPointError)?;
        Ok(Self {
            txid: txid.parse().map_err(|_| OutPointError)?,
            vout: vout.parse().map_err(|_| OutPointError)?,
        })
    }
}

/// The stack of byte strings that proves the right to spend a segwit output.
///
/// Kept as its encoding, so that a witness of any shape costs no allocation.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Witness {
    /// The length-prefixed items, without the count.
    items: Bytes,
    count: u32,
}

impl Witness {
    /// A witness without items.
    pub const EMPTY: Self = Self {
        items: Bytes::new(),
        count: 0,
    };

    /// Makes a witness from its items, the bottom of the stack first.
    #[must_use]
    pub fn from_items<I: AsRef<[u8]>>(items: &[I]) -> Self {
        let mut out = Vec::new();
        for item in items {
            write_var_bytes(&mut out, item.as_ref());
        }
        let count = u32::try_from(items.len()).expect("items are in memory");
        Self {
            items: out.into(),
            count,
        }
    }

    /// Returns the number of items.
    #[must_use]
    pub fn len(&self) -> usize {
        self.count as usize
    }

    /// Returns whether there is no item.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Returns the encoded size in bytes, with the count.
    #[must_use]
    pub fn encoded_size(&self) -> usize {
        count_size(self.len()) + self.items.len()
    }

    /// Iterates over the items from the bottom of the stack.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let mut rest: &[u8] = &self.items;
        std::iter::from_fn(move || {
            let (item, after) = split_item(rest)?;
            rest = after;
            Some(item)
        })
    }

    /// Returns the top item.
    #[must_use]
    pub fn last(&self) -> Option<&[u8]> {
        self.iter().last()
    }

    /// Appends the encoding, count first.
    pub fn encode_into(&self, out: &mut Vec<u8>) {
        write_count(out, self.len());
        out.extend_from_slice(&self.items);
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let count = reader.read_count_of(1)?;
        let start = reader.position();
        for _ in 0..count {
            let length = reader.read_count()?;
            reader.read_slice(length)?;
        }
        if count == 0 {
            return Ok(Self::EMPTY);
        }
        let items = reader.share(start, reader.position());
        Ok(Self {
            items,
            count: u32::try_from(count).expect("a count fits 32 bits"),
        })
    }
}

/// Splits the first item off a witness whose encoding was checked when it was read.
fn split_item(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (first, rest) = bytes.split_first()?;
    let (length, rest) = match first {
        0xfd => {
            let (number, rest) = rest.split_first_chunk::<2>()?;
            (usize::from(u16::from_le_bytes(*number)), rest)
        }
        0xfe => {
            let (number, rest) = rest.split_first_chunk::<4>()?;
            (u32::from_le_bytes(*number) as usize, rest)
        }
        small => (usize::from(*small), rest),
    };
    rest.split_at_checked(length)
}

impl fmt::Debug for Witness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list()
            .entries(self.iter().map(crate::hex::encode))
            .finish()
    }
}

/// An input: the output that it spends and the data that unlocks it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TxIn {
    /// The output spent.
    pub prevout: OutPoint,
    /// The unlocking script.
    pub script_sig: Script,
    /// Relative lock time and replacement signal (BIP68, BIP125).
    pub sequence: u32,
    /// The segregated witness.
    pub witness: Witness,
}

/// The sequence number that switches lock times off.
pub const SEQUENCE_FINAL: u32 = 0xffff_ffff;

/// An output: an amount and the condition for spending it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TxOut {
    /// The amount; as encoded, so possibly outside the money range.
    pub value: Amount,
    /// The locking script.
    pub script_pubkey: Script,
}

impl TxOut {
    /// Appends the encoding.
    pub fn encode_into(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.value.sat().to_le_bytes());
        write_var_bytes(out, self.script_pubkey.as_bytes());
    }

    /// Reads an output.
    ///
    /// # Errors
    /// Bytes that are not an output.
    pub fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let value = Amount::from_sat(reader.read_i64()?);
        Ok(Self {
            value,
            script_pubkey: Script(reader.read_var_bytes()?),
        })
    }
}

/// A transaction with its ids and its encoding.
///
/// Immutable: the ids always belong to the parts. Scripts and witnesses are slices of the bytes
/// that it was decoded from, and its inputs and outputs are stored with those of its block;
/// [`Transaction::detach`] gives a transaction that keeps nothing larger alive.
#[derive(Clone)]
pub struct Transaction {
    version: i32,
    lock_time: u32,
    /// Shared with the transactions that were read together with it.
    parts: Arc<Parts>,
    inputs: Span,
    outputs: Span,
    txid: Txid,
    wtxid: Wtxid,
    stripped_size: u32,
    raw: Bytes,
}

impl PartialEq for Transaction {
    fn eq(&self, other: &Self) -> bool {
        self.raw == other.raw
    }
}

impl Eq for Transaction {}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction")
            .field("txid", &self.txid)
            .field("version", &self.version)
            .field("inputs", &self.inputs())
            .field("outputs", &self.outputs())
            .field("lock_time", &self.lock_time)
            .finish_non_exhaustive()
    }
}

impl Transaction {
    /// Makes a transaction from its parts; encodes it and computes its ids.
    #[must_use]
    pub fn new(version: i32, inputs: Vec<TxIn>, outputs: Vec<TxOut>, lock_time: u32) -> Self {
        let has_witness = inputs.iter().any(|input| !input.witness.is_empty());
        let stripped = encode_parts(version, &inputs, &outputs, lock_time, false);
        let txid = Txid::from_bytes(sha256d(&stripped));
        let stripped_size = u32::try_from(stripped.len()).expect("transactions are below 4 GiB");
        let raw = if has_witness {
            encode_parts(version, &inputs, &outputs, lock_time, true)
        } else {
            stripped
        };
        let wtxid = Wtxid::from_bytes(if has_witness {
            sha256d(&raw)
        } else {
            txid.to_bytes()
        });
        let raw = raw.into();
        Self {
            version,
            lock_time,
            inputs: Span::new(0..inputs.len()),
            outputs: Span::new(0..outputs.len()),
            parts: Arc::new(Parts { inputs, outputs }),
            txid,
            wtxid,
            stripped_size,
            raw,
        }
    }

    /// Decodes exactly one transaction.
    ///
    /// # Errors
    /// The bytes are not a valid encoding, or have trailing data.
    pub fn decode(bytes: &Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let transaction = Self::read(&mut reader)?;
        reader.finish()?;
        Ok(transaction)
    }

    /// Reads a transaction from a stream (Core: `UnserializeTransaction`, which takes an
    /// empty list of inputs for the marker of a witness).
    ///
    /// # Errors
    /// Bytes that are not a transaction.
    pub fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut read = Drafts::read(reader, 1)?.into_transactions();
        Ok(read.pop().expect("one was read"))
    }

    /// Returns the version, signed as on the wire.
    #[must_use]
    pub fn version(&self) -> i32 {
        self.version
    }

    /// Returns the inputs.
    #[must_use]
    pub fn inputs(&self) -> &[TxIn] {
        &self.parts.inputs[self.inputs.range()]
    }

    /// Returns the outputs.
    #[must_use]
    pub fn outputs(&self) -> &[TxOut] {
        &self.parts.outputs[self.outputs.range()]
    }

    /// Returns the lock time: a height below 500,000,000, else seconds since 1970.
    #[must_use]
    pub fn lock_time(&self) -> u32 {
        self.lock_time
    }

    /// Returns the txid, which excludes the witness.
    #[must_use]
    pub fn txid(&self) -> Txid {
        self.txid
    }

    /// Returns the wtxid (BIP141), which equals the txid if there is no witness.
    #[must_use]
    pub fn wtxid(&self) -> Wtxid {
        self.wtxid
    }

    /// Returns the encoding with witness.
    #[must_use]
    pub fn raw(&self) -> &Bytes {
        &self.raw
    }

    /// Encodes the transaction without its witness.
    #[must_use]
    pub fn encode_stripped(&self) -> Vec<u8> {
        encode_parts(
            self.version,
            self.inputs(),
            self.outputs(),
            self.lock_time,
            false,
        )
    }

    /// Returns the size in bytes with witness.
    #[must_use]
    pub fn size(&self) -> usize {
        self.raw.len()
    }

    /// Returns the size in bytes without witness.
    #[must_use]
    pub fn stripped_size(&self) -> usize {
        self.stripped_size as usize
    }

    /// Returns the weight.
    #[must_use]
    pub fn weight(&self) -> Weight {
        Weight::from_sizes(self.stripped_size(), self.size())
    }

    /// Returns whether any input has a witness.
    #[must_use]
    pub fn has_witness(&self) -> bool {
        self.stripped_size() != self.size()
    }

    /// Returns whether the only input spends nothing, as a block's first transaction must.
    #[must_use]
    pub fn is_coinbase(&self) -> bool {
        matches!(self.inputs(), [input] if input.prevout.is_null())
    }

    /// Returns the outpoint of output `vout`.
    #[must_use]
    pub fn outpoint(&self, vout: u32) -> OutPoint {
        OutPoint::new(self.txid, vout)
    }

    /// Copies the transaction into a buffer of its own.
    #[must_use]
    pub fn detach(&self) -> Self {
        let raw = Bytes::copy_from_slice(&self.raw);
        Self::decode(&raw).expect("its own encoding decodes")
    }
}

fn encode_parts(
    version: i32,
    inputs: &[TxIn],
    outputs: &[TxOut],
    lock_time: u32,
    with_witness: bool,
) -> Vec<u8> {
    let mut out = Vec::with_capacity(10 + inputs.len() * 150 + outputs.len() * 44);
    out.extend_from_slice(&version.to_le_bytes());
    if with_witness {
        out.extend_from_slice(&[0, 1]);
    }
    write_count(&mut out, inputs.len());
    for input in inputs {
        out.extend_from_slice(&input.prevout.encode());
        write_var_bytes(&mut out, input.script_sig.as_bytes());
        out.extend_from_slice(&input.sequence.to_le_bytes());
    }
    write_count(&mut out, outputs.len());
    for output in outputs {
        output.encode_into(&mut out);
    }
    if with_witness {
        for input in inputs {
            input.witness.encode_into(&mut out);
        }
    }
    out.extend_from_slice(&lock_time.to_le_bytes());
    out
}
