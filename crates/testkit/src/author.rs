//! Signing the blocks and votes that a node's engine requests, slot by slot.

use synod_chainspec::ChainSpec;
use synod_engine::{Input, Millis, Output, Proposal, TimerId};
use synod_mempool::Policy;
use synod_node_core::{
    ChainSettings, DEFAULT_FINAL_WINDOW, Durability, FoundWork, MemoryStorage, Node, Placement,
    Refusal, Settings,
};
use synod_primitives::{Block, Height, Script};
use synod_seal::{Mode, Seal, SealKey, Sections, Slot, Vote, VoteLink};

use crate::signer::{Signer, bootstrap_signer};

/// Holds validator keys and signs whatever a node's engine requests.
#[derive(Debug)]
pub struct Author {
    /// The chain's spec.
    pub spec: ChainSpec,
    payout: Script,
    signers: Vec<Signer>,
}

/// Returns a script that anyone can spend; another byte gives another script, so that blocks differ.
#[must_use]
pub fn anyone_can_spend(branch: u8) -> Script {
    Script::new(vec![0x51, 0x51, 0x75, 0x50 + (branch % 16 + 1), 0x75])
}

/// Returns fixed settings for a small node.
#[must_use]
pub fn settings() -> Settings {
    Settings {
        chain: ChainSettings {
            coins_cache_bytes: 64 << 20,
            final_window: DEFAULT_FINAL_WINDOW,
            threads: 1,
            hash_key: (1, 2),
        },
        policy: Policy::default(),
    }
}

/// Opens a node in memory.
///
/// # Panics
/// The spec's engine cannot be started.
#[must_use]
pub fn open_in_memory(spec: &ChainSpec, now: u64) -> Node {
    let storage = Box::new(MemoryStorage::new());
    Node::open(spec, storage, settings(), now).expect("in-memory storage does not fail")
}

/// Submits a block; `now` is in seconds since 1970.
///
/// # Errors
/// The rule that the block breaks.
///
/// # Panics
/// Storage failed.
pub fn submit(node: &mut Node, block: &Block, now: u64) -> Result<Placement, Refusal> {
    let raws = [block.raw().clone()];
    let verdicts = node.submit_blocks(&raws, now, Durability::Synced);
    let verdict = verdicts.expect("storage works").remove(0);
    verdict.map(|it| it.placement)
}

impl Author {
    /// Creates an author with the signers of these seeds.
    #[must_use]
    pub fn new(spec: ChainSpec, seeds: &[u8]) -> Self {
        Self::with_signers(spec, seeds.iter().map(|seed| Signer::new(*seed)).collect())
    }

    /// Creates an author with these signers.
    #[must_use]
    pub fn with_signers(spec: ChainSpec, signers: Vec<Signer>) -> Self {
        Self {
            spec,
            payout: anyone_can_spend(1),
            signers,
        }
    }

    /// Pays to another script, so that its blocks differ from another author's in one slot.
    #[must_use]
    pub fn paying(self, payout: u8) -> Self {
        self.paying_to(anyone_can_spend(payout))
    }

    /// Pays to a script.
    #[must_use]
    pub fn paying_to(self, payout: Script) -> Self {
        Self { payout, ..self }
    }

    /// Returns the keys of all signers.
    #[must_use]
    pub fn keys(&self) -> Vec<SealKey> {
        self.signers.iter().map(Signer::public).collect()
    }

    /// Returns the signer of a key; `None` if this author does not hold the key.
    #[must_use]
    pub fn signer(&self, key: &SealKey) -> Option<&Signer> {
        self.signers.iter().find(|it| it.public() == *key)
    }

    /// Signs a vote; `None` if this author does not hold the key.
    #[must_use]
    pub fn vote(&self, key: SealKey, link: VoteLink) -> Option<Vote> {
        let signer = self.signer(&key)?;
        Some(signer.vote(link, &self.spec.chain_id().0))
    }

    /// Returns when a slot begins, in seconds since 1970; slot 0 is the bootstrap's end.
    ///
    /// # Panics
    /// The spec has no slots.
    #[must_use]
    pub fn slot_time(&self, slot: u64) -> u64 {
        let slot_s = self.spec.consensus.engine.slot_s();
        let slot_s = slot_s.expect("the engine has slots");
        let bootstrap = self.spec.consensus.bootstrap.as_ref();
        let bootstrap = bootstrap.expect("slots count from the bootstrap");
        u64::from(bootstrap.time) + u64::from(bootstrap.blocks) + slot * u64::from(slot_s)
    }

