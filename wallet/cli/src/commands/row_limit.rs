//! How many rows a list prints. Only a list that a person reads is shortened unasked.

use std::io::{IsTerminal as _, stdout};

use super::HotSession;

/// The rows that a terminal shows of transactions and payouts.
pub(crate) const SCREEN: u32 = 50;

/// The most rows of a list.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RowLimit {
    rows: usize,
    is_terminal: bool,
}

impl RowLimit {
    /// Takes `--limit`. Without it a terminal gets `on_terminal` rows, and a pipe or `--json` gets all.
    pub(crate) fn new(hot: &HotSession, given: Option<u32>, on_terminal: u32) -> Self {
        let is_terminal = !hot.as_json && stdout().is_terminal();
        let rows = given.or(is_terminal.then_some(on_terminal));
        Self {
            rows: rows.unwrap_or(u32::MAX) as usize,
            is_terminal,
        }
    }

    pub(crate) fn rows(self) -> usize {
        self.rows
    }

    /// Returns how many rows remain to be read after `count`. One past the limit shows that more follow.
    pub(crate) fn missing(self, count: usize) -> usize {
        self.rows.saturating_add(1).saturating_sub(count)
    }

    /// Shortens a list, and returns what a terminal says if more rows follow.
    pub(crate) fn cut<T>(self, rows: &mut Vec<T>) -> Option<String> {
        let has_more = rows.len() > self.rows;
        rows.truncate(self.rows);
        (has_more && self.is_terminal).then(|| {
            format!(
                "more rows follow the first {}; a pipe or --json gets all unless --limit is given",
                self.rows
            )
        })
    }
}
