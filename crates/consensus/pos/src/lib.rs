//! Proof of stake: a stake-weighted lottery picks one proposer per slot, and Casper FFG (Buterin
//! and Griffith 2017, arXiv:1710.09437) finalizes checkpoints.
//!
//! Conflicting checkpoints cannot both be finalized while less than a third of the stake is
//! Byzantine; under rules version 1 this holds only for a stable validator set. With a third or
//! more offline, blocks continue but finality stalls.
//!
//! # Protocol
//!
//! Time is divided into slots, and slots into epochs. A proposer signs its block with a *seal* in
//! the coinbase transaction. The chain starts with *bootstrap* blocks, which a key in the chain
//! spec seals and which create the first bonds.
//!
//! 1. Validators: those of epoch `e` are the keys with the largest bonds at the last block of epoch
//!    `e - 2`, the *snapshot block*.
//! 2. Proposing: each slot has one leader, drawn with a weight of bonded amount times capped coin
//!    age. If the leader is offline, the slot stays empty. If none of the validators has proposed
//!    recently, the recent proposers also lead slots as *caretakers*, without a vote.
//! 3. Randomness: a validator commits to a hash chain by registering its *anchor*. Each of its
//!    blocks *reveals* the next preimage, which is hashed into the *mix*. The mix at the snapshot
//!    block seeds the epoch's lottery.
//! 4. Voting: an epoch's checkpoint is the last block before its first slot. Once per epoch, each
//!    validator votes for a *link* from the highest justified checkpoint (the source) to that
//!    checkpoint (the target). Votes are gossiped, and included in seals.
//! 5. Finality: a link from a justified source with more than two thirds of the stake justifies its
//!    target. If the two epochs are consecutive, it also finalizes its source.
//! 6. Fork choice: among the branches that contain the finalized block, the highest justified
//!    checkpoint wins, then the greatest height, then the tip that arrived first.
//!
//! Two votes for one target epoch, a vote that surrounds another, and two blocks for one slot are
//! slashable.
//!
//! Some rules, such as that on caretakers, depend on the rules version and on amendments. Each is a
//! named *term* of the chain spec (ADR 36).
//!
//! Votes are weighted by the snapshot of the target's epoch on the target's branch. If the node has
//! never connected that branch, the snapshot may be unknown. The checkpoint can then be *presumed*
//! justified from the validator sets that are known. That makes the node connect the branch, but
//! finalizes nothing.
//!
//! # Differences from the paper
//!
//! * The paper leaves block proposals to another mechanism, initially proof of work. The lottery
//!   and the slashing of double proposals are additions.
//! * The paper has a checkpoint every 100 blocks. Here there is one per epoch of slots, so after an
//!   empty epoch one block is the checkpoint of several epochs.
//! * A link needs more than two thirds of the stake, not at least two thirds.
//! * The paper handles validator changes with a forward and a rear set. From rules version 2 on, a
//!   link here needs a quorum of three sets: the target epoch's validators, and the outgoing and
//!   incoming sets of its source's *electorate*, which come from finalized state (ADR 6). Version 1
//!   requires only the first, so stake changes during a partition can finalize conflicting blocks.
//! * There is no inactivity leak, since it lets both sides of a long partition finalize. If a third
//!   of the stake is lost for good, the operators add a *recovery* to the chain spec (ADR 19).
//! * Slashing takes `slash_percent` of a bond, not the whole deposit, and bans the key.
//! * The paper has no restarts. Here the votes that justify a checkpoint are persisted until
//!   finalized blocks include them (ADR 25).
//!
//! Depends on primitives, chainspec, seal and engine. Must never know: coins, scripts, storage,
//! secret keys.

mod chain;
mod duties;
mod electorate;
mod finality;
mod interface;
mod justifications;
mod overview;
mod record;
mod schedule;
mod snapshot;
mod spec;
mod state;
mod state_record;
mod tree;
mod voters;
mod votes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use synod_chainspec::{Bootstrap, ChainSpec, Recovery, TermSchedule, genesis_block};
use synod_engine::{FinalBlock, Millis, RecentTurns};
use synod_primitives::{BlockHash, Height};
use synod_seal::{Checkpoint, DelegateHash, Epoch, RevealRule, RewardTurn, SealKey};

