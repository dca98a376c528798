//! The chain spec of a long-lived `pos` or `dpos` network, from its founders' public keys.
//!
//! Block n pays founder n an equal share of the initial allocation, most of it as a bond. The rest goes to the founder's
//! address, which is also how its wallet finds the bond.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde::{Deserialize, Serialize};
use synod_chainspec::{ChainSpec, EngineKind, StakeSettings};
use synod_gossip::MemberKey;
use synod_ledger::StakeRules;
use synod_payment_text::{Ticker, format_btc};
use synod_service::seconds_in;

use super::{Coin, NewNetwork, period_blocks};
use crate::clock;

/// The part of a founder's allocation that is bonded.
const BONDED_PERCENT: u64 = 90;

/// The options of a network with stake.
#[derive(Clone, Debug, Args)]
pub(super) struct StakeArgs {
    /// Under pos and dpos, a founder's file from `synod-wallet stake founder`; repeat it for each.
    #[arg(long, value_name = "FILE")]
    pub(super) founder: Vec<PathBuf>,
    /// The unbonding period, which is also how long a node can be offline without needing a trusted checkpoint.
    #[arg(long, value_name = "TIME", default_value = "14d", requires = "founder", value_parser = seconds_in(1..=u32::MAX))]
    unbonding: u32,
    /// The percentage of its stake that an equivocating validator loses, and under pos its delegators too.
    #[arg(long, value_name = "PERCENT", default_value_t = 5, requires = "founder", value_parser = synod_service::help::percent_in(1..=100_u32))]
    slash_percent: u32,
    /// The most validators at a time [default: 128 under pos, the number of founders under dpos]
    #[arg(long, value_name = "N", requires = "founder")]
    seats: Option<u32>,
    /// Pay rewards with each block instead of daily, which adds up to 17 small coins per block to wallets and nodes.
    #[arg(long, requires = "founder")]
    pub(super) no_daily_rewards: bool,
}

/// A founder's file: an entry of `[[bootstrap.bonds]]`, with an address in place of the amount.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Founder {
    #[serde(skip_serializing)]
    address: String,
    owner: String,
    delegate: String,
    anchor: String,
    name: Option<String>,
    commission_percent: Option<u8>,
}

/// Returns the spec, and the address that each bootstrap block pays.
pub(super) fn new_spec(
    kind: &EngineKind,
    network: &NewNetwork,
    coin: &Coin,
    key: &MemberKey,
) -> Result<(ChainSpec, Vec<String>)> {
    let count = u32::try_from(network.stake.founder.len())?;
    ensure!(
        count > 0,
        "name each founder's file with --founder; `synod-wallet stake founder` prints it"
    );
    ensure!(
        network.sealed_block_time_s() > 0,
        "--block-time must be at least 1s under {}",
        kind.name
    );
    let share_sat = coin.allocation_sat / u64::from(count);
    let interval = period_blocks(
        "--halving",
        network.halving_s(),
        network.sealed_block_time_s(),
    )?;
    let mut text = format!(
        "base = \"sealed\"\nname = {:?}\nengine = {:?}\n{}\
         [subsidy]\ninitial_sat = {}\nhalving_interval = {interval}\nbootstrap_sat = {share_sat}\n\
         [bootstrap]\ntime = {}\nblocks = {count}\nkey = \"{}\"\n",
        network.name,
        kind.name,
        engine_table(kind, network, count)?,
        coin.initial_sat(coin.allocation_sat, interval)?,
        u32::try_from(clock::now())?.saturating_sub(count),
        key.id(),
    );
    let bond_sat = share_sat * BONDED_PERCENT / 100;
    let mut payouts = Vec::new();
    for file in &network.stake.founder {
        let mut founder =
            read(file).with_context(|| format!("the founder file {}", file.display()))?;
        founder.name = founder.name.filter(|_| kind.has_elections);
        text += &format!(
            "[[bootstrap.bonds]]\namount_sat = {bond_sat}\n{}",
            toml::to_string(&founder)?
        );
        payouts.push(founder.address);
    }
    Ok((coin.complete(&text)?, payouts))
}

/// Describes what founders and delegators agree to; `None` without stake.
pub(super) fn terms(spec: &ChainSpec) -> Option<String> {
    let rules = StakeRules::of_spec(spec)?;
    let liable = if rules.has_liquid_votes {
        "its bond; votes are never slashed"
    } else {
        "its bond and of the stake delegated to it"
    };
    let days = f64::from(rules.unbonding_blocks) * f64::from(rules.slot_s) / 86_400.0;
    let rewards = rules.terms.latest().reward_interval_blocks.map_or_else(
        || "paid by each block".to_owned(),
        |blocks| format!("they accrue, and are paid every {blocks} blocks"),
    );
    let [bond, delegation] =
        [rules.min_bond, rules.min_delegation].map(|it| {
            match Ticker::current().is_some() && std::io::stdout().is_terminal() {
                true => format_btc(it.sat().unsigned_abs()),
                false => format!("{} sat", it.sat()),
            }
        });
    Some(format!(
        "Slashing: a key that signs conflicting blocks or votes is removed, and loses {} % of {liable}\n\
         Unbonding, and notice of a higher commission: {} blocks ({days:.1} days)\n\
         Rewards: {rewards}\n\
         Minimum bond: {bond}; minimum delegation: {delegation}",
        rules.slash_percent, rules.unbonding_blocks,
    ))
}

fn engine_table(kind: &EngineKind, network: &NewNetwork, founders: u32) -> Result<String> {
    let seats = match network.stake.seats {
        seats if kind.has_elections => format!(
            "seats = {}\njail_needs_quorum = true\n",
            seats.unwrap_or(founders)
        ),
        Some(seats) => format!("max_validators = {seats}\n"),
        None => String::new(),
    };
    Ok(format!(
        "[{}]\nrules_version = {}\nslash_percent = {}\nslot_s = {}\nunbonding_blocks = {}\n{seats}",
        kind.name,
        StakeSettings::LATEST_RULES,
        network.stake.slash_percent,
        network.sealed_block_time_s(),
        period_blocks(
            "--unbonding",
            network.stake.unbonding,
            network.sealed_block_time_s()
        )?,
    ))
}

fn read(file: &Path) -> Result<Founder> {
    Ok(toml::from_str(&synod_input::read_text(file)?)?)
}
