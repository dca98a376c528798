//! Queries over the chain and the mempool, each served from one snapshot.
//!
//! They know neither HTTP nor HTML, so the Esplora API and the pages show the same results.

mod address_prefix;
mod balances;
mod block_ranges;
mod blocks;
mod channel_step;
mod channels;
mod chart;
mod conflicts;
mod cpfp;
mod dropped_status;
mod history;
mod immature;
mod interval;
mod kv;
mod listing;
mod proof;
mod replacements;
mod scan;
mod scripts;
mod seals;
mod search;
mod settlement;
mod statement;
mod sync;
mod transactions;
mod wallet;

pub use address_prefix::script_ranges;
pub use block_ranges::BlockRange;
pub use channel_step::ChannelStep;
pub use channels::{Closing, ClosingKind};
pub(crate) use channels::{Funding, ShortChannelId};
pub use chart::{Adjustment, HashRate};
pub use conflicts::Conflict;
pub use dropped_status::DroppedTxStatus;
pub use history::{HistoryEntry, hash_history};
pub use immature::ImmatureCoin;
pub(crate) use kv::PendingStore;
pub use kv::{OpenStore, ReadPoint, WatchPosition};
pub use listing::{TxFilter, TxKind, TxPage};
pub use proof::{BranchProof, merkle_block};
pub use scan::{BranchScan, ScanReport, ScanTurn, Scanner, WalletScan};
pub use scripts::{CoinCursor, ScriptUse, Unspent};
pub use settlement::{OutputSettlement, Settlement, SettlementStatus};
pub use statement::{Account, StatementEntry, StatementPage, StatementTotals};
pub use transactions::{Outspend, TxStatus, TxView};
pub use wallet::{NamedWallet, WalletAddress, WalletError, read_wallet};

use crate::snapshot::SnapshotError;
use crate::store::StoreError;

/// Why a query failed.
#[derive(Debug, thiserror::Error)]
pub enum ExploreError {
    /// There is no snapshot available.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Too many wallets are being scanned.
    #[error("too many wallets are being scanned; try again")]
    ScansBusy,
    /// A task that derives addresses has panicked, or was cancelled by a shutdown.
    #[error("cannot derive addresses: {0}")]
    Derivation(#[from] tokio::task::JoinError),
    /// A page was to continue after a transaction that is no longer where it was.
    #[error("after_txid not found")]
    AfterTxidGone,
    /// More rows than one response may have.
    #[error("more than {limit} unspent outputs; request the history instead")]
    TooMany {
        /// The limit.
        limit: usize,
    },
}
