//! Control of a whole network: `/control/v1` of `synod up`.

mod checks;
mod faults;
mod lease;
mod steps;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::checks::{
    ClientVerdict, ClientsReport, RunScenario, ScenarioReport, ScenarioStep, StepReport,
};
pub use self::faults::{FaultEffect, FaultyService, MAX_FAULT_DELAY_MS, ServiceFault};
pub use self::lease::{LeaseRequest, NetworkLease};
pub use self::steps::{
    AdvanceTime, DEFAULT_FILL_SAT_PER_VB, DoubleSpend, DoubleSpendReport, DoubleSpent,
    DroppedTransactions, FeeLevel, FillMempool, FilledMempool, MAX_FILL_BLOCKS,
    MAX_STEP_SAT_PER_VB, StopNetwork,
};
use crate::{AmountSat, HashHex};

/// The maximum latency of a node's connections: with more, requests between two such nodes would time out.
pub const MAX_LINK_DELAY_MS: u32 = 2000;
/// The most characters of a snapshot's name.
pub const MAX_SNAPSHOT_NAME: usize = 64;
/// The maximum rate of a load test, in payments per second.
pub const MAX_LOAD_TPS: u32 = 20_000;
/// The maximum number of payments in a load test; the faucet funds all their fees at once.
pub const MAX_LOAD_PAYMENTS: u64 = 3_000_000;

/// The services of a network: `GET /control/v1/status`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkStatus {
    /// The network's name.
    pub network: String,
    /// Its engine, such as `pow`.
    pub engine: String,
    /// Its chain id.
    pub chain_id: HashHex,
    /// All services; nodes first.
    pub services: Vec<ServiceStatus>,
}

/// A service of a network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServiceStatus {
    /// Its name within its network.
    pub name: String,
    /// Its base URL.
    pub url: String,
    /// The height of its chain, where it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// The tip of its chain, where it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub best_block_hash: Option<HashHex>,
    /// Why it does not respond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The run state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum NodeState {
    /// It is running.
    Running,
    /// It is frozen: it accepts no blocks or payments, and still serves its last state.
    Paused,
    /// It is stopped; its files and its port are kept.
    Stopped,
}

/// A node of the network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkNode {
    /// Its name, such as `node-1`.
    pub name: String,
    /// Its base URL.
    pub url: String,
    /// Its run state.
    pub state: NodeState,
    /// The side of a partition that it is on; nodes of the same side reach each other.
    pub side: u32,
    /// The latency added to its connections with other nodes, in milliseconds in each direction.
    #[serde(default)]
    pub delay_ms: u32,
    /// The percentage of its peer messages that are lost; each loss also drops the connection.
    #[serde(default)]
    pub drop_percent: u32,
}

/// The nodes of the network: `GET /control/v1/nodes`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkNodes {
    /// All nodes, by their numbers.
    pub nodes: Vec<NetworkNode>,
}

/// Sets a node's run state: `PUT /control/v1/nodes/{name}/state`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"state": "running"})))]
pub struct SetNodeState {
    /// The new state.
    pub state: NodeState,
    /// With `stopped`: aborts open requests instead of completing them.
    #[serde(default)]
    pub at_once: bool,
}

/// Sets a node's latency and message loss: `PUT /control/v1/nodes/{name}/link`. Omitted fields are unchanged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"delay_ms": 50})))]
pub struct SetNodeLink {
    /// The added latency in milliseconds, in each direction; 2000 at most.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 2000)]
    pub delay_ms: Option<u32>,
    /// The percentage of messages that are lost; each loss also drops the connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 100)]
    pub drop_percent: Option<u32>,
}

/// The node that the explorer follows: `GET` and `PUT /control/v1/explorer/node`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"node": "node-1"})))]
#[non_exhaustive]
pub struct FollowedNode {
    /// The node's name. While it is stopped or paused, the explorer follows the first running node.
    pub node: String,
}

impl FollowedNode {
    /// Names a node.
    #[must_use]
    pub fn new(node: impl Into<String>) -> Self {
        Self { node: node.into() }
    }
}

/// A network partition: `PUT /control/v1/partition`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"sides": [["node-1"], ["node-2"]]})))]
pub struct Partition {
    /// The names of the nodes of each side; nodes that are not named are a side of their own.
    pub sides: Vec<Vec<String>>,
}

/// Blocks to mine: `POST /control/v1/mine`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"blocks": 1})))]
pub struct MineNetworkBlocks {
    /// The number of blocks, up to 10,000.
    #[serde(default = "one")]
    pub blocks: u32,
    /// The payout address; by default the miner's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// The node that mines, such as one behind a partition; its side has the blocks in the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

fn one() -> u32 {
    1
}

/// Mined blocks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkBlocks {
    /// Their hashes, the lowest first.
    pub blocks: Vec<HashHex>,
}

/// A payment by the faucet: `POST /control/v1/faucet`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"address": "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "amount_sat": 100_000})))]
pub struct FaucetPayment {
    /// The recipient's address.
    pub address: String,
    /// The amount in satoshis. It may also be named `amount`, as in the explorer's faucet.
    #[serde(alias = "amount")]
    pub amount_sat: AmountSat,
}

