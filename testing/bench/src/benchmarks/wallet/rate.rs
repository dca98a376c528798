//! How many recipients one wallet pays per second, with single payments and with payouts.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use serde_json::json;

use super::{Shop, connect, recipient};
use crate::benchmarks::{PAYOUT, Workload};
use crate::http::{Load, poll};
use crate::programs::{Programs, scratch, stop};
use crate::stats::Table;

pub(crate) const METHOD: &str = "16 clients pay from one wallet that starts with one coin, while a block is mined every second. Each request has one recipient, who counts when\n\
the explorer shows the output. Refused payments are repeated. Payouts are timed from the first request until the last is in the mempool.";

const CLIENTS: usize = 16;
const COLUMN: &str = "recipients per second";
/// The capacity of a payout queue.
const MAX_QUEUED: u32 = 10_000;
/// The pause after a request that could not pay.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// Payments are limited per block, so they run this many times as long as other loads.
const LOAD_TIMES: u32 = 10;

pub(crate) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let data = scratch()?;
    let mining = ["--mine", "interval", "--block-time", "1s"];
    let shop = Shop::start(programs.command("synod"), data.path(), &mining)?;
    // Earlier releases have no payouts. They come first, because payments may still be unsent when their time is over.
    if shop.read("/shop/payout-queue").is_ok() {
        table.add(
            "payouts",
            COLUMN,
            payout_rate(&shop, workload.size.payouts)?,
        );
        shop.mine()?;
    }
    table.add(
        "single payments",
        COLUMN,
        payment_rate(&shop, workload.size.load_time * LOAD_TIMES)?,
    );
    stop(shop.process)
}

fn payout_rate(shop: &Shop, count: u32) -> Result<f64> {
    let payout = shop.post("/shop/payouts", &recipient())?;
    let flush = shop.post("/shop/payout-queue/flush", &json!({}))?;
    let start = Instant::now();
    for sent in (0..count).step_by(MAX_QUEUED as usize) {
        let part = MAX_QUEUED.min(count - sent) as usize;
        Load::new(shop.wallet, CLIENTS).run(|index| (index < part).then_some(&payout))?;
        poll("an empty payout queue", || {
            // A flush is refused while the coin's chain of unconfirmed batches is full.
            if shop.client()?.send(&flush).is_err() {
                std::thread::sleep(RETRY_PAUSE);
            }
            Ok(shop.read("/shop/payout-queue")?["queued"] == 0)
        })?;
    }
    poll("one output for each payout", || {
        Ok(paid_outputs(shop)? == u64::from(count))
    })?;
    Ok(f64::from(count) / start.elapsed().as_secs_f64())
}

fn payment_rate(shop: &Shop, time: Duration) -> Result<f64> {
    let (payment, before) = (&shop.payment()?, paid_outputs(shop)?);
    let clients = (0..CLIENTS)
        .map(|_| shop.client())
        .collect::<Result<Vec<_>>>()?;
    let start = Instant::now();
    std::thread::scope(|scope| {
        for mut client in clients {
            scope.spawn(move || {
                loop {
                    if client.send(payment).is_err() {
                        std::thread::sleep(RETRY_PAUSE);
                    }
                    if start.elapsed() >= time {
                        break;
                    }
                }
            });
        }
    });
    Ok((paid_outputs(shop)? - before) as f64 / start.elapsed().as_secs_f64())
}

/// Returns the number of outputs to the recipient, in blocks and in the mempool.
fn paid_outputs(shop: &Shop) -> Result<u64> {
    let address =
        connect(&shop.endpoints.explorer.url)?.get_json(&format!("/api/address/{PAYOUT}"))?;
    ["chain_stats", "mempool_stats"]
        .into_iter()
        .map(|part| {
            address[part]["funded_txo_count"]
                .as_u64()
                .context("the address has no output count")
        })
        .sum()
}
