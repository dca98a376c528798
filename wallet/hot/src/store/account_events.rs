//! The events of deposits, withdrawals and payouts.

use std::collections::HashSet;

use serde_json::json;
use synod_api::wallet::AccountEvent;

use super::{
    StoreError,
    accounts::{AccountStore, Kind, Snapshot, broken},
    row::signed,
};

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
        // `close_withdrawal` may have closed an entry since it was read, so this returns the others.
        const UPDATE: &str = "UPDATE account_entries SET state = value ->> 1, txid = value ->> 2, reference = value ->> 3, \
             is_waiting = value ->> 4, is_open = value ->> 5, is_refused = value ->> 6 \
             FROM json_each(?) WHERE position = value ->> 0 AND +is_open RETURNING position";
        const APPEND: &str = "DELETE FROM withheld_entries WHERE (kind, entry) IN (SELECT value ->> 0, value ->> 1 FROM json_each(?1)); \
             UPDATE account_events SET superseded_at = ?4 WHERE entry IN (SELECT value ->> 1 FROM json_each(?1)) AND +superseded_at IS NULL; \
             INSERT INTO account_events (entry, superseded_at, body) SELECT value ->> 0, value ->> 1, value ->> 2 FROM json_each(?2); \
             INSERT OR IGNORE INTO withheld_entries (kind, entry) SELECT value ->> 0, value ->> 1 FROM json_each(?3); \
             DELETE FROM account_events WHERE superseded_at < ?5";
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
                sqlx::query(APPEND)
                    .bind(json!(reported).to_string())
                    .bind(json!(events).to_string())
                    .bind(json!(withheld).to_string())
                    .bind(now)
                    .bind(now - RETENTION)
                    .execute(connection)
                    .await?;
                Ok(())
            })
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
                    " AND (SELECT state FROM account_entries WHERE position = entry) IS NOT NULL ORDER BY sequence LIMIT ?2"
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
