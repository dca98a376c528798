//! A delegator's rewards, as its wallet needs them.

use std::collections::HashMap;

use synod_api::node::OutputRef;
use synod_api::stake::{OwnerRewards, RewardOutput};
use synod_api::wallet::{UnspentReward, UnspentRewards};
use synod_api::{AmountSat, HashHex, HexBytes, KeyHashHex};
use synod_explorer_index::explore::{CoinCursor, TxStatus};
use synod_explorer_index::pool::script_key;
use synod_explorer_index::stake::Staker;
use synod_explorer_index::store::TxNumber;
use synod_seal::{OwnerHash, StakeProgram};

use crate::state::refusal::Refusal;
use crate::views::Views;

/// The most outputs that are listed: as many as one withdrawal spends.
const MAX_OUTPUTS: u16 = 100;

fn script_of(owner: KeyHashHex) -> [u8; 32] {
    script_key(&StakeProgram::reward(OwnerHash(owner.to_bytes())).script())
}

pub(crate) async fn of_owner(explorer: &Views, owner: KeyHashHex) -> Result<OwnerRewards, Refusal> {
    let mut rewards = paid(explorer, &script_of(owner)).await?;
    if let Some(pool) = explorer
        .state
        .node
        .accrued_rewards(Staker::Owner(owner))
        .await
    {
        rewards.accrued_sat = Some(pool.accrued_sat);
        rewards.accrued_due_height = pool.accounts.first().map(|account| account.due_height);
    }
    Ok(rewards)
}

async fn paid(explorer: &Views, script: &[u8; 32]) -> Result<OwnerRewards, Refusal> {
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

/// The cursor has a height in its upper half, and an output of that block's coinbase in its lower half.
pub(crate) async fn unspent(
    explorer: &Views,
    owner: KeyHashHex,
    cursor: u64,
    limit: usize,
) -> Result<UnspentRewards, Refusal> {
    let [height, vout] =
        [cursor >> 32, cursor & 0xffff_ffff].map(|half| u32::try_from(half).unwrap_or(u32::MAX));
    let mut snapshot = explorer.snapshot().await?;
    let start = CoinCursor::Confirmed(TxNumber::new(height, 0), vout);
    let coins = snapshot.coins(&script_of(owner), start, limit).await?;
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
