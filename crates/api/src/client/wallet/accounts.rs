//! The deposits and withdrawals of a wallet, and their events.

use super::WalletClient;
use crate::HashHex;
use crate::client::ClientError;
use crate::wallet::{AccountEventPage, Deposit, DepositPage, Withdrawal, WithdrawalPage};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl WalletClient {
    /// Reads a page of deposits; `query` has `state`, `address`, `limit` and `cursor`.
    pub async fn deposits(
        &self,
        name: &str,
        query: &[(&str, &str)],
    ) -> Result<DepositPage, ClientError> {
        let path = ["v1", "wallets", name, "deposits"];
        self.http.json(self.http.get(&path, query)).await
    }

    /// Reads the deposit with the id `TXID:VOUT`.
    pub async fn deposit(&self, name: &str, id: &str) -> Result<Deposit, ClientError> {
        let path = ["v1", "wallets", name, "deposits", id];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads a page of withdrawals; `query` has `state`, `request_id`, `limit` and `cursor`.
    pub async fn withdrawals(
        &self,
        name: &str,
        query: &[(&str, &str)],
    ) -> Result<WithdrawalPage, ClientError> {
        let path = ["v1", "wallets", name, "withdrawals"];
        self.http.json(self.http.get(&path, query)).await
    }

    /// Reads the withdrawal that a transaction is an attempt of.
    pub async fn withdrawal(&self, name: &str, txid: HashHex) -> Result<Withdrawal, ClientError> {
        let path = ["v1", "wallets", name, "withdrawals", &txid.to_string()];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads a page of events; `query` has `type`, `limit` and `cursor`.
    pub async fn account_events(
        &self,
        name: &str,
        query: &[(&str, &str)],
    ) -> Result<AccountEventPage, ClientError> {
        let path = ["v1", "wallets", name, "account-events"];
        self.http.json(self.http.get(&path, query)).await
    }
}
