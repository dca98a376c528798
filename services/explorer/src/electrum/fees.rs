//! The methods that return fee rates. All but the histogram's are in BTC/kvB.

use serde_json::json;
use synod_api::node::MempoolStatus;

use super::message::{Code, Params, RpcError, RpcResult};
use super::session::Session;
use crate::fees::rate_within;

/// Converts satoshis to coins.
pub(super) fn coins(sat: f64) -> f64 {
    sat.round() / 100_000_000.0
}

impl Session {
    /// Returns -1 while the node has given no estimates.
    pub(super) async fn estimate_fee(&self, params: &Params) -> RpcResult {
        let blocks = params.required::<u32>(0, "number")?.max(1);
        Ok(match self.explorer.fee_estimates().await {
            Ok(fees) => json!(coins(rate_within(&fees, blocks) * 1000.0)),
            Err(_) => json!(-1),
        })
    }

    pub(super) async fn relay_fee(&self) -> RpcResult {
        let status = self.mempool_status().await?;
        Ok(json!(coins(status.minimum_fee_sat_kvb as f64)))
    }

    /// The node reports one minimum, which is its relay fee unless the mempool is full.
    pub(super) async fn mempool_info(&self) -> RpcResult {
        let status = self.mempool_status().await?;
        let minimum = coins(status.minimum_fee_sat_kvb as f64);
        Ok(json!({
            "mempoolminfee": minimum,
            "minrelaytxfee": minimum,
            "incrementalrelayfee": coins(status.incremental_fee_sat_kvb as f64),
        }))
    }

    pub(super) async fn fee_histogram(&mut self) -> RpcResult {
        let pool = self.snapshot().await?.pool;
        Ok(json!(pool.projection().histogram))
    }

    async fn mempool_status(&self) -> RpcResult<MempoolStatus> {
        let status = self.explorer.node.mempool_limits().await;
        status.ok_or_else(|| RpcError::new(Code::Busy, "the node is unreachable"))
    }
}
