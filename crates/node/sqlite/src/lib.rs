//! The node's database: SQLite, through sqlx. All of the node's SQL is in this crate.
//!
//! May depend on primitives and the storage interface, and must never know block or consensus
//! rules. It stores what the node core gives it and detects corruption when reading.
//!
//! - [`SqliteStorage`] implements the node core's storage trait.
//! - One [`Writer`] commits a [`Batch`](synod_storage::Batch) per transaction. [`Reader`]s and the
//!   synchronous [`CoinReader`] never wait for it; [`Maintenance`] runs checks and
//!   backups concurrently.
//! - Every row has a checksum over its key and columns. Missing rows are detected too: by
//!   contiguous ids and heights, by a block's status, and by tallies of coin and transaction keys.
//! - SQLite does not notice a truncated write-ahead log, so a second file records the last
//!   acknowledged commit, and [`Store::open`] rejects a database that is behind it.
//!
//! Files in the data directory: `node.sqlite` with `-wal` and `-shm`, `tip.mark` and `lock`, a
//! subdirectory during a rebuild or compaction, and `replaced` with what repairs have set aside.

mod blocks;
mod chain;
mod changes;
mod checksum;
mod coin_reader;
mod coins;
mod compaction;
mod connection;
mod damage;
mod directory;
mod error;
mod header_reader;
mod header_row;
mod headers;
mod identity;
mod keyed;
mod lookups;
mod maintenance;
mod mark;
mod meta;
mod network;
mod open;
mod options;
mod read_only;
mod reader;
mod rebuild;
mod recent_transactions;
mod replaced;
mod row;
mod state;
mod statement;
mod storage;
mod sync_stats;
mod tally;
mod undo;
mod unfinished;
mod verify;
mod verify_report;
mod writer;

pub use blocks::{ActiveBlock, MAX_BLOCK_SIZE};
pub use changes::{StoreChanges, TransactionLocation, TransactionsFlush};
pub use coin_reader::CoinReader;
pub use compaction::CompactError;
pub use damage::Damage;
pub use directory::{DATABASE_FILE, STORE_FILES, was_closed};
pub use error::{OpenError, StoreError};
pub use identity::Identity;
pub use maintenance::{CheckpointReport, Maintenance, SizeReport};
pub use mark::NewerMark;
pub use meta::MAX_RECORD_SIZE;
pub use network::{SPEC_RECORD, StoredNetwork, stored_network};
pub use open::Store;
pub use options::Options;
pub use read_only::ReadOnlyStore;
pub use reader::{ActiveHeaders, DatabaseStatus, IndexProgress, Reader};
pub use rebuild::{
    REINDEX_DIRECTORY, SNAPSHOT_DIRECTORY, Salvage, backup, has_database, install_rebuilt,
};
pub use replaced::keep_replaced;
pub use storage::SqliteStorage;
pub use sync_stats::SyncStats;
pub use verify_report::{MAX_LISTED_FAULTS, VerifyLevel, VerifyReport};
pub use writer::Writer;
