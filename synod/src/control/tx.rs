//! `synod tx`: shows a transaction, double-spends it, or drops it from the mempools.

pub(crate) mod double_spend;
mod show;

use clap::{Args, Subcommand};
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::json;
use synod_api::HashHex;
use synod_api::control::{DoubleSpend, DroppedTransactions};
use synod_wallet::resolve::TxidPrefix;

use super::network::RunningNetwork;
use super::{NetworkArgs, resolve, step};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// The code of a step whose transaction is not there.
pub(crate) const UNKNOWN_TRANSACTION: &str = "unknown-transaction";

/// What to do with a transaction.
#[derive(Subcommand)]
pub enum TxCommand {
    /// Show a transaction: its block, fee, inputs and outputs.
    #[command(alias = "status")]
    Show {
        /// Add the references of the outputs [default on a terminal].
        #[arg(long)]
        references: bool,
        /// The transaction.
        #[command(flatten)]
        target: TxArgs,
    },
    /// Replace a payment of the faucet or the wallet service by a conflicting one, with a reorganization if it is confirmed.
    DoubleSpend {
        /// The address or wallet that gets the coins [default: the wallet that paid].
        #[arg(long, value_name = "ADDRESS")]
        to: Option<String>,
        /// The payment.
        #[command(flatten)]
        target: TxArgs,
    },
    /// Drop a transaction and its descendants from all mempools, which reject them until the next block.
    Drop(TxArgs),
}

/// Names a transaction of a network.
#[derive(Args)]
pub struct TxArgs {
    /// The transaction's id, or its first 8 digits.
    txid: TxidPrefix,
    #[command(flatten)]
    network: NetworkArgs,
}

impl TxArgs {
    async fn txid(&self) -> Result<HashHex, Failure> {
        resolve::txid(&self.network, &self.txid).await
    }
}

/// Runs the command, and returns when all services show its result.
///
/// # Errors
/// No network runs, or the transaction is unknown, final or not the network's to sign.
pub async fn run(command: &TxCommand) -> Result<CommandOutput, Failure> {
    match command {
        TxCommand::Show { references, target } => show::run(target, *references).await,
        TxCommand::DoubleSpend { to, target } => {
            // The keys are in the network's process.
            let control = RunningNetwork::find(&target.network)
                .await?
                .services
                .control()?;
            let mut to = to.clone();
            let warnings = match &mut to {
                Some(to) => resolve::known_address(&target.network, to).await?,
                None => Vec::new(),
            };
            let how = DoubleSpend { to };
            let spent = control
                .double_spend_with_report(target.txid().await?, &how)
                .await;
            let spent = spent.map_err(|error| Failure::of_request("no double spend", &error))?;
            let place = spent
                .reorg
                .as_ref()
                .map_or("the mempools".to_owned(), |it| {
                    format!("block {} of a new branch", it.fork_height + 1)
                });
            let text = format!("{} replaces {} in {place}", spent.replaced_by, spent.txid);
            let dropped = Vec::from_iter(spent.dropped.iter().map(HashHex::to_string));
            let warning = (!dropped.is_empty())
                .then(|| format!("its descendants are lost with it: {}", dropped.join(", ")));
            Ok(CommandOutput::new(json!(spent), text)
                .warn(warning)
                .warn(warnings))
        }
        TxCommand::Drop(target) => {
            let path = format!("transactions/{}", target.txid().await?);
            let report: DroppedTransactions =
                step::request(&target.network, Method::DELETE, &path, &json!({})).await?;
            let lines = report.dropped.iter().map(|it| format!("dropped {it}\n"));
            Ok(CommandOutput::new(json!(report), lines.collect::<String>()))
        }
    }
}

/// Drops a transaction from the mempools of all running nodes.
///
/// # Errors
/// No network runs, or no mempool has the transaction.
pub(crate) async fn drop_everywhere(
    args: &NetworkArgs,
    txid: HashHex,
) -> Result<DroppedTransactions, Failure> {
    let network = RunningNetwork::find(args).await?.services;
    let failed = |error| Failure::of_request("the transaction was not dropped", &error);
    let mut is_pending = false;
    for node in network.running()? {
        match node.mempool_entry(txid).await {
            Ok(_) => is_pending = true,
            Err(error) if error.status() == Some(404) => {}
            Err(error) => return Err(failed(error)),
        }
    }
    if !is_pending {
        let message = format!("transaction {txid} is in no mempool");
        return Err(Failure::new(Exit::Refused, UNKNOWN_TRANSACTION, message)
            .hint("if it is confirmed, return it there with `synod reorg --depth N --drop TXID`"));
    }
    let reports = try_join_all(network.running()?.map(|it| it.dev_drop(txid))).await;
    let mut dropped = Vec::new();
    for txid in reports
        .map_err(failed)?
        .into_iter()
        .flat_map(|it| it.dropped)
    {
        if !dropped.contains(&txid) {
            dropped.push(txid);
        }
    }
    Ok(DroppedTransactions { dropped })
}
