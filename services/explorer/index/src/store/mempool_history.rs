//! Stored samples of mempool statistics.

use super::query::query;
use super::value::Row;
use super::{Reader, StoreError, WriteTx};

/// Seconds after which an hour keeps only its first and its fullest sample, and after which those go too.
const MINUTES_KEPT: i64 = 7 * 86_400;
const HOURS_KEPT: i64 = 4 * 365 * 86_400;

/// The maxima of the mempool over one step of a chart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MempoolPoint {
    /// Unix seconds.
    pub time: i64,
    /// Transactions.
    pub tx_count: i64,
    /// Virtual bytes.
    pub vsize: i64,
    /// The fees of all transactions.
    pub fees_sat: i64,
}

/// The maxima of the mempool over a minute.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MempoolSample {
    /// Unix seconds.
    pub time: i64,
    /// How many transactions.
    pub tx_count: i64,
    /// Its virtual bytes.
    pub vsize: i64,
    /// The fees of all its transactions.
    pub fees_sat: i64,
    /// Virtual bytes that arrived in the minute before.
    pub arrived: i64,
    /// Virtual bytes by fee rate.
    pub vsizes: Vec<u32>,
}

impl WriteTx<'_> {
    /// Keeps a sample, and forgets what is too old.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn keep_sample(&self, sample: &MempoolSample) -> Result<(), StoreError> {
        let vsizes = sample.vsizes.iter().flat_map(|it| it.to_le_bytes());
        self.tx.run(
            "INSERT INTO mempool_history (time, tx_count, vsize, fees_sat, arrived, vsizes)
             VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING",
            &[
                sample.time.into(),
                sample.tx_count.into(),
                sample.vsize.into(),
                sample.fees_sat.into(),
                sample.arrived.into(),
                vsizes.collect::<Vec<u8>>().into(),
            ],
        )?;
        if sample.time % 3600 != 0 {
            return Ok(());
        }
        self.tx.run(
            "DELETE FROM mempool_history WHERE time < $1 OR time < $2 AND time % 3600 <> 0 AND time <> (
                 SELECT other.time FROM mempool_history AS other
                 WHERE other.time >= mempool_history.time / 3600 * 3600
                   AND other.time < mempool_history.time / 3600 * 3600 + 3600
                 ORDER BY other.tx_count DESC, other.time LIMIT 1)",
            &[
                (sample.time - HOURS_KEPT).into(),
                (sample.time - MINUTES_KEPT).into(),
            ],
        )?;
        Ok(())
    }
}

fn sample(row: &Row) -> Result<MempoolSample, StoreError> {
    let vsizes: &[u8] = row.try_get("vsizes")?;
    let vsizes = vsizes.as_chunks::<4>().0.iter();
    Ok(MempoolSample {
        time: row.try_get("time")?,
        tx_count: row.try_get("tx_count")?,
        vsize: row.try_get("vsize")?,
        fees_sat: row.try_get("fees_sat")?,
        arrived: row.try_get("arrived")?,
        vsizes: vsizes.map(|it| u32::from_le_bytes(*it)).collect(),
    })
}

impl Reader {
    /// Divides the history since a timestamp into at most `steps`, and returns the maxima of each, the oldest first.
    pub async fn mempool_points(
        &mut self,
        since: i64,
        steps: i64,
    ) -> Result<Vec<MempoolPoint>, StoreError> {
        let sql =
            "WITH span AS (SELECT min(time) AS oldest, (max(time) - min(time)) / $2 + 1 AS step
                                 FROM mempool_history WHERE time >= $1)
                   SELECT max(time), max(tx_count), max(vsize), max(fees_sat)
                   FROM span CROSS JOIN mempool_history WHERE time >= oldest
                   GROUP BY (time - oldest) / step ORDER BY 1";
        let rows = query(sql)
            .bind(since)
            .bind(steps)
            .fetch_all(&mut self.tx)
            .await?;
        let point = |row: &Row| {
            Ok(MempoolPoint {
                time: row.get(0)?,
                tx_count: row.get(1)?,
                vsize: row.get(2)?,
                fees_sat: row.get(3)?,
            })
        };
        rows.iter().map(point).collect()
    }

    /// Lists the fullest sample of each step of `every` seconds since a timestamp, the newest first.
    pub async fn mempool_samples(
        &mut self,
        since: i64,
        every: i64,
    ) -> Result<Vec<MempoolSample>, StoreError> {
        // A step has a sample for each minute.
        if every > 60 {
            self.take_turn().await?;
        }
        let sql = "SELECT time, tx_count, vsize, fees_sat, arrived, vsizes
                   FROM (SELECT *, row_number() OVER (PARTITION BY time / $2 ORDER BY tx_count DESC, time) AS place
                         FROM mempool_history WHERE time >= $1) AS ranked
                   WHERE place = 1 ORDER BY time DESC LIMIT 3000";
        let rows = query(sql).bind(since).bind(every);
        let rows = rows.fetch_all(&mut self.tx).await?;
        rows.iter().map(sample).collect()
    }
}
