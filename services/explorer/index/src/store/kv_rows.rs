//! The rows of key-value stores, as both the writer and the readers use them.

use synod_primitives::Txid;
use synod_records::{Access, Outcome};

use super::bulk::Bulk;
use super::value::{Row, bytes_column};
use super::{StoreError, TxNumber};

/// Finds the current versions of keys that are not deleted.
pub(super) const CURRENT_VERSIONS: Bulk = Bulk {
    head: "WITH asked (store, key) AS (",
    tail: ") SELECT k.store, k.key, k.tx_id, w.txid FROM asked CROSS JOIN kv_keys AS k CROSS JOIN kv_writes AS w
           WHERE k.store = asked.store AND k.key = asked.key AND w.tx_id = k.tx_id",
};

/// Finds the last grant of each store that precedes a transaction.
pub(super) const GRANTS: Bulk = Bulk {
    head: "WITH asked (store, bound) AS (",
    tail: ") SELECT s.store, s.tx_id, s.writers, w.txid, w.author
           FROM asked CROSS JOIN kv_stores AS s CROSS JOIN kv_writes AS w
           WHERE s.store = asked.store AND w.tx_id = s.tx_id
               AND s.tx_id = (SELECT max(last.tx_id) FROM kv_stores AS last
                              WHERE last.store = asked.store AND last.tx_id < asked.bound)",
};

const OUTCOMES: [Outcome; 5] = [
    Outcome::Applied,
    Outcome::Conflict,
    Outcome::Unauthorized,
    Outcome::NoStore,
    Outcome::StoreExists,
];

/// The write that created a store or set its writers.
#[derive(Clone, Debug)]
pub(crate) struct Grant {
    pub(crate) store: String,
    pub(crate) access: Access,
    pub(crate) txid: Txid,
    /// `None` in the mempool.
    pub(crate) number: Option<TxNumber>,
}

impl Grant {
    pub(super) fn of(row: &Row) -> Result<Self, StoreError> {
        let (store, mut rest): (_, &[u8]) = (text(row, "store")?, row.try_get("writers")?);
        let mut writers = Vec::new();
        while let Some(length) = rest.split_off_first() {
            let writer = rest.split_off(..usize::from(*length));
            let writer = writer.ok_or_else(|| StoreError::bad_row("kv_stores", "writers", &store));
            writers.push(writer?.to_vec());
        }
        let owner = row.try_get("author")?;
        Ok(Self {
            store,
            access: Access { owner, writers },
            txid: txid(row)?,
            number: Some(number(row)?),
        })
    }
}

pub(super) fn encode_writers(writers: &[Vec<u8>]) -> Vec<u8> {
    // A payload's writers have at most 42 bytes.
    let encode = |script: &Vec<u8>| [&script.len().to_le_bytes()[..1], script].concat();
    writers.iter().flat_map(encode).collect()
}

pub(super) fn outcome_name(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Applied => "applied",
        Outcome::Conflict => "conflict",
        Outcome::Unauthorized => "unauthorized",
        Outcome::NoStore => "no_store",
        Outcome::StoreExists => "store_exists",
    }
}

pub(super) fn outcome(row: &Row) -> Result<Outcome, StoreError> {
    let name: &str = row.try_get("outcome")?;
    let found = OUTCOMES.into_iter().find(|it| outcome_name(*it) == name);
    found.ok_or_else(|| StoreError::bad_row("kv_writes", "outcome", name))
}

/// Reads a column of UTF-8 bytes.
pub(super) fn text(row: &Row, column: &'static str) -> Result<String, StoreError> {
    let number = number(row)?;
    String::from_utf8(row.try_get(column)?)
        .map_err(|_| StoreError::bad_row("the key-value tables", column, number.column()))
}

pub(super) fn number(row: &Row) -> Result<TxNumber, StoreError> {
    row.try_get("tx_id").map(TxNumber::from_column)
}

pub(super) fn txid(row: &Row) -> Result<Txid, StoreError> {
    bytes_column(row, "kv_writes", "txid").map(Txid::from_bytes)
}
