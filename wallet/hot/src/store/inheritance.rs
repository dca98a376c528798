//! The records of a further network that earlier versions stored in the main database (ADR 29).

use synod_wallet_core::{
    bitcoin::{Txid, consensus::serialize, hashes::Hash as _},
    labels::Label,
    wallet::Wallet,
};

use super::{
    OnExisting, PaymentRow, PaymentState, Store, StoreError,
    payments::{read, select},
    row::signed,
};

/// What a sync cannot recover.
pub(crate) struct Records {
    /// The payments with a request id. Their fee bumps are recognized by inputs and recipients.
    payments: Vec<PaymentRow>,
    labels: Vec<Label>,
    frozen: Vec<(Vec<u8>, u32)>,
}

impl Records {
    /// Keeps the records of the transactions that a synced wallet has, or has a replacement of.
    pub(crate) fn retain_known(&mut self, wallet: &Wallet) {
        self.payments.retain_mut(|row| {
            if wallet.is_canonical(row.txid) {
                row.state = PaymentState::Broadcast;
                return true;
            }
            row.state = PaymentState::Replaced;
            row.transaction
                .as_ref()
                .is_some_and(|it| !wallet.conflicts(it).is_empty())
        });
        self.labels.retain(|label| {
            let txid = label.reference.split(':').next().unwrap_or_default();
            txid.parse::<Txid>().is_ok_and(|it| wallet.is_canonical(it))
        });
        self.frozen
            .retain(|(txid, _)| Txid::from_slice(txid).is_ok_and(|it| wallet.is_canonical(it)));
    }
}

impl Store {
    /// Returns the records of the main database; `None` in that one, and after [`Self::inherit`].
    pub(crate) async fn records_to_inherit(&self) -> Result<Option<Records>, StoreError> {
        if self.link.is_none() {
            return Ok(None);
        }
        let query = sqlx::query_scalar("SELECT has_inherited FROM wallet");
        let has_inherited: bool = query.fetch_one(&mut *self.connection().await?).await?;
        if has_inherited {
            return Ok(None);
        }
        let labels = self.main().all_labels().await?;
        let mut connection = self.main().connection().await?;
        let query = sqlx::query_as("SELECT txid, vout FROM frozen");
        let frozen: Vec<(Vec<u8>, u32)> = query.fetch_all(&mut *connection).await?;
        let query = select!("WHERE request_id IS NOT NULL ORDER BY id");
        let rows = sqlx::query(query).fetch_all(&mut *connection).await?;
        let payments = rows.iter().map(read).collect::<Result<Vec<_>, _>>()?;
        Ok(Some(Records {
            payments,
            labels,
            frozen,
        }))
    }

    /// Adds the records that this database lacks.
    pub(crate) async fn inherit(&self, records: &Records) -> Result<(), StoreError> {
        self.put_own_labels(&records.labels, OnExisting::Keep)
            .await?;
        let insert = "INSERT OR IGNORE INTO payments (request_id, request, options, state, txid, raw, created_at) \
             VALUES (?, ?, ?, ?, ?, ?, ?)";
        self.write(async |connection| {
            for row in &records.payments {
                let raw: Option<Vec<u8>> = row.transaction.as_ref().map(serialize);
                sqlx::query(insert)
                    .bind(row.request_id.as_deref())
                    .bind(&row.request)
                    .bind(row.options.as_deref())
                    .bind(row.state.as_str())
                    .bind(row.txid.to_byte_array().to_vec())
                    .bind(raw)
                    .bind(signed("payments", "created_at", row.created_at)?)
                    .execute(&mut *connection)
                    .await?;
            }
            for (txid, vout) in &records.frozen {
                sqlx::query("INSERT OR IGNORE INTO frozen (txid, vout) VALUES (?, ?)")
                    .bind(txid)
                    .bind(*vout)
                    .execute(&mut *connection)
                    .await?;
            }
            sqlx::query("UPDATE wallet SET has_inherited = 1")
                .execute(connection)
                .await?;
            Ok(())
        })
        .await?;
        Ok(())
    }
}
