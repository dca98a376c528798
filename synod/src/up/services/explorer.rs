//! The explorer of a network, with its faucet.

use std::sync::{Arc, OnceLock};

use anyhow::Result;
use synod_api::endpoints::{CompatEndpoints, TokenEndpoint};
use synod_api::{AmountSat, KeyHashHex, MinerClient, Payout, ValidatorClient, WalletClient};
use synod_explorer::{
    Console, ExplorerConfig, Listeners, Names, Operator, Producer, ProducerClient, Retarget,
    WalletFaucet,
};
use synod_service::DataDir;
use synod_service::upstreams::Nodes;
use synod_wallet_service::Wallets;

use super::group::Group;
use crate::data_dir::layout::EXPLORER;
use crate::data_dir::{clock, instance, token};
use crate::defaults::FAUCET_WALLET;
use crate::up::network::{Network, members, sealing};
use crate::up::nodes::node_control;
use crate::up::options::args::UpArgs;
use crate::up::ports::listeners::{self, url};
use crate::up::producers::payout;

/// The most that the faucet pays at once: ten coins.
const FAUCET_LIMIT_SAT: u64 = 1_000_000_000;

/// What the explorer shows and uses of its network.
pub(in crate::up) struct ExplorerContext<'a> {
    pub(in crate::up) data: &'a DataDir,
    pub(in crate::up) network: &'a Network,
    pub(in crate::up) names: &'a Arc<Names>,

    /// The wallet service that the faucet pays from.
    pub(in crate::up) wallet: &'a TokenEndpoint,
}

/// Starts the explorer, which follows the node that `followed` names. Returns the handle for registering a Lightning node.
///
/// # Errors
/// A URL or the token cannot be used.
pub(in crate::up) fn start(
    context: &ExplorerContext<'_>,
    followed: Nodes,
    console: Console,
    listeners: Listeners,
    group: &mut Group,
) -> Result<Arc<OnceLock<String>>> {
    let &ExplorerContext {
        data,
        network,
        names,
        wallet,
    } = context;
    let wallets = WalletClient::new(&wallet.url)?.with_token(&wallet.token)?;
    let limit = AmountSat::new(FAUCET_LIMIT_SAT)?;
    let faucet = WalletFaucet::new(wallets, FAUCET_WALLET.to_owned(), limit);
    let mut config = ExplorerConfig::new(followed.current().root(), data.join(EXPLORER));
    config.pool = Some(followed);
    // A wallet that is refused while the index catches up would wait a quarter of a second before it retries.
    config.esplora_waits_for_index = true;
    config.caches_fees = false;
    config.has_small_pages = true;
    config.process_clock = Some(clock::reading);
    config.handle = network.memory.explorer.clone();
    config.faults = network.memory.faults.clone().map(|it| it.explorer);

    config.faucet = Some(Arc::new(faucet));
    config.instance = Some(instance::load(data.path())?);
    config.retarget = retarget(network);
    config.access = network.http.access(config.access);
    token::of_service(data.path(), &config.data.join(synod_explorer::TOKEN_FILE))?;
    if network.is_shared {
        config.token = Some(token::of_network(data.path())?);
    }
    config.names = Arc::clone(names);
    config.console = Some(Arc::new(console));
    let (stop, lightning) = (group.stop.clone(), Arc::clone(&config.lightning));
    group.spawn(async move { Ok(synod_explorer::run(config, listeners, stop).await?) });
    Ok(lightning)
}

/// Makes the explorer's main listener stop with `group`. It stops before the wallet service, which its faucet needs;
/// the wallets in turn need the Esplora listener.
pub(in crate::up) fn stop_main_listener_with(network: &Network, group: &mut Group) {
    let (stop, explorer) = (group.stop.clone(), network.memory.explorer.clone());
    group.spawn(async move {
        stop.stopping().await;
        explorer.stop_main_listener().await;
        Ok(())
    });
}

