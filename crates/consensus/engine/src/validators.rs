//! The status of validators, votes and finality, for monitoring. Consensus does not depend on it.

use synod_primitives::{Amount, Height, OutPoint};
use synod_seal::{Checkpoint, DelegateHash, Epoch, OwnerHash, SealKey, Slot, VoteLink};

use crate::header::FinalBlock;
use crate::voters::VoterSet;

/// The maximum number of upcoming slots whose leaders are listed.
pub const MAX_TURNS: usize = 256;
/// The maximum number of checkpoint links whose votes are listed.
pub const MAX_LINKS: usize = 16;
/// A validator is offline after missing this many slots in a row; one may be a late block.
const OFFLINE_SLOTS: u64 = 2;
/// It is also offline after this many whole cycles without a signature.
const OFFLINE_CYCLES: u64 = 2;

/// Validators and candidates, as of the block connected last.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ValidatorOverview {
    /// The active tip.
    pub at: FinalBlock,
    /// The tip's slot.
    pub tip_slot: Slot,
    /// The current slot by the clock; 0 before the first.
    pub slot: Slot,
    /// The epoch or round of the current slot.
    pub epoch: Epoch,
    /// The time from which slots count, in Unix seconds.
    pub start_time: u32,
    /// The slot length in seconds.
    pub slot_s: u32,
    /// The length of an epoch or round, in slots.
    pub epoch_slots: u32,
    /// The slots in which every running validator signs: an epoch, or one slot for each seat.
    pub cycle_slots: u32,
    /// The most validators of an epoch, or the seats of a round.
    pub seats: u32,
    /// The number of slots, ending at the tip, over which `sealed` and `missed` are counted.
    pub counted_slots: u64,
    /// The total bonded stake, in satoshis.
    pub bonded_sat: u128,
    /// The leaders of the upcoming slots, as far as they are determined, earliest first.
    pub turns: Vec<Turn>,
    /// The leaders of the recent empty slots, oldest first.
    pub missed: Vec<Turn>,
    /// Every validator that is registered, has a seat or a vote, or was slashed. Sorted by
    /// descending stake, then by hash.
    pub validators: Vec<ValidatorSummary>,
}

impl ValidatorOverview {
    /// Returns whether a validator performs its duties; `None` if it has none, or if there is no
    /// recent sign of either. A halted chain records no missed slots, so the clock decides then.
    #[must_use]
    pub fn is_online(&self, validator: &ValidatorSummary, is_halted: bool) -> Option<bool> {
        let is_expelled = matches!(
            validator.state,
            ValidatorStatus::Slashed | ValidatorStatus::Excluded
        );
        if is_expelled || (validator.seat.is_none() && !validator.is_voter) {
            return None;
        }
        let cycle = |slot: Slot| slot.0.saturating_sub(1) / u64::from(self.cycle_slots.max(1));
        // The slots that it missed before its jail term say nothing about a key that has come back.
        let has_had_no_slot = validator.seat.is_none()
            || validator
                .last_slot
                .max(validator.last_missed_slot)
                .is_none_or(|last| cycle(self.slot) > cycle(last).saturating_add(1));
        if validator.has_renewed_since_jail() && has_had_no_slot && !is_halted {
            return None;
        }
        let voted = validator.last_vote.map(|it| it.0);
        if validator.missed_in_a_row >= OFFLINE_SLOTS
            && voted <= validator.last_missed_slot.map(cycle)
        {
            return Some(false);
        }
        let signed = voted.max(validator.last_slot.map(cycle))?;
        let now = cycle(if is_halted { self.slot } else { self.tip_slot });
        let is_recent = now.saturating_sub(signed) <= OFFLINE_CYCLES;
        // Without votes, silence on a running chain may mean that it had no slot.
        (is_recent || voted.is_some() || is_halted).then_some(is_recent)
    }
}

/// A slot and its leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Turn {
    /// The slot.
    pub slot: Slot,
    /// The slot's leader.
    pub delegate: DelegateHash,
}

