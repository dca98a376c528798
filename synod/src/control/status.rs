//! `synod status`: shows the services of a network, their progress and their addresses.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use clap::Args;
use serde_json::{Value, json};
use synod_api::control::NodeState;
use synod_api::endpoints::{AllEndpoints, NodeEndpoint};
use synod_api::miner::MinerStatus;
use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{ValidatorDetails, ValidatorsQuery};
use synod_api::sync::SyncRequest;
use synod_api::validator::ValidatorStatus;
use synod_api::{ClientError, ExplorerClient, LightningClient, MinerClient, ValidatorClient};

use super::network::{NamedNode, RunningNetwork, Services};
use super::{NetworkArgs, quorum};
use crate::data_dir::directory_watch::MOVED;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod status`.
#[derive(Args)]
pub struct StatusArgs {
    #[command(flatten)]
    network: NetworkArgs,
}

/// The status of a service, as JSON and as text.
struct Row {
    name: String,
    url: String,
    /// The JSON fields and a summary; or why it does not respond.
    state: Result<(Value, String), ClientError>,
}

/// Queries the status of all services.
///
/// # Errors
/// No network runs, or a service does not respond; the others are shown all the same.
pub async fn run(args: &StatusArgs) -> Result<CommandOutput, Failure> {
    match look(&args.network).await? {
        (output, None) => Ok(output),
        (output, Some(failure)) => {
            let cause = moved(&args.network).await.unwrap_or(failure);
            Err(cause.with_output(output))
        }
    }
}

/// Asks the network's process whether its directory was moved, after which its wallets fail.
async fn moved(network: &NetworkArgs) -> Option<Failure> {
    let network = RunningNetwork::find(network).await.ok()?;
    let error = network.services.control().ok()?.status().await.err()?;
    (error.code() == Some(MOVED)).then(|| Failure::of_request("a service has failed", &error))
}

/// Queries the status of all services; an unresponsive one is reported in the output.
///
/// # Errors
/// No network runs.
pub(crate) async fn show(network: &NetworkArgs) -> Result<CommandOutput, Failure> {
    Ok(look(network).await?.0)
}

async fn look(network: &NetworkArgs) -> Result<(CommandOutput, Option<Failure>), Failure> {
    let network = RunningNetwork::find(network).await?;
    let services = &network.services;
    let rows = rows(services).await;
    let silent: Vec<&str> = rows
        .iter()
        .filter(|row| row.state.is_err())
        .map(|row| row.name.as_str())
        .collect();
    let failure = (!silent.is_empty()).then(|| {
        let message = format!("no response from {}", silent.join(", "));
        Failure::new(Exit::Unreachable, "unreachable", message)
    });
    let warning = match services.first_node() {
        Ok(_) => quorum::warning(services).await,
        Err(failure) => Some(failure.to_string()),
    };
    let output = to_output(services, network.process.process_id(), &rows);
    Ok((output.warn(warning), failure))
}

async fn rows(network: &Services) -> Vec<Row> {
    let mut rows = Vec::new();
    for node in &network.all_nodes {
        rows.push(Row {
            name: node.name.clone(),
            url: node.client.root().to_owned(),
            state: node_state(node, network.is_partitioned()).await,
        });
    }
    let ends = &network.endpoints;
    let first = ends.miner.iter().map(|it| ("miner", &it.url));
    let others = ends.other_miners.iter().map(|it| (&*it.name, &it.url));
    for (name, url) in first.chain(others) {
        rows.push(Row {
            name: name.to_owned(),
            url: url.clone(),
            state: miner_state(url).await,
        });
    }
    let listed = match ends.validators.is_empty() {
        true => Vec::new(),
        false => listed_validators(&network.explorer).await,
    };
    for validator in &ends.validators {
        rows.push(Row {
            name: validator.name.clone(),
            url: validator.url.clone(),
            state: validator_state(validator, &listed).await,
        });
    }
    rows.push(Row {
        name: "explorer".to_owned(),
        url: ends.explorer.url.clone(),
        state: explorer_state(&network.explorer).await,
    });
    for node in &ends.lightning {
        rows.push(Row {
            name: node.name.clone(),
            url: node.url.clone(),
            state: lightning_state(&node.url).await,
        });
    }
    rows.push(Row {
        name: "wallet".to_owned(),
        url: ends.wallet.url.clone(),
        state: readiness(&ends.wallet.url).await,
    });
    rows
}

async fn node_state(node: &NamedNode, shows_side: bool) -> Result<(Value, String), ClientError> {
    let (state, side) = (node.state, node.side);
    if state == NodeState::Stopped {
        return Ok((json!({"state": state}), "stopped".to_owned()));
    }
    let (node, chain) = (&node.client, node.client.chain().await?);
    let connected = chain.peer_count;
    let mempool = node.mempool().await?;
    let mut text = format!(
        "height {}, peers: {connected}, mempool: {}",
        chain.height, mempool.transactions
    );
    if let Some(last) = chain.finalized {
        // Writing to a string does not fail.
        let _ = write!(text, ", final up to {}", last.height);
    }
    if shows_side {
        let _ = write!(text, ", side {}", side + 1);
    }
    if state == NodeState::Paused {
        text.push_str(", paused");
    }
    let data = json!({
        "state": state,
        "side": side,
        "height": chain.height,
        "best_block_hash": chain.best_block_hash,
        "finalized_height": chain.finalized.map(|it| it.height),
        "peers": connected,
        "mempool": mempool.transactions,
        "mempool_vsize": mempool.vsize,
        "initial_sync": chain.initial_sync,
        "warnings": chain.needs_trust.into_iter().chain(chain.warnings).collect::<Vec<_>>(),
    });
    Ok((data, text))
}

async fn miner_state(url: &str) -> Result<(Value, String), ClientError> {
    let MinerStatus {
        policy,
        block_time_ms,
        running,
        blocks_found,
        blocks_stale,
        hash_rate,
        last_error,
        node_reachable,
        ..
    } = MinerClient::new(url)?.status().await?;
    let state = match (running, node_reachable) {
        (false, _) => "stopped",
        (true, false) => "without a node",
        (true, true) => "running",
    };
    let data = json!({
        "policy": policy,
        "block_time_ms": block_time_ms,
        "running": running,
        "blocks_found": blocks_found,
        "blocks_stale": blocks_stale,
        "hash_rate": hash_rate,
        "last_error": last_error,
    });
    // The name of the policy is its JSON.
    let policy = data["policy"].as_str().unwrap_or_default();
    let text = format!("{state}, policy {policy}, blocks found: {blocks_found}");
    Ok((data, text))
}

/// Reads the validators with their totals on the chain; none if the explorer does not respond.
async fn listed_validators(explorer: &ExplorerClient) -> Vec<ValidatorDetails> {
    let query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    let page = explorer.validators(&query).await;
    page.map(|it| it.validators).unwrap_or_default()
}

/// The blocks and missed slots are those of the chain: a service counts only from its start, and not while it is paused.
async fn validator_state(
    validator: &NodeEndpoint,
    listed: &[ValidatorDetails],
) -> Result<(Value, String), ClientError> {
    let report = ValidatorClient::new(&validator.url)?.status().await?;
    let ValidatorStatus {
        phase,
        keys,
        voted,
        last_error,
        state,
        ..
    } = report;
    let (sealed, missed) = listed
        .iter()
        .filter(|it| {
            keys.iter()
                .any(|key| key.delegate == it.delegate.to_string())
        })
        .filter_map(|it| it.history.as_ref())
        .map(|it| (it.blocks, it.missed_slots))
        .reduce(|sum, it| (sum.0 + it.0, sum.1 + it.1))
        .unzip();
    let data = json!({"phase": phase, "state": state, "sealed": sealed, "voted": voted, "missed": missed, "last_error": last_error});
    let text = match sealed.zip(missed) {
        Some((sealed, missed)) => format!("{state}, blocks sealed: {sealed}, missed: {missed}"),
        None => state,
    };
    Ok((data, text))
}

async fn explorer_state(explorer: &ExplorerClient) -> Result<(Value, String), ClientError> {
    let tip = explorer.sync(&SyncRequest::default()).await?.tip;
    let data = json!({"height": tip.height, "best_block_hash": tip.hash});
    Ok((data, format!("height {}", tip.height)))
}

async fn lightning_state(url: &str) -> Result<(Value, String), ClientError> {
    let node = match LightningClient::new(url)?.node().await {
        // It is a process of its own, whose port closes with it. The shared port reports that as a bad gateway.
        Err(error) if matches!(error, ClientError::Connect(_)) || error.status() == Some(502) => {
            return Ok((json!({"state": NodeState::Stopped}), "stopped".to_owned()));
        }
        node => node?,
    };
    let (height, usable) = (node.height, node.usable_channels);
    let data = json!({"height": height, "usable_channels": usable, "peers": node.connected_peers});
    Ok((data, format!("height {height}, usable channels: {usable}")))
}

async fn readiness(url: &str) -> Result<(Value, String), ClientError> {
    // Every service handles this request in the same way.
    ExplorerClient::new(url)?.ready().await?;
    Ok((json!({"ready": true}), "ready".to_owned()))
}

fn to_output(network: &Services, process: Option<i32>, rows: &[Row]) -> CommandOutput {
    let (ends, place) = (&network.endpoints, &network.place);
    let mut text = format!("{} (engine {}) {place}", ends.network, ends.engine);
    if let Some(id) = process {
        let _ = write!(text, ", process {id}");
    }
    text.push('\n');
    let names = rows.iter().map(|row| row.name.len()).max().unwrap_or(0);
    let urls = rows.iter().map(|row| row.url.len()).max().unwrap_or(0);
    let mut services = Vec::new();
    for Row { name, url, state } in rows {
        let (mut members, summary) = match state {
            Ok((members, summary)) => (members.clone(), summary.clone()),
            Err(error) => (
                json!({"error": error.to_string()}),
                format!("no response: {error}"),
            ),
        };
        let _ = write!(text, "\n  {name:<names$}  {url:<urls$}  {summary}");
        for warning in members["warnings"].as_array().into_iter().flatten() {
            let warning = warning.as_str().unwrap_or_default();
            let _ = write!(text, "\n  {:names$}  warning: {warning}", "");
        }
        members["name"] = json!(name);
        members["url"] = json!(url);
        members["summary"] = json!(summary);
        services.push(members);
    }
    let data = json!({
        "data": place.directory().ok(),
        "process": process,
        "network": ends.network,
        "engine": ends.engine,
        "chain_id": ends.chain_id,
        "services": services,
    });
    CommandOutput::new(data, text).on_terminal(|text| {
        // All engines without mining share one preset, whose name says nothing.
        let mut text = text.replacen(
            &format!("sealed (engine {})", ends.engine),
            &format!("{} network", ends.engine),
            1,
        );
        let _ = write!(
            text,
            "\n  {:<names$}  {:<urls$}  the Esplora API at the root",
            "esplora", ends.explorer.esplora_root
        );
        for (name, url, what) in interface_rows(&network.all_endpoints()) {
            let _ = write!(text, "\n  {name:<names$}  {url:<urls$}  {what}");
        }
        format!("{text}\n\nchain id {}", ends.chain_id)
    })
}

/// Returns the name, URL and purpose of each interface that has no status of its own.
fn interface_rows(all: &AllEndpoints) -> Vec<(String, String, &'static str)> {
    let (endpoints, compat) = (&all.services, &all.compat);
    let rpc = compat
        .rpc
        .iter()
        .map(|it| ("rpc", &it.url, "Bitcoin Core's JSON-RPC, with a password"));
    let zmq = BTreeSet::from_iter(compat.zmq.values()).into_iter();
    let zmq = zmq.map(|url| ("zmq", url, "Bitcoin Core's notifications"));
    let electrum = compat
        .electrum
        .iter()
        .map(|url| ("electrum", url, "the Electrum protocol"));
    let rows = rpc.chain(zmq).chain(electrum);
    let mut rows =
        Vec::from_iter(rows.map(|(name, url, what)| (name.to_owned(), url.clone(), what)));
    if let Some(url) = &endpoints.nigiri {
        let what = "for scripts of Nigiri's: /faucet, /tx";
        rows.push(("nigiri".to_owned(), url.clone(), what));
    }
    if let Some(url) = &compat.shared_url {
        let what = "all HTTP services, for other machines";
        rows.push(("shared".to_owned(), url.clone(), what));
    }
    if let Some(control) = &endpoints.control {
        rows.push((
            "control".to_owned(),
            control.url.clone(),
            "REST with a token, /docs",
        ));
    }
    rows
}
