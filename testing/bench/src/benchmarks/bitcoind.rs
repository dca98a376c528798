//! The program `bitcoind` that `synod compat link` creates and the node's REST API, beside Bitcoin Core.

mod server;
mod wallets;

use std::path::Path;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use synod_fixtures::Kind;
use synod_primitives::Transaction;

pub(crate) use self::server::core_version;
use self::server::{Server, Subject, import_in_core, rpc};
use super::Workload;
use crate::chain::{self, payments};
use crate::http::Call;
use crate::programs::{Programs, memory_mb, output, scratch};
use crate::stats::{Samples, Table, elapsed_ms};

pub(super) const METHOD: &str = "`bitcoind -regtest` from `synod compat link`, `synod-node` by REST, and with `--bitcoind` Bitcoin Core take turns, with one client that keeps its connection.\n\
Core has a transaction index (except in the import), verifies every signature, and runs without regtest's self-checks. Synod syncs each block to disk before it responds, and Core does not.\n\
Memory is resident, before any block. Reads are of a full block, its transactions in turn, and the mempool of one full block. The import is timed from start to exit.\n\
A whole test starts a server, creates two wallets, mines 101 blocks, pays, mines, checks and stops. Each payment between the two wallets goes to a new address.";

/// The most calls that one subject gets in a turn.
const CALLS_PER_TURN: usize = 100;
/// The same for calls with a response of megabytes.
const LARGE_CALLS_PER_TURN: usize = 3;

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    if !programs.synod_offers(&[], "\n  compat ")? {
        return Ok(());
    }
    let links = scratch()?;
    output(
        programs
            .command("synod")
            .args(["compat", "link"])
            .arg(links.path()),
    )?;
    let drop_in = links.path().join("bitcoind");
    let mut subjects = vec![Subject::DropIn(&drop_in), Subject::Rest(programs)];
    subjects.extend(workload.bitcoind.as_deref().map(Subject::Core));
    start_and_mine(&subjects, workload.size.repeats, table)?;
    import(programs, workload, table)?;
    let servers = subjects.iter().map(|it| it.start());
    let mut turns = Turns {
        servers: servers.collect::<Result<_>>()?,
        repeats: workload.size.repeats,
        table,
    };
    turns.submit_chain(&workload.shortened()?.file)?;
    turns.read(workload)?;
    turns.pay(workload)?;
    turns.servers.into_iter().try_for_each(Server::stop)?;
    wallets::run(&subjects, &workload.size, table)
}

fn start_and_mine(subjects: &[Subject<'_>], repeats: usize, table: &mut Table) -> Result<()> {
    let mut samples = vec![<[Samples; 3]>::default(); subjects.len()];
    for _ in 0..repeats {
        for (subject, [ready, memory, mining]) in subjects.iter().zip(&mut samples) {
            let start = Instant::now();
            let server = subject.start()?;
            ready.0.push(elapsed_ms(start));
            memory.0.push(memory_mb(&server.process)?);
            mining.0.push(server.time(&[server.mine(101)?])?);
            server.stop()?;
        }
    }
    for (subject, [ready, memory, mining]) in subjects.iter().zip(samples) {
        let column = subject.column();
        table.add("start to the first response, ms", column, ready.median());
        table.add("idle memory, MB", column, memory.median());
        table.add("generatetoaddress 101, ms", column, mining.median());
    }
    Ok(())
}

fn import(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    const ROW: &str = "import from a file, ms";
    let (file, height) = (workload.chain(Kind::P2wpkh)?, workload.size.plan.blocks());
    let (data, start) = (scratch()?, Instant::now());
    let report = programs.import(&file, data.path())?;
    table.add(ROW, Subject::Rest(programs).column(), elapsed_ms(start));
    ensure!(
        report["height"] == height,
        "the import is incomplete: {report}"
    );
    if let Some(core) = &workload.bitcoind {
        let (import_ms, reached) = import_in_core(core, &file)?;
        ensure!(
            reached == height,
            "Bitcoin Core imported {reached} of {height} blocks"
        );
        table.add(ROW, Subject::Core(core).column(), import_ms);
    }
    Ok(())
}

/// Servers with the same chain, which are measured in turn.
struct Turns<'t> {
    servers: Vec<Server>,
    repeats: usize,
    table: &'t mut Table,
}

