//! Applies the writes of blocks to the key-value stores, and undoes them.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use synod_primitives::{OutPoint, Transaction, Txid};
use synod_records::{Access, Outcome, Payload};

use super::bulk::Bulk;
use super::kv_rows::{self, CURRENT_VERSIONS, GRANTS, Grant};
use super::read_transactions::stored;
use super::value::Value;
use super::{StoreError, TxNumber, WriteTx};
use crate::kv::{KvWrite, payload_of};

/// A payload in a block, before its author is looked up.
#[derive(Debug)]
pub(crate) struct BlockPayload {
    number: TxNumber,
    txid: Txid,
    first_input: OutPoint,
    payload: Payload,
}

impl BlockPayload {
    pub(crate) fn of(transaction: &Transaction, number: TxNumber) -> Option<Self> {
        Some(Self {
            payload: payload_of(transaction)?,
            number,
            txid: transaction.txid(),
            first_input: transaction.inputs().first()?.prevout,
        })
    }
}

/// The version of each key that is not deleted, by store and key.
type Versions = HashMap<String, HashMap<String, (TxNumber, Txid)>>;

/// The rows that writes add.
#[derive(Default)]
struct Rows<'w> {
    writes: Vec<[Value<'w>; 5]>,
    grants: Vec<[Value<'w>; 3]>,
    versions: Vec<[Value<'w>; 6]>,
    /// The last version of each changed key, by store and key; `None` if that deletes it.
    keys: BTreeMap<(&'w str, &'w str), Option<(TxNumber, Txid)>>,
}

impl<'w> Rows<'w> {
    /// Decides on writes in chain order, from the state before the first.
    fn of(
        writes: &'w [(TxNumber, KvWrite)],
        mut stores: HashMap<String, Access>,
        before: &Versions,
    ) -> Self {
        let mut rows = Self::default();
        for (number, write) in writes {
            let (name, number) = (write.store(), *number);
            let store = Value::from(name.as_bytes());
            let current = |rows: &Self, key: &str| match rows.keys.get(&(name, key)) {
                Some(changed) => *changed,
                None => before.get(name)?.get(key).copied(),
            };
            let version_of = |key: &str| current(&rows, key).map(|(_, txid)| txid.to_bytes());
            let outcome = (write.payload).outcome(&write.author, stores.get(name), version_of);
            rows.writes.push([
                number.into(),
                write.txid.into(),
                store.clone(),
                write.author[..].into(),
                kv_rows::outcome_name(outcome).into(),
            ]);
            if outcome != Outcome::Applied {
                continue;
            }
            if let Some(access) = write.grant() {
                let writers = kv_rows::encode_writers(&access.writers).into();
                rows.grants.push([store.clone(), number.into(), writers]);
                stores.insert(name.to_owned(), access);
            }
            for change in write.changes() {
                let (previous, value) = (current(&rows, &change.key), change.value.as_deref());
                rows.versions.push([
                    store.clone(),
                    change.key.as_bytes().into(),
                    number.into(),
                    previous.map(|(number, _)| number.column()).into(),
                    i64::from(value.is_none()).into(),
                    value.unwrap_or_default().as_bytes().into(),
                ]);
                let version = value.map(|_| (number, write.txid));
                rows.keys.insert((name, &change.key), version);
            }
        }
        rows
    }
}

/// # Errors
/// Each of them fails when the database does.
impl WriteTx<'_> {
    /// Applies payloads in chain order. The outputs that their transactions spend must be in the index.
    pub(super) fn apply_payloads(&self, payloads: Vec<BlockPayload>) -> Result<(), StoreError> {
        if payloads.is_empty() {
            return Ok(());
        }
        let spent: Vec<OutPoint> = payloads.iter().map(|it| it.first_input).collect();
        let spent = self.find_outputs(&spent)?;
        let with_author = |it: BlockPayload| {
            let spent = spent.get(&it.first_input);
            let output = &spent.ok_or(StoreError::MissingCoin(it.first_input))?.output;
            let write = KvWrite {
                txid: it.txid,
                author: output.script_pubkey.as_bytes().to_vec(),
                payload: it.payload,
            };
            Ok((it.number, write))
        };
        let writes: Result<Vec<_>, StoreError> = payloads.into_iter().map(with_author).collect();
        let writes = writes?;
        let (stores, versions) = (self.find_stores(&writes)?, self.find_versions(&writes)?);
        self.insert_kv_rows(Rows::of(&writes, stores, &versions))
    }

    fn find_stores(
        &self,
        writes: &[(TxNumber, KvWrite)],
    ) -> Result<HashMap<String, Access>, StoreError> {
        let names: BTreeSet<&str> = writes.iter().map(|(_, it)| it.store()).collect();
        let names = names
            .iter()
            .map(|name| [name.as_bytes().into(), i64::MAX.into()]);
        let rows = self.tx.run_bulk(&GRANTS, names)?.rows;
        let access = |row| Grant::of(row).map(|it| (it.store, it.access));
        rows.iter().map(access).collect()
    }

    /// Finds the versions of the keys that writes check or change.
    fn find_versions(&self, writes: &[(TxNumber, KvWrite)]) -> Result<Versions, StoreError> {
        let mut keys = BTreeSet::new();
        for (_, write) in writes {
            let changed = write.changes().iter().map(|it| it.key.as_str());
            let own = changed.chain(write.checked_keys());
            keys.extend(own.map(|key| [write.store(), key]));
        }
        let keys = keys.iter().map(|it| it.map(|text| text.as_bytes().into()));
        let mut versions = Versions::new();
        for row in self.tx.run_bulk(&CURRENT_VERSIONS, keys)?.rows {
            let version = (kv_rows::number(&row)?, kv_rows::txid(&row)?);
            let store = versions.entry(kv_rows::text(&row, "store")?).or_default();
            store.insert(kv_rows::text(&row, "key")?, version);
        }
        Ok(versions)
    }

    fn insert_kv_rows(&self, rows: Rows<'_>) -> Result<(), StoreError> {
        const PUT: Bulk = Bulk {
            head: "INSERT INTO kv_keys (store, key, tx_id)",
            tail: "ON CONFLICT (store, key) DO UPDATE SET tx_id = excluded.tx_id",
        };
        const DELETE: Bulk = Bulk {
            head: "WITH given (store, key) AS (",
            tail: ") DELETE FROM kv_keys WHERE (store, key) IN (SELECT * FROM given)",
        };
        let tx = &self.tx;
        let sql = "INSERT INTO kv_writes (tx_id, txid, store, author, outcome)";
        tx.run_bulk(&Bulk::insert(sql), rows.writes.into_iter())?;
        let sql = "INSERT INTO kv_stores (store, tx_id, writers)";
        tx.run_bulk(&Bulk::insert(sql), rows.grants.into_iter())?;
        let sql = "INSERT INTO kv_versions (store, key, tx_id, previous, is_deleted, value)";
        tx.run_bulk(&Bulk::insert(sql), rows.versions.into_iter())?;
        let (mut put, mut deleted) = (Vec::new(), Vec::new());
        for ((store, key), version) in rows.keys {
            let [store, key] = [store, key].map(|text| Value::from(text.as_bytes()));
            match version {
                Some((number, _)) => put.push([store, key, number.into()]),
                None => deleted.push([store, key]),
            }
        }
        tx.run_bulk(&PUT, put.into_iter())?;
        tx.run_bulk(&DELETE, deleted.into_iter())?;
        Ok(())
    }

    /// Undoes the writes of all blocks above a height.
    pub(super) fn undo_payloads(&self, height: u32) -> Result<(), StoreError> {
        for sql in [
            "DELETE FROM kv_keys WHERE (store, key) IN (SELECT store, key FROM kv_versions
             WHERE (store, tx_id) IN (SELECT store, tx_id FROM kv_writes WHERE tx_id >= $1))",
            // Of the undone versions of a key only the first can replace one that stays.
            "INSERT INTO kv_keys (store, key, tx_id) SELECT store, key, previous FROM kv_versions
             WHERE (store, tx_id) IN (SELECT store, tx_id FROM kv_writes WHERE tx_id >= $1) AND previous < $1",
            "DELETE FROM kv_versions WHERE (store, tx_id) IN (SELECT store, tx_id FROM kv_writes WHERE tx_id >= $1)",
            "DELETE FROM kv_stores WHERE (store, tx_id) IN (SELECT store, tx_id FROM kv_writes WHERE tx_id >= $1)",
            "DELETE FROM kv_writes WHERE tx_id >= $1",
        ] {
            self.tx.run(sql, &[TxNumber::new(height + 1, 0).into()])?;
        }
        Ok(())
    }

    /// Applies the next payloads in blocks that an earlier release indexed; returns whether there were any.
    pub(crate) fn apply_payload_backlog(&self) -> Result<bool, StoreError> {
        let sql = "SELECT id, txid, fee_sat, raw FROM kv_backlog CROSS JOIN transactions
                   WHERE transactions.id = kv_backlog.tx_id ORDER BY kv_backlog.tx_id LIMIT 256";
        let found = self.tx.rows(sql, &[], stored)?;
        let Some(last) = found.last() else {
            return Ok(false);
        };
        let payloads = found
            .iter()
            .filter_map(|it| BlockPayload::of(&it.transaction, it.number));
        self.apply_payloads(payloads.collect())?;
        let sql = "DELETE FROM kv_backlog WHERE tx_id <= $1";
        self.tx.run(sql, &[last.number.into()])?;
        Ok(true)
    }
}
