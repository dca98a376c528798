//! The time from submitting a signed payment until it is final, beside a put to etcd.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use synod_fixtures::Key;

use super::members::{self, REST};
use super::records::start_etcd;
use super::{Size, Workload};
use crate::http::{Call, Client, poll};
use crate::programs::{Programs, Service, scratch};
use crate::stats::{Samples, Table, elapsed_ms};

pub(super) const METHOD: &str = "Three members (bft: four), each a process, and with `--etcd` three etcd processes behind their JSON gateway. One client submits a signed payment\n\
    and waits for that member's event that it is in a block, which is final; to etcd it sends a put. Under bft the members take turns to propose.";

/// The numbers of idle and of back-to-back writes, as multiples of [`Size::repeats`].
const IDLE: usize = 2;
const BACK_TO_BACK: usize = 10;

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let size = &workload.size;
    for (engine, count) in [("bft", 4), ("raft", 3), ("paxos", 3)] {
        measure_members(programs, engine, count, size, table).context(engine)?;
    }
    match &workload.etcd {
        Some(program) => measure_etcd(program, size, table).context("etcd"),
        None => Ok(()),
    }
}

fn measure_members(
    programs: &Programs,
    engine: &str,
    count: usize,
    size: &Size,
    table: &mut Table,
) -> Result<()> {
    let (key, folder) = (Key::from_seed(0), scratch()?);
    let nodes = members::start(programs, engine, count, folder.path(), key)?;
    let coins = u32::try_from(2 * (IDLE + BACK_TO_BACK) * size.repeats)?;
    let mut payments = members::payments(&nodes, key, (1, coins))?.into_iter();
    let targets = match engine {
        "bft" => vec![("any member", &nodes[0])],
        _ => leader_and_follower(&nodes, is_leader)?,
    };
    for (role, node) in targets {
        let mut client = node.client()?;
        let mut events = node.client()?.subscribe("/v1/events?topics=transactions")?;
        measure(&format!("{engine}, {role}"), size, table, || {
            let payment = payments.next().context("no payment is left")?;
            let txid = payment.txid().to_string();
            client.send(&Call::payment(&payment))?;
            events.wait_for(|event| event["txid"] == txid && event["reason"] == "mined")
        })?;
    }
    Ok(())
}

fn is_leader(node: &Service) -> Result<bool> {
    let status = node.client()?.get_json("/v1/members")?;
    let members = status["members"]
        .as_array()
        .context("no members are listed")?;
    Ok(members
        .iter()
        .any(|member| member["is_self"] == true && member["key"] == status["leader"]))
}

fn measure_etcd(program: &Path, size: &Size, table: &mut Table) -> Result<()> {
    let folder = scratch()?;
    let members = start_etcd(program, folder.path())?;
    let addresses = Vec::from_iter(members.iter().map(|(_, port, _)| port.address));
    let targets = leader_and_follower(&addresses, |address| {
        let call = Call::json("/v3/maintenance/status", &json!({}));
        let status: Value = serde_json::from_slice(&Client::connect(*address)?.send(&call)?)?;
        Ok(status["leader"] == status["header"]["member_id"])
    })?;
    let put = Call::json("/v3/kv/put", &json!({"key": "a2V5", "value": "dmFsdWU="}));
    for (role, address) in targets {
        let mut client = Client::connect(*address)?;
        measure(&format!("etcd, {role}"), size, table, || {
            client.send(&put).map(drop)
        })?;
    }
    Ok(())
}

/// Waits until a member leads; returns it and another one, with their roles.
fn leader_and_follower<T>(
    members: &[T],
    is_leader: impl Fn(&T) -> Result<bool>,
) -> Result<Vec<(&'static str, &T)>> {
    let mut index = 0;
    poll("a leader", || {
        index = (index + 1) % members.len();
        is_leader(&members[index])
    })?;
    let follower = &members[(index + 1) % members.len()];
    Ok(vec![("leader", &members[index]), ("follower", follower)])
}

fn measure(
    row: &str,
    size: &Size,
    table: &mut Table,
    mut write: impl FnMut() -> Result<()>,
) -> Result<()> {
    let mut sample = |count: usize, pause: Duration| {
        let times = (0..count * size.repeats).map(|_| {
            std::thread::sleep(pause);
            let start = Instant::now();
            write().map(|()| elapsed_ms(start))
        });
        times.collect::<Result<_>>().map(Samples)
    };
    table.add(row, "idle, median ms", sample(IDLE, REST)?.median());
    let busy = sample(BACK_TO_BACK, Duration::ZERO)?;
    table.add(row, "back to back, median ms", busy.median());
    // A median would hide occasional waits for a timer.
    let mean = busy.0.iter().sum::<f64>() / busy.0.len() as f64;
    table.add(row, "back to back, mean ms", mean);
    Ok(())
}
