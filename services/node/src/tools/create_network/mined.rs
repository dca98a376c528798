//! The chain spec of a long-lived `pow` network. It has no first blocks: the miner of block 1 pays the first balances.

use anyhow::{Result, anyhow, ensure};
use clap::Args;
use synod_chainspec::ChainSpec;
use synod_primitives::Target;
use synod_service::seconds_in;

use super::{Coin, NewNetwork, period_blocks};
use crate::clock;

/// Long enough that few blocks are stale, and that a year's headers fit in memory.
const DEFAULT_BLOCK_TIME_S: u32 = 60;
/// Roughly one processor core, in hashes per second.
const DEFAULT_HASH_RATE: u64 = 10_000_000;
/// The default half-life in blocks; chance then moves the difficulty by about a tenth.
const HALF_LIFE_BLOCKS: u32 = 30;
/// The shortest default half-life: it allows clocks to differ by 30 seconds.
const MIN_HALF_LIFE_S: u32 = 120;

/// The options of a network with miners.
#[derive(Clone, Debug, Default, PartialEq, Args)]
pub(super) struct MiningArgs {
    /// Under pow, the expected hashes per second of all miners, which sets the first difficulty [default: 10000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(2..))]
    hash_rate: Option<u64>,
    /// Under pow, how far the chain falls behind schedule until the difficulty has halved [default: 30 block times, at least 2m]
    #[arg(long, value_name = "TIME", value_parser = seconds_in(1..=u32::MAX))]
    half_life: Option<u32>,
}

pub(super) fn new_spec(network: &NewNetwork, coin: &Coin) -> Result<ChainSpec> {
    let spacing_s = network.block_time.unwrap_or(DEFAULT_BLOCK_TIME_S);
    ensure!(spacing_s > 0, "--block-time must be at least 1s under pow");
    let interval = period_blocks("--halving", network.halving_s(), spacing_s)?;
    let MiningArgs {
        hash_rate,
        half_life,
    } = network.mining;
    let salt = getrandom::u32().map_err(|error| anyhow!("no randomness: {error}"))?;
    let text = format!(
        "base = \"devnet\"\nname = {:?}\n\
         [subsidy]\ninitial_sat = {}\nhalving_interval = {interval}\n\
         [pow]\nspacing_s = {spacing_s}\nhalf_life_s = {}\nstart_bits = \"{}\"\ntimewarp_rule = false\nsalt = {salt}\n\
         [bootstrap]\ntime = {}\nblocks = 0\n",
        network.name,
        coin.initial_sat(0, interval)?,
        half_life.unwrap_or(
            spacing_s
                .saturating_mul(HALF_LIFE_BLOCKS)
                .max(MIN_HALF_LIFE_S)
        ),
        first_target(hash_rate.unwrap_or(DEFAULT_HASH_RATE), spacing_s).to_compact(),
        clock::now(),
    );
    let spec = coin.complete(&text)?;
    spec.consensus.engine.settings().check_new_chain()?;
    Ok(spec)
}

/// Returns `2^256 / (hash_rate * spacing_s)`.
fn first_target(hash_rate: u64, spacing_s: u32) -> Target {
    match u32::try_from(hash_rate) {
        Ok(hash_rate) => Target::MAX.scale(1, hash_rate).scale(1, spacing_s),
        Err(_) => first_target(hash_rate / 2, spacing_s).scale(1, 2),
    }
}
