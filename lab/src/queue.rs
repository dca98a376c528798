//! The event queue, ordered by time.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use synod_engine::TimerId;

use crate::packet::Packet;
use crate::plan::Step;

/// Microseconds since a run began.
pub type Micros = u64;

/// Something that is going to happen.
pub(crate) enum Event {
    /// Something arrives at a node.
    Arrival { to: u32, from: u32, packet: Packet },
    /// A timer that an engine has set is due; only the last setting counts.
    Timer { node: u32, id: TimerId, set: u64 },
    /// A node's slow disk has finished its writes.
    Synced(u32),
    /// Somebody finds a block.
    BlockFound,
    /// The next payment is made.
    Payment,
    /// Peers compare their tips.
    Handshakes,
    /// A step of the plan is due.
    Planned(Step),
}

struct Entry {
    at: Micros,
    number: u64,
    event: Event,
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Entry {}

impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Entry {
    /// The heap has its greatest entry on top: the earliest, and of those the one that was added first.
    fn cmp(&self, other: &Self) -> Ordering {
        (other.at, other.number).cmp(&(self.at, self.number))
    }
}

/// Events by their times; those of the same moment stay in the order in which they were added.
#[derive(Default)]
pub(crate) struct Queue {
    entries: BinaryHeap<Entry>,
    added: u64,
}

impl Queue {
    pub(crate) fn add(&mut self, at: Micros, event: Event) {
        self.added += 1;
        self.entries.push(Entry {
            at,
            number: self.added,
            event,
        });
    }

    pub(crate) fn next_at(&self) -> Option<Micros> {
        self.entries.peek().map(|it| it.at)
    }

    pub(crate) fn pop(&mut self) -> Option<(Micros, Event)> {
        self.entries.pop().map(|it| (it.at, it.event))
    }
}
