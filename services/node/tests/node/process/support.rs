//! Runs `synod-node` in a child process.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output, Stdio};

use bytes::Bytes;
use reqwest::StatusCode;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use serde_json::Value;
use synod_api::node::SubmitStatus;
use synod_api::{ClientError, HashHex, NodeClient, Problem};
use synod_faults::{FaultyDisk, Switch};
use synod_fixtures::{address_of, anyone};
use synod_harness::{Signal, until, until_some};
use synod_primitives::{Block, OutPoint, Transaction};
use tempfile::TempDir;

/// The address that mined blocks pay to.
pub(crate) const PAYOUT: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
/// The address for a second node: two blocks with the same parent, time and payout are identical.
pub(crate) const OTHER_PAYOUT: &str =
    "bcrt1qrp33g0q5c5txsp9arysrx4k6zdkfs4nce4xj0gdcccefvpysxf3qzf4jry";

/// Returns the command `synod-node ARGUMENTS`.
pub(crate) fn program(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_synod-node"));
    command.args(["--log", "info", "--log-format", "json"]);
    command.args(arguments).stdin(Stdio::null());
    command
}

/// Returns a command on a data directory; on regtest with one thread, unless the arguments differ or found a network.
pub(crate) fn program_on(data: &Path, arguments: &[&str]) -> Command {
    let mut command = program(arguments);
    for default in [["--network", "regtest"], ["--threads", "1"]] {
        if !arguments.contains(&default[0]) && !arguments.contains(&"create-network") {
            command.args(default);
        }
    }
    command.arg("--data").arg(data);
    command
}

/// Returns the command that runs a node with `--dev` on a free port.
pub(crate) fn run(data: &Path, arguments: &[&str]) -> Command {
    let run = ["run", "--listen", "127.0.0.1:0", "--dev"];
    program_on(data, &[&run, arguments].concat())
}

/// Like [`run`], with two threads that verify scripts.
pub(crate) fn run_parallel(data: &Path, arguments: &[&str]) -> Command {
    run(data, &[&["--threads", "2"], arguments].concat())
}

/// Runs a command on a data directory to its end.
pub(crate) fn tool(data: &Path, arguments: &[&str]) -> Output {
    let output = program_on(data, arguments).output();
    output.expect("the program starts")
}

/// Runs a command on a data directory, and expects success.
pub(crate) fn assert_succeeds(data: &Path, arguments: &[&str]) {
    let output = tool(data, arguments);
    assert!(output.status.success(), "{}", stderr(&output));
}

/// Runs a command on a data directory, and expects exit code 1 with this text in the error.
pub(crate) fn assert_fails(data: &Path, arguments: &[&str], text: &str) {
    let output = tool(data, arguments);
    let error = stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{arguments:?}: {error}");
    assert!(error.contains(text), "{arguments:?}: {error}");
}

pub(crate) fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Reads the operator's token from a data directory.
pub(crate) fn token(data: &Path) -> String {
    let token = std::fs::read_to_string(data.join("token"));
    token.expect("a token").trim().to_owned()
}

/// A data directory inside a temporary directory, which can hold other files too.
pub(crate) struct Data(TempDir);

impl Data {
    pub(crate) fn new() -> Self {
        Self(tempfile::tempdir().expect("a directory"))
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.beside("data")
    }

    pub(crate) fn beside(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }
}

/// A running node; dropping it kills the process.
pub(crate) struct Process {
    pub(crate) child: synod_harness::Process,
    pub(crate) url: String,
    pub(crate) client: NodeClient,
    pub(crate) http: reqwest::Client,
}

impl Process {
    pub(crate) fn start(data: &Path) -> Self {
        Self::start_with(data, &[])
    }

    pub(crate) fn start_with(data: &Path, arguments: &[&str]) -> Self {
        Self::spawn(&mut run(data, arguments))
    }

    pub(crate) fn start_parallel(data: &Path) -> Self {
        Self::spawn(&mut run_parallel(data, &[]))
    }

    /// Starts a node whose data directory fails when the returned switch is set.
    pub(crate) fn with_disk(
        shim: &FaultyDisk,
        data: &Path,
        mut command: Command,
    ) -> (Self, Switch) {
        let disk = shim.switch(&mut command, data);
        (Self::spawn(&mut command), disk)
    }

    /// Starts a node and waits until it serves.
    pub(crate) fn spawn(command: &mut Command) -> Self {
        Self::try_spawn(command).unwrap_or_else(|log| panic!("the node did not start: {log}"))
    }

    /// Like [`Process::spawn`]; returns the node's log if it exits first.
    pub(crate) fn try_spawn(command: &mut Command) -> Result<Self, String> {
        let (child, url) = synod_harness::Process::serve(command)?;
        Ok(Self {
            child,
            client: NodeClient::new(&url).expect("a client"),
            http: synod_service_testing::http_client(),
            url,
        })
    }

    /// Returns the node's log so far.
    pub(crate) fn log(&self) -> String {
        self.child.log()
    }

    /// Kills the node, as a crash would.
    pub(crate) fn kill(mut self) {
        self.child.kill();
    }

    /// Kills the node and returns its whole log.
    pub(crate) fn kill_and_read_log(mut self) -> String {
        self.child.kill();
        self.ended().1
    }

    /// Stops the node as a service manager does.
    pub(crate) fn stop(mut self) {
        let status = self.child.stop(Signal::TERM);
        assert!(status.success(), "{status}: {}", self.log());
    }

