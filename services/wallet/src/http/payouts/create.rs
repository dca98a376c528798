//! `POST /v1/wallets/{name}/payouts`.

use axum::{
    Extension,
    extract::State,
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use synod_api::wallet::{CreatePayout, Payout};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::bitcoin::Amount;
use synod_wallet_hot::{request::Caller, store::NewPayout};
use synod_wallet_offline::commands::address::parse_address;

use crate::{
    AppState,
    bodies::{idempotency_key, label, reference},
    contracts::TimelockQuery,
    dry_run::SpendBody,
    error::{of_failure, of_hot},
    payouts::preview_batch,
    problems::{LabelProblem, PayoutProblem, ReferenceProblem, WalletProblem},
};

/// Queue a payout
///
/// The payout is stored before the response, also while the wallet is locked or lacks the funds. It is paid together with
/// others when the queue is due. With the header `Idempotency-Key` a repeated request gets the same payout. `dry_run` previews a
/// batch of this payout alone.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payouts",
    operation_id = "createPayout",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        TimelockQuery,
    ),
    request_body = CreatePayout,
    responses(
        (status = 202, description = "The stored payout.", body = Payout),
        WalletProblem,
        PayoutProblem,
        LabelProblem,
        ReferenceProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    Path(name): Path<String>,
    Query(timelocks): Query<TimelockQuery>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<CreatePayout>,
) -> Result<Response, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let request = NewPayout {
        request_id: idempotency_key(&headers)?,
        address: parse_address(&body.address)
            .map_err(|error| of_failure(&error).with("field", "address"))?,
        amount: Amount::from_sat(body.amount_sat.to_sat()),
        label: label(body.label)?,
        reference: body.reference.as_deref().map(reference).transpose()?,
        metadata: body.metadata,
    };
    timelocks
        .check_payout(&state, &wallet, &request, &caller)
        .await?;
    if is_dry_run {
        let explorer = state.wallets.explorer();
        let batch =
            wallet
                .hot()
                .payouts()
                .trial_batch(request, explorer, wallet.batch_options(true));
        let batch = preview_batch(&state, &wallet, batch).await?;
        return Ok(Json(batch.preview).into_response());
    }
    let payout = wallet
        .hot()
        .payouts()
        .enqueue(request, &caller)
        .await
        .map_err(of_hot)?;
    state.payouts.wake(name).await;
    Ok((StatusCode::ACCEPTED, Json(payout)).into_response())
}
