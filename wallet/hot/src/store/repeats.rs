//! The candidates for what pays the same as a payee file.

use serde_json::json;
use synod_wallet_core::bitcoin::{Script, Txid};

use super::{PaymentRow, Store, StoreError, payments::select, row::hash};
use crate::request::Payee;

impl Store {
    /// Returns the attempts of the payments that name an address, newest first.
    pub(crate) async fn payments_naming(
        &self,
        address: &str,
    ) -> Result<Vec<PaymentRow>, StoreError> {
        let query = sqlx::query(select!(
            "WHERE kind = 'payment' AND instr(details, ?) ORDER BY id DESC"
        ));
        self.fetch_payments(query.bind(address.to_owned())).await
    }

    /// Returns the ids of the payouts with the address and amount of one of some payees, newest first.
    pub(crate) async fn payouts_to(&self, payees: &[Payee]) -> Result<Vec<i64>, StoreError> {
        let query = "SELECT id FROM payouts WHERE (address, amount_sat) IN (SELECT value ->> 0, value ->> 1 FROM json_each(?)) ORDER BY id DESC";
        let query = sqlx::query_scalar(query).bind(json!(payees).to_string());
        Ok(query.fetch_all(&mut *self.connection().await?).await?)
    }

    /// Returns the spends of other copies that may pay one of some scripts, also the dismissed ones, newest first.
    pub(crate) async fn foreign_spends_paying(
        &self,
        scripts: &[&Script],
    ) -> Result<Vec<Txid>, StoreError> {
        if self.count_unexplained().await? == 0 {
            return Ok(Vec::new());
        }
        self.index_scripts().await?;
        let query = "SELECT txid FROM payment_list CROSS JOIN unexplained_spends USING (txid) WHERE position IN \
             (SELECT position FROM paid_scripts WHERE script IN (SELECT unhex(value) FROM json_each(?))) ORDER BY position DESC";
        let scripts = Vec::from_iter(scripts.iter().map(|it| it.to_hex_string()));
        let query = sqlx::query_scalar(query).bind(json!(scripts).to_string());
        let rows: Vec<Vec<u8>> = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter()
            .map(|txid| hash("payment_list", "txid", txid))
            .collect()
    }
}
