//! An in-memory cache of the newest unspent outputs.
//!
//! Most outputs are spent soon after they were made. Without this the writer would look for each of them in
//! one part of the index after the other, and read pages that it needs for nothing else.

use std::collections::HashMap;

use synod_primitives::OutPoint;

use super::writer::Part;
use super::{HashPrefix, TxNumber};

/// Outputs of one of the two generations; both together take about 20 MB.
const GENERATION: usize = (1 << 17) / 8 * 7;

/// An unspent output with the data needed to spend it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct UnspentOutput {
    /// The part of the index that its transaction is in.
    pub(super) part: i64,
    pub number: TxNumber,
    pub value_sat: i64,
    /// Of the hash of its script.
    pub script: HashPrefix,
}

impl UnspentOutput {
    /// Its key in the table of unspent outputs.
    pub(crate) fn place(&self) -> (i64, HashPrefix, TxNumber) {
        (self.part, self.script, self.number)
    }
}

/// The newest unspent outputs; when there are too many, the older half is forgotten.
#[derive(Debug, Default)]
pub(super) struct RecentOutputs {
    young: HashMap<OutPoint, UnspentOutput>,
    old: HashMap<OutPoint, UnspentOutput>,
    /// The parts of the index after this writer's last commit.
    parts: Vec<Part>,
}

impl RecentOutputs {
    pub(super) fn get(&self, outpoint: &OutPoint) -> Option<UnspentOutput> {
        let found = self.young.get(outpoint).or_else(|| self.old.get(outpoint));
        found.copied()
    }

    pub(super) fn insert(&mut self, outpoint: OutPoint, output: UnspentOutput) {
        if self.young.len() >= GENERATION {
            // The older generation's memory is used again.
            std::mem::swap(&mut self.young, &mut self.old);
            self.young.clear();
        }
        self.young.insert(outpoint, output);
    }

    pub(super) fn remove(&mut self, outpoint: &OutPoint) {
        if self.young.remove(outpoint).is_none() {
            self.old.remove(outpoint);
        }
    }

    /// Correctness: another explorer's reorganization moves outputs, and so can a commit whose response was lost.
    /// Every connected or disconnected block changes a part.
    pub(super) fn clear_if_stale(&mut self, parts: &[Part]) {
        if self.parts != parts {
            self.clear();
        }
    }

    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }
}

/// What a writing transaction does to the recent outputs, once it is committed.
#[derive(Debug, Default)]
pub(super) struct RecentChanges {
    /// The active chain has lost blocks: all that is remembered may be wrong.
    pub(super) is_reorganized: bool,
    pub(super) spent: Vec<OutPoint>,
    pub(super) made: Vec<(OutPoint, UnspentOutput)>,
}

impl RecentChanges {
    pub(super) fn apply(self, recent: &mut RecentOutputs, parts: Vec<Part>) {
        if self.is_reorganized {
            recent.clear();
        }
        recent.parts = parts;
        for outpoint in &self.spent {
            recent.remove(outpoint);
        }
        for (outpoint, output) in self.made {
            recent.insert(outpoint, output);
        }
    }
}

#[cfg(test)]
mod tests {
    use synod_primitives::Txid;

    use super::*;

    fn outpoint(number: usize) -> OutPoint {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&number.to_le_bytes());
        OutPoint::new(Txid::from_bytes(bytes), 0)
    }

    #[test]
    fn the_newest_outputs_are_known_and_memory_has_a_limit() {
        let output = UnspentOutput {
            part: 1,
            number: TxNumber::new(1, 0),
            value_sat: 1,
            script: HashPrefix::of(&[0; 32]),
        };
        let mut recent = RecentOutputs::default();
        for number in 0..3 * GENERATION {
            recent.insert(outpoint(number), output);
            assert!(recent.young.len() + recent.old.len() <= 2 * GENERATION);
        }
        assert_eq!(recent.get(&outpoint(3 * GENERATION - 1)), Some(output));
        assert_eq!(recent.get(&outpoint(2 * GENERATION)), Some(output));
        assert_eq!(recent.get(&outpoint(0)), None);
        recent.remove(&outpoint(2 * GENERATION));
        assert_eq!(recent.get(&outpoint(2 * GENERATION)), None);
    }
}
