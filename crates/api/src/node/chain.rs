//! The chain as a whole: `GET /v1/chain`, `/v1/chain/tips`, `/v1/chain/headers`, `/v1/state`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{HeaderBody, NodeWarning, WarningCode};
use crate::{AmountSat, BitsHex, HashHex, NumberHex};

/// A block by height and hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BlockRef {
    /// Its height.
    pub height: u32,
    /// Its hash.
    pub hash: HashHex,
}

/// The highest block that is final.
pub type Finalized = BlockRef;

/// The node's view of its chain: `GET /v1/chain`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = ChainReport)]
pub struct ChainStatus {
    /// The name in the chain spec.
    #[schema(examples("devnet"))]
    pub network: String,
    /// SHA-256 of the consensus part of the chain spec.
    pub chain_id: HashHex,
    /// The engine that decides who may add a block.
    #[schema(examples("pow"))]
    pub engine: String,
    /// How blocks are made.
    pub block_production: BlockProduction,
    /// The tip's height.
    pub height: u32,
    /// The tip's hash.
    pub best_block_hash: HashHex,
    /// The work of all blocks up to the tip.
    pub chainwork: NumberHex,
    /// The median of the times of the last eleven blocks, in Unix seconds.
    pub median_time: u32,
    /// The tip's time in Unix seconds.
    pub time: u32,
    /// The tip's compact target.
    pub bits: BitsHex,
    /// How much harder the tip's target is than the easiest one of Bitcoin's main network.
    pub difficulty: f64,
    /// The highest final block; null only under proof of work.
    pub finalized: Option<Finalized>,
    /// Confirmations that a coinbase output needs before the next block may spend it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coinbase_maturity: Option<u32>,
    /// The staking parameters; absent under an engine without stake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stake: Option<StakeTerms>,
    /// True while the node catches up with its peers.
    pub initial_sync: bool,
    /// Why the node does not sync until its operator names a trusted block, as a sentence;
    /// absent while it does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs_trust: Option<String>,
    /// True when old blocks may have been pruned.
    #[serde(default)]
    pub pruned: bool,
    /// The height below which blocks were pruned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prune_height: Option<u32>,
    /// The snapshot of coins that the node started from; absent for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<SnapshotStatus>,
    /// Transactions in the mempool.
    pub mempool_count: u64,
    /// Peers that have completed the handshake.
    pub peer_count: u64,
    /// Warnings for the operator; usually none.
    #[serde(default)]
    #[schema(required, examples(json!(["Unknown new rules activated (versionbit 27)"])))]
    pub warnings: Vec<String>,
    /// The `warnings` with their codes; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub coded_warnings: Vec<NodeWarning>,
}

impl ChainStatus {
    /// Returns the message of the first warning with a code.
    #[must_use]
    pub fn warning(&self, code: WarningCode) -> Option<String> {
        let found = self.coded_warnings.iter().find(|it| it.code == code);
        found.map(|it| it.message.clone())
    }

    /// Returns whether miners make the blocks; else validators seal them.
    #[must_use]
    pub fn is_mined(&self) -> bool {
        self.block_production == BlockProduction::Mining
    }
}

/// How blocks are made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BlockProduction {
    /// Miners search for them.
    Mining,
    /// Validators seal them in their slots.
    Sealing,
}

/// The staking parameters of a network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StakeTerms {
    /// The minimum amount of a registering bond.
    pub min_bond_sat: AmountSat,
    /// The minimum amount of another stake output that counts.
    pub min_delegation_sat: AmountSat,
    /// Whether those other outputs are votes, which are never slashed and can be taken out at any time;
    /// absent from nodes of earlier releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_liquid_votes: Option<bool>,
    /// The unbonding period in blocks.
    pub unbonding_blocks: u32,
    /// The percentage of an equivocating key's stake that is slashed.
    pub slash_percent: u32,
    /// The reporter of evidence gets the penalty divided by this.
    pub reporter_divisor: u32,
    /// The maximum fee that a stake transaction may deduct from the stake.
    pub fee_cap_sat: AmountSat,
}

/// A snapshot of coins that a node started from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SnapshotStatus {
    /// The height of its block.
    pub height: u32,
    /// The hash of its block.
    pub hash: HashHex,
    /// True once the blocks up to it were checked and led to the same coins.
    pub validated: bool,
    /// How far the blocks up to it were checked.
    pub checked_height: u32,
}

/// A digest of all coins at the tip: `GET /v1/state`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StateDigest {
    /// The tip's height.
    pub height: u32,
    /// The tip's hash.
    pub best_block_hash: HashHex,
    /// Unspent outputs.
    pub coins: u64,
    /// Their sum in satoshis.
    pub total_sat: AmountSat,
    /// MuHash3072 of the coins, as Core's `gettxoutsetinfo muhash` shows it.
    pub muhash: HashHex,
}

/// The status of a branch or block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TipStatus {
    /// On the active chain.
    Active,
    /// Was or could be the active chain: all blocks were connected once.
    ValidFork,
    /// The headers are valid; blocks are missing or were never connected.
    ValidHeaders,
    /// A block of the branch breaks a rule.
    Invalid,
}

/// The tips of all branches, the latest to arrive first: `GET /v1/chain/tips`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChainTips {
    /// The tips; the active tip is always among them.
    pub tips: Vec<ChainTip>,
}

/// The tip of a branch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChainTip {
    /// Its height.
    pub height: u32,
    /// Its hash.
    pub hash: HashHex,
    /// Blocks between it and the active chain; 0 for the active tip.
    pub branch_length: u32,
    /// Its status.
    pub status: TipStatus,
}

/// Headers of the active chain: `GET /v1/chain/headers`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct HeaderPage {
    /// The headers by ascending height.
    pub items: Vec<HeaderBody>,
    /// The height at which the next page starts; null at the tip.
    pub next_from: Option<u32>,
}
