//! Selects the database of the network that a wallet is used on (ADR 29).

use std::{path::Path, time::Duration};

use futures_util::future::BoxFuture;
use synod_api::node::Allocation;
use synod_wallet_core::{amount::Ticker, bitcoin::FeeRate, descriptors::Descriptors};

use crate::hot::spending::forecast::{DEFAULT_MIN_FEE, sufficient_rate};
use crate::{
    clock::Clock,
    explorer::{Explorer, identity::NetworkIdentity},
    hot::{HotError, HotWallet, SyncScope, lock_file},
    store::{
        Store,
        networks::{NetworkRow, last_used},
    },
};

/// How long opening a wallet waits for the explorer to identify its network.
const IDENTITY_TIMEOUT: Duration = Duration::from_secs(5);
/// How many transactions of a database without a known network are looked up to recognize it.
const SAMPLE_TRANSACTIONS: u32 = 10;

/// How the network is found.
#[derive(Debug, Clone, Copy)]
pub struct NetworkSource<'a> {
    /// Its explorer.
    pub explorer: &'a Explorer,
    /// Whether the explorer must not be contacted.
    pub is_offline: bool,
    /// What its data directory says, for when the explorer does not respond.
    pub local: Option<&'a NetworkIdentity>,
}

/// What the explorer says about its network.
enum Reported {
    Identity(NetworkIdentity),
    /// It has only the Esplora API. Such servers always get the main database.
    Plain,
    /// It was not asked, or did not respond.
    Nothing,
}

impl HotWallet {
    /// Returns the name of the coin: the current one, or else that of the network on which the wallet was opened.
    pub fn ticker(&self) -> Option<Ticker> {
        Ticker::current().or(self.ticker)
    }

    /// Returns the fee rate of a transaction that is given none: the explorer's estimate, or without one the network's minimum.
    ///
    /// # Errors
    /// When the explorer or the database fails.
    pub async fn default_fee_rate(&self, explorer: Option<&Explorer>) -> Result<FeeRate, HotError> {
        if let Some(explorer) = explorer {
            return Ok(explorer.fee_rate().await?);
        }
        Ok(match self.store.min_fee().await? {
            Some(0) => FeeRate::ZERO,
            other => sufficient_rate(other.unwrap_or(DEFAULT_MIN_FEE)).max(FeeRate::BROADCAST_MIN),
        })
    }

    /// Stores the network's minimum fee rate in sat/kvB, for a wallet that was opened without an explorer.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn set_min_fee(&self, sat_kvb: Option<u32>) -> Result<(), HotError> {
        Ok(self.store.set_min_fee(sat_kvb).await?)
    }

    /// Returns the coinbase outputs that are first balances, and stores what the explorer reports for use without it.
    pub(in crate::hot) async fn allocation(
        &self,
        explorer: Option<&Explorer>,
    ) -> Result<Allocation, HotError> {
        let stored = self.store.allocation().await?;
        if let Some(explorer) = explorer
            && let Ok(Some(reported)) =
                tokio::time::timeout(IDENTITY_TIMEOUT, explorer.allocation()).await
            && reported != stored
        {
            self.store.set_allocation(reported).await?;
            return Ok(reported);
        }
        Ok(stored)
    }

    /// Opens the wallet's database for the explorer's network. If the explorer does not identify its network, the one last
    /// used with that explorer is assumed.
    ///
    /// # Errors
    /// As [`Self::open`], and when the explorer fails while the network of an earlier version's database is determined.
    pub fn open_on<'a>(
        directory: &'a Path,
        name: &'a str,
        descriptors: &'a Descriptors,
        birthday: u32,
        source: NetworkSource<'a>,
        clock: Clock,
    ) -> BoxFuture<'a, Result<Self, HotError>> {
        Box::pin(async move {
            let reported = source.reported().await;
            let path = Store::path(directory, name);
            let lock_path = super::locks::lock_path(directory, name);
            let lock = lock_file(&lock_path).await?;
            let main = Store::open(&path, descriptors, birthday, clock).await?;
            let is_online = matches!(reported, Reported::Identity(_));
            let known = main.networks().await?;
            let key = match &reported {
                Reported::Identity(identity) => source.select(&main, Some(identity)).await?,
                Reported::Plain => String::new(),
                Reported::Nothing => source.select(&main, None).await?,
            };
            let was_used = known.iter().any(|it| it.key == key);
            let store = main
                .open_network(&path, (&key, was_used), descriptors)
                .await?;
            if let Reported::Identity(identity) = &reported
                && identity.chain_id.is_some()
            {
                store.set_min_fee(identity.min_fee_sat_kvb).await?;
            }
            let network = store.network().await?;
            let mut wallet = Self::with_store(name, descriptors, store, lock_path).await?;
            wallet.ticker = network.and_then(|it| it.identity.ticker?.parse().ok());
            // The wallet's files may have come from another machine, or from the cold wallet.
            if wallet.notice_new_database().await? {
                wallet.raise_gap_limit().await?;
            }
            drop(lock);
            if is_online && wallet.store.needs_first_sync().await? {
                let start = wallet.syncer().start().await?;
                wallet
                    .syncer()
                    .sync_scripts(source.explorer, SyncScope::Incremental)
                    .await?;
                wallet
                    .syncer()
                    .date_arrivals(source.explorer, &start)
                    .await?;
            }
            Ok(wallet)
        })
    }
}

