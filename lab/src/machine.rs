//! One simulated node, with its disk, clock and signing keys.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use synod_engine::contract::{Recorder, Recording};
use synod_engine::{Input, MemberSigner, Millis, Proposal, Timer, TimerId};
use synod_node_core::{MIN_FINAL_WINDOW, MemberDuties, Node, engine_of};
use synod_primitives::{Block, BlockHash, Height, PeerId, Script};
use synod_seal::{SealKey, UnsealedHeader};
use synod_sync::Claim;
use synod_testkit::{Author, anyone_can_spend, settings};

use crate::base_chain::{BaseChain, OP_TRUE};
use crate::disk::Disk;
use crate::network::ByzantineProposer;
use crate::packet::Packet;
use crate::queue::Micros;
use crate::signing::SimulatedKey;
use crate::validator::Validator;

/// The signer that handles an engine's requests.
pub(crate) enum Duties {
    /// None: the simulator decides when a block is mined.
    Miner,
    /// A validator or delegate.
    Validator(Box<Author>),
    /// A member of a permissioned network.
    Member(MemberDuties),
}

/// Signs as a member, and counts how often.
fn counting_signer(signer: SimulatedKey, signatures: &Arc<AtomicU64>) -> MemberSigner {
    let signatures = Arc::clone(signatures);
    MemberSigner::new(signer.public, move |digest| {
        signatures.fetch_add(1, Ordering::Relaxed);
        signer.sign(digest)
    })
}

/// One node.
pub(crate) struct Machine {
    /// The seeds of its keys.
    pub(crate) keys: Vec<u8>,
    pub(crate) signers: Vec<SimulatedKey>,
    pub(crate) disk: Disk,
    /// Until when it waits for a slow disk.
    pub(crate) blocked_until: Micros,
    /// `None` while it is down.
    pub(crate) node: Option<Node>,
    /// The engine's inputs since the node started, if the run is recorded.
    pub(crate) recording: Option<Recording>,
    pub(crate) duties: Duties,
    pub(crate) validator: Validator,
    /// Seals a second block for each of its slots.
    pub(crate) rival: Option<Box<Author>>,
    /// What it does instead of proposing honestly.
    pub(crate) proposer: Option<ByzantineProposer>,
    /// Whether it has equivocated, or tried to.
    pub(crate) has_equivocated: bool,
    /// Whether it has lost its disk.
    pub(crate) was_wiped: bool,
    /// Its height when it last went down.
    pub(crate) stored_height: u32,
    pub(crate) neighbours: Vec<u32>,
    /// The latest deadline of each engine timer, with its generation number.
    pub(crate) timers: BTreeMap<TimerId, (u64, Timer)>,
    /// The engine message that it sends to each new peer.
    pub(crate) greeting: Option<Bytes>,
    /// The peers that it announces no new blocks to.
    pub(crate) skipped: Vec<PeerId>,
    /// The block whose ancestors it last requested, and when.
    pub(crate) asked: Option<(BlockHash, Micros)>,
    /// What each peer has claimed in its handshakes.
    pub(crate) claims: BTreeMap<u32, Claim>,
    /// The microseconds that its clock is ahead; negative when it is behind.
    pub(crate) clock_ahead: i64,
    pub(crate) is_silent: bool,
    /// Withheld packets and their recipients; `None` if it withholds nothing.
    pub(crate) withheld: Option<Vec<(u32, Packet)>>,
    /// The height and hash of its last final block.
    pub(crate) last_final: Option<(Height, BlockHash)>,
    /// Payments that it has sent and that are not final.
    pub(crate) open_payments: Vec<u32>,
}

