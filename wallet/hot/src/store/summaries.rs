//! The summaries of settled transactions.

use std::ops::RangeInclusive;

use futures_util::TryStreamExt as _;
use sqlx::{
    Row as _, Sqlite, SqliteConnection,
    query::Query,
    sqlite::{SqliteArguments, SqliteRow},
};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    wallet::{CheckpointStep, TransactionSummary},
};

use super::{
    Store, StoreError,
    change_set::insert_all,
    row::{hash, txid_list, unsigned},
    webhooks::{location_columns, read_location},
};
use crate::{history::Order, responses::count};

const TABLE: &str = "checkpoint_transactions";

/// The summaries in a wallet's database. They change only while the wallet is locked.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Summaries<'a>(pub(crate) &'a Store);

impl Summaries<'_> {
    /// Returns those of some transactions that are settled.
    pub(crate) async fn find(self, txids: &[Txid]) -> Result<Vec<TransactionSummary>, StoreError> {
        if txids.is_empty() {
            return Ok(Vec::new());
        }
        let query = "SELECT * FROM checkpoint_transactions WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
        self.fetch(sqlx::query(query).bind(txid_list(txids))).await
    }

    /// Returns the cursor that follows all of them.
    pub(crate) async fn end(self) -> Result<i64, StoreError> {
        let query =
            sqlx::query_scalar("SELECT coalesce(max(sequence), 0) FROM checkpoint_transactions");
        Ok(query.fetch_one(&mut *self.0.connection().await?).await?)
    }

    /// Returns those that were added after a cursor.
    pub(crate) async fn after(self, cursor: i64) -> Result<Vec<TransactionSummary>, StoreError> {
        self.fetch(
            sqlx::query("SELECT * FROM checkpoint_transactions WHERE sequence > ?").bind(cursor),
        )
        .await
    }

    /// Returns those whose mark in the account index may be outdated: the new ones, and those that have or had too few
    /// confirmations because the chain became shorter.
    pub(crate) async fn unindexed(
        self,
        deep_height: u32,
    ) -> Result<Vec<TransactionSummary>, StoreError> {
        let query = r#"SELECT * FROM checkpoint_transactions WHERE sequence > (SELECT settled FROM account_progress)
            UNION ALL SELECT * FROM checkpoint_transactions WHERE height > ?
            UNION ALL SELECT * FROM checkpoint_transactions WHERE txid IN (SELECT txid FROM account_transactions WHERE stage = '"confirmed"')"#;
        self.fetch(sqlx::query(query).bind(deep_height)).await
    }

    /// Returns those about which a webhook has yet to get an event.
    pub(crate) async fn unreported(
        self,
        has_finality: bool,
    ) -> Result<Vec<TransactionSummary>, StoreError> {
        let query = "SELECT settled.* FROM webhooks CROSS JOIN checkpoint_transactions AS settled \
             WHERE instr(topics, 'payment') AND NOT EXISTS (SELECT 1 FROM webhook_payments AS sent \
             WHERE webhook_id = webhooks.id AND sent.txid = settled.txid AND sent.location = settled.location \
             AND sent.height IS settled.height AND (sent.height IS NULL OR (sent.confirmations = 0 AND webhooks.confirmations > 0) \
             OR (sent.confirmations = webhooks.confirmations AND (is_final OR NOT ?))))";
        self.fetch(sqlx::query(query).bind(has_finality)).await
    }

    /// Returns the newest that is confirmed at or below a height.
    pub(crate) async fn last_confirmed(
        self,
        height: u32,
    ) -> Result<Option<(u32, Txid)>, StoreError> {
        let query = "SELECT * FROM checkpoint_transactions WHERE height <= ? ORDER BY height DESC, time DESC, txid DESC LIMIT 1";
        let last = self.fetch(sqlx::query(query).bind(height)).await?.pop();
        Ok(last.and_then(|it| Some((it.height?, it.txid))))
    }

    /// Returns the first of those that were confirmed in a period, and the number of all.
    pub(crate) async fn confirmed_in(
        self,
        period: &RangeInclusive<u64>,
        order: Order,
        limit: usize,
    ) -> Result<(Vec<TransactionSummary>, usize), StoreError> {
        let [since, until] =
            [*period.start(), *period.end()].map(|time| i64::try_from(time).unwrap_or(i64::MAX));
        let query = match order {
            Order::Newest => {
                "SELECT * FROM checkpoint_transactions WHERE time BETWEEN ? AND ? ORDER BY height DESC, time DESC, txid DESC LIMIT ?"
            }
            Order::Oldest => {
                "SELECT * FROM checkpoint_transactions WHERE time BETWEEN ? AND ? ORDER BY height, time, txid LIMIT ?"
            }
        };
        let first = self
            .fetch(
                sqlx::query(query)
                    .bind(since)
                    .bind(until)
                    .bind(count(limit)),
            )
            .await?;
        let total: i64 = sqlx::query_scalar(
            "SELECT count(*) FROM checkpoint_transactions WHERE time BETWEEN ? AND ?",
        )
        .bind(since)
        .bind(until)
        .fetch_one(&mut *self.0.connection().await?)
        .await?;
        Ok((first, unsigned(TABLE, "count", total)?))
    }

    async fn fetch(
        self,
        query: Query<'static, Sqlite, SqliteArguments>,
    ) -> Result<Vec<TransactionSummary>, StoreError> {
        let mut connection = self.0.connection().await?;
        let (mut rows, mut summaries) = (query.fetch(&mut *connection), Vec::new());
        while let Some(row) = rows.try_next().await? {
            summaries.push(read(&row)?);
        }
        Ok(summaries)
    }
}

pub(super) async fn save(
    connection: &mut SqliteConnection,
    step: &CheckpointStep,
) -> Result<(), StoreError> {
    let insert = "INSERT INTO checkpoint_transactions (txid, location, height, time, received_sat, sent_sat, fee_sat, involvement) ";
    insert_all(connection, (insert, ""), &step.summaries, |row, summary| {
        row.push_bind(summary.txid.as_byte_array().as_slice())
            .push_bind(summary.location.map(|it| location_columns(it).0))
            .push_bind(summary.height)
            .push_bind(summary.time.map(u64::cast_signed))
            .push_bind(summary.received_sat.cast_signed())
            .push_bind(summary.sent_sat.cast_signed())
            .push_bind(summary.fee_sat.map(u64::cast_signed))
            .push_bind(count(summary.involvement));
    })
    .await?;
    let insert = "INSERT OR IGNORE INTO checkpoint_spends (txid, vout, spender) ";
    insert_all(
        connection,
        (insert, ""),
        &step.inputs,
        |row, (coin, spender)| {
            row.push_bind(coin.txid.as_byte_array().as_slice())
                .push_bind(coin.vout)
                .push_bind(spender.as_byte_array().as_slice());
        },
    )
    .await
}

fn read(row: &SqliteRow) -> Result<TransactionSummary, StoreError> {
    let location: Option<&str> = row.try_get("location")?;
    Ok(TransactionSummary {
        txid: hash(TABLE, "txid", row.try_get("txid")?)?,
        location: location.map(|_| read_location(TABLE, row)).transpose()?,
        height: row.try_get("height")?,
        time: row.try_get("time")?,
        received_sat: row.try_get("received_sat")?,
        sent_sat: row.try_get("sent_sat")?,
        fee_sat: row.try_get("fee_sat")?,
        involvement: unsigned(TABLE, "involvement", row.try_get("involvement")?)?,
    })
}
