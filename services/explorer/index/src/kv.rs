//! A transaction that writes to a key-value store, in a block or in the mempool.

use synod_primitives::{Transaction, Txid, hex};
use synod_records::{Access, Change, Payload};
use synod_script::Address;

/// Returns the payload of a transaction if it addresses a store. A coinbase has no author, and so no payload.
pub fn payload_of(transaction: &Transaction) -> Option<Payload> {
    let outputs = transaction.outputs().iter();
    let payload = Payload::find(outputs.map(|it| it.script_pubkey.as_bytes()))?;
    (payload.store().is_some() && !transaction.is_coinbase()).then_some(payload)
}

/// Formats an author or writer: as an address, or in hex if the script has none.
pub fn writer_name(script: &[u8]) -> String {
    Address::from_script(script)
        .map_or_else(|| hex::encode(script), |it| it.format(crate::ADDRESSES))
}

/// Returns the key that the cursor of a list of keys names.
pub fn key_of_cursor(cursor: &str) -> Option<String> {
    String::from_utf8(hex::decode(cursor).ok()?).ok()
}

/// A payload with its author.
#[derive(Debug)]
pub(crate) struct KvWrite {
    pub(crate) txid: Txid,
    /// The script that the first input spends.
    pub(crate) author: Vec<u8>,
    pub(crate) payload: Payload,
}

impl KvWrite {
    pub(crate) fn store(&self) -> &str {
        self.payload.store().unwrap_or_default()
    }

    /// Returns who may change the store once this is applied, if it sets that.
    pub(crate) fn grant(&self) -> Option<Access> {
        match &self.payload {
            Payload::Create { writers, .. } | Payload::SetWriters { writers, .. } => Some(Access {
                owner: self.author.clone(),
                writers: writers.clone(),
            }),
            _ => None,
        }
    }

    pub(crate) fn changes(&self) -> &[Change] {
        self.payload.changes()
    }

    /// Lists the keys of its conditions.
    pub(crate) fn checked_keys(&self) -> impl Iterator<Item = &str> {
        self.payload.conditions().iter().map(|it| it.key.as_str())
    }
}
