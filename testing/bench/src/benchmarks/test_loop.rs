//! The steps of an application's tests, on durable and ephemeral networks and on Anvil, Foundry's test node for Ethereum.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use synod_api::endpoints::EndpointsFile;
use synod_harness::Process;
use tempfile::TempDir;

use super::{PAYOUT, Workload};
use crate::http::{Call, Client, poll};
use crate::programs::{Port, Programs, scratch, spawn, stop};
use crate::stats::{Samples, Table, elapsed_ms};

pub(super) const METHOD: &str = "One node that mines on request; the networks take turns at each step, with the same HTTP client. Synod is ready when all services respond\n\
and the faucet can pay; its payments are built and signed by a wallet, and checked in the explorer. Anvil is ready at its first response.";

/// The blocks after which a coinbase can be spent, and one more.
const MANY_BLOCKS: u32 = 101;
/// How many more payments than other steps are timed.
const PAYMENTS_PER_REPEAT: usize = 8;

/// What a test does with a running network. Each step returns its duration in milliseconds, without connecting.
pub(super) trait Steps {
    fn pay_mine_check(&self) -> Result<f64>;
    fn mine_many(&self) -> Result<f64>;
    fn snapshot_and_revert(&self, number: usize) -> Result<f64>;
    fn stop(self: Box<Self>) -> Result<()>;
}

/// A column of the table.
#[derive(Clone, Copy)]
enum Subject<'a> {
    Durable,
    Ephemeral,
    Anvil(&'a Path),
}

impl Subject<'_> {
    fn column(self) -> &'static str {
        match self {
            Self::Durable => "durable, ms",
            Self::Ephemeral => "ephemeral, ms",
            Self::Anvil(_) => "Anvil, ms",
        }
    }

    fn start(self, programs: &Programs) -> Result<Box<dyn Steps>> {
        Ok(match self {
            Self::Durable => Box::new(Synod::start(programs, &[])?),
            Self::Ephemeral => Box::new(Synod::start(programs, &["--ephemeral"])?),
            Self::Anvil(program) => Box::new(Anvil::start(program)?),
        })
    }
}

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let mut subjects = vec![Subject::Durable];
    if programs.synod_offers(&["up"], "--ephemeral")? {
        subjects.push(Subject::Ephemeral);
    }
    subjects.extend(workload.anvil.as_deref().map(Subject::Anvil));
    let repeats = workload.size.repeats;
    let mut compare = |row: &str, repeats, step: &dyn Fn(usize, usize) -> Result<f64>| {
        let mut samples = vec![Samples::default(); subjects.len()];
        for repeat in 0..repeats {
            for (index, samples) in samples.iter_mut().enumerate() {
                samples.0.push(step(index, repeat).context(row.to_owned())?);
            }
        }
        for (subject, samples) in subjects.iter().zip(samples) {
            table.add(row, subject.column(), samples.median());
        }
        anyhow::Ok(())
    };
    compare("start to ready", repeats, &|index, _| {
        let start = Instant::now();
        let network = subjects[index].start(programs)?;
        let ready_ms = elapsed_ms(start);
        network.stop().map(|()| ready_ms)
    })?;
    let networks = subjects.iter().map(|it| it.start(programs));
    let networks = networks.collect::<Result<Vec<_>>>()?;
    let payments = repeats * PAYMENTS_PER_REPEAT;
    compare("pay, mine, check", payments, &|index, _| {
        networks[index].pay_mine_check()
    })?;
    compare("mine 101 blocks", repeats, &|index, _| {
        networks[index].mine_many()
    })?;
    compare("snapshot and revert", repeats, &|index, repeat| {
        networks[index].snapshot_and_revert(repeat)
    })?;
    networks.into_iter().try_for_each(Steps::stop)
}

pub(super) struct Synod {
    pub(super) process: Process,
    pub(super) control: SocketAddr,
    token: String,
    explorer: SocketAddr,
    _data: TempDir,
}

impl Synod {
    fn start(programs: &Programs, options: &[&str]) -> Result<Self> {
        let network = [
            "--preset",
            "regtest",
            "--block-time",
            "86400s",
            "--nodes",
            "1",
        ];
        Self::up(programs, &[&network[..], options].concat())
    }

