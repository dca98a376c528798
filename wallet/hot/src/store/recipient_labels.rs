//! The labels of a payment's recipients.

use synod_wallet_core::{
    bitcoin::{Amount, Txid, hashes::Hash as _},
    payment_text::PaymentText,
};

use super::{
    Store, StoreError,
    row::{hash, signed, txid_list},
};

/// A recipient as it was requested: address, amount in satoshis, label.
pub(crate) type RecipientLabel = (String, u64, Option<String>);

impl Store {
    pub(crate) async fn put_recipient_labels(
        &self,
        payment_id: Txid,
        payees: &[PaymentText],
    ) -> Result<(), StoreError> {
        let replace = "REPLACE INTO recipient_labels (payment_id, position, address, amount_sat, label) VALUES (?, ?, ?, ?, ?)";
        self.write_unversioned(async |connection| {
            for (position, payee) in (0_i64..).zip(payees) {
                let amount_sat = payee.amount.map_or(0, Amount::to_sat);
                sqlx::query(replace)
                    .bind(payment_id.to_byte_array().to_vec())
                    .bind(position)
                    .bind(payee.address.to_string())
                    .bind(signed("recipient_labels", "amount_sat", amount_sat)?)
                    .bind(&payee.label)
                    .execute(&mut *connection)
                    .await?;
            }
            Ok(())
        })
        .await
    }

    /// Returns whether any recipient or payout has a label.
    pub(crate) async fn has_recipient_labels(&self) -> Result<bool, StoreError> {
        let query = "SELECT EXISTS (SELECT 1 FROM recipient_labels) \
            OR EXISTS (SELECT 1 FROM payouts CROSS JOIN requests USING (request) WHERE label IS NOT NULL)";
        Ok(sqlx::query_scalar(query)
            .fetch_one(&mut *self.connection().await?)
            .await?)
    }

    /// Returns some transactions without the plain payments among them: first attempts whose recipients have no labels.
    pub(crate) async fn possibly_named(&self, txids: &[Txid]) -> Result<Vec<Txid>, StoreError> {
        let query = "SELECT unhex(value) FROM json_each(?) WHERE unhex(value) IN (SELECT payment_id FROM recipient_labels) OR ( \
             SELECT min(kind = 'payment' AND id = (SELECT min(id) FROM payments WHERE request = own.request)) \
             FROM payments AS own CROSS JOIN requests USING (request) WHERE txid = unhex(value)) IS NOT 1";
        let query = sqlx::query_scalar(query).bind(txid_list(txids));
        let rows: Vec<Vec<u8>> = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter()
            .map(|txid| hash("payments", "txid", txid))
            .collect()
    }

    /// Returns the recipients of a payment that has labels for them, or of a batch of payouts.
    pub(crate) async fn recipient_labels(
        &self,
        payment_id: Txid,
    ) -> Result<Vec<RecipientLabel>, StoreError> {
        let query = "SELECT address, amount_sat, label FROM recipient_labels WHERE payment_id = ?1 UNION ALL \
             SELECT address, amount_sat, label FROM payouts CROSS JOIN requests USING (request) \
             WHERE batch IN (SELECT id FROM payments WHERE txid = ?1)";
        let query = sqlx::query_as(query).bind(payment_id.to_byte_array().to_vec());
        Ok(query.fetch_all(&mut *self.connection().await?).await?)
    }
}