use duties::Duties;
use electorate::Electorate;
use justifications::Justifications;
use record::Finality;
use schedule::Schedule;
use snapshot::Snapshot;
use state::{BlockUndo, ChainState};
use tree::Tree;
use votes::Votes;

pub use spec::{KIND, Pos};

/// The engine `pos`, configured by one chain spec.
#[derive(Clone, Debug)]
pub struct ProofOfStake {
    rules: Rules,
    now: Millis,
    tree: Tree,
    active: ActiveChain,
    snapshots: Snapshots,
    votes: Votes,
    justifications: Justifications,
    /// Whether the votes in stored side branches have been pooled since the last restart.
    has_read_side_votes: bool,
    checkpoints: Checkpoints,
    duties: Duties,
    recent: RecentTurns,
}

/// The consensus parameters from the chain spec.
#[derive(Clone, Debug)]
struct Rules {
    chain_id: [u8; 32],
    settings: Pos,
    terms: TermSchedule,
    bootstrap: Bootstrap,
    bootstrap_key: SealKey,
    schedule: Schedule,
    recoveries: Vec<Recovery>,
}

/// The state at the active tip, and the data to undo its blocks.
#[derive(Clone, Debug)]
struct ActiveChain {
    state: ChainState,
    /// Undo data for the blocks above the finalized one, oldest first.
    undos: Vec<BlockUndo>,
}

/// Validator snapshots, keyed by epoch and snapshot block.
#[derive(Clone, Debug, Default)]
struct Snapshots {
    taken: BTreeMap<(Epoch, BlockHash), Arc<Snapshot>>,
    /// The snapshots taken at or below the root of the tree, which all branches share.
    rooted: BTreeMap<Epoch, Arc<Snapshot>>,
}

/// The justified and finalized checkpoints.
#[derive(Clone, Debug, Default)]
struct Checkpoints {
    /// The checkpoints that are justified by the validator snapshots of their own branch.
    justified: BTreeSet<Checkpoint>,
    /// The justified checkpoints, plus those that appear justified as far as the node can tell
    /// without connecting their branch. Fork choice uses this set.
    presumed: BTreeSet<Checkpoint>,
    finality: Option<Finality>,
    /// The electorate of each justified checkpoint; empty under rules version 1.
    electorates: BTreeMap<Checkpoint, Electorate>,
}

impl ProofOfStake {
    /// Creates the engine for a chain spec; `None` if the spec names another engine or has no
    /// bootstrap. A parsed `pos` spec always has one.
    #[must_use]
    pub fn of_spec(spec: &ChainSpec) -> Option<Self> {
        let consensus = &spec.consensus;
        let settings: Pos = *consensus.engine.downcast()?;
        let bootstrap = consensus.bootstrap?;
        let chain_id = spec.chain_id().0;
        let genesis = FinalBlock {
            height: Height::GENESIS,
            hash: genesis_block().hash(),
        };
        Some(Self {
            rules: Rules {
                chain_id,
                settings,
                terms: spec.terms(),
                bootstrap,
                bootstrap_key: SealKey(consensus.bootstrap_seal.as_ref()?.key),
                recoveries: spec.recoveries.clone(),
                schedule: Schedule {
                    start_time: bootstrap.time.saturating_add(bootstrap.blocks),
                    slot_s: settings.slot_s.max(1),
                    epoch_slots: settings.epoch_slots.max(1),
                },
            },
            now: Millis::default(),
            tree: Tree::new(genesis),
            active: ActiveChain {
                state: ChainState::new(genesis, &chain_id),
                undos: Vec::new(),
            },
            snapshots: Snapshots::default(),
            votes: Votes::default(),
            justifications: Justifications::default(),
            has_read_side_votes: false,
            checkpoints: Checkpoints::default(),
            duties: Duties::default(),
            recent: RecentTurns::default(),
        })
    }

    /// Returns the highest justified checkpoint of the active chain.
    #[must_use]
    pub fn justified(&self) -> Option<Checkpoint> {
        let tip = self.active.state.tip.hash;
        self.highest_on(&self.checkpoints.justified, &tip)
    }

