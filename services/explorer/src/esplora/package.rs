//! `POST /txs/package`.

use axum::extract::{Query, State};
use axum::http::Uri;
use bytes::Bytes;
use serde::Deserialize;
use synod_primitives::Transaction;
use utoipa::IntoParams;

use super::broadcast::{FeeLimitQuery, limit, refuse_dry_run};
use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::actions::broadcast::{explained, refusal, rpc_error};
use crate::actions::package::{COIN, PackageBody, parse, submit};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// Limits that the sender sets.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PackageQuery {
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
    params(FeeLimitQuery, PackageQuery),
    request_body(content = Vec<String>, description = "1 to 25 transactions in hex, parents first.", example = json!([super::test_txs::EXAMPLE_TRANSACTION])),
    responses(
        (status = 200, description = "The result of each transaction.", body = PackageBody),
        (status = 400, description = "The package is malformed or rejected, or the query has `dry_run`.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn package(
    State(explorer): State<Explorer>,
    Query(fee_limit): Query<FeeLimitQuery>,
    Query(query): Query<PackageQuery>,
    uri: Uri,
    body: Bytes,
) -> HandlerResult {
    refuse_dry_run(&uri)?;
    let max_rate = fee_limit.sat_kvb()?;
    let max_burn = limit(query.maxburnamount.as_deref(), "Invalid maxburnamount")?;
    let (texts, transactions) = parse(&body)?;
    check_burn(&transactions, max_burn)?;
    if max_rate.is_some() {
        check_rates(&explorer, &transactions, max_rate).await?;
    }
    let result = submit(&explorer, &texts, transactions, max_rate).await?;
    Reply::json(&PackageBody::of(&result), CachePolicy::NoStore)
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
        return Err(Refusal::bad(rpc_error("submitpackage", -25, text)));
    }
    Ok(())
}

/// Rejects a transaction whose inputs are known already and whose fee rate is above the limit.
async fn check_rates(
    explorer: &Explorer,
    transactions: &[Transaction],
    max_fee_sat_kvb: Option<u32>,
) -> Result<(), Refusal> {
    for transaction in transactions {
        let raw = transaction.raw().clone();
        let tested = explorer.node.test_within(raw, max_fee_sat_kvb).await;
        let tested = tested.map_err(|error| refusal("submitpackage", &error))?;
        if let Some(code @ "max-fee-exceeded") = tested.code.as_deref() {
            let reason = explained(code, tested.detail.as_deref());
            return Err(Refusal::bad(rpc_error("submitpackage", -26, &reason)));
        }
    }
    Ok(())
}
