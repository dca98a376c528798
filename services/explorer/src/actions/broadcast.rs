//! Hands a transaction to the node.

use bytes::Bytes;
use synod_api::ClientError;
use synod_explorer_index::follow::BroadcastPermit;
use synod_primitives::{Transaction, hex};

use crate::state::Explorer;
use crate::state::refusal::Refusal;

const NODE_BEHIND: &str =
    "the node is behind its network and cannot validate the transaction; try again";
/// Reject codes that clients compare exactly.
const MISSING_INPUTS: [&str; 2] = ["bad-txns-inputs-missingorspent", "missing-inputs"];

/// Reads a transaction in hex; white space around it is passed over.
pub(crate) fn parse(body: &[u8]) -> Result<Transaction, Refusal> {
    let text = std::str::from_utf8(body).map_err(|_| Refusal::bad("Invalid hex string"))?;
    let raw = hex::decode(text.trim()).map_err(|_| Refusal::bad("Invalid hex string"))?;
    let transaction = Transaction::decode(&Bytes::from(raw));
    // What does not decode never reaches the node; the error is the one that Core returns.
    transaction.map_err(|_| Refusal::bad(rpc_error("sendrawtransaction", -22, "TX decode failed")))
}

/// Hands a transaction to the node and shows it at once.
pub(crate) async fn submit(
    explorer: &Explorer,
    transaction: Transaction,
) -> Result<synod_primitives::Txid, Refusal> {
    submit_within(explorer, transaction, None).await
}

/// As [`submit`], with a limit on the fee rate in place of the node's.
pub(crate) async fn submit_within(
    explorer: &Explorer,
    transaction: Transaction,
    max_fee_sat_kvb: Option<u32>,
) -> Result<synod_primitives::Txid, Refusal> {
    let (permit, raw) = (reserve(explorer)?, transaction.raw().clone());
    match explorer.node.submit(raw, max_fee_sat_kvb).await {
        Ok(txid) => {
            permit.show(vec![transaction]).await;
            Ok(txid)
        }
        Err(error) if may_need_blocks(&error) && is_node_behind(explorer).await => {
            Err(Refusal::unavailable(NODE_BEHIND))
        }
        Err(error) => Err(refusal("sendrawtransaction", &error)),
    }
}

/// Returns whether later blocks can make a rejected transaction valid.
fn may_need_blocks(error: &ClientError) -> bool {
    const CODES: [&str; 5] = [
        "non-final",
        "non-BIP68-final",
        "bad-txns-premature-spend-of-coinbase",
        "bad-txns-inputs-missingorspent",
        "missing-inputs",
    ];
    error.code().is_some_and(|code| CODES.contains(&code))
}

/// Returns whether the node lacks blocks that clients have seen in the index.
async fn is_node_behind(explorer: &Explorer) -> bool {
    explorer.follower.catch_up().await;
    let served = explorer.snapshots.pool().tip.map_or(0, |tip| tip.height);
    let is_held = explorer.follower.progress().borrow().held_at.is_some();
    is_held
        || explorer
            .node
            .chain()
            .await
            .is_ok_and(|chain| chain.tip.height < served)
}

/// Refuses a broadcast beyond the explorer's capacity, before the node sees it.
pub(crate) fn reserve(explorer: &Explorer) -> Result<BroadcastPermit, Refusal> {
    let busy = "too many broadcasts are in progress, so this one was not submitted; try again";
    explorer
        .follower
        .reserve_broadcast()
        .ok_or_else(|| Refusal::unavailable(busy))
}

/// Writes an error of the node as electrs writes those of Core.
pub(crate) fn rpc_error(method: &str, number: i32, message: &str) -> String {
    format!("{method} RPC error {number}: {message}")
}

/// Follows a reject code with the node's figures, as Core does.
pub(crate) fn explained(code: &str, detail: Option<&str>) -> String {
    match detail.filter(|_| !MISSING_INPUTS.contains(&code)) {
        Some(detail) => format!("{code}, {detail}"),
        None => code.to_owned(),
    }
}

/// Converts the node's error: 400 for a rejection, 503 if it is overloaded or unreachable.
pub(crate) fn refusal(method: &str, error: &ClientError) -> Refusal {
    match error {
        ClientError::Problem(problem) if problem.status == 429 || problem.code == "overloaded" => {
            Refusal::unavailable("the node is overloaded; try again")
        }
        ClientError::Problem(problem) if problem.code == "node-behind" => {
            Refusal::unavailable(NODE_BEHIND)
        }
        ClientError::Problem(problem) if problem.code == synod_api::problem::code::STORAGE_FULL => {
            Refusal::unavailable(crate::state::refusal::NODE_DISK_FULL)
        }
        ClientError::Problem(problem) if (400..500).contains(&problem.status) => {
            let (number, message) = match problem.code.as_str() {
                code if MISSING_INPUTS.contains(&code) => (-25, code.to_owned()),
                // It is in a block already; these are Core's words.
                "txn-already-known" => (-27, "Transaction outputs already in utxo set".to_owned()),
                code => (-26, explained(code, Some(&problem.detail))),
            };
            Refusal::bad(rpc_error(method, number, &message))
        }
        error => {
            tracing::warn!(%error, "cannot submit a transaction to the node");
            Refusal::unavailable("the node is unreachable")
        }
    }
}
