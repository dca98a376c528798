//! `POST /v1/wallets/{name}/rescan`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::wallet::WalletBody;
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::psbt::RECOVERY_GAP;
use utoipa::ToSchema;

use crate::{
    AppState,
    bodies::wallet_body,
    problems::{SweepProblem, WalletProblem},
};

/// The largest gap limit, which keeps a scan within the request timeout.
const MAX_GAP: u32 = 10_000;

/// Options of a rescan.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RescanWallet {
    /// The unused addresses in a row after which the scan stops; 500 by default.
    #[schema(minimum = 1, maximum = 10_000)]
    gap_limit: Option<u32>,
}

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