impl Turns<'_> {
    /// Adds a row. `step` gets a server and the number of the turn, and returns milliseconds.
    fn compare(
        &mut self,
        row: &str,
        turns: usize,
        step: impl Fn(&Server, usize) -> Result<f64>,
    ) -> Result<()> {
        let mut samples = vec![Samples::default(); self.servers.len()];
        for turn in 0..turns {
            for (server, samples) in self.servers.iter().zip(&mut samples) {
                let failed = || format!("{row} of {}", server.column);
                samples.0.push(step(server, turn).with_context(failed)?);
            }
        }
        for (server, samples) in self.servers.iter().zip(samples) {
            self.table
                .add(&format!("{row}, ms"), server.column, samples.median());
        }
        Ok(())
    }

    /// Brings all servers to the tip of a file, and times its last blocks, which are full.
    fn submit_chain(&mut self, file: &Path) -> Result<()> {
        let blocks = chain::read(file)?;
        let (early, timed) = blocks.split_at(blocks.len() - self.repeats);
        for server in &self.servers {
            let calls = early.iter().map(|it| server.submit_block(it));
            server.time(&calls.collect::<Result<Vec<_>>>()?)?;
            server.wait_until_idle()?;
        }
        self.compare("submitblock, a full block", timed.len(), |server, turn| {
            let time = server.time(&[server.submit_block(&timed[turn])?])?;
            server.wait_until_idle().map(|()| time)
        })?;
        for server in &self.servers {
            // Core is in its initial block download until it has a recent block.
            server.time(&[server.mine(1)?])?;
            server.wait_until_idle()?;
        }
        Ok(())
    }

    fn read(&mut self, workload: &Workload) -> Result<()> {
        let tip = &workload.shortened()?.tip;
        let hash = tip.hash().to_string();
        let block = |suffix: &str| format!("/v1/blocks/{hash}{suffix}");
        let (chain, small, large) = ("/v1/chain".to_owned(), CALLS_PER_TURN, LARGE_CALLS_PER_TURN);
        for (row, params, path, count) in [
            ("getblockcount", json!([]), chain.clone(), small),
            ("getblockchaininfo", json!([]), chain, small),
            ("getblock 0", json!([hash, 0]), block("/raw"), large),
            ("getblock 1", json!([hash, 1]), block(""), large),
            (
                "getblock 2",
                json!([hash, 2]),
                block("?transactions=full"),
                large,
            ),
        ] {
            let method = row.split(' ').next().unwrap_or(row);
            self.compare(row, self.repeats, |server, _| {
                let calls = (0..count).map(|_| server.read(method, &params, &path));
                server.time(&calls.collect::<Result<Vec<_>>>()?)
            })?;
        }
        // Each is read once, so that no response comes from a cache.
        let all = payments(tip);
        let count = CALLS_PER_TURN.min(all.len() / self.repeats);
        self.compare(
            "getrawtransaction, verbose",
            self.repeats,
            |server, turn| {
                let calls = all[turn * count..][..count]
                    .iter()
                    .map(|it| server.find(it));
                server.time(&calls.collect::<Result<Vec<_>>>()?)
            },
        )
    }

    fn pay(&mut self, workload: &Workload) -> Result<()> {
        let held_back = &workload.shortened()?.held_back;
        let (pooled, rounds) = (payments(&held_back[0]), payments(&held_back[1]));
        let count = (CALLS_PER_TURN / 4).min(rounds.len() / self.repeats);
        let row = "send a signed payment, mine, check";
        self.compare(row, self.repeats, |server, turn| {
            let time = send_mine_check(server, &rounds[turn * count..][..count])?;
            server.wait_until_idle().map(|()| time)
        })?;
        let count = pooled.len() / self.repeats;
        self.compare("sendrawtransaction", self.repeats, |server, turn| {
            let calls = pooled[turn * count..][..count]
                .iter()
                .map(|it| server.send(it));
            let time = server.time(&calls.collect::<Result<Vec<_>>>()?)?;
            server.wait_until_idle().map(|()| time)
        })?;
        // REST has pages instead.
        let (rest, others): (Vec<_>, _) = self.servers.drain(..).partition(|it| it.is_rest);
        self.servers = others;
        rest.into_iter().try_for_each(Server::stop)?;
        self.compare("getrawmempool, verbose", self.repeats, |server, _| {
            server.time(&[rpc("getrawmempool", &json!([true]))?])
        })
    }
}

/// Returns the mean duration of a round in milliseconds.
fn send_mine_check(server: &Server, payments: &[Transaction]) -> Result<f64> {
    let round = |it| Ok([server.send(it)?, server.mine(1)?, server.find(it)?]);
    let rounds: Vec<[Call; 3]> = payments.iter().map(round).collect::<Result<_>>()?;
    let (mut client, start) = (server.client()?, Instant::now());
    for [send, mine, check] in &rounds {
        client.send(send)?;
        client.send(mine)?;
        let found = server.result(&client.send(check)?)?;
        ensure!(
            found["confirmations"] == 1,
            "the payment is not in the block: {found}"
        );
    }
    Ok(elapsed_ms(start) / rounds.len() as f64)
}
