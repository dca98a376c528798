//! Reads the blocks, rewards and operations of validators and owners.

use std::collections::HashMap;
use std::ops::Range;

use sqlx::AssertSqlSafe;
use synod_api::node::ValidatorHistory;
use synod_api::{HashHex, KeyHashHex};
use synod_primitives::Header;
use synod_service::page::Page;

use super::bulk::Bulk;
use super::query::query;
use super::value::{Row, bytes_column, number_column};
use super::{Reader, StoreError, TxNumber};
use crate::stake::{
    DelegatorReward, IncomePeriod, SealedRange, StakeEvent, StakeEventKind, Staker, ValidatorBlock,
    Window,
};

/// The tables, as errors name them.
const TABLES: &str = "stake_*";
/// The most periods into which an income is divided.
const PERIODS: u32 = 60;

pub(super) fn number<N: TryFrom<i64>>(row: &Row, column: &'static str) -> Result<N, StoreError> {
    number_column(row, TABLES, column)
}

pub(super) fn key_hash(row: &Row, column: &'static str) -> Result<KeyHashHex, StoreError> {
    bytes_column(row, TABLES, column).map(KeyHashHex::from_bytes)
}

pub(super) fn hash(row: &Row, column: &'static str) -> Result<HashHex, StoreError> {
    bytes_column(row, TABLES, column).map(HashHex::from_internal)
}

pub(super) fn optional_delegate(row: &Row) -> Result<Option<KeyHashHex>, StoreError> {
    let delegate = key_hash(row, "delegate")?;
    Ok(synod_seal::DelegateHash(delegate.to_bytes())
        .is_key()
        .then_some(delegate))
}

fn time(row: &Row) -> Result<i64, StoreError> {
    let header: [u8; Header::SIZE] = bytes_column(row, "blocks", "header")?;
    Ok(Header::decode(&header).time.into())
}

/// Converts the rows of [`Reader::window_rows`], whose first column is the cursor.
pub(super) fn page<T>(
    rows: &[Row],
    window: Window,
    read: impl Fn(&Row) -> Result<T, StoreError>,
) -> Result<Page<T>, StoreError> {
    let next = rows
        .get(window.limit)
        .map(|row| row.get::<i64>(0))
        .transpose()?;
    Ok(Page {
        items: rows
            .iter()
            .take(window.limit)
            .map(read)
            .collect::<Result<_, _>>()?,
        next_cursor: next.map(|cursor| cursor.to_string()),
    })
}

pub(super) fn event_kind(row: &Row) -> Result<StakeEventKind, StoreError> {
    let kind: &str = row.try_get("kind")?;
    serde_json::from_value(kind.into())
        .map_err(|_| StoreError::bad_row("stake_events", "kind", kind))
}

pub(super) fn column_and_key(staker: Staker) -> (&'static str, KeyHashHex) {
    match staker {
        Staker::Validator(delegate) => ("delegate", delegate),
        Staker::Owner(owner) => ("owner", owner),
    }
}

fn history(row: &Row) -> Result<(KeyHashHex, ValidatorHistory), StoreError> {
    let optional = |column: &str| {
        row.try_get::<Option<i64>>(column)
            .map(|value| value.map(i64::unsigned_abs))
    };
    let mut history = ValidatorHistory::default();
    history.blocks = optional("total_blocks")?.unwrap_or(0);
    history.rewards_sat = optional("total_sat")?.unwrap_or(0);
    history.shared_sat = optional("total_shared_sat")?.unwrap_or(0);
    history.income_1d_sat = history.rewards_sat - optional("before_day")?.unwrap_or(0);
    history.income_7d_sat = history.rewards_sat - optional("before_week")?.unwrap_or(0);
    history.income_31d_sat = history.rewards_sat - optional("before_month")?.unwrap_or(0);
    history.last_slot = optional("slot")?;
    history.last_missed_slot = optional("missed_slot")?;
    history.missed_slots = optional("missed")?.unwrap_or(0);
    history.missed_in_a_row = history
        .missed_slots
        .saturating_sub(optional("missed_before")?.unwrap_or(0));
    Ok((key_hash(row, "id")?, history))
}

