//! `GET /v1/reward-pool`.

use axum::extract::State;
use synod_api::KeyHashHex;
use synod_api::node::{AccruedReward, RewardPool, RewardPoolQuery};
use synod_node_core::Node;
use synod_seal::StakeProgram;
use synod_service::{ApiError, Json, Query};

use super::slot_schedule;
use crate::http::problems::StakeProblem;
use crate::http::render::{address, satoshis};
use crate::state::AppState;

/// Returns accrued rewards.
#[utoipa::path(
    get, path = "/v1/reward-pool", tag = "validators", operation_id = "getRewardPool",
    summary = "Get accrued rewards",
    description = "The rewards that are earned and not yet paid, on a network with the term `reward_interval_blocks`; \
                   zero on others. Without a parameter, no account is listed.",
    params(RewardPoolQuery),
    responses((status = 200, description = "The pool and the selected accounts", body = RewardPool), StakeProblem)
)]
pub(crate) async fn get_reward_pool(
    State(state): State<AppState>,
    Query(query): Query<RewardPoolQuery>,
) -> Result<Json<RewardPool>, ApiError> {
    slot_schedule(&state)?;
    let pool = state
        .long_reads
        .query(&state.chain, move |node, _| Ok(body(node, &query)))
        .await?;
    pool.map(Json)
        .ok_or_else(|| ApiError::internal("the engine has no stake table"))
}

fn body(node: &Node, query: &RewardPoolQuery) -> Option<RewardPool> {
    let (chain, height) = (node.chain(), node.view().height);
    let pool = chain.engine().stake_table()?.pool();
    let mut body = RewardPool::default();
    let has_selection = *query != RewardPoolQuery::default();
    for ((delegate, script), account) in pool.accounts().take_while(|_| has_selection) {
        let delegate = KeyHashHex::from_bytes(delegate.0);
        let is_selected = match StakeProgram::of_script(script.as_bytes()) {
            Some(program) => {
                query.owner == Some(KeyHashHex::from_bytes(program.owner.0))
                    || query.delegators_of == Some(delegate)
            }
            None => query.delegate == Some(delegate),
        };
        if is_selected {
            let address = address(script.as_bytes()).unwrap_or_default();
            body.accounts.push(AccruedReward::new(
                delegate,
                address,
                satoshis(account.sat),
                account.due().0,
            ));
        }
    }
    body.accounts.sort_by_key(|account| account.due_height);
    body.accrued_sat = satoshis(
        body.accounts
            .iter()
            .map(|account| account.amount_sat.to_sat())
            .sum(),
    );
    body.balance_sat = satoshis(pool.balance_sat());
    body.interval_blocks = chain.rules().terms.at(height.next()).reward_interval_blocks;
    body.height = height.0;
    Some(body)
}