    pub(super) fn up(programs: &Programs, options: &[&str]) -> Result<Self> {
        let data = scratch()?;
        let mut command = programs.command("synod");
        command.args(["up", "--ci", "--ports", "auto", "--data"]);
        let process = spawn(command.arg(data.path()).args(options))?;
        let line = process.first_output_line();
        let line = line.with_context(|| format!("synod up failed: {}", process.log()))?;
        let endpoints = EndpointsFile::parse("the output of synod up", &line)?;
        let control = endpoints.control.context("there is no control plane")?;
        let address = |url: &str| url.trim_start_matches("http://").parse::<SocketAddr>();
        Ok(Self {
            process,
            control: address(&control.url)?,
            token: format!("Bearer {}", control.token),
            explorer: address(&endpoints.explorer.url)?,
            _data: data,
        })
    }

    pub(super) fn post(&self, control: &mut Client, route: &str, body: &Value) -> Result<Value> {
        let call = Call::json(&format!("/control/v1/{route}"), body).authorized(&self.token)?;
        Ok(serde_json::from_slice(&control.send(&call)?)?)
    }
}

impl Steps for Synod {
    fn pay_mine_check(&self) -> Result<f64> {
        let mut control = Client::connect(self.control)?;
        let payment = json!({"address": PAYOUT, "amount_sat": 10_000});
        let start = Instant::now();
        let paid = self.post(&mut control, "faucet", &payment)?;
        self.post(&mut control, "mine", &json!({"blocks": 1}))?;
        let mined_ms = elapsed_ms(start);
        let txid = paid["txid"].as_str().context("the faucet named no txid")?;
        let mut explorer = Client::connect(self.explorer)?;
        let start = Instant::now();
        let status = explorer.get_json(&format!("/api/tx/{txid}/status"))?;
        ensure!(status["confirmed"] == true, "{txid} is not confirmed");
        Ok(mined_ms + elapsed_ms(start))
    }

    fn mine_many(&self) -> Result<f64> {
        let mut control = Client::connect(self.control)?;
        let start = Instant::now();
        self.post(&mut control, "mine", &json!({"blocks": MANY_BLOCKS}))?;
        Ok(elapsed_ms(start))
    }

    fn snapshot_and_revert(&self, number: usize) -> Result<f64> {
        let (mut control, name) = (Client::connect(self.control)?, format!("s{number}"));
        let start = Instant::now();
        self.post(&mut control, "snapshots", &json!({"name": name}))?;
        self.post(
            &mut control,
            &format!("snapshots/{name}/revert"),
            &json!({}),
        )?;
        Ok(elapsed_ms(start))
    }

    fn stop(self: Box<Self>) -> Result<()> {
        stop(self.process)
    }
}

/// Anvil, which is killed when dropped.
struct Anvil {
    _process: Process,
    port: Port,
}

impl Anvil {
    fn start(program: &Path) -> Result<Self> {
        let port = Port::reserve()?;
        let mut command = Command::new(program);
        command.args(["--no-mining", "--silent", "--port"]);
        let process = spawn(
            command
                .arg(port.address.port().to_string())
                .stdin(Stdio::null()),
        )?;
        poll("Anvil's first response", || {
            let client = Client::connect(port.address);
            Ok(client.is_ok_and(|mut it| it.rpc(None, "eth_blockNumber", &json!([])).is_ok()))
        })?;
        Ok(Self {
            _process: process,
            port,
        })
    }
}

impl Steps for Anvil {
    fn pay_mine_check(&self) -> Result<f64> {
        let mut client = Client::connect(self.port.address)?;
        let accounts = client.rpc(None, "eth_accounts", &json!([]))?;
        let payment = json!([{"from": accounts[0], "to": accounts[1], "value": "0x1"}]);
        let start = Instant::now();
        let hash = client.rpc(None, "eth_sendTransaction", &payment)?;
        client.rpc(None, "evm_mine", &json!([]))?;
        let receipt = client.rpc(None, "eth_getTransactionReceipt", &json!([hash]))?;
        ensure!(!receipt.is_null(), "{hash} is not confirmed");
        Ok(elapsed_ms(start))
    }

    fn mine_many(&self) -> Result<f64> {
        let mut client = Client::connect(self.port.address)?;
        let start = Instant::now();
        client.rpc(None, "anvil_mine", &json!([format!("{MANY_BLOCKS:#x}")]))?;
        Ok(elapsed_ms(start))
    }

    fn snapshot_and_revert(&self, _: usize) -> Result<f64> {
        let mut client = Client::connect(self.port.address)?;
        let start = Instant::now();
        let id = client.rpc(None, "evm_snapshot", &json!([]))?;
        let is_reverted = client.rpc(None, "evm_revert", &json!([id]))?;
        ensure!(is_reverted == true, "Anvil did not revert");
        Ok(elapsed_ms(start))
    }

    fn stop(self: Box<Self>) -> Result<()> {
        Ok(())
    }
}
