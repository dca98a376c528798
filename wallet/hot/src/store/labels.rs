//! Labels (BIP329).

use std::collections::BTreeMap;

use sqlx::{Row, SqliteConnection, sqlite::SqliteRow};
use synod_wallet_core::{
    bitcoin::{ScriptBuf, Txid},
    labels::{Label, LabelKind, normal_reference},
    wallet::ChangeSet,
};

use super::{Batch, Store, StoreError};

/// Where a label is written that is there already.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnExisting {
    Replace,
    Keep,
}

/// Gives new transactions the labels of their PSBTs, where signing has changed the txid.
pub(super) fn inherit_from_drafts(batch: &mut Batch, changes: &ChangeSet) {
    for signed in &changes.tx_graph.txs {
        if signed.is_coinbase() || signed.input.iter().all(|input| input.script_sig.is_empty()) {
            continue;
        }
        let mut unsigned = signed.as_ref().clone();
        for input in &mut unsigned.input {
            input.script_sig = ScriptBuf::new();
        }
        batch
            .add("UPDATE OR IGNORE labels SET reference = ")
            .push_bind(signed.compute_txid().to_string())
            .push(" WHERE kind = 'tx' AND reference = ")
            .push_bind(unsigned.compute_txid().to_string());
    }
}

/// Labels a payment that is being stored. An invalid label does not stop the payment.
pub(super) fn label_payment(batch: &mut Batch, txid: Txid, label: &str) {
    batch
        .add("INSERT OR IGNORE INTO labels (kind, reference, label) VALUES ('tx', ")
        .push_bind(txid.to_string())
        .push(", ")
        .push_bind(label)
        .push(") ON CONFLICT (kind, reference) DO UPDATE SET label = excluded.label");
}

/// Labels a new address, in the transaction that stores it.
pub(super) async fn label_address(
    connection: &mut SqliteConnection,
    address: &str,
    label: &str,
) -> Result<(), StoreError> {
    let upsert = "INSERT INTO labels (kind, reference, label) VALUES ('addr', ?, ?) \
         ON CONFLICT (kind, reference) DO UPDATE SET label = excluded.label";
    sqlx::query(upsert)
        .bind(address)
        .bind(label)
        .execute(&mut *connection)
        .await?;
    Ok(())
}

impl Store {
    /// Sets the label of an address, transaction or coin; an empty text removes it.
    ///
    /// # Errors
    /// When one of them is too long, or SQLite fails.
    pub async fn set_label(&self, reference: &str, label: &str) -> Result<(), StoreError> {
        let kind = LabelKind::of(reference.trim());
        let reference = normal_reference(kind, reference);
        if label.is_empty() {
            for store in self.label_owner(kind).into_iter().chain([self]) {
                store
                    .run(
                        sqlx::query("DELETE FROM labels WHERE kind = ? AND reference = ?")
                            .bind(kind.as_str())
                            .bind(&reference),
                    )
                    .await?;
            }
            return Ok(());
        }
        let label = Label {
            kind,
            reference,
            label: Some(label.to_owned()),
            origin: None,
            spendable: None,
        };
        self.put_labels(&[label], OnExisting::Replace).await
    }

    /// Stores labels, all or none.
    ///
    /// # Errors
    /// As [`Store::set_label`].
    pub(super) async fn put_own_labels(
        &self,
        labels: &[Label],
        known: OnExisting,
    ) -> Result<(), StoreError> {
        let statement = match known {
            OnExisting::Replace => {
                "INSERT INTO labels (kind, reference, label) VALUES (?, ?, ?) \
                 ON CONFLICT (kind, reference) DO UPDATE SET label = excluded.label"
            }
            OnExisting::Keep => {
                "INSERT INTO labels (kind, reference, label) VALUES (?, ?, ?) \
                 ON CONFLICT (kind, reference) DO NOTHING"
            }
        };
        self.write_unversioned(async |connection| {
            for label in labels {
                let Some(text) = &label.label else { continue };
                sqlx::query(statement)
                    .bind(label.kind.as_str())
                    .bind(&label.reference)
                    .bind(text)
                    .execute(&mut *connection)
                    .await?;
            }
            Ok(())
        })
        .await
    }

