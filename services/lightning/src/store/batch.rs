//! Decides when changes go to the disk: at moments at which the library's record of all channels knows all their states.
//!
//! The library writes each state of a channel first and that record a moment later. If it starts with a state that the
//! record does not know, it closes the channel. So from a new state on all changes wait in one transaction, until a record
//! comes that was begun after the last state. A process that is killed before has never had that state.
//!
//! Security: the library takes a state for saved when it was written, and shows it. Nothing that it says may leave the
//! process before [`Saved::wait`] has returned.

use std::fmt::Display;

use super::RECORD;
use super::database::{Database, Key};
use crate::saved::Saved;
use crate::witness::{States, Witness};

/// The database with the changes that wait.
pub(super) struct Batch {
    pub(super) database: Database,
    witness: Witness,
    saved: Saved,
    /// The new states among the changes that wait.
    waiting: States,
    /// True when the record that is written next knows all states.
    is_record_current: bool,
    /// False while a state may be shown to somebody without [`Saved::wait`].
    pub(super) may_wait: bool,
}

impl Batch {
    pub(super) fn new(database: Database, witness: Witness, saved: Saved) -> Self {
        Self {
            database,
            witness,
            saved,
            waiting: States::new(),
            is_record_current: false,
            may_wait: true,
        }
    }

    /// Notes that the library begins a record: it knows all states so far.
    pub(super) fn record_begins(&mut self) {
        self.is_record_current = true;
    }

    /// Writes a value, which may be a channel's state, or removes one.
    pub(super) fn change(
        &mut self,
        key: Key<'_>,
        value: Option<&[u8]>,
        state: Option<(&str, u64)>,
    ) {
        or_end(self.database.change(key, value));
        if let Some((channel, number)) = state
            && !self.witness.has(channel, number)
            && self.waiting.get(channel).is_none_or(|it| *it < number)
        {
            self.waiting.insert(channel.to_owned(), number);
            self.is_record_current = false;
            self.saved.count_state();
        }
        let is_whole = self.waiting.is_empty() || (key == RECORD && self.is_record_current);
        if is_whole || !self.may_wait {
            self.save();
        }
    }

    /// Brings all changes to the disk, witnesses their states, and lets them be shown.
    pub(super) fn save(&mut self) {
        or_end(self.database.commit());
        for (channel, number) in std::mem::take(&mut self.waiting) {
            or_end(self.witness.record(&channel, number));
        }
        self.saved.note_all_saved();
    }
}

/// Ends the process ([`crate::panic`]) where a file cannot be written: changes that the library takes for saved are lost then.
fn or_end(written: Result<(), impl Display>) {
    if let Err(error) = written {
        panic!("the channels cannot be saved: {error}");
    }
}
