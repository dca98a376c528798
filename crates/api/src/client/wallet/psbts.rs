//! PSBTs and proofs of reserves over the wallet service.

use reqwest::Method;

use super::{WalletClient, once};
use crate::HashHex;
use crate::client::{ClientError, SLOW_TIMEOUT};
use crate::wallet::{
    CombinePsbts, CombinedPsbt, DrawPsbt, DrawnPsbt, FinalizePsbt, FinalizedPsbt,
    PrivateReservesProof, PrivateReservesReport, ProvePrivateReserves, ProveReserves,
    ReservesProof, ReservesVerdict, ScanPsbt, ScannedPsbt, SignPsbt, SignedPsbt, SignerKeyBody,
    VerifyPrivateReserves, VerifyReserves,
};

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Signs a PSBT by `POST /v1/wallets/{name}/psbts/sign`.
    pub async fn sign_psbt(&self, name: &str, psbt: &SignPsbt) -> Result<SignedPsbt, ClientError> {
        let path = ["v1", "wallets", name, "psbts", "sign"];
        let request = self.http.post(&path, psbt);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Joins the copies of a PSBT by `POST /v1/psbts/combine`.
    pub async fn combine_psbts(&self, psbts: &CombinePsbts) -> Result<CombinedPsbt, ClientError> {
        let path = ["v1", "psbts", "combine"];
        self.http.json(self.http.post(&path, psbts)).await
    }

    /// Makes, and sends if wanted, the transaction of a PSBT by `POST /v1/psbts/finalize`.
    pub async fn finalize_psbt(&self, psbt: &FinalizePsbt) -> Result<FinalizedPsbt, ClientError> {
        let path = ["v1", "psbts", "finalize"];
        let request = self.http.post(&path, psbt);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// As [`WalletClient::finalize_psbt`], with an `Idempotency-Key`: sent again, the request gets the first response.
    pub async fn finalize_psbt_once(
        &self,
        psbt: &FinalizePsbt,
        idempotency_key: &str,
    ) -> Result<FinalizedPsbt, ClientError> {
        let request = self.http.post(&["v1", "psbts", "finalize"], psbt);
        self.http.json(once(request, Some(idempotency_key))).await
    }

    /// Gives an unsigned payment up, by its number, by `DELETE /v1/wallets/{name}/psbts/{payment}`.
    pub async fn release_psbt(&self, name: &str, payment: i64) -> Result<(), ClientError> {
        let path = ["v1", "wallets", name, "psbts", &payment.to_string()];
        let request = self.http.request(Method::DELETE, &path, &[]);
        self.http.empty(request).await
    }

    /// Gives a payment up that has not arrived by `DELETE /v1/wallets/{name}/payments/{txid}`.
    pub async fn drop_payment(&self, name: &str, txid: HashHex) -> Result<(), ClientError> {
        let path = ["v1", "wallets", name, "payments", &txid.to_string()];
        let request = self.http.request(Method::DELETE, &path, &[]);
        self.http.empty(request).await
    }

    /// Reads a wallet's key for a shared one by `GET /v1/wallets/{name}/signer-key`; `query` has `type` and `account`.
    pub async fn signer_key(
        &self,
        name: &str,
        query: &[(&str, &str)],
    ) -> Result<SignerKeyBody, ClientError> {
        let path = ["v1", "wallets", name, "signer-key"];
        self.http.json(self.http.get(&path, query)).await
    }

    /// Draws a PSBT as QR codes by `POST /v1/psbts/codes`.
    pub async fn draw_psbt(&self, psbt: &DrawPsbt) -> Result<DrawnPsbt, ClientError> {
        let path = ["v1", "psbts", "codes"];
        self.http.json(self.http.post(&path, psbt)).await
    }

    /// Reads a PSBT from scanned QR codes by `POST /v1/psbts/scan`.
    pub async fn scan_psbt(&self, codes: &ScanPsbt) -> Result<ScannedPsbt, ClientError> {
        let request = self.http.post(&["v1", "psbts", "scan"], codes);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Proves what a wallet holds by `POST /v1/wallets/{name}/reserves`.
    pub async fn prove_reserves(
        &self,
        name: &str,
        wanted: &ProveReserves,
    ) -> Result<ReservesProof, ClientError> {
        let path = ["v1", "wallets", name, "reserves"];
        let request = self.http.post(&path, wanted);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Verifies such a proof by `POST /v1/reserves/verify`.
    pub async fn verify_reserves(
        &self,
        proof: &VerifyReserves,
    ) -> Result<ReservesVerdict, ClientError> {
        let path = ["v1", "reserves", "verify"];
        let request = self.http.post(&path, proof);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Proves control of a coin without revealing it, by `POST /v1/wallets/{name}/reserves/private`.
    pub async fn prove_private_reserves(
        &self,
        name: &str,
        wanted: &ProvePrivateReserves,
    ) -> Result<PrivateReservesProof, ClientError> {
        let path = ["v1", "wallets", name, "reserves", "private"];
        let request = self.http.post(&path, wanted);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Verifies such a proof by `POST /v1/reserves/private/verify`.
    pub async fn verify_private_reserves(
        &self,
        proof: &VerifyPrivateReserves,
    ) -> Result<PrivateReservesReport, ClientError> {
        let request = self
            .http
            .post(&["v1", "reserves", "private", "verify"], proof);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }
}