/// # Errors
/// Each of them fails when the database does.
impl Reader {
    /// Runs a query with a key, the greatest cursor, a limit and two heights, for one row more than the page has.
    ///
    /// Speed: queries compare `height + 0` with the upper height, so that the index is entered at the cursor.
    pub(super) async fn window_rows(
        &mut self,
        sql: &str,
        key: KeyHashHex,
        window: Window,
    ) -> Result<Vec<Row>, StoreError> {
        query(AssertSqlSafe(sql.to_owned()))
            .bind(key.to_bytes().to_vec())
            .bind(window.cursor.unwrap_or(i64::MAX))
            .bind(i64::try_from(window.limit + 1).unwrap_or(i64::MAX))
            .bind(window.heights.0)
            .bind(window.heights.1)
            .fetch_all(&mut self.tx)
            .await
    }

    /// Reads the first and the last block of validators.
    pub async fn sealed_range(&mut self) -> Result<SealedRange, StoreError> {
        let sql = "SELECT own.height, slot, header FROM stake_blocks AS own CROSS JOIN blocks
                   WHERE own.height IN ((SELECT min(height) FROM stake_blocks), (SELECT max(height) FROM stake_blocks))
                       AND blocks.height = own.height ORDER BY own.height";
        let rows = query(sql).fetch_all(&mut self.tx).await?;
        let Some((first, last)) = rows.first().zip(rows.last()) else {
            return Ok(SealedRange::default());
        };
        let slots = number::<i64>(last, "slot")? - number::<i64>(first, "slot")?;
        Ok(SealedRange {
            first_height: number(first, "height")?,
            height: number(last, "height")?,
            slot: number(last, "slot")?,
            time: time(last)?,
            slot_s: (time(last)? - time(first)?) / slots.max(1),
        })
    }

    /// Reads the totals of validators, and their income from the first heights of a day, a week and a month.
    pub(crate) async fn validator_histories(
        &mut self,
        delegates: &[KeyHashHex],
        [day, week, month]: [u32; 3],
    ) -> Result<HashMap<KeyHashHex, ValidatorHistory>, StoreError> {
        const TOTALS: Bulk = Bulk {
            head: "WITH asked (id, day_start, week_start, month_start) AS (",
            tail: ") SELECT id, own.slot, total_blocks, total_sat, total_shared_sat,
                       (SELECT total_sat FROM stake_blocks WHERE delegate = asked.id AND height < day_start
                        ORDER BY height DESC LIMIT 1) AS before_day,
                       (SELECT total_sat FROM stake_blocks WHERE delegate = asked.id AND height < week_start
                        ORDER BY height DESC LIMIT 1) AS before_week,
                       (SELECT total_sat FROM stake_blocks WHERE delegate = asked.id AND height < month_start
                        ORDER BY height DESC LIMIT 1) AS before_month,
                       (SELECT max(slot) FROM stake_misses WHERE delegate = asked.id) AS missed_slot,
                       (SELECT total FROM stake_misses WHERE delegate = asked.id ORDER BY slot DESC LIMIT 1) AS missed,
                       (SELECT total FROM stake_misses WHERE delegate = asked.id AND slot < own.slot
                        ORDER BY slot DESC LIMIT 1) AS missed_before
                   FROM asked LEFT JOIN stake_blocks AS own
                       ON own.height = (SELECT max(height) FROM stake_blocks WHERE delegate = asked.id)",
        };
        let rows = TOTALS
            .fetch(&mut self.tx, delegates, |delegate| {
                [
                    delegate.to_bytes().to_vec().into(),
                    day.into(),
                    week.into(),
                    month.into(),
                ]
            })
            .await?;
        rows.iter().map(history).collect()
    }

