//! Reads what a statement needs: the history of scripts in chain order, their sums in a range, and stake.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use sqlx::AssertSqlSafe;
use synod_api::KeyHashHex;
use synod_seal::{DelegateHash, OwnerHash, StakeKind, StakeProgram};

use super::bulk::Bulk;
use super::query::query;
use super::stake_read::{column_and_key, event_kind, key_hash, number};
use super::value::Row;
use super::{HashPrefix, Reader, StoreError, TxNumber};
use crate::stake::{StakeEventKind, Staker};

/// The scripts in one query for transactions. Each query narrows the range of the next.
const SCRIPTS_PER_QUERY: usize = 256;

/// What scripts received and spent.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Turnover {
    pub(crate) funded_sat: i64,
    pub(crate) spent_sat: i64,
    /// The part of `funded_sat` that coinbases paid.
    pub(crate) mined_sat: i64,
}

impl Turnover {
    fn of(row: &Row) -> Result<Self, StoreError> {
        Ok(Self {
            funded_sat: row.try_get("funded_sat")?,
            spent_sat: row.try_get("spent_sat")?,
            mined_sat: row.try_get("mined_sat")?,
        })
    }

    pub(crate) fn net_sat(self) -> i64 {
        self.funded_sat - self.spent_sat
    }
}

/// What a validator's coinbases paid, and the delegators' part of it.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Proceeds {
    pub(crate) reward_sat: i64,
    pub(crate) shared_sat: i64,
}

impl Proceeds {
    fn of(row: &Row) -> Result<Self, StoreError> {
        Ok(Self {
            reward_sat: row.get(0)?,
            shared_sat: row.get(1)?,
        })
    }
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Sums up the transactions of distinct scripts before a position.
    pub(crate) async fn turnover_before(
        &mut self,
        scripts: &[[u8; 32]],
        end: TxNumber,
    ) -> Result<Turnover, StoreError> {
        const SUMS: Bulk = Bulk {
            head: "WITH asked (script, end_id) AS (",
            tail: ") SELECT CAST(coalesce(sum(funded_sat), 0) AS BIGINT) AS funded_sat,
                       CAST(coalesce(sum(spent_sat), 0) AS BIGINT) AS spent_sat,
                       CAST(coalesce(sum(mined_sat), 0) AS BIGINT) AS mined_sat
                   FROM asked CROSS JOIN parts CROSS JOIN history
                   WHERE history.part = parts.id AND history.script = asked.script
                       AND history.tx_id = (SELECT max(last.tx_id) FROM history AS last
                           WHERE last.part = parts.id AND last.script = asked.script AND last.tx_id < asked.end_id)",
        };
        let bind = |script| [HashPrefix::of(script).into(), end.into()];
        let mut sums = Turnover::default();
        for row in SUMS.fetch(&mut self.tx, scripts, bind).await? {
            let batch = Turnover::of(&row)?;
            sums.funded_sat += batch.funded_sat;
            sums.spent_sat += batch.spent_sat;
            sums.mined_sat += batch.mined_sat;
        }
        Ok(sums)
    }

    /// Reads the first `limit` transactions in a range that touch any of some distinct scripts.
    pub(crate) async fn turnovers(
        &mut self,
        scripts: &[[u8; 32]],
        mut range: Range<TxNumber>,
        limit: u32,
    ) -> Result<BTreeMap<TxNumber, Turnover>, StoreError> {
        let mut found: BTreeMap<TxNumber, Turnover> = BTreeMap::new();
        for part in self.parts_from(range.start.height()).await? {
            for scripts in scripts.chunks(SCRIPTS_PER_QUERY) {
                let rows = self.running_sums(part.id, scripts, &range, limit).await?;
                let mut previous: HashMap<&[u8], Turnover> = HashMap::new();
                for row in &rows {
                    let (number, sums) = (TxNumber::from_column(row.get(0)?), Turnover::of(row)?);
                    let before = previous.insert(row.get(1)?, sums).unwrap_or_default();
                    if number >= range.start {
                        let turnover = found.entry(number).or_default();
                        turnover.funded_sat += sums.funded_sat - before.funded_sat;
                        turnover.spent_sat += sums.spent_sat - before.spent_sat;
                        turnover.mined_sat += sums.mined_sat - before.mined_sat;
                    }
                }
                if let Some(&excess) = found.keys().nth(limit as usize) {
                    found.split_off(&excess);
                    range.end = excess;
                }
            }
            if found.len() == limit as usize || part.last_height >= range.end.height() {
                break;
            }
        }
        Ok(found)
    }

