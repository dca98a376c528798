//! A wallet's webhooks, what each was last sent, and their outbox.

use std::{collections::HashMap, sync::Arc};

use sqlx::{Row, SqliteConnection, sqlite::SqliteRow};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    wallet::Location,
};
use synod_webhooks::{Attempt, LOG_LENGTH, NewMessage, Outcome, WebhookMessage};
use tokio::sync::Notify;

use super::{
    Store, StoreError, StoredResponse,
    change_set::insert_all,
    row::{hash, txid_list},
};

/// A subscription and its progress. It has no `Debug`, since the URL is a secret too.
#[derive(Clone)]
pub struct Webhook {
    /// Its id.
    pub id: i64,
    /// Where messages are posted.
    pub url: String,
    /// The signing secret.
    pub secret: String,
    /// Confirmations of a payment that are reported.
    pub confirmations: u32,
    /// The sequence number of the last message that was queued.
    pub queued: i64,
    /// That of the last message that was delivered or skipped.
    pub finished: i64,
    /// The kinds of objects whose events it gets, such as `payment`.
    pub topics: Vec<String>,
    /// The sequence number of the last account event that was considered for it.
    pub account_sequence: i64,
}

impl Webhook {
    /// Returns whether it gets the events of a kind of object.
    pub fn has_topic(&self, topic: &str) -> bool {
        self.topics.iter().any(|own| own == topic)
    }

    /// Returns whether it gets events of deposits, withdrawals or payouts.
    pub fn has_account_topics(&self) -> bool {
        self.topics.iter().any(|topic| topic != "payment")
    }

    /// Returns the number of messages that wait for delivery.
    pub fn pending(&self) -> i64 {
        self.queued - self.finished
    }
}

/// What a webhook was last sent about a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reported {
    /// Where it was.
    pub location: Location,
    /// Its confirmations, up to those that the webhook asked for.
    pub confirmations: u32,
    /// Whether its block was final.
    pub is_final: bool,
}

impl Reported {
    /// Returns the state of a transaction that has no events until it moves, such as one that is older than the webhook.
    pub fn baseline(location: Location) -> Self {
        Self {
            location,
            confirmations: 0,
            is_final: false,
        }
    }
}

/// The webhook tables of a wallet's database. Writes do not change the wallet's revision.
#[derive(Debug, Clone, Copy)]
pub struct WebhookStore<'a>(pub(crate) &'a Store);

