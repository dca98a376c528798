//! The events of deposits, withdrawals and payouts.

use std::collections::HashSet;

use serde_json::json;
use sqlx::SqliteConnection;
use synod_api::wallet::AccountEvent;
use synod_wallet_core::bitcoin::Txid;

use super::{
    StoreError,
    accounts::{AccountStore, Kind, Snapshot, broken},
    row::signed,
};
use crate::clock::Times;

/// How long an event is kept after the next one of its object, in seconds (30 days).
const RETENTION: i64 = 30 * 24 * 3600;

/// The result of deriving an entry's state.
#[derive(Debug)]
pub(crate) struct Revision {
    pub(crate) position: i64,
    pub(crate) kind: Kind,
    pub(crate) snapshot: Snapshot,
    pub(crate) is_open: bool,
    /// Whether it is a cancelled withdrawal that no node ever had.
    pub(crate) is_refused: bool,
    /// Whether the snapshot needs an event that a restore holds back.
    pub(crate) is_withheld: bool,
    pub(crate) events: Vec<AccountEvent>,
}

impl AccountStore<'_> {
    /// Stores events in one commit with the states that they report, and deletes the expired ones.
    pub(crate) async fn revise(self, revisions: &[Revision], now: u64) -> Result<(), StoreError> {
        // A claim may have removed a withdrawal since it was read, so this returns the others.
        const UPDATE: &str = "UPDATE account_entries SET state = value ->> 1, txid = value ->> 2, reference = value ->> 3, \
             is_waiting = value ->> 4, is_open = value ->> 5, is_refused = value ->> 6 \
             FROM json_each(?) WHERE position = value ->> 0 AND +is_open RETURNING position";
        const APPEND: &str = "DELETE FROM withheld_entries WHERE (kind, entry) IN (SELECT value ->> 0, value ->> 1 FROM json_each(?)); \
             UPDATE account_events SET superseded_at = ? WHERE entry IN (SELECT value ->> 1 FROM json_each(?)) AND +superseded_at IS NULL; \
             INSERT INTO account_events (entry, superseded_at, body) SELECT value ->> 0, value ->> 1, value ->> 2 FROM json_each(?); \
             INSERT OR IGNORE INTO withheld_entries (kind, entry) SELECT value ->> 0, value ->> 1 FROM json_each(?); \
             DELETE FROM account_events WHERE superseded_at < ?";
        let now = signed("account_events", "superseded_at", now)?;
        let states = Vec::from_iter(revisions.iter().map(|it| {
            let Snapshot {
                state,
                txid,
                reference,
                is_waiting,
            } = &it.snapshot;
            (
                it.position,
                state,
                txid,
                reference,
                is_waiting,
                it.is_open,
                it.is_refused,
            )
        }));
        let states = json!(states).to_string();
        self.0
            .write_unversioned(async |connection| {
                let updated = sqlx::query_scalar(UPDATE).bind(states);
                let updated: HashSet<i64> =
                    HashSet::from_iter(updated.fetch_all(&mut *connection).await?);
                let (mut reported, mut events, mut withheld) = (Vec::new(), Vec::new(), Vec::new());
                for it in revisions.iter().filter(|it| updated.contains(&it.position)) {
                    reported.extend((!it.events.is_empty()).then_some((it.kind, it.position)));
                    withheld.extend(it.is_withheld.then_some((it.kind, it.position)));
                    for (count, event) in (1..).zip(&it.events) {
                        let body = serde_json::to_string(event)
                            .map_err(|_| broken("account_events", "body"))?;
                        events.push((it.position, (count < it.events.len()).then_some(now), body));
                    }
                }
                let reported = json!(reported).to_string();
                sqlx::query(APPEND)
                    .bind(&reported)
                    .bind(now)
                    .bind(&reported)
                    .bind(json!(events).to_string())
                    .bind(json!(withheld).to_string())
                    .bind(now - RETENTION)
                    .execute(connection)
                    .await?;
                Ok(())
            })
            .await
    }

    /// Removes the withdrawal of an entry.
    pub(crate) async fn remove(self, position: i64) -> Result<(), StoreError> {
        let now = self.0.clock.now();
        self.0
            .write_unversioned(async |connection| remove(connection, position, now).await)
            .await
    }

    /// Returns the sequence number of an event.
    pub(crate) async fn find_sequence(self, id: &str) -> Result<Option<i64>, StoreError> {
        let query = sqlx::query_scalar("SELECT sequence FROM account_events WHERE id = ?").bind(id);
        Ok(query
            .fetch_optional(&mut *self.0.connection().await?)
            .await?)
    }

    /// Returns the events after a sequence number, each with its own: those of some types, or all without any.
    ///
    /// Of a removed withdrawal only the removal is listed, and only after a number from which a reader can know that withdrawal.
    pub(crate) async fn events(
        self,
        after: i64,
        types: &[&str],
        limit: u32,
    ) -> Result<Vec<(i64, AccountEvent)>, StoreError> {
        macro_rules! select {
            ($condition:literal) => {
                concat!(
                    "SELECT sequence, id, body FROM account_events WHERE sequence > ?1 ",
                    $condition,
                    " AND ((SELECT state FROM account_entries WHERE position = entry) IS NOT NULL OR superseded_at IS NULL \
                     AND EXISTS (SELECT 1 FROM account_events AS seen WHERE seen.entry = account_events.entry AND seen.sequence <= ?1)) \
                     ORDER BY sequence LIMIT ?2"
                )
            };
        }
        // Speed: a query for each type reads its index in order, and stops at the limit.
        let mut queries = Vec::from_iter(types.iter().map(|it| {
            let query = sqlx::query_as(select!("AND json_extract(body, '$.type') = ?3"));
            query.bind(after).bind(limit).bind(*it)
        }));
        if types.is_empty() {
            queries.push(sqlx::query_as(select!("")).bind(after).bind(limit));
        }
        let (mut connection, mut rows) = (
            self.0.connection().await?,
            Vec::<(i64, String, String)>::new(),
        );
        for query in queries {
            rows.extend(query.fetch_all(&mut *connection).await?);
        }
        drop(connection);
        rows.sort_unstable_by_key(|it| it.0);
        let mut events = Vec::new();
        for (sequence, id, body) in rows.into_iter().take(limit as usize) {
            let mut event: AccountEvent =
                serde_json::from_str(&body).map_err(|_| broken("account_events", "body"))?;
            event.id = id;
            events.push((sequence, event));
        }
        Ok(events)
    }
}

