//! `GET /v1/keys`.

use axum::extract::State as Extract;
use synod_api::HashHex;
use synod_api::validator::SignerKeys;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use crate::signer::LocalSigner;

/// Read the signer's keys
///
/// The keys with what they last signed, and the chain that they sign for.
#[utoipa::path(
    get,
    path = "/v1/keys",
    operation_id = "getKeys",
    tag = "signer",
    security(("bearer" = [])),
    params(PageQuery),
    responses(
        (status = 200, description = "The keys.", body = SignerKeys),
        CursorGone,
    ),
)]
pub(crate) async fn keys(
    Extract(signer): Extract<LocalSigner>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<SignerKeys>>, ApiError> {
    let page = query.select(signer.keys().await?, ALL, |it| it.key)?;
    Ok(Json(page.into_body(|keys| SignerKeys {
        chain_id: HashHex::from_bytes(*signer.chain_id()),
        keys,
    })))
}
