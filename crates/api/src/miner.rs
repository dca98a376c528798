//! The miner's request and response bodies.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex};

/// The maximum number of mining threads.
pub const MAX_THREADS: u16 = 1024;
/// The maximum number of blocks in one `POST /v1/mine`.
pub const MAX_MINE_BLOCKS: u32 = 10_000;

/// When the miner searches for a block.
///
/// Blocks cost nothing where `bits` always is the limit, as under Bitcoin's regtest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MiningPolicy {
    /// Always, and the target follows; where blocks cost nothing, one as soon as a transaction
    /// waits, else one each block time.
    Auto,
    /// One block each block time, whatever waits.
    Interval,
    /// One block as soon as a transaction waits, else none.
    OnTx,
    /// Only on `POST /v1/mine`.
    Manual,
}

/// The miner's state: `GET /v1/status`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MinerStatus {
    /// When it searches.
    pub policy: MiningPolicy,
    /// The time between two blocks under `interval`, and under `auto` without transactions, in
    /// milliseconds.
    pub block_time_ms: u64,
    /// False after `POST /v1/stop`.
    pub running: bool,
    /// True while threads hash.
    pub searching: bool,
    /// Threads that search.
    pub threads: u16,
    /// The CPU share of each thread, in percent; requested blocks are mined at 100.
    #[serde(default = "whole")]
    pub cpu_share: u8,
    /// The name of the hashing kernel selected for this processor.
    pub kernel: String,
    /// Hashes a second over the last seconds (exponentially weighted).
    pub hash_rate: f64,
    /// Hashes a second over all time spent searching.
    pub hash_rate_total: f64,
    /// Hashes since the start.
    pub hashes: u64,
    /// Blocks that the node accepted into its active chain.
    pub blocks_found: u64,
    /// Stale blocks: accepted outside the active chain, or found for an outdated template.
    pub blocks_stale: u64,
    /// Blocks that the node rejected as invalid.
    pub blocks_refused: u64,
    /// Blocks requested by `POST /v1/mine` that are still to be mined.
    pub blocks_requested: u32,
    /// The last block found.
    pub last_block: Option<MinedBlock>,
    /// The address that is paid.
    pub payout: String,
    /// The node's base URL.
    pub node: String,
    /// False while the node does not respond.
    pub node_reachable: bool,
    /// The height that is searched for, while there is a template.
    pub height: Option<u32>,
    /// Why the last request to the node failed, while it does.
    pub last_error: Option<String>,
}

fn whole() -> u8 {
    100
}

/// A block that the miner found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MinedBlock {
    /// Its hash.
    pub hash: HashHex,
    /// Its height.
    pub height: u32,
    /// Its header's time in Unix seconds.
    pub time: u32,
    /// Its subsidy and fees.
    pub coinbase_value_sat: AmountSat,
}

/// Sets the number of threads: `PUT /v1/threads`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"threads": 1})))]
pub struct SetThreads {
    /// Threads that search, 1 to 1024.
    #[schema(minimum = 1, maximum = 1024)]
    pub threads: u16,
}

/// Sets the address that blocks pay: `PUT /v1/payout`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"address": "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"})))]
pub struct SetPayout {
    /// An address of the node's network.
    pub address: String,
}

/// Sets when to search: `PUT /v1/policy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"policy": "manual"})))]
pub struct SetPolicy {
    /// When to search.
    pub policy: MiningPolicy,
    /// The time between two blocks in milliseconds; what it was, when absent.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 86_400_000)]
    pub block_time_ms: Option<u64>,
}

/// Requests blocks: `POST /v1/mine`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"blocks": 1})))]
pub struct MineBlocks {
    /// The number of blocks, 1 to 10000.
    #[schema(minimum = 1, maximum = 10_000)]
    pub blocks: u32,
}

/// Blocks that a request has mined.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MinedBlocks {
    /// Their hashes in the order in which they were found.
    pub blocks: Vec<HashHex>,
    /// The services of `--wait-for` that did not have the last one in time; usually none.
    #[serde(default)]
    #[schema(required)]
    pub behind: Vec<BehindService>,
}

/// A service that does not have a block yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BehindService {
    /// Its base URL.
    pub url: String,
    /// Its last response, or the error.
    pub reason: String,
}
