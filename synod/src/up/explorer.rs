//! The explorer of a network, with its faucet.

use std::path::Path;
use std::sync::{Arc, OnceLock};

use anyhow::Result;
use synod_api::{AmountSat, NodeClient, Payout, WalletClient};
use synod_engine_pow::Pow;
use synod_explorer::{Console, ExplorerConfig, Listeners, Names, Operator, Retarget, WalletFaucet};
use synod_service::DataDir;
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::group::{FirstEnded, Group};
use super::network::Network;
use super::{members, node_control, sealing};
use crate::layout::FAUCET_WALLET;

/// The most that the faucet pays at once: ten coins.
const FAUCET_LIMIT_SAT: u64 = 1_000_000_000;

/// Starts the explorer, with listeners for its pages, the bare Esplora API and Electrum. It follows the node that
/// `followed` names, and shows the tips of all nodes, whose URLs and tokens these are. Its faucet pays from the wallet service with this
/// URL and token. Returns the handle for registering a Lightning node.
///
/// # Errors
/// A URL, the token or the file of labels cannot be used.
pub(super) fn start(
    (data, network, labels): (&DataDir, &Network, Option<&Path>),
    (nodes, followed): (&[(String, String)], watch::Receiver<NodeClient>),
    (wallet_url, wallet_token): &(String, String),
    (operator, payout): (&Arc<Operator>, &Payout),
    (main, esplora, electrum): (TcpListener, TcpListener, TcpListener),
    group: &mut Group,
) -> Result<Arc<OnceLock<String>>> {
    let wallets = WalletClient::new(wallet_url)?.with_token(wallet_token)?;
    let limit = AmountSat::new(FAUCET_LIMIT_SAT)?;
    let faucet = WalletFaucet::new(wallets.clone(), FAUCET_WALLET.to_owned(), limit);
    let mut config = ExplorerConfig::new(followed.borrow().root(), data.join("explorer"));
    config.failover = Some(followed);
    // A wallet that is refused while the index catches up would wait a quarter of a second before it retries.
    config.esplora_waits_for_index = true;
    config.caches_fees = false;
    config.handle = network.memory.explorer.clone();
    config.other_nodes = nodes.iter().map(|(url, _)| url.clone()).collect();
    config.faucet = Some(Arc::new(faucet));
    config.retarget = retarget(network);
    config
        .access
        .allowed_origins
        .clone_from(&network.allowed_origins);
    config.names = Arc::new(names(network, labels, payout)?);
    let with_token = |(url, token): &(String, String)| NodeClient::new(url)?.with_token(token);
    config.console = Some(Arc::new(Console {
        operator: Arc::clone(operator),
        wallets,
        nodes: nodes.iter().map(with_token).collect::<Result<_, _>>()?,
        producers: producers(network),
    }));
    let listeners = Listeners {
        main,
        esplora_root: Some(esplora),
        electrum: Some(electrum),
    };
    let (stop, lightning) = (group.stop.clone(), Arc::clone(&config.lightning));
    group.spawn(async move { Ok(synod_explorer::run(config, listeners, stop).await?) });
    Ok(lightning)
}

/// Returns a group that stops the explorer's main listener. It stops before the wallet service, which its faucet needs;
/// the wallets in turn need the Esplora listener.
pub(super) fn main_listener(network: &Network, ended: &FirstEnded) -> Group {
    let mut group = Group::new("explorer's main listener", ended);
    let (stop, explorer) = (group.stop.clone(), network.memory.explorer.clone());
    group.spawn(async move {
        stop.stopping().await;
        explorer.stop_main_listener().await;
        Ok(())
    });
    group
}

/// Reads the label file, and adds the names that the commands use for member nodes, validators and miners.
fn names(network: &Network, labels: Option<&Path>, payout: &Payout) -> Result<Names> {
    let mut names = labels.map(Names::read).transpose()?.unwrap_or_default();
    if network.spec.consensus.engine.kind().has_members {
        for index in 0..network.nodes {
            let key = members::public_key(&network.faucet_seed, index)?;
            names.add_default(&key, &node_control::node_name(index.into()));
        }
    }
    let validators = network.sealing.iter().flat_map(|it| &it.validators);
    for (number, key) in (1..).zip(validators) {
        let delegate = key.public().delegate_hash().to_string();
        names.add_default(&delegate, &sealing::validator_name(number));
    }
    for index in 0..miner_count(network) {
        let payout = super::payout::of_miner(index, payout, &network.faucet_seed)?;
        let mut addresses = match index {
            0 => super::payout::of_earlier_starts(&payout, &network.faucet_seed)?,
            _ => Vec::new(),
        };
        addresses.extend(payout.later.map(|it| it.address));
        addresses.push(payout.address);
        for address in addresses {
            names.add_default_address(&address, &miner_name(index));
        }
    }
    Ok(names)
}

/// Lists the miners or validators with their nodes: each has the node after that of the one before.
fn producers(network: &Network) -> Vec<(String, usize)> {
    let validators = network.sealing.as_ref().map_or(0, |it| it.validators.len());
    let names = (1..=validators).map(sealing::validator_name);
    let names = names.chain((0..miner_count(network)).map(miner_name));
    names.zip((0..network.nodes.into()).cycle()).collect()
}

fn miner_count(network: &Network) -> u16 {
    match network.spec.consensus.engine.kind().is_sealed() {
        true => 0,
        false => network.miners,
    }
}

/// Returns the name of a miner, counted from 0.
fn miner_name(index: u16) -> String {
    match index {
        0 => "miner".to_owned(),
        _ => format!("miner-{}", index + 1),
    }
}

fn retarget(network: &Network) -> Option<Retarget> {
    let pow: &Pow = network.spec.consensus.engine.downcast()?;
    pow.retarget.then_some(Retarget {
        interval: pow.interval,
        spacing_s: pow.spacing_s,
    })
}
