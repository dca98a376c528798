//! `bitcoin-cli`: sends one JSON-RPC call, with Bitcoin Core's options, output and exit codes.

mod arguments;

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use reqwest::{StatusCode, Url};
use serde::Deserialize;
use serde_json::value::RawValue;
use synod_rpc::{RPC_PORT, host_and_port, http_url};
use tokio::time::{Instant, sleep};

use super::options::{Options, Source};
use super::print_about;
use arguments::{indent, parameters};

pub(super) const OPTIONS: &str = "\
    chain color conf datadir generate named regtest rpcclienttimeout rpcconnect rpccookiefile rpcpassword rpcport rpcuser \
    rpcwait rpcwaittimeout rpcwallet signet stdin stdinrpcpass testnet testnet4";
/// Core's default for `-rpcclienttimeout`, in seconds.
const TIMEOUT_S: u32 = 900;
/// The time between two attempts under `-rpcwait`.
const WAIT_INTERVAL: Duration = Duration::from_millis(50);
/// The error code of a server that is starting.
const IN_WARMUP: i32 = -28;
const WALLET_NOT_SPECIFIED: i32 = -19;

/// The `error` member of a response.
#[derive(Debug, Deserialize)]
pub(super) struct RpcError {
    pub(super) code: i32,
    pub(super) message: String,
}

#[derive(Deserialize)]
struct Response {
    result: Option<Box<RawValue>>,
    error: Option<RpcError>,
}

/// A result as the server wrote it, so that amounts keep their digits, or the server's error.
pub(super) type Outcome = Result<String, RpcError>;

#[tokio::main(flavor = "current_thread")]
pub(super) async fn run(words: &[OsString]) -> Result<ExitCode> {
    let (mut options, mut words) = Options::parse(words)?;
    let usage = format!(
        "\nUsage: bitcoin-cli -regtest [options] <command> [params]\n\nOptions: -{}\n",
        OPTIONS.replace(' ', " -")
    );
    if let Some(done) = print_about(&options, "RPC client", &usage) {
        return Ok(done);
    }
    for (name, source) in options.names() {
        let is_known = source != Source::CommandLine || OPTIONS.split(' ').any(|it| it == name);
        ensure!(
            is_known,
            "Synod's bitcoin-cli does not support -{name}; see bitcoin-cli -h"
        );
    }
    options.read_files()?;
    let is_on = |name| options.flag(name) == Some(true);
    let mut lines = io::stdin().lines();
    let password = if is_on("stdinrpcpass") {
        Some(
            lines
                .next()
                .context("-stdinrpcpass specified but failed to read from standard input")??,
        )
    } else {
        options.text("rpcpassword").map(str::to_owned)
    };
    if is_on("stdin") {
        words.extend(lines.collect::<io::Result<Vec<_>>>()?);
    }
    let user = options.text("rpcuser").unwrap_or_default();
    let password = password.filter(|it| !it.is_empty());
    let login = password.map(|it| format!("{user}:{it}"));
    let server = Server::new(&options, url_of(&options)?, login)?;
    Ok(print(&server.send(&words).await?))
}

fn url_of(options: &Options) -> Result<Url> {
    let (host, port) = host_and_port(options.text("rpcconnect").unwrap_or("127.0.0.1"), 0)?;
    let port = options.parsed("rpcport")?.or((port != 0).then_some(port));
    ensure!(
        options.is_regtest()? || port.is_some(),
        "Synod runs only regtest, not the main network; add -regtest"
    );
    Url::parse(&http_url((host, port.unwrap_or(RPC_PORT)))).context("invalid -rpcconnect")
}

/// Prints a string bare, other results as JSON, and an error with its code, which is also the exit code.
pub(super) fn print(outcome: &Outcome) -> ExitCode {
    // A reader that has seen enough does not change the outcome.
    let _ = match outcome {
        Ok(json) => match serde_json::from_str::<Option<String>>(json) {
            Ok(text) => text
                .filter(|it| !it.is_empty())
                .map_or(Ok(()), |it| writeln!(io::stdout(), "{it}")),
            Err(_) => writeln!(io::stdout(), "{}", indent(json)),
        },
        Err(RpcError { code, message }) => {
            let hint = match *code {
                WALLET_NOT_SPECIFIED => {
                    "\nTry adding \"-rpcwallet=<filename>\" option to bitcoin-cli command line."
                }
                _ => "",
            };
            writeln!(
                io::stderr(),
                "error code: {code}\nerror message:\n{message}{hint}"
            )
        }
    };
    let code = outcome
        .as_ref()
        .map_or_else(|it| it.code.unsigned_abs(), |_| 0);
    ExitCode::from(code.to_le_bytes()[0])
}

pub(super) struct Server<'a> {
    options: &'a Options,
    http: reqwest::Client,
    url: Url,
    /// `USER:PASSWORD`. Without it, the cookie is used.
    login: Option<String>,
}

