//! `POST /v1/wallets/{name}/stake/delegate`.

use axum::{extract::State, http::HeaderMap, response::Response};
use synod_api::wallet::{DelegateStake, PaymentBody};
use synod_service::{ApiError, Path, Query};

use crate::{
    AppState,
    dry_run::SpendBody,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, bodies::resolve, submit},
};

/// Delegate coins to a registered key
///
/// Under `pos` the delegation is slashed if the key equivocates. Under `dpos` it is a vote, which is never slashed and can be
/// withdrawn at any time.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/delegate",
    operation_id = "delegateStake",
    tag = "stake",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        StakeQuery,
    ),
    request_body = DelegateStake,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn delegate(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<DelegateStake>,
) -> Result<Response, ApiError> {
    let operation = resolve(&state, body).await?;
    submit(&state, &name, &headers, operation, query, is_dry_run).await
}