    /// Returns the block on the node's tip without its seal.
    #[must_use]
    pub fn template(&self, node: &Node, time: Option<u32>, now: u64) -> Block {
        let template = node.template(self.payout.clone(), time.map_or(now, u64::from));
        template.assemble(&FoundWork {
            extra_nonce: [0; 8],
            time: time.unwrap_or(template.time),
            nonce: 0,
            version: None,
        })
    }

    /// Builds, submits and returns the bootstrap blocks.
    ///
    /// # Panics
    /// The spec has no bootstrap, or a block is rejected.
    pub fn bootstrap(&self, node: &mut Node) -> Vec<Block> {
        let bootstrap = self.spec.consensus.bootstrap.expect("a bootstrap");
        let heights = 1..=bootstrap.blocks;
        heights.map(|_| self.bootstrap_block(node)).collect()
    }

    /// Builds the next bootstrap block from the mempool, and submits it.
    ///
    /// # Panics
    /// The spec has no bootstrap, or the block is rejected.
    pub fn bootstrap_block(&self, node: &mut Node) -> Block {
        let bootstrap = self.spec.consensus.bootstrap.expect("a bootstrap");
        let signer = bootstrap_signer();
        let height = node.view().height.0 + 1;
        let seal = Seal {
            mode: Mode::Bootstrap,
            slot: Slot(height.into()),
            round: 0,
            previously_sealed: Height(0),
            prevoted: Height(0),
            reveal: [0; 32],
            key: signer.public(),
            signature: [0; 64],
            sections: Sections::default(),
        };
        let now = u64::from(bootstrap.time + height);
        let template = self.template(node, None, now);
        let block = signer.seal(&template, &seal, &self.spec.chain_id().0);
        assert_eq!(submit(node, &block, now), Ok(Placement::Active));
        block
    }

    /// Builds and seals the block that the engine requested; `None` if this author does not hold
    /// the key.
    ///
    /// # Panics
    /// The hash chain is used up, and the rules allow no renewal.
    #[must_use]
    pub fn build(&self, node: &Node, proposal: &Proposal, now: u64) -> Option<Block> {
        let signer = self.signer(&proposal.seal.key)?;
        let seal = self.reveal(&proposal.seal)?;
        let template = self.template(node, Some(proposal.time), now);
        Some(signer.seal(&template, &seal, &self.spec.chain_id().0))
    }

    /// Replaces the previous reveal in a proposal's seal with the next one, leaving the seal
    /// unsigned; `None` if this author does not hold the key.
    ///
    /// # Panics
    /// The hash chain is used up, and the rules allow no renewal.
    #[must_use]
    pub fn reveal(&self, seal: &Seal) -> Option<Seal> {
        let reveal = self.signer(&seal.key)?.reveal_for(seal);
        Some(Seal {
            reveal: reveal.expect("the hash chain is long enough"),
            signature: [0; 64],
            ..seal.clone()
        })
    }

    /// Runs the node's engine through the start of a slot and signs all its requests; returns the
    /// new blocks, which are on the active chain.
    ///
    /// # Panics
    /// Storage fails, or the node rejects its own block.
    pub fn run_slot(&self, node: &mut Node, slot: u64) -> Vec<Block> {
        let now = self.slot_time(slot);
        let at = Millis::from_seconds(now);
        let mut inputs = vec![
            Input::Keys(self.keys()),
            Input::Timer(TimerId(0)),
            Input::Timer(TimerId(1)),
        ];
        let mut blocks = Vec::new();
        while !inputs.is_empty() {
            let input = inputs.remove(0);
            for output in node.handle(at, input).expect("storage works") {
                match output {
                    Output::BuildBlock(proposal) => {
                        let block = self.build(node, &proposal, now);
                        inputs.extend(block.map(|block| Input::Template {
                            request: proposal.request,
                            block: Box::new(block),
                        }));
                    }
                    Output::SignVote { key, link } => {
                        inputs.extend(self.vote(key, link).map(Input::Voted));
                    }
                    Output::CheckBlock(block) => {
                        assert_eq!(submit(node, &block, now), Ok(Placement::Active));
                        blocks.push(*block);
                    }
                    _ => {}
                }
            }
        }
        blocks
    }
}
