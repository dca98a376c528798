//! The template of a node that is a double: an empty block on its tip.

use axum::Json;
use axum::extract::State;
use serde_json::{Value, json};

use super::FakeNode;
use super::chain::SUBSIDY;

pub(super) async fn template(State(node): State<FakeNode>) -> Json<Value> {
    let chain = node.chain();
    let (hash, time) = (chain.tip().hash().to_string(), chain.tip().header().time);
    Json(json!({
        "template_id": "1", "longpoll_id": format!("{hash}-0"), "height": chain.height() + 1,
        "previous_block_hash": hash, "version": 0x2000_0000, "bits": chain.bits.to_string(),
        "target": format!("{:0<64}", "7fffff"), "min_time": time, "cur_time": time + 600,
        "max_time": null, "chain_tip_time": time, "bits_is_limit": true,
        "coinbase_value_sat": SUBSIDY, "coinbase_prefix": "", "coinbase_suffix": "",
        "extra_nonce_bytes": 8, "merkle_branch": [], "transaction_count": 0, "fees_sat": 0,
        "weight": 0, "transactions": [],
    }))
}
