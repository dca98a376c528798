//! `POST /v1/wallets/{name}/rescan`.

use axum::extract::State;
use synod_api::wallet::{RescanWallet, WalletBody};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::psbt::RECOVERY_GAP;

use crate::{
    AppState,
    bodies::wallet_body,
    problems::{SweepProblem, WalletProblem},
};

/// The largest gap limit, which keeps a scan within the request timeout.
const MAX_GAP: u32 = 10_000;

/// Rescan a wallet
///
/// Reads the history of all addresses again. This finds payments to addresses that another copy of the wallet has issued.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/rescan",
    operation_id = "rescanWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = RescanWallet,
    responses(
        (status = 200, description = "The wallet after the scan.", body = WalletBody),
        WalletProblem,
        SweepProblem,
    ),
)]
pub(crate) async fn rescan(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<RescanWallet>,
) -> Result<Json<WalletBody>, ApiError> {
    let gap = body.gap_limit.unwrap_or(RECOVERY_GAP);
    if !(1..=MAX_GAP).contains(&gap) {
        return Err(SweepProblem::BadGap.error(format!("`gap_limit` must be 1 to {MAX_GAP}.")));
    }
    let wallet = state.wallets.find(&name).await?;
    wallet.rescan(state.wallets.explorer(), gap).await?;
    Ok(Json(wallet_body(&wallet).await?))
}
