//! A hot or watch-only wallet: the `Wallet` of `synod-wallet-core` with its database.
//!
//! Every spend takes the same steps (ADR 21): take the turn (`state::locks`), look up its request id (`sending::attempts`),
//! build the transaction (`spending::prepare`), sign and store it (`spending::pay`), and broadcast it (`sending::delivery`).
//! Every future may be dropped at any await.

mod accounts;
mod funds;
mod listing;
mod operations;
mod payouts;
mod restore;
mod sending;
mod spending;
mod state;
mod sync;

use std::{
    path::{Path, PathBuf},
    sync::atomic::AtomicU32,
    time::Duration,
};

use synod_wallet_core::{
    ErrorKind,
    bitcoin::{Psbt, Txid},
    descriptors::Descriptors,
    keystore::KeystoreError,
    wallet::{Balance, BuildError, ChangeSet, HistoryEntry, IndexedAddress},
};
use synod_wallet_offline::home::{KEYSTORE_ENDING, WATCH_ONLY_ENDING};
use synod_wallet_rules::{decide::Refusal, witness::Custody};
use tokio::sync::Mutex;

pub(crate) use self::operations::records::RecordOrder;
pub use self::{
    accounts::{AccountIndex, Accounts},
    funds::{
        coins::{HeldCoin, Holds},
        gap_limit::{PLAIN_GAP, ScanExtent},
        label_list::LabelCursor,
    },
    listing::{
        export::{Export, ExportFormat},
        pages::{ListPage, PageRange},
        payment_filter::PaymentFilter,
        raw::RawEntry,
    },
    operations::{
        consolidation::ConsolidationRun,
        stake::{MAX_STAKE_TRANSACTIONS, SlashedStake, Stake, StakeEntry, stake_sat},
    },
    payouts::{
        Batch, BatchOptions, Conditions, FileError, PayoutError, Payouts, QueuedFile, Remedy,
        Rescue, Surplus,
    },
    restore::{permits::Permits, steps::Surroundings},
    sending::{backlog::Backlog, delivery::Deliveries, payment_id::unsigned_txid},
    spending::{
        amend::{AmendRequest, MAX_ANCESTORS},
        draft::DRAFT_HOLD_SECONDS,
        order::Order,
        pay::Paid,
        prepare::{Prepared, Preview, Ready},
    },
    state::{locks::RecentWallet, networks::NetworkSource, observer::Interest},
    sync::{FeedStatus, SyncScope, SyncStart, Syncer},
};
use self::{
    spending::order::Plan,
    state::{
        loading::{Extent, load},
        locks::{LockedWallet, State, Turn, View, lock_file},
    },
};
use crate::{
    clock::{Clock, Times},
    explorer::ExplorerError,
    history::Selection,
    store::{PaymentRow, PaymentState, ResponseStore, Store, StoreError, WebhookStore},
};
pub use crate::{history::labels::Labels, request::Amendment};

/// How long a balance waits for the broadcasts in flight.
const BROADCAST_WAIT: Duration = Duration::from_secs(2);

