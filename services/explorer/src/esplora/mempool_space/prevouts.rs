//! `POST /api/v1/prevouts`.

use axum::extract::State;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use synod_primitives::{OutPoint, TxOut};
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::bodies::VoutBody;
use crate::views::parse;

/// Outputs in one request.
const MAX_OUTPOINTS: usize = 100;

/// An outpoint.
#[derive(Deserialize, ToSchema)]
#[schema(as = Outpoint)]
pub(crate) struct OutpointBody {
    /// The txid.
    #[schema(examples("4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"))]
    txid: String,
    /// The output index.
    vout: u32,
}

/// An output that may be spent.
#[derive(Serialize, ToSchema)]
#[schema(as = Prevout)]
pub(crate) struct PrevoutBody {
    /// The output.
    prevout: VoutBody,
    /// True while its transaction is in the mempool.
    unconfirmed: bool,
}

/// Look up outputs by outpoint
///
/// The body is a JSON array of up to 100 outpoints; the content type is ignored. The response has null for an unknown
/// one.
#[utoipa::path(
    post,
    path = "/prevouts",
    operation_id = "findPrevouts",
    tag = "mempool-v1",
    request_body(content = Vec<OutpointBody>, description = "The outputs."),
    responses((status = 200, description = "The outputs, in request order.", body = Vec<Option<PrevoutBody>>)),
)]
pub(crate) async fn prevouts(State(explorer): State<Explorer>, body: Bytes) -> HandlerResult {
    let asked: Vec<OutpointBody> =
        serde_json::from_slice(&body).map_err(|_| Refusal::bad("Invalid outpoints format"))?;
    if asked.len() > MAX_OUTPOINTS {
        return Err(Refusal::bad("Too many outpoints requested"));
    }
    let asked = asked.iter();
    let asked = asked.map(|it| Ok(OutPoint::new(parse::txid(&it.txid)?, it.vout)));
    let asked: Vec<OutPoint> = asked.collect::<Result<_, Refusal>>()?;
    let mut snapshot = explorer.snapshot().await?;
    let confirmed = snapshot.reader.outputs(&asked).await?;
    let body = |output: &TxOut, unconfirmed| PrevoutBody {
        prevout: VoutBody::of(output),
        unconfirmed,
    };
    let find = |outpoint: &OutPoint| {
        if let Some(entry) = snapshot.pool.get(&outpoint.txid) {
            let output = entry.transaction.outputs().get(outpoint.vout as usize);
            return output.map(|output| body(output, true));
        }
        confirmed.get(outpoint).map(|output| body(output, false))
    };
    let bodies: Vec<Option<PrevoutBody>> = asked.iter().map(find).collect();
    Reply::json(&bodies, CachePolicy::NoStore)
}
