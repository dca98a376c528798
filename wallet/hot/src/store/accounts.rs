//! The index of deposits, withdrawals and payouts.

use std::collections::HashMap;

use serde::Serialize;
use serde_json::json;
use sqlx::{QueryBuilder, Row, Sqlite, sqlite::SqliteRow};
use synod_api::wallet::DepositState;
use synod_wallet_core::bitcoin::{Txid, hex::DisplayHex as _};

use super::{
    Store, StoreError,
    row::{hash, txid_list, variant},
};

/// Begins a query of entries.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT *, (kind, position) IN (SELECT kind, entry FROM withheld_entries) AS is_withheld, \
             (SELECT json_extract(body, '$.withdrawal.amount_sat') FROM account_events \
             WHERE account_events.entry = position AND +superseded_at IS NULL) AS reported_sat FROM account_entries AS entry ",
            $rest
        )
    };
}

/// What an entry represents.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    Deposit,
    Withdrawal,
    Payout,
}

/// The parts of an object whose change is an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Snapshot {
    pub(crate) state: Option<String>,
    pub(crate) txid: Option<String>,
    pub(crate) reference: Option<String>,
    /// Whether a payout is held, a deposit is immature, or a confirmed withdrawal or payout is not settled.
    pub(crate) is_waiting: bool,
}

/// An object in the index.
#[derive(Debug, Clone)]
pub(crate) struct Entry {
    pub(crate) position: i64,
    pub(crate) kind: Kind,
    pub(crate) id: String,
    pub(crate) reported: Snapshot,
    /// Whether a restore has held back the event of that snapshot.
    pub(crate) is_withheld: bool,
    /// The amount in the last event of a withdrawal. It falls when a rescan finds its change.
    pub(crate) reported_sat: Option<u64>,
}

/// What the states of a transaction's objects depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Mark {
    /// `None` until it has reached the network.
    pub(crate) stage: Option<DepositState>,
    pub(crate) involvement: u32,
}

/// The entries that some changed transactions or new payments concern.
#[derive(Debug, Default)]
pub(crate) struct Discovery {
    pub(crate) entries: Vec<(Kind, String)>,
    pub(crate) marks: Vec<(Txid, Mark)>,
    /// Whether a conflict may have disappeared, so that a cancelled withdrawal can confirm again.
    pub(crate) reopens_cancelled: bool,
    /// The number of the last payment that it covers.
    pub(crate) last_payment: i64,
}

/// Which entries of one kind are listed.
#[derive(Debug, Clone)]
pub struct AccountFilter<S> {
    /// Their state.
    pub state: Option<S>,
    /// The address of a deposit, or the request id of a withdrawal.
    pub reference: Option<String>,
    /// The cursor of the page.
    pub from: Option<i64>,
    /// The most entries.
    pub limit: usize,
}

/// Returns the name that a kind or state has in the API.
pub(crate) fn name(variant: impl Serialize) -> String {
    json!(variant).as_str().unwrap_or_default().to_owned()
}

/// The account tables of a wallet's database. Writes do not change the wallet's revision.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AccountStore<'a>(pub(crate) &'a Store);

