//! All SQL of the explorer's index, through sqlx, for SQLite or PostgreSQL.
//!
//! One connection writes; a pool of read-only connections reads, each request in one read
//! transaction, so that it sees one state of the index from its first to its last statement.

mod addresses;
mod arrivals;
mod audits;
mod block_totals;
mod bulk;
mod caches;
mod connection_string;
mod disconnect;
mod fee_rates;
mod finality;
mod find;
mod first_rows;
mod hash_prefix;
mod header_proof;
mod issuance;
mod kv_apply;
mod kv_read;
mod kv_rows;
mod lanes;
mod left_transactions;
mod legacy_tables;
mod lost_terms;
mod mempool_history;
mod open;
mod pool_start;
mod postgres;
mod query;
mod read_accounts;
mod read_balances;
mod read_blocks;
mod read_by_prefix;
mod read_chart;
mod read_coins;
mod read_listed;
mod read_miners;
mod read_reorgs;
mod read_script_positions;
mod read_scripts;
mod read_statement;
mod read_taproot_coins;
mod read_transactions;
mod read_wallet;
mod recent;
mod records;
mod references;
mod segments;
mod stake_misses;
mod stake_outputs;
mod stake_read;
mod stake_write;
mod stale_inputs;
mod transaction;
mod value;
mod webhook_messages;
mod webhook_payments;
mod webhooks;
mod write;
mod writer;

pub(crate) use block_totals::BlockSums;
pub(crate) use disconnect::Fork;
pub(crate) use fee_rates::FeeRates;
pub(crate) use hash_prefix::HashPrefix;
pub(crate) use issuance::ISSUANCE;
pub(crate) use kv_apply::BlockPayload;
pub(crate) use kv_read::{KeyRange, VersionRow};
pub(crate) use kv_rows::Grant;
pub(crate) use left_transactions::LeftTransaction;
pub(crate) use legacy_tables::SeenBlock;
pub(crate) use lost_terms::TermKind;
pub use mempool_history::{MempoolPoint, MempoolSample};
pub(crate) use open::Reader;
pub use open::{IndexLocation, Store};
pub use read_blocks::{BlockRecord, Tip};
pub(crate) use read_chart::RewardSums;
pub use read_coins::Spender;
pub use read_miners::MinerShare;
pub use read_reorgs::{Dropped, ReorgRecord, StaleRef};
pub(crate) use read_script_positions::PartRef;
pub use read_scripts::{HistoryRow, ScriptStats, UnspentRow};
pub use read_taproot_coins::{TaprootOutput, UnspentCursor};
pub(crate) use read_transactions::StoredTransaction;
pub(crate) use recent::UnspentOutput;
pub use records::NamedRef;
pub(crate) use references::ReferenceRow;
pub use webhook_payments::{PaymentState, TrackedPayment};
pub use webhooks::{Cursor, ScanResult, Subscription, Webhook, WebhookFormat};
pub(crate) use write::SpentOutput;
pub(crate) use writer::{BlockEnd, WriteTx};
pub use writer::{Role, Writer};

use synod_primitives::Block;
use synod_primitives::encode::write_count;

