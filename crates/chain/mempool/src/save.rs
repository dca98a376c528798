//! Serializes the mempool, so that it survives a restart.
//!
//! Format, version 1, numbers little-endian, counts of variable size as Bitcoin writes them:
//!
//! | field | bytes |
//! |---|---|
//! | `SYNDPOOL` | 8 |
//! | version, 1 | 1 |
//! | number of transactions | count |
//! | each: arrival in seconds since 1970 | 8 |
//! | each: the operator's fee delta in satoshis, signed | 8 |
//! | each: the transaction with its witness | its own |
//! | number of fee deltas of transactions that are not in the mempool | count |
//! | each: txid, fee delta | 32, 8 |
//! | double SHA-256 of everything before | 32 |
//!
//! Transactions are in admission order, parents first.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use synod_primitives::encode::write_count;
use synod_primitives::{DecodeError, Reader, Transaction, Txid, sha256d};

use crate::admission::{Context, Options};
use crate::entry::Entry;
use crate::graph::Slots;
use crate::policy::Policy;
use crate::pool::{MAX_FEE_DELTAS, Mempool};

const MAGIC: &[u8; 8] = b"SYNDPOOL";
const VERSION: u8 = 1;
const CHECKSUM_SIZE: usize = 32;
/// The minimum size of a saved transaction.
const MIN_TRANSACTION_SIZE: usize = 8 + 8 + 10;
/// The bytes of a saved fee delta.
const DELTA_SIZE: usize = 32 + 8;

/// A mempool that was read from bytes; nothing in it is checked yet.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SavedMempool {
    /// The transactions, parents first.
    pub transactions: Vec<SavedTransaction>,
    /// Operators' fee deltas of other transactions, in satoshis.
    pub fee_deltas: Vec<(Txid, i64)>,
}

/// A transaction that was read from bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SavedTransaction {
    /// The transaction.
    pub transaction: Arc<Transaction>,
    /// When it came, in seconds since 1970.
    pub arrived_at: u64,
    /// The operator's fee delta in satoshis.
    pub fee_delta_sat: i64,
}

/// The result of restoring a saved mempool.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Restored {
    /// Transactions that are entries again.
    pub admitted: usize,
    /// Transactions that had waited too long.
    pub expired: usize,
    /// Transactions that are refused now.
    pub refused: usize,
}

/// Bytes that are not a saved mempool.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SaveError {
    /// The magic bytes are missing.
    #[error("this is not a saved mempool")]
    Magic,
    /// The format has another version.
    #[error(
        "the saved mempool has version {0}, this build supports versions up to {VERSION}: use the \
         newer program that wrote it"
    )]
    Version(u8),
    /// The checksum does not match the bytes.
    #[error("the checksum does not match")]
    Checksum,
    /// The data is truncated or contains a malformed transaction.
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

impl Mempool {
    /// Returns all entries and fee deltas as they are saved; the transactions are shared.
    #[must_use]
    pub fn save(&self) -> SavedMempool {
        let all: Slots = self.graph.orders().by_arrival(None).collect();
        let entries = self.graph.sorted(&all).into_iter();
        let entries = entries.map(|slot| self.graph.entry(slot));
        let others = self.fee_deltas.iter();
        SavedMempool {
            transactions: entries.map(SavedTransaction::of).collect(),
            fee_deltas: others
                .filter(|(txid, _)| self.find(txid).is_none())
                .map(|(txid, delta)| (*txid, *delta))
                .collect(),
        }
    }

    /// Restores the fee deltas. Call this first, because the admission of transactions may depend on them.
    pub fn restore_fee_deltas(&mut self, saved: &SavedMempool) {
        for (txid, delta) in &saved.fee_deltas {
            let _is_full = self.prioritise(*txid, *delta).is_err();
        }
        for it in saved.transactions.iter().filter(|it| it.fee_delta_sat != 0) {
            let txid = it.transaction.txid();
            if !self.fee_deltas.contains_key(&txid) {
                let _is_full = self.prioritise(txid, it.fee_delta_sat).is_err();
            }
        }
    }

    /// Admits the transactions of a saved mempool that are still valid, as if they came again,
    /// but with their old time of arrival.
    ///
    /// The caller has fetched the coins that [`Mempool::wanted_coins`] returns for each.
    pub fn restore(&mut self, saved: &SavedMempool, context: &Context<'_>) -> Restored {
        self.restore_fee_deltas(saved);
        let mut young = Vec::new();
        for it in &saved.transactions {
            if let Some(options) = it.options(&self.policy, context.now) {
                // What is refused is counted below.
                let _ = self.accept(&it.transaction, context, options);
                young.push(it.transaction.wtxid());
            }
        }
        let here = young.iter().filter(|it| self.find_by_wtxid(it).is_some());
        let admitted = here.count();
        Restored {
            admitted,
            expired: saved.transactions.len() - young.len(),
            refused: young.len() - admitted,
        }
    }
}

impl SavedTransaction {
    /// Returns an entry as it is saved.
    #[must_use]
    pub fn of(entry: &Entry) -> Self {
        Self {
            transaction: Arc::clone(entry.transaction()),
            arrived_at: entry.arrival().time,
            fee_delta_sat: entry.cost().fee_delta_sat,
        }
    }