impl NetworkSource<'_> {
    async fn reported(self) -> Reported {
        if self.is_offline {
            return Reported::Nothing;
        }
        match tokio::time::timeout(IDENTITY_TIMEOUT, self.explorer.identity()).await {
            Ok(Ok(Some(identity))) => Reported::Identity(identity),
            Ok(Ok(None)) => Reported::Plain,
            _ => Reported::Nothing,
        }
    }

    /// Returns the key of the network's database, and records its use.
    async fn select(
        self,
        main: &Store,
        reported: Option<&NetworkIdentity>,
    ) -> Result<String, HotError> {
        let networks = main.networks().await?;
        let Some(identity) = reported.or(self.local) else {
            return Ok(last_used(&networks, self.explorer)
                .map(|it| it.key.clone())
                .unwrap_or_default());
        };
        let known = networks
            .iter()
            .filter(|it| it.identity.agreement(identity).is_some())
            .max_by_key(|it| it.identity.agreement(identity));
        let mut selected = NetworkRow {
            key: known.map_or_else(|| identity.key(), |it| it.key.clone()),
            identity: known.map_or(identity, |it| &it.identity).clone(),
            explorer: self.explorer.url_hash(),
        };
        let is_main_free = networks.iter().all(|it| !it.key.is_empty());
        if reported.is_none() && (known.is_some() || is_main_free) {
            return Ok(known.map(|it| it.key.clone()).unwrap_or_default());
        }
        if is_main_free && self.has_history(main, known.is_none()).await? {
            selected.key.clear();
        }
        let stored = &mut selected.identity;
        if identity.chain_id.is_some() {
            stored.ticker.clone_from(&identity.ticker);
        }
        // The minimum fee rate is stored in the network's own database, and not in this list.
        stored.min_fee_sat_kvb = None;
        stored.chain_id = identity.chain_id.clone().or(stored.chain_id.take());
        stored.first_block = stored
            .first_block
            .take()
            .or_else(|| identity.first_block.clone());
        stored.instance = stored.instance.take().or_else(|| identity.instance.clone());
        // Correctness: a database that was in use before it recorded the network's instance has applied none of that network's
        // snapshot reverts. Its count starts at 0, so that the next sync applies them.
        let is_first_contact = known.is_none_or(|it| it.identity.instance.is_none());
        if is_first_contact
            && (known.is_some()
                || (selected.key.is_empty() && !main.newest_txids(1).await?.is_empty()))
            && let Some(instance) = &mut stored.instance
        {
            instance.reverts = 0;
        }
        if networks.last() != Some(&selected) {
            main.put_network(&selected).await?;
        }
        Ok(selected.key)
    }

    /// Returns whether the network has a database's history, which is also true of a database without transactions.
    ///
    /// Correctness: the block is also compared for a network that is not new, whose explorer may have been syncing before.
    async fn has_history(self, store: &Store, is_new: bool) -> Result<bool, HotError> {
        let txids = store.newest_txids(SAMPLE_TRANSACTIONS).await?;
        if txids.is_empty() {
            return Ok(true);
        }
        if let Some((height, hash)) = store.lowest_block().await?
            && self.explorer.has_block(height, hash).await?
        {
            return Ok(true);
        }
        for txid in txids {
            if is_new && self.explorer.status(txid).await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