    /// Lists a validator's blocks, newest first.
    pub async fn validator_blocks(
        &mut self,
        delegate: KeyHashHex,
        window: Window,
    ) -> Result<Page<ValidatorBlock>, StoreError> {
        let sql = "SELECT own.height, hash, header, slot, reward_sat, shared_sat, fees_sat
                   FROM stake_blocks AS own CROSS JOIN blocks
                   WHERE delegate = $1 AND own.height BETWEEN $4 AND $2 AND own.height + 0 < $5 AND blocks.height = own.height
                   ORDER BY own.height DESC LIMIT $3";
        let rows = self.window_rows(sql, delegate, window).await?;
        page(&rows, window, |row| {
            Ok(ValidatorBlock {
                height: number(row, "height")?,
                hash: hash(row, "hash")?,
                slot: number(row, "slot")?,
                time: time(row)?,
                reward_sat: number(row, "reward_sat")?,
                shared_sat: number(row, "shared_sat")?,
                fees_sat: number(row, "fees_sat")?,
            })
        })
    }

    /// Lists a delegator's rewards, newest first. Each is locked for `reward_blocks`.
    pub async fn delegator_rewards(
        &mut self,
        owner: KeyHashHex,
        reward_blocks: u32,
        window: Window,
    ) -> Result<Page<DelegatorReward>, StoreError> {
        let range = self.sealed_range().await?;
        let sql = "SELECT own.height, header, delegate, amount_sat FROM stake_rewards AS own CROSS JOIN blocks
                   WHERE owner = $1 AND own.height BETWEEN $4 AND $2 AND own.height + 0 < $5 AND blocks.height = own.height
                   ORDER BY own.height DESC LIMIT $3";
        let rows = self.window_rows(sql, owner, window).await?;
        page(&rows, window, |row| {
            let height: u32 = number(row, "height")?;
            Ok(DelegatorReward {
                height,
                time: time(row)?,
                delegate: key_hash(row, "delegate")?,
                amount_sat: number(row, "amount_sat")?,
                release: range.release(height.saturating_add(reward_blocks)),
            })
        })
    }

    /// Divides the rewards from `start` to below `end` into periods of equally many blocks, oldest first.
    pub async fn income(
        &mut self,
        staker: Staker,
        (start, end): (u32, u32),
    ) -> Result<Vec<IncomePeriod>, StoreError> {
        let range = self.sealed_range().await?;
        let (first, last) = (
            range.first_height.max(start),
            range.height.min(end.saturating_sub(1)),
        );
        if last == 0 || last < first {
            return Ok(Vec::new());
        }
        // A power of two, so that the periods rarely change as the chain grows.
        let step = (last - first).div_ceil(PERIODS - 1).next_power_of_two();
        // An extra period takes the rewards before the start.
        let before = start.checked_sub(1);
        let heights: Vec<u32> = before
            .into_iter()
            .chain((first..last).step_by(step as usize))
            .chain([last])
            .collect();
        let mut periods = self.income_at(staker, &heights).await?;
        periods.retain(|period| period.height >= start);
        Ok(periods)
    }

