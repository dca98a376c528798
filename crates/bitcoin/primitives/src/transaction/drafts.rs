//! Decodes many transactions together, so that their ids are hashed in one batch.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

use super::{OutPoint, Script, Transaction, TxIn, TxOut, Witness};
use crate::double_hash::{Message, sha256d_each};
use crate::encode::{DecodeError, Reader};
use crate::hash::{Txid, Wtxid};

/// The minimum size of an input: outpoint, empty script, sequence.
const MIN_INPUT_SIZE: usize = OutPoint::SIZE + 1 + 4;
/// The minimum size of an output: value and empty script.
const MIN_OUTPUT_SIZE: usize = 8 + 1;
/// The bytes of the version.
const VERSION_SIZE: usize = 4;
/// The bytes of BIP144's marker and flag.
const MARKER_SIZE: usize = 2;
/// The bytes of the lock time.
const LOCK_TIME_SIZE: usize = 4;
/// The minimum size of a transaction with one input and one output.
const MIN_PAYMENT_SIZE: usize =
    VERSION_SIZE + 1 + MIN_INPUT_SIZE + 1 + MIN_OUTPUT_SIZE + LOCK_TIME_SIZE;

/// Inputs and outputs of one transaction, or of several that were read together.
///
/// They are contiguous because block validation goes through all of them: sequential reads have
/// good cache locality.
#[derive(Default)]
pub(super) struct Parts {
    pub(super) inputs: Vec<TxIn>,
    pub(super) outputs: Vec<TxOut>,
}

/// The range of one transaction's inputs or outputs in the shared vectors.
#[derive(Clone, Copy)]
pub(super) struct Span {
    start: u32,
    end: u32,
}

impl Span {
    pub(super) fn new(range: Range<usize>) -> Self {
        let number =
            |number| u32::try_from(number).expect("parts take bytes, which are below 4 GiB");
        Self {
            start: number(range.start),
            end: number(range.end),
        }
    }

    #[inline]
    pub(super) fn range(self) -> Range<usize> {
        self.start as usize..self.end as usize
    }
}

/// Transactions whose ids are not computed yet.
pub(crate) struct Drafts {
    drafts: Vec<Draft>,
    parts: Parts,
}

struct Draft {
    version: i32,
    lock_time: u32,
    inputs: Span,
    outputs: Span,
    stripped_size: u32,
    raw: Bytes,
}

impl Drafts {
    /// Reads `count` transactions.
    pub(crate) fn read(reader: &mut Reader<'_>, count: usize) -> Result<Self, DecodeError> {
        // Security: capacity is reserved for what the bytes can hold, whatever count they claim. A
        // single transaction determines its own capacity.
        let likely = match count {
            1 => 0,
            _ => count.min(reader.remaining() / MIN_PAYMENT_SIZE),
        };
        let mut parts = Parts {
            inputs: Vec::with_capacity(likely + likely / 4),
            outputs: Vec::with_capacity(2 * likely + likely / 4),
        };
        let mut drafts = Vec::with_capacity(likely);
        for _ in 0..count {
            drafts.push(Draft::read(reader, &mut parts)?);
        }
        Ok(Self { drafts, parts })
    }

    /// Computes the txids and wtxids from the original bytes, without re-encoding.
    ///
    /// The txid excludes the marker and flag after the version, and the witnesses before the lock time (BIP144).
    pub(crate) fn into_transactions(self) -> Vec<Transaction> {
        let Self { drafts, parts } = self;
        let whole = drafts.iter().filter(|draft| draft.has_witness());
        let whole = whole.map(|draft| [&draft.raw[..], &[], &[]]);
        let stripped = drafts.iter().map(Draft::stripped_pieces);
        let mut hashes = vec![[0; 32]; 2 * drafts.len()];
        sha256d_each(stripped.chain(whole), |index, hash| hashes[index] = hash);
        let (txids, wtxids) = hashes.split_at(drafts.len());
        let mut wtxids = wtxids.iter();
        let parts = Arc::new(parts);
        let transactions = drafts.into_iter().zip(txids).map(|(draft, txid)| {
            let has_witness = draft.has_witness();
            let wtxid = has_witness.then(|| wtxids.next()).flatten();
            Transaction {
                version: draft.version,
                lock_time: draft.lock_time,
                parts: Arc::clone(&parts),
                inputs: draft.inputs,
                outputs: draft.outputs,
                txid: Txid::from_bytes(*txid),
                wtxid: Wtxid::from_bytes(*wtxid.unwrap_or(txid)),
                stripped_size: draft.stripped_size,
                raw: draft.raw,
            }
        });
        transactions.collect()
    }
}

