//! `POST /txs/package`.

use axum::extract::{Query, State};
use axum::http::Uri;
use bytes::Bytes;
use serde::Deserialize;
use synod_primitives::Transaction;
use utoipa::IntoParams;

use super::broadcast;
use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::actions::package::{COIN, PackageBody, parse, submit};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// Limits that the sender sets.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PackageQuery {
    /// The maximum fee rate: in sat/vB if at least 1, otherwise in BTC/kvB as in Bitcoin Core.
    maxfeerate: Option<String>,
    /// The maximum value of unspendable outputs, in BTC.
    maxburnamount: Option<String>,
}

/// Broadcast a package of transactions
///
/// The body is a JSON array of transactions in hex, parents first; the content type is ignored.
#[utoipa::path(
    post,
    path = "/txs/package",
    operation_id = "broadcastPackage",
    tag = "esplora",
    params(PackageQuery),
    request_body(content = Vec<String>, description = "1 to 25 transactions in hex, parents first.", example = json!([super::test_txs::EXAMPLE_TRANSACTION])),
    responses(
        (status = 200, description = "The result of each transaction.", body = PackageBody),
        (status = 400, description = "The package is malformed or rejected, or the query has `dry_run`.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn package(
    State(explorer): State<Explorer>,
    Query(query): Query<PackageQuery>,
    uri: Uri,
    body: Bytes,
) -> HandlerResult {
    broadcast::refuse_dry_run(&uri)?;
    let max_rate = limit(query.maxfeerate.as_deref(), "Invalid maxfeerate")?.map(sat_per_vb);
    let max_burn = limit(query.maxburnamount.as_deref(), "Invalid maxburnamount")?;
    let (texts, transactions) = parse(&body)?;
    check_burn(&transactions, max_burn)?;
    if let Some(max_rate) = max_rate {
        check_rates(&explorer, &transactions, max_rate).await?;
    }
    let result = submit(&explorer, &texts, transactions).await?;
    Reply::json(&PackageBody::of(&result), CachePolicy::NoStore)
}

fn limit(text: Option<&str>, refusal: &str) -> Result<Option<f64>, Refusal> {
    let read = |text: &str| {
        text.parse()
            .ok()
            .filter(|it: &f64| it.is_finite() && *it >= 0.0)
    };
    text.map(|text| read(text).ok_or_else(|| Refusal::bad(refusal)))
        .transpose()
}

/// Reads a fee rate: clients send sat/vB, Core means BTC/kvB. From 1 on it cannot be the latter.
fn sat_per_vb(rate: f64) -> f64 {
    if rate >= 1.0 {
        rate
    } else {
        rate * COIN / 1000.0
    }
}

/// Rejects transactions that burn more than their sender allows (Core: `max-burn-exceeded`).
fn check_burn(transactions: &[Transaction], max_burn: Option<f64>) -> Result<(), Refusal> {
    let Some(max_burn) = max_burn else {
        return Ok(());
    };
    let burns = |tx: &Transaction| {
        tx.outputs().iter().any(|output| {
            let is_burn = synod_script::is_unspendable(output.script_pubkey.as_bytes());
            is_burn && output.value.sat() as f64 > max_burn * COIN
        })
    };
    if transactions.iter().any(burns) {
        let text = "Unspendable output exceeds maximum configured by user (maxburnamount)";
        return Err(Refusal::bad(crate::actions::broadcast::rpc_error(
            "submitpackage",
            -25,
            text,
        )));
    }
    Ok(())
}

/// Rejects a transaction whose inputs are known already and whose fee rate is above the limit.
async fn check_rates(
    explorer: &Explorer,
    transactions: &[Transaction],
    max_rate: f64,
) -> Result<(), Refusal> {
    for transaction in transactions {
        let tested = explorer.node.test(transaction.raw().clone()).await;
        let tested =
            tested.map_err(|error| crate::actions::broadcast::refusal("submitpackage", &error))?;
        let rate = tested
            .fee_sat
            .map(|fee| fee.to_sat() as f64 / f64::from(tested.vsize.max(1)));
        if rate.is_some_and(|rate| rate > max_rate) {
            let text =
                crate::actions::broadcast::rpc_error("submitpackage", -26, "max-fee-exceeded");
            return Err(Refusal::bad(text));
        }
    }
    Ok(())
}
