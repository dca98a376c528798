//! Backups and sweeps over the wallet service.

use std::time::Duration;

use bytes::Bytes;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::CONTENT_TYPE;
use reqwest::{Body, Method, Response};

use super::{WalletClient, once};
use crate::client::http::{OCTETS, check};
use crate::client::{ClientError, SLOW_TIMEOUT};
use crate::wallet::{
    BACKUP_PASSPHRASE_HEADER, BACKUP_WARNING_HEADER, BackupBody, CreateBackup, NewWalletBody,
    RestoreBackup, SweepBody, SweepKeys,
};

/// As long as the service allows for a backup or restore.
const BACKUP_TIMEOUT: Duration = Duration::from_hours(1);
/// The service sets no limit for a file, and a request cannot switch its timeout off.
const FILE_TIMEOUT: Duration = Duration::from_hours(30 * 24);

/// A backup file that is arriving.
#[derive(Debug)]
#[non_exhaustive]
pub struct BackupDownload {
    /// The length of the whole file, unless a proxy has removed it.
    pub size_bytes: Option<u64>,
    /// Warnings about data that needs a separate backup.
    pub warnings: Vec<String>,
    response: Response,
}

impl BackupDownload {
    /// Returns the next bytes of the file, or `None` once it is complete.
    ///
    /// # Errors
    /// The connection ended early; the bytes so far are no backup.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, ClientError> {
        Ok(self.response.chunk().await?)
    }
}

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Makes a backup by `POST /v1/wallets/{name}/backup`. One above 48 MiB needs a higher `max_response_bytes` than the default,
    /// or [`Self::download_backup`].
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

    /// Makes a backup of any size by `POST /v1/wallets/{name}/backup/file`.
    pub async fn download_backup(
        &self,
        name: &str,
        body: &CreateBackup,
    ) -> Result<BackupDownload, ClientError> {
        let path = ["v1", "wallets", name, "backup", "file"];
        let request = self.http.post(&path, body).timeout(FILE_TIMEOUT);
        let response = check(request.send().await?).await?;
        let warnings = response.headers().get_all(BACKUP_WARNING_HEADER).iter();
        let warnings = warnings.map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned());
        Ok(BackupDownload {
            size_bytes: response.content_length(),
            warnings: warnings.collect(),
            response,
        })
    }

    /// Restores a backup of any size by `POST /v1/wallets/{name}/restore/file`. A `tokio::fs::File` is read as it is sent.
    pub async fn upload_backup(
        &self,
        name: &str,
        file: impl Into<Body>,
        passphrase: &str,
    ) -> Result<NewWalletBody, ClientError> {
        let path = ["v1", "wallets", name, "restore", "file"];
        let encoded = utf8_percent_encode(passphrase, NON_ALPHANUMERIC);
        let request = self.http.request(Method::POST, &path, &[]);
        let request = request
            .header(CONTENT_TYPE, OCTETS)
            .header(BACKUP_PASSPHRASE_HEADER, encoded.to_string())
            .body(file);
        self.http.json(request.timeout(FILE_TIMEOUT)).await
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
