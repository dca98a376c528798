//! `bitcoind` and `bitcoin-cli` from `synod compat link`, and JSON-RPC under `synod up`.

mod coins;
mod electrs;
mod network;
mod programs;
mod wallet;

use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use synod_harness::{Process, until_some};
use tempfile::TempDir;

use crate::support::cli::ask;

/// An address of no wallet here (BIP173's example, for regtest).
const ELSEWHERE: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

/// A data directory with the linked programs in `bin`.
struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        ask(folder.path(), "compat link bin");
        Self(folder)
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn file(&self, name: &str) -> PathBuf {
        self.path().join(name)
    }

    fn command(&self, program: &str, line: &str) -> Command {
        let mut command = Command::new(self.file("bin").join(program));
        command.arg(format!("-datadir={}", self.path().display()));
        command.args(line.split_whitespace()).stdin(Stdio::null());
        command
    }

    fn run(&self, program: &str, line: &str) -> Output {
        self.command(program, line)
            .output()
            .expect("the program starts")
    }

    /// Returns the URL that the last start has logged for a service.
    fn url_of(&self, service: &str) -> String {
        let log = std::fs::read_to_string(self.file("regtest/debug.log")).expect("a log");
        let (_, rest) = log.rsplit_once(&format!("{service} on ")).expect(service);
        rest.lines().next().expect("a URL").to_owned()
    }

    /// Starts `bitcoind` on a free port, and waits for the line that `pyln-testing` waits for.
    async fn start(&self, line: &str) -> (Process, Rpc) {
        let log = self.file("regtest/debug.log");
        let starts =
            || std::fs::read_to_string(&log).map_or(0, |it| it.matches("Done loading").count());
        let before = starts();
        let mut command = self.command("bitcoind", &format!("-regtest -rpcport=0 {line}"));
        let mut process = Process::spawn(&mut command).expect("bitcoind starts");
        until_some("Done loading", || {
            assert!(process.is_running(), "bitcoind {line} has exited");
            std::future::ready((starts() > before).then_some(()))
        })
        .await;
        let cookie = std::fs::read_to_string(self.file("regtest/.cookie")).expect("a cookie");
        let (user, password) = cookie.split_once(':').expect("a cookie");
        (process, Rpc::new(&self.url_of("JSON-RPC"), user, password))
    }
}

/// A JSON-RPC client.
#[derive(Clone)]
struct Rpc {
    http: reqwest::Client,
    url: String,
    login: (String, String),
}

impl Rpc {
    fn new(url: &str, user: &str, password: &str) -> Self {
        Self {
            http: synod_service_testing::http_client(),
            url: url.to_owned(),
            login: (user.to_owned(), password.to_owned()),
        }
    }

    fn wallet(&self, name: &str) -> Self {
        let url = format!("{}/wallet/{name}", self.url);
        Self {
            url,
            ..self.clone()
        }
    }

    async fn response(&self, method: &str, params: Value) -> Value {
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let request = self.http.post(&self.url).json(&call);
        let response = request
            .basic_auth(&self.login.0, Some(&self.login.1))
            .send()
            .await;
        response.expect("a response").json().await.expect("JSON")
    }

    async fn call(&self, method: &str, params: Value) -> Value {
        let mut response = self.response(method, params).await;
        assert!(response["error"].is_null(), "{method}: {response}");
        response["result"].take()
    }

    /// Returns a result as a type of `corepc-types`, which rejects unknown and missing fields.
    async fn typed<T: DeserializeOwned>(&self, method: &str, params: Value) -> T {
        let result = self.call(method, params).await;
        serde_json::from_value(result.clone())
            .unwrap_or_else(|error| panic!("{method}: {error}: {result}"))
    }

    async fn error_code(&self, method: &str, params: Value) -> i64 {
        let response = self.response(method, params).await;
        response["error"]["code"]
            .as_i64()
            .unwrap_or_else(|| panic!("{method} succeeded: {response}"))
    }

    /// Creates a wallet with one mature coinbase output of 50 BTC and 100 immature ones.
    async fn funded_wallet(&self, name: &str) -> Self {
        self.call("createwallet", json!([name])).await;
        let wallet = self.wallet(name);
        let address = wallet.call("getnewaddress", json!([])).await;
        self.call("generatetoaddress", json!([101, address])).await;
        wallet
    }

    async fn mine(&self) -> Value {
        self.call("generatetoaddress", json!([1, ELSEWHERE])).await[0].take()
    }
}

async fn get(url: &str) -> Value {
    let response = synod_service_testing::http_get(url)
        .await
        .expect("a response");
    response
        .error_for_status()
        .expect(url)
        .json()
        .await
        .expect("JSON")
}