/// Reads the label file, and adds the names that the commands use for member nodes, validators, miners and wallets.
pub(in crate::up) async fn names(
    args: &UpArgs,
    network: &Network,
    payout: &Payout,
    wallets: &Wallets,
) -> Result<Names> {
    let mut names = args
        .labels
        .as_deref()
        .map(Names::read)
        .transpose()?
        .unwrap_or_default();
    if args.name_wallets {
        for (name, _) in &args.wallet {
            let wallet = wallets.find(name).await?;
            let descriptors = wallet.hot().descriptors();
            names.add_user_wallet(name, &[descriptors.external(), descriptors.internal()])?;
            if network.spec.consensus.engine.settings().stake().is_some() {
                let owner = KeyHashHex::from_bytes(descriptors.stake_owner()?.hash());
                names.add_stake_owner(&owner.to_string(), name);
            }
        }
    }
    if network.spec.consensus.engine.kind().has_members {
        for index in 0..network.nodes {
            let key = members::public_key(&network.faucet_seed, index)?;
            names.add_default(&key, &node_control::node_name(index.into()));
        }
    }
    let validators = network.sealing.iter().flat_map(|it| &it.validators);
    for (number, key) in (1..).zip(validators) {
        let delegate = key.public().delegate_hash().to_string();
        names.add_founder(&delegate, &sealing::validator_name(number));
    }
    for index in 0..miner_count(network) {
        let payout = payout::of_miner(index, payout, &network.faucet_seed)?;
        let mut addresses = match index {
            0 => payout::of_earlier_starts(&payout, &network.faucet_seed)?,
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

/// Names the member key of a node that is about to be added.
///
/// # Errors
/// The seed makes no key.
pub(in crate::up) fn name_next_node(network: &Network) -> Result<()> {
    if network.spec.consensus.engine.kind().has_members {
        let key = members::public_key(&network.faucet_seed, network.nodes)?;
        let name = node_control::node_name(network.nodes.into());
        network.memory.explorer.name_node_key(&key, &name);
    }
    Ok(())
}

/// Connects the Network page to the services, all of which accept the network's token.
///
/// # Errors
/// A listener or the token cannot be used.
pub(in crate::up) fn console(
    args: &UpArgs,
    data: &DataDir,
    network: &Network,
    listeners: &listeners::Listeners,
    compat: &CompatEndpoints,
    operator: &Arc<Operator>,
) -> Result<Console> {
    let token = token::of_network(data.path())?;
    let mut clients = Vec::new();
    for (number, listener) in (1..).zip(&listeners.validators) {
        let client = ValidatorClient::new(&url(listener)?)?.with_token(token.reveal())?;
        clients.push((
            sealing::validator_name(number),
            ProducerClient::Validator(client),
        ));
    }
    for (index, listener) in (0..miner_count(network)).zip(&listeners.miners) {
        let client = MinerClient::new(&url(listener)?)?.with_token(token.reveal())?;
        clients.push((miner_name(index), ProducerClient::Miner(client)));
    }
    let homes = (0..usize::from(network.nodes)).cycle();
    let producers = clients
        .into_iter()
        .zip(homes)
        .map(|((name, client), home)| Producer { name, home, client });
    let rpc = compat
        .rpc
        .iter()
        .map(|rpc| ("JSON-RPC".to_owned(), rpc.url.clone()));
    let zmq = compat
        .zmq
        .iter()
        .map(|(topic, address)| (format!("ZMQ {topic}"), address.clone()));
    Ok(Console {
        operator: Arc::clone(operator),
        wallets: WalletClient::new(&url(&listeners.wallet)?)?.with_token(token.reveal())?,
        seeded_wallets: super::seeded_wallets::names(args, data)?,
        producers: producers.collect(),
        interfaces: rpc.chain(zmq).collect(),
    })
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
    let (interval, spacing_s) = network.spec.consensus.engine.settings().retarget()?;
    Some(Retarget {
        interval,
        spacing_s,
    })
}
