//! The three servers of the comparison, and the requests that do the same in each.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bytes::Bytes;
use serde_json::{Value, json};
use synod_harness::Process;
use synod_primitives::{Transaction, hex};
use tempfile::TempDir;

use crate::benchmarks::{PAYOUT, mine};
use crate::http::{Call, Client, poll};
use crate::programs::{
    Port, Programs, TICKS_PER_SECOND, cpu_seconds, output, scratch, spawn, stop,
};
use crate::stats::elapsed_ms;

/// `bench:bench` as the header of HTTP's basic authentication.
const CREDENTIALS: &str = "Basic YmVuY2g6YmVuY2g=";
/// Bitcoin Core contacts no seed, verifies every signature, and skips the self-checks that are on under regtest.
const CORE_OPTIONS: [&str; 4] = [
    "-connect=0",
    "-assumevalid=0",
    "-checkblockindex=0",
    "-checkmempool=0",
];
/// A server is idle if it uses at most one tick of CPU time in this long.
const IDLE_TIME: Duration = Duration::from_millis(100);

/// Returns the first line of `bitcoind -version`.
///
/// # Errors
/// The program is not Bitcoin Core.
pub(crate) fn core_version(program: &Path) -> Result<String> {
    // Some releases write to their data directory even for this.
    let data = scratch()?;
    let text = output(command(program, data.path()).arg("-version"))?;
    let version = text.lines().next().unwrap_or_default();
    ensure!(
        version.starts_with("Bitcoin Core") && !version.contains("Synod"),
        "{} is not Bitcoin Core, but {version:?}; the drop-in is measured without --bitcoind",
        program.display()
    );
    Ok(version.to_owned())
}

/// Lets Bitcoin Core import a block file; returns the milliseconds until its exit, and its height.
pub(super) fn import_in_core(program: &Path, file: &Path) -> Result<(f64, Value)> {
    let data = scratch()?;
    let mut import = command(program, data.path());
    import
        .args(CORE_OPTIONS)
        .args(["-server=0", "-stopafterblockimport"]);
    import.arg(format!("-loadblock={}", file.display()));
    let start = Instant::now();
    // The status is a failure if the import ends before the start does, so the height decides.
    let _ = spawn(&mut import)?.wait();
    let import_ms = elapsed_ms(start);
    let server = Server::daemon(Subject::Core(program), program, data, &CORE_OPTIONS)?;
    let height = server
        .client()?
        .rpc(Some(CREDENTIALS), "getblockcount", &json!([]))?;
    server.stop().map(|()| (import_ms, height))
}

fn command(program: &Path, data: &Path) -> Command {
    let mut command = Command::new(program);
    command.args(["-regtest", "-listen=0", "-printtoconsole=0"]);
    command.arg(format!("-datadir={}", data.display()));
    command.stdin(Stdio::null());
    command
}

/// Returns a call in the dialect before 2.0, where an error has an HTTP status.
pub(super) fn rpc(method: &str, params: &Value) -> Result<Call> {
    rpc_at("/", method, params)
}

pub(super) fn rpc_at(path: &str, method: &str, params: &Value) -> Result<Call> {
    let body = json!({"id": 1, "method": method, "params": params});
    Call::json(path, &body).authorized(CREDENTIALS)
}

/// A column of the table.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    DropIn(&'a Path),
    Rest(&'a Programs),
    Core(&'a Path),
}

impl Subject<'_> {
    pub(super) fn column(self) -> &'static str {
        match self {
            Self::DropIn(_) => "drop-in",
            Self::Rest(_) => "node",
            Self::Core(_) => "Bitcoin Core",
        }
    }

    /// Starts it on a new data directory, and waits for its first response.
    pub(super) fn start(self) -> Result<Server> {
        let data = scratch()?;
        match self {
            Self::DropIn(program) => Server::daemon(self, program, data, &[]),
            Self::Core(program) => {
                let options = [&CORE_OPTIONS[..], &["-txindex=1"][..]].concat();
                Server::daemon(self, program, data, &options)
            }
            Self::Rest(programs) => {
                let node = programs.node(data.path(), Port::reserve()?, &[])?;
                Ok(Server::new(self, node.process, node.port, data))
            }
        }
    }
}