impl AccountStore<'_> {
    pub(crate) async fn marks(self, txids: &[Txid]) -> Result<HashMap<Txid, Mark>, StoreError> {
        let table = "account_transactions";
        let query = "SELECT txid, stage, involvement FROM account_transactions WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
        let query = sqlx::query_as(query).bind(txid_list(txids));
        let rows: Vec<(Vec<u8>, String, u32)> =
            query.fetch_all(&mut *self.0.connection().await?).await?;
        let mut marks = HashMap::new();
        for (txid, stage, involvement) in rows {
            let stage = serde_json::from_str(&stage).map_err(|_| broken(table, "stage"))?;
            marks.insert(hash(table, "txid", &txid)?, Mark { stage, involvement });
        }
        Ok(marks)
    }

    /// Returns the numbers and txids of the oldest payments that are not indexed, alone or with a backlog.
    pub(crate) async fn new_payments(self, limit: u32) -> Result<Vec<(i64, Txid)>, StoreError> {
        let query = "SELECT id, txid FROM payments WHERE id > (SELECT payment FROM account_progress) AND NOT EXISTS ( \
             SELECT 1 FROM account_backlog CROSS JOIN checkpoint_transactions \
             WHERE payments.id <= last_payment AND txid = payments.txid AND sequence BETWEEN first_sequence AND last_sequence) \
             ORDER BY id LIMIT ?";
        let rows: Vec<(i64, Vec<u8>)> = sqlx::query_as(query)
            .bind(limit)
            .fetch_all(&mut *self.0.connection().await?)
            .await?;
        rows.iter()
            .map(|(id, txid)| Ok((*id, hash("payments", "txid", txid)?)))
            .collect()
    }

    /// Records that the settled transactions up to a cursor are indexed.
    pub(crate) async fn set_settled(self, cursor: i64) -> Result<(), StoreError> {
        self.0
            .run(
                sqlx::query("UPDATE account_progress SET settled = ?1 WHERE settled < ?1")
                    .bind(cursor),
            )
            .await?;
        Ok(())
    }

    /// Opens the payouts that are not indexed, and the withheld entries of the kinds that are `released`.
    pub(crate) async fn open_due(self, released: &[Kind]) -> Result<(), StoreError> {
        let statements = "UPDATE account_entries SET is_open = 1 WHERE NOT is_open \
             AND position IN (SELECT entry FROM withheld_entries WHERE kind IN (SELECT value FROM json_each(?))); \
             INSERT OR IGNORE INTO account_entries (kind, id) \
             SELECT 'payout', id FROM payouts WHERE id > (SELECT payout FROM account_progress) ORDER BY id; \
             UPDATE account_progress SET payout = (SELECT max(id) FROM payouts) WHERE payout < (SELECT max(id) FROM payouts)";
        let query = sqlx::query(statements).bind(json!(released).to_string());
        self.0.run(query).await.map(drop)
    }

    /// Opens entries, in one commit with the marks that caused that.
    pub(crate) async fn open(self, found: &Discovery) -> Result<(), StoreError> {
        let statements = "INSERT INTO account_entries (kind, id) SELECT value ->> 0, value ->> 1 FROM json_each(?) WHERE true \
             ON CONFLICT DO UPDATE SET is_open = 1 WHERE NOT is_open; \
             REPLACE INTO account_transactions (txid, stage, involvement) SELECT unhex(value ->> 0), value ->> 1, value ->> 2 FROM json_each(?); \
             UPDATE account_entries INDEXED BY account_entries_by_txid SET is_open = 1 WHERE txid IN (SELECT value ->> 3 FROM json_each(?)); \
             UPDATE account_progress SET payment = ? WHERE payment < ?; \
             UPDATE account_entries INDEXED BY revivable_withdrawals SET is_open = 1 \
             WHERE ? AND kind = 'withdrawal' AND state = 'cancelled' AND NOT is_refused";
        let marks = Vec::from_iter(found.marks.iter().map(|(txid, mark)| {
            let (stored, stage) = (txid[..].to_lower_hex_string(), json!(mark.stage));
            (
                stored,
                stage.to_string(),
                mark.involvement,
                txid.to_string(),
            )
        }));
        let marks = json!(marks).to_string();
        let query = sqlx::query(statements)
            .bind(json!(found.entries).to_string())
            .bind(&marks)
            .bind(&marks)
            .bind(found.last_payment)
            .bind(found.last_payment)
            .bind(found.reopens_cancelled);
        self.0.run(query).await.map(drop)
    }

    /// Opens the withdrawals whose current attempt is one of these.
    pub(crate) async fn open_withdrawals(self, txids: &[Txid]) -> Result<(), StoreError> {
        let update = "UPDATE account_entries INDEXED BY account_entries_by_txid SET is_open = 1 \
             WHERE txid IN (SELECT value FROM json_each(?)) AND kind = 'withdrawal' AND NOT is_open";
        let shown = Vec::from_iter(txids.iter().map(Txid::to_string));
        self.0
            .run(sqlx::query(update).bind(json!(shown).to_string()))
            .await?;
        Ok(())
    }

    /// Returns the open entries after a position, without the payouts that are still queued as reported. If the wallet
    /// `is_unchanged` since the last update, the states that only its changes can end are left out too.
    pub(crate) async fn open_entries(
        self,
        after: i64,
        limit: u32,
        is_unchanged: bool,
    ) -> Result<Vec<Entry>, StoreError> {
        let query = select!(
            "INDEXED BY open_account_entries WHERE is_open AND position > ? \
             AND NOT (state IS 'queued' AND (SELECT stage FROM payouts WHERE id = CAST(entry.id AS INTEGER) AND (hold IS NOT NULL) = is_waiting) IS 'queued') \
             AND NOT (? AND coalesce(state, '') IN ('draft', 'pending', 'suspended') AND NOT is_withheld) ORDER BY position LIMIT ?"
        );
        let rows = sqlx::query(query)
            .bind(after)
            .bind(is_unchanged)
            .bind(limit)
            .fetch_all(&mut *self.0.connection().await?)
            .await?;
        rows.iter().map(read_entry).collect()
    }

    /// Lists entries, newest first, and returns the cursor of the next page.
    pub(crate) async fn entries<S: Serialize + Sync>(
        self,
        kind: Kind,
        filter: &AccountFilter<S>,
    ) -> Result<(Vec<Entry>, Option<String>), StoreError> {
        let mut query = QueryBuilder::<Sqlite>::new(select!("WHERE kind = "));
        query.push_bind(name(kind));
        query
            .push(" AND position <= ")
            .push_bind(filter.from.unwrap_or(i64::MAX));
        // A removed withdrawal is closed, and has no state.
        query.push(" AND (is_open OR state IS NOT NULL)");
        if let Some(state) = &filter.state {
            query.push(" AND state = ").push_bind(name(state));
        }
        if let Some(reference) = &filter.reference {
            query.push(" AND reference = ").push_bind(reference.clone());
        }
        query
            .push(" ORDER BY position DESC LIMIT ")
            .push_bind(crate::responses::count(filter.limit + 1));
        let rows = query
            .build()
            .fetch_all(&mut *self.0.connection().await?)
            .await?;
        let mut entries: Vec<Entry> = rows.iter().map(read_entry).collect::<Result<_, _>>()?;
        let next = entries
            .get(filter.limit)
            .map(|entry| entry.position.to_string());
        entries.truncate(filter.limit);
        Ok((entries, next))
    }

    /// Returns the entry of an object.
    pub(crate) async fn find(self, kind: Kind, id: &str) -> Result<Option<Entry>, StoreError> {
        let query = sqlx::query(select!("WHERE kind = ? AND id = ?"));
        let query = query.bind(name(kind)).bind(id);
        let row = query
            .fetch_optional(&mut *self.0.connection().await?)
            .await?;
        row.as_ref().map(read_entry).transpose()
    }

    /// Returns one payout of each batch that is signed and not confirmed, oldest first.
    pub(crate) async fn unfinished_batches(self) -> Result<Vec<i64>, StoreError> {
        let query = "SELECT min(payouts.id) FROM account_entries AS entry JOIN payouts ON payouts.id = CAST(entry.id AS INTEGER) \
             JOIN requests USING (request) WHERE (instruction = 'pay' OR state != 'failed') \
             AND entry.kind = 'payout' AND state IN ('unsent', 'pending', 'failed') GROUP BY attempt ORDER BY batch";
        Ok(sqlx::query_scalar(query)
            .fetch_all(&mut *self.0.connection().await?)
            .await?)
    }

    /// Returns whether the last event of a withdrawal has reported it as cancelled.
    pub(crate) async fn is_reported_cancelled(self, id: Txid) -> Result<bool, StoreError> {
        let query = "SELECT EXISTS (SELECT 1 FROM account_entries WHERE kind = 'withdrawal' AND id = ? AND +state = 'cancelled')";
        let query = sqlx::query_scalar(query).bind(id.to_string());
        Ok(query.fetch_one(&mut *self.0.connection().await?).await?)
    }
}

fn read_entry(row: &SqliteRow) -> Result<Entry, StoreError> {
    Ok(Entry {
        position: row.try_get("position")?,
        kind: variant("account_entries", "kind", row)?,
        id: row.try_get("id")?,
        reported: Snapshot {
            state: row.try_get("state")?,
            txid: row.try_get("txid")?,
            reference: row.try_get("reference")?,
            is_waiting: row.try_get("is_waiting")?,
        },
        is_withheld: row.try_get("is_withheld")?,
        reported_sat: row.try_get("reported_sat")?,
    })
}

impl Entry {
    /// Returns the transaction in the id of a deposit or withdrawal.
    pub(crate) fn txid(&self) -> Option<Txid> {
        self.id.split(':').next()?.parse().ok()
    }

    /// Parses the id: an outpoint, a txid or a number, by kind.
    pub(crate) fn parse_id<T: std::str::FromStr>(&self) -> Result<T, StoreError> {
        self.id.parse().map_err(|_| broken("account_entries", "id"))
    }
}

pub(super) fn broken(table: &'static str, what: &'static str) -> StoreError {
    StoreError::Broken { table, what }
}