    /// Returns the label of one address, transaction or coin.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn label(&self, reference: &str) -> Result<Option<String>, StoreError> {
        let kind = LabelKind::of(reference);
        let query = "SELECT label FROM labels WHERE kind = ? AND reference = ?";
        let row = sqlx::query(query).bind(kind.as_str()).bind(reference);
        let store = self.label_owner(kind).unwrap_or(self);
        let row = row.fetch_optional(&mut *store.connection().await?).await?;
        Ok(row.map(|row| row.try_get("label")).transpose()?)
    }

    /// Returns the labels of addresses, transactions and coins by what they name.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn labels(&self) -> Result<BTreeMap<String, String>, StoreError> {
        if let Some(main) = self.label_owner(LabelKind::Addr) {
            self.mirror_labels(main).await?;
        }
        let query = "SELECT reference, label FROM labels WHERE kind IN ('addr', 'tx', 'output') ORDER BY reference";
        let rows = sqlx::query(query)
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter()
            .map(|row| Ok((row.try_get("reference")?, row.try_get("label")?)))
            .collect()
    }

    /// Returns the labels of some addresses, transactions and coins.
    pub(crate) async fn find_labels(
        &self,
        references: &[String],
    ) -> Result<BTreeMap<String, String>, StoreError> {
        let mut found = self.find_own_labels(references).await?;
        // An address may have been labelled on another network since this database was opened.
        if let Some(main) = self.label_owner(LabelKind::Addr) {
            let mut addresses = references.to_vec();
            addresses.retain(|it| LabelKind::of(it) == LabelKind::Addr);
            found.retain(|it, _| LabelKind::of(it) != LabelKind::Addr);
            found.extend(main.find_own_labels(&addresses).await?);
        }
        Ok(found)
    }

    async fn find_own_labels(
        &self,
        references: &[String],
    ) -> Result<BTreeMap<String, String>, StoreError> {
        let query = "SELECT reference, label FROM labels \
             WHERE kind IN ('addr', 'tx', 'output') AND reference IN (SELECT value FROM json_each(?))";
        let rows: Vec<(String, String)> = sqlx::query_as(query)
            .bind(serde_json::json!(references).to_string())
            .fetch_all(&mut *self.connection().await?)
            .await?;
        Ok(rows.into_iter().collect())
    }

    /// Returns the labels of every kind in order, from a kind and reference on.
    pub(crate) async fn labels_from(
        &self,
        (kind, reference): (&str, &str),
        limit: usize,
    ) -> Result<Vec<Label>, StoreError> {
        if let Some(main) = self
            .label_owner(LabelKind::Addr)
            .filter(|_| kind.is_empty())
        {
            self.mirror_labels(main).await?;
        }
        let query = "SELECT * FROM labels WHERE (kind, reference) >= (?, ?) ORDER BY kind, reference LIMIT ?";
        let rows = sqlx::query(query)
            .bind(kind)
            .bind(reference)
            .bind(i64::try_from(limit).unwrap_or(i64::MAX))
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }

    /// Returns the stored labels with the kinds and references of some others.
    pub(crate) async fn labels_like(&self, others: &[Label]) -> Result<Vec<Label>, StoreError> {
        if let Some(main) = self.label_owner(LabelKind::Addr) {
            self.mirror_labels(main).await?;
        }
        let query = "SELECT labels.* FROM json_each(?) CROSS JOIN labels ON kind = value ->> 0 AND reference = value ->> 1";
        let keys = Vec::from_iter(others.iter().map(|it| (it.kind.as_str(), &it.reference)));
        let rows = sqlx::query(query)
            .bind(serde_json::json!(keys).to_string())
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter().map(read).collect()
    }
}

fn read(row: &SqliteRow) -> Result<Label, StoreError> {
    let (table, what) = ("labels", "kind");
    let kind: &str = row.try_get(what)?;
    Ok(Label {
        kind: kind
            .parse()
            .map_err(|()| StoreError::Broken { table, what })?,
        reference: row.try_get("reference")?,
        label: Some(row.try_get("label")?),
        origin: None,
        spendable: None,
    })
}
