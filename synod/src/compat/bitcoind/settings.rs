//! The settings of the node and the wallet that the options stand for.

use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use synod_api::p2p::MAX_AGENT;
use synod_node::{FeeRate, NodeConfig, Policy};
use synod_rpc::{
    Credential, Notifier, PEER_PORT, USER_AGENT, WalletSettings, host_and_port, http_url,
};
use synod_wallet_core::bitcoin::{Amount, Denomination};

use super::addresses::peer_address;
use crate::compat::options::Options;

/// A larger `-keypool` is reduced to this. A wallet derives eight times as many keys whenever it is loaded.
const MAX_KEYPOOL: u32 = 50_000;

pub(super) fn node(options: &Options, data: PathBuf) -> Result<NodeConfig> {
    let mut config = NodeConfig::new(data);
    "regtest".clone_into(&mut config.network);
    config.dev = true;
    config.block_version = options.parsed("blockversion")?;
    config.policy = Some(policy(options)?);
    config.stop_at_height = options.parsed("stopatheight")?.filter(|it| *it > 0);
    let activations = options.list("testactivationheight").into_iter();
    config.activation = activations.map(str::to_owned).collect();
    config.has_manual_peers = true;
    config.agent = Some(subversion(options)?);
    config.peer_listen = peer_address(options)?;
    config.announce = config
        .peer_listen
        .map(|address| format!("http://{address}"));
    if config.peer_listen.is_some_and(|it| !it.ip().is_loopback()) {
        config.http.allowed_hosts = vec!["*".to_owned()];
    }
    for peer in [options.list("connect"), options.list("addnode")].concat() {
        if peer != "0" {
            config.peer.push(http_url(host_and_port(peer, PEER_PORT)?));
        }
    }
    config
        .check_spec()
        .map_err(|(_, error)| error.context("invalid -testactivationheight"))?;
    config
        .check_peers()
        .map_err(|(_, error)| error.context("invalid -connect or -addnode"))?;
    Ok(config)
}

/// Returns the user agent with the comments of `-uacomment` (BIP14).
pub(super) fn subversion(options: &Options) -> Result<String> {
    let comments = options.list("uacomment");
    if comments.is_empty() {
        return Ok(format!("/{USER_AGENT}/"));
    }
    let is_safe =
        |character: char| character.is_ascii_alphanumeric() || " .,;-_?@".contains(character);
    for comment in &comments {
        ensure!(
            comment.chars().all(is_safe),
            "User Agent comment ({comment}) contains unsafe characters."
        );
    }
    let agent = format!("/{USER_AGENT}({})/", comments.join("; "));
    ensure!(
        agent.len() <= MAX_AGENT,
        "Total length of network version string ({}) exceeds maximum length ({MAX_AGENT}). Reduce the number or size of uacomments.",
        agent.len()
    );
    Ok(agent)
}

fn policy(options: &Options) -> Result<Policy> {
    let mut policy = Policy::default();
    let rate = |name| {
        anyhow::Ok(satoshis(options, name)?.map(|it| FeeRate::from_sat_per_kvb(it.cast_signed())))
    };
    let number =
        |name, unit: u64| anyhow::Ok(options.parsed::<u32>(name)?.map(|it| u64::from(it) * unit));
    set(
        &mut policy.incremental_relay_fee,
        rate("incrementalrelayfee")?,
    );
    // As in Core, a higher incremental rate raises the default minimum.
    policy.min_relay_fee = policy.min_relay_fee.max(policy.incremental_relay_fee);
    set(&mut policy.min_relay_fee, rate("minrelaytxfee")?);
    set(&mut policy.dust_relay_fee, rate("dustrelayfee")?);
    set(
        &mut policy.require_standard,
        options.flag("acceptnonstdtxn").map(|it| !it),
    );
    set(
        &mut policy.permit_bare_multisig,
        options.flag("permitbaremultisig"),
    );
    set(&mut policy.full_rbf, options.flag("mempoolfullrbf"));
    set(&mut policy.bytes_per_sigop, number("bytespersigop", 1)?);
    set(&mut policy.expiry_s, number("mempoolexpiry", 3600)?);
    set(
        &mut policy.max_bytes,
        number("maxmempool", 1_000_000)?
            .map(usize::try_from)
            .transpose()?,
    );
    set(
        &mut policy.max_data_carrier_bytes,
        options.parsed("datacarriersize")?.map(Some),
    );
    if options.flag("datacarrier") == Some(false) {
        policy.max_data_carrier_bytes = None;
    }
    let limits = &mut policy.chain_limits;
    set(&mut limits.ancestor_count, number("limitancestorcount", 1)?);
    set(
        &mut limits.ancestor_vsize,
        number("limitancestorsize", 1000)?,
    );
    set(
        &mut limits.descendant_count,
        number("limitdescendantcount", 1)?,
    );
    set(
        &mut limits.descendant_vsize,
        number("limitdescendantsize", 1000)?,
    );
    let least = limits.descendant_vsize * 40;
    ensure!(
        policy.max_bytes as u64 >= least,
        "-maxmempool must be at least {} MB",
        least.div_ceil(1_000_000)
    );
    Ok(policy)
}

pub(super) fn wallet(options: &Options) -> Result<WalletSettings> {
    let mut wallet = WalletSettings::default();
    set(&mut wallet.address_type, options.parsed("addresstype")?);
    wallet.change_type = options.parsed("changetype")?;
    set(&mut wallet.pay_fee_sat_kvb, satoshis(options, "paytxfee")?);
    set(
        &mut wallet.fallback_fee_sat_kvb,
        satoshis(options, "fallbackfee")?,
    );
    set(&mut wallet.min_fee_sat_kvb, satoshis(options, "mintxfee")?);
    set(&mut wallet.max_fee_sat, satoshis(options, "maxtxfee")?);
    set(
        &mut wallet.confirm_target,
        options.parsed("txconfirmtarget")?,
    );
    set(&mut wallet.is_replaceable, options.flag("walletrbf"));
    wallet.keypool = options
        .parsed::<u32>("keypool")?
        .map(|size| size.clamp(1, MAX_KEYPOOL));
    Ok(wallet)
}

pub(super) fn notifier(options: &Options, name: &str) -> Option<Notifier> {
    options
        .text(name)
        .filter(|command| !["", "0"].contains(command))
        .map(Notifier::new)
}

pub(super) fn credentials(options: &Options) -> Result<Vec<Credential>> {
    let hashed = options
        .list("rpcauth")
        .into_iter()
        .map(Credential::from_rpcauth);
    let mut credentials = hashed.collect::<Result<Vec<_>, _>>()?;
    let user = options.text("rpcuser").unwrap_or_default();
    credentials.extend(password(options).map(|it| Credential::password(user, it)));
    Ok(credentials)
}

/// Returns `-rpcpassword`, which replaces the cookie.
pub(super) fn password(options: &Options) -> Option<&str> {
    options.text("rpcpassword").filter(|it| !it.is_empty())
}

/// Reads an amount in BTC, or a fee rate in BTC/kvB.
fn satoshis(options: &Options, name: &str) -> Result<Option<u64>> {
    let parse = |text: &str| {
        let amount = Amount::from_str_in(text, Denomination::Bitcoin).ok();
        let amount = amount.filter(|it| *it <= Amount::MAX_MONEY);
        amount
            .map(Amount::to_sat)
            .with_context(|| format!("Invalid amount for -{name}=<amount>: '{text}'"))
    };
    options.text(name).map(parse).transpose()
}

fn set<T>(field: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *field = value;
    }
}
