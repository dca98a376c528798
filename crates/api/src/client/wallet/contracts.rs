//! Contracts over the wallet service.

use super::{WalletClient, once};
use crate::client::{ClientError, SLOW_TIMEOUT};
use crate::wallet::{
    CompileContract, ContractFileBody, ContractKeyBody, ContractStatus, LookUpContract,
    SpendContract, SpentContract,
};

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Makes a contract file by `POST /v1/contracts`.
    pub async fn compile_contract(
        &self,
        contract: &CompileContract,
    ) -> Result<ContractFileBody, ClientError> {
        let request = self.http.post(&["v1", "contracts"], contract);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Looks a contract up by `POST /v1/contracts/status`.
    pub async fn contract_status(
        &self,
        contract: &ContractFileBody,
    ) -> Result<ContractStatus, ClientError> {
        let body = LookUpContract {
            contract: contract.clone(),
        };
        let request = self.http.post(&["v1", "contracts", "status"], &body);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Requests a public key by `POST /v1/wallets/{name}/contracts/keys`.
    pub async fn contract_key(&self, name: &str) -> Result<ContractKeyBody, ClientError> {
        let path = ["v1", "wallets", name, "contracts", "keys"];
        self.http.json(self.http.post(&path, &())).await
    }

    /// Takes the coins out of a contract by `POST /v1/wallets/{name}/contracts/spend`.
    pub async fn spend_contract(
        &self,
        name: &str,
        spend: &SpendContract,
    ) -> Result<SpentContract, ClientError> {
        let path = ["v1", "wallets", name, "contracts", "spend"];
        let request = self.http.post(&path, spend);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// As [`WalletClient::spend_contract`], with an `Idempotency-Key`: sent again, the request gets the same transaction.
    pub async fn spend_contract_once(
        &self,
        name: &str,
        spend: &SpendContract,
        idempotency_key: &str,
    ) -> Result<SpentContract, ClientError> {
        let path = ["v1", "wallets", name, "contracts", "spend"];
        let request = self.http.post(&path, spend);
        self.http.json(once(request, Some(idempotency_key))).await
    }
}
