//! `GET /v1/rewards/{owner}/outputs`.

use axum::Json;
use axum::extract::State;
use synod_api::KeyHashHex;
use synod_api::wallet::UnspentRewards;
use synod_service::page::PageQuery;
use synod_service::{ApiError, Path, Query};

use crate::views::Views;
use crate::views::stake::rewards;

const DEFAULT_LIMIT: usize = 100;

/// List a delegator's unspent rewards
///
/// Newest first, each with the coinbase transaction that proves its amount to a signer. Rewards that are being withdrawn are left
/// out, so a page before the last may be short or empty.
#[utoipa::path(
    get,
    path = "/v1/rewards/{owner}/outputs",
    operation_id = "listRewardOutputs",
    tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), PageQuery),
    responses((status = 200, description = "A page of rewards.", body = UnspentRewards)),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
    Query(page): Query<PageQuery>,
) -> Result<Json<UnspentRewards>, ApiError> {
    let (cursor, limit) = (page.parse_cursor()?, page.limit.unwrap_or(DEFAULT_LIMIT));
    Ok(Json(
        rewards::unspent(&explorer, owner, cursor.unwrap_or(u64::MAX), limit).await?,
    ))
}
