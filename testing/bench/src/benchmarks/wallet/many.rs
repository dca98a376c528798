//! Many wallets in one service.

use std::time::Instant;

use anyhow::Result;
use serde_json::json;

use super::{MANUAL_MINING, Shop};
use crate::benchmarks::Workload;
use crate::programs::{Programs, peak_memory_mb, scratch, stop};
use crate::stats::{Table, elapsed_ms, grouped};

pub(crate) const METHOD: &str = "One client creates watch-only wallets until the service refuses or all exist, lists them in one response, and reads the balance of the first,\n\
which is closed by then. The last list is requested as soon as the restarted network is ready. Memory is that of the whole network.";

pub(crate) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let (data, wanted) = (scratch()?, workload.size.wallets);
    let up = || Shop::start(programs.command("synod"), data.path(), MANUAL_MINING);
    let row = format!("{} wallets", grouped(wanted));
    let shop = up()?;
    let start = Instant::now();
    let created = create(&shop, wanted)?;
    table.add(&row, "created", created.into());
    table.add(&row, "creation, ms", elapsed_ms(start) / f64::from(created));
    if created < wanted {
        return stop(shop.process);
    }
    table.add(&row, "list, ms", time(&shop, "")?);
    table.add(&row, "balance, ms", time(&shop, "/customer0/balance")?);
    table.add(&row, "peak memory, MB", peak_memory_mb(&shop.process)?);
    stop(shop.process)?;
    let start = Instant::now();
    let shop = up()?;
    table.add(&row, "restart, ms", elapsed_ms(start));
    table.add(&row, "list after restart, ms", time(&shop, "")?);
    stop(shop.process)
}

/// Returns how many wallets were created; earlier releases have a limit.
fn create(shop: &Shop, count: u32) -> Result<u32> {
    let (model, mut client) = (shop.read("/shop")?, shop.client()?);
    for number in 0..count {
        let wallet = json!({
            "name": format!("customer{number}"),
            "external_descriptor": model["external_descriptor"],
            "internal_descriptor": model["internal_descriptor"],
        });
        if let Err(error) = client.send(&shop.post("", &wallet)?) {
            eprintln!("stopped after {number} wallets: {error}");
            return Ok(number);
        }
    }
    Ok(count)
}

fn time(shop: &Shop, path: &str) -> Result<f64> {
    let (mut client, call) = (shop.client()?, shop.get(path)?);
    let start = Instant::now();
    client.send(&call)?;
    Ok(elapsed_ms(start))
}
