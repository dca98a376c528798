//! The steps that tests repeat, on the network that the fixtures start.

use std::fs;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use super::test_loop::{Steps as _, Synod};
use super::{PAYOUT, Size, Workload};
use crate::http::Client;
use crate::programs::{Programs, scratch, stop};
use crate::stats::{Samples, Table, elapsed_ms, grouped};

pub(super) const METHOD: &str = "`synod up --test`, with three nodes, or four under bft. Each request for N blocks goes to a new network. The short test funds two wallets,\n\
pays, mines and checks through the pytest fixture; its time is the median of a series, with set-up and teardown.";

const SHORT_TEST: &str = include_str!("short_test.py");
/// How many more payments than other steps are timed.
const PAYMENTS_PER_REPEAT: usize = 2;
/// How often the blocks of an engine are timed, at most.
const ENGINE_REPEATS: usize = 3;

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    if !programs.synod_offers(&["up"], "--test")? {
        return Ok(());
    }
    let size = &workload.size;
    for engine in engines(size) {
        short_test(programs, engine, size.repeats, table).context(engine)?;
    }
    pay_and_wait(programs, size, table)?;
    mine_many(programs, size, table)?;
    mine_under_engines(programs, size, table)
}

fn engines(size: &Size) -> impl Iterator<Item = &'static str> {
    ["pow"].iter().chain(size.sealed_engines).copied()
}

fn median(repeats: usize, step: impl FnMut(usize) -> Result<f64>) -> Result<f64> {
    let samples = (0..repeats).map(step).collect::<Result<_>>()?;
    Ok(Samples(samples).median())
}

/// Returns the duration of a request to the control API.
fn timed(network: &Synod, route: &str, body: &Value) -> Result<f64> {
    let mut control = Client::connect(network.control)?;
    let start = Instant::now();
    network.post(&mut control, route, body)?;
    Ok(elapsed_ms(start))
}

fn short_test(programs: &Programs, engine: &str, tests: usize, table: &mut Table) -> Result<()> {
    let Some(mut pytest) = programs.pytest() else {
        return Ok(());
    };
    let folder = scratch()?;
    let file = folder.path().join("short_test.py");
    fs::write(&file, SHORT_TEST)?;
    pytest.args(["--quiet", "--capture=no", "--basetemp"]);
    pytest.arg(folder.path().join("tests")).arg(file);
    pytest.env("BENCH_ENGINE", engine);
    let output = pytest.env("BENCH_TESTS", tests.to_string()).output();
    let output = output.with_context(|| format!("cannot run {pytest:?}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let log = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "pytest failed: {text}{log}");
    let times = text.lines().filter_map(|it| it.strip_prefix("elapsed_ms="));
    let times = Samples(times.map(str::parse::<f64>).collect::<Result<_, _>>()?);
    table.add(&format!("short test, {engine}"), "ms", times.median());
    Ok(())
}

fn pay_and_wait(programs: &Programs, size: &Size, table: &mut Table) -> Result<()> {
    let mut by_hand_ms = None;
    for policy in ["manual", "on-tx", "auto"] {
        let network = Synod::up(programs, &["--test", "--mine", policy])?;
        let payments = size.repeats * PAYMENTS_PER_REPEAT;
        let ms = median(payments, |_| confirm(&network, policy == "manual"))?;
        let row = format!("pay and wait, --mine {policy}");
        table.add(&row, "ms", ms);
        table.add(&row, "times manual", ms / *by_hand_ms.get_or_insert(ms));
        if policy == "manual" {
            let ms = median(payments * PAYMENTS_PER_REPEAT, |_| network.pay_mine_check())?;
            table.add("pay, mine, check, 3 nodes", "ms", ms);
            let ms = median(size.repeats, |it| network.snapshot_and_revert(it))?;
            table.add("snapshot and revert, 3 nodes", "ms", ms);
        }
        stop(network.process)?;
    }
    Ok(())
}

/// Returns the time from a request to the faucet until its payment is confirmed.
fn confirm(network: &Synod, requests_block: bool) -> Result<f64> {
    let mut control = Client::connect(network.control)?;
    let payment = json!({"address": PAYOUT, "amount_sat": 10_000});
    let start = Instant::now();
    let paid = network.post(&mut control, "faucet", &payment)?;
    if requests_block {
        network.post(&mut control, "mine", &json!({"blocks": 1}))?;
    }
    let confirmed = json!({"txid": paid["txid"], "confirmations": 1});
    network.post(&mut control, "wait", &confirmed)?;
    Ok(elapsed_ms(start))
}

fn mine_many(programs: &Programs, size: &Size, table: &mut Table) -> Result<()> {
    for (option, to) in [("", None), (" --to", Some(PAYOUT))] {
        for &blocks in size.mined_blocks {
            let network = Synod::up(programs, &["--test"])?;
            let ms = timed(&network, "mine", &json!({"blocks": blocks, "to": to}))?;
            let row = format!("mine {}{option}", grouped(blocks));
            table.add(&row, "ms", ms);
            table.add(&row, "ms per block", ms / f64::from(blocks));
            stop(network.process)?;
        }
    }
    Ok(())
}

fn mine_under_engines(programs: &Programs, size: &Size, table: &mut Table) -> Result<()> {
    let (mut pow_ms, blocks) = (None, size.engine_blocks);
    for engine in engines(size) {
        let network = Synod::up(programs, &["--test", "--engine", engine])?;
        let first_ms = network.pay_mine_check()?;
        table.add(&format!("first payment, {engine}"), "ms", first_ms);
        let request = json!({"blocks": blocks});
        let repeats = size.repeats.min(ENGINE_REPEATS);
        let ms = median(repeats, |_| timed(&network, "mine", &request))?;
        let row = format!("{blocks} blocks, {engine}");
        table.add(&row, "ms", ms);
        table.add(&row, "times pow", ms / *pow_ms.get_or_insert(ms));
        stop(network.process)?;
    }
    Ok(())
}
