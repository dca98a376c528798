//! The whole path of many payments: submitted, final and indexed, while a client reads from the explorer.

use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use synod_fixtures::Key;
use synod_primitives::{Transaction, hex};

use super::{Workload, members};
use crate::http::{Call, Client, Load};
use crate::programs::{Programs, Service, scratch};
use crate::stats::{Samples, Table, elapsed_ms};

pub(super) const METHOD: &str = "Three raft members and an explorer, each a process. 64 connections submit independent, signed payments to the members or to\n\
`POST /api/tx`; each rate counts from the first request until all payments have reached that stage. Meanwhile one client reads the explorer's tip, 10 ms apart.\n\
A read is stale if it lacks a block that the explorer's node had shown before. CPU is the sum over all four processes.";

const MEMBERS: usize = 3;
const CONNECTIONS: usize = 64;
const READ_PAUSE: Duration = Duration::from_millis(10);
const TIP: &str = "/api/blocks/tip/height";
const STAGES: [&str; 3] = ["submitted/s", "final/s", "indexed/s"];

/// Where payments are submitted.
#[derive(Clone, Copy)]
enum Entry {
    Nodes,
    Explorer,
}

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let key = Key::from_seed(0);
    for (row, entry) in [
        ("through the nodes", Entry::Nodes),
        ("through the explorer", Entry::Explorer),
    ] {
        let folder = scratch()?;
        let nodes = members::start(programs, "raft", MEMBERS, folder.path(), key)?;
        let payments = members::payments(&nodes, key, workload.size.splits)?;
        let explorer = programs.explorer(&nodes[0], &folder.path().join("explorer"))?;
        let network = Network { nodes, explorer };
        network.measure(entry, &payments, row, table).context(row)?;
    }
    Ok(())
}

struct Network {
    nodes: Vec<Service>,
    explorer: Service,
}

impl Network {
    fn measure(
        &self,
        entry: Entry,
        payments: &[Transaction],
        row: &str,
        table: &mut Table,
    ) -> Result<()> {
        let first_height = self.wait_for_index()?;
        let (cpu_before, count) = (self.cpu_seconds()?, payments.len() as f64);
        let (node, explorer) = (self.nodes[0].port.address, self.explorer.port.address);
        let (running, stopped) = channel::<()>();
        let reader = std::thread::spawn(move || {
            read_tips(
                &mut Client::connect(node)?,
                &mut Client::connect(explorer)?,
                &stopped,
            )
        });
        let seconds = self.submit(entry, payments)?;
        drop(running);
        let (reads_ms, stale) = reader.join().ok().context("the reader panicked")??;
        for (stage, seconds) in STAGES.into_iter().zip(seconds) {
            table.add(row, stage, count / seconds);
        }
        table.add(
            row,
            "CPU each, µs",
            (self.cpu_seconds()? - cpu_before) * 1e6 / count,
        );
        table.add(row, "read p50, ms", reads_ms.median());
        table.add(row, "read p99, ms", reads_ms.percentile(99));
        table.add(row, "stale reads", f64::from(stale));
        let blocks = self.check_blocks(first_height, payments.len())?;
        table.add(row, "payments per block", count / blocks as f64);
        Ok(())
    }

    /// Returns the seconds until all payments have reached each of the [`STAGES`].
    fn submit(&self, entry: Entry, payments: &[Transaction]) -> Result<[f64; 3]> {
        let mut load = Load::new(self.explorer.port.address, CONNECTIONS);
        let calls: Vec<Call> = match entry {
            Entry::Explorer => payments.iter().map(broadcast).collect(),
            Entry::Nodes => {
                let addresses = self.nodes.iter().map(|it| it.port.address).cycle();
                load.connections = addresses.take(CONNECTIONS).collect();
                payments.iter().map(Call::payment).collect()
            }
        };
        let start = Instant::now();
        load.once(&calls)?;
        let submitted = start.elapsed();
        // Members store only decided blocks, so a payment that has left the mempool is final.
        for node in &self.nodes {
            node.client()?
                .wait_for("/v1/mempool", |it| it["transactions"] == 0)?;
        }
        let decided = start.elapsed();
        self.wait_for_index()?;
        Ok([submitted, decided, start.elapsed()].map(|it| it.as_secs_f64()))
    }

    /// Waits until the explorer has the highest block of any member; returns its height.
    fn wait_for_index(&self) -> Result<u64> {
        let mut best = 0;
        for node in &self.nodes {
            best = best.max(height(&mut node.client()?)?);
        }
        self.explorer
            .client()?
            .wait_for(TIP, |it| it.as_u64() >= Some(best))?;
        Ok(best)
    }

    /// Checks that the indexed blocks above a height hold all payments; returns the number of those blocks.
    fn check_blocks(&self, above: u64, payments: usize) -> Result<u64> {
        let (tip, mut client, mut found) = (self.wait_for_index()?, self.explorer.client()?, 0);
        for height in above + 1..=tip {
            let hash = client.send(&Call::get(&format!("/api/block-height/{height}")))?;
            let block = client.get_json(&format!("/api/block/{}", std::str::from_utf8(&hash)?))?;
            found += block["tx_count"]
                .as_u64()
                .context("the block has no tx_count")?
                - 1;
        }
        ensure!(
            found == payments as u64,
            "the explorer has {found} of {payments} payments"
        );
        Ok(tip - above)
    }

    fn cpu_seconds(&self) -> Result<f64> {
        self.nodes
            .iter()
            .chain([&self.explorer])
            .map(Service::cpu_seconds)
            .sum()
    }
}

fn broadcast(payment: &Transaction) -> Call {
    Call::post("/api/tx", "text/plain", hex::encode(payment.raw()).into())
}

fn height(node: &mut Client) -> Result<u64> {
    node.get_json("/v1/chain")?["height"]
        .as_u64()
        .context("the chain has no height")
}

/// Reads the explorer's tip until the channel closes; returns the latencies and the number of stale reads.
fn read_tips(
    node: &mut Client,
    explorer: &mut Client,
    stopped: &Receiver<()>,
) -> Result<(Samples, u32)> {
    let (mut reads_ms, mut stale) = (Samples::default(), 0);
    loop {
        let (expected, start) = (height(node)?, Instant::now());
        stale += u32::from(explorer.get_json(TIP)?.as_u64() < Some(expected));
        reads_ms.0.push(elapsed_ms(start));
        if stopped.recv_timeout(READ_PAUSE) != Err(RecvTimeoutError::Timeout) {
            return Ok((reads_ms, stale));
        }
    }
}
