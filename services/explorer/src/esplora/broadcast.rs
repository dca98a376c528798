//! `POST /tx`.

use axum::extract::{Query, State};
use axum::http::Uri;
use bytes::Bytes;
use serde::Deserialize;
use synod_api::node::admission::NO_FEE_LIMIT;
use synod_service::plain_name;
use utoipa::IntoParams;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::actions::broadcast::{parse, submit_within};
use crate::actions::package::COIN;
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// The limit on the fee rate of a broadcast.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct FeeLimitQuery {
    /// The maximum fee rate: in sat/vB if at least 1, otherwise in BTC/kvB as in Bitcoin Core; 0 allows any fee. The default is
    /// 10,000 sat/vB, unless the network's minimum is that high.
    maxfeerate: Option<String>,
}

impl FeeLimitQuery {
    /// Returns the limit as the node takes it. Clients send sat/vB, and Core means BTC/kvB; from 1 on it cannot be the latter.
    pub(super) fn sat_kvb(&self) -> Result<Option<u32>, Refusal> {
        let rate = limit(self.maxfeerate.as_deref(), "Invalid maxfeerate")?;
        Ok(rate.map(|rate| {
            let sat_kvb = rate * if rate >= 1.0 { 1000.0 } else { COIN };
            let whole = u32::try_from(synod_explorer_index::text::whole(sat_kvb.round()));
            whole.ok().filter(|_| rate > 0.0).unwrap_or(NO_FEE_LIMIT)
        }))
    }
}

/// Broadcast a transaction
///
/// The body is the transaction in hex; the content type is ignored. After a successful response, every other route
/// shows the transaction. Broadcasting it again is not an error.
#[utoipa::path(
    post,
    path = "/tx",
    operation_id = "broadcastTx",
    tag = "esplora",
    params(FeeLimitQuery),
    request_body(content = String, content_type = "text/plain", description = "The transaction in hex."),
    responses(
        (status = 200, description = "The transaction's id.", body = String, content_type = "text/plain"),
        (status = 400, description = "It is malformed, the query has `dry_run`, or the node rejects it; then the response has the reject code, followed by the node's figures.", body = String, content_type = "text/plain"),
        (status = 503, description = "Too many broadcasts are in progress, or the node is overloaded, behind or unreachable; try again.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn broadcast(
    State(explorer): State<Explorer>,
    Query(fee_limit): Query<FeeLimitQuery>,
    uri: Uri,
    body: Bytes,
) -> HandlerResult {
    refuse_dry_run(&uri)?;
    let transaction = parse(&body)?;
    let txid = submit_within(&explorer, transaction, fee_limit.sat_kvb()?).await?;
    Ok(Reply::text(txid, CachePolicy::NoStore))
}

/// Reads a limit, which is a number that is not negative.
pub(super) fn limit(text: Option<&str>, refusal: &str) -> Result<Option<f64>, Refusal> {
    let read = |text: &str| {
        text.parse()
            .ok()
            .filter(|it: &f64| it.is_finite() && *it >= 0.0)
    };
    text.map(|text| read(text).ok_or_else(|| Refusal::bad(refusal)))
        .transpose()
}

/// Esplora ignores unknown parameters, but with this one the caller expects that nothing is sent.
pub(super) fn refuse_dry_run(uri: &Uri) -> Result<(), Refusal> {
    let pairs = Query::<Vec<(String, String)>>::try_from_uri(uri);
    if pairs.is_ok_and(|it| it.iter().any(|(name, _)| plain_name(name) == "dryrun")) {
        return Err(Refusal::bad(
            "a broadcast has no dry_run, so nothing was sent; POST /txs/test checks transactions without sending them",
        ));
    }
    Ok(())
}
