//! Reading key-value stores. A `bound` excludes that transaction and all later ones.

use std::collections::HashMap;

use synod_primitives::{Header, Txid};
use synod_records::Outcome;

use super::kv_rows::{self, CURRENT_VERSIONS, GRANTS, Grant};
use super::query::{Query, query};
use super::value::{Row, bytes_column};
use super::{Reader, StoreError, TxNumber};

/// A write in a block.
#[derive(Clone, Debug)]
pub(crate) struct WriteRow {
    pub(crate) store: String,
    pub(crate) author: Vec<u8>,
    pub(crate) outcome: Outcome,
}

/// A version of a key, in a block.
#[derive(Clone, Debug)]
pub(crate) struct VersionRow {
    pub(crate) key: String,
    pub(crate) number: TxNumber,
    pub(crate) txid: Txid,
    pub(crate) author: Vec<u8>,
    /// The block's time in Unix seconds.
    pub(crate) time: u32,
    is_deleted: bool,
    /// Long values are read by [`Reader::kv_value`], once they are known to fit a page.
    short_value: Option<String>,
}

/// The keys from `from` up to, but excluding, `to`, in byte order.
#[derive(Clone, Debug)]
pub(crate) struct KeyRange {
    pub(crate) from: String,
    to: Vec<u8>,
}

impl KeyRange {
    /// The keys with a prefix that follow a key.
    pub(crate) fn new(prefix: &str, after: Option<&str>) -> Self {
        let next = after.map(|key| format!("{key}\0")).unwrap_or_default();
        Self {
            from: next.max(prefix.to_owned()),
            // UTF-8 never has this byte.
            to: [prefix.as_bytes(), &[0xff]].concat(),
        }
    }

    pub(crate) fn ends_after(&self, key: &str) -> bool {
        key.as_bytes() < self.to.as_slice()
    }

    /// Begins a query whose first parameters are the store and this range.
    fn query<'v>(&'v self, sql: &'static str, store: &'v str) -> Query<'v> {
        let query = query(sql).bind(store.as_bytes());
        query.bind(self.from.as_bytes()).bind(&self.to[..])
    }
}

/// Makes a statement for [`version`]: the tables that end with `kv_versions AS v`, and the conditions.
macro_rules! select_versions {
    ($tables:literal, $rest:literal) => {
        concat!(
            "SELECT v.key, v.tx_id, v.is_deleted, CASE WHEN length(v.value) <= 4096 THEN v.value END AS value,
             w.txid, w.author, blocks.header FROM ",
            $tables,
            " CROSS JOIN kv_writes AS w CROSS JOIN blocks
             WHERE w.tx_id = v.tx_id AND blocks.height = (v.tx_id >> 20) AND ",
            $rest
        )
    };
}

fn version(row: &Row) -> Result<VersionRow, StoreError> {
    let is_short = row.try_get::<Option<&[u8]>>("value")?.is_some();
    Ok(VersionRow {
        key: kv_rows::text(row, "key")?,
        number: kv_rows::number(row)?,
        txid: kv_rows::txid(row)?,
        author: row.try_get("author")?,
        time: Header::decode(&bytes_column(row, "blocks", "header")?).time,
        is_deleted: row.try_get::<i64>("is_deleted")? != 0,
        short_value: is_short.then(|| kv_rows::text(row, "value")).transpose()?,
    })
}

/// Reads the first column of a row of `kv_versions`.
fn first_text(row: &Row, column: &'static str) -> Result<String, StoreError> {
    String::from_utf8(row.get(0)?)
        .map_err(|error| StoreError::bad_row("kv_versions", column, error))
}

