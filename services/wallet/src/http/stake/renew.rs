//! `POST /v1/wallets/{name}/stake/renew`.

use axum::{extract::State, http::HeaderMap, response::Response};
use synod_api::wallet::{PaymentBody, RenewStake};
use synod_service::{ApiError, Path, Query};

use crate::{
    AppState,
    dry_run::SpendBody,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, bodies::StakeBody as _, submit},
};

/// Unjail a key, or change its commission
///
/// Registers the key again without unbonding, optionally with another name or anchor, or with a proof of ownership. Under `pos` this
/// requires the stake amendment, with which a higher commission applies one unbonding period later. The wallet's coins pay the fee.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/renew",
    operation_id = "renewStake",
    tag = "stake",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        StakeQuery,
    ),
    request_body = RenewStake,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn renew(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<RenewStake>,
) -> Result<Response, ApiError> {
    submit(&state, &name, &headers, body.parse()?, query, is_dry_run).await
}
