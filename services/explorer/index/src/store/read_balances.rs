//! Reads the balance of a script over time, for its chart.

use std::collections::HashMap;

use synod_primitives::BlockHash;

use super::bulk::Bulk;
use super::query::query;
use super::value::{Row, number_column};
use super::{HashPrefix, Reader, StoreError, TxNumber};

/// The extremes of a step with more transactions are cached.
const MAX_UNCACHED: usize = 16;

/// A script's transactions from one to another, and the hash of the last one's block, which commits to them all.
pub(super) type StepKey = (HashPrefix, TxNumber, TxNumber, BlockHash);

/// The balance of a script over consecutive transactions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BalanceStep {
    pub(crate) first_height: u32,
    pub(crate) last_height: u32,
    pub(crate) lowest_sat: i64,
    pub(crate) highest_sat: i64,
    pub(crate) closing_sat: i64,
}

/// The first and the last transaction of a step. Balances count from the start of its part.
struct Ends {
    part: i64,
    first: TxNumber,
    last: TxNumber,
    tx_count: usize,
    first_sat: i64,
    last_sat: i64,
    /// Whether the balance may have been higher or lower between them than at either.
    may_turn: bool,
}

impl Ends {
    fn of(row: &Row) -> Result<Self, StoreError> {
        let tx_count: usize = number_column(row, "history", "tx_count")?;
        let first_sat: i64 = row.try_get("first_sat")?;
        let funded_sat: i64 = row.try_get("funded_sat")?;
        let spent_sat: i64 = row.try_get("spent_sat")?;
        Ok(Self {
            part: row.try_get("part")?,
            first: TxNumber::from_column(row.try_get("first_id")?),
            last: TxNumber::from_column(row.try_get("last_id")?),
            tx_count,
            first_sat,
            last_sat: first_sat + funded_sat - spent_sat,
            may_turn: tx_count > 2 && funded_sat > 0 && spent_sat > 0,
        })
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Summarizes a script's history in steps of `blocks` blocks, the oldest first. Steps without activity are omitted.
    pub(crate) async fn balance_steps(
        &mut self,
        script: &[u8; 32],
        blocks: u32,
    ) -> Result<Vec<BalanceStep>, StoreError> {
        let script = HashPrefix::of(script);
        let ends = self.step_ends(script, blocks).await?;
        let extremes = self.extremes(script, &ends).await?;
        let mut steps: Vec<BalanceStep> = Vec::with_capacity(ends.len());
        let (mut current_part, mut base_sat) = (None, 0);
        for step in &ends {
            // The sums of the history restart in each part.
            if current_part.replace(step.part) != Some(step.part) {
                base_sat = steps.last().map_or(0, |step| step.closing_sat);
            }
            let change = step.last_sat - step.first_sat;
            let found = extremes.get(&step.first).copied();
            let (lowest, highest) = found.unwrap_or((change.min(0), change.max(0)));
            steps.push(BalanceStep {
                first_height: step.first.height(),
                last_height: step.last.height(),
                lowest_sat: base_sat + step.first_sat + lowest,
                highest_sat: base_sat + step.first_sat + highest,
                closing_sat: base_sat + step.last_sat,
            });
        }
        Ok(steps)
    }

    /// Jumps from the first transaction of each step to that of the next.
    async fn step_ends(
        &mut self,
        script: HashPrefix,
        blocks: u32,
    ) -> Result<Vec<Ends>, StoreError> {
        let sql = "WITH RECURSIVE steps (part, first_id) AS (
                       SELECT id, (SELECT min(tx_id) FROM history WHERE history.part = parts.id AND script = $1) FROM parts
                       UNION ALL
                       SELECT steps.part, (SELECT min(tx_id) FROM history WHERE history.part = steps.part AND script = $1
                                               AND tx_id >= (first_id / $2 + 1) * $2)
                       FROM steps WHERE first_id IS NOT NULL),
                   ends AS MATERIALIZED (
                       SELECT steps.part, first_id, (SELECT max(tx_id) FROM history WHERE history.part = steps.part AND script = $1
                                                         AND tx_id < (first_id / $2 + 1) * $2) AS last_id
                       FROM steps WHERE first_id IS NOT NULL)
                   SELECT ends.part, first_id, last_id, closing.tx_count - opening.tx_count + 1 AS tx_count,
                       opening.funded_sat - opening.spent_sat AS first_sat,
                       closing.funded_sat - opening.funded_sat AS funded_sat, closing.spent_sat - opening.spent_sat AS spent_sat
                   FROM ends CROSS JOIN history AS opening CROSS JOIN history AS closing
                   WHERE opening.part = ends.part AND opening.script = $1 AND opening.tx_id = first_id
                       AND closing.part = ends.part AND closing.script = $1 AND closing.tx_id = last_id
                   ORDER BY first_id";
        let statement = query(sql).bind(script).bind(TxNumber::new(blocks, 0));
        let rows = statement.fetch_all(&mut self.tx).await?;
        rows.iter().map(Ends::of).collect()
    }

    /// Finds the lowest and the highest balance of the steps that may turn, relative to that after their first transaction.
    async fn extremes(
        &mut self,
        script: HashPrefix,
        ends: &[Ends],
    ) -> Result<HashMap<TxNumber, (i64, i64)>, StoreError> {
        const EXTREMES: Bulk = Bulk {
            head: "WITH asked (part, script, first_id, last_id, first_sat) AS (",
            tail: ") SELECT first_id, min(funded_sat - spent_sat - first_sat), max(funded_sat - spent_sat - first_sat)
                   FROM asked CROSS JOIN history
                   WHERE history.part = asked.part AND history.script = asked.script
                       AND tx_id >= first_id AND tx_id <= last_id
                   GROUP BY first_id",
        };
        let turning: Vec<&Ends> = ends.iter().filter(|step| step.may_turn).collect();
        let long = turning.iter().filter(|step| step.tx_count > MAX_UNCACHED);
        let heights: Vec<u32> = long.map(|step| step.last.height()).collect();
        let stamps = self.stamps(&heights).await?;
        let (mut found, mut keys) = (HashMap::new(), HashMap::<TxNumber, StepKey>::new());
        let (mut unknown, mut tx_count) = (Vec::new(), 0);
        for step in turning {
            if let Some((hash, _)) = stamps.get(&step.last.height()) {
                let key = (script, step.first, step.last, *hash);
                if let Some(extremes) = self.caches.extremes.get(&key) {
                    found.insert(step.first, extremes);
                    continue;
                }
                keys.insert(step.first, key);
            }
            tx_count += step.tx_count;
            unknown.push([
                step.part,
                step.first.column(),
                step.last.column(),
                step.first_sat,
            ]);
        }
        self.charge(tx_count / 4).await?;
        let rows = EXTREMES
            .fetch(&mut self.tx, &unknown, |step| {
                let [part, first, last, sat] = *step;
                [
                    part.into(),
                    script.into(),
                    first.into(),
                    last.into(),
                    sat.into(),
                ]
            })
            .await?;
        for row in &rows {
            let first = TxNumber::from_column(row.get(0)?);
            let extremes: (i64, i64) = (row.get(1)?, row.get(2)?);
            if let Some(key) = keys.remove(&first) {
                self.caches.extremes.insert(key, extremes);
            }
            found.insert(first, extremes);
        }
        Ok(found)
    }
}
