//! The methods that return fee rates. All but the histogram's are in BTC/kvB.

use serde_json::json;

use super::message::{Code, Params, RpcError, RpcResult};
use super::session::Session;
use crate::state::fees::rate_within;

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
        Ok(self.mempool_info().await?["minrelaytxfee"].take())
    }

    pub(super) async fn mempool_info(&self) -> RpcResult {
        let node = &self.explorer.node;
        let unreachable = || RpcError::new(Code::Busy, "the node is unreachable");
        let status = node.mempool_limits().await.ok_or_else(unreachable)?;
        let relay = node.min_relay_fee_sat_kvb().await.ok_or_else(unreachable)?;
        Ok(json!({
            "mempoolminfee": coins(status.minimum_fee_sat_kvb as f64),
            "minrelaytxfee": coins(relay as f64),
            "incrementalrelayfee": coins(status.incremental_fee_sat_kvb as f64),
        }))
    }

    pub(super) async fn fee_histogram(&mut self) -> RpcResult {
        let pool = self.snapshot().await?.pool;
        Ok(json!(pool.histogram().bins()))
    }
}
