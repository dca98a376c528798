//! The event queue, ordered by time.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use synod_engine::TimerId;

use crate::packet::Packet;
use crate::plan::Step;

/// Microseconds since a run began.
pub type Micros = u64;

/// A scheduled event.
pub(crate) enum Event {
    /// A packet arrives at a node.
    Arrival { to: u32, from: u32, packet: Packet },
    /// An engine timer fires. It is ignored if the timer was reset since.
    Timer { node: u32, id: TimerId, set: u64 },
    /// A node's slow disk has finished its writes.
    Synced(u32),
    /// A miner finds a block.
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
    /// Reversed for the max-heap: earliest time first, then insertion order.
    fn cmp(&self, other: &Self) -> Ordering {
        (other.at, other.number).cmp(&(self.at, self.number))
    }
}

/// Events ordered by time; simultaneous ones stay in insertion order.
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
