//! Writes and reads of key-value records, beside etcd.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use synod_api::endpoints::EndpointsFile;
use synod_harness::Process;

use super::members::REST;
use super::{Size, Workload};
use crate::http::{Call, Client, Load, poll};
use crate::programs::{Port, Programs, Service, memory_mb, scratch, spawn};
use crate::stats::{Samples, Table, elapsed_ms, grouped};

pub(super) const METHOD: &str = "A durable `synod up` with three members (bft: four), and with `--etcd` three etcd processes behind their JSON gateway. A put is a request to the\n\
    wallet service that returns when the write is final; the connections share four wallets. Keys are loaded in batches of 1,000 under raft, and\n\
    read over one connection from an explorer in its own process.";

const STORE: &str = "bench";
const WALLETS: usize = 4;
const CONNECTIONS: usize = 16;
/// How many different keys are put, in rotation.
const PUT_KEYS: usize = 256;
const MERGE: &str = "?merge=true";
const ETCD_MEMBERS: usize = 3;
const BATCH: usize = 1_000;
/// How many different keys are read, spread over the store.
const READ_KEYS: usize = 1_000;
/// Like the keys, it is also valid base64, which etcd's gateway requires.
const VALUE: &str = "0123456789abcdef";

fn key(number: usize) -> String {
    format!("key{number:09}")
}

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    if !programs.synod_offers(&["up"], "--max-data-bytes")? {
        return Ok(());
    }
    let size = &workload.size;
    for (engine, members) in [("bft", "4"), ("raft", "3")] {
        let folder = scratch()?;
        let network = Network::start(programs, engine, members, folder.path()).context(engine)?;
        for (variant, wallets, query) in [
            ("", WALLETS, ""),
            (", merged", WALLETS, MERGE),
            (", merged, one wallet", 1, MERGE),
        ] {
            let puts = (0..PUT_KEYS)
                .map(|number| network.put(number % wallets, number..number + 1, query));
            let puts: Vec<Call> = puts.collect::<Result<_>>()?;
            let row = format!("put, {engine}{variant}");
            measure_puts(network.wallet, &puts, size, &row, table).context(engine)?;
        }
        if engine == "raft" {
            measure_reads(programs, &network, size, table)?;
        }
    }
    if let Some(program) = &workload.etcd {
        let folder = scratch()?;
        let members = start_etcd(program, folder.path())?;
        let put = |it| Call::json("/v3/kv/put", &json!({"key": key(it), "value": VALUE}));
        let puts = Vec::from_iter((0..PUT_KEYS).map(put));
        measure_puts(members[0].1.address, &puts, size, "put, etcd", table)?;
    }
    Ok(())
}

/// A network with a store that all its wallets may write to.
struct Network {
    _process: Process,
    endpoints: EndpointsFile,
    wallet: SocketAddr,
}

impl Network {
    fn start(programs: &Programs, engine: &str, members: &str, data: &Path) -> Result<Self> {
        let mut command = programs.command("synod");
        command.args(["up", "--ci", "--ports=auto", "--engine", engine]);
        command.args(["--nodes", members, "--data"]).arg(data);
        let process = spawn(command.args((0..WALLETS).map(|it| format!("--wallet=w{it}=1btc"))))?;
        let line = process.first_output_line();
        let line = line.with_context(|| format!("synod up failed: {}", process.log()))?;
        let endpoints = EndpointsFile::parse("the output of synod up", &line)?;
        let network = Self {
            _process: process,
            wallet: endpoints.wallet.url.trim_start_matches("http://").parse()?,
            endpoints,
        };
        let mut client = Client::connect(network.wallet)?;
        let mut writers = Vec::new();
        for wallet in 1..WALLETS {
            let call = network.authorize(Call::get(&format!("/v1/wallets/w{wallet}/writer")))?;
            writers.push(serde_json::from_slice::<Value>(&client.send(&call)?)?["address"].take());
        }
        let store = json!({"store": STORE, "writers": writers, "wait": "final"});
        client.send(&network.authorize(Call::json("/v1/wallets/w0/stores", &store))?)?;
        // A wallet's first write takes an additional transaction.
        for wallet in 1..WALLETS {
            client.send(&network.put(wallet, 0..1, "")?)?;
        }
        Ok(network)
    }

    fn authorize(&self, call: Call) -> Result<Call> {
        call.authorized(&format!("Bearer {}", self.endpoints.wallet.token))
    }

