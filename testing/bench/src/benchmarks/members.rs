//! Latency and throughput of finality in permissioned networks.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use synod_fixtures::{Form, Key, Payment, Spendable};
use synod_primitives::{Block, Transaction};
use synod_script::{Address, Network};

use super::Workload;
use crate::http::{Call, Load};
use crate::programs::{Port, Programs, Service, output, scratch};
use crate::stats::{Samples, Table, elapsed_ms};

pub(super) const METHOD: &str = "Four members, each a process. Latency counts from submitting a payment to an idle network until that member reports it\n\
    final; throughput is that of independent payments over 16 connections. CPU is the sum over all members.";

const MEMBERS: usize = 4;
const CONNECTIONS: usize = 16;
const FEE_SAT: i64 = 500;
/// The pause before each timed payment. Networks of earlier releases make at most six blocks per
/// second, so faster payments would wait for the clock.
pub(super) const REST: Duration = Duration::from_millis(230);

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let key = Key::from_seed(0);
    for engine in ["bft", "raft", "paxos"] {
        let folder = scratch()?;
        let nodes = start(programs, engine, MEMBERS, folder.path(), key).context(engine)?;
        let payments = payments(&nodes, key, workload.size.splits).context(engine)?;
        let (single, many) = payments.split_at(workload.size.repeats);
        let idle = single
            .iter()
            .zip(nodes.iter().cycle())
            .map(|(payment, node)| {
                std::thread::sleep(REST);
                finalize_ms(node, payment)
            });
        let idle = Samples(idle.collect::<Result<_>>().context(engine)?);
        table.add(engine, "final when idle, ms", idle.median());

        let calls: Vec<Call> = many.iter().map(Call::payment).collect();
        let cpu_seconds = || nodes.iter().map(Service::cpu_seconds).sum::<Result<f64>>();
        let (before, start) = (cpu_seconds()?, Instant::now());
        finalize_all(&nodes, &calls).context(engine)?;
        let count = calls.len() as f64;
        table.add(
            engine,
            "payments final per second",
            count / start.elapsed().as_secs_f64(),
        );
        table.add(
            engine,
            "CPU per payment, µs",
            (cpu_seconds()? - before) * 1e6 / count,
        );
    }
    Ok(())
}

/// Creates a network whose first blocks pay `key`, and starts its members.
pub(super) fn start(
    programs: &Programs,
    engine: &str,
    count: usize,
    folder: &Path,
    key: Key,
) -> Result<Vec<Service>> {
    let data = |index: usize| folder.join(format!("member-{index}"));
    let spec = folder.join("network.toml");
    let payout = Address::from_script(key.script_pubkey(Form::P2wpkh).as_bytes());
    let payout = payout
        .context("P2WPKH has an address")?
        .format(Network::Regtest);
    let mut create = programs.command("synod-node");
    create.args(["create-network", "--engine", engine, "--payout", &payout]);
    for index in 0..count {
        let mut member = programs.command("synod-node");
        create
            .arg("--member")
            .arg(output(member.args(["member", "--data"]).arg(data(index)))?);
    }
    output(create.arg("--data").arg(data(0)).arg(&spec))?;
    let ports: Vec<Port> = (0..count).map(|_| Port::reserve()).collect::<Result<_>>()?;
    let urls: Vec<String> = ports.iter().map(Port::url).collect();
    let members = ports.into_iter().enumerate().map(|(index, port)| {
        let mut command = programs.command("synod-node");
        command
            .args(["--log", "error", "run", "--network"])
            .arg(&spec);
        for url in urls.iter().filter(|it| **it != port.url()) {
            command.args(["--peer", url]);
        }
        Service::start(command.arg("--data").arg(data(index)), port)
    });
    members.collect()
}

/// Splits the first coinbases on the network, and signs a payment from each resulting coin.
pub(super) fn payments(
    nodes: &[Service],
    key: Key,
    (splits, coins): (u32, u32),
) -> Result<Vec<Transaction>> {
    let spend = |coin: &Spendable, outputs: u32| {
        let value = coin.value() / i64::from(outputs) - FEE_SAT;
        let payment = Payment::new().spend_signed(coin, key, Form::P2wpkh);
        (0..outputs)
            .fold(payment, |it, _| {
                it.pay(value, coin.output.script_pubkey.clone())
            })
            .build()
    };
    let mut funding = Vec::new();
    for height in 1..=splits {
        let mut client = nodes[0].client()?;
        let block = client.get_json(&format!("/v1/blocks/at/{height}"))?;
        let hash = block["hash"].as_str().context("the block has no hash")?;
        let block = Block::decode(&client.send(&Call::get(&format!("/v1/blocks/{hash}/raw")))?)?;
        let split = spend(&Spendable::of(&block.transactions()[0], 0), coins);
        finalize_ms(&nodes[0], &split)?;
        // Every member must have the coins before it receives a payment from them.
        let path = format!("/v1/transactions/{}", split.txid());
        for node in nodes {
            node.client()?.wait_for(&path, |it| it["final"] == true)?;
        }
        funding.push(split);
    }
    let coins = funding
        .iter()
        .flat_map(|split| (0..coins).map(|vout| Spendable::of(split, vout)));
    Ok(coins.map(|coin| spend(&coin, 1)).collect())
}

/// Submits a payment and returns the time until the same member reports it final.
fn finalize_ms(node: &Service, payment: &Transaction) -> Result<f64> {
    let mut client = node.client()?;
    let start = Instant::now();
    client.send(&Call::payment(payment))?;
    client.wait_for(&format!("/v1/transactions/{}", payment.txid()), |it| {
        it["final"] == true
    })?;
    Ok(elapsed_ms(start))
}

/// Spreads payments over the members, and waits until every mempool is empty. Members store only
/// decided blocks, so the payments are final then.
fn finalize_all(nodes: &[Service], payments: &[Call]) -> Result<()> {
    let addresses = nodes.iter().map(|it| it.port.address).cycle();
    let load = Load {
        connections: addresses.take(CONNECTIONS).collect(),
        pause: Duration::ZERO,
        allows_shedding: false,
    };
    load.once(payments)?;
    for node in nodes {
        node.client()?
            .wait_for("/v1/mempool", |it| it["transactions"] == 0)?;
    }
    Ok(())
}
