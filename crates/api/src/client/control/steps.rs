//! The steps of a test. All need the control token.

use std::time::Duration;

use reqwest::Method;

use super::{ControlClient, LONG_WORK_TIMEOUT};
use crate::client::SLOW_TIMEOUT;
use crate::control::{
    AdvanceTime, DoubleSpend, DoubleSpendReport, DoubleSpent, DroppedTransactions, FeeLevel,
    FillMempool, FilledMempool, LoadReport, NetworkTime, SendLoad, ServiceFault, StopNetwork,
};
use crate::{ClientError, HashHex};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl ControlClient {
    /// Replaces a payment by a conflicting one, with a reorganization if it is confirmed:
    /// `POST /control/v1/transactions/{txid}/double-spend`.
    pub async fn double_spend(
        &self,
        txid: HashHex,
        how: &DoubleSpend,
    ) -> Result<DoubleSpent, ClientError> {
        let report = self.double_spend_with_report(txid, how).await?;
        Ok(DoubleSpent {
            txid: report.txid,
            replaced_by: report.replaced_by,
            wallet: report.wallet,
            reorg: report.reorg,
        })
    }

    /// As [`Self::double_spend`], and lists the descendants that are lost with the payment.
    pub async fn double_spend_with_report(
        &self,
        txid: HashHex,
        how: &DoubleSpend,
    ) -> Result<DoubleSpendReport, ClientError> {
        let txid = txid.to_string();
        let path = ["control", "v1", "transactions", &txid, "double-spend"];
        let request = self.http.post(&path, how);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Drops a transaction from all mempools until the next block: `DELETE /control/v1/transactions/{txid}`.
    pub async fn drop_transaction(
        &self,
        txid: HashHex,
    ) -> Result<DroppedTransactions, ClientError> {
        let path = ["control", "v1", "transactions", &txid.to_string()];
        let request = self.http.request(Method::DELETE, &path, &[]);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Sets the rate that all fee estimates report, in sat/vB, or clears it: `PUT /control/v1/fees`.
    pub async fn set_fees(&self, sat_per_vb: Option<f64>) -> Result<FeeLevel, ClientError> {
        let path = ["control", "v1", "fees"];
        let request = self.http.request(Method::PUT, &path, &[]);
        self.http.json(request.json(&FeeLevel { sat_per_vb })).await
    }

    /// Fills the next blocks with transactions at a fee rate: `POST /control/v1/mempool/fill`.
    pub async fn fill_mempool(&self, fill: FillMempool) -> Result<FilledMempool, ClientError> {
        let request = self.http.post(&["control", "v1", "mempool", "fill"], &fill);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Moves the clock forward: `POST /control/v1/time/advance`.
    pub async fn advance_time(&self, seconds: u32) -> Result<NetworkTime, ClientError> {
        let path = ["control", "v1", "time", "advance"];
        let request = self.http.post(&path, &AdvanceTime { seconds });
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Makes the next request to a path of a service fail, unless [`Self::heal`] or a revert comes first:
    /// `POST /control/v1/faults`.
    pub async fn fail(&self, fault: &ServiceFault) -> Result<(), ClientError> {
        let request = self.http.post(&["control", "v1", "faults"], fault);
        self.http.empty(request).await
    }

    /// Sends payments at a steady rate, and returns at the end: `POST /control/v1/load` (token).
    pub async fn load(&self, load: SendLoad) -> Result<LoadReport, ClientError> {
        let longest = Duration::from_millis(load.duration_ms).saturating_add(LONG_WORK_TIMEOUT);
        let request = self.http.post(&["control", "v1", "load"], &load);
        self.http.json(request.timeout(longest)).await
    }

    /// Stops the network, and returns before it has stopped: `POST /control/v1/stop`.
    pub async fn stop(&self, how: StopNetwork) -> Result<(), ClientError> {
        let request = self.http.post(&["control", "v1", "stop"], &how);
        self.http.empty(request).await
    }
}