    /// Returns a request that puts some keys; the wallets take turns.
    fn put(&self, turn: usize, keys: std::ops::Range<usize>, query: &str) -> Result<Call> {
        let puts = Vec::from_iter(keys.map(|it| json!({"key": key(it), "value": VALUE})));
        let path = format!(
            "/v1/wallets/w{}/stores/{STORE}/records{query}",
            turn % WALLETS
        );
        self.authorize(Call::json(&path, &json!({"put": puts, "wait": "final"})))
    }
}

fn measure_puts(
    server: SocketAddr,
    puts: &[Call],
    size: &Size,
    row: &str,
    table: &mut Table,
) -> Result<()> {
    let mut client = Client::connect(server)?;
    let idle = puts.iter().take(2 * size.repeats).map(|put| {
        std::thread::sleep(REST);
        let start = Instant::now();
        client.send(put)?;
        Ok(elapsed_ms(start))
    });
    let idle = Samples(idle.collect::<Result<_>>()?);
    table.add(row, "one client, ms", idle.median());
    let loaded = Load::new(server, CONNECTIONS).repeat(puts, 3 * size.load_time)?;
    table.add(row, "16 clients, per second", loaded.per_second);
    Ok(())
}

fn measure_reads(
    programs: &Programs,
    network: &Network,
    size: &Size,
    table: &mut Table,
) -> Result<()> {
    let data = scratch()?;
    let mut command = programs.command("synod-explorer");
    command.args(["--log", "warn", "--esplora-listen", "127.0.0.1:0", "--node"]);
    command.arg(&network.endpoints.nodes[0].url);
    let explorer = Service::start(command.arg("--data").arg(data.path()), Port::reserve()?)?;
    let path = |number, consistency| {
        let key = key(number);
        format!("/v1/stores/{STORE}/record?key={key}&consistency={consistency}")
    };
    let mut loaded = 0;
    for &keys in size.record_keys {
        let batches = (loaded..keys).step_by(BATCH).enumerate();
        let batches =
            batches.map(|(turn, first)| network.put(turn, first..keys.min(first + BATCH), ""));
        let batches: Vec<Call> = batches.collect::<Result<_>>()?;
        let start = Instant::now();
        Load::new(network.wallet, WALLETS).once(&batches)?;
        let rate = (keys - loaded) as f64 / start.elapsed().as_secs_f64();
        loaded = keys;
        let mut client = explorer.client()?;
        client.wait_for(&path(keys - 1, "linearizable"), |_| true)?;
        let row = format!("read, {} keys", grouped(keys));
        for (consistency, column) in [
            ("latest", "one client, ms"),
            ("linearizable", "linearizable, ms"),
        ] {
            let numbers = (0..keys).step_by(keys.div_ceil(READ_KEYS));
            let reads = Vec::from_iter(numbers.map(|it| Call::get(&path(it, consistency))));
            let read = Load::new(explorer.port.address, 1).repeat(&reads, size.load_time)?;
            table.add(&row, column, read.latencies_ms.median());
        }
        table.add(&row, "explorer's memory, MB", memory_mb(&explorer.process)?);
        table.add(&row, "keys loaded per second", rate);
    }
    Ok(())
}

/// Starts a cluster and waits until it has a leader; returns each member with its client and peer ports.
pub(super) fn start_etcd(program: &Path, folder: &Path) -> Result<Vec<(Process, Port, Port)>> {
    let ports = (0..ETCD_MEMBERS).map(|_| Ok((Port::reserve()?, Port::reserve()?)));
    let ports: Vec<(Port, Port)> = ports.collect::<Result<_>>()?;
    let peers = ports.iter().enumerate();
    let cluster = Vec::from_iter(peers.map(|(name, (_, peer))| format!("{name}={}", peer.url())));
    let mut members = Vec::new();
    for (name, (client, peer)) in ports.into_iter().enumerate() {
        let mut command = Command::new(program);
        command.arg("--data-dir").arg(folder.join(name.to_string()));
        command.args([
            format!("--name={name}"),
            format!("--initial-cluster={}", cluster.join(",")),
            format!("--listen-client-urls={}", client.url()),
            format!("--advertise-client-urls={}", client.url()),
            format!("--listen-peer-urls={}", peer.url()),
            format!("--initial-advertise-peer-urls={}", peer.url()),
        ]);
        members.push((spawn(&mut command)?, client, peer));
    }
    let (first, port, _) = &mut members[0];
    poll("etcd", || {
        anyhow::ensure!(first.is_running(), "etcd failed to start: {}", first.log());
        let health = Client::connect(port.address).and_then(|mut it| it.get_json("/health"));
        Ok(health.is_ok_and(|it| it["health"] == "true"))
    })?;
    Ok(members)
}
