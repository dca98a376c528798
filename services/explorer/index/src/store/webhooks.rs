//! Webhook subscriptions, and how far each has scanned the chain.

use std::hash::{BuildHasher as _, RandomState};

use serde::{Deserialize, Serialize};
use sqlx::AssertSqlSafe;
use synod_primitives::BlockHash;
use synod_webhooks::NewMessage;
use utoipa::ToSchema;

use super::query::query;
use super::value::{Row, bytes_column, number_column};
use super::{Reader, StoreError, Tip, TrackedPayment, Writer};

/// The format of a webhook's messages.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum WebhookFormat {
    /// The messages of mempool.space's websocket.
    #[default]
    Mempool,
    /// Typed events.
    Events,
}

impl WebhookFormat {
    fn column(self) -> &'static str {
        match self {
            Self::Mempool => "mempool",
            Self::Events => "events",
        }
    }
}

/// What a receiver asked for. It has no `Debug`, since the URL is as secret as the secret.
#[derive(Clone)]
pub struct Subscription {
    /// Where messages are posted.
    pub url: String,
    /// An address; empty for blocks.
    pub subject: String,
    /// In the format `events` the signing secret. In `mempool` the text of `x-synod-secret`; empty for none.
    pub secret: String,
    /// The signing secret in the format `mempool`; empty for none.
    pub mempool_signing_secret: String,
    /// The format of its messages.
    pub format: WebhookFormat,
    /// Confirmations of a payment that are reported.
    pub confirmations: u32,
}

/// How far the chain was scanned for a webhook.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cursor {
    /// The last block that was scanned.
    pub tip: Tip,
    /// Blocks up to this height are older than the subscription, or too deep to be tracked.
    pub floor_height: u32,
}

/// A subscription and its progress.
#[derive(Clone)]
pub struct Webhook {
    /// Its id, which is never used again.
    pub id: i64,
    /// What was asked for.
    pub subscription: Subscription,
    /// How far the chain was scanned.
    pub cursor: Cursor,
    /// Incremented by every scan that changes something.
    pub revision: i64,
    /// The sequence number of the last message that was queued.
    pub queued: i64,
    /// That of the last message that was delivered or skipped.
    pub finished: i64,
}

impl Webhook {
    /// Returns the number of messages that wait for delivery.
    pub fn pending(&self) -> i64 {
        self.queued - self.finished
    }
}

/// What a scan found for a webhook.
#[derive(Debug)]
pub struct ScanResult {
    /// How far it came.
    pub cursor: Cursor,
    /// Payments whose state changed.
    pub payments: Vec<TrackedPayment>,
    /// Messages to queue, in order.
    pub messages: Vec<NewMessage>,
}

const SELECT: &str = "SELECT id, url, subject, secret, format, confirmations, height, hash, \
    floor_height, revision, queued, finished, mempool_signing_secret FROM webhooks";

