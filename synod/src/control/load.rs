//! `synod load`: signed payments at a steady rate, to all nodes that run.

mod coins;
mod sender;

use std::fmt::Write as _;
use std::time::Duration;

use clap::Args;
use serde_json::json;
use synod_api::control::{LoadReport, MAX_LOAD_PAYMENTS, MAX_LOAD_TPS, SendLoad};
use synod_api::node::ChainStatus;

use self::coins::Payer;
use self::sender::Schedule;
use super::network::{RunningNetwork, Services, stopped};
use super::{NetworkArgs, fees, obstacle, produce, quorum};
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod load`.
#[derive(Args)]
pub struct LoadArgs {
    /// Payments per second, across all nodes.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_LOAD_TPS)))]
    tps: u32,
    /// For how long, such as 30s or 10m.
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_duration)]
    duration: Duration,
    /// The fee rate of the payments in sat/vB, 1 to 900 [default: about 2].
    #[arg(long, value_name = "RATE")]
    fee_rate: Option<f64>,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Sends the payments, and reports their outcome.
///
/// # Errors
/// No network runs, it gives no coins, or a node refused a payment; then output is still attached.
pub async fn run(args: &LoadArgs) -> Result<CommandOutput, Failure> {
    let load = SendLoad {
        tps: args.tps,
        duration_ms: u64::try_from(args.duration.as_millis()).unwrap_or(u64::MAX),
        sat_per_vb: args.fee_rate,
    };
    let report = send(&args.network, load).await?;
    let refused: u64 = report.refused.values().sum();
    let unsent = report.wanted - report.accepted - refused;
    let slow =
        format!("{unsent} payments were not sent in time: the network cannot sustain this rate");
    let output =
        CommandOutput::new(json!(report), text(&report)).warn((unsent > 0).then_some(slow));
    if refused == 0 {
        return Ok(output);
    }
    let message = format!("{refused} payments were not accepted");
    Err(Failure::new(Exit::Refused, "load-refused", message).with_output(output))
}

/// Sends the payments; those that are refused are a part of the output.
///
/// # Errors
/// They are too many, no network runs, or it gives no coins.
pub(crate) async fn send(args: &NetworkArgs, load: SendLoad) -> Result<LoadReport, Failure> {
    let wanted = count(load)?;
    let payer = Payer::new(load.sat_per_vb.map(fees::check_rate).transpose()?)?;
    let mut network = RunningNetwork::find(args).await?;
    network.services.first_node()?;
    let coins = quorum::require(
        network.services.clone(),
        payer.get_coins(args, &mut network, wanted),
    );
    let coins = coins.await?;
    let RunningNetwork {
        services, process, ..
    } = &mut network;
    let before = chain(services).await?;
    let duration = Duration::from_millis(load.duration_ms);
    let schedule = Schedule::from_now(wanted, load.tps, duration);
    let nodes: Vec<_> = services.nodes.iter().map(|it| it.client.clone()).collect();
    let mut tally = tokio::select! {
        tally = sender::send_all(payer, coins, &nodes, schedule) => tally,
        () = process.ended() => return Err(stopped(&services.place)),
    };
    let seconds = schedule.finish().await.as_secs_f64();
    if obstacle::is_manual(services).await {
        // A node that has stopped meanwhile shows in the report.
        let _ = produce::share_mempools(&nodes).await;
    }
    let after = chain(services).await?;
    Ok(LoadReport {
        wanted,
        accepted: tally.accepted(),
        seconds,
        per_second: tally.accepted() as f64 / seconds,
        p50_ms: tally.percentile_ms(50),
        p99_ms: tally.percentile_ms(99),
        refused: tally.refused,
        blocks: after.height.saturating_sub(before.height),
        unconfirmed: after.mempool_count,
    })
}

/// Returns how many payments a load has.
fn count(load: SendLoad) -> Result<u64, Failure> {
    let usage = |message| Err(Failure::new(Exit::Usage, "usage", message));
    if !(1..=MAX_LOAD_TPS).contains(&load.tps) {
        return usage(format!("tps must be 1 to {MAX_LOAD_TPS}"));
    }
    match u64::from(load.tps)
        .saturating_mul(load.duration_ms)
        .div_ceil(1000)
    {
        count @ 1..=MAX_LOAD_PAYMENTS => Ok(count),
        count => usage(format!(
            "a load has 1 to {MAX_LOAD_PAYMENTS} payments, not {count}"
        )),
    }
}

async fn chain(services: &Services) -> Result<ChainStatus, Failure> {
    let chain = services.first_node()?.chain().await;
    chain.map_err(|error| Failure::of_request("the chain cannot be read", &error))
}

fn text(report: &LoadReport) -> String {
    let mut text = format!(
        "{} of {} payments accepted in {:.1} s: {:.0} a second\n\
         response time: {:.1} ms (p50) and {:.1} ms (p99)\n\
         blocks meanwhile: {}, still unconfirmed: {}\n",
        report.accepted,
        report.wanted,
        report.seconds,
        report.per_second,
        report.p50_ms,
        report.p99_ms,
        report.blocks,
        report.unconfirmed,
    );
    for (code, count) in &report.refused {
        // Writing to a string does not fail.
        let _ = writeln!(text, "refused: {count} as {code}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_load_test_has_between_one_and_three_million_payments() {
        let count = |tps, duration_ms| {
            count(SendLoad {
                tps,
                duration_ms,
                sat_per_vb: None,
            })
            .ok()
        };
        assert_eq!([count(1, 1), count(3, 1500)], [Some(1), Some(5)]);
        assert_eq!(count(1000, 3_000_000), Some(MAX_LOAD_PAYMENTS));
        for (tps, ms) in [
            (1000, 3_000_001),
            (0, 1000),
            (1, 0),
            (20_001, 1),
            (2, u64::MAX),
        ] {
            assert_eq!(count(tps, ms), None, "{tps} {ms}");
        }
    }
}
