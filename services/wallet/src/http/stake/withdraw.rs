//! `POST /v1/wallets/{name}/stake/withdraw`.

use axum::{extract::State, http::HeaderMap, response::Response};
use synod_api::wallet::{PaymentBody, WithdrawStake};
use synod_service::{ApiError, Path};

use crate::{
    AppState,
    dry_run::SpendBody,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, bodies::StakeBody as _, submit},
};

/// Withdraw stake
///
/// Returns stake and rewards whose unbonding period is over to the wallet's balance, or the listed `outputs`, which may be votes.
/// One call spends up to 100 outputs; repeat it with a new idempotency key until it fails with `nothing-free`.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/withdraw",
    operation_id = "withdrawStake",
    tag = "stake",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = WithdrawStake,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn withdraw(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<WithdrawStake>,
) -> Result<Response, ApiError> {
    submit(
        &state,
        &name,
        &headers,
        body.parse()?,
        StakeQuery::default(),
        is_dry_run,
    )
    .await
}