/// Why a wallet operation failed.
#[derive(Debug, thiserror::Error)]
pub enum HotError {
    /// The database failed or refused.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The payment could not be built.
    #[error(transparent)]
    Build(#[from] BuildError),
    /// The spendable coins do not suffice, and others are reserved or frozen.
    #[error("{0}; {1}")]
    Held(BuildError, Box<Holds>),
    /// The first wallet was replaced by the second.
    #[error("wallet '{0}' is retired and issues no address; use one of '{1}'")]
    Retired(String, String),
    /// The request timed out before its transaction was signed.
    #[error("timed out waiting for the wallet's other payments; this request stored nothing")]
    Busy,
    /// An order that can wait was not signed, because nodes would refuse it until the next block.
    #[error(
        "the payment needs the next block, since it depends on too many unconfirmed transactions; this request stored nothing"
    )]
    ChainFull,
    /// A retry would not conflict with an earlier attempt that may be in the network.
    #[error(
        "the earlier attempt {0} of this request can still confirm, and none of its coins is available; retry after more blocks"
    )]
    RetryUnsafe(Txid),
    /// A safety rule refused, or signing failed.
    #[error(transparent)]
    Psbt(#[from] synod_wallet_core::psbt::PsbtError),
    /// A request to the explorer failed.
    #[error(transparent)]
    Explorer(#[from] ExplorerError),
    /// The explorer lacks the block at this height, which is final and has a transaction of the wallet, or has settled one.
    #[error(
        "the explorer lacks block {0}, which the wallet knows to be final or to have settled a payment; the wallet waits until the explorer has it"
    )]
    ExplorerBehind(u32),
    /// The wallet's state is broken.
    #[error(transparent)]
    Wallet(#[from] synod_wallet_core::wallet::WalletError),
    /// The keystore could not be written.
    #[error(transparent)]
    Keystore(#[from] KeystoreError),
    /// A request about payouts failed.
    #[error(transparent)]
    Payout(#[from] PayoutError),
    /// The lock file could not be taken.
    #[error("cannot lock the wallet: {0}")]
    Lock(std::io::Error),
    /// The same request id came with another payment.
    #[error("the request id was used for another payment")]
    RequestMismatch,
    /// The request already has a PSBT and is now to be signed here, or has a transaction and now asks for a PSBT.
    #[error(
        "this request id already has the PSBT or transaction {0}, which pays the same recipients"
    )]
    RequestInUse(Txid),
    /// A rule against paying twice has refused.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// A request cannot claim the transaction that its caller has named, for this reason.
    #[error("transaction {0} cannot be the payment of this request: {1}")]
    NotPayer(Txid, String),
    /// The payment of this request failed before.
    #[error("the payment of this request did not succeed: {0}")]
    RequestFailed(String),
    /// The database failed in a way that leaves open whether a signed payment is stored.
    #[error(
        "payment {0} is signed, and may have been stored despite an error ({1}); if so, the next sync sends it"
    )]
    MaybeStored(Txid, StoreError),
    /// A file of labels freezes this coin, whose transaction the wallet lacks.
    #[error(
        "the file freezes the coin {0}, which this wallet has not seen, so nothing was imported; rescan the wallet, or remove the line if the coin is not its own"
    )]
    UnseenFreeze(String),
    /// What the caller has named does not exist.
    #[error("{0} not found")]
    NotFound(String),
    /// A payment that was to be abandoned has reached the network.
    #[error(
        "payment {0} has reached the network and cannot be abandoned; it can be replaced with a higher fee"
    )]
    AlreadySent(Txid),
}

impl HotError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Store(e) => e.code(),
            Self::Build(e) | Self::Held(e, _) => e.code(),
            Self::Retired(..) => "wallet-retired",
            Self::Busy | Self::ChainFull => "wallet-busy",
            Self::RetryUnsafe(_) => "payment-undecided",
            Self::Psbt(e) => e.code(),
            Self::Explorer(e) => e.code(),
            Self::ExplorerBehind(_) => "explorer-behind",
            Self::Wallet(e) => e.code(),
            Self::Keystore(e) => e.code(),
            Self::Payout(e) => e.code(),
            Self::Lock(e) if e.kind() == std::io::ErrorKind::NotFound => "wallet-closed",
            Self::Lock(e) if e.kind() == std::io::ErrorKind::TimedOut => "wallet-held",
            Self::Lock(_) => "wallet-lock",
            Self::RequestMismatch | Self::RequestInUse(_) => "request-id-taken",
            Self::Refused(e) => e.code(),
            Self::RequestFailed(_) => "payment-failed",
            Self::MaybeStored(..) => "payment-uncertain",
            Self::NotFound(_) | Self::NotPayer(..) => "not-found",
            Self::AlreadySent(_) => "payment-sent",
            Self::UnseenFreeze(_) => "labels-freeze",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Store(e) => e.kind(),
            Self::Build(e) | Self::Held(e, _) => e.kind(),
            Self::Psbt(e) => e.kind(),
            Self::Explorer(e) => e.kind(),
            Self::ExplorerBehind(_) => ErrorKind::ExplorerUnreachable,
            Self::Wallet(e) => e.kind(),
            Self::Keystore(e) => e.kind(),
            Self::Payout(e) => e.kind(),
            Self::Busy | Self::ChainFull => ErrorKind::Busy,
            Self::RetryUnsafe(_) => ErrorKind::Undecided,
            Self::Lock(e) if e.kind() == std::io::ErrorKind::NotFound => ErrorKind::Closed,
            Self::Lock(e) if e.kind() == std::io::ErrorKind::TimedOut => ErrorKind::Busy,
            Self::Lock(_) => ErrorKind::Internal,
            Self::RequestMismatch | Self::RequestInUse(_) | Self::RequestFailed(_) => {
                ErrorKind::Conflict
            }
            Self::Refused(e) => e.kind(),
            Self::MaybeStored(..) => ErrorKind::Unsent,
            Self::NotFound(_) | Self::NotPayer(..) => ErrorKind::NotFound,
            Self::AlreadySent(_) | Self::Retired(..) | Self::UnseenFreeze(_) => ErrorKind::Refused,
        }
    }
}

