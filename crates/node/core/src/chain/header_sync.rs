//! Checking a peer's chain of headers before any of it is kept.
//!
//! Invariant: a header enters the tree only as part of a branch that the engine finds worth
//! storing, whatever the order and the number of pages in which a peer shows it.
//!
//! A chain that is worth storing within one page is checked and kept at once. A longer one
//! is read twice, as Core does since version 24 (`headerssync.cpp`): the presync sums up the work
//! and keeps one salted bit of every 615th header; only when the sum is worth storing does the
//! redownload begin at the start, compare the bits, and let headers into the tree that have 14,621
//! others above them.
//!
//! Security: proof of work at the limit is cheap to make. Ten million such headers cost the
//! receiver two kilobytes here, and nothing of them stays (CVE-2019-25220, CVE-2024-52916).

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::iter::successors;

use bytes::Bytes;
use synod_engine::BranchEnd;
use synod_ledger::{HashKey, MEDIAN_TIME_SPAN, median_time_past};
use synod_primitives::{BlockHash, Header, Height, Work};
use synod_storage::HeaderRecord;

use super::presync::{Bits, Presync, Redownload};
use super::{BlockTree, Chain, NEEDS_TRUST};
use crate::verdict::{Blame, Refusal};

/// One bit is kept of so many headers (Core 28: `HEADER_COMMITMENT_PERIOD`).
pub const COMMITMENT_PERIOD: u32 = 615;
/// So many headers must lie above one before it enters the tree in a redownload (Core
/// 28: `REDOWNLOAD_BUFFER_SIZE`).
pub const REDOWNLOAD_HEADERS: usize = 14_621;
/// The most bytes of engine proofs that wait in a redownload; past it the oldest headers
/// enter the tree with fewer above them.
pub const MAX_REDOWNLOAD_PROOF_BYTES: usize = 1 << 20;
/// The most blocks a second that the rule on times allows a chain to have in the long run
/// (Core: 6, since each time must exceed the median of 11 before it).
const MAX_BLOCKS_PER_SECOND: u64 = 6;
/// How far a header's time may lie ahead of the clock, in seconds.
const MAX_FUTURE_S: u64 = 2 * 60 * 60;

/// How far a peer's chain of headers has been checked.
#[derive(Debug, Default)]
pub struct HeaderSync {
    stage: Stage,
}

#[derive(Debug, Default)]
enum Stage {
    /// Pages build on headers that are known.
    #[default]
    Connected,
    /// The work is summed up.
    Presync(Presync),
    /// The same chain comes once more.
    Redownload(Redownload),
}

/// What came of a page of headers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HeadersProgress {
    /// The header after which the next request to the peer starts; `None` when it has no more.
    pub next: Option<BlockHash>,
    /// The last header of the page that is in the tree.
    pub best: Option<BlockHash>,
}

impl HeaderSync {
    /// Returns about how many bytes the checks of this chain hold.
    #[must_use]
    pub fn memory(&self) -> usize {
        match &self.stage {
            Stage::Connected => 0,
            Stage::Presync(reading) => reading.bits.memory(),
            Stage::Redownload(reading) => {
                let waiting = reading.waiting.capacity() * size_of::<(Header, Bytes)>();
                reading.bits.memory() + waiting + reading.proof_bytes
            }
        }
    }
}

impl Chain {
    /// Processes a page of headers of one peer's chain, lowest first; `has_more` means that the
    /// peer's page was full, so that more may follow.
    ///
    /// Nothing is written: headers without blocks are requested again after a restart.
    ///
    /// # Errors
    /// The rule that the page breaks; nothing of a page that breaks one by itself is kept.
    /// After an error the checks begin anew.
    pub fn process_headers(
        &mut self,
        sync: &mut HeaderSync,
        page: &[(Header, Bytes)],
        has_more: bool,
        now: u64,
    ) -> Result<HeadersProgress, Refusal> {
        // On every error below the stage stays the default one.
        let stage = std::mem::take(&mut sync.stage);
        if page.is_empty() {
            return Ok(HeadersProgress::default());
        }
        if let Some(needs) = self.needs_trust() {
            return Err(Refusal::new(NEEDS_TRUST, needs.to_string(), Blame::Nobody));
        }
        self.check_page(page)?;
        let (stage, step) = match stage {
            Stage::Connected => self.process_connected(page, has_more, now)?,
            Stage::Presync(reading) => self.presync(reading, page, has_more)?,
            Stage::Redownload(reading) => self.redownload(reading, page, has_more, now)?,
        };
        sync.stage = stage;
        Ok(step)
    }

