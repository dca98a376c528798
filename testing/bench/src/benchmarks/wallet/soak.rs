//! The memory and disk use of each service through a long run of payments and blocks.

use std::fs;
use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};

use super::{PASSPHRASE, recipient, with_token};
use crate::benchmarks::{PAYOUT, Workload};
use crate::http::Call;
use crate::programs::{Port, Programs, Service, disk_mb, memory_mb, scratch, stop};
use crate::stats::{Table, grouped};

pub(crate) const METHOD: &str = "Node, miner, explorer and wallet service run as four processes. One client pays from one wallet, and has two blocks mined after every five payments.\n\
The figures are resident memory, and in the last row disk use after shutdown.";

/// The rows after the first.
const SAMPLES: u32 = 10;

pub(crate) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    let folders = [scratch()?, scratch()?, scratch()?, scratch()?];
    let data = folders.each_ref().map(tempfile::TempDir::path);
    let services = start(programs, data)?;
    let [node, miner, _, wallet] = &services;
    let post = |token_file: &Path, path: &str, body: Value| -> Result<Call> {
        with_token(
            Call::json(path, &body),
            fs::read_to_string(token_file)?.trim(),
        )
    };
    let token_file = data[3].join("wallet.token");
    let create = post(
        &token_file,
        "/v1/wallets",
        json!({"name": "shop", "passphrase": PASSPHRASE}),
    )?;
    let pay = post(
        &token_file,
        "/v1/wallets/shop/payments",
        json!({"recipients": [recipient()]}),
    )?;
    let mine = |blocks: u32| {
        post(
            &data[1].join("token"),
            "/v1/mine",
            json!({"blocks": blocks}),
        )
    };
    let created: Value = serde_json::from_slice(&wallet.client()?.send(&create)?)?;
    let reward = json!({"blocks": 1, "payout": created["first_address"]});
    node.client()?.send(&Call::json("/dev/v1/mine", &reward))?;
    miner.client()?.send(&mine(100)?)?;

    let columns = ["node, MB", "miner, MB", "explorer, MB", "wallet, MB"];
    let (mut payer, mut producer, blocks) = (wallet.client()?, miner.client()?, mine(2)?);
    let payments = workload.size.soak_payments;
    for paid in 1..=payments {
        payer.send(&pay)?;
        if paid.is_multiple_of(5) {
            producer.send(&blocks)?;
        }
        if paid == 1 || paid == payments || paid.is_multiple_of(payments.div_ceil(SAMPLES)) {
            for (column, service) in columns.into_iter().zip(&services) {
                table.add(
                    &format!("payment {}", grouped(paid)),
                    column,
                    memory_mb(&service.process)?,
                );
            }
        }
    }
    drop((payer, producer));
    for ((column, service), folder) in columns.into_iter().zip(services).zip(data).rev() {
        stop(service.process)?;
        table.add("disk", column, disk_mb(folder)?);
    }
    Ok(())
}

/// Starts node, miner, explorer and wallet service, each in its directory.
fn start(programs: &Programs, data: [&Path; 4]) -> Result<[Service; 4]> {
    let node = programs.node(data[0], Port::reserve()?, &[])?;
    let explorer = programs.explorer(&node, data[2])?;
    let mut miner = programs.command("synod-miner");
    miner.args(["--log", "warn", "--policy", "manual", "--payout", PAYOUT]);
    miner.args([
        "--node",
        &node.port.url(),
        "--wait-for",
        &explorer.port.url(),
    ]);
    let miner = Service::start(miner.arg("--data").arg(data[1]), Port::reserve()?)?;
    let mut wallet = programs.command("synod-wallet");
    wallet.args([
        "serve",
        "--log",
        "warn",
        "--explorer",
        &format!("{}/api", explorer.port.url()),
    ]);
    let wallet = Service::start(wallet.arg("--dir").arg(data[3]), Port::reserve()?)?;
    Ok([node, miner, explorer, wallet])
}
