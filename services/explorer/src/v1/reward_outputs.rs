//! `GET /v1/rewards/{owner}/outputs`.

use std::collections::HashMap;

use axum::Json;
use axum::extract::State;
use synod_api::wallet::{UnspentReward, UnspentRewards};
use synod_api::{HexBytes, KeyHashHex};
use synod_explorer_index::explore::{CoinCursor, TxStatus};
use synod_explorer_index::pool::script_key;
use synod_explorer_index::store::TxNumber;
use synod_seal::{OwnerHash, StakeProgram};
use synod_service::page::PageQuery;
use synod_service::{ApiError, Path, Query};

use crate::state::Explorer;
use crate::state::refusal::Refusal;

const DEFAULT_LIMIT: usize = 100;

/// List a delegator's unspent rewards
///
/// Newest first, each with the coinbase transaction that proves its amount to a signer. Rewards that are being withdrawn are left
/// out, so a page before the last may be short or empty.
#[utoipa::path(
    get,
    path = "/v1/rewards/{owner}/outputs",
    operation_id = "listRewardOutputs",
    tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), PageQuery),
    responses((status = 200, description = "A page of rewards.", body = UnspentRewards)),
)]
pub(crate) async fn list(
    State(explorer): State<Explorer>,
    Path(owner): Path<KeyHashHex>,
    Query(page): Query<PageQuery>,
) -> Result<Json<UnspentRewards>, ApiError> {
    let script = script_key(&StakeProgram::reward(OwnerHash(owner.to_bytes())).script());
    let (cursor, limit) = (page.parse_cursor()?, page.limit.unwrap_or(DEFAULT_LIMIT));
    Ok(Json(
        load(&explorer, &script, cursor.unwrap_or(u64::MAX), limit).await?,
    ))
}

/// The cursor has a height in its upper half, and an output of that block's coinbase in its lower half.
async fn load(
    explorer: &Explorer,
    script: &[u8; 32],
    cursor: u64,
    limit: usize,
) -> Result<UnspentRewards, Refusal> {
    let [height, vout] =
        [cursor >> 32, cursor & 0xffff_ffff].map(|half| u32::try_from(half).unwrap_or(u32::MAX));
    let mut snapshot = explorer.snapshot().await?;
    let start = CoinCursor::Confirmed(TxNumber::new(height, 0), vout);
    let coins = snapshot.coins(script, start, limit).await?;
    let (mut page, mut rewards) = (UnspentRewards::default(), Vec::new());
    for coin in &coins {
        let TxStatus::Confirmed { number, .. } = coin.status else {
            continue;
        };
        let is_coinbase = number == TxNumber::new(number.height(), 0);
        let vout = if is_coinbase {
            coin.outpoint.vout
        } else {
            u32::MAX
        };
        let next = (u64::from(number.height()) << 32) | u64::from(vout);
        page.next_cursor = (coins.len() == limit).then(|| next.to_string());
        if is_coinbase && snapshot.pool.spender(&coin.outpoint).is_none() {
            rewards.push((number, vout));
        }
    }
    let mut numbers: Vec<TxNumber> = rewards.iter().map(|(number, _)| *number).collect();
    numbers.dedup();
    let views = snapshot.txs_at(&numbers).await?;
    let coinbases: HashMap<_, _> = views
        .iter()
        .map(|view| (view.number(), &view.transaction))
        .collect();
    page.items
        .extend(rewards.into_iter().filter_map(|(number, vout)| {
            let coinbase = HexBytes(coinbases.get(&Some(number))?.encode_stripped());
            Some(UnspentReward::new(coinbase, vout, number.height()))
        }));
    Ok(page)
}