    /// Reads the periods that end at ascending heights.
    pub(crate) async fn income_at(
        &mut self,
        staker: Staker,
        heights: &[u32],
    ) -> Result<Vec<IncomePeriod>, StoreError> {
        let tail = match staker {
            Staker::Validator(_) => {
                ") SELECT asked.height, header, coalesce((SELECT total_sat FROM stake_blocks AS own
                     WHERE delegate = asked.id AND own.height <= asked.height ORDER BY own.height DESC LIMIT 1), 0) AS total_sat
                 FROM asked CROSS JOIN blocks WHERE blocks.height = asked.height ORDER BY asked.height"
            }
            Staker::Owner(_) => {
                ") SELECT asked.height, header, coalesce((SELECT total_sat FROM stake_rewards AS own
                     WHERE owner = asked.id AND own.height <= asked.height ORDER BY own.height DESC LIMIT 1), 0) AS total_sat
                 FROM asked CROSS JOIN blocks WHERE blocks.height = asked.height ORDER BY asked.height"
            }
        };
        let statement = Bulk {
            head: "WITH asked (id, height) AS (",
            tail,
        };
        let key = column_and_key(staker).1.to_bytes();
        let rows = statement
            .fetch(&mut self.tx, heights, |height| {
                [key.to_vec().into(), (*height).into()]
            })
            .await?;
        let mut periods: Vec<IncomePeriod> = Vec::new();
        for row in &rows {
            let total_sat: u64 = number(row, "total_sat")?;
            let before_sat = periods.last().map_or(0, |period| period.total_sat);
            periods.push(IncomePeriod {
                height: number(row, "height")?,
                time: time(row)?,
                reward_sat: total_sat.saturating_sub(before_sat),
                total_sat,
            });
        }
        Ok(periods)
    }

    /// Lists stake operations, newest first.
    pub async fn stake_events(
        &mut self,
        staker: Staker,
        window: Window,
    ) -> Result<Page<StakeEvent>, StoreError> {
        self.events_where("", staker, window).await
    }

    /// Lists what each owner lost for a validator's offenses, newest first.
    pub async fn slashings(
        &mut self,
        delegate: KeyHashHex,
        window: Window,
    ) -> Result<Page<StakeEvent>, StoreError> {
        self.events_where(
            "AND own.kind = 'slash'",
            Staker::Validator(delegate),
            window,
        )
        .await
    }

    async fn events_where(
        &mut self,
        filter: &'static str,
        staker: Staker,
        window: Window,
    ) -> Result<Page<StakeEvent>, StoreError> {
        let (column, key) = column_and_key(staker);
        let sql = format!(
            "SELECT own.id, own.kind, txid, blocks.height, header, owner, delegate, amount_sat
             FROM stake_events AS own CROSS JOIN transactions CROSS JOIN blocks
             WHERE {column} = $1 AND own.id <= $2 AND transactions.id = own.tx_id AND blocks.height = (own.tx_id >> 20)
             AND (own.tx_id >> 20) >= $4 AND (own.tx_id >> 20) < $5 {filter} ORDER BY own.id DESC LIMIT $3"
        );
        let rows = self.window_rows(&sql, key, window).await?;
        page(&rows, window, |row| {
            Ok(StakeEvent {
                kind: event_kind(row)?,
                txid: hash(row, "txid")?,
                height: number(row, "height")?,
                time: time(row)?,
                owner: key_hash(row, "owner")?,
                delegate: optional_delegate(row)?,
                amount_sat: number(row, "amount_sat")?,
            })
        })
    }

    /// Returns whether the chain has any stake operation of a validator or owner.
    pub async fn has_staked(&mut self, staker: Staker) -> Result<bool, StoreError> {
        let window = Window::new(None, 1);
        Ok(!self.stake_events(staker, window).await?.items.is_empty())
    }

    /// Sums up the losses by slashing.
    pub async fn slashed_sat(&mut self, staker: Staker) -> Result<u64, StoreError> {
        self.slashed_in(staker, &(TxNumber::new(0, 0)..TxNumber::new(u32::MAX, 0)))
            .await
    }

    pub(crate) async fn slashed_in(
        &mut self,
        staker: Staker,
        range: &Range<TxNumber>,
    ) -> Result<u64, StoreError> {
        let (column, key) = column_and_key(staker);
        let sql = format!(
            "SELECT CAST(coalesce(sum(amount_sat), 0) AS BIGINT) AS amount_sat FROM stake_events
             WHERE {column} = $1 AND kind = 'slash' AND tx_id >= $2 AND tx_id < $3"
        );
        let row = query(AssertSqlSafe(sql))
            .bind(key.to_bytes().to_vec())
            .bind(range.start)
            .bind(range.end)
            .fetch_optional(&mut self.tx)
            .await?;
        row.map_or(Ok(0), |row| number(&row, "amount_sat"))
    }
}
