//! `POST /v1/mempool/raw`.

use axum::extract::State;
use axum::response::Response;
use bytes::{BufMut as _, BytesMut};
use synod_api::node::MAX_PAGE;
use synod_api::node::mempool_lookup::LookUpEntries;
use synod_primitives::Txid;
use synod_service::{ApiError, Json};

use super::read;
use crate::http::render::response::binary;
use crate::state::AppState;

/// The bytes after which a response ends with the current transaction.
const MAX_BYTES: usize = 1 << 20;

/// Returns the bytes of transactions of the mempool.
#[utoipa::path(
    post, path = "/v1/mempool/raw", tag = "mempool", operation_id = "getRawMempoolTransactions",
    summary = "Get the bytes of many mempool transactions",
    description = "Up to 1000 transactions in the order of the request, for indexers. Each is in Bitcoin's \
                   encoding, after its length in 4 bytes, little-endian; the length is 0 if it is not in the \
                   mempool. The response ends with the transaction that reaches 1 MiB. Changes nothing.",
    request_body = LookUpEntries,
    responses(
        (status = 200, description = "The transactions", body = Vec<u8>, content_type = "application/octet-stream"),
    )
)]
pub(crate) async fn get_raw_transactions(
    State(state): State<AppState>,
    Json(request): Json<LookUpEntries>,
) -> Result<Response, ApiError> {
    if request.txids.len() > MAX_PAGE as usize {
        let detail = format!("txids has more than {MAX_PAGE} items; split the request.");
        return Err(ApiError::bad_request(detail));
    }
    let (mempool, mut body) = (read(&state), BytesMut::new());
    for txid in request.txids {
        let entry = mempool.find(&Txid::from_bytes(txid.to_internal()));
        let raw = entry
            .map(|it| &it.transaction().raw()[..])
            .unwrap_or_default();
        body.put_u32_le(u32::try_from(raw.len()).map_err(ApiError::internal)?);
        body.put_slice(raw);
        if body.len() >= MAX_BYTES {
            break;
        }
    }
    Ok(binary(body.freeze()))
}
