//! Who makes the blocks of a request: the miner, a node in its place, or validators and members.

use std::path::PathBuf;

use synod_api::miner::MiningPolicy;
use synod_api::{ClientError, HashHex, MinerClient, NodeClient, Payout};
use synod_miner::MinerHandle;

use super::Job;
use crate::control::network::Services;
use crate::control::{obstacle, produce};
use crate::defaults::HARDEST_BITS;
use crate::failure::{Exit, Failure};

/// From this many blocks without work on, the node mines them even beside a miner that is not idle.
const BULK_BLOCKS: u32 = 10;
/// The interval from which a miner counts as idle, in milliseconds.
const IDLE_INTERVAL_MS: u64 = 3_600_000;

/// Who mines the blocks.
pub(super) enum Source {
    /// The miner, with its configured payout address.
    Miner(MinerClient),
    /// A node, with the payout and the miner whose status counts the blocks.
    Node(NodeClient, Payout, Option<MinerHandle>),
    /// The validators or members of these nodes, in the network of this data directory.
    Signers(PathBuf, Vec<NodeClient>),
}

impl Source {
    pub(super) async fn of(network: &mut Services, job: &Job<'_>) -> Result<Self, Failure> {
        let (args, miner) = (job.request, job.miner);
        let named = args
            .node
            .as_deref()
            .map(|it| network.select_node(it))
            .transpose()?;
        network.first_node()?;
        let Some(client) = network.miner.clone() else {
            if args.to.is_some() {
                let message = "signed blocks pay the address of their validator or member";
                return Err(Failure::new(Exit::Refused, "not-mined", message)
                    .hint("leave --to out, or use `synod faucet`"));
            }
            if !network.has_members() {
                network.check_shared_clock("not-mined").await?;
                obstacle::check_validators(network)?;
            }
            return Ok(Self::Signers(
                network.place.directory()?.to_owned(),
                network.clients(),
            ));
        };
        // The miner would wait for unreachable nodes.
        let is_whole = network.nodes.len() == network.all_nodes.len();
        let is_miners_node = network.nodes[0].name == network.all_nodes[0].name;
        let is_plain = named.is_none() && args.to.is_none() && is_whole && is_miners_node;
        if is_plain && !can_replace_miner(network, miner, args.blocks).await {
            return Ok(Self::Miner(client));
        }
        let payout = args.to.as_deref().map(Payout::to);
        let payout = payout.or_else(|| miner.payout()).ok_or_else(|| {
            let message = "no block was mined: the miner is starting or stopping";
            Failure::new(Exit::NotFound, "not-running", message)
        })?;
        let node = match named {
            Some(node) => node,
            None => network.first_node()?.clone(),
        };
        // On regtest, the miner's status leaves out bulk blocks.
        let is_counted = args.blocks < BULK_BLOCKS || network.endpoints.network != "regtest";
        let credited = (is_plain && is_counted).then(|| miner.clone());
        Ok(Self::Node(node, payout, credited))
    }

    /// Makes at least one block, and at most `blocks`; returns their hashes.
    pub(super) async fn mine(&self, blocks: u32) -> Result<Vec<HashHex>, Failure> {
        let mined = match self {
            Self::Miner(miner) => miner.mine(blocks).await.map(|it| it.blocks),
            Self::Node(node, payout, _) => mine_on_node(node, payout, blocks).await,
            Self::Signers(data, nodes) => return produce::blocks(data, nodes, blocks).await,
        };
        mined.map_err(|error| Failure::of_request("no block was mined", &error))
    }
}

/// Mines blocks, and stops before the height at which the payout address changes.
async fn mine_on_node(
    node: &NodeClient,
    payout: &Payout,
    mut blocks: u32,
) -> Result<Vec<HashHex>, ClientError> {
    let mut address = payout.address.as_str();
    if let Some(later) = &payout.later {
        let next = node.chain().await?.height.saturating_add(1);
        address = payout.at(next);
        if next < later.height {
            blocks = blocks.min(later.height - next);
        }
    }
    Ok(node.dev_mine(blocks, address).await?.blocks)
}

/// Returns whether the first node can mine in the miner's place, which takes fewer requests: the blocks cost no work,
/// and the miner is not stopped.
async fn can_replace_miner(network: &Services, miner: &MinerHandle, blocks: u32) -> bool {
    let Some(status) = miner.status().filter(|it| it.running) else {
        return false;
    };
    // A miner that mines by itself could compete for the same height.
    let is_idle = match status.policy {
        MiningPolicy::Manual => true,
        MiningPolicy::Interval => status.block_time_ms >= IDLE_INTERVAL_MS,
        _ => false,
    };
    (is_idle || blocks >= BULK_BLOCKS) && has_free_blocks(network).await
}

/// Returns whether the network's blocks cost next to no work, however many are mined.
pub(super) async fn has_free_blocks(network: &Services) -> bool {
    if network.endpoints.network == "regtest" {
        return true;
    }
    let Ok(node) = network.first_node() else {
        return false;
    };
    let parameters = node.chain_parameters().await.unwrap_or_default();
    parameters.hardest_bits == Some(HARDEST_BITS.0.into())
}
