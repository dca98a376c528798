//! `POST /v1/wallets/{name}/stake/psbts`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
    response::{IntoResponse, Response},
};
use synod_api::wallet::{CreateStakePsbts, StakePsbts};
use synod_service::{ApiError, Json, Path, Query};

use crate::{
    AppState,
    bodies::draft_body,
    dry_run::SpendBody,
    idempotency::Key,
    problems::{StakeProblem, WalletProblem},
    stake::{StakeQuery, bodies::resolve, draft, submit},
};

/// Create the unsigned PSBTs of a stake operation
///
/// For a watch-only or locked wallet. `{"withdraw": {}}` collects all free stake and rewards, 500 outputs per PSBT.
/// `synod-wallet-cold psbt sign` reads the response as it is, and `POST /v1/psbts/finalize` broadcasts each line of its result.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stake/psbts",
    operation_id = "createStakePsbts",
    tag = "stake",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), StakeQuery),
    request_body = CreateStakePsbts,
    responses(
        (status = 201, description = "The PSBTs.", body = StakePsbts),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn create_psbts(
    State(state): State<AppState>,
    key: Key,
    Path(name): Path<String>,
    Query(query): Query<StakeQuery>,
    SpendBody(body, is_dry_run): SpendBody<CreateStakePsbts>,
) -> Result<Response, ApiError> {
    let operation = resolve(&state, body).await?;
    if is_dry_run {
        return submit(&state, &name, &HeaderMap::new(), operation, query, true).await;
    }
    let mut psbts = Vec::new();
    for review in Box::pin(draft(&state, &name, operation, query, key.as_deref())).await? {
        let (_, Json(psbt)) = draft_body(&review)?;
        psbts.push(psbt);
    }
    Ok((StatusCode::CREATED, Json(StakePsbts::new(psbts))).into_response())
}
