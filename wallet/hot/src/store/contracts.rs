//! Contract spends by request id and by txid, and sweeps by request id.

use sqlx::Row;
use synod_wallet_core::{
    bitcoin::{Psbt, Txid, hashes::Hash},
    contract::{Contract, ContractFile, hide_secrets},
    psbt::{decode, encode_binary},
};

use super::{Batch, Store, StoreError, requests, row::unsigned};
use crate::request::Request;

const TABLE: &str = "contract_spends";

/// How many of the latest contract spends can be fee-bumped by their txid.
const MAX_CONTRACT_TRANSACTIONS: u32 = 10_000;

/// A transaction that spends coins outside the wallet: an unsigned contract spend, or a signed sweep.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredSpend {
    /// The name of the branch. That of a sweep is empty, unless its scan was incomplete.
    pub branch: String,
    /// The transaction; secrets are not stored.
    pub psbt: Psbt,
    /// How many coins stay in the contract, or with the swept keys.
    pub coins_left: u32,
}

impl Store {
    /// Stores a request with its transaction, unless it has one. Returns whether it was stored.
    pub(crate) async fn insert_spend(
        &self,
        request: &Request,
        spend: &StoredSpend,
    ) -> Result<bool, StoreError> {
        let (mut psbt, mut batch) = (spend.psbt.clone(), Batch::default());
        hide_secrets(&mut psbt);
        requests::put(&mut batch, None, request, self.now(|it| it.network));
        batch
            .add("INSERT INTO contract_spends (request, branch, psbt, coins_left) SELECT last_insert_rowid(), ")
            .separated(", ")
            .push_bind(&spend.branch)
            .push_bind(encode_binary(&psbt))
            .push_bind(spend.coins_left);
        self.write_unversioned(async |connection| {
            let is_new = requests::find(connection, request).await?.is_none();
            if is_new {
                batch.run(connection).await?;
            }
            Ok(is_new)
        })
        .await
    }

    /// Finds the transaction of a stored request.
    pub(crate) async fn find_spend(
        &self,
        request: &Request,
    ) -> Result<Option<StoredSpend>, StoreError> {
        let row =
            sqlx::query("SELECT * FROM contract_spends WHERE request = ?").bind(request.number);
        let Some(row) = row.fetch_optional(&mut *self.connection().await?).await? else {
            return Ok(None);
        };
        let psbt = decode(row.try_get("psbt")?);
        Ok(Some(StoredSpend {
            branch: row.try_get("branch")?,
            psbt: psbt.map_err(|_| StoreError::Broken {
                table: TABLE,
                what: "psbt",
            })?,
            coins_left: unsigned(TABLE, "coins_left", row.try_get("coins_left")?)?,
        }))
    }

    /// Records which branch of which contract a transaction spends.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn insert_contract_transaction(
        &self,
        txid: Txid,
        contract: &Contract,
        branch: &str,
    ) -> Result<(), StoreError> {
        let file = ContractFile {
            contract: contract.clone(),
            template: None,
        };
        let file = file.to_json().to_string();
        let insert = "INSERT OR REPLACE INTO contract_transactions (txid, contract, branch) VALUES (?, ?, ?)";
        let prune = "DELETE FROM contract_transactions WHERE id <= (SELECT max(id) FROM contract_transactions) - ?";
        self.write_unversioned(async |connection| {
            sqlx::query(insert)
                .bind(txid.to_byte_array().to_vec())
                .bind(&file)
                .bind(branch)
                .execute(&mut *connection)
                .await?;
            let prune = sqlx::query(prune).bind(MAX_CONTRACT_TRANSACTIONS);
            prune.execute(connection).await?;
            Ok(())
        })
        .await
    }

    /// Finds the contract that a transaction of this wallet spends, and the name of the branch.
    ///
    /// # Errors
    /// When the row is broken or SQLite fails.
    pub async fn find_contract_transaction(
        &self,
        txid: Txid,
    ) -> Result<Option<(Contract, String)>, StoreError> {
        let query = "SELECT contract, branch FROM contract_transactions WHERE txid = ?";
        let row = sqlx::query(query).bind(txid.to_byte_array().to_vec());
        let Some(row) = row.fetch_optional(&mut *self.connection().await?).await? else {
            return Ok(None);
        };
        let file = ContractFile::parse(row.try_get("contract")?);
        let file = file.map_err(|_| StoreError::Broken {
            table: "contract_transactions",
            what: "contract",
        })?;
        Ok(Some((file.contract, row.try_get("branch")?)))
    }

    /// Forgets the transaction of a request.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn delete_spend(&self, request_id: &str) -> Result<(), StoreError> {
        let delete = "DELETE FROM contract_spends WHERE request IN (SELECT request FROM requests WHERE key = ?1); \
             UPDATE requests SET key = NULL WHERE key = ?1 AND kind IN ('contract', 'sweep')";
        self.write_unversioned(async |connection| {
            sqlx::query(delete)
                .bind(request_id)
                .execute(connection)
                .await?;
            Ok(())
        })
        .await
    }
}