/// Why the index could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The database failed.
    #[error("index database: {}", cause(.0))]
    Sql(#[from] sqlx::Error),
    /// The connection string cannot be parsed.
    #[error("invalid database connection string: {0}")]
    ConnectionString(String),
    /// No host accepted a connection.
    #[error("cannot connect to PostgreSQL at {causes}")]
    Connect {
        /// Each host with its cause.
        causes: String,
        /// Whether all refused the login, lack the database or are unsuitable poolers, which waiting does not change.
        is_refused: bool,
    },
    /// A read has waited too long for a connection, or for its turn among the long reads; or the writer for a long read.
    #[error("too many concurrent reads of the index")]
    Busy,
    /// The explorer is shutting down.
    #[error("the index database is closed")]
    Closed,
    /// A newer program made the tables.
    #[error(
        "the index database has schema {found}, this build supports schemas up to {known}: use the \
         newer release that created it"
    )]
    NewerSchema {
        /// The schema of the database.
        found: i64,
        /// The newest schema that this build supports.
        known: i64,
    },
    /// A reader, which does not migrate, found the tables of an earlier release.
    #[error(
        "the index database has schema {found}, this build reads schema {known}: start the explorer once to migrate it"
    )]
    OlderSchema {
        /// The schema of the database.
        found: i64,
        /// The newest schema that this build supports.
        known: i64,
    },
    /// A reader found no tables in this database.
    #[error("the database {0} has no index; name the one that the explorer uses")]
    NoIndex(String),
    /// A statement's value could not be encoded.
    #[error("index database: {0}")]
    Encode(Box<dyn std::error::Error + Send + Sync>),
    /// The schema could not be brought up to date.
    #[error(transparent)]
    Schema(#[from] synod_schema::SchemaError),
    /// A row does not hold what it must.
    #[error("index database: bad row in {table} at {key}: {column}")]
    BadRow {
        /// The table.
        table: &'static str,
        /// The column.
        column: &'static str,
        /// The row's key, as text.
        key: String,
    },
    /// An input spends an output that the index does not know as unspent.
    #[error("output {0} is missing from the index; restart with --reindex")]
    MissingCoin(synod_primitives::OutPoint),
    /// An input spends an output that an indexed block has spent already.
    #[error(
        "a block from height {height} on spends an output that is already spent in the index; restart with --reindex"
    )]
    DoubleSpend {
        /// The first height of the blocks that were being added.
        height: u32,
    },
}

impl From<TxNumber> for value::Value<'_> {
    fn from(number: TxNumber) -> Self {
        number.0.into()
    }
}

impl StoreError {
    /// Returns whether no connection was to be had, so that asking again may help.
    pub fn is_busy(&self) -> bool {
        matches!(
            self,
            Self::Busy
                | Self::Closed
                | Self::Sql(sqlx::Error::PoolTimedOut | sqlx::Error::PoolClosed)
        )
    }

    /// Says that a column of a row does not hold what it must.
    #[expect(clippy::needless_pass_by_value, reason = "callers pass temporaries")]
    pub fn bad_row(table: &'static str, column: &'static str, key: impl ToString) -> Self {
        let key = key.to_string();
        Self::BadRow { table, column, key }
    }
}

/// Returns the message of the database or the operating system, without sqlx's additions.
fn cause(error: &sqlx::Error) -> String {
    match error {
        sqlx::Error::Database(error) => error.message().to_owned(),
        sqlx::Error::Io(error) => error.to_string(),
        other => other.to_string(),
    }
}

/// Puts a block together from its header and its transactions' bytes.
fn block_of(header: Vec<u8>, transactions: &[Vec<u8>]) -> Option<Block> {
    let mut bytes = header;
    write_count(&mut bytes, transactions.len());
    for raw in transactions {
        bytes.extend_from_slice(raw);
    }
    Block::decode(&bytes.into()).ok()
}

/// The place of a transaction in the active chain: its block's height and its position there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TxNumber(i64);

/// Bits for the position in a block; a block of 4,000,000 weight units holds fewer than 2^15.
const POSITION_BITS: u32 = 20;

impl TxNumber {
    /// Names the transaction at `position` of the block at `height`.
    pub const fn new(height: u32, position: u32) -> Self {
        Self(((height as i64) << POSITION_BITS) | position as i64)
    }

    /// Takes the number as a column holds it.
    pub const fn from_column(number: i64) -> Self {
        Self(number)
    }

    /// Returns the number as a column holds it.
    pub const fn column(self) -> i64 {
        self.0
    }

    /// The next number: of the transaction after this one, if the block has more.
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// The block's height.
    pub fn height(self) -> u32 {
        u32::try_from(self.0 >> POSITION_BITS).unwrap_or(u32::MAX)
    }

    /// The position in the block.
    pub fn position(self) -> u32 {
        u32::try_from(self.0 & ((1 << POSITION_BITS) - 1)).unwrap_or(u32::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tx_number_round_trips_height_and_position() {
        for (height, position) in [(0, 0), (0, (1 << 20) - 1), (u32::MAX, 7)] {
            let number = TxNumber::new(height, position);
            assert_eq!((number.height(), number.position()), (height, position));
        }
        assert!(TxNumber::new(1, 0) > TxNumber::new(0, (1 << 20) - 1));
    }
}
