//! What one payment costs, as the wallet's history grows.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context as _, Result};

use super::{MANUAL_MINING, PAYMENTS_PER_BLOCK, Shop, connect};
use crate::benchmarks::Workload;
use crate::http::{Call, Client};
use crate::programs::{Programs, cpu_seconds, peak_memory_mb, scratch, stop};
use crate::stats::{Samples, Table, elapsed_ms, grouped};

pub(crate) const METHOD: &str = "One client pays through the wallet service of a durable `synod up`, with a block after every 20 payments. CPU and memory are those of the whole\n\
network, mining included. Balance and first page of the history are each read right after a payment. Requests to node and explorer, and with `--strace`\n\
new connections and fsyncs, are counted per payment between two blocks. Each history has its own network, and they take turns.";

pub(crate) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let (size, data) = (&workload.size, scratch()?);
    let mut networks = Vec::new();
    for (number, &history) in size.wallet_payments.iter().enumerate() {
        let directory = data.path().join(number.to_string());
        let shop = Shop::start(programs.command("synod"), &directory, MANUAL_MINING)?;
        Payer::new(&shop)?.pay(history)?;
        shop.mine()?;
        networks.push((history, shop, Costs::default()));
    }
    // Taking turns keeps a machine whose speed drifts from favoring one of them.
    let payments = size.timed_payments.min(PAYMENTS_PER_BLOCK);
    for _ in 0..size.timed_payments / payments {
        for (_, shop, costs) in &mut networks {
            costs.measure(shop, payments)?;
        }
    }
    for (history, shop, costs) in networks {
        let row = format!("after {} payments", grouped(history));
        let cpu_ms = costs.cpu_s * 1e3 / costs.payment.0.len() as f64;
        table.add(&row, "payment, ms", costs.payment.median());
        table.add(&row, "CPU, ms", cpu_ms);
        table.add(&row, "balance, ms", costs.balance.median());
        table.add(&row, "first page, ms", costs.first_page.median());
        table.add(&row, "peak memory, MB", peak_memory_mb(&shop.process)?);
        stop(shop.process)?;
    }
    count_operations(programs, workload, table)
}

/// The measurements on one network; times are in milliseconds.
#[derive(Default)]
struct Costs {
    payment: Samples,
    cpu_s: f64,
    balance: Samples,
    first_page: Samples,
}

impl Costs {
    /// Adds some payments and one read of each kind, and leaves the mempool empty.
    fn measure(&mut self, shop: &Shop, payments: u32) -> Result<()> {
        let (mut payer, cpu_before) = (Payer::new(shop)?, cpu_seconds(&shop.process)?);
        self.payment.0.extend(payer.pay(payments)?.0);
        self.cpu_s += cpu_seconds(&shop.process)? - cpu_before;
        for (samples, path) in [
            (&mut self.balance, "/shop/balance"),
            (&mut self.first_page, "/shop/history"),
        ] {
            payer.pay(1)?;
            samples.0.push(payer.time(&shop.get(path)?)?);
        }
        shop.mine()
    }
}

/// Counts on a network of its own, because tracing slows it down.
fn count_operations(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let folder = scratch()?;
    let trace = folder.path().join("trace");
    let mut command = programs.command("synod");
    if let Some(strace) = &workload.strace {
        let synod = std::mem::replace(&mut command, Command::new(strace));
        // With -D the child is synod itself, which therefore gets the signal to stop.
        command.args(["-D", "-f", "-e", "trace=connect,fsync,fdatasync", "-o"]);
        command
            .arg(&trace)
            .arg(synod.get_program())
            .stdin(Stdio::null());
    }
    let shop = Shop::start(command, &folder.path().join("network"), MANUAL_MINING)?;
    let totals = || {
        let mut totals = vec![("requests", served_requests(&shop)?)];
        if workload.strace.is_some() {
            totals.push(("connections", traced_calls(&trace, "connect(")?));
            totals.push(("fsyncs", traced_calls(&trace, "sync(")?));
        }
        anyhow::Ok(totals)
    };
    let mut payer = Payer::new(&shop)?;
    // The first payment also syncs the wallet, and the last before a block mines it.
    payer.pay(1)?;
    let payments = workload.size.timed_payments.min(PAYMENTS_PER_BLOCK - 2);
    let before = totals()?;
    payer.pay(payments)?;
    for ((column, after), (_, before)) in totals()?.into_iter().zip(before) {
        table.add(
            "per payment",
            column,
            (after - before) / f64::from(payments),
        );
    }
    stop(shop.process)
}

/// Returns how many requests node and explorer have served, except those for their metrics.
fn served_requests(shop: &Shop) -> Result<f64> {
    let mut total = 0.0;
    for url in [&shop.endpoints.nodes[0].url, &shop.endpoints.explorer.url] {
        let metrics = connect(url)?.send(&Call::get("/metrics"))?;
        for line in std::str::from_utf8(&metrics)?.lines() {
            if line.contains("http_requests_total{") && !line.contains("\"/metrics\"") {
                let (_, count) = line.rsplit_once(' ').context("a metric has no value")?;
                total += count.parse::<f64>()?;
            }
        }
    }
    Ok(total)
}

fn traced_calls(trace: &Path, pattern: &str) -> Result<f64> {
    Ok(std::fs::read_to_string(trace)?.matches(pattern).count() as f64)
}

/// Makes payments over one connection, and mines them.
struct Payer<'a> {
    shop: &'a Shop,
    client: Client,
    paid: u32,
}

impl<'a> Payer<'a> {
    fn new(shop: &'a Shop) -> Result<Self> {
        Ok(Self {
            shop,
            client: shop.client()?,
            paid: 0,
        })
    }

    /// Returns the milliseconds that each payment took.
    fn pay(&mut self, count: u32) -> Result<Samples> {
        let (payment, mut samples) = (self.shop.payment()?, Samples::default());
        for _ in 0..count {
            samples.0.push(self.time(&payment)?);
            self.paid += 1;
            if self.paid.is_multiple_of(PAYMENTS_PER_BLOCK) {
                self.shop.mine()?;
            }
        }
        Ok(samples)
    }

    fn time(&mut self, call: &Call) -> Result<f64> {
        let start = Instant::now();
        self.client.send(call)?;
        Ok(elapsed_ms(start))
    }
}
