//! `POST /v1/contracts`.

use std::collections::BTreeMap;

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::{CompileContract, ContractFileBody};
use synod_service::{ApiError, Json, Query};
use synod_wallet_core::{
    contract::{MAX_CONTRACT_KEYS, Template},
    text::displayable,
};
use synod_wallet_offline::commands::contract::{ContractSource, add_key, make};

use crate::{
    AppState,
    contracts::TimelockQuery,
    error::{of_contract, of_contract_failure},
    problems::{ContractProblem, WalletProblem},
};

/// Compile a contract
///
/// Compiles a template or a policy with the parties' public keys. The response is the contract file, which every party must
/// keep; `address` is where to pay. No wallet is needed.
#[utoipa::path(
    post,
    path = "/v1/contracts",
    operation_id = "compileContract",
    tag = "contracts",
    security(("bearer" = [])),
    params(TimelockQuery),
    request_body = CompileContract,
    responses(
        (status = 201, description = "The contract file.", body = ContractFileBody),
        WalletProblem,
        ContractProblem,
    ),
)]
pub(crate) async fn compile(
    State(state): State<AppState>,
    Query(query): Query<TimelockQuery>,
    Json(body): Json<CompileContract>,
) -> Result<(StatusCode, Json<ContractFileBody>), ApiError> {
    let source = source(body, query)?;
    // Finding the best script for a policy takes a core for a while.
    let made = tokio::task::spawn_blocking(move || make(source));
    let file = made.await.map_err(ApiError::internal)?;
    let file = file.map_err(of_contract)?;
    state.wallets.record_contract(&file).await;
    let body = serde_json::from_value(file.to_json()).map_err(ApiError::internal)?;
    Ok((StatusCode::CREATED, Json(body)))
}

fn source(body: CompileContract, query: TimelockQuery) -> Result<ContractSource, ApiError> {
    if body.template.is_some() == body.policy.is_some() {
        let detail = "Give either a template or a policy.";
        return Err(ContractProblem::BadSource.error(detail));
    }
    if body.keys.len() > MAX_CONTRACT_KEYS {
        let detail = format!("A contract has at most {MAX_CONTRACT_KEYS} keys.");
        return Err(ContractProblem::TooLarge.error(detail));
    }
    let template = body.template.map(|name| name.parse::<Template>());
    let template = template.transpose().map_err(|reason| {
        let detail = displayable(&reason);
        ContractProblem::BadTemplate.error(detail)
    })?;
    let mut keys = BTreeMap::new();
    for (name, key) in &body.keys {
        add_key(&mut keys, name, key).map_err(|e| of_contract_failure(&e))?;
    }
    Ok(ContractSource {
        template,
        text: body.policy.unwrap_or_default(),
        keys,
        delay: body.delay,
        hash: body.hash,
        allows_weak_timelock: query.is_allowed(),
    })
}
