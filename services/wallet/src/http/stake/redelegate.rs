//! `POST /v1/wallets/{name}/stake/redelegate`.

use axum::{extract::State, http::HeaderMap, response::Response};
use synod_api::wallet::{PaymentBody, RedelegateStake};
use synod_service::{ApiError, Path, Query};

use crate::{
    AppState,
    dry_run::SpendBody,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, bodies::resolve, submit},
};

/// Move delegations or votes to another key
///
/// Under `pos` this requires the stake amendment. For one unbonding period a delegation then stays liable for its former key,
/// and cannot move again. The wallet's coins pay the fee.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/redelegate",
    operation_id = "redelegateStake",
    tag = "stake",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        StakeQuery,
    ),
    request_body = RedelegateStake,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn redelegate(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<RedelegateStake>,
) -> Result<Response, ApiError> {
    let operation = resolve(&state, body).await?;
    submit(&state, &name, &headers, operation, query, is_dry_run).await
}
