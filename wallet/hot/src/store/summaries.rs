//! The summaries of settled transactions.

use std::ops::RangeInclusive;

use futures_util::TryStreamExt as _;
use sqlx::{
    QueryBuilder, Row as _, Sqlite, SqliteConnection,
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
/// The rows that are read at a time while other users of the database wait.
const STEP: u32 = 1000;

/// The summaries in a wallet's database. They change only while the wallet is locked.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Summaries<'a>(pub(crate) &'a Store);

/// The summaries at one time, for a reader that continues without the lock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Version {
    /// The cursor that follows them.
    pub(crate) end: i64,
    /// How many are confirmed.
    confirmed: i64,
}

impl Summaries<'_> {
    /// Returns the present version.
    pub(crate) async fn version(self) -> Result<Version, StoreError> {
        let query = "SELECT (SELECT coalesce(max(sequence), 0) FROM checkpoint_transactions), confirmed FROM checkpoint_totals";
        let (end, confirmed) = sqlx::query_as(query)
            .fetch_one(&mut *self.0.connection().await?)
            .await?;
        Ok(Version { end, confirmed })
    }

    /// Returns whether all confirmed ones of a version are still settled. A cursor is never reused, so none can have returned.
    pub(crate) async fn is_intact(self, version: Version) -> Result<bool, StoreError> {
        let query = "SELECT confirmed - (SELECT count(+height) FROM checkpoint_transactions WHERE sequence > ?) FROM checkpoint_totals";
        let query = sqlx::query_scalar(query).bind(version.end);
        let confirmed: i64 = query.fetch_one(&mut *self.0.connection().await?).await?;
        Ok(confirmed == version.confirmed)
    }

    /// Returns those of some transactions that are settled.
    pub(crate) async fn find(self, txids: &[Txid]) -> Result<Vec<TransactionSummary>, StoreError> {
        if txids.is_empty() {
            return Ok(Vec::new());
        }
        let query = "SELECT * FROM checkpoint_transactions WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
        self.fetch(sqlx::query(query).bind(txid_list(txids))).await
    }

    /// Returns those that the chain excludes, such as replaced transactions.
    pub(crate) async fn excluded(self) -> Result<Vec<TransactionSummary>, StoreError> {
        let query = "SELECT * FROM checkpoint_transactions INDEXED BY excluded_checkpoint_transactions WHERE location IS NOT 'block'";
        self.fetch(sqlx::query(query)).await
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

    /// Returns those whose mark in the account index may be outdated: the new ones, and those that are not irreversible, or
    /// were not when they were marked.
    pub(crate) async fn unindexed(
        self,
        irreversible_height: u32,
    ) -> Result<Vec<TransactionSummary>, StoreError> {
        let query = r#"SELECT * FROM checkpoint_transactions WHERE sequence > (SELECT settled FROM account_progress)
            UNION ALL SELECT * FROM checkpoint_transactions WHERE height > ?
            UNION ALL SELECT * FROM checkpoint_transactions WHERE txid IN (SELECT txid FROM account_transactions WHERE stage = '"confirmed"')"#;
        self.fetch(sqlx::query(query).bind(irreversible_height))
            .await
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

    /// Returns the newest that is confirmed above one height and at or below another.
    pub(crate) async fn last_confirmed(
        self,
        above: Option<u32>,
        height: u32,
    ) -> Result<Option<(u32, Txid)>, StoreError> {
        let query = "SELECT * FROM checkpoint_transactions WHERE height > ? AND height <= ? ORDER BY height DESC, time DESC, txid DESC LIMIT 1";
        let query = sqlx::query(query).bind(above.map_or(-1, i64::from));
        let last = self.fetch(query.bind(height)).await?.pop();
        Ok(last.and_then(|it| Some((it.height?, it.txid))))
    }

    /// Returns the first of those that were confirmed in a period, and the number of all.
    pub(crate) async fn confirmed_in(
        self,
        period: &RangeInclusive<u64>,
        order: Order,
        limit: usize,
    ) -> Result<(Vec<TransactionSummary>, usize), StoreError> {
        let [since, until] = bounds(period);
        let is_all = [since, until] == [0, i64::MAX];
        let (by_height, by_time) = (
            "checkpoint_transactions_by_height",
            "checkpoint_transactions_by_time",
        );
        let mut query = QueryBuilder::new("SELECT * FROM checkpoint_transactions INDEXED BY ");
        query
            .push(if is_all { by_height } else { by_time })
            .push(" WHERE time BETWEEN ")
            .push_bind(since)
            .push(" AND ")
            .push_bind(until)
            .push(match order {
                Order::Newest => " ORDER BY height DESC, time DESC, txid DESC LIMIT ",
                Order::Oldest => " ORDER BY height, time, txid LIMIT ",
            })
            .push_bind(count(limit));
        let first = self.fetch(query.build()).await?;
        let total = "SELECT iif(?, confirmed, (SELECT count(*) FROM checkpoint_transactions WHERE time BETWEEN ? AND ?)) FROM checkpoint_totals";
        let total: i64 = sqlx::query_scalar(total)
            .bind(is_all)
            .bind(since)
            .bind(until)
            .fetch_one(&mut *self.0.connection().await?)
            .await?;
        Ok((first, unsigned(TABLE, "count", total)?))
    }

    /// Returns those of a version that were confirmed in a period, oldest first, and what the earlier ones have added to
    /// the balance. This reads in steps and needs no lock; it returns `None` if the checkpoint went back meanwhile.
    pub(crate) async fn all_in(
        self,
        period: &RangeInclusive<u64>,
        version: Version,
    ) -> Result<Option<(Vec<TransactionSummary>, i64)>, StoreError> {
        // The two halves let SQLite seek within the transactions of one time.
        let query = "SELECT * FROM checkpoint_transactions INDEXED BY checkpoint_transactions_by_time \
             WHERE time = ?1 AND time <= ?3 AND sequence > ?2 AND sequence <= ?4 \
             UNION ALL SELECT * FROM checkpoint_transactions INDEXED BY checkpoint_transactions_by_time \
             WHERE time > ?1 AND time <= ?3 AND sequence <= ?4 ORDER BY time, sequence LIMIT ?5";
        let ([since, until], mut all) = (bounds(period), Vec::new());
        let (mut time, mut sequence) = (since, 0_i64);
        loop {
            let step = sqlx::query(query)
                .bind(time)
                .bind(sequence)
                .bind(until)
                .bind(version.end)
                .bind(STEP);
            let rows = step.fetch_all(&mut *self.0.connection().await?).await?;
            let Some(last) = rows.last() else { break };
            (time, sequence) = (last.try_get("time")?, last.try_get("sequence")?);
            all.extend(rows.iter().map(read).collect::<Result<Vec<_>, _>>()?);
        }
        all.sort_unstable_by_key(|it| (it.height, it.time, it.txid));
        let earlier = "SELECT iif(?1 = 0, 0, net_sat \
             - (SELECT coalesce(sum(received_sat - sent_sat), 0) FROM checkpoint_transactions WHERE time >= ?1) \
             - (SELECT coalesce(sum(received_sat - sent_sat), 0) FROM checkpoint_transactions WHERE sequence > ?2 AND +time < ?1)) \
             FROM checkpoint_totals";
        let earlier = sqlx::query_scalar(earlier).bind(since).bind(version.end);
        let earlier_sat: i64 = earlier.fetch_one(&mut *self.0.connection().await?).await?;
        Ok(self.is_intact(version).await?.then_some((all, earlier_sat)))
    }

    /// Returns the number of those that the network has ever had.
    pub(crate) async fn count_accepted(self) -> Result<u64, StoreError> {
        let query = sqlx::query_scalar("SELECT accepted FROM checkpoint_totals");
        Ok(query.fetch_one(&mut *self.0.connection().await?).await?)
    }

    /// Returns the confirmed ones up to the cursor `end` that spend no coin of the wallet and pay no fee, as a coinbase does.
    pub(crate) async fn without_cost(
        self,
        end: i64,
    ) -> Result<Vec<TransactionSummary>, StoreError> {
        let query = "SELECT * FROM checkpoint_transactions INDEXED BY free_checkpoint_transactions \
             WHERE sent_sat = 0 AND fee_sat = 0 AND sequence <= ? AND height IS NOT NULL";
        self.fetch(sqlx::query(query).bind(end)).await
    }

    async fn fetch(
        self,
        query: Query<'_, Sqlite, SqliteArguments>,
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

/// Returns the first and last second of a period as parameters of a statement.
pub(super) fn bounds(period: &RangeInclusive<u64>) -> [i64; 2] {
    [*period.start(), *period.end()].map(|time| i64::try_from(time).unwrap_or(i64::MAX))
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
