//! Those who add blocks to a network's chain: its miners, or its validators.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anyhow::Result;
use synod_api::Payout;
use synod_service::DataDir;
use tokio::net::TcpListener;

use super::args::UpArgs;
use super::group::{FirstEnded, Group};
use super::network::Network;
use super::{mining, validators};

/// What a miner and validators need to start.
pub(super) struct ProducersContext<'a> {
    pub(super) args: &'a UpArgs,
    pub(super) data: &'a DataDir,
    pub(super) network: &'a Network,
    /// URL and token of each node.
    pub(super) nodes: &'a [(String, String)],
    pub(super) explorer_url: &'a str,
    /// Whom blocks pay.
    pub(super) payout: &'a Payout,
    /// Whether there is no block yet but the first ones.
    pub(super) is_new_chain: bool,
    /// Set while nodes are parted or their connections are bad.
    pub(super) has_faults: &'a Arc<AtomicBool>,
}

/// Miners or validators that run.
pub(super) struct Producers {
    /// URL and token of each miner; none where blocks are sealed.
    pub(super) miners: Vec<(String, String)>,
    /// URL and token of each validator.
    pub(super) validators: Vec<(String, String)>,
    pub(super) group: Group,
}

/// Starts the validators of a network that has some, else its miners.
///
/// # Errors
/// A key or a data directory cannot be used.
pub(super) async fn start(
    context: &ProducersContext<'_>,
    miners: Vec<TcpListener>,
    validators: Vec<TcpListener>,
    ended: &FirstEnded,
) -> Result<Producers> {
    if context.network.spec.consensus.engine.kind().has_members {
        // The nodes themselves decide.
        return Ok(Producers {
            miners: Vec::new(),
            validators: Vec::new(),
            group: Group::new("members", ended),
        });
    }
    if let Some(sealing) = &context.network.sealing {
        let mut group = Group::new("validator", ended);
        let validators = validators::start(context, sealing, validators, &mut group).await?;
        return Ok(Producers {
            miners: Vec::new(),
            validators,
            group,
        });
    }
    let mut group = Group::new("miner", ended);
    Ok(Producers {
        miners: mining::start(context, miners, &mut group)?,
        validators: Vec::new(),
        group,
    })
}
