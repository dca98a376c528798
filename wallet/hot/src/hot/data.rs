//! The order that publishes data.

use serde_json::json;
use synod_wallet_core::{
    bitcoin::{FeeRate, hex::DisplayHex as _},
    psbt::Overrides,
};

use super::Order;

impl Order {
    /// Returns the order that builds a transaction with one `OP_RETURN` output and change.
    pub fn of_data(data: Vec<u8>, fee_rate: FeeRate, overrides: Overrides) -> Self {
        let request = json!({"data": data.to_lower_hex_string()}).to_string();
        Self::new(request, overrides, move |wallet, _| {
            wallet.build_data(&data, fee_rate)
        })
    }
}
