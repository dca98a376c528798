//! `GET /v1/rewards/{owner}`. A delegator gets an output per block, soon too many for the Esplora routes.

use axum::Json;
use axum::extract::State;
use synod_api::KeyHashHex;
use synod_api::stake::OwnerRewards;
use synod_service::{ApiError, Path};

use crate::views::Views;
use crate::views::stake::rewards;

/// Get a delegator's rewards
///
/// The sums of a stake owner's rewards, and the outputs that can be withdrawn first. The remainders of slashed stake have the
/// same address and are included.
#[utoipa::path(
    get,
    path = "/v1/rewards/{owner}",
    operation_id = "getRewards",
    tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6")),
    responses((status = 200, description = "The rewards; zero for an unknown owner.", body = OwnerRewards)),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
) -> Result<Json<OwnerRewards>, ApiError> {
    Ok(Json(rewards::of_owner(&explorer, owner).await?))
}
