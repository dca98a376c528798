//! `synod-node create-network`: creates a chain spec, and the first blocks of a sealed network.
//!
//! The key that seals the first blocks is random and is discarded, so no other first blocks can be sealed. They
//! pay the coins that the network begins with, and the other nodes get them from this node.

mod coin;
mod mined;
mod outlook;
mod staked;

use std::io::Write as _;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use clap::builder::PossibleValuesParser;
use synod_chainspec::{ChainSpec, Rewards};
use synod_gossip::{MemberId, MemberKey};
use synod_node_core::Node;
use synod_payment_text::Ticker;
use synod_primitives::Script;
use synod_script::{Address, Network};
use synod_seal::SealKey;

use self::coin::Coin;
use super::new_file::{check_free, create_file};
use crate::app::open_node;
use crate::clock;
use crate::config::NodeConfig;
use crate::stake::seal_bootstrap_paying;

/// The default block time of sealed networks.
const SEALED_BLOCK_TIME_S: u32 = 10;
/// Four years.
const DEFAULT_HALVING_S: u32 = 1461 * 86_400;
/// The shortest period. Less is probably a forgotten unit, and as an unbonding period leaves no time for evidence.
const MIN_PERIOD_BLOCKS: u32 = 256;

/// The options of a new network.
#[derive(Clone, Debug, Args)]
pub struct NewNetwork {
    /// The consensus engine.
    #[arg(long, value_parser = PossibleValuesParser::new(synod_registry::ALL.iter().map(|kind| kind.name)))]
    engine: String,
    /// The network's name; under pow the default is "minenet".
    #[arg(
        long,
        default_value = "consortium",
        default_value_if("engine", "pow", "minenet")
    )]
    name: String,
    /// The time after which an idle network makes an empty block, such as 10s or 5m; under pos and dpos, the slot length;
    /// under pow, the mean time between blocks [default: 10s; 1m under pow]
    #[arg(long, value_parser = synod_service::seconds_in(0..=u32::MAX))]
    block_time: Option<u32>,
    /// The time after which the subsidy is halved; under bft, raft and paxos it needs --emission [default: 1461d]
    #[arg(long, value_name = "TIME", value_parser = synod_service::seconds_in(1..=u32::MAX))]
    halving: Option<u32>,
    /// Terms in addition to the recommended ones, or other values for them, as `amend` takes them.
    #[arg(long, value_delimiter = ',')]
    terms: Vec<String>,
    /// Under bft, raft and paxos, let any node follow the ledger, and any web page read it from nodes and explorers.
    #[arg(long)]
    public: bool,
    #[command(flatten)]
    coin: coin::CoinArgs,
    #[command(flatten)]
    stake: staked::StakeArgs,
    #[command(flatten)]
    mining: mined::MiningArgs,
}

impl NewNetwork {
    /// Returns whether the network has miners; it is then created without a data directory.
    pub(crate) fn is_mined(&self) -> bool {
        synod_registry::find(&self.engine).is_some_and(|kind| !kind.is_sealed())
    }

    /// Returns whether validators with stake seal its blocks.
    pub(crate) fn is_staked(&self) -> bool {
        synod_registry::staked().any(|kind| kind.name == self.engine)
    }

    pub(crate) fn has_halving_without_emission(&self) -> bool {
        self.halving.is_some() && self.coin.emission.is_none()
    }

    /// Returns the spec with the terms of its first block.
    fn with_terms(&self, spec: ChainSpec) -> Result<ChainSpec> {
        let rewards = if self.stake.no_daily_rewards {
            Rewards::EachBlock
        } else {
            Rewards::Daily
        };
        let spec = spec.founded(&self.terms, rewards)?;
        ensure!(
            rewards == Rewards::Daily || spec.terms().latest().reward_interval_blocks.is_none(),
            "--no-daily-rewards contradicts --terms, by which rewards accrue; remove recommended and \
             reward_interval_blocks from --terms. The network gets all protections without them"
        );
        Ok(spec)
    }

    fn sealed_block_time_s(&self) -> u32 {
        self.block_time.unwrap_or(SEALED_BLOCK_TIME_S)
    }

    fn halving_s(&self) -> u32 {
        self.halving.unwrap_or(DEFAULT_HALVING_S)
    }
}

/// Writes the chain spec into a new file and the first blocks into the data directory; returns a
/// summary. A permissioned network takes its members and payout address from the configuration.
///
/// # Errors
/// Something is missing or malformed, the file exists, or the data directory holds a chain already.
pub async fn run(config: NodeConfig, network: &NewNetwork, file: &Path) -> Result<String> {
    Ticker::scope(network.coin.ticker, Box::pin(create(config, network, file))).await
}

