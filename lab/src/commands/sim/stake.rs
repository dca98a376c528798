//! `synod sim stake`.

use std::time::Instant;

use clap::Args;
use clap::builder::PossibleValuesParser;
use serde_json::json;

use crate::commands::{Output, engine};
use crate::progress::Progress;
use crate::staking_run::{COMMISSION_PERCENT, StakingRun};

/// The parts of a run that are timed separately.
const PERIODS: u64 = 10;

/// Arguments of `synod sim stake`.
#[derive(Args)]
pub struct StakeArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "pos", value_parser = PossibleValuesParser::new(synod_registry::staked().map(|kind| kind.name)))]
    engine: String,
    /// The slots to run; all blocks stay in memory.
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(100..=1_000_000))]
    slots: u64,
    /// Print one JSON document.
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &StakeArgs) -> Output {
    let mut run = StakingRun::start(engine(&args.engine));
    let mut progress = Progress::start();
    let mut text = "  slots   blocks  not final  µs per block\n".to_owned();
    let (mut periods, mut delegators) = (Vec::new(), Vec::new());
    for period in 0..PERIODS {
        let [from, slots] = [period, period + 1].map(|count| args.slots * count / PERIODS);
        progress.update(|| format!("slot {from} of {}", args.slots));
        let started = Instant::now();
        let blocks = run.advance(slots - from);
        let block_us = started.elapsed().as_secs_f64() * 1e6 / f64::from(blocks);
        let lag = run.network.height(0) - run.network.settled_height(0);
        text += &format!("{slots:7}  {blocks:7}  {lag:9}  {block_us:12.0}\n");
        periods.push(
            json!({"slots": slots, "blocks": blocks, "lag_blocks": lag, "block_us": block_us}),
        );
    }
    text += &format!("\nDelegators of a validator with a commission of {COMMISSION_PERCENT} %:");
    for share in run.shares() {
        let (stake, rewards) = (share.stake_percent, share.rewards_percent);
        text += &format!("\n  {stake:.2} % of its stake earned {rewards:.2} % of its rewards");
        delegators.push(json!({"stake_percent": stake, "rewards_percent": rewards}));
    }
    let data = json!({"periods": periods, "commission_percent": COMMISSION_PERCENT, "delegators": delegators});
    Output { data, text }
}
