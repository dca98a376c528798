//! The block producers of a network: its miners, or its validators.

use anyhow::Result;
use synod_api::endpoints::TokenEndpoint;
use tokio::net::TcpListener;

use super::group::{FirstEnded, Group};
use super::producers_context::ProducersContext;
use super::{mining, validators};

/// Miners or validators that run.
pub(super) struct Producers {
    /// URL and token of each miner; none where blocks are sealed.
    pub(super) miners: Vec<TokenEndpoint>,
    /// URL and token of each validator.
    pub(super) validators: Vec<TokenEndpoint>,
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
        miners: mining::start(context, miners, &mut group).await?,
        validators: Vec::new(),
        group,
    })
}
