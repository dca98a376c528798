//! The results of a run.

use std::collections::HashMap;
use std::sync::Arc;

use synod_primitives::{Height, Transaction, Txid};

use crate::digest::Digest;
use crate::packet::Packet;
use crate::queue::Micros;
use crate::violation::Broken;

/// The confirmations that count as final under proof of work.
pub const CONFIRMATIONS: u32 = 6;

/// A payment as the node that sent it sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Payment {
    /// The node.
    pub sender: u32,
    /// When it was sent.
    pub at: Micros,
    /// The height of its block, and when that was connected.
    pub included: Option<(Height, Micros)>,
    /// When it was final, or had its confirmations.
    pub final_at: Option<Micros>,
}

/// All payments of a run.
#[derive(Default)]
pub(crate) struct Payments {
    pub(crate) all: Vec<Payment>,
    pub(crate) transactions: Vec<Arc<Transaction>>,
    pub(crate) by_txid: HashMap<Txid, u32>,
}

/// Counts of the messages and bytes sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Traffic {
    /// Messages between engines.
    pub votes: u64,
    /// Their bytes.
    pub vote_bytes: u64,
    /// Blocks and block requests.
    pub blocks: u64,
    /// Their bytes.
    pub block_bytes: u64,
    /// Relayed payments.
    pub payments: u64,
    /// Their bytes.
    pub payment_bytes: u64,
}

impl Traffic {
    pub(crate) fn add(&mut self, packet: &Packet, size: u64) {
        let (messages, bytes) = match packet {
            Packet::Engine(_) => (&mut self.votes, &mut self.vote_bytes),
            Packet::Block(_) | Packet::Ask(..) | Packet::Branch(_) => {
                (&mut self.blocks, &mut self.block_bytes)
            }
            Packet::Transaction(_) => (&mut self.payments, &mut self.payment_bytes),
        };
        *messages += 1;
        *bytes += size;
    }
}

/// How a block reached a node; times are microseconds since the run began.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize)]
pub struct Arrival {
    /// The node.
    pub node: u32,
    /// When it had connected the block.
    pub connected: Micros,
    /// When the block was final for it, or had its confirmations.
    pub final_at: Option<Micros>,
}

/// The results of a run.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The payments, in the order in which they were made.
    pub payments: Vec<Payment>,
    /// The network traffic.
    pub traffic: Traffic,
    /// Blocks produced, including stale ones.
    pub made: u64,
    /// Blocks of the longest chain, without the bootstrap.
    pub active: u64,
    /// Block disconnections, summed over all nodes.
    pub reverted: u64,
    /// Signatures of seals, votes and messages between members.
    pub signatures: u64,
    /// The simulated duration.
    pub lasted: Micros,
    /// How the block of [`Setup::timeline_of`](crate::Setup) reached the nodes.
    pub timeline: Vec<Arrival>,
    /// The invariant violations.
    pub broken: Vec<Broken>,
    /// A hash of all events.
    pub digest: Digest,
}

impl Report {
    /// Returns the time that each payment took to enter a block of the active chain.
    #[must_use]
    pub fn times_to_block(&self) -> Vec<Micros> {
        let times = self.payments.iter();
        times
            .filter_map(|it| Some(it.included?.1 - it.at))
            .collect()
    }

    /// Returns how long each payment took until it was final, or had its confirmations.
    #[must_use]
    pub fn times_to_final(&self) -> Vec<Micros> {
        let times = self.payments.iter();
        times.filter_map(|it| Some(it.final_at? - it.at)).collect()
    }
}