async fn create(config: NodeConfig, network: &NewNetwork, file: &Path) -> Result<String> {
    check_free(file)?;
    let coin = network.coin.read(&config.payout.address)?;
    ensure!(
        !coin.has_no_fees || synod_registry::with_members().any(|it| it.name == network.engine),
        "--no-fees is for bft, raft and paxos"
    );
    if network.is_mined() {
        return create_mined(&config, network, &coin, file);
    }
    ensure!(
        network.mining == mined::MiningArgs::default(),
        "--hash-rate and --half-life are for pow"
    );
    let key = random_key()?;
    let (spec, payouts, summary) =
        if let Some(kind) = synod_registry::staked().find(|kind| kind.name == network.engine) {
            ensure!(
                config.payout.address.is_empty(),
                "the first blocks pay the founders; remove --payout"
            );
            let (spec, payouts) = staked::new_spec(kind, network, &coin, &key)?;
            let summary = format!(
                "{} founders and the chain id {}",
                payouts.len(),
                spec.chain_id()
            );
            (spec, payouts, summary)
        } else {
            let spec = permissioned_spec(&config, network, &coin, &key)?;
            let payout = Some(config.payout.address.clone()).filter(|it| !it.is_empty());
            (
                spec,
                Vec::from_iter(payout.or(coin.fee_address.clone())),
                format!("{} members", config.member.len()),
            )
        };
    let spec = network.with_terms(spec)?;
    let scripts = payouts
        .iter()
        .map(|payout| payout_script(payout))
        .collect::<Result<Vec<_>>>()?;
    outlook::print(&spec, &payouts, config.member.len());
    let mut new_file = create_file(file)?;
    new_file.write_all(spec.format().as_bytes())?;
    let (node, reader, maintenance) = open_node(&config, &spec).await?;
    let blocks = spec.bootstrap_height().0;
    let sealed = tokio::task::spawn_blocking(move || seal(node, &key, &scripts));
    sealed.await.context("making the first blocks")??;
    reader.close().await;
    maintenance.close().await?;
    new_file
        .commit()
        .with_context(|| format!("writing {}", file.display()))?;
    Ok(format!(
        "{} has the network {} with {summary}; its first {blocks} blocks are in {} and pay {}",
        file.display(),
        spec.name,
        config.data.display(),
        if coin.has_balances() {
            "the first balances".to_owned()
        } else {
            payouts.join(", ")
        },
    ))
}

fn create_mined(
    config: &NodeConfig,
    network: &NewNetwork,
    coin: &Coin,
    file: &Path,
) -> Result<String> {
    ensure!(
        config.payout.address.is_empty()
            && config.member.is_empty()
            && network.stake.founder.is_empty(),
        "--payout, --member and --founder are not for pow; give first coins with --balance"
    );
    let spec = network.with_terms(mined::new_spec(network, coin)?)?;
    outlook::print(&spec, &[], 0);
    let mut new_file = create_file(file)?;
    new_file.write_all(spec.format().as_bytes())?;
    new_file
        .commit()
        .with_context(|| format!("writing {}", file.display()))?;
    Ok(format!(
        "{} has the network {} with the chain id {}; start a node with it, and a miner",
        file.display(),
        spec.name,
        spec.chain_id()
    ))
}

fn period_blocks(option: &str, seconds: u32, block_time_s: u32) -> Result<u32> {
    let blocks = seconds.div_ceil(block_time_s);
    ensure!(
        blocks >= MIN_PERIOD_BLOCKS,
        "{option} {seconds}s is shorter than {MIN_PERIOD_BLOCKS} blocks; write days as in 14d"
    );
    Ok(blocks)
}

fn payout_script(payout: &str) -> Result<Script> {
    let address = Address::parse(payout, Network::Regtest)
        .with_context(|| format!("the payout {payout:?}"))?;
    Ok(address.script_pubkey())
}

fn permissioned_spec(
    config: &NodeConfig,
    network: &NewNetwork,
    coin: &Coin,
    key: &MemberKey,
) -> Result<ChainSpec> {
    ensure!(
        network.stake.founder.is_empty(),
        "--founder is for pos and dpos; name members with --member"
    );
    ensure!(
        coin.fee_address.is_some() || !coin.has_balances(),
        "specify --fee-address, the address that receives the fees"
    );
    ensure!(
        coin.fee_address.is_some(),
        "specify --payout, the address that receives the rewards of all blocks"
    );
    ensure!(
        !config.member.is_empty(),
        "name each member with --member; `synod-node member` prints its key"
    );
    ensure!(
        !network.has_halving_without_emission(),
        "--halving is for pow, pos and dpos, or needs --emission"
    );
    let members: Vec<String> = config
        .member
        .iter()
        .map(|it| Ok(format!("\"{}\"", it.parse::<MemberId>()?)))
        .collect::<Result<_>>()?;
    let base = synod_registry::preset("sealed")?.bootstrap_height().0;
    let time = u32::try_from(clock::now())?.saturating_sub(base);
    let NewNetwork { engine, name, .. } = network;
    let block_time_s = network.sealed_block_time_s();
    let subsidy = if coin.has_emission() {
        let interval = period_blocks("--halving", network.halving_s(), block_time_s.max(1))?;
        format!(
            "[subsidy]\ninitial_sat = {}\nhalving_interval = {interval}\n",
            coin.initial_sat(0, interval)?
        )
    } else if coin.has_balances() {
        "[subsidy]\ninitial_sat = 0\n".to_owned()
    } else {
        String::new()
    };
    let text = format!(
        "base = \"sealed\"\nname = {name:?}\nengine = {engine:?}\n[{engine}]\nmembers = [{}]\n\
         block_time_s = {block_time_s}\nallow_time_at_median = true\n[bootstrap]\ntime = {time}\nkey = \"{}\"\n",
        members.join(", "),
        key.id(),
    );
    let mut spec = coin.complete(&(text + &subsidy))?;
    spec.closed = (!network.public).then_some(true);
    Ok(spec)
}

fn random_key() -> Result<MemberKey> {
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|error| anyhow!("no randomness: {error}"))?;
    MemberKey::from_secret(secret)
        .context("the random number is not a valid private key; try again")
}

fn seal(mut node: Node, key: &MemberKey, payouts: &[Script]) -> Result<()> {
    ensure!(
        node.view().height.0 == 0,
        "the data directory holds a chain already"
    );
    let mut sign = |digest: [u8; 32]| key.sign(&digest);
    let public = SealKey(key.id().0);
    seal_bootstrap_paying(&mut node, public, payouts, &mut sign, clock::now())??;
    node.flush()?;
    Ok(())
}