/// # Errors
/// When a row is broken or SQLite fails; nothing is changed then.
impl WebhookStore<'_> {
    /// Has a listener notified after each commit of this process that changes the wallet's database, and so may need a message.
    pub fn notify_changes(self, listener: &Arc<Notify>) {
        self.0.notify_changes(listener);
    }

    /// Returns whether there was such a commit since the last call.
    pub fn take_change(self) -> bool {
        self.0.take_change()
    }

    /// Lists the webhooks by id.
    pub async fn list(self) -> Result<Vec<Webhook>, StoreError> {
        let rows = sqlx::query("SELECT * FROM webhooks ORDER BY id")
            .fetch_all(&mut *self.0.connection().await?)
            .await?;
        rows.iter().map(read_webhook).collect()
    }

    /// Adds a webhook with the states that it is not to be sent.
    pub async fn insert(
        self,
        webhook: &Webhook,
        known: &[(Txid, Reported)],
        response: Option<&StoredResponse>,
    ) -> Result<(), StoreError> {
        self.0
            .write_unversioned(async |connection| {
                sqlx::query(
                    "INSERT INTO webhooks (id, url, secret, confirmations, topics, account_sequence) \
                     SELECT ?, ?, ?, ?, ?, coalesce(max(sequence), 0) FROM account_events",
                )
                .bind(webhook.id)
                .bind(&webhook.url)
                .bind(&webhook.secret)
                .bind(webhook.confirmations).bind(webhook.topics.join(" "))
                .execute(&mut *connection)
                .await?;
                super::responses::save(connection, response, self.0.now(|it| it.machine)).await?;
                save_reported(connection, webhook.id, known).await
            })
            .await
    }

    /// Deletes a webhook with its messages; `false` if there is none.
    pub async fn delete(self, id: i64) -> Result<bool, StoreError> {
        let delete = sqlx::query("DELETE FROM webhooks WHERE id = ?").bind(id);
        Ok(self.0.run(delete).await?.rows_affected() > 0)
    }

    /// Loads what a webhook was last sent about some transactions.
    pub async fn reported(
        self,
        id: i64,
        txids: &[Txid],
    ) -> Result<HashMap<Txid, Reported>, StoreError> {
        let query = "SELECT * FROM webhook_payments WHERE webhook_id = ? AND txid IN (SELECT unhex(value) FROM json_each(?))";
        sqlx::query(query)
            .bind(id)
            .bind(txid_list(txids))
            .fetch_all(&mut *self.0.connection().await?)
            .await?
            .iter()
            .map(read_reported)
            .collect()
    }

    /// Queues messages together with the states that they report, so that each change is queued exactly once.
    pub async fn queue(
        self,
        webhook: &Webhook,
        states: &[(Txid, Reported)],
        messages: &[NewMessage],
    ) -> Result<(), StoreError> {
        self.0
            .write_unversioned(async |connection| {
                save_reported(connection, webhook.id, states).await?;
                append(connection, webhook, messages).await
            })
            .await
    }

    /// Replaces the pending messages by others, numbered after `webhook.queued`.
    pub async fn restart(
        self,
        webhook: &Webhook,
        messages: &[NewMessage],
    ) -> Result<(), StoreError> {
        self.0
            .write_unversioned(async |connection| {
                sqlx::query("DELETE FROM webhook_messages WHERE webhook_id = ? AND sequence > ?")
                    .bind(webhook.id)
                    .bind(webhook.finished)
                    .execute(&mut *connection)
                    .await?;
                sqlx::query("UPDATE webhooks SET finished = ? WHERE id = ?")
                    .bind(webhook.queued)
                    .bind(webhook.id)
                    .execute(&mut *connection)
                    .await?;
                append(connection, webhook, messages).await
            })
            .await
    }

    /// Lists a webhook's messages before a sequence number, the newest first.
    pub async fn messages(
        self,
        id: i64,
        before: i64,
        limit: u32,
    ) -> Result<Vec<WebhookMessage>, StoreError> {
        let rows = sqlx::query("SELECT * FROM webhook_messages WHERE webhook_id = ? AND sequence < ? ORDER BY sequence DESC LIMIT ?")
            .bind(id).bind(before).bind(limit).fetch_all(&mut *self.0.connection().await?).await?;
        rows.iter().map(read_message).collect()
    }

    /// See [`synod_webhooks::Outbox::record`].
    pub async fn record_attempt(
        self,
        id: i64,
        sequence: i64,
        attempt: &Attempt,
        outcome: Outcome,
    ) -> Result<(), StoreError> {
        const ADVANCE: &str =
            "UPDATE webhooks SET finished = finished + ? WHERE id = ? AND finished + 1 = ?";
        const RECORD: &str = "UPDATE webhook_messages SET attempts = attempts + ?1, last_attempt_at = ?2, \
            first_attempt_at = coalesce(first_attempt_at, ?2), response_status = ?3, error = ?4 \
            WHERE webhook_id = ?5 AND sequence = ?6";
        self.0
            .write_unversioned(async |connection| {
                let oldest = sqlx::query(ADVANCE)
                    .bind(outcome.advances())
                    .bind(id)
                    .bind(sequence)
                    .execute(&mut *connection)
                    .await?;
                if oldest.rows_affected() == 0 && outcome != Outcome::Repeated {
                    return Ok(());
                }
                sqlx::query(RECORD)
                    .bind(outcome != Outcome::Skipped)
                    .bind(attempt.at)
                    .bind(attempt.response_status)
                    .bind(attempt.error.as_deref())
                    .bind(id)
                    .bind(sequence)
                    .execute(&mut *connection)
                    .await?;
                sqlx::query("DELETE FROM webhook_messages WHERE webhook_id = ? AND sequence <= ?")
                    .bind(id)
                    .bind(sequence - LOG_LENGTH)
                    .execute(connection)
                    .await?;
                Ok(())
            })
            .await
    }
}