/// Keeps a wallet's database open until [`Self::close`].
#[derive(Debug)]
pub struct Closer(Store);

impl Closer {
    /// Returns whether the wallet was dropped, and nothing else uses its database.
    pub fn is_unused(&self) -> bool {
        self.0.is_last()
    }

    /// Does what [`HotWallet::close`] does.
    pub async fn close(self) {
        self.0.close_with_main().await;
    }
}

/// An open wallet.
#[derive(Debug)]
pub struct HotWallet {
    name: String,
    descriptors: Descriptors,
    custody: Custody,
    store: Store,
    ticker: Option<synod_wallet_core::amount::Ticker>,
    lock_path: PathBuf,
    state: Mutex<State>,
    /// Warnings that have not been shown to the user yet.
    notices: Mutex<Vec<String>>,
    turn: Mutex<()>,
    payouts: payouts::Shared,
    confirmed_at: sending::tracking::ConfirmedAt,
    /// The stored gap limit, as of opening or of the last change by this process.
    gap_limit: AtomicU32,
}

impl HotWallet {
    /// Opens the wallet's main database in a directory; makes it where there is none.
    ///
    /// This needs no password: it holds public descriptors only. A caller that pays brings keys
    /// with each payment (see [`HotWallet::pay_order`]).
    ///
    /// # Errors
    /// When the database is another wallet's, or fails.
    pub async fn open(
        directory: &Path,
        name: &str,
        descriptors: &Descriptors,
        birthday: u32,
        clock: Clock,
    ) -> Result<Self, HotError> {
        let path = Store::path(directory, name);
        let lock_path = state::locks::lock_path(directory, name);
        let _lock = lock_file(&lock_path).await?;
        let store = Store::open(&path, descriptors, birthday, clock).await?;
        let wallet = Self::with_store(name, descriptors, store, lock_path).await?;
        wallet.notice_new_database().await?;
        Ok(wallet)
    }

    /// Loads the wallet. The caller has locked the file at `lock_path`.
    async fn with_store(
        name: &str,
        descriptors: &Descriptors,
        store: Store,
        lock_path: PathBuf,
    ) -> Result<Self, HotError> {
        let wallet = load(&store, descriptors, Extent::Recent).await?;
        let revision = store.revision().await?;
        let state = Mutex::new(State::new(wallet, revision));
        let has_file = |ending| {
            lock_path
                .with_file_name(format!("{name}{ending}"))
                .try_exists()
        };
        let custody = if has_file(WATCH_ONLY_ENDING).map_err(HotError::Lock)? {
            Custody::WatchOnly
        } else if has_file(KEYSTORE_ENDING).map_err(HotError::Lock)? {
            Custody::Keystore
        } else {
            Custody::Seeded
        };
        let hot = Self {
            custody,
            name: name.to_owned(),
            descriptors: descriptors.clone(),
            gap_limit: store.gap_limit().await?.into(),
            store,
            lock_path,
            state,
            ticker: None,
            notices: Mutex::default(),
            turn: Mutex::default(),
            payouts: payouts::Shared::default(),
            confirmed_at: Mutex::default(),
        };
        hot.review_earlier_spends().await?;
        Ok(hot)
    }

    /// Reads its clock.
    pub fn now(&self) -> Times {
        self.store.clock.now()
    }

    /// Returns the name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the public descriptors.
    pub fn descriptors(&self) -> &Descriptors {
        &self.descriptors
    }

    /// Returns when the wallet was last synced (Unix seconds).
    ///
    /// # Errors
    /// When the database fails.
    pub async fn synced_at(&self) -> Result<Option<u64>, HotError> {
        Ok(self.store.synced_at().await?)
    }

