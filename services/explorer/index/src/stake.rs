//! The history of stake, as the pages and the `/v1` routes show it (ADR 5, ADR 28).
//!
//! All of it is derived from the blocks, except whose an empty slot was: only the node's engine knows that.

pub(crate) mod commissions;
pub(crate) mod events;
mod income;
mod owner;

use serde::Serialize;
use synod_api::{HashHex, KeyHashHex};
use utoipa::ToSchema;

pub use self::commissions::{CommissionChange, CommissionRules, KeyOwner};
pub use self::events::{StakeEventKind, accused, operations_of, tag};
pub use self::owner::{OwnedStake, OwnedStakeKind, OwnerTotals, StakeRelease};

/// The index of the bonded output that registers a validator.
pub(crate) const REGISTRATION: u32 = 1;

/// Whose history is read.
#[derive(Clone, Copy, Debug)]
pub enum Staker {
    /// A validator, by the hash of its sealing key.
    Validator(KeyHashHex),
    /// The owner of stake, by the hash of its key.
    Owner(KeyHashHex),
}

/// A page of a list that has the newest item first.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    /// The next cursor of the previous page.
    pub cursor: Option<i64>,
    /// The maximum number of items.
    pub limit: usize,
    /// The first height of the list, and the one after its last.
    pub heights: (u32, u32),
}

impl Window {
    /// Selects a page of the whole chain.
    pub fn new(cursor: Option<i64>, limit: usize) -> Self {
        Self {
            cursor,
            limit,
            heights: (0, u32::MAX),
        }
    }
}

/// A block of a validator.
#[derive(Debug, Serialize, ToSchema)]
pub struct ValidatorBlock {
    /// Its height.
    pub height: u32,
    /// Its hash.
    pub hash: HashHex,
    /// Its slot.
    pub slot: u64,
    /// Its time, in Unix seconds.
    pub time: i64,
    /// What its coinbase paid, with fees.
    pub reward_sat: u64,
    /// The part of that which went to delegators.
    pub shared_sat: u64,
    /// The fees of its transactions.
    pub fees_sat: u64,
}

/// A slot in which its validator added no block.
#[derive(Debug, Serialize, ToSchema)]
pub struct MissedSlot {
    /// The slot.
    pub slot: u64,
    /// When it began, in Unix seconds.
    pub time: i64,
    /// The height of the next block.
    pub next_height: u32,
}

/// The rewards of the blocks since the previous period.
#[derive(Debug, Serialize, ToSchema)]
pub struct IncomePeriod {
    /// The height of its last block.
    pub height: u32,
    /// The time of that block, in Unix seconds.
    pub time: i64,
    /// The rewards in this period.
    pub reward_sat: u64,
    /// All rewards up to its end.
    pub total_sat: u64,
}

/// An owner with stake that counts for a validator.
#[derive(Debug, Serialize, ToSchema)]
pub struct Delegator {
    /// The hash of its key.
    pub owner: KeyHashHex,
    /// Its stake with this validator.
    pub bonded_sat: u64,
    /// The part of that which registers the validator.
    pub bond_sat: u64,
    /// What the validator's blocks have paid it as a delegator.
    pub rewards_sat: u64,
    /// Its further rewards from this validator, accrued and not yet paid; absent where each block pays its own, or if the node is unreachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accrued_sat: Option<u64>,
    /// The height of its oldest unspent output.
    pub since_height: u32,
}

/// What one block paid a delegator.
#[derive(Debug, Serialize, ToSchema)]
pub struct DelegatorReward {
    /// The block's height.
    pub height: u32,
    /// Its time, in Unix seconds.
    pub time: i64,
    /// Its proposer.
    pub delegate: KeyHashHex,
    /// The amount.
    pub amount_sat: u64,
    /// When it can be withdrawn.
    pub release: StakeRelease,
}

/// What a transaction did with one owner's stake for one validator.
#[derive(Debug, Serialize, ToSchema)]
pub struct StakeEvent {
    /// The operation.
    pub kind: StakeEventKind,
    /// The transaction.
    pub txid: HashHex,
    /// The height of its block.
    pub height: u32,
    /// The time of its block, in Unix seconds.
    pub time: i64,
    /// The owner.
    pub owner: KeyHashHex,
    /// The validator; null for rewards and the remainder of slashed stake.
    pub delegate: Option<KeyHashHex>,
    /// The stake that moved; for a slashing, what the owner lost.
    pub amount_sat: u64,
}

/// The blocks that validators have sealed; all zero before the first.
#[derive(Clone, Copy, Debug, Default)]
pub struct SealedRange {
    /// The height of the first.
    pub first_height: u32,
    /// The height of the last.
    pub height: u32,
    /// The slot of the last.
    pub slot: u64,
    /// The time of the last, in Unix seconds.
    pub time: i64,
    /// The seconds of a slot; zero before the second block.
    pub slot_s: i64,
}

impl SealedRange {
    /// Estimates when the block at `height` is sealed.
    pub fn release(&self, height: u32) -> StakeRelease {
        let blocks = height.saturating_sub(self.height);
        let is_released = blocks <= 1;
        StakeRelease {
            height,
            is_released,
            estimated_time: (!is_released && self.slot_s > 0)
                .then(|| self.time + i64::from(blocks) * self.slot_s),
        }
    }
}

/// A slot of the active chain whose validator is known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PastTurn {
    /// The slot.
    pub slot: u64,
    /// Its validator.
    pub delegate: KeyHashHex,
    /// Whether it has a block.
    pub is_sealed: bool,
}
