//! The wallet service: the cost of a payment, the rate of payouts, busy wallets, many wallets, and a long run.

pub(super) mod cost;
pub(super) mod growth;
pub(super) mod many;
pub(super) mod rate;
pub(super) mod soak;

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use synod_api::endpoints::EndpointsFile;
use synod_harness::Process;

use super::PAYOUT;
use crate::http::{Call, Client};
use crate::programs::spawn;

const AMOUNT_SAT: u64 = 10_000;
/// Fewer than the mempool's limit for a chain of unconfirmed transactions.
const PAYMENTS_PER_BLOCK: u32 = 20;
const PASSPHRASE: &str = "only for the benchmark";
const MANUAL_MINING: &[&str] = &["--mine", "manual"];

/// A durable network of one node, with the funded wallet `shop`.
struct Shop {
    process: Process,
    endpoints: EndpointsFile,
    wallet: SocketAddr,
}

impl Shop {
    /// Appends `up` and its options to a command that runs `synod`, and starts it.
    fn start(mut synod: Command, data: &Path, mining: &[&str]) -> Result<Self> {
        synod.args(["up", "--ci", "--ports", "auto", "--preset", "regtest"]);
        synod.args(["--nodes", "1", "--wallet", "shop=40btc", "--data"]);
        let process = spawn(synod.arg(data).args(mining))?;
        let line = process
            .first_output_line()
            .with_context(|| format!("synod up failed: {}", process.log()))?;
        let endpoints = EndpointsFile::parse("the output of synod up", &line)?;
        Ok(Self {
            process,
            wallet: address(&endpoints.wallet.url)?,
            endpoints,
        })
    }

    fn client(&self) -> Result<Client> {
        Client::connect(self.wallet)
    }

    /// Prepares a GET below `/v1/wallets`.
    fn get(&self, path: &str) -> Result<Call> {
        with_token(
            Call::get(&format!("/v1/wallets{path}")),
            &self.endpoints.wallet.token,
        )
    }

    /// Prepares a POST below `/v1/wallets`.
    fn post(&self, path: &str, body: &Value) -> Result<Call> {
        with_token(
            Call::json(&format!("/v1/wallets{path}"), body),
            &self.endpoints.wallet.token,
        )
    }

    fn read(&self, path: &str) -> Result<Value> {
        Ok(serde_json::from_slice(
            &self.client()?.send(&self.get(path)?)?,
        )?)
    }

    fn payment(&self) -> Result<Call> {
        self.post("/shop/payments", &json!({"recipients": [recipient()]}))
    }

    fn mine(&self) -> Result<()> {
        let control = self
            .endpoints
            .control
            .as_ref()
            .context("there is no control plane")?;
        let call = Call::json("/control/v1/mine", &json!({"blocks": 1}));
        connect(&control.url)?.send(&with_token(call, &control.token)?)?;
        Ok(())
    }
}

fn recipient() -> Value {
    json!({"address": PAYOUT, "amount_sat": AMOUNT_SAT})
}

fn with_token(call: Call, token: &str) -> Result<Call> {
    call.authorized(&format!("Bearer {token}"))
}

fn address(url: &str) -> Result<SocketAddr> {
    Ok(url.trim_start_matches("http://").parse()?)
}

fn connect(url: &str) -> Result<Client> {
    Client::connect(address(url)?)
}
