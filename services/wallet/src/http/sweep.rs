//! `POST /v1/wallets/{name}/sweep`.

use axum::{extract::State, http::HeaderMap};
use synod_api::wallet::{SweepBody, SweepKeys};
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::sweep::{DEFAULT_GAP, MAX_GAP};
use zeroize::Zeroizing;

use crate::{
    AppState,
    bodies::{broadcast_deadline, idempotency_key},
    problems::{SweepProblem, WalletProblem},
    sweep::SweepRequest,
};

/// Sweep private keys into a wallet
///
/// One transaction moves their coins to a new address of the wallet, which may be locked or watch-only. It is reviewed before
/// it is signed, and refused if the command line would warn about it. The keys are not stored. With the header
/// `Idempotency-Key` a repeated request gets the same transaction, also after a crash.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/sweep",
    operation_id = "sweepKeys",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = SweepKeys,
    responses(
        (status = 200, description = "The sweep, which was broadcast unless `dry_run` was set.", body = SweepBody),
        WalletProblem,
        SweepProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(body): Json<SweepKeys>,
) -> Result<Json<SweepBody>, ApiError> {
    let (keys, gap) = (
        Zeroizing::new(body.keys),
        body.gap_limit.unwrap_or(DEFAULT_GAP),
    );
    if !(1..=MAX_GAP).contains(&gap) {
        return Err(SweepProblem::BadGap.error(format!("`gap_limit` must be 1 to {MAX_GAP}.")));
    }
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let request = SweepRequest {
        wallet: &wallet,
        explorer,
        keys: &keys,
        fee_rate_sat_vb: body.fee_rate_sat_vb,
        gap,
    };
    Ok(Json(match idempotency_key(&headers)? {
        _ if body.dry_run => request.preview().await?,
        key => {
            request
                .send(key.as_deref(), broadcast_deadline(&state))
                .await?
        }
    }))
}
