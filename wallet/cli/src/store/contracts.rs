//! Transactions that take coins out of contracts, by the id of the request that they are for.

use sqlx::Row;
use synod_wallet_core::{
    bitcoin::Psbt,
    contract::hide_secrets,
    psbt::{decode, encode_binary},
};

use super::{
    Store, StoreError,
    row::{signed, unsigned},
};

const TABLE: &str = "contract_spends";

/// A transaction that takes coins out of a contract, as it was before anybody signed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredSpend {
    /// What was asked for, as text that is compared when the id comes again.
    pub request: String,
    /// The name of the branch.
    pub branch: String,
    /// The transaction; secrets are not stored.
    pub psbt: Psbt,
    /// How many coins stay in the contract.
    pub coins_left: u32,
}

impl Store {
    /// Stores a transaction under an id, unless there is one. Returns whether it was stored.
    ///
    /// # Errors
    /// When SQLite fails; nothing is stored then.
    pub async fn insert_spend(
        &self,
        request_id: &str,
        spend: &StoredSpend,
        now: u64,
    ) -> Result<bool, StoreError> {
        let mut psbt = spend.psbt.clone();
        hide_secrets(&mut psbt);
        let now = signed(TABLE, "created_at", now)?;
        let insert = "INSERT INTO contract_spends (request_id, request, branch, psbt, coins_left, created_at) \
             VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (request_id) DO NOTHING";
        self.write_unnoticed(async |connection| {
            let done = sqlx::query(insert)
                .bind(request_id)
                .bind(&spend.request)
                .bind(&spend.branch)
                .bind(encode_binary(&psbt))
                .bind(spend.coins_left)
                .bind(now)
                .execute(connection)
                .await?;
            Ok(done.rows_affected() == 1)
        })
        .await
    }

    /// Finds a transaction by the id of its request.
    ///
    /// # Errors
    /// When the row is broken or SQLite fails.
    pub async fn find_spend(&self, request_id: &str) -> Result<Option<StoredSpend>, StoreError> {
        let query =
            "SELECT request, branch, psbt, coins_left FROM contract_spends WHERE request_id = ?";
        let row = sqlx::query(query).bind(request_id);
        let Some(row) = row.fetch_optional(&self.pool).await? else {
            return Ok(None);
        };
        let psbt = decode(row.try_get("psbt")?);
        Ok(Some(StoredSpend {
            request: row.try_get("request")?,
            branch: row.try_get("branch")?,
            psbt: psbt.map_err(|_| StoreError::Broken {
                table: TABLE,
                what: "psbt",
            })?,
            coins_left: unsigned(TABLE, "coins_left", row.try_get("coins_left")?)?,
        }))
    }

    /// Forgets the transaction of a request.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn delete_spend(&self, request_id: &str) -> Result<(), StoreError> {
        self.write_unnoticed(async |connection| {
            let delete = sqlx::query("DELETE FROM contract_spends WHERE request_id = ?");
            delete.bind(request_id).execute(connection).await?;
            Ok(())
        })
        .await
    }
}
