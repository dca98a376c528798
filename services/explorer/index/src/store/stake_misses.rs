//! Missed slots. Blocks show which slots are empty, and the node reports whose they were.

use std::collections::BTreeMap;

use synod_api::KeyHashHex;
use synod_api::node::MissedSlots;
use synod_service::page::Page;

use super::bulk::Bulk;
use super::query::query;
use super::stake_read::{key_hash, number, page};
use super::value::Value;
use super::{Reader, StoreError, Writer};
use crate::stake::{MissedSlot, PastTurn, Window};

/// More gaps than a node remembers.
const MAX_GAPS: u32 = 2048;

const TOTALS: Bulk = Bulk {
    head: "WITH asked (id) AS (",
    tail: ") SELECT id, coalesce((SELECT total FROM stake_misses WHERE delegate = asked.id
                                  ORDER BY slot DESC LIMIT 1), 0) FROM asked",
};

impl Writer {
    /// Assigns the pending gaps up to the report's block to their validators, if that block is indexed.
    ///
    /// # Errors
    /// The database failed.
    pub(crate) fn attribute_slots(&mut self, report: &MissedSlots) -> Result<(), StoreError> {
        let tx = self.begin()?;
        let height = report.tip.height;
        // Correctness: another branch may have another schedule.
        let indexed = tx.blocks_down_from(height, 1)?.pop();
        if indexed.is_none_or(|block| block.tip.hash.to_bytes() != report.tip.hash.to_internal()) {
            return Ok(());
        }
        let missed: BTreeMap<i64, [u8; 20]> = report
            .items
            .iter()
            .map(|turn| (turn.slot.cast_signed(), turn.delegate.to_bytes()))
            .collect();
        let mut totals = tx.running_totals::<1>(&TOTALS, &missed.values().copied().collect())?;
        let sql =
            "SELECT height, first_slot, slots FROM stake_gaps WHERE is_pending = 1 AND height <= $1
                   ORDER BY height DESC LIMIT $2";
        let gaps: Vec<[i64; 3]> = tx.tx.rows(sql, &[height.into(), MAX_GAPS.into()], |row| {
            Ok([row.get(0)?, row.get(1)?, row.get(2)?])
        })?;
        let mut rows: Vec<[Value<'_>; 4]> = Vec::new();
        for [next_height, first, slots] in gaps.into_iter().rev() {
            for (slot, delegate) in missed.range(first..first + slots) {
                let [total] = totals.entry(*delegate).or_default();
                *total += 1;
                rows.push([
                    delegate[..].into(),
                    (*slot).into(),
                    next_height.into(),
                    (*total).into(),
                ]);
            }
        }
        let sql = "INSERT INTO stake_misses (delegate, slot, height, total)";
        tx.tx.run_bulk(&Bulk::insert(sql), rows.into_iter())?;
        for sql in [
            "UPDATE stake_gaps SET slots = slots - (SELECT count(*) FROM stake_misses WHERE height = stake_gaps.height)
             WHERE is_pending = 1 AND height <= $1",
            "DELETE FROM stake_gaps WHERE is_pending = 1 AND height <= $1 AND slots = 0",
            "UPDATE stake_gaps SET is_pending = 0 WHERE is_pending = 1 AND height <= $1",
        ] {
            tx.tx.run(sql, &[height.into()])?;
        }
        tx.commit()
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Returns whether the node has yet to be asked about some empty slots.
    pub async fn has_pending_gaps(&mut self) -> Result<bool, StoreError> {
        let sql = "SELECT height FROM stake_gaps WHERE is_pending = 1 LIMIT 1";
        Ok(query(sql).fetch_optional(&mut self.tx).await?.is_some())
    }

    /// Counts the empty slots whose validator is unknown.
    pub async fn unattributed_slots(&mut self) -> Result<u64, StoreError> {
        let sql = "SELECT CAST(coalesce(sum(slots), 0) AS BIGINT) AS slots FROM stake_gaps";
        let row = query(sql).fetch_optional(&mut self.tx).await?;
        row.map_or(Ok(0), |row| number(&row, "slots"))
    }

    /// Lists the sealed and missed slots among the last `count` up to the tip's, the oldest first.
    pub async fn recent_turns(&mut self, count: u32) -> Result<Vec<PastTurn>, StoreError> {
        let tip = self.sealed_range().await?;
        // Speed: the tables are entered by height. A missed slot has that of the next block.
        let sql = "WITH recent AS (SELECT height, slot, delegate FROM stake_blocks WHERE height > $1 AND slot + 0 > $2)
                   SELECT slot, delegate, CAST(1 AS BIGINT) AS sealed FROM recent
                   UNION ALL
                   SELECT slot, delegate, CAST(0 AS BIGINT) AS sealed FROM stake_misses
                   WHERE height >= (SELECT min(height) FROM recent) AND slot + 0 > $2
                   ORDER BY slot";
        let rows = query(sql)
            .bind(i64::from(tip.height) - i64::from(count))
            .bind(tip.slot.cast_signed() - i64::from(count))
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| {
                Ok(PastTurn {
                    slot: number(row, "slot")?,
                    delegate: key_hash(row, "delegate")?,
                    is_sealed: number::<i64>(row, "sealed")? == 1,
                })
            })
            .collect()
    }

    /// Lists the slots that a validator missed, newest first.
    pub async fn missed_slots(
        &mut self,
        delegate: KeyHashHex,
        window: Window,
    ) -> Result<Page<MissedSlot>, StoreError> {
        let range = self.sealed_range().await?;
        let sql = "SELECT slot, height FROM stake_misses WHERE delegate = $1 AND slot <= $2
                   AND height + 0 >= $4 AND height + 0 < $5 ORDER BY slot DESC LIMIT $3";
        let rows = self.window_rows(sql, delegate, window).await?;
        page(&rows, window, |row| {
            let slot: u64 = number(row, "slot")?;
            Ok(MissedSlot {
                slot,
                time: range.time - range.slot.saturating_sub(slot).cast_signed() * range.slot_s,
                next_height: number(row, "height")?,
            })
        })
    }
}
