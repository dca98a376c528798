//! The order in which the wallet learned of its transactions and drafts.

use std::collections::{HashMap, HashSet};

use sqlx::{Row, SqliteConnection, sqlite::SqliteRow};
use synod_wallet_core::{
    bitcoin::{
        Transaction, Txid,
        consensus::{deserialize, serialize},
        hashes::Hash,
    },
    wallet::ChangeSet,
};

use super::{
    Store, StoreError,
    change_set::insert_all,
    row::{hash, txid_list},
};

const TABLE: &str = "payment_list";

/// An entry of the list of payments.
#[derive(Debug, Clone)]
pub(crate) struct Listed {
    /// Greater for later entries.
    pub(crate) position: i64,
    pub(crate) txid: Txid,
    /// The unsigned transaction, if the payment began as a PSBT.
    pub(crate) draft: Option<Transaction>,
}

impl Store {
    /// Returns up to `limit` entries from a position downwards.
    pub(crate) async fn payment_list(
        &self,
        from: i64,
        limit: u32,
    ) -> Result<Vec<Listed>, StoreError> {
        let query = "SELECT position, txid, draft FROM payment_list WHERE position <= ? ORDER BY position DESC LIMIT ?";
        let rows = sqlx::query(query)
            .bind(from)
            .bind(limit)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    /// Returns the entries of some transactions.
    pub(crate) async fn find_all_listed(&self, txids: &[Txid]) -> Result<Vec<Listed>, StoreError> {
        let query = "SELECT position, txid, draft FROM payment_list WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
        let rows = sqlx::query(query)
            .bind(txid_list(txids))
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    pub(crate) async fn find_listed(&self, txid: Txid) -> Result<Option<Listed>, StoreError> {
        let query = "SELECT position, txid, draft FROM payment_list WHERE txid = ?";
        let row = sqlx::query(query).bind(txid.to_byte_array().to_vec());
        let row = row.fetch_optional(&mut *self.connection().await?).await?;
        row.as_ref().map(read).transpose()
    }
}

/// Appends the new transactions of a change set other than `listed`, in the order of their blocks.
pub(super) async fn append_changes(
    connection: &mut SqliteConnection,
    changes: &ChangeSet,
    listed: &[Txid],
) -> Result<(), StoreError> {
    super::labels::inherit_from_drafts(connection, changes).await?;
    let anchors = changes.tx_graph.anchors.iter();
    let heights: HashMap<Txid, u32> = anchors
        .map(|(at, txid)| (*txid, at.block_id.height))
        .collect();
    let txids = changes.tx_graph.txs.iter().map(|it| it.compute_txid());
    let listed: HashSet<&Txid> = listed.iter().collect();
    let mut txids: Vec<Txid> = txids.filter(|txid| !listed.contains(txid)).collect();
    txids.sort_by_key(|txid| heights.get(txid).copied().unwrap_or(u32::MAX));
    append_all(connection, &txids).await
}

/// Appends the transactions that are not listed.
pub(super) async fn append_all(
    connection: &mut SqliteConnection,
    txids: &[Txid],
) -> Result<(), StoreError> {
    let statement = (
        "INSERT INTO payment_list (txid) ",
        " ON CONFLICT (txid) DO NOTHING",
    );
    insert_all(connection, statement, txids, |row, txid| {
        row.push_bind(txid.as_byte_array().as_slice());
    })
    .await
}

/// Appends an entry, unless it is listed.
pub(super) async fn append(
    connection: &mut SqliteConnection,
    txid: Txid,
    draft: Option<&Transaction>,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO payment_list (txid, draft) VALUES (?, ?) ON CONFLICT (txid) DO NOTHING",
    )
    .bind(txid.to_byte_array().to_vec())
    .bind(draft.map(serialize))
    .execute(connection)
    .await?;
    Ok(())
}

fn read(row: &SqliteRow) -> Result<Listed, StoreError> {
    let draft: Option<&[u8]> = row.try_get("draft")?;
    let broken = |_| StoreError::Broken {
        table: TABLE,
        what: "draft",
    };
    Ok(Listed {
        position: row.try_get("position")?,
        txid: hash(TABLE, "txid", row.try_get("txid")?)?,
        draft: draft.map(deserialize).transpose().map_err(broken)?,
    })
}
