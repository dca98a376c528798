//! Indexing a chain, and the explorer's routes.

use std::time::Instant;

use anyhow::{Context as _, Result};
use synod_primitives::Transaction;
use synod_script::{Address, Network};

use super::Workload;
use super::rest::record;
use crate::chain::payments;
use crate::http::{Call, Load};
use crate::programs::{Port, Programs, scratch};
use crate::stats::Table;

pub(super) const METHOD: &str =
    "The explorer indexes a node's chain into SQLite, then serves 8 connections.";

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let node = workload.node(programs, Port::reserve()?, &[])?;
    let (plan, chain) = (&workload.size.plan, workload.shortened()?);
    let held_back = u32::try_from(chain.held_back.len())?;
    let data = scratch()?;
    let start = Instant::now();
    let explorer = programs.explorer(&node.service, data.path())?;
    let height = plan.blocks() - held_back;
    explorer
        .client()?
        .wait_for("/api/blocks/tip/height", |it| *it == height)?;
    let indexed = f64::from((plan.payment_blocks - held_back) * plan.payments_per_block);
    let row = "indexing, payments";
    table.add(row, "per second", indexed / start.elapsed().as_secs_f64());

    let payments = payments(&chain.tip);
    let each = |path: fn(&Transaction) -> Result<String>| -> Result<Vec<Call>> {
        payments
            .iter()
            .map(|it| Ok(Call::get(&path(it)?)))
            .collect()
    };
    let load = Load::new(explorer.port.address, 8);
    for (row, calls) in [
        (
            "transaction",
            each(|it| Ok(format!("/api/tx/{}", it.txid())))?,
        ),
        (
            "address history",
            each(|it| Ok(format!("/api/address/{}/txs", payee(it)?)))?,
        ),
        (
            "search by id prefix",
            each(|it| Ok(format!("/search?q={}", &it.txid().to_string()[..10])))?,
        ),
        ("home page", vec![Call::get("/")]),
    ] {
        record(table, row, &explorer, || {
            load.repeat(&calls, workload.size.load_time)
        })?;
    }
    Ok(())
}

fn payee(payment: &Transaction) -> Result<String> {
    let address = Address::from_script(payment.outputs()[0].script_pubkey.as_bytes());
    Ok(address
        .context("the output has no address")?
        .format(Network::Regtest))
}