fn count(limit: usize) -> i64 {
    i64::try_from(limit).unwrap_or(i64::MAX)
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Finds the last grants of stores before a bound; stores that do not exist by then are left out.
    pub(crate) async fn kv_grants(
        &mut self,
        stores: &[&str],
        bound: TxNumber,
    ) -> Result<Vec<Grant>, StoreError> {
        let rows = GRANTS.fetch(&mut self.tx, stores, |it| {
            [it.as_bytes().into(), bound.into()]
        });
        rows.await?.iter().map(Grant::of).collect()
    }

    /// Lists the names of the stores that follow a name.
    pub(crate) async fn kv_store_names(
        &mut self,
        after: &str,
        limit: usize,
    ) -> Result<Vec<String>, StoreError> {
        let sql = "SELECT store, min(tx_id) AS tx_id FROM kv_stores WHERE store > $1
                   GROUP BY store ORDER BY store LIMIT $2";
        let query = query(sql).bind(after.as_bytes()).bind(count(limit));
        let rows = query.fetch_all(&mut self.tx).await?;
        rows.iter().map(|row| kv_rows::text(row, "store")).collect()
    }

    /// Finds the write of a transaction.
    pub(crate) async fn kv_write(
        &mut self,
        number: TxNumber,
    ) -> Result<Option<WriteRow>, StoreError> {
        let sql = "SELECT tx_id, store, author, outcome FROM kv_writes WHERE tx_id = $1";
        let row = query(sql).bind(number).fetch_optional(&mut self.tx).await?;
        row.map(|row| {
            Ok(WriteRow {
                store: kv_rows::text(&row, "store")?,
                author: row.try_get("author")?,
                outcome: kv_rows::outcome(&row)?,
            })
        })
        .transpose()
    }

    /// Finds the current versions of keys; absent keys are left out.
    pub(crate) async fn kv_current_versions(
        &mut self,
        store: &str,
        keys: &[&str],
    ) -> Result<HashMap<String, Txid>, StoreError> {
        let rows = CURRENT_VERSIONS.fetch(&mut self.tx, keys, |key| {
            [store.as_bytes().into(), key.as_bytes().into()]
        });
        let version = |row: &Row| Ok((kv_rows::text(row, "key")?, kv_rows::txid(row)?));
        rows.await?.iter().map(version).collect()
    }

    async fn kv_versions(&mut self, query: Query<'_>) -> Result<Vec<VersionRow>, StoreError> {
        let rows = query.fetch_all(&mut self.tx).await?;
        rows.iter().map(version).collect()
    }

    /// Lists the versions of a key before a bound, newest first.
    pub(crate) async fn kv_history(
        &mut self,
        (store, key): (&str, &str),
        bound: TxNumber,
        limit: usize,
    ) -> Result<Vec<VersionRow>, StoreError> {
        let sql = select_versions!(
            "kv_versions AS v",
            "v.store = $1 AND v.key = $2 AND v.tx_id < $3 ORDER BY v.tx_id DESC LIMIT $4"
        );
        let query = query(sql).bind(store.as_bytes()).bind(key.as_bytes());
        self.kv_versions(query.bind(bound).bind(count(limit))).await
    }

    /// Lists by key the current versions that precede a bound.
    pub(crate) async fn kv_unchanged_since(
        &mut self,
        (store, keys): (&str, &KeyRange),
        bound: TxNumber,
        limit: usize,
    ) -> Result<Vec<VersionRow>, StoreError> {
        // Speed: with the limit outside the subquery, PostgreSQL may join every version of the store.
        let sql = select_versions!(
            "(SELECT store, key, tx_id FROM kv_keys WHERE store = $1 AND key >= $2 AND key < $3 AND tx_id < $4
              ORDER BY key LIMIT $5) AS k CROSS JOIN kv_versions AS v",
            "v.store = k.store AND v.key = k.key AND v.tx_id = k.tx_id ORDER BY k.key"
        );
        let query = keys.query(sql, store).bind(bound).bind(count(limit));
        self.kv_versions(query).await
    }

    /// Lists by key the versions that were current at a bound, and have been replaced or deleted since.
    pub(crate) async fn kv_replaced_since(
        &mut self,
        (store, keys): (&str, &KeyRange),
        bound: TxNumber,
        limit: usize,
    ) -> Result<Vec<VersionRow>, StoreError> {
        // Speed: `substr` keeps the planner on the index of the few later versions, and off that of all keys.
        let sql = select_versions!(
            "kv_versions AS later CROSS JOIN kv_versions AS v",
            "later.store = $1 AND substr(later.key, 1) >= $2 AND substr(later.key, 1) < $3
             AND later.tx_id >= $4 AND later.previous < $4
             AND v.store = later.store AND v.key = later.key AND v.tx_id = later.previous
             ORDER BY substr(later.key, 1) LIMIT $5"
        );
        let query = keys.query(sql, store).bind(bound).bind(count(limit));
        self.kv_versions(query).await
    }

    /// Lists the versions from a transaction on, in chain order and then by key.
    pub(crate) async fn kv_changes(
        &mut self,
        (store, keys): (&str, &KeyRange),
        first: TxNumber,
        limit: usize,
    ) -> Result<Vec<VersionRow>, StoreError> {
        let sql = select_versions!(
            "kv_versions AS v",
            "v.store = $1 AND substr(v.key, 1) >= $2 AND substr(v.key, 1) < $3 AND v.tx_id >= $4
             ORDER BY v.tx_id, v.key LIMIT $5"
        );
        let query = keys.query(sql, store).bind(first).bind(count(limit));
        self.kv_versions(query).await
    }

    /// Takes the value of a version; `None` for a deletion.
    pub(crate) async fn kv_value(
        &mut self,
        store: &str,
        version: &mut VersionRow,
    ) -> Result<Option<String>, StoreError> {
        if version.is_deleted {
            return Ok(None);
        }
        if let Some(value) = version.short_value.take() {
            return Ok(Some(value));
        }
        let sql =
            "SELECT tx_id, value FROM kv_versions WHERE store = $1 AND key = $2 AND tx_id = $3";
        let query = query(sql).bind(store.as_bytes());
        let query = query.bind(version.key.as_bytes()).bind(version.number);
        let row = query.fetch_optional(&mut self.tx).await?;
        let missing = || StoreError::bad_row("kv_versions", "value", version.number.column());
        kv_rows::text(&row.ok_or_else(missing)?, "value").map(Some)
    }

    /// Lists the stores in which a key was ever set.
    pub(crate) async fn kv_stores_with_key(
        &mut self,
        key: &str,
        limit: u32,
    ) -> Result<Vec<String>, StoreError> {
        let sql = "SELECT DISTINCT store FROM kv_versions
                   WHERE key = $1 AND previous IS NULL AND is_deleted = 0 ORDER BY store LIMIT $2";
        let statement = query(sql).bind(key.as_bytes()).bind(limit);
        let rows = statement.fetch_all(&mut self.tx).await?;
        rows.iter().map(|row| first_text(row, "store")).collect()
    }

    /// Lists the keys of a store's last `limit` deletions that have no value again, the newest first.
    pub(crate) async fn kv_deleted_keys(
        &mut self,
        store: &str,
        limit: usize,
    ) -> Result<Vec<String>, StoreError> {
        let sql = "SELECT key FROM (
                       SELECT key, tx_id FROM kv_versions WHERE store = $1 AND is_deleted = 1
                       ORDER BY tx_id DESC LIMIT $2) AS deleted
                   WHERE NOT EXISTS (SELECT 1 FROM kv_keys WHERE store = $1 AND kv_keys.key = deleted.key)
                   ORDER BY tx_id DESC";
        let statement = query(sql).bind(store.as_bytes()).bind(count(limit));
        let rows = statement.fetch_all(&mut self.tx).await?;
        rows.iter().map(|row| first_text(row, "key")).collect()
    }
}
