//! Relaying new blocks, transactions and consensus messages between peers and the node.

mod block_outcome;
mod blocks;
mod mempool;
mod messages;
mod outstanding;
mod partial_blocks;
pub mod rejected;
pub mod requests;
mod transactions;

use std::sync::{Arc, Mutex};

use synod_primitives::{Height, PeerId};

use crate::backend::NodeBackend;
use crate::clock::Clock;
use crate::member::Members;
use crate::outbox::NewBlock;
use crate::registry::PeerRegistry;
use rejected::RejectedTransactions;

pub use block_outcome::BlockOutcome;
pub(crate) use outstanding::Outstanding;

/// Relays blocks, transactions and consensus messages.
pub struct Relay<N: NodeBackend> {
    node: N,
    clock: Clock,
    announces_only_submitted: bool,
    registry: Arc<PeerRegistry<N::HeaderSync>>,
    outstanding: Arc<Outstanding>,
    members: Option<Arc<Members>>,
    rejected: Mutex<RejectedTransactions>,
    announced: Mutex<Announced>,
    /// Held while an announced block is submitted to the node.
    submitting: tokio::sync::Mutex<()>,
}

/// The last block announcement, and the peers that get one on request only.
#[derive(Default)]
struct Announced {
    last: Option<Arc<NewBlock>>,
    skipped: Vec<PeerId>,
}

impl<N: NodeBackend> Relay<N> {
    pub(crate) fn new(
        node: N,
        clock: Clock,
        registry: Arc<PeerRegistry<N::HeaderSync>>,
        outstanding: Arc<Outstanding>,
        members: Option<Arc<Members>>,
        announces_only_submitted: bool,
    ) -> Self {
        Self {
            node,
            clock,
            announces_only_submitted,
            registry,
            outstanding,
            members,
            rejected: Mutex::default(),
            announced: Mutex::default(),
            submitting: tokio::sync::Mutex::default(),
        }
    }

    /// Returns whether a peer may get the block at a height.
    fn is_cleared(&self, peer: PeerId, height: Height) -> bool {
        let Some(members) = &self.members else {
            return true;
        };
        let last = |key| members.last_height(key).is_none_or(|last| height <= last);
        self.registry
            .read(peer, |state| state.member)
            .is_some_and(last)
    }

    /// Returns whether a transaction is announced only when it is submitted, as by Bitcoin Core: neither to a new peer nor
    /// after a reorganization. Tests of partitions between `bitcoind` instances rely on that.
    pub fn announces_only_submitted(&self) -> bool {
        self.announces_only_submitted
    }
}
