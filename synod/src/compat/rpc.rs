//! `synod rpc`: our `bitcoin-cli`, with the address and the login of a running network.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::Args;
use serde_json::{Value, json};

use super::bitcoin_cli::{self, Outcome, RpcError, Server};
use super::options::Options;
use crate::control::{NetworkArgs, running_endpoints};
use crate::failure::{Exit, Failure};
use crate::output::{self, CommandOutput};

/// The options that are also accepted with one dash, as `bitcoin-cli` writes them.
const CORE_OPTIONS: [&str; 2] = ["-rpcwallet", "-named"];

/// Arguments of `synod rpc`.
#[derive(Args)]
#[command(
    after_help = "The output and the exit code are those of bitcoin-cli. `synod rpc help` lists the methods."
)]
pub(crate) struct RpcArgs {
    /// The method, such as getblockcount, and its parameters.
    #[arg(value_name = "METHOD", required = true, allow_negative_numbers = true)]
    words: Vec<OsString>,
    /// The wallet to use, if several are loaded.
    #[arg(long, value_name = "NAME")]
    rpcwallet: Option<String>,
    /// Read the parameters as NAME=VALUE.
    #[arg(long)]
    named: bool,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Makes one call, and prints its result.
#[tokio::main(flavor = "current_thread")]
pub(crate) async fn run(args: &RpcArgs) -> ExitCode {
    let as_json = args.network.json;
    match call(args).await {
        Ok(outcome) if !as_json => bitcoin_cli::print(&outcome),
        called => output::print(&called.and_then(document), as_json),
    }
}

async fn call(args: &RpcArgs) -> Result<Outcome, Failure> {
    let missing = || Failure::new(Exit::NotFound, "no-rpc", "this network has no JSON-RPC");
    let endpoints = running_endpoints(&args.network).await?;
    let rpc = endpoints.compat.rpc.ok_or_else(missing)?;
    let sent = async {
        let wallet = args.rpcwallet.iter().map(|it| format!("-rpcwallet={it}"));
        let options = wallet.chain(args.named.then(|| "-named".to_owned()));
        let line = options.map(OsString::from).chain(args.words.clone());
        let (options, words) = Options::parse(&Vec::from_iter(line))?;
        let login = format!("{}:{}", rpc.user, rpc.password);
        let server = Server::new(&options, rpc.url.parse()?, Some(login))?;
        server.send(&words).await
    };
    sent.await.map_err(|error: anyhow::Error| {
        Failure::new(Exit::Internal, "rpc-failed", format!("{error:#}"))
    })
}

/// Returns what `--json` prints. The result is wrapped in an object, because null data would print nothing.
fn document(outcome: Outcome) -> Result<CommandOutput, Failure> {
    let result = outcome.map_err(|RpcError { code, message }| {
        let message = format!("{message} (error code {code})");
        Failure::new(Exit::Refused, "rpc-error", message)
    })?;
    let result: Value = serde_json::from_str(&result)
        .map_err(|error| Failure::new(Exit::InvalidData, "bad-response", error))?;
    Ok(CommandOutput::new(json!({ "result": result }), ""))
}

/// Gives a second dash to an option that is written as for `bitcoin-cli`.
pub(crate) fn as_long_option(word: &OsString) -> OsString {
    let is_core = |text: &&str| CORE_OPTIONS.contains(&text.split('=').next().unwrap_or(text));
    let long = word.to_str().filter(is_core).map(|it| format!("-{it}"));
    long.map_or_else(|| word.clone(), OsString::from)
}

/// Returns the tip for an unknown command that is a method of Bitcoin Core. If the wallet has a command for the same
/// task, the tip names that first, because `synod rpc` has no wallet loaded at first.
pub(crate) fn method_tip(name: &str) -> Option<String> {
    synod_rpc::find_method(name)?;
    let command = match name {
        "bumpfee" | "psbtbumpfee" => "bump TXID",
        "getnewaddress" => "address new",
        "getbalance" | "getbalances" => "balance",
        "getwalletinfo" => "info",
        "listtransactions" => "history",
        "listunspent" => "utxo list",
        "sendtoaddress" | "sendmany" => "send RECIPIENT AMOUNT",
        _ => {
            return Some(format!(
                "this is a method of Bitcoin Core; call it with `synod rpc {name}`"
            ));
        }
    };
    Some(format!(
        "use `synod wallet -w NAME {command}`; Bitcoin Core's method is `synod rpc {name}`, after `synod rpc loadwallet NAME`"
    ))
}
