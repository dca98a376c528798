//! The commitments to a header chain that are kept between presync and redownload.

use std::collections::VecDeque;

use bytes::Bytes;
use synod_engine::BranchEnd;
use synod_primitives::{BlockHash, Header};

use super::header_sync::{COMMITMENT_PERIOD, MAX_REDOWNLOAD_PROOF_BYTES, REDOWNLOAD_HEADERS};

/// The presync state: its progress and the commitment bits.
#[derive(Debug)]
pub(super) struct Presync {
    pub(super) start: BranchEnd,
    pub(super) last: BlockHash,
    pub(super) end: BranchEnd,
    pub(super) count: u64,
    pub(super) limit: u64,
    pub(super) bits: Bits,
}

#[derive(Debug)]
pub(super) struct Redownload {
    pub(super) last: BlockHash,
    pub(super) end: BranchEnd,
    pub(super) count: u64,
    pub(super) bits: Bits,
    pub(super) waiting: VecDeque<(Header, Bytes)>,
    pub(super) proof_bytes: usize,
}

/// A list of bits.
#[derive(Debug, Default)]
pub(super) struct Bits {
    words: Vec<u64>,
    len: usize,
}

impl Bits {
    /// Returns the allocated size in bytes.
    pub(super) fn memory(&self) -> usize {
        self.words.capacity() * 8
    }

    pub(super) fn push(&mut self, bit: bool) {
        if self.len.is_multiple_of(64) {
            self.words.push(0);
        }
        if let (Some(word), true) = (self.words.last_mut(), bit) {
            *word |= 1 << (self.len % 64);
        }
        self.len += 1;
    }

    fn at(&self, index: usize) -> Option<bool> {
        let word = self.words.get(index / 64)?;
        (index < self.len).then_some(word >> (index % 64) & 1 == 1)
    }
}

impl Redownload {
    /// Returns the bit that the presync kept of the current header.
    pub(super) fn committed_bit(&self) -> Option<bool> {
        let index = usize::try_from(self.count / u64::from(COMMITMENT_PERIOD) - 1);
        index.ok().and_then(|index| self.bits.at(index))
    }

    /// Takes the headers that may enter the tree: the oldest beyond the buffer's limits, or every one if `all` is set.
    pub(super) fn take_settled(&mut self, all: bool) -> Vec<(Header, Bytes)> {
        let mut settled = Vec::new();
        while all
            || self.waiting.len() > REDOWNLOAD_HEADERS
            || self.proof_bytes > MAX_REDOWNLOAD_PROOF_BYTES
        {
            let Some((header, proof)) = self.waiting.pop_front() else {
                break;
            };
            self.proof_bytes -= proof.len();
            settled.push((header, proof));
        }
        settled
    }
}