    /// Returns the validators of an epoch on the branch that ends at `end`; `None` if that branch's
    /// snapshot is not known.
    fn snapshot(&self, end: &BlockHash, epoch: Epoch) -> Option<Arc<Snapshot>> {
        let slot = self.rules.schedule.snapshot_slot(epoch);
        if slot < self.tree.root_slot {
            return self.snapshots.rooted.get(&epoch).cloned();
        }
        let at = self.tree.last_at(end, slot)?;
        let taken = self.snapshots.taken.get(&(epoch, at)).cloned();
        taken.or_else(|| (at == self.active.state.tip.hash).then(|| self.take_snapshot(epoch)))
    }

    /// Computes an epoch's validator snapshot from the state at the tip.
    fn take_snapshot(&self, epoch: Epoch) -> Arc<Snapshot> {
        self.take_snapshot_from(&self.active.state, epoch)
    }

    /// Computes the missing validator snapshot of a checkpoint whose snapshot block is below the
    /// active tip, by rewinding a copy of the state.
    ///
    /// Correctness: lagging validators can vote for an earlier block than this chain's checkpoint.
    /// If they are a quorum, all later links build on that block, so the node must be able to
    /// justify it.
    fn take_snapshot_below_tip(&mut self, target: &Checkpoint) {
        let slot = self.rules.schedule.snapshot_slot(target.epoch);
        if let Some(at) = self.tree.last_at(&target.hash, slot)
            && self.tree.is_ancestor(&at, &self.active.state.tip.hash)
            && !self.snapshots.taken.contains_key(&(target.epoch, at))
        {
            let mut state = self.active.state.clone();
            let undos = self.active.undos.iter().rev();
            for undo in undos.take_while(|undo| undo.block.hash != at) {
                state.disconnect(undo.clone());
            }
            let snapshot = self.take_snapshot_from(&state, target.epoch);
            self.snapshots.taken.insert((target.epoch, at), snapshot);
        }
    }

    fn take_snapshot_from(&self, state: &ChainState, epoch: Epoch) -> Arc<Snapshot> {
        let rules = &self.rules;
        Arc::new(Snapshot::take(
            state,
            epoch,
            &rules.settings,
            rules.terms.at(state.tip.height),
            &rules.chain_id,
            &rules.recoveries,
        ))
    }

    /// Returns whether a key's vote for an epoch can count on the active chain.
    fn is_voter(&self, delegate: &DelegateHash, epoch: Epoch) -> bool {
        self.is_in_electorate(delegate)
            || self
                .snapshot(&self.active.state.tip.hash, epoch)
                .is_some_and(|validators| validators.find(delegate).is_some())
    }

    fn is_in_electorate(&self, delegate: &DelegateHash) -> bool {
        let mut electorates = self.checkpoints.electorates.values();
        electorates.any(|electorate| electorate.contains(delegate))
    }

    /// Returns the rule that the next block's hash chain reveal must satisfy.
    fn reveal_rule(&self) -> RevealRule {
        let height = self.active.state.tip.height.next();
        let Rules {
            settings,
            recoveries,
            ..
        } = &self.rules;
        RevealRule {
            may_renew: self.rules.terms.at(height).renews_keys
                || recoveries
                    .iter()
                    .any(|recovery| recovery.allows_renewal(height)),
            epoch_slots: settings.epoch_slots,
        }
    }

    /// Returns the inputs for splitting the next block's reward between its proposer and the
    /// delegators; `None` if rewards are not shared at that height.
    fn reward_turn_of(&self, proposer: DelegateHash) -> Option<RewardTurn> {
        let height = self.active.state.tip.height.next();
        let terms = self.rules.terms.at(height);
        (terms.shares_rewards && !self.is_bootstrap(height)).then_some(RewardTurn {
            proposer,
            height,
            cycle_slots: terms.cycle_slots,
            mix: self.active.state.mix,
            interval_blocks: terms.reward_interval_blocks,
            records_departures: terms.orderly_turnover,
        })
    }

    fn has_handover(&self) -> bool {
        self.rules.terms.founding().has_handover
    }

    fn is_bootstrap(&self, height: Height) -> bool {
        height.0 <= self.rules.bootstrap.blocks
    }
}
