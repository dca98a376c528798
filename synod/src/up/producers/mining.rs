//! Starts the miners of a network.

use std::path::Path;

use anyhow::{Context as _, Result};
use synod_api::endpoints::TokenEndpoint;
use synod_miner::config::SAVED_SETTINGS_FILE;
use synod_miner::{MinerConfig, MinerHandle, MiningSettings, forget_saved_settings};
use synod_service::Token;
use tokio::net::TcpListener;

use super::context::ProducersContext;
use super::miners::{THREADS, cpu_share};
use crate::data_dir::layout::{FIRST_MINER, OTHER_MINERS};
use crate::data_dir::token;
use crate::up::network::memory::Start;
use crate::up::ports::listeners::url;
use crate::up::services::group::Group;

/// Starts a miner for each listener, each at the next node; returns their URLs and tokens.
///
/// # Errors
/// A data directory cannot be used.
pub(in crate::up) async fn start(
    context: &ProducersContext<'_>,
    listeners: Vec<TcpListener>,
    group: &mut Group,
) -> Result<Vec<TokenEndpoint>> {
    let mut endpoints = Vec::new();
    for (index, listener) in (0_u16..).zip(listeners) {
        let folder = match index {
            0 => context.data.join(FIRST_MINER),
            _ => context.data.join(format!("{OTHER_MINERS}/{}", index + 1)),
        };
        let token = token::of_service(context.data.path(), &folder.join("token"))?;
        endpoints.push(TokenEndpoint {
            url: url(&listener)?,
            token: token.reveal().to_owned(),
        });
        let config = config(context, index, &folder, token).await?;
        let stop = group.stop.clone();
        group.spawn(async move { Ok(synod_miner::run(config, listener, stop).await?) });
    }
    Ok(endpoints)
}

/// Sets up a miner, counted from 0. Requests for blocks complete when all nodes and the explorer have them.
async fn config(
    context: &ProducersContext<'_>,
    index: u16,
    data: &Path,
    token: Token,
) -> Result<MinerConfig> {
    let args = context.args;
    let own = usize::from(index).checked_rem(context.nodes.len());
    let own = own.context("a miner needs a node")?;
    // Its own node too: after a failover that is one of the others.
    let mut awaited: Vec<String> = context
        .nodes
        .iter()
        .map(|service| service.url.clone())
        .collect();
    awaited.push(context.explorer_url.to_owned());
    let saved_settings = data.join(SAVED_SETTINGS_FILE);
    let memory = &context.network.memory;
    // The restart for a snapshot keeps what was set over REST.
    let given = match memory.start {
        Start::First => args.given_mining.clone(),
        Start::AfterSave | Start::AfterRevert => MiningSettings::default(),
    };
    // Otherwise what was once set over REST would override these options again at the next start.
    forget_saved_settings(&saved_settings, &given)?;
    Ok(MinerConfig {
        given,
        handle: match index {
            0 => memory.first_miner.clone(),
            _ => MinerHandle::default(),
        },
        resumes: memory.saved.miners.get(usize::from(index)).cloned(),
        idempotency_keys: memory.idempotency_keys(data),
        defaults: args.mining_settings().or(MiningSettings {
            threads: Some(THREADS),
            payout: Some(super::payout::of_miner(
                index,
                context.payout,
                &context.network.faucet_seed,
            )?),
            ..MiningSettings::default()
        }),
        saved_settings: Some(saved_settings),
        cpu_share: cpu_share(args.full_speed),
        // A fixed time implies reproducible blocks.
        only_extra_nonce: synod_node::clock::is_fixed().then_some(index.into()),
        wait_for: awaited,
        http: args.http_settings(),
        pool: Some(context.node_control.node_for(own).await),
        ..MinerConfig::new(&context.nodes[own].url, "", token)
    })
}
