//! The wallet service's client.

mod accounts;
mod backups;
mod contracts;
mod messages;
mod payments;
mod payouts;
mod psbts;
mod raw;
mod reconciliation;
mod records;
mod signers;
mod stake;
mod stamps;
mod stores;
mod tokens;
mod webhooks;

use reqwest::RequestBuilder;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::backups::BackupDownload;
use super::http::{Http, constructors};
use super::{ClientError, SLOW_TIMEOUT};
use crate::HashHex;
use crate::wallet::{
    AddressBody, AddressPage, AddressRequest, BalanceBody, CoinPage, ConsolidateCoins,
    ConsolidationReport, CreateWallet, FeeBumpKind, MendPayment, NameCoins, PaymentBody, PsbtBody,
    RescanWallet, UnlockWallet, WalletBody, WalletList,
};

/// A client of the wallet service's routes; all of them need the token.
#[derive(Clone)]
pub struct WalletClient {
    http: Http,
}

constructors!(WalletClient, "wallet service");

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Reads `GET /v1/wallets`.
    pub async fn wallets(&self) -> Result<WalletList, ClientError> {
        self.http.json(self.http.get(&["v1", "wallets"], &[])).await
    }

    /// Makes a wallet by `POST /v1/wallets`.
    pub async fn create(&self, wallet: &CreateWallet) -> Result<WalletBody, ClientError> {
        self.http
            .json(
                self.http
                    .post(&["v1", "wallets"], wallet)
                    .timeout(SLOW_TIMEOUT),
            )
            .await
    }

    /// Reads `GET /v1/wallets/{name}`.
    pub async fn wallet(&self, name: &str) -> Result<WalletBody, ClientError> {
        self.http
            .json(self.http.get(&["v1", "wallets", name], &[]))
            .await
    }

    /// Unlocks a wallet by `POST /v1/wallets/{name}/unlock`.
    pub async fn unlock(
        &self,
        name: &str,
        passphrase: &UnlockWallet,
    ) -> Result<WalletBody, ClientError> {
        let request = self
            .http
            .post(&["v1", "wallets", name, "unlock"], passphrase);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Has the service forget a wallet's keys, by `POST /v1/wallets/{name}/lock`.
    pub async fn lock(&self, name: &str) -> Result<(), ClientError> {
        let path = ["v1", "wallets", name, "lock"];
        let request = self.http.request(reqwest::Method::POST, &path, &[]);
        self.http.empty(request).await
    }

    /// Requests an address by `POST /v1/wallets/{name}/addresses`.
    pub async fn new_address(
        &self,
        name: &str,
        label: Option<&str>,
    ) -> Result<AddressBody, ClientError> {
        let body = AddressRequest {
            min_index: None,
            label: label.map(str::to_owned),
        };
        self.http
            .json(self.http.post(&["v1", "wallets", name, "addresses"], &body))
            .await
    }

    /// Reads a page of `GET /v1/wallets/{name}/addresses`.
    pub async fn addresses(
        &self,
        name: &str,
        cursor: Option<&str>,
    ) -> Result<AddressPage, ClientError> {
        let query: Vec<_> = cursor.map(|it| ("cursor", it)).into_iter().collect();
        self.http
            .json(self.http.get(&["v1", "wallets", name, "addresses"], &query))
            .await
    }

    /// Reads `GET /v1/wallets/{name}/balance`.
    pub async fn balance(&self, name: &str) -> Result<BalanceBody, ClientError> {
        self.http
            .json(self.http.get(&["v1", "wallets", name, "balance"], &[]))
            .await
    }

    /// Reads a page of `GET /v1/wallets/{name}/coins`.
    pub async fn coins(&self, name: &str, cursor: Option<&str>) -> Result<CoinPage, ClientError> {
        let query: Vec<_> = cursor.map(|it| ("cursor", it)).into_iter().collect();
        self.http
            .json(self.http.get(&["v1", "wallets", name, "coins"], &query))
            .await
    }

    /// Freezes coins (`TXID:VOUT`) by `POST /v1/wallets/{name}/coins/freeze`, or frees them by `/unfreeze`.
    pub async fn set_frozen(
        &self,
        name: &str,
        coins: &[String],
        is_frozen: bool,
    ) -> Result<(), ClientError> {
        let verb = if is_frozen { "freeze" } else { "unfreeze" };
        let body = NameCoins {
            coins: coins.to_vec(),
        };
        self.http
            .empty(
                self.http
                    .post(&["v1", "wallets", name, "coins", verb], &body),
            )
            .await
    }

    /// Bumps or cancels an unconfirmed payment by `POST /v1/wallets/{name}/payments/{txid}/{mending}`.
    pub async fn mend(
        &self,
        name: &str,
        (txid, kind): (HashHex, FeeBumpKind),
        how: &MendPayment,
    ) -> Result<PaymentBody, ClientError> {
        let (txid, kind) = (txid.to_string(), kind.to_string());
        let path = ["v1", "wallets", name, "payments", &txid, &kind];
        let request = self.http.post(&path, how);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Builds a PSBT that bumps or cancels an unconfirmed payment by `POST /v1/wallets/{name}/payments/{txid}/{mending}/psbt`.
    pub async fn mend_psbt(
        &self,
        name: &str,
        (txid, kind): (HashHex, FeeBumpKind),
        how: &MendPayment,
    ) -> Result<PsbtBody, ClientError> {
        let (txid, kind) = (txid.to_string(), kind.to_string());
        let path = ["v1", "wallets", name, "payments", &txid, &kind, "psbt"];
        self.http.json(self.http.post(&path, how)).await
    }

    /// Calls `GET /health/ready`.
    pub async fn ready(&self) -> Result<(), ClientError> {
        self.http
            .empty(self.http.get(&["health", "ready"], &[]))
            .await
    }

    /// Requests an address, also after a restore, by `POST /v1/wallets/{name}/addresses`.
    pub async fn issue_address(
        &self,
        name: &str,
        body: &AddressRequest,
        idempotency_key: Option<&str>,
    ) -> Result<AddressBody, ClientError> {
        self.post(name, "addresses", body, idempotency_key).await
    }

    /// Merges coins by `POST /v1/wallets/{name}/coins/consolidate`.
    pub async fn consolidate(
        &self,
        name: &str,
        body: &ConsolidateCoins,
        idempotency_key: Option<&str>,
    ) -> Result<ConsolidationReport, ClientError> {
        self.post(name, "coins/consolidate", body, idempotency_key)
            .await
    }

    /// Reads the history of all addresses again by `POST /v1/wallets/{name}/rescan`.
    pub async fn rescan(&self, name: &str, body: &RescanWallet) -> Result<WalletBody, ClientError> {
        self.post(name, "rescan", body, None).await
    }

    /// Previews the spend at a route below the wallet, such as `payments` or `stake/unbond`.
    ///
    /// `T` is [`SpendPreview`](crate::wallet::SpendPreview), except for sweeps, consolidations, contract spends and payout
    /// batches, which have their usual response.
    pub async fn dry_run<T: DeserializeOwned>(
        &self,
        name: &str,
        route: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        let fields = serde_json::to_value(body).and_then(serde_json::from_value);
        let mut fields: serde_json::Map<_, _> =
            fields.map_err(|error| ClientError::Body(error.to_string()))?;
        fields.insert("dry_run".to_owned(), true.into());
        self.post(name, route, &fields, None).await
    }

    async fn post<T: DeserializeOwned>(
        &self,
        name: &str,
        route: &str,
        body: &impl Serialize,
        idempotency_key: Option<&str>,
    ) -> Result<T, ClientError> {
        let path = Vec::from_iter(["v1", "wallets", name].into_iter().chain(route.split('/')));
        self.http
            .json(once(self.http.post(&path, body), idempotency_key))
            .await
    }
}

/// Adds the `Idempotency-Key`, if any, and the long timeout to a request that moves money.
fn once(request: RequestBuilder, idempotency_key: Option<&str>) -> RequestBuilder {
    let request = request.timeout(SLOW_TIMEOUT);
    match idempotency_key {
        Some(key) => request.header("idempotency-key", key),
        None => request,
    }
}
