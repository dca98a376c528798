//! The limit on the fee rate of a client's transaction, which catches a forgotten change output.

use serde::Deserialize;
use synod_api::node::admission::{DEFAULT_FEE_LIMIT, NO_FEE_LIMIT};
use synod_mempool::{FeeRate, Options};
use utoipa::IntoParams;

use crate::state::AppState;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct FeeLimitQuery {
    /// Rejects a transaction whose fee rate is higher, in satoshis per 1000 virtual bytes, as `max-fee-exceeded`. The default is
    /// 10,000,000, unless the network's minimum is that high; 4294967295 allows any fee.
    pub(super) max_fee_sat_kvb: Option<u32>,
}

/// Returns the options of admission with the limit that a request has named, or else the default.
pub(super) fn limited(state: &AppState, max_fee_sat_kvb: Option<u32>) -> Options {
    let default = match state.spec.min_fee_sat_kvb {
        Some(DEFAULT_FEE_LIMIT..) => NO_FEE_LIMIT,
        _ => DEFAULT_FEE_LIMIT,
    };
    let limit = max_fee_sat_kvb.unwrap_or(default);
    Options {
        max_fee_rate: (limit != NO_FEE_LIMIT).then(|| FeeRate::from_sat_per_kvb(limit.into())),
        ..Options::default()
    }
}
