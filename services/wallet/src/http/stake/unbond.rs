//! `POST /v1/wallets/{name}/stake/unbond`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::wallet::{FullPaymentBody, UnbondStake};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_hot::staking::{StakeRequest, parse_delegate};

use crate::{
    AppState,
    coins::outpoints,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, refusal, submit},
};

/// Start unbonding stake
///
/// Either the listed `outputs`, or all stake with one `delegate`. It can be slashed until the unbonding period ends, and be
/// withdrawn afterwards. Votes under `dpos` are withdrawn at once instead.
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
    request_body = UnbondStake,
    responses(
        (status = 201, description = "The transaction, which was broadcast.", body = FullPaymentBody),
        (status = 202, description = "The transaction is signed and stored. The service retries the broadcast until it succeeds.", body = FullPaymentBody),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn unbond(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    headers: HeaderMap,
    Json(body): Json<UnbondStake>,
) -> Result<(StatusCode, Json<FullPaymentBody>), ApiError> {
    let request = match (&body.delegate, body.outputs.is_empty()) {
        (Some(key), true) => StakeRequest::UnbondAll(parse_delegate(key).map_err(refusal)?),
        (None, false) => StakeRequest::Unbond(outpoints(&body.outputs)?),
        _ => return Err(StakeProblem::Unselected.error("Give either `outputs` or `delegate`.")),
    };
    submit(
        &state,
        (&name, &headers),
        request,
        body.fee_rate_sat_vb,
        query,
    )
    .await
}