/// Removes the withdrawal of a transaction that was found to be a batch, or the retry of another.
pub(super) async fn remove_claimed(
    connection: &mut SqliteConnection,
    txid: Txid,
    now: Times,
) -> Result<(), StoreError> {
    let query = "SELECT position FROM account_entries WHERE txid = ?1 AND +kind = 'withdrawal' OR kind = 'withdrawal' AND id = ?1";
    let query = sqlx::query_scalar(query).bind(txid.to_string());
    for position in query.fetch_all(&mut *connection).await? {
        remove(connection, position, now).await?;
    }
    Ok(())
}

/// Takes an entry off the list of withdrawals. If it had an event, `withdrawal.removed` takes back its amount.
///
/// Correctness: an entry with a key is an order, which the transaction only seemed to pay. It stays, and must report its end.
async fn remove(
    connection: &mut SqliteConnection,
    position: i64,
    now: Times,
) -> Result<(), StoreError> {
    let close = "UPDATE account_entries SET is_open = 0, state = NULL, txid = NULL WHERE position = ? AND reference IS NULL";
    let closed = sqlx::query(close).bind(position).execute(&mut *connection);
    if closed.await?.rows_affected() == 0 {
        return Ok(());
    }
    let statements = "DELETE FROM withheld_entries WHERE kind = 'withdrawal' AND entry = ?; \
         INSERT INTO account_events (entry, body) SELECT entry, json_set(body, '$.type', 'withdrawal.removed', '$.created_at', ?, \
         '$.withdrawal.amount_sat', 0, '$.withdrawal.recipients', json('[]')) FROM account_events \
         WHERE entry = ? AND +superseded_at IS NULL AND json_extract(body, '$.type') != 'withdrawal.removed'; \
         UPDATE account_events SET superseded_at = ? WHERE entry = ? AND +superseded_at IS NULL \
         AND json_extract(body, '$.type') != 'withdrawal.removed'";
    let query = sqlx::query(statements).bind(position);
    let query = query
        .bind(now.network.cast_signed())
        .bind(position)
        .bind(now.machine.cast_signed())
        .bind(position);
    query.execute(connection).await?;
    Ok(())
}