    /// Returns how the transaction is to be admitted again; `None` when it has waited too long.
    #[must_use]
    pub fn options(&self, policy: &Policy, now: u64) -> Option<Options> {
        let oldest_kept = now.saturating_sub(policy.expiry_s);
        (self.arrived_at >= oldest_kept).then_some(Options {
            arrived_at: Some(self.arrived_at),
            ..Options::default()
        })
    }
}

impl SavedMempool {
    /// Merges successive saves: each transaction once, parents first, with its latest fee delta.
    #[must_use]
    pub fn join(parts: Vec<Self>) -> Self {
        let mut transactions: Vec<SavedTransaction> = Vec::new();
        let mut places = BTreeMap::new();
        let mut deltas = BTreeMap::new();
        for part in parts {
            deltas.extend(part.fee_deltas);
            for it in part.transactions {
                let txid = it.transaction.txid();
                deltas.insert(txid, it.fee_delta_sat);
                let place = *places.entry(txid).or_insert(transactions.len());
                match transactions.get_mut(place) {
                    Some(before) => *before = it,
                    None => transactions.push(it),
                }
            }
        }
        for it in &mut transactions {
            it.fee_delta_sat = deltas.remove(&it.transaction.txid()).unwrap_or(0);
        }
        Self {
            transactions: parents_first(&transactions, &places),
            fee_deltas: deltas.into_iter().filter(|(_, sat)| *sat != 0).collect(),
        }
    }

    /// Encodes a mempool.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = MAGIC.to_vec();
        out.push(VERSION);
        write_count(&mut out, self.transactions.len());
        for it in &self.transactions {
            out.extend_from_slice(&it.arrived_at.to_le_bytes());
            out.extend_from_slice(&it.fee_delta_sat.to_le_bytes());
            out.extend_from_slice(it.transaction.raw());
        }
        write_count(&mut out, self.fee_deltas.len());
        for (txid, delta) in &self.fee_deltas {
            out.extend_from_slice(txid.as_bytes());
            out.extend_from_slice(&delta.to_le_bytes());
        }
        let checksum = sha256d(&out);
        out.extend_from_slice(&checksum);
        out
    }

    /// Decodes a saved mempool.
    ///
    /// # Errors
    /// The magic, version, checksum or encoding is invalid.
    pub fn decode(bytes: &Bytes) -> Result<Self, SaveError> {
        let body = check_frame(bytes)?;
        let mut reader = Reader::new(&body);
        reader.read_slice(MAGIC.len() + 1)?;
        let count = reader.read_count_of(MIN_TRANSACTION_SIZE)?;
        let mut saved = Self::default();
        for _ in 0..count {
            let arrived_at = reader.read_u64()?;
            let fee_delta_sat = reader.read_i64()?;
            let transaction = Transaction::read(&mut reader)?.into();
            saved.transactions.push(SavedTransaction {
                transaction,
                arrived_at,
                fee_delta_sat,
            });
        }
        let deltas = reader.read_count_of(DELTA_SIZE)?;
        for _ in 0..deltas.min(MAX_FEE_DELTAS) {
            let txid = Txid::from_bytes(reader.read_array()?);
            saved.fee_deltas.push((txid, reader.read_i64()?));
        }
        reader.finish()?;
        Ok(saved)
    }
}

/// Sorts transactions so that each comes after those that it spends from, and otherwise stays where
/// it was; `places` gives the position of each.
fn parents_first(
    transactions: &[SavedTransaction],
    places: &BTreeMap<Txid, usize>,
) -> Vec<SavedTransaction> {
    let mut sorted = Vec::with_capacity(transactions.len());
    let mut is_sorted = vec![false; transactions.len()];
    for first in 0..transactions.len() {
        let mut open = vec![(first, false)];
        while let Some((place, has_parents)) = open.pop() {
            if is_sorted[place] {
                continue;
            }
            let it = &transactions[place];
            if has_parents {
                is_sorted[place] = true;
                sorted.push(it.clone());
                continue;
            }
            open.push((place, true));
            let inputs = it.transaction.inputs().iter();
            let parents = inputs.filter_map(|input| places.get(&input.prevout.txid));
            open.extend(parents.filter(|it| !is_sorted[**it]).map(|it| (*it, false)));
        }
    }
    sorted
}

/// Checks the framing around the content; returns the bytes without the checksum.
fn check_frame(bytes: &Bytes) -> Result<Bytes, SaveError> {
    if !bytes.starts_with(MAGIC) {
        return Err(SaveError::Magic);
    }
    match bytes.get(MAGIC.len()) {
        Some(&VERSION) => {}
        Some(version) => return Err(SaveError::Version(*version)),
        None => return Err(DecodeError::Truncated.into()),
    }
    let end = bytes
        .len()
        .checked_sub(CHECKSUM_SIZE)
        .filter(|end| *end > MAGIC.len());
    let body = bytes.slice(..end.ok_or(DecodeError::Truncated)?);
    if sha256d(&body) != bytes[body.len()..] {
        return Err(SaveError::Checksum);
    }
    Ok(body)
}

#[cfg(test)]
mod tests;
