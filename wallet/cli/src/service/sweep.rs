//! Sweeps of the service, each made at most once per `Idempotency-Key`.

use synod_api::wallet::SweepBody;
use synod_service::ApiError;
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, FeeRate},
};
use synod_wallet_offline::{commands::psbt::check_unattended, exit::Failure};

use super::error::{of_failure, of_hot};
use crate::{
    explorer::{Explorer, ExplorerError},
    hot::HotWallet,
    responses::{amount, count, txid_hex},
    store::StoredSpend,
    sweep::{PreparedSweep, public_identity},
};

/// A request to sweep keys into a wallet.
pub(crate) struct SweepRequest<'a> {
    pub(crate) wallet: &'a HotWallet,
    pub(crate) explorer: &'a Explorer,
    pub(crate) keys: &'a str,
    pub(crate) fee_rate: FeeRate,
    pub(crate) gap: u32,
}

impl SweepRequest<'_> {
    /// Returns the amounts without signing anything.
    pub(crate) async fn preview(&self) -> Result<SweepBody, ApiError> {
        Ok(self.prepare(true).await.map_err(|e| of_failure(&e))?.body)
    }

    /// Signs and broadcasts the sweep. Under an id it is stored first, so that a repeat broadcasts the same transaction.
    pub(crate) async fn send(&self, id: Option<&str>) -> Result<SweepBody, ApiError> {
        let request = public_identity(self.keys).map_err(|e| of_failure(&e))?;
        let sweep = match id {
            Some(id) => self.sign_once(id, &request).await?,
            None => self.sign(&request).await.map_err(|e| of_failure(&e))?,
        };
        let fee = sweep.psbt.fee().map_err(ApiError::internal)?;
        let transaction = sweep.psbt.extract_tx_unchecked_fee_rate();
        let sent = self
            .explorer
            .deliver(&transaction, std::future::pending())
            .await;
        if let (Some(id), Err(ExplorerError::Rejected(_))) = (id, &sent) {
            // A retry may need another fee rate, and cannot take the same coins twice.
            self.wallet.delete_spend(id).await.map_err(of_hot)?;
        }
        sent.map_err(|error| of_hot(error.into()))?;
        let output = transaction.tx_out(0).map_err(ApiError::internal)?;
        let address = Address::from_script(&output.script_pubkey, NETWORK);
        Ok(SweepBody {
            txid: Some(txid_hex(transaction.compute_txid())),
            address: address.map_err(ApiError::internal)?.to_string(),
            amount_sat: amount(output.value.to_sat())?,
            fee_sat: amount(fee.to_sat())?,
            coins: count(transaction.input.len()),
            coins_left: sweep.coins_left,
        })
    }

    async fn sign_once(&self, id: &str, request: &str) -> Result<StoredSpend, ApiError> {
        if let Some(earlier) = self.wallet.find_spend(id, request).await.map_err(of_hot)? {
            return Ok(earlier);
        }
        match self.sign(request).await {
            Ok(sweep) => Ok(self.wallet.store_spend(id, sweep).await.map_err(of_hot)?.0),
            // Correctness: a concurrent copy of the request may have taken the coins. It was stored before that.
            Err(failure) => {
                let earlier = self.wallet.find_spend(id, request).await;
                earlier.map_err(of_hot)?.ok_or_else(|| of_failure(&failure))
            }
        }
    }

    async fn sign(&self, request: &str) -> Result<StoredSpend, Failure> {
        let sweep = self.prepare(false).await?;
        check_unattended(&sweep.review)?;
        Ok(StoredSpend {
            request: request.to_owned(),
            branch: String::new(),
            psbt: sweep.finalized()?,
            coins_left: sweep.body.coins_left,
        })
    }

    async fn prepare(&self, is_dry_run: bool) -> Result<PreparedSweep, Failure> {
        let source = (self.wallet, self.explorer);
        PreparedSweep::new(source, self.keys, self.fee_rate, self.gap, is_dry_run).await
    }
}
