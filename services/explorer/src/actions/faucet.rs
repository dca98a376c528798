//! Payments of the faucet.

use synod_api::{AmountSat, HashHex};
use synod_primitives::Txid;
use synod_service::ApiError;

use crate::state::Explorer;
use crate::state::faucet::checked_faucet;

/// Has the faucet pay, and shows the payment.
pub(super) async fn request_coins(
    explorer: &Explorer,
    address: &str,
    amount: AmountSat,
    key: Option<&str>,
) -> Result<HashHex, ApiError> {
    let faucet = checked_faucet(explorer, address, amount)?;
    require_node(explorer).await?;
    let txid = faucet.pay(address, amount, key).await?;
    show(explorer, txid).await;
    Ok(txid)
}

/// Refuses a payment that the wallet would sign, keep, and send whenever a node returns.
pub(super) async fn require_node(explorer: &Explorer) -> Result<(), ApiError> {
    if explorer.node.chain().await.is_err() {
        let detail = "No node is reachable, so the faucet has paid nothing.";
        return Err(ApiError::unavailable(detail).with_hint("Start a node and try again."));
    }
    Ok(())
}

async fn show(explorer: &Explorer, txid: HashHex) {
    let id = Txid::from_bytes(txid.to_internal());
    // A wallet that broadcasts through this explorer has shown it already.
    if explorer.snapshots.pool().get(&id).is_some() {
        return;
    }
    match explorer.node.transactions(&[id]).await {
        Ok(transactions) => {
            if let Some(permit) = explorer.follower.reserve_broadcast() {
                permit.show(transactions).await;
            }
        }
        // The payment is made; the node's events will show it.
        Err(error) => tracing::warn!(%error, "the faucet's payment cannot be read yet"),
    }
}