    /// Reads each script's first `limit` rows in a range of a part, in chain order. Rows hold running sums within their part,
    /// so the one before the range is read too.
    async fn running_sums(
        &mut self,
        part: i64,
        scripts: &[[u8; 32]],
        range: &Range<TxNumber>,
        limit: u32,
    ) -> Result<Vec<Row>, StoreError> {
        const ROWS: Bulk = Bulk {
            head: "WITH asked (part, script, start_id, end_id, most) AS (",
            tail: ") SELECT history.tx_id, history.script, funded_sat, spent_sat, mined_sat FROM asked CROSS JOIN history
                   WHERE history.part = asked.part AND history.script = asked.script
                       AND history.tx_id >= coalesce((SELECT max(last.tx_id) FROM history AS last
                           WHERE last.part = asked.part AND last.script = asked.script AND last.tx_id < asked.start_id), 0)
                       AND history.tx_id < coalesce((SELECT later.tx_id FROM history AS later
                           WHERE later.part = asked.part AND later.script = asked.script
                               AND later.tx_id >= asked.start_id AND later.tx_id < asked.end_id
                           ORDER BY later.tx_id LIMIT 1 OFFSET (SELECT max(most) FROM asked)), asked.end_id)
                   ORDER BY history.tx_id",
        };
        let bind = |script| {
            [
                part.into(),
                HashPrefix::of(script).into(),
                range.start.into(),
                range.end.into(),
                limit.into(),
            ]
        };
        ROWS.fetch(&mut self.tx, scripts, bind).await
    }

    /// Lists the programs of all stake that an owner has held, or that has named a validator.
    pub(crate) async fn stake_programs(
        &mut self,
        staker: Staker,
    ) -> Result<Vec<StakeProgram>, StoreError> {
        let (column, key) = column_and_key(staker);
        let sql = format!(
            "SELECT DISTINCT owner, delegate, is_bonded FROM stake_outputs WHERE {column} = $1"
        );
        let rows = query(AssertSqlSafe(sql))
            .bind(key.to_bytes().to_vec())
            .fetch_all(&mut self.tx)
            .await?;
        let program = |row: &Row| {
            Ok(StakeProgram {
                kind: match number::<i64>(row, "is_bonded")? {
                    0 => StakeKind::Unbonding,
                    _ => StakeKind::Bonded,
                },
                owner: OwnerHash(key_hash(row, "owner")?.to_bytes()),
                delegate: DelegateHash(key_hash(row, "delegate")?.to_bytes()),
            })
        };
        rows.iter().map(program).collect()
    }

    /// Lists the stake operations in a range, with their amounts.
    pub(crate) async fn operations_in(
        &mut self,
        staker: Staker,
        range: &Range<TxNumber>,
    ) -> Result<Vec<(TxNumber, StakeEventKind, i64)>, StoreError> {
        let (column, key) = column_and_key(staker);
        let sql = format!(
            "SELECT tx_id, kind, amount_sat FROM stake_events WHERE {column} = $1 AND tx_id >= $2 AND tx_id < $3"
        );
        let statement = query(AssertSqlSafe(sql))
            .bind(key.to_bytes().to_vec())
            .bind(range.start)
            .bind(range.end);
        let rows = statement.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| {
                Ok((
                    TxNumber::from_column(row.get(0)?),
                    event_kind(row)?,
                    row.get(2)?,
                ))
            })
            .collect()
    }

    /// Lists the first coinbases of a validator from a position on.
    pub(crate) async fn proceeds_from(
        &mut self,
        delegate: KeyHashHex,
        start: TxNumber,
        limit: u32,
    ) -> Result<Vec<(TxNumber, Proceeds)>, StoreError> {
        let sql = "SELECT reward_sat, shared_sat, height FROM stake_blocks WHERE delegate = $1 AND height >= $2
                   ORDER BY height LIMIT $3";
        let height = start
            .height()
            .saturating_add(u32::from(start.position() > 0));
        let rows = query(sql)
            .bind(delegate.to_bytes().to_vec())
            .bind(height)
            .bind(limit)
            .fetch_all(&mut self.tx)
            .await?;
        rows.iter()
            .map(|row| Ok((TxNumber::new(number(row, "height")?, 0), Proceeds::of(row)?)))
            .collect()
    }

    /// Sums up a validator's coinbases below a height.
    pub(crate) async fn proceeds_below(
        &mut self,
        delegate: KeyHashHex,
        height: u32,
    ) -> Result<Proceeds, StoreError> {
        let sql = "SELECT total_sat, total_shared_sat FROM stake_blocks WHERE delegate = $1 AND height < $2
                   ORDER BY height DESC LIMIT 1";
        let row = query(sql)
            .bind(delegate.to_bytes().to_vec())
            .bind(height)
            .fetch_optional(&mut self.tx)
            .await?;
        row.as_ref().map_or(Ok(Proceeds::default()), Proceeds::of)
    }
}
