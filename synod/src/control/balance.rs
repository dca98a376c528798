//! `synod balance ADDRESS`.

use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use serde_json::json;
use synod_wallet_core::amount::format_btc;
use synod_wallet_core::bitcoin::Address;
use synod_wallet_core::payment_text::parse_address;

use super::NetworkArgs;
use super::network::RunningNetwork;
use crate::failure::Failure;
use crate::output::CommandOutput;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Arguments of `synod balance`.
#[derive(Args)]
pub struct BalanceArgs {
    /// The address; `synod wallet balance` shows a whole wallet.
    #[arg(value_parser = parse_address)]
    address: Address,
    #[command(flatten)]
    network: NetworkArgs,
}

/// What is read of `GET /api/address/{address}`.
#[derive(Deserialize)]
struct AddressStats {
    chain_stats: Sums,
    mempool_stats: Sums,
}

#[derive(Deserialize)]
struct Sums {
    funded_txo_sum: u64,
    spent_txo_sum: u64,
}

impl Sums {
    /// The sums grow without bound, but their difference is within the money supply.
    fn net_sat(&self) -> i64 {
        self.funded_txo_sum
            .wrapping_sub(self.spent_txo_sum)
            .cast_signed()
    }
}

/// Shows the confirmed balance of an address, and how the mempool changes it.
///
/// # Errors
/// No network runs, or its explorer does not respond.
pub async fn run(args: &BalanceArgs) -> Result<CommandOutput, Failure> {
    let mut network = RunningNetwork::find(&args.network).await?;
    let stats = match fetch(&network.services.endpoints.explorer.api, &args.address).await {
        Ok(stats) => stats,
        Err(error) => {
            let failure =
                Failure::of_request("cannot read the balance from the explorer", &error.into());
            return Err(network.stopped_or(failure).await);
        }
    };
    let (confirmed, unconfirmed) = (stats.chain_stats.net_sat(), stats.mempool_stats.net_sat());
    let total = confirmed.saturating_add(unconfirmed);
    let lines = [
        ("confirmed", confirmed),
        ("unconfirmed", unconfirmed),
        ("total", total),
    ]
    .map(|(name, sat)| {
        let sign = if sat < 0 { '-' } else { ' ' };
        format!("{name:<12}{sign}{}", format_btc(sat.unsigned_abs()))
    });
    let data = json!({
        "address": args.address.to_string(),
        "confirmed_sat": confirmed, "unconfirmed_sat": unconfirmed, "total_sat": total,
    });
    Ok(CommandOutput::new(data, lines.join("\n")))
}

async fn fetch(api: &str, address: &Address) -> reqwest::Result<AddressStats> {
    let client = synod_api::client::http_builder()
        .no_proxy()
        .timeout(TIMEOUT)
        .build()?;
    let response = client
        .get(format!("{api}/address/{address}"))
        .send()
        .await?;
    response.error_for_status()?.json().await
}
