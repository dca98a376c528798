//! Sweeps of the service, each made at most once per `Idempotency-Key`.

use synod_api::wallet::SweepBody;
use synod_service::ApiError;
use synod_wallet_core::psbt::Overrides;
use synod_wallet_core::{NETWORK, bitcoin::Address};
use synod_wallet_hot::{
    explorer::{Explorer, ExplorerError},
    hot::HotError,
    request::{Purpose, Request},
    responses::{amount, count, txid_hex},
    store::StoredSpend,
    sweep::{PreparedSweep, public_identity},
};
use synod_wallet_offline::commands::psbt::check_unattended;

use super::{
    OpenWallet,
    bodies::{fee_rate_or_estimate, given_fee_rate},
    error::{of_failure, of_hot, of_sweep},
};

/// The [`StoredSpend::branch`] of a sweep whose scan has stopped at its limit.
const INCOMPLETE: &str = "incomplete";

/// A request to sweep keys into a wallet.
pub(crate) struct SweepRequest<'a> {
    pub(crate) wallet: &'a OpenWallet,
    pub(crate) explorer: &'a Explorer,
    pub(crate) keys: &'a str,
    pub(crate) fee_rate_sat_vb: Option<f64>,
    pub(crate) gap: u32,
}

impl SweepRequest<'_> {
    /// Returns the amounts without signing anything.
    pub(crate) async fn preview(&self) -> Result<SweepBody, ApiError> {
        Ok(self.prepare(true).await?.body)
    }

    /// Signs and broadcasts the sweep. Under an id it is stored first, so that a repeat broadcasts the same transaction.
    pub(crate) async fn send(
        &self,
        id: Option<&str>,
        deadline: tokio::time::Sleep,
    ) -> Result<SweepBody, ApiError> {
        let identity = public_identity(self.keys).map_err(of_sweep)?;
        let request = Request::new(id.map(str::to_owned), Purpose::Sweep(identity))
            .with_fee_rate(given_fee_rate(self.fee_rate_sat_vb)?);
        let sweep = match id {
            Some(_) => self.sign_once(&request).await?,
            None => self.sign().await?,
        };
        let fee = sweep.psbt.fee().map_err(ApiError::internal)?;
        let transaction = sweep.psbt.extract_tx_unchecked_fee_rate();
        let sent = self
            .wallet
            .hot()
            .pay_signed(self.explorer, request, transaction, deadline)
            .await;
        if let (Some(id), Err(HotError::Explorer(ExplorerError::Rejected(_)))) = (id, &sent) {
            // A retry may need another fee rate, and cannot take the same coins twice.
            self.wallet.hot().delete_spend(id).await.map_err(of_hot)?;
        }
        let paid = self.wallet.announce_payment(sent.map_err(of_hot)?).await;
        let transaction = paid.delivered().map_err(|error| of_hot(error.into()))?;
        let output = transaction.tx_out(0).map_err(ApiError::internal)?;
        let address = Address::from_script(&output.script_pubkey, NETWORK);
        Ok(SweepBody {
            txid: Some(txid_hex(transaction.compute_txid())),
            address: address.map_err(ApiError::internal)?.to_string(),
            amount_sat: amount(output.value.to_sat())?,
            fee_sat: amount(fee.to_sat())?,
            coins: count(transaction.input.len()),
            coins_left: sweep.coins_left,
            scan_incomplete: sweep.branch == INCOMPLETE,
        })
    }

    async fn sign_once(&self, request: &Request) -> Result<StoredSpend, ApiError> {
        if let Some(earlier) = self
            .wallet
            .hot()
            .find_spend(request)
            .await
            .map_err(of_hot)?
        {
            return Ok(earlier);
        }
        match self.sign().await {
            Ok(sweep) => Ok(self
                .wallet
                .hot()
                .store_spend(request, sweep)
                .await
                .map_err(of_hot)?
                .0),
            // Correctness: a concurrent copy of the request may have taken the coins. It was stored before that.
            Err(failure) => {
                let earlier = self.wallet.hot().find_spend(request).await;
                earlier.map_err(of_hot)?.ok_or(failure)
            }
        }
    }

    async fn sign(&self) -> Result<StoredSpend, ApiError> {
        let sweep = self.prepare(false).await?;
        check_unattended(&sweep.review, Overrides::default()).map_err(|e| of_failure(&e))?;
        let branch = if sweep.body.scan_incomplete {
            INCOMPLETE
        } else {
            ""
        };
        Ok(StoredSpend {
            branch: branch.to_owned(),
            psbt: sweep.finalized().map_err(of_sweep)?,
            coins_left: sweep.body.coins_left,
        })
    }

    async fn prepare(&self, is_dry_run: bool) -> Result<PreparedSweep, ApiError> {
        self.wallet.refresh(self.explorer).await?;
        let fee_rate = fee_rate_or_estimate(self.fee_rate_sat_vb, self.explorer).await?;
        let source = (self.wallet.hot(), self.explorer);
        PreparedSweep::new(source, self.keys, fee_rate, self.gap, is_dry_run)
            .await
            .map_err(of_sweep)
    }
}
