//! Listing a wallet's coins with their reservations, and freezing them.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt,
};

use synod_service::page::Page;
use synod_wallet_core::{
    amount::format_amount,
    bitcoin::{OutPoint, Txid},
    wallet::{BuildError, CoinView, MAX_NAMED_COINS},
};

use crate::{
    hot::{HotError, HotWallet, LockedWallet, RecentWallet},
    store::PaymentState,
};

/// A coin, with the number of the payment that reserves it: a PSBT that awaits signatures, or the unsent payment that creates the
/// coin.
pub type HeldCoin = (CoinView, Option<i64>);

/// The coins in the order in which the wallet learned of their transactions, as last listed.
#[derive(Debug, Default)]
pub(in crate::hot) struct CoinOrder {
    revision: Option<i64>,
    coins: Vec<OutPoint>,
    /// The position of each transaction in the payment list. It never changes, so it is read once. The entries of spent coins are
    /// dropped at the next checkpoint.
    positions: HashMap<Txid, i64>,
}

/// The most payments of each kind that an error names.
const MAX_NAMED_HOLDERS: usize = 5;

/// The coins that are excluded from coin selection until they are released.
#[derive(Debug)]
pub struct Holds {
    held_sat: u64,
    /// The amount of the frozen coins.
    pub frozen_sat: u64,
    /// The numbers of the first PSBTs that reserve coins.
    pub drafts: Vec<i64>,
    /// The first unsent payments.
    pub unsent: Vec<Txid>,
}

impl fmt::Display for Holds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let drafts = self
            .drafts
            .iter()
            .map(|number| format!("the PSBT of payment {number}"));
        let unsent = self
            .unsent
            .iter()
            .map(|txid| format!("unsent payment {txid}"));
        let holders = Vec::from_iter(drafts.chain(unsent)).join(", ");
        let held = (self.held_sat > 0)
            .then(|| format!("{} are reserved ({holders})", format_amount(self.held_sat)));
        let frozen =
            (self.frozen_sat > 0).then(|| format!("{} are frozen", format_amount(self.frozen_sat)));
        f.write_str(&Vec::from_iter(held.into_iter().chain(frozen)).join("; "))
    }
}

impl HotWallet {
    /// Adds the reserved and frozen coins to an error about insufficient funds.
    pub(in crate::hot) async fn with_holds(
        &self,
        locked: &LockedWallet<'_>,
        error: BuildError,
    ) -> Result<HotError, HotError> {
        if !matches!(error.code(), "insufficient-funds" | "nothing-to-spend") {
            return Ok(error.into());
        }
        let wallet = locked.wallet();
        let balance = wallet.balance();
        // The record marker counts as frozen too, but cannot be unfrozen.
        let has_frozen = self
            .store
            .frozen()
            .await?
            .iter()
            .any(|coin| wallet.has_coin(*coin));
        if balance.held_sat == 0 && !has_frozen {
            return Ok(error.into());
        }
        let drafts = self.store.payments_in(PaymentState::Draft).await?;
        let unsent = self.unsent().await?;
        let holds = Holds {
            held_sat: balance.held_sat,
            frozen_sat: if has_frozen { balance.frozen_sat } else { 0 },
            drafts: drafts
                .iter()
                .take(MAX_NAMED_HOLDERS)
                .map(|draft| draft.id)
                .collect(),
            unsent: unsent.into_iter().take(MAX_NAMED_HOLDERS).collect(),
        };
        Ok(HotError::Held(error, Box::new(holds)))
    }

    /// Returns the unspent outputs.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn coins(&self) -> Result<Vec<HeldCoin>, HotError> {
        let locked = self.lock_recent().await?;
        self.with_holders(locked.wallet().coins()).await
    }

    /// Describes the page that `select` takes from all unspent outputs, oldest first, or returns its error.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn coin_page<E>(
        &self,
        select: impl FnOnce(&[OutPoint]) -> Result<Page<OutPoint>, E>,
    ) -> Result<Result<Page<HeldCoin>, E>, HotError> {
        let mut locked = self.lock_recent().await?;
        self.sort_coins(&mut locked).await?;
        let Page { items, next_cursor } = match select(&locked.state.coin_order.coins) {
            Ok(page) => page,
            Err(error) => return Ok(Err(error)),
        };
        let coins = Vec::from_iter(
            items
                .into_iter()
                .filter_map(|it| locked.wallet().find_coin(it)),
        );
        let items = self.with_holders(coins).await?;
        Ok(Ok(Page { items, next_cursor }))
    }

    async fn sort_coins(
        &self,
        locked: &mut LockedWallet<'_, RecentWallet>,
    ) -> Result<(), HotError> {
        let revision = Some(locked.state.revision);
        if locked.state.coin_order.revision == revision {
            return Ok(());
        }
        let mut coins = locked.wallet().outpoints();
        let order = &mut locked.state.coin_order;
        let mut new = Vec::from_iter(coins.iter().map(|coin| coin.txid));
        new.dedup();
        new.retain(|txid| !order.positions.contains_key(txid));
        order.positions.extend(self.positions(&new).await?);
        coins.sort_by_cached_key(|coin| order.positions.get(&coin.txid).copied());
        (order.revision, order.coins) = (revision, coins);
        Ok(())
    }

    async fn with_holders(&self, coins: Vec<CoinView>) -> Result<Vec<HeldCoin>, HotError> {
        let reserved = self.store.reserved().await?;
        let reserved: BTreeMap<OutPoint, i64> = reserved.into_iter().collect();
        let unsent = self.store.payments_in(PaymentState::Signed).await?;
        let unsent: BTreeMap<Txid, i64> = unsent.iter().map(|row| (row.txid, row.id)).collect();
        let coins = coins.into_iter().map(|coin| {
            let maker = unsent.get(&coin.outpoint.txid);
            let holder = reserved.get(&coin.outpoint).or(maker).copied();
            (coin, holder)
        });
        Ok(coins.collect())
    }

    /// Freezes coins, so that only payments that name them use them, or frees them again.
    ///
    /// # Errors
    /// When one is no unspent coin of the wallet, more than [`MAX_NAMED_COINS`] are named, or the database fails;
    /// nothing is changed then.
    pub async fn set_frozen(&self, coins: &[OutPoint], is_frozen: bool) -> Result<(), HotError> {
        if coins.len() > MAX_NAMED_COINS {
            return Err(BuildError::NamedCoins.into());
        }
        let locked = self.lock_recent().await?;
        let known: BTreeSet<OutPoint> = self.store.frozen().await?.into_iter().collect();
        let wallet = locked.wallet();
        // A frozen coin that was spent since can still be freed.
        let is_known = |coin: &OutPoint| wallet.has_coin(*coin) || known.contains(coin);
        if let Some(unknown) = coins.iter().find(|coin| !is_known(coin)) {
            return Err(BuildError::UnknownCoin(*unknown).into());
        }
        self.store_frozen(locked, coins, is_frozen).await
    }

    /// Freezes any number of the wallet's outputs, also those that the chain lacks at present.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn freeze_outputs(&self, outputs: &[OutPoint]) -> Result<(), HotError> {
        self.store_frozen(self.lock_recent().await?, outputs, true)
            .await
    }

    async fn store_frozen(
        &self,
        mut locked: LockedWallet<'_, RecentWallet>,
        coins: &[OutPoint],
        is_frozen: bool,
    ) -> Result<(), HotError> {
        let revision = self.store.set_frozen(coins, is_frozen).await?;
        let frozen = self.store.frozen().await?;
        locked.edit().set_frozen(frozen);
        locked.committed(Some(revision));
        Ok(())
    }
}
