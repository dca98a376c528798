//! Transactions that the explorer has not taken yet.
//!
//! The library sends a funding, a cooperative close or an on-chain payment only once, and ignores a failure. The funds of a
//! channel whose close was lost that way would stay locked for good.

use std::sync::Arc;

use esplora_client::Error;
use ldk_node::bitcoin::Transaction;
use ldk_node::bitcoin::consensus::encode::{deserialize, serialize, serialize_hex};
use lightning::io;
use lightning::util::persist::KVStoreSync;

use crate::chain::Chain;
use crate::store::{NOTES, WitnessedStore};

/// The transactions within the store's namespace of notes, by id.
const OUTBOX: &str = "outbox";
/// The witness items that spend a channel: an empty one, two signatures and the script (BOLT 3).
const FUNDING_WITNESS_ITEMS: usize = 4;

/// The stored transactions. Clones share them.
#[derive(Clone)]
pub(crate) struct Outbox(pub(crate) Arc<WitnessedStore>);

impl Outbox {
    /// Stores a transaction that is about to be sent.
    ///
    /// # Errors
    /// The store refuses it.
    pub(crate) fn keep(&self, transaction: &Transaction) -> Result<(), io::Error> {
        let name = transaction.compute_txid().to_string();
        self.0.write(NOTES, OUTBOX, &name, serialize(transaction))
    }

    /// Sends each transaction again, and forgets those that the explorer has taken or refused.
    ///
    /// # Errors
    /// The explorer or its node does not respond, or the store cannot be read.
    pub(crate) async fn send(&self, chain: &Chain) -> anyhow::Result<()> {
        for name in self.0.list(NOTES, OUTBOX)? {
            // Another caller may have sent it meanwhile.
            let Ok(bytes) = self.0.read(NOTES, OUTBOX, &name) else {
                continue;
            };
            if is_decided(chain, &deserialize(&bytes)?).await? {
                self.0.remove(NOTES, OUTBOX, &name, false)?;
            }
        }
        Ok(())
    }
}

/// Returns where transactions are posted. No fee limit applies, because a penalty or a claim must confirm before its timelock ends.
pub(crate) fn broadcast_url(esplora: &str) -> String {
    format!("{esplora}/tx?maxfeerate=0")
}

/// Sends a transaction. A close that is refused may lack its funding or room in the mempool, so it is undecided while the
/// channel is unspent.
async fn is_decided(chain: &Chain, transaction: &Transaction) -> Result<bool, Error> {
    let (client, url) = (chain.esplora.client(), broadcast_url(chain.esplora.url()));
    let request = client.post(url).body(serialize_hex(transaction));
    let response = request.send().await?;
    match (response.status().as_u16(), transaction.input.as_slice()) {
        (400, [input]) if input.witness.len() == FUNDING_WITNESS_ITEMS => {
            Ok(chain.spender(input.previous_output).await?.is_some())
        }
        (200..300 | 400, _) => Ok(true),
        (status, _) => Err(Error::HttpResponse {
            status,
            message: response.text().await?,
        }),
    }
}