async fn append(
    connection: &mut SqliteConnection,
    webhook: &Webhook,
    messages: &[NewMessage],
) -> Result<(), StoreError> {
    const INSERT: &str = "INSERT INTO webhook_messages (webhook_id, sequence, id, created_at, body) VALUES (?, ?, ?, ?, ?)";
    let mut sequence = webhook.queued;
    for message in messages {
        sequence += 1;
        sqlx::query(INSERT)
            .bind(webhook.id)
            .bind(sequence)
            .bind(&message.id)
            .bind(message.created_at)
            .bind(&message.body)
            .execute(&mut *connection)
            .await?;
    }
    sqlx::query("UPDATE webhooks SET queued = ?, account_sequence = ? WHERE id = ?")
        .bind(sequence)
        .bind(webhook.account_sequence)
        .bind(webhook.id)
        .execute(connection)
        .await?;
    Ok(())
}

async fn save_reported(
    connection: &mut SqliteConnection,
    id: i64,
    states: &[(Txid, Reported)],
) -> Result<(), StoreError> {
    let insert = "REPLACE INTO webhook_payments (webhook_id, txid, location, height, confirmations, is_final) ";
    let rows: Vec<_> = states
        .iter()
        .map(|&(txid, state)| (id, txid, state))
        .collect();
    insert_all(connection, (insert, ""), &rows, |row, (id, txid, state)| {
        let (location, height) = location_columns(state.location);
        row.push_bind(*id)
            .push_bind(txid.as_byte_array().as_slice())
            .push_bind(location)
            .push_bind(height)
            .push_bind(state.confirmations)
            .push_bind(state.is_final);
    })
    .await
}

/// Returns the columns `location` and `height`.
pub(super) fn location_columns(location: Location) -> (&'static str, Option<u32>) {
    match location {
        Location::Discarded => ("discarded", None),
        Location::Gone => ("gone", None),
        Location::Block(height) => ("block", Some(height)),
        Location::Mempool => ("mempool", None),
        Location::Unsent => ("unsent", None),
    }
}

pub(super) fn read_location(table: &'static str, row: &SqliteRow) -> Result<Location, StoreError> {
    Ok(match row.try_get::<&str, _>("location")? {
        "discarded" => Location::Discarded,
        "gone" => Location::Gone,
        "block" => Location::Block(row.try_get("height")?),
        "mempool" => Location::Mempool,
        "unsent" => Location::Unsent,
        _ => {
            return Err(StoreError::Broken {
                table,
                what: "location",
            });
        }
    })
}

fn read_reported(row: &SqliteRow) -> Result<(Txid, Reported), StoreError> {
    let table = "webhook_payments";
    let state = Reported {
        location: read_location(table, row)?,
        confirmations: row.try_get("confirmations")?,
        is_final: row.try_get("is_final")?,
    };
    Ok((hash(table, "txid", row.try_get("txid")?)?, state))
}

fn read_webhook(row: &SqliteRow) -> Result<Webhook, StoreError> {
    Ok(Webhook {
        id: row.try_get("id")?,
        url: row.try_get("url")?,
        secret: row.try_get("secret")?,
        confirmations: row.try_get("confirmations")?,
        queued: row.try_get("queued")?,
        finished: row.try_get("finished")?,
        topics: row
            .try_get::<&str, _>("topics")?
            .split(' ')
            .map(str::to_owned)
            .collect(),
        account_sequence: row.try_get("account_sequence")?,
    })
}

fn read_message(row: &SqliteRow) -> Result<WebhookMessage, StoreError> {
    let (response_status, error) = (row.try_get("response_status")?, row.try_get("error")?);
    let last_attempt_at: Option<i64> = row.try_get("last_attempt_at")?;
    Ok(WebhookMessage {
        sequence: row.try_get("sequence")?,
        content: NewMessage {
            id: row.try_get("id")?,
            created_at: row.try_get("created_at")?,
            body: row.try_get("body")?,
        },
        attempts: row.try_get("attempts")?,
        first_attempt_at: row.try_get("first_attempt_at")?,
        last_attempt: last_attempt_at.map(|at| Attempt {
            at,
            response_status,
            error,
        }),
    })
}
