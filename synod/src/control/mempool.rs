//! `synod mempool`: shows it, or adds transactions that take all the space of the next blocks.

mod filler;

use std::time::Duration;

use clap::{Args, Subcommand};
use reqwest::Method;
use serde_json::{Value, json};
use synod_api::control::{DEFAULT_FILL_SAT_PER_VB, FillMempool, FilledMempool, MAX_FILL_BLOCKS};
use synod_wallet_core::bitcoin::consensus::serialize;

use self::filler::Filler;
use super::condition::Condition;
use super::explorer::Explorer;
use super::network::RunningNetwork;
use super::{NetworkArgs, fees, funding, read, step};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// The timeout for a transaction to reach a node that did not accept it directly.
const SPREAD_LIMIT: Duration = Duration::from_secs(60);

/// What to do with the mempools.
#[derive(Subcommand)]
pub enum MempoolCommand {
    /// Show its size and its newest transactions (the default).
    Show(NetworkArgs),
    /// Fill the next blocks with transactions at a fee rate, so that cheaper payments wait.
    Fill(FillArgs),
}

/// Arguments of `synod mempool fill`.
#[derive(Args)]
pub struct FillArgs {
    /// Their fee rate in sat/vB, 1 to 900.
    #[arg(long, value_name = "RATE", default_value_t = DEFAULT_FILL_SAT_PER_VB)]
    fee_rate: f64,
    /// How many blocks they fill, 1 to 3.
    #[arg(long, value_name = "N", default_value_t = 1)]
    blocks: u32,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Shows the mempool, or fills it and returns when all nodes have the transactions.
///
/// # Errors
/// No network runs, a number is out of range, or the faucet has too few coins.
pub async fn run(command: &MempoolCommand) -> Result<CommandOutput, Failure> {
    let args = match command {
        MempoolCommand::Show(network) => return show(network).await,
        MempoolCommand::Fill(args) => args,
    };
    let wanted = FillMempool {
        sat_per_vb: args.fee_rate,
        blocks: args.blocks,
    };
    fees::check_rate(args.fee_rate)?;
    let filled: FilledMempool =
        step::request(&args.network, Method::POST, "mempool/fill", &wanted).await?;
    let text = format!(
        "added {} transactions of {} vB in total at {} sat/vB",
        filled.transactions, filled.size_vb, filled.sat_per_vb
    );
    Ok(CommandOutput::new(json!(filled), text))
}

async fn show(args: &NetworkArgs) -> Result<CommandOutput, Failure> {
    let mut explorer = Explorer::find(args).await?;
    let pool: Value = explorer.read("/api/mempool").await?;
    let recent: Value = explorer.read("/api/mempool/recent").await?;
    let txids = Vec::from_iter(
        read::items(&recent)
            .iter()
            .map(|it| read::text(&it["txid"])),
    );
    let data = json!({"transactions": pool["count"], "size_vb": pool["vsize"], "fees_sat": pool["total_fee"], "recent": txids});
    let facts = [
        ("transactions", read::text(&pool["count"])),
        ("size", format!("{} vB", pool["vsize"])),
        ("fees", read::btc(&pool["total_fee"])),
    ];
    let text = read::rows(
        facts
            .into_iter()
            .chain(txids.into_iter().map(|txid| ("recent", txid))),
    );
    Ok(CommandOutput::new(data, text).on_terminal(|text| explorer.with_link(text, "mempool")))
}

/// Executes the step that [`run`] requests.
///
/// # Errors
/// As [`run`].
pub(crate) async fn fill(
    args: &NetworkArgs,
    wanted: FillMempool,
) -> Result<FilledMempool, Failure> {
    let sat_per_kvb = fees::check_rate(wanted.sat_per_vb)?;
    if !(1..=MAX_FILL_BLOCKS).contains(&wanted.blocks) {
        let message = format!("blocks must be 1 to {MAX_FILL_BLOCKS}");
        return Err(Failure::new(Exit::Usage, "usage", message));
    }
    let mut network = RunningNetwork::find(args).await?;
    let groups = filler::plan(wanted.blocks, sat_per_kvb)?;
    let coins = groups
        .iter()
        .map(|it| it.iter().map(Filler::coin).collect());
    let coins: Vec<Vec<_>> = coins.collect();
    // The parents pay more, so that they do not change the order of their children.
    let coins = funding::fund(&network.services, &coins, wanted.sat_per_vb + 1.0).await?;
    let mut report = FilledMempool {
        transactions: 0,
        size_vb: 0,
        sat_per_vb: wanted.sat_per_vb,
    };
    for (filler, coin) in groups.into_iter().flatten().zip(coins) {
        report.transactions += 1;
        report.size_vb += filler.size_vb;
        broadcast(&mut network, serialize(&filler.spend(coin)).into()).await?;
    }
    Ok(report)
}

/// Posts a transaction to all nodes, which is quicker than waiting for relay.
async fn broadcast(network: &mut RunningNetwork, raw: bytes::Bytes) -> Result<(), Failure> {
    let sent = network
        .services
        .first_node()?
        .forward_transaction(raw.clone());
    let sent = sent.await;
    let sent = sent.map_err(|error| Failure::of_request("the mempool was not filled", &error))?;
    for node in network.services.clients().iter().skip(1) {
        // It may be in a block already.
        if node.forward_transaction(raw.clone()).await.is_err() {
            let everywhere = Condition::Transaction {
                txid: sent.txid,
                confirmations: 0,
            };
            everywhere.wait(network, SPREAD_LIMIT).await?;
        }
    }
    Ok(())
}
