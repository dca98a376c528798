//! Hands a package of transactions to the node.

use std::collections::BTreeMap;

use serde::Serialize;
use synod_api::AmountSat;
use synod_api::node::{PackageResult, PackageTransaction};
use synod_primitives::Transaction;
use utoipa::ToSchema;

use super::broadcast;
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// Transactions in one package.
const MAX_TRANSACTIONS: usize = 25;

/// Hex digits of a transaction.
const HEX_LENGTH: std::ops::Range<usize> = 120..800_000;

/// Satoshis a coin.
pub(crate) const COIN: f64 = 100_000_000.0;

/// The result of a package.
#[derive(Serialize, ToSchema)]
#[schema(as = SubmitPackageResult)]
pub(crate) struct PackageBody {
    /// `success`, or the package-level error.
    package_msg: String,
    /// The results by wtxid.
    #[serde(rename = "tx-results")]
    results: BTreeMap<String, PackageTxBody>,
    /// Transactions that were replaced.
    #[serde(rename = "replaced-transactions")]
    replaced: Vec<String>,
}

/// The result of one transaction.
#[derive(Serialize, ToSchema)]
#[schema(as = PackageTxResult)]
pub(crate) struct PackageTxBody {
    /// The transaction's id.
    txid: String,
    /// Its virtual bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    vsize: Option<u32>,
    /// Its fees.
    #[serde(skip_serializing_if = "Option::is_none")]
    fees: Option<PackageFees>,
    /// The reject code, followed by the node's figures.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

/// Fees of a transaction.
#[derive(Serialize, ToSchema)]
pub(crate) struct PackageFees {
    /// The fee in BTC.
    base: f64,
}

/// Submits a package, given in hex and decoded, to the node, and shows what it accepts at once.
pub(crate) async fn submit(
    explorer: &Explorer,
    texts: &[String],
    transactions: Vec<Transaction>,
    max_fee_sat_kvb: Option<u32>,
) -> Result<PackageResult, Refusal> {
    let permit = broadcast::reserve(explorer)?;
    let submitted = explorer.node.submit_package(texts, max_fee_sat_kvb).await;
    let result = submitted.map_err(|error| broadcast::refusal("submitpackage", &error))?;
    let results = transactions.into_iter().zip(&result.transactions);
    let accepted =
        results.filter_map(|(transaction, result)| result.accepted.then_some(transaction));
    permit.show(accepted.collect()).await;
    Ok(result)
}

/// Returns why the node has rejected a transaction of a package.
pub(crate) fn reject_reason(result: &PackageTransaction) -> Option<String> {
    let code = result.code.as_deref()?;
    Some(broadcast::explained(code, result.detail.as_deref()))
}

/// Reads a JSON array of transactions in hex.
pub(crate) fn parse(body: &[u8]) -> Result<(Vec<String>, Vec<Transaction>), Refusal> {
    let texts: Vec<String> = serde_json::from_slice(body)
        .map_err(|_| Refusal::bad("Invalid package: a JSON array of hex is expected"))?;
    if texts.len() > MAX_TRANSACTIONS {
        return Err(Refusal::bad("Exceeded maximum of 25 transactions"));
    }
    let mut transactions = Vec::with_capacity(texts.len());
    for (i, text) in texts.iter().enumerate() {
        if !HEX_LENGTH.contains(&text.len()) {
            return Err(Refusal::bad(format!(
                "Invalid transaction size for item {i}"
            )));
        }
        let transaction = broadcast::parse(text.as_bytes())
            .map_err(|_| Refusal::bad(format!("Invalid transaction hex for item {i}")))?;
        transactions.push(transaction);
    }
    Ok((texts, transactions))
}

impl PackageBody {
    pub(crate) fn of(result: &PackageResult) -> Self {
        let message = if result.accepted {
            "success"
        } else {
            "transaction failed"
        };
        let results = result.transactions.iter();
        Self {
            package_msg: result.code.clone().unwrap_or_else(|| message.to_owned()),
            results: results
                .map(|it| (it.wtxid.to_string(), PackageTxBody::of(it)))
                .collect(),
            replaced: result.replaced.iter().map(ToString::to_string).collect(),
        }
    }
}

impl PackageFees {
    pub(crate) fn of(fee: AmountSat) -> Self {
        Self {
            base: fee.to_sat() as f64 / COIN,
        }
    }
}

impl PackageTxBody {
    pub(crate) fn of(result: &PackageTransaction) -> Self {
        let fee = result.fee_sat.filter(|_| result.accepted);
        Self {
            txid: result.txid.to_string(),
            vsize: result.accepted.then_some(result.vsize),
            fees: fee.map(PackageFees::of),
            error: reject_reason(result),
        }
    }
}
