//! `GET /stake`: an extension to Esplora, for staking wallets.

use std::time::Duration;

use axum::extract::State;
use serde::Serialize;
use synod_api::stake::StakeStatus;
use utoipa::ToSchema;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// A node that hangs must not hold up the wallets' sync.
const NODE_TIMEOUT: Duration = Duration::from_secs(3);

/// The engine and its terms of stake, with the height of the stake amendment.
#[derive(Serialize, ToSchema)]
pub(crate) struct StakeDetails {
    #[serde(flatten)]
    status: StakeStatus,
    /// The first height with the stake amendment; absent if it is not adopted, or while the node is unreachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    amendment_height: Option<u32>,
    /// Whether validators can declare a commission; absent without stake, or while the node is unreachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    shares_rewards: Option<bool>,
}

/// Get the consensus engine and staking parameters
///
/// The parameters that a wallet needs to bond and unbond stake.
#[utoipa::path(
    get,
    path = "/stake",
    operation_id = "getStake",
    tag = "synod",
    responses(
        (status = 200, description = "The consensus engine and staking parameters.", body = StakeDetails),
    ),
)]
pub(crate) async fn stake(State(explorer): State<Explorer>) -> HandlerResult {
    explorer.follower.catch_up().await;
    let network = explorer.follower.network().ok_or_else(|| Refusal {
        status: axum::http::StatusCode::SERVICE_UNAVAILABLE,
        text: "the explorer is waiting for its node".to_owned(),
    })?;
    let status = StakeStatus {
        engine: network.engine.clone(),
        final_height: explorer.follower.final_height(),
        terms: network.stake,
    };
    // A restart of the node can change the height of the amendment.
    let (mut amendment_height, mut shares_rewards) = (None, None);
    if network.stake.is_some()
        && let Ok(Ok(parameters)) =
            tokio::time::timeout(NODE_TIMEOUT, explorer.node.parameters()).await
    {
        (amendment_height, shares_rewards) =
            (parameters.amendment_height, parameters.shares_rewards);
    }
    Reply::json(
        &StakeDetails {
            status,
            amendment_height,
            shares_rewards,
        },
        CachePolicy::Revalidate,
    )
}
