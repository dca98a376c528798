//! The `chain_state` table: a single row with tips and counters, updated by every transaction.

use sqlx::{Connection as _, SqliteConnection};
use synod_primitives::{BlockHash, Height, sha256};

use crate::checksum::row_sum;
use crate::error::StoreError;
use crate::mark::Mark;
use crate::row::{Columns, values};

const TABLE: &str = "chain_state";
const SELECT: &str = "SELECT commits, history, headers, tip_height, tip_hash, coins_tip, \
    transactions_tip, pruned_below, meta_digest, checksum FROM chain_state WHERE id = 0";

/// The row of `chain_state`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct ChainState {
    /// The number of commits since the database was created.
    pub(crate) commits: u64,
    /// A digest over all of them.
    pub(crate) history: [u8; 32],
    /// The number of headers.
    pub(crate) headers: u64,
    /// The active tip.
    pub(crate) tip: Option<(Height, BlockHash)>,
    /// The block that the coins table is up to date with.
    pub(crate) coins_tip: Option<BlockHash>,
    /// The block that the transaction index is up to date with.
    pub(crate) transactions_tip: Option<BlockHash>,
    /// Blocks below this height may have been removed.
    pub(crate) pruned_below: Height,
    /// Covers the names and checksums of the meta records.
    pub(crate) meta_digest: i64,
}

fn missing() -> StoreError {
    StoreError::corrupt(TABLE, 0, "the row is missing")
}

impl ChainState {
    /// Counts a commit and hashes its tip into the history digest.
    pub(crate) fn advance(&mut self) {
        self.commits += 1;
        let (height, hash) = self.tip.unwrap_or_default();
        let mut covered = Vec::with_capacity(76);
        covered.extend_from_slice(&self.history);
        covered.extend_from_slice(&self.commits.to_le_bytes());
        covered.extend_from_slice(&height.0.to_le_bytes());
        covered.extend_from_slice(hash.as_bytes());
        self.history = sha256(&covered);
    }

    /// Returns the mark of this commit.
    pub(crate) fn mark(&self) -> Mark {
        Mark {
            commits: self.commits,
            history: self.history,
            height: self.tip.map_or(0, |(height, _)| height.0),
        }
    }

    fn checksum(&self) -> i64 {
        let (height, hash) = self.tip.unwrap_or_default();
        row_sum(&[
            &self.commits.to_le_bytes(),
            &self.history,
            &self.headers.to_le_bytes(),
            &[u8::from(self.tip.is_some())],
            &height.0.to_le_bytes(),
            hash.as_bytes(),
            hash_or_empty(self.coins_tip.as_ref()),
            hash_or_empty(self.transactions_tip.as_ref()),
            &self.pruned_below.0.to_le_bytes(),
            &self.meta_digest.to_le_bytes(),
        ])
    }

    /// Continues commit numbers above `last`, a commit of the database that this one replaces, so
    /// that an older copy is detected by its smaller number.
    pub(crate) async fn count_above(
        connection: &mut SqliteConnection,
        last: u64,
    ) -> Result<Self, StoreError> {
        let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
        let mut state = Self::load(&mut transaction).await?;
        if state.commits <= last {
            state.commits = last;
            state.advance();
            state.store(&mut transaction).await?;
        }
        transaction.commit().await?;
        Ok(state)
    }

    /// Reads the row.
    pub(crate) async fn load(connection: &mut SqliteConnection) -> Result<Self, StoreError> {
        let row = sqlx::query(SELECT).fetch_optional(connection).await?;
        Self::decode(Columns::new(&row.ok_or_else(missing)?, TABLE))
    }

    /// Like [`Self::load`], on a blocking connection.
    pub(crate) fn load_blocking(connection: &rusqlite::Connection) -> Result<Self, StoreError> {
        let mut statement = connection.prepare_cached(SELECT)?;
        let mut rows = statement.query([])?;
        let values = values(rows.next()?.ok_or_else(missing)?)?;
        Self::decode(Columns::from_values(&values, TABLE))
    }

    fn decode(row: Columns<'_>) -> Result<Self, StoreError> {
        let height = row.unsigned_or_null::<u32>(3)?.map(Height);
        let hash = row.array_or_null(4)?.map(BlockHash::from_bytes);
        let state = Self {
            commits: row.unsigned(0)?,
            history: row.array(1)?,
            headers: row.unsigned(2)?,
            tip: height.zip(hash),
            coins_tip: row.array_or_null(5)?.map(BlockHash::from_bytes),
            transactions_tip: row.array_or_null(6)?.map(BlockHash::from_bytes),
            pruned_below: Height(row.unsigned(7)?),
            meta_digest: row.int(8)?,
        };
        if state.checksum() != row.int(9)? {
            return Err(StoreError::corrupt(TABLE, 0, "checksum differs"));
        }
        Ok(state)
    }

    /// Writes the row of a new database.
    ///
    /// # Errors
    /// There is a row already.
    pub(crate) async fn create(&self, connection: &mut SqliteConnection) -> Result<(), StoreError> {
        self.write(
            connection,
            "INSERT INTO chain_state (commits, history, headers, tip_height, tip_hash, \
             coins_tip, transactions_tip, pruned_below, meta_digest, checksum, id) \
             VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0)",
        )
        .await
    }

    /// Writes the row.
    pub(crate) async fn store(&self, connection: &mut SqliteConnection) -> Result<(), StoreError> {
        self.write(
            connection,
            "UPDATE chain_state SET commits = ?, history = ?, headers = ?, tip_height = ?, \
             tip_hash = ?, coins_tip = ?, transactions_tip = ?, pruned_below = ?, \
             meta_digest = ?, checksum = ? WHERE id = 0",
        )
        .await
    }

    async fn write(
        &self,
        connection: &mut SqliteConnection,
        statement: &'static str,
    ) -> Result<(), StoreError> {
        let written = sqlx::query(statement)
            .bind(self.commits.cast_signed())
            .bind(self.history.to_vec())
            .bind(self.headers.cast_signed())
            .bind(self.tip.map(|(height, _)| i64::from(height.0)))
            .bind(self.tip.map(|(_, hash)| hash.to_bytes().to_vec()))
            .bind(self.coins_tip.map(|hash| hash.to_bytes().to_vec()))
            .bind(self.transactions_tip.map(|hash| hash.to_bytes().to_vec()))
            .bind(i64::from(self.pruned_below.0))
            .bind(self.meta_digest)
            .bind(self.checksum())
            .execute(connection)
            .await?;
        match written.rows_affected() {
            1 => Ok(()),
            _ => Err(StoreError::corrupt(TABLE, 0, "the row is missing")),
        }
    }
}

fn hash_or_empty(hash: Option<&BlockHash>) -> &[u8] {
    hash.map_or(&[], |hash| hash.as_bytes())
}
