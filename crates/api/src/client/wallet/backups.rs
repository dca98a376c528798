//! Backups and sweeps over the wallet service.

use std::time::Duration;

use super::{WalletClient, once};
use crate::client::{ClientError, SLOW_TIMEOUT};
use crate::wallet::{
    BackupBody, CreateBackup, FullBalance, NewWalletBody, RestoreBackup, SweepBody, SweepKeys,
};

/// As long as the service allows for a backup or restore.
const BACKUP_TIMEOUT: Duration = Duration::from_hours(1);

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Reads `GET /v1/wallets/{name}/balance` with stake and contracts.
    pub async fn full_balance(&self, name: &str) -> Result<FullBalance, ClientError> {
        let path = ["v1", "wallets", name, "balance"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Makes a backup by `POST /v1/wallets/{name}/backup`. One above 48 MiB needs a higher `max_response_bytes` than the default.
    pub async fn backup(&self, name: &str, body: &CreateBackup) -> Result<BackupBody, ClientError> {
        let request = self.http.post(&["v1", "wallets", name, "backup"], body);
        self.http.json(request.timeout(BACKUP_TIMEOUT)).await
    }

    /// Restores a backup under a name by `POST /v1/wallets/{name}/restore`.
    pub async fn restore(
        &self,
        name: &str,
        body: &RestoreBackup,
    ) -> Result<NewWalletBody, ClientError> {
        let request = self.http.post(&["v1", "wallets", name, "restore"], body);
        self.http.json(request.timeout(BACKUP_TIMEOUT)).await
    }

    /// Sweeps private keys into a wallet by `POST /v1/wallets/{name}/sweep`.
    pub async fn sweep(&self, name: &str, body: &SweepKeys) -> Result<SweepBody, ClientError> {
        let request = self.http.post(&["v1", "wallets", name, "sweep"], body);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// As [`WalletClient::sweep`], with an `Idempotency-Key`: sent again, the request gets the same transaction.
    pub async fn sweep_once(
        &self,
        name: &str,
        body: &SweepKeys,
        idempotency_key: &str,
    ) -> Result<SweepBody, ClientError> {
        let request = self.http.post(&["v1", "wallets", name, "sweep"], body);
        self.http.json(once(request, Some(idempotency_key))).await
    }
}