impl Draft {
    fn read(reader: &mut Reader<'_>, parts: &mut Parts) -> Result<Self, DecodeError> {
        let start = reader.position();
        let (first_input, first_output) = (parts.inputs.len(), parts.outputs.len());
        let version = reader.read_i32()?;
        let mut body = reader.position();
        let mut flag = 0;
        if parts.read_inputs(reader)? > 0 {
            parts.read_outputs(reader)?;
        } else {
            flag = reader.read_u8()?;
            if flag != 0 {
                body = reader.position();
                parts.read_inputs(reader)?;
                parts.read_outputs(reader)?;
            }
        }
        let body_end = reader.position();
        if flag & 1 != 0 {
            let inputs = &mut parts.inputs[first_input..];
            for input in inputs.iter_mut() {
                input.witness = Witness::read(reader)?;
            }
            if inputs.iter().all(|input| input.witness.is_empty()) {
                return Err(DecodeError::SuperfluousWitness);
            }
        }
        if flag & !1 != 0 {
            return Err(DecodeError::UnknownFlag);
        }
        let lock_time = reader.read_u32()?;
        let stripped_size = body_end - body + VERSION_SIZE + LOCK_TIME_SIZE;
        Ok(Self {
            version,
            lock_time,
            inputs: Span::new(first_input..parts.inputs.len()),
            outputs: Span::new(first_output..parts.outputs.len()),
            stripped_size: u32::try_from(stripped_size).expect("below 4 GiB"),
            raw: reader.share(start, reader.position()),
        })
    }

    fn has_witness(&self) -> bool {
        self.stripped_size as usize != self.raw.len()
    }

    /// Returns the non-witness encoding as slices of the full encoding.
    fn stripped_pieces(&self) -> Message<'_> {
        let raw = &self.raw[..];
        if !self.has_witness() {
            return [raw, &[], &[]];
        }
        let body = self.stripped_size as usize - VERSION_SIZE - LOCK_TIME_SIZE;
        [
            &raw[..VERSION_SIZE],
            &raw[VERSION_SIZE + MARKER_SIZE..][..body],
            &raw[raw.len() - LOCK_TIME_SIZE..],
        ]
    }
}

impl Parts {
    /// Reads the inputs and returns their count.
    fn read_inputs(&mut self, reader: &mut Reader<'_>) -> Result<usize, DecodeError> {
        let count = reader.read_count_of(MIN_INPUT_SIZE)?;
        make_room(&mut self.inputs, count);
        for _ in 0..count {
            let prevout = OutPoint::read(reader)?;
            let script_sig = Script(reader.read_var_bytes()?);
            let sequence = reader.read_u32()?;
            self.inputs.push(TxIn {
                prevout,
                script_sig,
                sequence,
                witness: Witness::EMPTY,
            });
        }
        Ok(count)
    }

    fn read_outputs(&mut self, reader: &mut Reader<'_>) -> Result<(), DecodeError> {
        let count = reader.read_count_of(MIN_OUTPUT_SIZE)?;
        make_room(&mut self.outputs, count);
        for _ in 0..count {
            self.outputs.push(TxOut::read(reader)?);
        }
        Ok(())
    }
}

/// Reserves capacity for `count` more parts; a first transaction gets exactly what it needs, since
/// it may be the only one.
fn make_room<T>(parts: &mut Vec<T>, count: usize) {
    if parts.is_empty() {
        parts.reserve_exact(count);
    } else {
        parts.reserve(count);
    }
}
