//! Reads many transactions of the node's mempool in few requests.

use std::collections::HashMap;

use synod_api::HashHex;
use synod_api::node::{MAX_PAGE, frames};
use synod_primitives::{Transaction, Txid};

use crate::node::{Node, NodeError};

/// Returns those of the transactions that are in the mempool; `None` from a node before 0.5.0, which lacks the route.
pub(super) async fn read_mempool(
    node: &Node,
    mut txids: &[Txid],
) -> Result<Option<HashMap<Txid, Transaction>>, NodeError> {
    let name = |txid: &Txid| HashHex::from_internal(txid.to_bytes());
    let mut found = HashMap::new();
    while !txids.is_empty() {
        let page: Vec<HashHex> = txids.iter().take(MAX_PAGE as usize).map(name).collect();
        let page = &page;
        let body = match node
            .request(|node| async move { node.mempool_raw(page).await })
            .await
        {
            // A proxy that lists the permitted routes responds with 403.
            Err(error) if matches!(error.status(), Some(403..=405)) => return Ok(None),
            body => body?,
        };
        let items = frames::split(body).filter(|items| (1..=page.len()).contains(&items.len()));
        let items = items.ok_or(NodeError::WrongBytes(page[0]))?;
        for (txid, raw) in txids.iter().zip(&items).filter(|(_, raw)| !raw.is_empty()) {
            let decoded = Transaction::decode(raw)
                .ok()
                .filter(|it| it.txid() == *txid);
            found.insert(*txid, decoded.ok_or(NodeError::WrongBytes(name(txid)))?);
        }
        txids = &txids[items.len()..];
    }
    Ok(Some(found))
}