    /// Lists the revealed receiving addresses.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn addresses(&self) -> Result<Vec<IndexedAddress>, HotError> {
        Ok(self.lock_recent().await?.wallet().addresses())
    }

    /// Returns the balance.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn balance(&self) -> Result<Balance, HotError> {
        Ok(self.lock_recent().await?.wallet().balance())
    }

    /// Returns the balance that the next spend would find. During a broadcast the change is held, which may be all funds.
    pub async fn balance_between_spends(&self) -> Result<Balance, HotError> {
        let balance = self.balance().await?;
        if balance.held_sat == 0 {
            return Ok(balance);
        }
        let _turn = tokio::time::timeout(BROADCAST_WAIT, self.turn()).await;
        self.balance().await
    }

    /// Returns the transactions, newest first.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn history(&self) -> Result<Vec<HistoryEntry>, HotError> {
        Selection::default().read(self).await
    }

    /// Returns the height of the chain as the wallet has seen it.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn height(&self) -> Result<u32, HotError> {
        Ok(self.lock_recent().await?.wallet().height())
    }

    /// Lists payments older than `before`, newest first.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn payments(
        &self,
        before: Option<i64>,
        limit: u32,
    ) -> Result<Vec<PaymentRow>, HotError> {
        Ok(self.store.payments(before, limit).await?)
    }

    /// Puts back the input details of a PSBT of this wallet, from which its signer has removed all but the signatures.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn complete_psbt(&self, psbt: &mut Psbt) -> Result<(), HotError> {
        let locked = self.lock_around(&[&psbt.unsigned_tx]).await?;
        locked.wallet().restore(psbt);
        Ok(())
    }

    /// Abandons a draft, so that its coins are free again.
    ///
    /// # Errors
    /// [`HotError::NotFound`] when there is no such draft.
    pub async fn release(&self, payment: i64) -> Result<(), HotError> {
        let mut locked = self.lock_recent().await?;
        let found = self
            .store
            .find_payment(payment)
            .await?
            .filter(|row| row.state == PaymentState::Draft);
        let row = found.ok_or_else(|| HotError::NotFound(format!("draft {payment}")))?;
        let revision = self
            .store
            .end_payment(row.id, PaymentState::Released, None, None)
            .await?;
        locked.committed(Some(revision));
        Ok(())
    }

    /// As [`Self::release`], for a draft whose PSBT nobody has received. Its request may then be repeated.
    ///
    /// # Errors
    /// [`HotError::NotFound`] when there is no such draft.
    pub async fn release_unwritten(&self, payment: i64) -> Result<(), HotError> {
        self.store.allow_retry(payment).await?;
        self.release(payment).await
    }

    /// As [`Self::release`], for the draft with this txid.
    ///
    /// # Errors
    /// [`HotError::NotFound`] when there is no such draft.
    pub async fn release_txid(&self, txid: Txid) -> Result<(), HotError> {
        let rows = self.store.payments_of(txid).await?;
        let draft = rows.iter().find(|row| row.state == PaymentState::Draft);
        let draft = draft.ok_or_else(|| HotError::NotFound(format!("draft {txid}")))?;
        self.release(draft.id).await
    }

    /// Returns the storage of responses and PSBTs that can be fetched again.
    pub fn responses(&self) -> ResponseStore<'_> {
        ResponseStore(&self.store)
    }

    /// Returns the storage of the wallet's webhooks.
    pub fn webhooks(&self) -> WebhookStore<'_> {
        WebhookStore(&self.store)
    }

    /// Returns a number that rises with each change of the wallet.
    pub async fn revision(&self) -> Result<i64, HotError> {
        Ok(self.store.revision().await?)
    }

    /// Closes the database so that its files can be moved; later operations fail.
    pub async fn close(&self) {
        self.store.close_with_main().await;
    }

    /// Returns what closes the database after this wallet is dropped.
    pub fn closer(&self) -> Closer {
        Closer(self.store.clone())
    }

    async fn save(&self, locked: &mut LockedWallet<'_, impl View>) -> Result<(), HotError> {
        let revision = match self.take_changes(locked).await? {
            Some(changes) => Some(self.store.save(Some(&changes)).await?),
            None => None,
        };
        locked.committed(revision);
        Ok(())
    }

    /// Takes the wallet's changes for a commit, after recording which payments they replace.
    ///
    /// Correctness: the replacements are stored first, because they would not be detected again after the changes.
    async fn take_changes(
        &self,
        locked: &mut LockedWallet<'_, impl View>,
    ) -> Result<Option<ChangeSet>, HotError> {
        let (changes, conflicts) = locked.take_changes();
        if !conflicts.replaced.is_empty() {
            let revision = self.store.record_conflicts(&conflicts).await?;
            locked.committed(Some(revision));
        }
        for txid in conflicts.orphaned {
            tracing::warn!(wallet = self.name, %txid, "payment lost with a replaced transaction");
        }
        // Only the replacements are stored so far; the caller commits the changes.
        locked.edit();
        Ok(changes)
    }
}
