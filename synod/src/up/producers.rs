//! The block producers of a network: its miners, or its validators.

pub(super) mod context;
pub(super) mod miners;
pub(super) mod mining;
pub(super) mod payout;
pub(super) mod validators;

use anyhow::Result;
use synod_api::endpoints::TokenEndpoint;
use tokio::net::TcpListener;

use self::context::ProducersContext;
use super::network::Network;
use super::services::group::Group;

/// Miners or validators that run.
#[derive(Default)]
pub(super) struct Producers {
    /// URL and token of each miner; none where blocks are sealed.
    pub(super) miners: Vec<TokenEndpoint>,
    /// URL and token of each validator.
    pub(super) validators: Vec<TokenEndpoint>,
}

/// Returns what the producers of a network are called in errors.
pub(super) fn name(network: &Network) -> &'static str {
    match network.sealing {
        Some(_) => "validator",
        None => "miner",
    }
}

/// Starts the validators of a network that has some, else its miners.
///
/// # Errors
/// A key or a data directory cannot be used.
pub(super) async fn start(
    context: &ProducersContext<'_>,
    miners: Vec<TcpListener>,
    validators: Vec<TcpListener>,
    group: &mut Group,
) -> Result<Producers> {
    let mut producers = Producers::default();
    if context.network.spec.consensus.engine.kind().has_members {
        // The nodes themselves decide.
        return Ok(producers);
    }
    if let Some(sealing) = &context.network.sealing {
        producers.validators = validators::start(context, sealing, validators, group).await?;
    } else {
        producers.miners = mining::start(context, miners, group).await?;
    }
    Ok(producers)
}