impl<'a> Server<'a> {
    pub(super) fn new(options: &'a Options, mut url: Url, login: Option<String>) -> Result<Self> {
        if let (Some(wallet), Ok(mut path)) = (options.text("rpcwallet"), url.path_segments_mut()) {
            path.pop_if_empty().extend(["wallet", wallet]);
        }
        let mut http = synod_api::client::http_builder()
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none());
        let timeout = options.parsed("rpcclienttimeout")?.unwrap_or(TIMEOUT_S);
        if timeout > 0 {
            http = http.timeout(Duration::from_secs(timeout.into()));
        }
        Ok(Self {
            options,
            http: http.build()?,
            url,
            login,
        })
    }

    /// Sends what the words after the options ask for.
    pub(super) async fn send(&self, words: &[String]) -> Result<Outcome> {
        let is_on = |name| self.options.flag(name) == Some(true);
        if is_on("generate") {
            return self.generate(words).await;
        }
        let (method, words) = words
            .split_first()
            .context("too few parameters (need at least command)")?;
        self.call(method, &parameters(method, words, is_on("named"))?)
            .await
    }

    /// Mines blocks to a new address of the wallet.
    async fn generate(&self, words: &[String]) -> Result<Outcome> {
        ensure!(
            words.len() <= 2,
            "too many arguments (maximum 2 for nblocks and maxtries)"
        );
        let address = match self.call("getnewaddress", "[]").await? {
            Ok(address) => address,
            failed => return Ok(failed),
        };
        let mut all = vec![
            words.first().map_or("1", String::as_str).to_owned(),
            serde_json::from_str(&address)?,
        ];
        all.extend(words.get(1).cloned());
        let mined = self
            .call(
                "generatetoaddress",
                &parameters("generatetoaddress", &all, false)?,
            )
            .await?;
        Ok(mined.map(|blocks| format!(r#"{{"address":{address},"blocks":{blocks}}}"#)))
    }

    /// Sends a call; under `-rpcwait` again, until the server has started or `-rpcwaittimeout` has passed.
    async fn call(&self, method: &str, parameters: &str) -> Result<Outcome> {
        let method = serde_json::to_string(method)?;
        let body = format!(r#"{{"jsonrpc":"2.0","id":1,"method":{method},"params":{parameters}}}"#);
        let timeout = self
            .options
            .parsed::<u32>("rpcwaittimeout")?
            .filter(|it| *it > 0);
        let deadline = timeout.map(|it| Instant::now() + Duration::from_secs(it.into()));
        loop {
            let waits = self.options.flag("rpcwait") == Some(true)
                && deadline.is_none_or(|it| Instant::now() < it);
            match self.post(&body).await? {
                Ok(Err(error)) if waits && error.code == IN_WARMUP => {}
                Ok(outcome) => return Ok(outcome),
                Err(_) if waits => {}
                Err(not_started) => return Err(not_started),
            }
            sleep(WAIT_INTERVAL).await;
        }
    }

    /// The inner error means that the call was not received, because the server does not run.
    async fn post(&self, body: &str) -> Result<Result<Outcome>> {
        let login = match &self.login {
            None => {
                let cookie_file = self.options.file("rpccookiefile", ".cookie")?;
                cookie_file.and_then(|it| synod_input::read_text(it).ok())
            }
            given => given.clone(),
        };
        let mut request = self.http.post(self.url.clone()).body(body.to_owned());
        if let Some((user, password)) = login
            .as_deref()
            .and_then(|it| it.lines().next()?.split_once(':'))
        {
            request = request.basic_auth(user, Some(password));
        }
        let response = match request.send().await {
            Err(error) if error.is_connect() => {
                return Ok(Err(anyhow!(
                    "Could not connect to the server {}\n\nMake sure the bitcoind server is running and that you are \
                     connecting to the correct RPC port.",
                    self.url.authority()
                )));
            }
            response => response?,
        };
        let status = response.status();
        if status == StatusCode::UNAUTHORIZED {
            if self.login.is_some() {
                bail!("Authorization failed: Incorrect rpcuser or rpcpassword");
            }
            // A starting server writes its cookie after it has bound its port.
            return Ok(Err(anyhow!(
                "Could not locate RPC credentials. No valid authentication cookie could be found, and RPC password is not \
                 set. See -rpcpassword and -stdinrpcpass."
            )));
        }
        let parsed = serde_json::from_slice::<Response>(&response.bytes().await?).ok();
        let parsed = parsed.filter(|it| it.error.is_some() || status.is_success());
        let Response { result, error } = parsed.with_context(|| {
            format!("the server responded with HTTP status {status} and no JSON-RPC result")
        })?;
        let result = result.map_or_else(|| "null".to_owned(), |it| it.get().to_owned());
        Ok(Ok(error.map_or(Ok(result), Err)))
    }
}
