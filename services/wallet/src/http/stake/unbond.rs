//! `POST /v1/wallets/{name}/stake/unbond`.

use axum::{extract::State, http::HeaderMap, response::Response};
use synod_api::wallet::{PaymentBody, UnbondRequest};
use synod_service::{ApiError, Path, Query};

use crate::{
    AppState,
    dry_run::SpendBody,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, bodies::resolve, submit},
};

/// Start unbonding stake
///
/// Either the listed `outputs`, or all stake with one `delegate`. It can be slashed until the unbonding period ends, and be
/// withdrawn afterwards. Votes under `dpos` are withdrawn at once instead. The stake pays the fee. Splitting a slashable
/// output with `amount_sat` requires the stake amendment, and the wallet's coins pay for it.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/unbond",
    operation_id = "unbondStake",
    tag = "stake",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        StakeQuery,
    ),
    request_body = UnbondRequest,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn unbond(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<UnbondRequest>,
) -> Result<Response, ApiError> {
    let operation = resolve(&state, body).await?;
    submit(&state, &name, &headers, operation, query, is_dry_run).await
}
