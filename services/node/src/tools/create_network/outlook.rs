//! What a founder learns before anything is written, since the choices are permanent.

use synod_chainspec::ChainSpec;
use synod_primitives::Height;
use synod_service::errln;

use super::{coin, staked};

/// Prints the distribution, the terms of stake, the fault tolerance, and when coins can be spent.
pub(super) fn print(spec: &ChainSpec, payouts: &[String], members: usize) {
    let lines = [
        Some(coin::distribution(spec, payouts)),
        staked::terms(spec),
        tolerance(spec, members),
        Some(first_spending(spec)),
    ];
    for line in lines.into_iter().flatten() {
        errln!("{line}");
    }
}

/// Says how many founders may fail; `None` where blocks are mined.
fn tolerance(spec: &ChainSpec, members: usize) -> Option<String> {
    let kind = spec.consensus.engine.kind();
    let bonds = spec.consensus.bootstrap_seal.as_ref()?.bonds.len();
    let (founders, stops) = if kind.has_members {
        (members, "the network halts")
    } else {
        let seats = spec.terms().at(Height(1)).seats;
        (bonds.min(seats as usize), "no block becomes final")
    };
    let share = if kind.tolerates_lies { 3 } else { 2 };
    Some(match founders.saturating_sub(1) / share {
        0 => format!(
            "Failures: 0 of {founders} founders may fail; while any is down, {stops}. It takes {} to tolerate one",
            share + 1
        ),
        count => format!(
            "Failures: {count} of {founders} founders may fail; while more are down, {stops}"
        ),
    })
}

/// Coins of the first blocks are in coinbases, which have to mature.
fn first_spending(spec: &ChainSpec) -> String {
    let consensus = &spec.consensus;
    let engine = consensus.engine.settings();
    let (coins, paid_in) = match (consensus.balances.is_empty(), engine.stake()) {
        (false, _) => ("the first balances", 1),
        (true, Some(_)) => ("the founders' coins", spec.bootstrap_height().0),
        (true, None) => ("the first rewards", 1),
    };
    let height = paid_in.saturating_add(consensus.coinbase_maturity);
    // The mempool accepts a payment once the next block can include it.
    let blocks = height.saturating_sub(spec.bootstrap_height().next().0);
    if blocks == 0 {
        return format!("Spending: {coins} can be spent at once");
    }
    let time = engine
        .block_interval_s()
        .map_or_else(String::new, |seconds| {
            let minutes = (u64::from(blocks) * u64::from(seconds)).div_ceil(60);
            format!(", about {minutes} min after the network starts")
        });
    format!("Spending: {coins} can be spent from block {height}{time}")
}
