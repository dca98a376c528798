//! The inputs of a consensus engine.

use std::sync::Arc;

use bytes::Bytes;
use synod_primitives::{Block, BlockHash, Header, Height, PeerId, Transaction};
use synod_seal::{
    DelegateHash, Evidence, MemberChange, SealKey, SealedHeader, StakeChange, Vote, find_seal,
};

use crate::member_signer::MemberSigner;
use crate::output::Record;

/// A timer; setting it again moves it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TimerId(pub u32);

/// A request for a block; the engine never uses one twice.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId(pub u64);

/// Identifies a round of the read barrier. It is random, so that no earlier response matches it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BarrierNonce(pub [u8; 16]);

/// A block that the node has stored, as far as an engine looks at it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredBlock {
    /// Its hash.
    pub hash: BlockHash,
    /// Its header.
    pub header: Header,
    /// Its coinbase, which carries the seal.
    pub coinbase: Transaction,
    /// What leads from the coinbase to the Merkle root; empty where there is no seal to show.
    pub branch: Vec<[u8; 32]>,
    /// Its height.
    pub height: Height,
    /// The keys that it has valid evidence against; only set in [`Input::Stored`].
    pub offenders: Vec<DelegateHash>,
}

impl StoredBlock {
    /// Extracts from a block what an engine needs; `None` for one without transactions.
    #[must_use]
    pub fn new(block: &Block, height: Height) -> Option<Self> {
        let coinbase = block.transactions().first()?.clone();
        // Hashing a whole block is only worth it where the branch can become evidence.
        let sealed = find_seal(&coinbase).ok();
        let sealed = sealed.and_then(|_| SealedHeader::of_block(block));
        Some(Self {
            hash: block.hash(),
            header: *block.header(),
            coinbase,
            branch: sealed.map_or_else(Vec::new, |it| it.branch),
            height,
            offenders: Vec::new(),
        })
    }
}

/// A block that was connected: it is valid, and on the active chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Connected {
    /// The block.
    pub block: Arc<StoredBlock>,
    /// How it changes the stake.
    pub stake: Arc<StakeChange>,
}

/// What happened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Input {
    /// The node has started. Always the first input, and never again.
    Restart {
        /// All records, by their keys; empty in a new node.
        records: Vec<Record>,
    },
    /// A peer has sent bytes. Anything can come here: lost, repeated, reordered, forged.
    Message {
        /// Who.
        from: PeerId,
        /// What.
        bytes: Bytes,
    },
    /// A timer is due. It may come late, comes early when the clock was set back
    /// ([`Timer`](crate::Timer)), and does not come at all after a restart.
    Timer(TimerId),
    /// The keys that sign for this node, instead of those before.
    Keys(Vec<SealKey>),
    /// The response to [`Output::BuildBlock`](crate::Output::BuildBlock): the sealed block.
    Template {
        /// The request.
        request: RequestId,
        /// The block.
        block: Box<Block>,
    },
    /// The response to [`Output::SignVote`](crate::Output::SignVote).
    Voted(Vote),
    /// A block passed all checks that need no coins and was stored; its parent was before.
    Stored(Arc<StoredBlock>),
    /// A block that was stored or decided breaks a rule, and with it all blocks above it.
    Rejected(BlockHash),
    /// A block was connected on top of the one connected last.
    Connected(Connected),
    /// The block connected last was disconnected.
    Disconnected(BlockHash),
    /// Evidence was submitted; it is not verified yet.
    Evidence(Box<Evidence>),
    /// This node takes part in permissioned consensus, if the key is a member's.
    Member(MemberSigner),
    /// The response to [`Output::TestBlock`](crate::Output::TestBlock).
    Tested {
        /// The block.
        hash: BlockHash,
        /// Whether it could be connected to the tip.
        is_valid: bool,
    },
    /// Whether transactions wait for a block, whenever that has changed. When a block is connected,
    /// none are assumed to wait until this input reports otherwise.
    Transactions(bool),
    /// The operator vouches for the blocks that arrive from now on: they were decided before, and
    /// the certificate of the last one may be lost.
    TrustBlocks,
    /// The operator of this node approves a change of the members.
    Approve(MemberChange),
    /// The operator of this node withdraws its approval.
    WithdrawApproval,
    /// Ping all members now, and the key that is about to join, if any. Their responses show in
    /// [`Engine::members`](crate::Engine::members).
    Probe(Option<SealKey>),
    /// Begin a round of the read barrier instead of the one before, or repeat its request. The result shows
    /// in [`Engine::passed_barrier`](crate::Engine::passed_barrier).
    ReadBarrier(BarrierNonce),
    /// Timeouts allow for a round trip of at least so many milliseconds between members.
    MinRoundTrip(u64),
    /// This member proposes no empty block just because the network is idle.
    NoIdleBlocks,
}
