//! `GET /v1/rewards/{owner}`. A delegator gets an output per block, soon too many for the Esplora routes.

use axum::Json;
use axum::extract::State;
use synod_api::node::OutputRef;
use synod_api::stake::{OwnerRewards, RewardOutput};
use synod_api::{AmountSat, HashHex, KeyHashHex};
use synod_explorer_index::explore::TxStatus;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::stake::Staker;
use synod_seal::{OwnerHash, StakeProgram};
use synod_service::{ApiError, Path};

use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// The most outputs that are listed: as many as one withdrawal spends.
const MAX_OUTPUTS: u16 = 100;

/// Get a delegator's rewards
///
/// The sums of a stake owner's rewards, and the outputs that can be withdrawn first. The remainders of slashed stake have the
/// same address and are included.
#[utoipa::path(
    get,
    path = "/v1/rewards/{owner}",
    operation_id = "getRewards",
    tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6")),
    responses((status = 200, description = "The rewards; zero for an unknown owner.", body = OwnerRewards)),
)]
pub(crate) async fn show(
    State(explorer): State<Explorer>,
    Path(owner): Path<KeyHashHex>,
) -> Result<Json<OwnerRewards>, ApiError> {
    let program = StakeProgram::reward(OwnerHash(owner.to_bytes()));
    let mut rewards = load(&explorer, &script_key(&program.script())).await?;
    if let Some(pool) = explorer.node.accrued_rewards(Staker::Owner(owner)).await {
        rewards.accrued_sat = Some(pool.accrued_sat);
        rewards.accrued_due_height = pool.accounts.first().map(|account| account.due_height);
    }
    Ok(Json(rewards))
}

async fn load(explorer: &Explorer, script: &[u8; 32]) -> Result<OwnerRewards, Refusal> {
    let mut snapshot = explorer.snapshot().await?;
    let sums = snapshot.script_use(script).await?;
    let limit =
        u32::try_from(sums.mempool.spent_count + i64::from(MAX_OUTPUTS)).unwrap_or(u32::MAX);
    let oldest = snapshot.oldest_unspent(script, limit).await?;
    let amount = |sat: i64| AmountSat::new(sat.unsigned_abs()).unwrap_or_default();
    let mut rewards = OwnerRewards::default();
    rewards.received_sat = amount(sums.chain.funded_sat + sums.mempool.funded_sat);
    rewards.unspent_sat = amount(sums.confirmed_sat() + sums.pending_sat());
    for coin in oldest.iter().take(MAX_OUTPUTS.into()) {
        if let TxStatus::Confirmed { number, .. } = coin.status {
            let output = OutputRef {
                txid: HashHex::from_internal(coin.outpoint.txid.to_bytes()),
                vout: coin.outpoint.vout,
            };
            rewards
                .oldest
                .push(RewardOutput::new(output, number.height()));
        }
    }
    Ok(rewards)
}
