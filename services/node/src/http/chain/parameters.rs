//! `GET /v1/chain/parameters`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::HexBytes;
use synod_api::node::{ChainParameters, FirstBalance, Issuance, Retarget};
use synod_chainspec::ChainSpec;
use synod_ledger::Rules;
use synod_service::ApiError;

use crate::config::DevControl;
use crate::http::render::{response, satoshis};
use crate::state::AppState;

/// Returns parameters of the chain spec.
#[utoipa::path(
    get, path = "/v1/chain/parameters", tag = "chain", operation_id = "getChainParameters",
    summary = "Get the chain's parameters",
    description = "The difficulty adjustment schedule of the chain spec, its issuance, and its amendments.",
    responses(
        (status = 200, description = "The parameters", headers(("ETag" = String, description = "Changes with the response")), body = ChainParameters,
            example = json!({"retarget": {"interval": 36, "spacing_s": 5}})),
    )
)]
pub(crate) async fn get_parameters(
    State(state): State<AppState>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let schedule = state.spec.consensus.engine.settings().retarget();
    let mut parameters = ChainParameters::default();
    parameters.ticker = state.spec.ticker.map(|it| it.to_string());
    parameters.min_fee_sat_kvb = state.spec.min_fee_sat_kvb;
    parameters.retarget = schedule.map(|(interval, spacing_s)| Retarget {
        interval,
        spacing_s,
    });
    let hardest = state.spec.consensus.engine.settings().hardest_bits();
    parameters.hardest_bits = hardest.map(|bits| bits.0.into());
    let stake = state.spec.consensus.engine.settings().stake();
    let terms = state.spec.terms();
    parameters.amendment_height = terms.first_height(|it| it.has_stake_history).map(|it| it.0);
    parameters.amendments = crate::amendments::listed(&state.spec);
    parameters.reward_pool_height = terms
        .first_height(|it| it.reward_interval_blocks.is_some())
        .map(|it| it.0);
    parameters.shares_rewards = stake.map(|_| terms.founding().shares_rewards);
    parameters.bootstrap_height = stake.map(|_| state.spec.bootstrap_height().0);
    let recoveries = state.spec.recoveries.iter();
    parameters.signed_height = recoveries.filter_map(|it| Some(it.signed_height?.0)).max();
    parameters.issuance = Some(issuance(&state.spec));
    parameters.max_data_bytes = Some(state.max_data_bytes);
    parameters.is_closed = state.spec.is_closed();
    parameters.is_manual = state.stake.dev_control == DevControl::OnRequest;
    response::json(&headers, &parameters)
}

fn issuance(spec: &ChainSpec) -> Issuance {
    let (rules, mut issuance) = (Rules::from(spec), Issuance::default());
    for output in &rules.balances {
        let script = HexBytes(output.script_pubkey.as_bytes().to_vec());
        issuance.balances.push(FirstBalance::new(
            script,
            satoshis(output.value.to_sat_unsigned()),
        ));
    }
    // Anyone can mine the bootstrap blocks of a development network, for the usual reward.
    if spec.consensus.engine.kind().is_sealed() || rules.allocation.sat() > 0 {
        issuance.allocation_height = rules.allocation_height.0;
    }
    issuance.allocation_sat = satoshis(rules.allocation.to_sat_unsigned());
    issuance.subsidy_sat = satoshis(rules.subsidy_initial.to_sat_unsigned());
    issuance.halving_blocks = rules.halving_interval;
    issuance
}