/// A validator or candidate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ValidatorSummary {
    /// The hash of the validator's key.
    pub delegate: DelegateHash,
    /// The key, once it has signed something.
    pub key: Option<SealKey>,
    /// The validator's name, if it has registered one.
    pub name: Option<String>,
    /// The validator's current role.
    pub state: ValidatorStatus,
    /// The validator's seat in this epoch or round, from 0. A seat gives it slots.
    pub seat: Option<u32>,
    /// Whether finality counts on the validator's votes. A key can have a seat without a vote, and
    /// a vote without a seat.
    pub is_voter: bool,
    /// The height above which its blocks count as votes again, if that is above the tip.
    pub votes_above: Option<Height>,
    /// Whether a jailed validator's registration has been renewed since it was jailed.
    pub is_renewed: bool,
    /// The last block of the round after which the validator was last jailed, also once it is free again.
    pub last_jailed: Option<Height>,
    /// Whether the validator is active, but a selection at the current tip would give it no seat.
    pub is_outvoted: bool,
    /// The bond that registers the validator.
    pub registration: Option<RegistrationBond>,
    /// The stake bonded or delegated to the validator, in satoshis.
    pub amount_sat: u128,
    /// The stake that counts for its seat, in satoshis; 0 without a seat.
    pub active_sat: u128,
    /// The number of blocks that the validator has sealed in the last `counted_slots` slots.
    pub sealed: u64,
    /// The number of slots that the validator has left empty in the last `counted_slots` slots.
    pub missed: u64,
    /// The slot of the validator's last block, if that is within the last `counted_slots` slots.
    pub last_slot: Option<Slot>,
    /// The number of slots that the validator has left empty since that block.
    pub missed_in_a_row: u64,
    /// The last slot that the validator left empty.
    pub last_missed_slot: Option<Slot>,
    /// The target epoch of the validator's latest known vote.
    pub last_vote: Option<Epoch>,
    /// The validator's next slot, if one is already determined.
    pub next_slot: Option<Slot>,
}

impl ValidatorSummary {
    fn has_renewed_since_jail(&self) -> bool {
        self.last_jailed
            .zip(self.registration)
            .is_some_and(|(jailed, bond)| bond.height > jailed)
    }
}

/// The bond that registers a validator or candidate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RegistrationBond {
    /// The output.
    pub outpoint: OutPoint,
    /// The owner that can unbond the output.
    pub owner: OwnerHash,
    /// The bonded amount.
    pub amount: Amount,
    /// The height of the block that contains the output.
    pub height: Height,
    /// The percentage of its delegators' rewards that the validator keeps, 0 to 100.
    pub commission_percent: u8,
}

/// The current role of a validator or candidate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValidatorStatus {
    /// Has no seat yet, but a selection at the current tip would give it one.
    Pending,
    /// Is registered, and has a seat or a vote.
    Active,
    /// Registered, but with too little stake for a seat.
    Standby,
    /// Jailed for missing slots until this round, or longer if it does not renew its registration.
    Jailed(Epoch),
    /// Has unbonded, but still has a seat or a vote.
    Unbonding,
    /// Slashed for equivocation.
    Slashed,
    /// Permanently excluded by a recovery.
    Excluded,
}

/// The last final block, and the progress of the votes after it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finality {
    /// The block connected last.
    pub at: FinalBlock,
    /// The last final block.
    pub finalized: Option<FinalBlock>,
    /// The epoch whose checkpoint the final block is.
    pub finalized_epoch: Option<Epoch>,
    /// The highest justified checkpoint of the active chain.
    pub justified: Option<LocatedCheckpoint>,
    /// An epoch after `justified` that validators already use as the source of their votes,
    /// although this node lacks the votes that justify it.
    pub unjustified_source: Option<Epoch>,
    /// A local key that cannot seal the next block without contradicting its blocks on another
    /// branch, and the greatest height that those blocks declare.
    pub blocked_key: Option<(SealKey, Height)>,
    /// The greatest height with a quorum of prevotes.
    pub prevoted: Option<Height>,
    /// The minimum finality lag in blocks, when all validators are online.
    pub lag_blocks: u32,
    /// The slot length in seconds.
    pub slot_s: u32,
    /// Votes by link, the latest target first.
    pub links: Vec<LinkVotes>,
    /// The sets that finality needs a quorum of; several during a handover, and none under the permissioned engines.
    pub voters: Vec<VoterSet>,
    /// The `dpos` delegates that have stopped producing blocks but are not jailed, and so keep
    /// their seats.
    pub unjailed: Vec<DelegateHash>,
    /// The keys that have unbonded, but still have slots and delegators.
    pub leaving: Vec<DelegateHash>,
}

/// A checkpoint and its height, where the block is known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LocatedCheckpoint {
    /// The checkpoint.
    pub checkpoint: Checkpoint,
    /// The height of the checkpoint's block.
    pub height: Option<Height>,
}

/// The votes for a Casper FFG link from a source checkpoint to a target checkpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkVotes {
    /// The link.
    pub link: VoteLink,
    /// The height of the link's source checkpoint, if that block is known.
    pub source_height: Option<Height>,
    /// The height of the link's target checkpoint, if that block is known.
    pub target_height: Option<Height>,
    /// The number of validators that have voted for the link.
    pub votes: u32,
    /// The stake of those validators, in satoshis.
    pub weight_sat: u64,
    /// The number and total stake of the target epoch's validators; `None` if they are unknown.
    pub electorate: Option<(u32, u64)>,
    /// The target epoch's validators that have not voted for the link; empty if they are unknown.
    pub missing: Vec<DelegateHash>,
    /// The target is justified.
    pub is_justified: bool,
}
