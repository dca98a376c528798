//! What each test of a suite waits for when all begin at the same snapshot.

use std::time::Instant;

use anyhow::{Context as _, Result};
use serde_json::json;

use super::Workload;
use super::test_loop::{Steps as _, Synod};
use crate::http::Client;
use crate::programs::{Programs, cpu_seconds, stop};
use crate::stats::{Samples, Table, elapsed_ms};

pub(super) const METHOD: &str = "An ephemeral `synod up --mine manual` with four nodes reverts to a snapshot. Then the faucet pays, a block is requested, and the\n\
explorer shows the payment as confirmed. CPU is that of the whole network for both steps.";

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    if !programs.synod_offers(&["up"], "--ephemeral")? {
        return Ok(());
    }
    let mut pow_ms = None;
    for &engine in ["pow"].iter().chain(workload.size.sealed_engines) {
        let mut options = vec!["--ephemeral", "--mine", "manual", "--nodes", "4"];
        options.extend(match engine {
            "pow" => ["--preset", "regtest"],
            _ => ["--engine", engine],
        });
        let (network, row) = (Synod::up(programs, &options)?, format!("{engine}, 4 nodes"));
        let total_ms = measure(&network, workload.size.repeats, &row, table).context(engine)?;
        table.add(
            &row,
            "times pow",
            total_ms / *pow_ms.get_or_insert(total_ms),
        );
        stop(network.process)?;
    }
    Ok(())
}

/// Returns the median time of both steps together.
fn measure(network: &Synod, repeats: usize, row: &str, table: &mut Table) -> Result<f64> {
    network.pay_mine_check()?;
    let control = || Client::connect(network.control);
    network.post(&mut control()?, "snapshots", &json!({"name": "start"}))?;
    let (mut reverts, mut totals) = (Samples::default(), Samples::default());
    let cpu_before = cpu_seconds(&network.process)?;
    for _ in 0..repeats {
        let start = Instant::now();
        network.post(&mut control()?, "snapshots/start/revert", &json!({}))?;
        reverts.0.push(elapsed_ms(start));
        network.pay_mine_check()?;
        totals.0.push(elapsed_ms(start));
    }
    let cpu_ms = (cpu_seconds(&network.process)? - cpu_before) * 1e3 / repeats as f64;
    table.add(row, "revert, ms", reverts.median());
    table.add(row, "with the payment, ms", totals.median());
    table.add(row, "CPU, ms", cpu_ms);
    Ok(totals.median())
}