pub(super) struct Server {
    pub(super) process: Process,
    pub(super) column: &'static str,
    pub(super) is_rest: bool,
    port: Port,
    _data: TempDir,
}

impl Server {
    fn new(subject: Subject<'_>, process: Process, port: Port, data: TempDir) -> Self {
        Self {
            process,
            column: subject.column(),
            is_rest: matches!(subject, Subject::Rest(_)),
            port,
            _data: data,
        }
    }

    fn daemon(
        subject: Subject<'_>,
        program: &Path,
        data: TempDir,
        options: &[&str],
    ) -> Result<Self> {
        let port = Port::reserve()?;
        let address = port.address;
        let mut command = command(program, data.path());
        command.args(options).args([
            "-rpcuser=bench",
            "-rpcpassword=bench",
            "-fallbackfee=0.0001",
        ]);
        let mut process = spawn(command.arg(format!("-rpcport={}", address.port())))?;
        let count = rpc("getblockcount", &json!([]))?;
        poll("the first response of bitcoind", || {
            ensure!(
                process.is_running(),
                "{command:?} failed: {}",
                process.log()
            );
            Ok(Client::connect(address)
                .and_then(|mut it| it.send(&count))
                .is_ok())
        })?;
        Ok(Self::new(subject, process, port, data))
    }

    pub(super) fn client(&self) -> Result<Client> {
        Client::connect(self.port.address)
    }

    pub(super) fn stop(self) -> Result<()> {
        stop(self.process)
    }

    /// Sends calls on one connection, and returns their mean duration in milliseconds.
    pub(super) fn time(&self, calls: &[Call]) -> Result<f64> {
        let (mut client, start) = (self.client()?, Instant::now());
        for call in calls {
            client.send(call)?;
        }
        Ok(elapsed_ms(start) / calls.len() as f64)
    }

    /// Waits for work in the background, such as indexing, which would slow the next server down.
    pub(super) fn wait_until_idle(&self) -> Result<()> {
        poll("the end of work in the background", || {
            let before = cpu_seconds(&self.process)?;
            std::thread::sleep(IDLE_TIME);
            Ok((cpu_seconds(&self.process)? - before) * TICKS_PER_SECOND < 1.5)
        })
    }

    /// Returns the result of a response.
    pub(super) fn result(&self, response: &[u8]) -> Result<Value> {
        let mut body: Value = serde_json::from_slice(response)?;
        Ok(if self.is_rest {
            body
        } else {
            body["result"].take()
        })
    }

    pub(super) fn read(&self, method: &str, params: &Value, path: &str) -> Result<Call> {
        match self.is_rest {
            true => Ok(Call::get(path)),
            false => rpc(method, params),
        }
    }

    pub(super) fn find(&self, transaction: &Transaction) -> Result<Call> {
        let txid = transaction.txid().to_string();
        self.read(
            "getrawtransaction",
            &json!([txid, 1]),
            &format!("/v1/transactions/{txid}"),
        )
    }

    pub(super) fn mine(&self, blocks: u32) -> Result<Call> {
        match self.is_rest {
            true => Ok(mine(blocks)),
            false => rpc("generatetoaddress", &json!([blocks, PAYOUT])),
        }
    }

    pub(super) fn send(&self, transaction: &Transaction) -> Result<Call> {
        match self.is_rest {
            true => Ok(Call::payment(transaction)),
            false => rpc(
                "sendrawtransaction",
                &json!([hex::encode(transaction.raw())]),
            ),
        }
    }

    /// A rejected block shows later, when it cannot be read.
    pub(super) fn submit_block(&self, raw: &Bytes) -> Result<Call> {
        match self.is_rest {
            true => Ok(Call::post(
                "/v1/blocks",
                "application/octet-stream",
                raw.clone(),
            )),
            false => rpc("submitblock", &json!([hex::encode(raw)])),
        }
    }
}