fn webhook(row: &Row) -> Result<Webhook, StoreError> {
    let id = row.try_get("id")?;
    let name: &str = row.try_get("format")?;
    let mut formats = [WebhookFormat::Mempool, WebhookFormat::Events].into_iter();
    let format = formats.find(|it| it.column() == name);
    Ok(Webhook {
        id,
        subscription: Subscription {
            url: row.try_get("url")?,
            subject: row.try_get("subject")?,
            secret: row.try_get("secret")?,
            mempool_signing_secret: row.try_get("mempool_signing_secret")?,
            format: format.ok_or_else(|| StoreError::bad_row("webhooks", "format", id))?,
            confirmations: number_column(row, "webhooks", "confirmations")?,
        },
        cursor: Cursor {
            tip: Tip {
                height: number_column(row, "webhooks", "height")?,
                hash: BlockHash::from_bytes(bytes_column(row, "webhooks", "hash")?),
            },
            floor_height: number_column(row, "webhooks", "floor_height")?,
        },
        revision: row.try_get("revision")?,
        queued: row.try_get("queued")?,
        finished: row.try_get("finished")?,
    })
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Lists all webhooks.
    pub async fn webhooks(&mut self) -> Result<Vec<Webhook>, StoreError> {
        let rows = query(AssertSqlSafe(format!("{SELECT} ORDER BY id"))).fetch_all(&mut self.tx);
        rows.await?.iter().map(webhook).collect()
    }

    /// Returns a value that is different after each revert to a snapshot; it is empty before the first.
    pub async fn last_revert(&mut self) -> Result<String, StoreError> {
        let sql = "SELECT value FROM meta WHERE key = 'last_revert'";
        let row = query(sql).fetch_optional(&mut self.tx).await?;
        row.map_or(Ok(String::new()), |row| row.try_get("value"))
    }

    /// Finds a webhook.
    pub async fn webhook(&mut self, id: i64) -> Result<Option<Webhook>, StoreError> {
        let found = query(AssertSqlSafe(format!("{SELECT} WHERE id = $1"))).bind(id);
        let row = found.fetch_optional(&mut self.tx).await?;
        row.as_ref().map(webhook).transpose()
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Writer {
    /// Adds a webhook for what happens after a block; returns its id, or `None` if there are `limit` webhooks already.
    pub(crate) fn add_webhook(
        &mut self,
        subscription: &Subscription,
        after: Tip,
        limit: u32,
    ) -> Result<Option<i64>, StoreError> {
        self.durably(|writer| {
            let tx = writer.begin()?.tx;
            let id = tx.first(
                "INSERT INTO webhooks
                 (url, subject, secret, format, confirmations, height, floor_height, hash, mempool_signing_secret)
                 SELECT $1, $2, $3, $4, $5, $6, $6, $7, $8
                 WHERE (SELECT count(*) FROM webhooks) < $9 RETURNING id",
                &[
                    subscription.url.as_str().into(),
                    subscription.subject.as_str().into(),
                    subscription.secret.as_str().into(),
                    subscription.format.column().into(),
                    subscription.confirmations.into(),
                    after.height.into(),
                    after.hash.as_bytes()[..].into(),
                    subscription.mempool_signing_secret.as_str().into(),
                    limit.into(),
                ],
                |row| row.get(0),
            )?;
            tx.commit()?;
            Ok(id)
        })
    }

    /// Gives later webhooks ids above `last`. Only for SQLite.
    pub(crate) fn skip_webhook_ids(&mut self, last: i64) -> Result<(), StoreError> {
        let tx = self.begin()?.tx;
        tx.run(
            "UPDATE sqlite_sequence SET seq = max(seq, $1) WHERE name = 'webhooks'",
            &[last.into()],
        )?;
        tx.commit()
    }

    /// Changes [`Reader::last_revert`]. The value is random, because a revert would also take back a counter.
    pub(crate) fn mark_revert(&mut self) -> Result<(), StoreError> {
        let tx = self.begin()?.tx;
        tx.run(
            "INSERT INTO meta (key, value) VALUES ('last_revert', $1)
             ON CONFLICT (key) DO UPDATE SET value = excluded.value",
            &[RandomState::new().hash_one(0).to_string().into()],
        )?;
        tx.commit()
    }

    /// Removes a webhook with its messages; false when there is none.
    pub(crate) fn remove_webhook(&mut self, id: i64) -> Result<bool, StoreError> {
        self.durably(|writer| {
            let (tx, id) = (writer.begin()?.tx, [id.into()]);
            tx.run("DELETE FROM webhook_payments WHERE webhook_id = $1", &id)?;
            tx.run("DELETE FROM webhook_messages WHERE webhook_id = $1", &id)?;
            let removed = tx.run("DELETE FROM webhooks WHERE id = $1", &id)?;
            tx.commit()?;
            Ok(removed > 0)
        })
    }

    /// Stores a scan unless the webhook was removed or scanned again since it was read.
    ///
    /// Correctness: cursor, payments and messages change in one transaction, so every change is queued exactly once.
    pub(crate) fn store_scan(
        &mut self,
        webhook: &Webhook,
        scan: &ScanResult,
    ) -> Result<(), StoreError> {
        let store = |writer: &mut Self| {
            let tx = writer.begin()?;
            let count = i64::try_from(scan.messages.len()).unwrap_or(i64::MAX);
            let updated = tx.tx.run(
                "UPDATE webhooks SET height = $1, hash = $2, floor_height = $3, queued = queued + $4,
                     revision = revision + 1 WHERE id = $5 AND revision = $6",
                &[
                    scan.cursor.tip.height.into(),
                    scan.cursor.tip.hash.as_bytes()[..].into(),
                    scan.cursor.floor_height.into(),
                    count.into(),
                    webhook.id.into(),
                    webhook.revision.into(),
                ],
            )?;
            if updated == 0 {
                return Ok(());
            }
            tx.store_payments(webhook.id, &scan.payments, scan.cursor.floor_height)?;
            tx.queue_messages(webhook, &scan.messages)?;
            tx.commit()
        };
        // A power cut must not take back what a receiver has been sent.
        match scan.messages.is_empty() {
            true => store(self),
            false => self.durably(store),
        }
    }
}
