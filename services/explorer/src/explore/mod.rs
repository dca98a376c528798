//! Questions about the chain and the mempool, answered from one snapshot.
//!
//! What is here knows neither HTTP nor HTML: the Esplora API and the pages show the same answers.

mod address_prefix;
mod balances;
mod blocks;
mod channel_step;
mod channels;
mod chart;
mod company;
mod dropped_status;
mod gone;
mod interval;
mod proof;
mod replacements;
mod scripts;
mod seals;
mod stretches;
mod sync;
mod transactions;
mod wallet;

pub(crate) use address_prefix::stretches;
pub(crate) use channel_step::ChannelStep;
pub(crate) use channels::{Closing, ClosingKind, Funding, ShortChannelId};
pub(crate) use chart::{Adjustment, HashRate};
pub(crate) use dropped_status::DroppedTxStatus;
pub(crate) use gone::Rival;
pub(crate) use proof::merkle_block;
pub(crate) use scripts::{CoinCursor, ScriptUse, Unspent};
pub(crate) use stretches::Stretch;
pub(crate) use transactions::{Outspend, TxStatus, TxView};
pub(crate) use wallet::{WalletAddress, read_wallet};

use crate::snapshot::SnapshotError;
use crate::store::StoreError;

/// Why a question has no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ExploreError {
    /// There is no snapshot to answer from.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// More rows than one answer may have.
    #[error("more than {limit} unspent outputs; ask for the history instead")]
    TooMany {
        /// The limit.
        limit: usize,
    },
}
