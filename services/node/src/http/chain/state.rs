//! `GET /v1/state`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::{Deserialize, Serialize};
use synod_api::node::StateDigest;
use synod_api::{AmountSat, HashHex};
use synod_primitives::{BlockHash, Height};
use synod_seal::{PoolRecord, SealedHeader};
use synod_service::{ApiError, Query, cache};
use utoipa::ToSchema;

use crate::coin_stats::MAX_RECENT_BLOCKS;
use crate::http::error;
use crate::http::problems::StateProblem;
use crate::http::render::{block_hash, response, satoshis};
use crate::state::AppState;

/// The query of the state.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct StateQuery {
    height: Option<u32>,
}

/// The statistics of all coins, with the supply.
#[derive(Serialize, ToSchema)]
pub(crate) struct StateDetails {
    #[serde(flatten)]
    digest: StateDigest,
    /// The coins issued so far: `total_sat`, `accrued_sat` and `burned_sat`.
    supply_sat: AmountSat,
    /// The rewards that are earned and not yet paid.
    accrued_sat: AmountSat,
    /// The coins that no longer exist: slashed, paid to unspendable scripts, or not claimed by their block.
    burned_sat: AmountSat,
}

/// Returns statistics of all coins.
#[utoipa::path(
    get, path = "/v1/state", tag = "chain", operation_id = "getState",
    summary = "Get statistics of all coins",
    description = "The number, the sum and the MuHash3072 of all coins at the tip, like Bitcoin \
                   Core's `gettxoutsetinfo muhash`. Two nodes with the same hash have the same \
                   coins.",
    params(
        ("height" = Option<u32>, Query, description = "The height of another block of the active chain; one of the last 1000 that the node processed", example = 0),
    ),
    responses(
        (status = 200, description = "The statistics", headers(("ETag" = String, description = "The hash of the tip")), body = StateDetails, example = json!({
            "height": 0,
            "best_block_hash": "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206",
            "coins": 0,
            "total_sat": 0,
            "supply_sat": 0,
            "accrued_sat": 0,
            "burned_sat": 0,
            "muhash": "dd5ad2a105c2d29495f577245c357409002329b9f4d6182c0af3dc2f462555c8",
        })),
        StateProblem,
    )
)]
pub(crate) async fn get_state(
    State(state): State<AppState>,
    Query(query): Query<StateQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let view = state.chain.view();
    let tip = (view.height, view.hash);
    let digest = match query.height {
        None => {
            if let Some(response) = response::not_modified(&headers, &tag(tip.1)) {
                return Ok(response);
            }
            state.coin_stats.at_tip(tip).await.map_err(error::store)?
        }
        Some(height) => {
            let found = state.coin_stats.at_height(Height(height), tip).await;
            found
                .map_err(error::store)?
                .ok_or_else(|| unknown_height(height))?
        }
    };
    let rules = &state.rules;
    let supply_sat = rules.issued(digest.height).to_sat_unsigned();
    let accrued_sat = match rules.terms.at(digest.height).reward_interval_blocks {
        Some(_) => pool_balance(&state, digest.hash).await?,
        None => 0,
    };
    let body = response::to_json(&StateDetails {
        digest: StateDigest {
            height: digest.height.0,
            best_block_hash: block_hash(digest.hash),
            coins: digest.coins,
            total_sat: satoshis(digest.total_sat),
            muhash: HashHex::from_internal(digest.muhash),
        },
        supply_sat: satoshis(supply_sat),
        accrued_sat: satoshis(accrued_sat),
        burned_sat: satoshis(supply_sat.saturating_sub(digest.total_sat + accrued_sat)),
    })?;
    Ok(cache::revalidated(&headers, &tag(digest.hash), || {
        response::json_bytes(body)
    }))
}

/// Reads the balance that a block left in the reward pool. Its header's proof has the coinbase, even after pruning.
async fn pool_balance(state: &AppState, hash: BlockHash) -> Result<u64, ApiError> {
    let found = state
        .reader
        .headers_with_proofs(&[hash])
        .await
        .map_err(error::store)?;
    found
        .first()
        .and_then(|(header, proof)| SealedHeader::decode_proof(*header, proof).ok())
        .and_then(|sealed| PoolRecord::find(sealed.coinbase.outputs()))
        .map(|record| record.after_sat())
        .ok_or_else(|| ApiError::internal("a block lacks its pool record"))
}

fn tag(hash: BlockHash) -> String {
    format!("\"{hash}\"")
}

fn unknown_height(height: u32) -> ApiError {
    let detail = format!(
        "The coins at height {height} are not known; they are for the last {MAX_RECENT_BLOCKS} blocks that the node processed."
    );
    StateProblem::NotKept.error(detail)
}