    /// Checks what a page shows by itself: each header's own proof, and that they follow one
    /// another.
    fn check_page(&mut self, page: &[(Header, Bytes)]) -> Result<(), Refusal> {
        let mut previous: Option<BlockHash> = None;
        for (header, proof) in page {
            let hash = header.block_hash();
            if previous.is_some_and(|previous| previous != header.previous_block_hash) {
                let detail = "a header does not follow the one before it";
                return Err(Refusal::invalid("headers-not-continuous", detail));
            }
            self.engine()
                .check_header_alone(header, proof)
                .map_err(|error| self.refuse_header(hash, &error))?;
            previous = Some(hash);
        }
        Ok(())
    }

    fn process_connected(
        &mut self,
        page: &[(Header, Bytes)],
        has_more: bool,
        now: u64,
    ) -> Result<(Stage, HeadersProgress), Refusal> {
        let best = page.last().map(|(header, _)| header.block_hash());
        let next = best.filter(|_| has_more);
        let stored = HeadersProgress { next, best };
        let page = self.skip_evicted(page);
        if page.is_empty() {
            return Ok((Stage::Connected, stored));
        }
        let known = |tree: &BlockTree, header: &Header| tree.find(header.block_hash());
        let news = page
            .iter()
            .position(|(header, _)| known(&self.tree, header).is_none());
        let first = &page[news.unwrap_or(0)].0;
        let parent = self
            .extendable_header(first.previous_block_hash)
            .ok_or_else(|| {
                let detail = "the first header's parent is not known";
                Refusal::new("prev-blk-not-found", detail, Blame::Nobody)
            })?;
        let unknown = news.map_or(&page[..0], |at| &page[at..]);
        let start = self.branch_end_of(&parent);
        let end = self.extended(start, unknown);
        if unknown.is_empty() || self.is_worth_storing(&end) {
            // Known headers go through it too: they may be of a branch that failed.
            self.insert_headers(page, now)?;
            return Ok((Stage::Connected, stored));
        }
        if !has_more {
            return Ok((Stage::Connected, HeadersProgress::default()));
        }
        let ancestors = successors(Some(parent), |child| {
            self.extendable_header(child.header.previous_block_hash)
        });
        let times: Vec<u32> = ancestors
            .take(MEDIAN_TIME_SPAN)
            .map(|record| record.header.time)
            .collect();
        let median_time = u64::from(median_time_past(&times));
        let seconds = now.saturating_add(MAX_FUTURE_S).saturating_sub(median_time);
        let reading = Presync {
            start,
            last: start.hash,
            end: start,
            count: 0,
            limit: seconds.saturating_mul(MAX_BLOCKS_PER_SECOND),
            bits: Bits::default(),
        };
        self.presync(reading, unknown, has_more)
    }

    /// Returns a header on which a branch may build, without loading it into the tree.
    fn extendable_header(&self, hash: BlockHash) -> Option<HeaderRecord> {
        if self.can_fork_below_root() || self.tree.find(hash).is_some() {
            self.header(hash).ok()?
        } else {
            None
        }
    }

    pub(super) fn branch_end_of(&self, record: &HeaderRecord) -> BranchEnd {
        BranchEnd {
            hash: record.hash,
            height: record.height,
            chainwork: record.chainwork,
            block_work: self.engine().work(&record.header),
            arrival: record.arrival,
        }
    }

