//! `POST /tx`.

use axum::extract::{Query, State};
use axum::http::Uri;
use bytes::Bytes;
use synod_service::plain_name;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::actions::broadcast::{parse, submit};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// Broadcast a transaction
///
/// The body is the transaction in hex; the content type is ignored. After a successful response, every other route
/// shows the transaction. Broadcasting it again is not an error.
#[utoipa::path(
    post,
    path = "/tx",
    operation_id = "broadcastTx",
    tag = "esplora",
    request_body(content = String, content_type = "text/plain", description = "The transaction in hex."),
    responses(
        (status = 200, description = "The transaction's id.", body = String, content_type = "text/plain"),
        (status = 400, description = "It is malformed, the query has `dry_run`, or the node rejects it; then the response ends with the reject code.", body = String, content_type = "text/plain"),
        (status = 503, description = "Too many broadcasts are in progress, or the node is overloaded, behind or unreachable; try again.", body = String, content_type = "text/plain"),
    ),
)]
pub(crate) async fn broadcast(
    State(explorer): State<Explorer>,
    uri: Uri,
    body: Bytes,
) -> HandlerResult {
    refuse_dry_run(&uri)?;
    let transaction = parse(&body)?;
    let txid = submit(&explorer, transaction).await?;
    Ok(Reply::text(txid, CachePolicy::NoStore))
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
