//! The move of all coins, after which no transaction that the old machine has signed can confirm.
//!
//! It is judged by the coins, so any payments can make it. A coin is old unless this copy has built its transaction during
//! the restore, or it is a deposit that came after a sync of all issued addresses.

use std::{cmp::Reverse, collections::HashSet};

use synod_wallet_core::{
    bitcoin::{FeeRate, OutPoint, Txid},
    psbt::MAX_FEE_SHARE_PERCENT,
    wallet::{CoinView, Wallet},
};
use synod_wallet_rules::witness::Custody;

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, RecentWallet},
    store::{PaymentRow, PaymentState},
};

/// The most coins of one move, so that it fits into a transaction.
const MAX_COINS: usize = 500;
/// The same for a PSBT, which has the parent of each coin.
const MAX_PSBT_COINS: usize = 100;
/// The assumed size of an input, and of the rest of a transaction, in vB.
const PART_VB: u64 = 150;
const DUST_SAT: u64 = 546;

/// What keeps the move from being complete.
#[derive(Debug, Default)]
pub(super) struct OldCoins {
    /// The transactions from before the restore, or from the old machine, that the network lacks.
    pub(super) undelivered: Vec<Txid>,
    /// The PSBTs that await signatures, if they are of the copy or reserve an old coin.
    pub(super) drafts: Vec<PaymentRow>,
    pub(super) frozen: Vec<OutPoint>,
    /// The coins of the next move.
    pub(super) movable: Vec<CoinView>,
    /// The transactions that spend old coins, and are not irreversible.
    pub(super) moves: Vec<Txid>,
}

impl OldCoins {
    fn is_empty(&self) -> bool {
        self.undelivered.is_empty()
            && self.drafts.is_empty()
            && self.frozen.is_empty()
            && self.movable.is_empty()
            && self.moves.is_empty()
    }
}

/// The transactions whose outputs the old machine cannot have spent.
#[derive(Debug, Default)]
struct Fresh {
    txids: HashSet<Txid>,
    /// See [`OldCoins::moves`].
    moves: Vec<Txid>,
    /// The confirmations of the first that this copy has built.
    age: u32,
}

impl HotWallet {
    /// Returns whether the coins are moved, or need not be. With an explorer, the caller has synced the wallet.
    pub(in crate::hot) async fn is_moved(
        &self,
        explorer: Option<&Explorer>,
    ) -> Result<bool, HotError> {
        let standing = self.store.standing().await?;
        let Some(copy) = standing.restore.open().filter(|it| !it.is_moved) else {
            return Ok(true);
        };
        if standing.lacks_addresses
            || !Box::pin(self.old_coins(copy.last_payment, explorer))
                .await?
                .is_empty()
        {
            return Ok(false);
        }
        // Otherwise a later payment of a coin that was not worth moving would count as a move, and stop the next ones.
        if explorer.is_some() {
            self.store.mark_moved().await?;
        }
        Ok(true)
    }

    /// `last_payment` is the number of the copy's last payment.
    pub(super) async fn old_coins(
        &self,
        last_payment: i64,
        explorer: Option<&Explorer>,
    ) -> Result<OldCoins, HotError> {
        let fresh = self.fresh_transactions(explorer).await?;
        let is_old = |txid: &Txid| !fresh.txids.contains(txid);
        let mut coins = self.coins().await?;
        coins.retain(|(coin, _)| is_old(&coin.outpoint.txid));
        let mut drafts = self.store.payments_in(PaymentState::Draft).await?;
        drafts.retain(|it| {
            it.id <= last_payment || coins.iter().any(|(_, holder)| *holder == Some(it.id))
        });
        let free = coins.into_iter().filter(|(_, holder)| holder.is_none());
        let free = Vec::from_iter(free.map(|(coin, _)| coin));
        let free = self.without_young_rewards(free, fresh.age).await?;
        let (frozen, movable): (Vec<_>, Vec<_>) = free.into_iter().partition(|it| it.is_frozen);
        let rate = self.default_fee_rate(None).await?;
        let limit = if self.custody == Custody::WatchOnly {
            MAX_PSBT_COINS
        } else {
            MAX_COINS
        };
        // The marker of a writer of records counts as frozen too. It pays nothing, and has to stay.
        let by_owner: HashSet<_> = self.store.frozen().await?.into_iter().collect();
        let frozen = frozen
            .into_iter()
            .filter(|it| by_owner.contains(&it.outpoint));
        let frozen = next_move(frozen.collect(), limit, rate);
        let undelivered = self.read_recent(RecentWallet::undelivered).await?;
        let undelivered = undelivered.iter().map(|it| it.compute_txid());
        Ok(OldCoins {
            undelivered: undelivered.filter(is_old).collect(),
            drafts,
            frozen: frozen.iter().map(|it| it.outpoint).collect(),
            movable: next_move(movable, limit, rate),
            moves: fresh.moves.clone(),
        })
    }

