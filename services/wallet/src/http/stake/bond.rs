//! `POST /v1/wallets/{name}/stake/bond`.

use axum::{extract::State, http::HeaderMap, response::Response};
use synod_api::wallet::{BondRequest, PaymentBody};
use synod_service::{ApiError, Path, Query};

use crate::{
    AppState,
    dry_run::SpendBody,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, bodies::StakeBody as _, submit},
};

/// Bond coins to a sealing key
///
/// Registers the key as a validator, or under `dpos` as a candidate with a `name`. The bond is output 1 of the transaction. It
/// is slashed if the key equivocates.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/bond",
    operation_id = "bondStake",
    tag = "stake",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
        StakeQuery,
    ),
    request_body = BondRequest,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = PaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = PaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn bond(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    headers: HeaderMap,
    body: Result<SpendBody<BondRequest>, ApiError>,
) -> Result<Response, ApiError> {
    let SpendBody(body, is_dry_run) = body.map_err(explain_missing_key)?;
    submit(&state, &name, &headers, body.parse()?, query, is_dry_run).await
}

fn explain_missing_key(error: ApiError) -> ApiError {
    let field = error.problem().more.get("field").and_then(|it| it.as_str());
    if !matches!(field, Some("delegate" | "anchor")) {
        return error;
    }
    error.with_hint(
        "`synod-validator key new` prints a key and its anchor. To back an existing validator, use POST /v1/wallets/{name}/stake/delegate.",
    )
}
