//! `DELETE /v1/wallets/{name}/psbts/{payment}`.

use axum::{extract::State, http::StatusCode};
use synod_service::{ApiError, Path};

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Abandon an unsigned PSBT
///
/// Releases its coins now instead of after a day.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/psbts/{payment}",
    operation_id = "releasePsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("payment" = i64, Path, description = "The payment's number: `held_by` of its coins. The PSBT's txid is accepted in its place."),
    ),
    responses(
        (status = 204, description = "Its coins were released."),
        WalletProblem,
    ),
)]
pub(crate) async fn release(
    State(state): State<AppState>,
    Path((name, payment)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let released = match (payment.parse(), payment.parse()) {
        (Ok(txid), _) => wallet.hot().release_txid(txid).await,
        (_, Ok(number)) => wallet.hot().release(number).await,
        _ => {
            let error =
                ApiError::bad_request("`payment` must be the number or the txid of a PSBT.");
            return Err(error.with_hint("GET /v1/wallets/{name}/payments?state=draft lists both."));
        }
    };
    released.map_err(of_hot)?;
    Ok(StatusCode::NO_CONTENT)
}
