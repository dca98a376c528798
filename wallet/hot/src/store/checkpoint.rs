//! The checkpoint of the settled history. Triggers discard it when a write changes that history.

use std::{
    collections::{BTreeSet, btree_map::Entry},
    sync::Arc,
};

use futures_util::TryStreamExt as _;
use sqlx::{Connection as _, Row as _, SqliteConnection};
use synod_wallet_core::{
    bitcoin::{ScriptBuf, Txid, hashes::Hash as _},
    descriptors::Descriptors,
    wallet::{ChangeSet, Checkpoint, CheckpointStep, SettledCoins},
};

use super::{
    Store, StoreError,
    change_set::{self, decode_transaction, insert_all},
    row::hash,
};

impl Store {
    /// Loads the checkpoint and what it does not include; `None` if there is none.
    pub(crate) async fn load_recent(
        &self,
        descriptors: &Descriptors,
    ) -> Result<Option<(ChangeSet, Checkpoint)>, StoreError> {
        let mut connection = self.connection().await?;
        let mut snapshot = connection.begin().await?;
        let loaded = match load(&mut snapshot).await? {
            Some(checkpoint) => {
                change_set::load_rows(&mut snapshot, descriptors, &change_set::UNSETTLED)
                    .await?
                    .zip(Some(checkpoint))
            }
            None => None,
        };
        snapshot.commit().await?;
        Ok(loaded)
    }

    /// Returns the transactions that the checkpoint does not include.
    pub(crate) async fn unsettled(&self) -> Result<BTreeSet<Txid>, StoreError> {
        let txids: Vec<Vec<u8>> = sqlx::query_scalar("SELECT txid FROM unsettled")
            .fetch_all(&mut *self.connection().await?)
            .await?;
        txids
            .iter()
            .map(|txid| hash("unsettled", "txid", txid))
            .collect()
    }

    /// Advances the checkpoint, unless the database has changed since the step was derived from `revision`.
    pub(crate) async fn advance_checkpoint(
        &self,
        step: &CheckpointStep,
        revision: i64,
    ) -> Result<i64, StoreError> {
        self.write(async |connection| {
            let advanced = sqlx::query(
                "INSERT INTO checkpoint SELECT 1, ? FROM wallet WHERE revision = ? \
                 ON CONFLICT (id) DO UPDATE SET height = excluded.height",
            );
            let advanced = advanced
                .bind(step.added.height)
                .bind(revision)
                .execute(&mut *connection)
                .await?;
            if advanced.rows_affected() > 0 {
                save(connection, step).await?;
                super::summaries::save(connection, step).await?;
            }
            Ok(())
        })
        .await
    }

    pub(crate) async fn discard_checkpoint(&self) -> Result<(), StoreError> {
        self.run(sqlx::query("DELETE FROM checkpoint")).await?;
        Ok(())
    }
}

async fn load(connection: &mut SqliteConnection) -> Result<Option<Checkpoint>, StoreError> {
    let height = sqlx::query_scalar("SELECT height FROM checkpoint");
    let Some(height) = height.fetch_optional(&mut *connection).await? else {
        return Ok(None);
    };
    let scripts: Vec<Vec<u8>> = sqlx::query_scalar("SELECT script FROM checkpoint_scripts")
        .fetch_all(&mut *connection)
        .await?;
    let mut checkpoint = Checkpoint::default();
    checkpoint.height = height;
    checkpoint.scripts = scripts.into_iter().map(ScriptBuf::from_bytes).collect();
    let spent: Vec<(u32, u32)> = sqlx::query_as("SELECT number, spent_at FROM checkpoint_change")
        .fetch_all(&mut *connection)
        .await?;
    checkpoint.spent_change = spent.into_iter().collect();
    // Only the first coin of a transaction comes with its bytes.
    let query = "SELECT txid, vout, height, spends_own_coins, \
         CASE WHEN vout = (SELECT min(vout) FROM checkpoint_coins WHERE txid = coin.txid) \
         THEN (SELECT raw FROM transactions WHERE txid = coin.txid) END AS raw \
         FROM checkpoint_coins AS coin ORDER BY txid, vout";
    let mut rows = sqlx::query(query).fetch(connection);
    while let Some(row) = rows.try_next().await? {
        let txid = hash("checkpoint_coins", "txid", row.try_get("txid")?)?;
        let coins = match checkpoint.coins.entry(txid) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(SettledCoins {
                transaction: Arc::new(decode_transaction(txid, row.try_get("raw")?)?),
                height: row.try_get("height")?,
                spends_own_coins: row.try_get("spends_own_coins")?,
                vouts: Vec::new(),
            }),
        };
        coins.vouts.push(row.try_get("vout")?);
    }
    Ok(Some(checkpoint))
}

async fn save(connection: &mut SqliteConnection, step: &CheckpointStep) -> Result<(), StoreError> {
    let settled = Vec::from_iter(step.settled.iter().copied());
    let statement = ("DELETE FROM unsettled WHERE txid IN (", ")");
    insert_all(connection, statement, &settled, |row, txid| {
        row.push_bind(txid.as_byte_array().as_slice());
    })
    .await?;
    let statement = (
        "DELETE FROM checkpoint_coins WHERE (txid, vout) IN (SELECT * FROM (",
        "))",
    );
    insert_all(connection, statement, &step.spent, |row, coin| {
        row.push_bind(coin.txid.as_byte_array().as_slice())
            .push_bind(coin.vout);
    })
    .await?;
    let mut added = Vec::new();
    for (txid, coins) in &step.added.coins {
        added.extend(
            coins
                .vouts
                .iter()
                .map(|vout| (*txid, *vout, coins.height, coins.spends_own_coins)),
        );
    }
    let statement = (
        "INSERT INTO checkpoint_coins (txid, vout, height, spends_own_coins) ",
        "",
    );
    insert_all(
        connection,
        statement,
        &added,
        |row, (txid, vout, height, spends_own_coins)| {
            row.push_bind(txid.as_byte_array().as_slice())
                .push_bind(*vout)
                .push_bind(*height)
                .push_bind(*spends_own_coins);
        },
    )
    .await?;
    let spent = Vec::from_iter(step.added.spent_change.clone());
    let statement = (
        "INSERT OR IGNORE INTO checkpoint_change (number, spent_at) ",
        "",
    );
    insert_all(connection, statement, &spent, |row, (number, height)| {
        row.push_bind(*number).push_bind(*height);
    })
    .await?;
    let scripts = Vec::from_iter(step.added.scripts.iter().cloned());
    let statement = ("INSERT OR IGNORE INTO checkpoint_scripts (script) ", "");
    insert_all(connection, statement, &scripts, |row, script| {
        row.push_bind(script.as_bytes());
    })
    .await
}