    /// Waits for the node to exit by itself; returns its status and its whole log.
    pub(crate) fn ended(mut self) -> (ExitStatus, String) {
        (self.child.wait(), self.log())
    }

    pub(crate) async fn mine(&self, blocks: u32) -> Vec<HashHex> {
        let mined = self.client.dev_mine(blocks, PAYOUT).await;
        mined.expect("mined").blocks
    }

    /// Mines until `count` coinbase outputs that need no key are mature, and returns them.
    pub(crate) async fn mature_coins(&self, count: usize) -> Vec<OutPoint> {
        let blocks = 100 + u32::try_from(count).expect("few");
        let mined = self.client.dev_mine(blocks, &address_of(&anyone())).await;
        let mut coins = Vec::new();
        for hash in &mined.expect("mined").blocks[..count] {
            let block = Block::decode(&self.raw(*hash).await).expect("a block");
            coins.push(block.transactions()[0].outpoint(0));
        }
        coins
    }

    pub(crate) async fn height(&self) -> u32 {
        self.client.chain().await.expect("the chain").height
    }

    /// Returns the hash of a block of the active chain, which may be pruned.
    pub(crate) async fn hash_at(&self, height: u32) -> HashHex {
        let page = self.client.headers(height, 1).await.expect("headers");
        page.items[0].hash
    }

    pub(crate) async fn raw(&self, hash: HashHex) -> Bytes {
        self.client.block_raw(hash).await.expect("the block")
    }

    pub(crate) async fn get(&self, path: &str) -> Response {
        Response::to(self.http.get(format!("{}{path}", self.url))).await
    }

    /// Returns the body of a response, which must be JSON.
    pub(crate) async fn json(&self, path: &str) -> Value {
        let response = self.get(path).await;
        assert!(!response.body.is_null(), "{path}: {response:?}");
        response.body
    }

    pub(crate) async fn post(&self, path: &str, raw: Bytes) -> Response {
        let request = self.http.post(format!("{}{path}", self.url)).body(raw);
        Response::to(request.header(CONTENT_TYPE, "application/octet-stream")).await
    }

    /// Posts a transaction; returns the status and the body.
    pub(crate) async fn post_transaction(&self, transaction: &Transaction) -> (u16, Value) {
        let raw = transaction.raw().clone();
        let response = self
            .post("/v1/transactions?max_fee_sat_kvb=4294967295", raw)
            .await;
        (response.status.as_u16(), response.body)
    }

    /// Posts a transaction that must be accepted.
    pub(crate) async fn submit(&self, transaction: &Transaction) {
        let (status, body) = self.post_transaction(transaction).await;
        assert_eq!(status, 200, "{body}");
    }

    /// Posts a block; returns its status, or why it was rejected.
    pub(crate) async fn post_block(&self, block: &Block) -> Result<SubmitStatus, Box<Problem>> {
        match self.client.submit_block(block.raw().clone()).await {
            Ok(response) => {
                assert_eq!(response.hash.to_internal(), block.hash().to_bytes());
                Ok(response.status)
            }
            Err(ClientError::Problem(problem)) => Err(problem),
            Err(error) => panic!("no response: {error}"),
        }
    }

    /// Posts an invalid block; returns the status, the code and whether the result was cached.
    pub(crate) async fn refused(&self, block: &Block) -> (u16, String, bool) {
        let problem = self.post_block(block).await.expect_err("it is invalid");
        (problem.status, problem.code, problem.known == Some(true))
    }

    /// Posts blocks that must extend the active chain.
    pub(crate) async fn post_all(&self, blocks: &[Block]) {
        for block in blocks {
            assert_eq!(self.post_block(block).await, Ok(SubmitStatus::Active));
        }
    }

    /// Polls a route until its body satisfies a condition.
    pub(crate) async fn wait_for(&self, path: &str, condition: impl Fn(&Value) -> bool) -> Value {
        until_some(path, async || {
            Some(self.json(path).await).filter(&condition)
        })
        .await
    }

    /// Waits until the node is ready, or is not.
    pub(crate) async fn until_ready(&self, is_ready: bool) -> Response {
        let probe = async || {
            let response = self.get("/health/ready").await;
            ((response.status == StatusCode::OK) == is_ready).then_some(response)
        };
        until_some("a change of readiness", probe).await
    }

    pub(crate) async fn until_height(&self, height: u32) {
        until("the height", async || self.height().await >= height).await;
    }

    pub(crate) async fn until_logged(&self, text: &str) {
        until(text, async || self.log().contains(text)).await;
    }
}

/// A response of the node; the body is null unless it is JSON.
#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: StatusCode,
    pub(crate) has_retry_after: bool,
    pub(crate) body: Value,
}

impl Response {
    async fn to(request: reqwest::RequestBuilder) -> Self {
        let response = request.send().await.expect("a response");
        Self {
            status: response.status(),
            has_retry_after: response.headers().contains_key(RETRY_AFTER),
            body: serde_json::from_slice(&response.bytes().await.expect("a body"))
                .unwrap_or_default(),
        }
    }
}

/// Has another node mine a block on top of this node's chain.
pub(crate) async fn block_on_top_of(node: &Process) -> (HashHex, Bytes) {
    let data = Data::new();
    let other = Process::start(&data.path());
    for height in 1..=node.height().await {
        let raw = node.client.block_raw_at(height).await.expect("a block");
        other.client.submit_block(raw).await.expect("accepted");
    }
    let hash = other.mine(1).await[0];
    let raw = other.raw(hash).await;
    other.stop();
    (hash, raw)
}