    async fn fresh_transactions(&self, explorer: Option<&Explorer>) -> Result<Fresh, HotError> {
        let (entries, mut fresh) = (self.store.later_entries().await?, Fresh::default());
        let finality = self.finality(explorer).await?;
        let built = entries.iter().filter(|it| it.is_built);
        let built: HashSet<Txid> = built.map(|it| it.txid).collect();
        let txids = Vec::from_iter(entries.iter().map(|it| it.txid));
        let locked = self.lock_about(&txids).await?;
        let (wallet, mut own) = (locked.wallet(), Vec::new());
        for entry in entries {
            let Some(transaction) = wallet.transaction(entry.txid) else {
                continue;
            };
            // Signing can change the txid of a PSBT.
            let row = self.requested_row(wallet, entry.txid).await?;
            if entry.is_built || row.is_some_and(|it| built.contains(&it.txid)) {
                fresh.txids.insert(entry.txid);
                own.push((entry.txid, transaction));
            } else if entry.is_news && !wallet.origin(&transaction).is_spend(false) {
                fresh.txids.insert(entry.txid);
            }
        }
        for (txid, transaction) in own {
            let height = wallet.progress(txid, &transaction).height;
            let age = height.map_or(0, |it| (wallet.height() + 1).saturating_sub(it));
            fresh.age = fresh.age.max(age);
            let mut parents = transaction.input.iter().map(|it| it.previous_output.txid);
            if (wallet.is_canonical(txid) || wallet.is_unsent(txid))
                && wallet.spends_own_coins(&transaction)
                && parents.any(|it| !fresh.txids.contains(&it))
                && !height.is_some_and(|it| finality.is_irreversible(it, wallet.height()))
            {
                fresh.moves.push(txid);
            }
        }
        Ok(fresh)
    }

    /// Removes the block rewards that were immature some blocks ago. Otherwise each block would give a miner another coin to move.
    async fn without_young_rewards(
        &self,
        mut coins: Vec<CoinView>,
        blocks: u32,
    ) -> Result<Vec<CoinView>, HotError> {
        let maturity = self.read_about(&[], Wallet::coinbase_maturity).await?;
        let is_young = |coin: &CoinView| coin.confirmations < maturity.saturating_add(blocks);
        let young = coins.iter().filter(|it| is_young(it));
        let txids = Vec::from_iter(young.map(|it| it.outpoint.txid));
        let locked = self.lock_about(&txids).await?;
        let is_reward =
            |txid| (locked.wallet().transaction(txid)).is_some_and(|it| it.is_coinbase());
        coins.retain(|it| !(is_young(it) && is_reward(it.outpoint.txid)));
        Ok(coins)
    }
}

/// Selects the largest coins that are worth their fee together. Unconfirmed ones come last, in a move of their own, because
/// that can stall with their transactions.
fn next_move(coins: Vec<CoinView>, limit: usize, rate: FeeRate) -> Vec<CoinView> {
    let (confirmed, unconfirmed) = coins.into_iter().partition(|it| it.confirmations > 0);
    let select = |mut coins: Vec<CoinView>| {
        coins.sort_by_key(|it| Reverse(it.amount_sat));
        coins.truncate(limit);
        let mut sum: u64 = coins.iter().map(|it| it.amount_sat).sum();
        while let Some(last) = coins.last() {
            let fee = rate.to_sat_per_vb_ceil() * PART_VB * (coins.len() as u64 + 1);
            if sum >= DUST_SAT + fee * 100 / MAX_FEE_SHARE_PERCENT {
                break;
            }
            sum -= last.amount_sat;
            coins.pop();
        }
        coins
    };
    match select(confirmed) {
        none if none.is_empty() => select(unconfirmed),
        some => some,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_takes_the_largest_confirmed_coins_that_are_worth_their_fee() {
        // An odd amount is unconfirmed.
        for case @ (amounts, sat_per_kwu, expected) in [
            (
                &[10_000, 30_000, 20_000, 40_000][..],
                250,
                &[40_000, 30_000, 20_000][..],
            ),
            (&[10_000, 50_001], 250, &[10_000]),
            (&[600, 50_001], 250, &[50_001]),
            (&[4_000, 600], 250, &[4_000]),
            (&[600, 600], 250, &[]),
            (&[600, 600], 0, &[600, 600]),
            (&[400], 0, &[]),
        ] {
            let coins = amounts.iter().map(|&amount_sat: &u64| CoinView {
                outpoint: OutPoint::null(),
                address: String::new(),
                amount_sat,
                is_change: false,
                index: 0,
                confirmations: (amount_sat % 2 == 0).into(),
                is_spendable: true,
                is_frozen: false,
            });
            let moved = next_move(coins.collect(), 3, FeeRate::from_sat_per_kwu(sat_per_kwu));
            let moved = Vec::from_iter(moved.iter().map(|it| it.amount_sat));
            assert_eq!(moved, expected, "{case:?}");
        }
    }
}
