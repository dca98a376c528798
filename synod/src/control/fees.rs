//! `synod fees`: the fee level that nodes, explorer and wallets report.

use clap::Subcommand;
use futures_util::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};
use synod_api::control::{FeeLevel, MAX_STEP_SAT_PER_VB};

use super::explorer::Explorer;
use super::network::RunningNetwork;
use super::{NetworkArgs, read, step};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// What to do with the fee estimates.
#[derive(Subcommand)]
pub enum FeesCommand {
    /// Show the fee estimates (the default).
    Show(NetworkArgs),
    /// Make all fee estimates report a rate; wallets then pay it.
    Set {
        /// The rate in sat/vB, 1 to 900.
        #[arg(value_name = "RATE")]
        sat_per_vb: f64,
        /// The network.
        #[command(flatten)]
        network: NetworkArgs,
    },
    /// Let the estimates follow the mempool again.
    Clear(NetworkArgs),
}

/// Shows, sets or clears the fee level.
///
/// # Errors
/// No network runs, or the rate is out of range.
pub async fn run(command: &FeesCommand) -> Result<CommandOutput, Failure> {
    let (network, sat_per_vb) = match command {
        FeesCommand::Show(network) => return show(network).await,
        FeesCommand::Set {
            sat_per_vb,
            network,
        } => (network, Some(*sat_per_vb)),
        FeesCommand::Clear(network) => (network, None),
    };
    sat_per_vb.map(check_rate).transpose()?;
    let level: FeeLevel =
        step::request(network, Method::PUT, "fees", &FeeLevel { sat_per_vb }).await?;
    let text = match sat_per_vb {
        Some(rate) => format!("all fee estimates are {rate} sat/vB"),
        None => "fee estimates follow the mempool".to_owned(),
    };
    Ok(CommandOutput::new(json!(level), text))
}

async fn show(args: &NetworkArgs) -> Result<CommandOutput, Failure> {
    let mut explorer = Explorer::find(args).await?;
    let rates: Value = explorer.read("/api/fee-estimates").await?;
    let targets = [
        ("next block", "1"),
        ("6 blocks", "6"),
        ("144 blocks", "144"),
    ];
    let rows = targets.into_iter().filter_map(|(name, blocks)| {
        Some((name, format!("{:.2} sat/vB", rates[blocks].as_f64()?)))
    });
    Ok(CommandOutput::new(
        json!({"sat_per_vb": rates}),
        read::rows(rows),
    ))
}

/// Sets the fee level of all running nodes.
///
/// # Errors
/// No network runs, or the rate is out of range.
pub(crate) async fn set(args: &NetworkArgs, level: FeeLevel) -> Result<(), Failure> {
    level.sat_per_vb.map(check_rate).transpose()?;
    let network = RunningNetwork::find(args).await?.services;
    let set = try_join_all(network.running()?.map(|it| it.dev_fees(level))).await;
    set.map(drop)
        .map_err(|error| Failure::of_request("the fee level was not set", &error))
}

/// Returns a rate in sat/vB as satoshis per 1000 vB.
///
/// # Errors
/// It is out of range.
pub(super) fn check_rate(sat_per_vb: f64) -> Result<u64, Failure> {
    if !(1.0..=MAX_STEP_SAT_PER_VB).contains(&sat_per_vb) {
        let message =
            format!("the fee rate (sat_per_vb) must be 1 to {MAX_STEP_SAT_PER_VB} sat/vB");
        return Err(Failure::new(Exit::Usage, "usage", message));
    }
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the range is checked"
    )]
    Ok((sat_per_vb * 1000.0).round() as u64)
}