/// A payment that the faucet made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FaucetPaid {
    /// The transaction's id.
    pub txid: HashHex,
    /// The recipient's address.
    pub address: String,
    /// The amount in satoshis.
    pub amount_sat: AmountSat,
}

/// What to wait for: `POST /control/v1/wait`. With neither of `height`, `txid` and `final` until all nodes and the
/// explorer have the same tip.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"height": 1})))]
pub struct WaitFor {
    /// A chain of at least this height.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// Confirmations of this transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub txid: Option<HashHex>,
    /// How many confirmations, 1 by default; with 0 until it is in all mempools.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmations: Option<u32>,
    /// Waits until the current tip is final.
    #[serde(default, rename = "final")]
    pub is_final: bool,
    /// The timeout in milliseconds, ten minutes by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
}

/// The result of a wait.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Reached {
    /// The height of the block; none while a transaction is unconfirmed.
    pub height: Option<u32>,
    /// The hash of the tip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash: Option<HashHex>,
    /// The transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub txid: Option<HashHex>,
    /// Its confirmations on the node that has the fewest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmations: Option<u32>,
    /// The block that it is in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub block_hash: Option<HashHex>,
}

/// A competing branch to make: `POST /control/v1/reorg`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"depth": 1})))]
pub struct ReplaceBlocks {
    /// How many of the last blocks are replaced, 1 to 100.
    pub depth: u32,
    /// Payments to exclude from the new blocks; they return to the mempool.
    #[serde(default)]
    pub drop: Vec<HashHex>,
    /// Whether the new blocks leave out all payments of the replaced ones.
    #[serde(default)]
    pub keep_mempool: bool,
}

/// The result of a reorganization.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReplacedBlocks {
    /// The height of the fork point.
    pub fork_height: u32,
    /// The blocks that are no longer on the active chain, the lowest first.
    pub replaced: Vec<HashHex>,
    /// The blocks that are now on the active chain.
    pub blocks: Vec<HashHex>,
    /// Payments that are unconfirmed again.
    pub unconfirmed: Vec<HashHex>,
}

/// The time of a network: `PUT /control/v1/time`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"unix": null})))]
pub struct SetNetworkTime {
    /// The time at which the clock is stopped, in Unix seconds; null lets it run with the machine's.
    pub unix: Option<u32>,
}

/// The time of a network: `GET /control/v1/time`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkTime {
    /// Unix seconds.
    pub unix: u32,
    /// The same as a date and a time.
    pub utc: String,
    /// Whether the clock is stopped.
    pub is_fixed: bool,
}

/// The name of a new snapshot: `POST /control/v1/snapshots`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"name": "before-the-sale"})))]
pub struct SaveSnapshot {
    /// Letters, digits, `-`, `_` and `.`; at most 64.
    pub name: String,
}

/// A snapshot of the whole network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkSnapshot {
    /// Its name.
    pub name: String,
    /// When it was saved, in Unix seconds.
    pub saved: u64,
    /// The height of the chain.
    pub height: u32,
    /// The tip of the chain.
    pub best_block_hash: HashHex,
}

/// The snapshots of a network: `GET /control/v1/snapshots`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkSnapshots {
    /// All snapshots, the oldest first.
    pub snapshots: Vec<NetworkSnapshot>,
}

/// The log of a network that runs in the background: `GET /control/v1/logs`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkLog {
    /// The newest lines, the oldest of them first.
    pub lines: Vec<LogLine>,
}

/// A line of the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LogLine {
    /// The service, such as `miner`; null for lines that no service wrote.
    pub service: Option<String>,
    /// The message, with its timestamp.
    pub event: String,
}

/// Payments to send at a steady rate: `POST /control/v1/load`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"tps": 10, "duration_ms": 1000})))]
pub struct SendLoad {
    /// Payments per second, over all nodes.
    #[schema(minimum = 1, maximum = 20_000)]
    pub tps: u32,
    /// The duration in milliseconds; at most three million payments in total.
    #[schema(minimum = 1)]
    pub duration_ms: u64,
    /// The fee rate of the payments in sat/vB; about 2 by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 900)]
    pub sat_per_vb: Option<f64>,
}

/// The result of a load test.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LoadReport {
    /// How many were requested.
    pub wanted: u64,
    /// The number that the nodes accepted. Accepted and rejected payments add up to less than `wanted` if time ran out.
    pub accepted: u64,
    /// The number of rejected payments, by reject code.
    pub refused: BTreeMap<String, u64>,
    /// The seconds from the first payment to the end.
    pub seconds: f64,
    /// Accepted payments a second.
    pub per_second: f64,
    /// The median latency of the accepted ones, in milliseconds.
    pub p50_ms: f64,
    /// The 99th percentile of that latency.
    pub p99_ms: f64,
    /// The blocks produced during the test.
    pub blocks: u32,
    /// The transactions that wait in the first node's mempool at the end.
    pub unconfirmed: u64,
}