    /// Skips the known headers whose parents were evicted from the tree. If storage fails, the page
    /// is declined, and the next commit reports the failure.
    fn skip_evicted<'p>(&self, page: &'p [(Header, Bytes)]) -> &'p [(Header, Bytes)] {
        let evicted = page.iter().take_while(|(header, _)| {
            self.tree.find(header.previous_block_hash).is_none()
                && matches!(self.header(header.block_hash()), Ok(Some(known)) if known.height.0 > 0)
        });
        &page[evicted.count()..]
    }

    fn presync(
        &self,
        mut reading: Presync,
        page: &[(Header, Bytes)],
        has_more: bool,
    ) -> Result<(Stage, HeadersProgress), Refusal> {
        check_continues(reading.last, page)?;
        reading.end = self.extended(reading.end, page);
        for (header, _) in page {
            let hash = header.block_hash();
            reading.count += 1;
            if is_committed(reading.count) {
                reading.bits.push(self.commitment(hash));
            }
            reading.last = hash;
        }
        if reading.count > reading.limit {
            let detail = "the chain has more headers than its timestamps allow";
            return Err(Refusal::new("headers-too-many", detail, Blame::Nobody));
        }
        if self.is_worth_storing(&reading.end) {
            let step = HeadersProgress {
                next: Some(reading.start.hash),
                best: None,
            };
            let second = Redownload {
                last: reading.start.hash,
                end: reading.start,
                count: 0,
                bits: reading.bits,
                waiting: VecDeque::new(),
                proof_bytes: 0,
            };
            return Ok((Stage::Redownload(second), step));
        }
        if !has_more {
            return Ok((Stage::Connected, HeadersProgress::default()));
        }
        let step = HeadersProgress {
            next: Some(reading.last),
            best: None,
        };
        Ok((Stage::Presync(reading), step))
    }

    fn redownload(
        &mut self,
        mut reading: Redownload,
        page: &[(Header, Bytes)],
        has_more: bool,
        now: u64,
    ) -> Result<(Stage, HeadersProgress), Refusal> {
        check_continues(reading.last, page)?;
        reading.end = self.extended(reading.end, page);
        let is_worth_storing = self.is_worth_storing(&reading.end);
        for (header, proof) in page {
            let hash = header.block_hash();
            reading.count += 1;
            if is_committed(reading.count) {
                let bit = reading.committed_bit();
                // Only headers received after the total work was sufficient are past the last bit.
                if bit.map_or(!is_worth_storing, |bit| bit != self.commitment(hash)) {
                    let detail = "the redownloaded headers differ from those of the presync";
                    return Err(Refusal::new("headers-changed", detail, Blame::Nobody));
                }
            }
            reading.last = hash;
            reading.proof_bytes += proof.len();
            reading.waiting.push_back((*header, proof.clone()));
        }
        let settled = reading.take_settled(is_worth_storing);
        self.insert_headers(&settled, now)?;
        let step = HeadersProgress {
            next: has_more.then_some(reading.last),
            best: settled.last().map(|(header, _)| header.block_hash()),
        };
        let is_open = has_more && !is_worth_storing;
        let stage = if is_open {
            Stage::Redownload(reading)
        } else {
            Stage::Connected
        };
        Ok((stage, step))
    }

    pub(super) fn is_worth_storing(&self, end: &BranchEnd) -> bool {
        let tip = self.tree.entry(self.tree.tip()).branch_end();
        self.engine().is_worth_storing(end, &tip)
    }

    /// Returns the end of a branch that is longer by some headers.
    fn extended(&self, base: BranchEnd, headers: &[(Header, Bytes)]) -> BranchEnd {
        headers.iter().fold(base, |end, (header, _)| {
            let block_work = self.engine().work(header);
            BranchEnd {
                hash: header.block_hash(),
                height: Height(end.height.0.saturating_add(1)),
                chainwork: Work::saturating_add(end.chainwork, block_work),
                block_work,
                arrival: u64::MAX,
            }
        })
    }

    /// Security: the bit is salted, so that a peer cannot make a second chain with the same
    /// bits as the first.
    fn commitment(&self, hash: BlockHash) -> bool {
        HashKey::from(self.hash_key).hash_one(hash.as_bytes()) & 1 == 1
    }
}

fn is_committed(count: u64) -> bool {
    count.is_multiple_of(COMMITMENT_PERIOD.into())
}

fn check_continues(last: BlockHash, page: &[(Header, Bytes)]) -> Result<(), Refusal> {
    let first = page.first().map(|(header, _)| header.previous_block_hash);
    if first == Some(last) {
        return Ok(());
    }
    let detail = "the page does not follow the one before it";
    Err(Refusal::new("headers-not-continued", detail, Blame::Nobody))
}
