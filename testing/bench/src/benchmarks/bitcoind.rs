//! The program `bitcoind` that `synod compat link` creates.

use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::Result;
use serde_json::json;

use super::{PAYOUT, Workload};
use crate::http::{Client, poll};
use crate::programs::{Port, Programs, memory_mb, output, scratch, spawn, stop};
use crate::stats::{Samples, Table, elapsed_ms};

pub(super) const METHOD: &str = "`bitcoind -regtest` from `synod compat link`, on a new data directory. Memory is resident, after the first response and before any block.";

/// `bench:bench` as the header of HTTP's basic authentication.
const CREDENTIALS: Option<&str> = Some("Basic YmVuY2g6YmVuY2g=");

pub(super) fn run(programs: &Programs, workload: &Workload, table: &mut Table) -> Result<()> {
    if !programs.synod_offers(&[], "\n  compat ")? {
        return Ok(());
    }
    let links = scratch()?;
    output(
        programs
            .command("synod")
            .args(["compat", "link"])
            .arg(links.path()),
    )?;
    let [mut ready, mut memory, mut mining]: [Samples; 3] = Default::default();
    for _ in 0..workload.size.repeats {
        let (data, port) = (scratch()?, Port::reserve()?);
        let mut command = Command::new(links.path().join("bitcoind"));
        command.args([
            "-regtest",
            "-listen=0",
            "-rpcuser=bench",
            "-rpcpassword=bench",
        ]);
        command.arg(format!("-datadir={}", data.path().display()));
        command.arg(format!("-rpcport={}", port.address.port()));
        let start = Instant::now();
        let process = spawn(command.stdin(Stdio::null()))?;
        poll("the first response of bitcoind", || {
            let count = |mut it: Client| it.rpc(CREDENTIALS, "getblockcount", &json!([]));
            Ok(Client::connect(port.address).and_then(count).is_ok())
        })?;
        ready.0.push(elapsed_ms(start));
        memory.0.push(memory_mb(&process)?);
        let mut client = Client::connect(port.address)?;
        let start = Instant::now();
        client.rpc(CREDENTIALS, "generatetoaddress", &json!([101, PAYOUT]))?;
        mining.0.push(elapsed_ms(start));
        stop(process)?;
    }
    table.add("bitcoind", "first response, ms", ready.median());
    table.add("bitcoind", "generatetoaddress 101, ms", mining.median());
    table.add("bitcoind", "idle memory, MB", memory.median());
    Ok(())
}
