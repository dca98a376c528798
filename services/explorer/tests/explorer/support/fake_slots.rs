//! The fake node's missed slots.

use axum::Json;
use axum::extract::State;
use serde_json::{Value, json};
use synod_seal::{SealKey, find_seal};

use super::FakeNode;

/// The node has forgotten earlier slots.
const FIRST_KNOWN: u64 = 4;

/// Reports every empty slot as one of the key that repeats the byte 2.
pub(super) async fn missed_slots(State(node): State<FakeNode>) -> Json<Value> {
    let chain = node.chain();
    let sealed: Vec<u64> = (1..=chain.height())
        .filter_map(|height| Some(find_seal(chain.coinbase(height)).ok()?.slot.0))
        .collect();
    let delegate = SealKey([2; 32]).delegate_hash().to_string();
    let items: Vec<Value> = (FIRST_KNOWN..sealed.last().copied().unwrap_or(0))
        .filter(|slot| !sealed.contains(slot))
        .map(|slot| json!({ "slot": slot, "time": 0, "delegate": delegate }))
        .collect();
    let tip = json!({ "height": chain.height(), "hash": chain.tip().hash().to_string() });
    Json(json!({ "tip": tip, "items": items }))
}
