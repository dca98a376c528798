//! The result of an integrity check.

use synod_primitives::BlockHash;

use crate::error::StoreError;

/// The most faults that a report lists; the others are counted.
pub const MAX_LISTED_FAULTS: usize = 1000;

/// How much is checked; each level includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum VerifyLevel {
    /// SQLite's pages, headers, the active chain, records.
    Structure,
    /// All blocks and undo data.
    Blocks,
    /// All coins and the transaction index.
    #[default]
    Everything,
}

/// What [`crate::Maintenance::verify`] found.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct VerifyReport {
    /// Headers that were read.
    pub headers: u64,
    /// Blocks whose bytes were read and hashed.
    pub blocks: u64,
    /// Undo records that were read.
    pub undo: u64,
    /// Coins that were read.
    pub coins: u64,
    /// Rows of the transaction index that were read.
    pub transactions: u64,
    /// The number of faults.
    pub faults: u64,
    /// The first faults, in words.
    pub listed: Vec<String>,
    /// The blocks whose bytes are damaged or missing.
    pub damaged_blocks: Vec<BlockHash>,
}

impl std::fmt::Display for VerifyReport {
    /// Writes the counts, one line per listed fault, and the result as the last line.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self {
            headers,
            blocks,
            undo,
            coins,
            transactions,
            faults,
            listed,
            ..
        } = self;
        writeln!(
            f,
            "read: {headers} headers, {blocks} blocks, {undo} undo records, {coins} coins, \
             {transactions} transactions of the index"
        )?;
        for fault in listed {
            writeln!(f, "fault: {fault}")?;
        }
        match faults {
            0 => f.write_str("the database is sound"),
            1 => f.write_str("1 fault was found"),
            _ => write!(f, "{faults} faults were found"),
        }
    }
}

impl VerifyReport {
    /// Returns whether no fault was found.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        self.faults == 0
    }

    pub(crate) fn note(&mut self, fault: &impl ToString) {
        self.faults += 1;
        if self.listed.len() < MAX_LISTED_FAULTS {
            self.listed.push(fault.to_string());
        }
    }

    pub(crate) fn check<T>(&mut self, result: Result<T, StoreError>) -> Option<T> {
        result.map_err(|error| self.note(&error)).ok()
    }
}
