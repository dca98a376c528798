//! `POST /txs/test`.

use axum::extract::{Query, State};
use bytes::Bytes;
use serde::Serialize;
use synod_api::node::TestTransaction;
use utoipa::ToSchema;

use super::broadcast::FeeLimitQuery;
use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::actions::broadcast;
use crate::actions::package::{self, PackageFees};
use crate::state::Explorer;

/// The transaction of the request examples: well-formed, but its coin does not exist, so the result is a rejection.
pub(super) const EXAMPLE_TRANSACTION: &str = "020000000111111111111111111111111111111111111111111111111111111111111111110000000000fdffffff01e803000000000000160014751e76e8199196d454941c45d1b3a323f1433bd600000000";

/// Whether the mempool would accept a transaction, like Bitcoin Core's `testmempoolaccept`.
#[derive(Serialize, ToSchema)]
#[schema(as = TxTest)]
pub(crate) struct TestBody {
    /// The transaction's id.
    txid: String,
    /// Its wtxid.
    wtxid: String,
    /// True when the mempool would accept it.
    allowed: bool,
    /// Its virtual bytes, when it is allowed.
    #[serde(skip_serializing_if = "Option::is_none")]
    vsize: Option<u32>,
    /// Its fees, when it is allowed.
    #[serde(skip_serializing_if = "Option::is_none")]
    fees: Option<PackageFees>,
    /// The reject code, when it is not allowed.
    #[serde(rename = "reject-reason", skip_serializing_if = "Option::is_none")]
    reject_reason: Option<String>,
    /// The reason in words, with the node's figures.
    #[serde(rename = "reject-details", skip_serializing_if = "Option::is_none")]
    reject_details: Option<String>,
}

/// Test whether transactions would be accepted
///
/// The body is a JSON array of transactions in hex; the content type is ignored. Each is tested independently, and
/// nothing is broadcast.
#[utoipa::path(
    post,
    path = "/txs/test",
    operation_id = "testTxs",
    tag = "esplora",
    params(FeeLimitQuery),
    request_body(content = Vec<String>, description = "1 to 25 transactions in hex.", example = json!([EXAMPLE_TRANSACTION])),
    responses(
        (status = 200, description = "The results, in the order of the transactions.", body = Vec<TestBody>),
        (status = 400, description = "The body or a transaction is malformed.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn test_txs(
    State(explorer): State<Explorer>,
    Query(fee_limit): Query<FeeLimitQuery>,
    body: Bytes,
) -> HandlerResult {
    let max_rate = fee_limit.sat_kvb()?;
    let (_, transactions) = package::parse(&body)?;
    let mut results = Vec::with_capacity(transactions.len());
    for transaction in transactions {
        let tested = explorer
            .node
            .test_within(transaction.raw().clone(), max_rate)
            .await;
        let tested = tested.map_err(|error| broadcast::refusal("testmempoolaccept", &error))?;
        results.push(TestBody::of(tested));
    }
    Reply::json(&results, CachePolicy::NoStore)
}

impl TestBody {
    fn of(tested: TestTransaction) -> Self {
        let fee = tested.fee_sat.filter(|_| tested.allowed);
        Self {
            txid: tested.txid.to_string(),
            wtxid: tested.wtxid.to_string(),
            allowed: tested.allowed,
            vsize: tested.allowed.then_some(tested.vsize),
            fees: fee.map(PackageFees::of),
            reject_reason: tested.code,
            reject_details: tested.detail,
        }
    }
}