impl Machine {
    pub(crate) fn new(
        base: &BaseChain,
        keys: &[u8],
        neighbours: Vec<u32>,
        disk: Disk,
        signatures: &Arc<AtomicU64>,
    ) -> Self {
        let kind = base.spec.consensus.engine.kind();
        let signers: Vec<_> = keys.iter().copied().map(SimulatedKey::new).collect();
        let duties = if kind.has_members {
            Duties::Member(match keys.first() {
                None => MemberDuties::default(),
                Some(key) => {
                    let payout = (Height::GENESIS, anyone_can_spend(*key));
                    MemberDuties::new(counting_signer(signers[0], signatures), vec![payout])
                }
            })
        } else if kind.is_sealed() {
            let payout = keys.first().copied().unwrap_or(0);
            let author = Author::new(base.spec.clone(), keys);
            Duties::Validator(Box::new(author.paying(payout)))
        } else {
            Duties::Miner
        };
        Self {
            keys: keys.to_vec(),
            signers,
            disk,
            blocked_until: 0,
            node: None,
            recording: None,
            duties,
            validator: Validator::default(),
            rival: None,
            proposer: None,
            has_equivocated: false,
            was_wiped: false,
            stored_height: 0,
            neighbours,
            timers: BTreeMap::new(),
            greeting: None,
            skipped: Vec::new(),
            asked: None,
            claims: BTreeMap::new(),
            clock_ahead: 0,
            is_silent: false,
            withheld: None,
            last_final: None,
            open_payments: Vec::new(),
        }
    }

    /// Opens the node from its disk.
    pub(crate) fn open(&mut self, base: &BaseChain, now: Millis) {
        let spec = &base.spec;
        let mut engine = engine_of(spec).expect("the spec has all that its engine needs");
        if let Some(recording) = &mut self.recording {
            *recording = Recording::default();
            engine = Box::new(Recorder::new(engine, recording.clone()));
        }
        self.disk.set_full(false);
        let disk = Box::new(self.disk.clone());
        // Even short runs evict final blocks, and restart from a saved state.
        let mut settings = settings();
        settings.chain.final_window = MIN_FINAL_WINDOW;
        let node = Node::open_with_engine(spec, engine, disk, settings, now.seconds());
        self.node = Some(node.expect("memory does not fail"));
    }

    /// Makes the node seal a second block, with another payout, in each of its slots.
    pub(crate) fn equivocate(&mut self) {
        if let Duties::Validator(author) = &self.duties {
            let rival = Author::new(author.spec.clone(), &self.keys);
            self.rival = Some(Box::new(rival.paying_to(Script::new(vec![OP_TRUE]))));
            self.has_equivocated = true;
        }
    }

    /// Registers the node's signing keys with the engine.
    pub(crate) fn introduce(&mut self, now: Millis) {
        let Some(node) = &mut self.node else { return };
        let told = match &self.duties {
            Duties::Miner => Ok(()),
            Duties::Validator(_) => {
                let keys = self.signers.iter().map(|it| it.public);
                node.notify_engine(now, Input::Keys(keys.collect()))
            }
            Duties::Member(duties) => duties.start(node, now),
        };
        told.expect("memory does not fail");
    }

    pub(crate) fn signer(&self, key: &SealKey) -> Option<&SimulatedKey> {
        self.signers.iter().find(|it| it.public == *key)
    }

    /// Builds and seals the block that the engine has asked for.
    pub(crate) fn seal(&self, author: &Author, proposal: &Proposal, now: Millis) -> Option<Block> {
        let (signer, seal) = (
            self.signer(&proposal.seal.key)?,
            author.reveal(&proposal.seal)?,
        );
        let template = author.template(self.node.as_ref()?, Some(proposal.time), now.seconds());
        let unsealed = UnsealedHeader::of_block(&template, &seal).expect("a template");
        let signature = signer.sign(unsealed.digest(&author.spec.chain_id().0));
        Some(unsealed.seal_block(&template, signature).expect("a nonce"))
    }

    /// Returns the node if it accepts input. Like the node service, it refuses all while a write waits for disk space.
    pub(crate) fn writable_node(&mut self) -> Option<&mut Node> {
        self.node.as_mut().filter(|_| !self.disk.has_failed_write())
    }

    /// Kills the process without a clean shutdown.
    pub(crate) fn kill(&mut self) {
        self.stored_height = self.last_height();
        self.node = None;
        self.disk.end_process();
        self.blocked_until = 0;
        self.timers.clear();
        self.greeting = None;
        self.skipped.clear();
        self.claims.clear();
    }

    pub(crate) fn height(&self) -> u32 {
        self.node.as_ref().map_or(0, |it| it.view().height.0)
    }

    /// Returns its height, or while it is down the last one that it had.
    pub(crate) fn last_height(&self) -> u32 {
        match self.node {
            Some(_) => self.height(),
            None => self.stored_height,
        }
    }
}
