//! Writes the history of stake, in the transaction that connects or disconnects its blocks.

use std::collections::{BTreeMap, BTreeSet};

use synod_api::node::Allocation;
use synod_primitives::{OutPoint, Script, Transaction};
use synod_seal::{DelegateHash, Mode, OwnerHash, StakeKind, find_seal};

use super::bulk::Bulk;
use super::value::{Row, Value, bytes_column};
use super::{HashPrefix, StoreError, TxNumber, WriteTx};
use crate::pool::script_key;
use crate::reward::{CoinbaseRules, PoolStart};
use crate::stake::events::{
    StakeInput, may_have_stake, may_spend_stake, operations, program, stake_outputs,
};

/// Transactions of an earlier release's index that one step of the backlog reads.
const BACKLOG_STEP: u32 = 4096;

/// What the coinbase of a validator's block pays.
struct Payout {
    height: u32,
    slot: i64,
    delegate: DelegateHash,
    reward_sat: i64,
    shared_sat: i64,
    /// What delegators get. Accrued rewards were earned by earlier blocks, perhaps of another validator.
    shares: BTreeMap<OwnerHash, i64>,
    earned_with: DelegateHash,
    /// Who gets the proposer's share, where rewards accrue.
    payee: Option<Script>,
}

impl Payout {
    fn of(number: TxNumber, coinbase: &Transaction, pool: PoolStart) -> Option<Self> {
        let seal = find_seal(coinbase)
            .ok()
            .filter(|seal| matches!(seal.mode, Mode::Pos | Mode::Dpos))?;
        let mut shares = BTreeMap::new();
        for (_, stake, sat) in stake_outputs(coinbase) {
            *shares.entry(stake.owner).or_default() += sat;
        }
        // Validators seal no founding block.
        let allocation = Allocation::default();
        let reward = CoinbaseRules { pool, allocation }
            .at(number.height())
            .reward(coinbase);
        let (delegate, record) = (seal.key.delegate_hash(), reward.record.as_ref());
        Some(Self {
            height: number.height(),
            slot: i64::try_from(seal.slot.0).ok()?,
            delegate,
            reward_sat: reward.sat(),
            shared_sat: record
                .map_or_else(|| shares.values().sum(), |it| it.shared_sat.cast_signed()),
            earned_with: record
                .filter(|it| it.paid_sat > 0)
                .map_or(delegate, |it| it.paid_for),
            payee: record
                .and_then(|_| reward.payee())
                .map(|it| it.script_pubkey),
            shares,
        })
    }
}

fn numbered_transaction(row: &Row) -> Result<(TxNumber, Transaction), StoreError> {
    let (id, raw): (i64, Vec<u8>) = (row.get(0)?, row.get(1)?);
    let transaction = Transaction::decode(&raw.into())
        .map_err(|_| StoreError::bad_row("transactions", "raw", id))?;
    Ok((TxNumber::from_column(id), transaction))
}

/// # Errors
/// Each of them fails when the database does.
impl WriteTx<'_> {
    /// Adds transactions, in chain order, whose outputs are indexed already.
    pub(super) fn write_stake(
        &self,
        transactions: &[(TxNumber, Transaction)],
    ) -> Result<(), StoreError> {
        let payouts = self.write_payouts(transactions)?;
        self.insert_gaps(&payouts)?;
        self.insert_stake_outputs(transactions)?;
        self.insert_stake_events(transactions)
    }

    fn write_payouts(
        &self,
        transactions: &[(TxNumber, Transaction)],
    ) -> Result<Vec<Payout>, StoreError> {
        let pool = self.pool_start()?;
        let payouts: Vec<Payout> = transactions
            .iter()
            .filter(|(number, _)| number.position() == 0)
            .filter_map(|(number, coinbase)| Payout::of(*number, coinbase, pool))
            .collect();
        if !payouts.is_empty() {
            self.insert_payouts(&payouts)?;
            self.insert_payees(&payouts)?;
            self.insert_rewards(&payouts)?;
        }
        Ok(payouts)
    }

    /// Reads the rewards of the blocks from a height on again.
    pub(super) fn rewrite_payouts(&self, from: u32) -> Result<(), StoreError> {
        self.undo_payouts(from)?;
        let sql = "SELECT id, raw FROM transactions
                   WHERE id IN (SELECT height << 20 FROM blocks WHERE height >= $1 ORDER BY height LIMIT $2) ORDER BY id";
        let mut next = Some(from);
        while let Some(height) = next {
            let coinbases = self.tx.rows(
                sql,
                &[height.into(), BACKLOG_STEP.into()],
                numbered_transaction,
            )?;
            self.write_payouts(&coinbases)?;
            next = coinbases.last().map(|(number, _)| number.height() + 1);
        }
        Ok(())
    }

    fn insert_gaps(&self, payouts: &[Payout]) -> Result<(), StoreError> {
        let Some(oldest) = payouts.first() else {
            return Ok(());
        };
        let sql = "SELECT slot FROM stake_blocks WHERE height < $1 ORDER BY height DESC LIMIT 1";
        let mut last: Option<i64> = self
            .tx
            .first(sql, &[oldest.height.into()], |row| row.get(0))?;
        // The slots before the first block are not missed: the network had not started.
        let rows = payouts.iter().filter_map(|payout| {
            let first = last.replace(payout.slot)?.saturating_add(1);
            (first < payout.slot)
                .then(|| [payout.height.into(), first, payout.slot - first, 1].map(Value::from))
        });
        let sql = "INSERT INTO stake_gaps (height, first_slot, slots, is_pending)";
        self.tx.run_bulk(&Bulk::insert(sql), rows).map(drop)
    }

    /// Reads the running totals that follow the column `id`, for each key that has any.
    pub(super) fn running_totals<const N: usize>(
        &self,
        statement: &Bulk,
        keys: &BTreeSet<[u8; 20]>,
    ) -> Result<BTreeMap<[u8; 20], [i64; N]>, StoreError> {
        let mut found = BTreeMap::new();
        for row in self
            .tx
            .run_bulk(statement, keys.iter().map(|key| [key[..].into()]))?
            .rows
        {
            let mut totals = [0_i64; N];
            for (index, total) in totals.iter_mut().enumerate() {
                *total = row.get(index + 1)?;
            }
            found.insert(bytes_column(&row, "stake", "id")?, totals);
        }
        Ok(found)
    }

    fn insert_payouts(&self, payouts: &[Payout]) -> Result<(), StoreError> {
        const TOTALS: Bulk = Bulk {
            head: "WITH asked (id) AS (",
            tail: ") SELECT id, total_blocks, total_sat, total_shared_sat FROM asked CROSS JOIN stake_blocks
                   WHERE height = (SELECT max(height) FROM stake_blocks WHERE delegate = asked.id)",
        };
        let delegates = payouts.iter().map(|payout| payout.delegate.0).collect();
        let mut totals = self.running_totals::<3>(&TOTALS, &delegates)?;
        let rows = payouts.iter().map(|payout| {
            let [blocks, total_sat, total_shared_sat] =
                totals.entry(payout.delegate.0).or_default();
            *blocks += 1;
            *total_sat += payout.reward_sat;
            *total_shared_sat += payout.shared_sat;
            [
                payout.height.into(),
                payout.delegate.0[..].into(),
                payout.slot.into(),
                payout.reward_sat.into(),
                payout.shared_sat.into(),
                (*blocks).into(),
                (*total_sat).into(),
                (*total_shared_sat).into(),
            ]
        });
        let sql = "INSERT INTO stake_blocks (height, delegate, slot, reward_sat, shared_sat, total_blocks, total_sat,
                   total_shared_sat)";
        self.tx.run_bulk(&Bulk::insert(sql), rows).map(drop)
    }

    fn insert_payees(&self, payouts: &[Payout]) -> Result<(), StoreError> {
        let rows = payouts.iter().filter_map(|payout| {
            let script = payout.payee.as_ref()?;
            let hash = HashPrefix::of(&script_key(script));
            Some([payout.height.into(), script.as_bytes().into(), hash.into()])
        });
        let sql = "INSERT INTO pool_payees (height, script, script_hash)";
        self.tx.run_bulk(&Bulk::insert(sql), rows).map(drop)
    }

    fn insert_rewards(&self, payouts: &[Payout]) -> Result<(), StoreError> {
        const TOTALS: Bulk = Bulk {
            head: "WITH asked (id) AS (",
            tail:
                ") SELECT id, coalesce((SELECT total_sat FROM stake_rewards WHERE owner = asked.id
                                          ORDER BY height DESC LIMIT 1), 0) FROM asked",
        };
        let Some(first) = payouts.iter().find(|payout| !payout.shares.is_empty()) else {
            return Ok(());
        };
        let shares = payouts.iter().flat_map(|payout| {
            payout
                .shares
                .iter()
                .map(move |(owner, sat)| (payout, owner, *sat))
        });
        let owners = shares.clone().map(|(_, owner, _)| owner.0).collect();
        let mut totals = self.running_totals::<1>(&TOTALS, &owners)?;
        let rows = shares.map(|(payout, owner, sat)| {
            let [total_sat] = totals.entry(owner.0).or_default();
            *total_sat += sat;
            [
                payout.height.into(),
                owner.0[..].into(),
                payout.earned_with.0[..].into(),
                sat.into(),
                (*total_sat).into(),
            ]
        });
        let sql = "INSERT INTO stake_rewards (height, owner, delegate, amount_sat, total_sat)";
        self.tx.run_bulk(&Bulk::insert(sql), rows)?;
        self.add_earnings(first.height, 1)
    }

    /// Adds the rewards from a height on to their sums, or with a `sign` of -1 subtracts them.
    fn add_earnings(&self, from: u32, sign: i64) -> Result<(), StoreError> {
        let sql = "INSERT INTO stake_earnings (delegate, owner, amount_sat)
                   SELECT delegate, owner, $1 * sum(amount_sat) FROM stake_rewards
                   WHERE height BETWEEN $2 AND 4294967295 GROUP BY delegate, owner
                   ON CONFLICT (delegate, owner) DO UPDATE SET amount_sat = stake_earnings.amount_sat + excluded.amount_sat";
        self.tx.run(sql, &[sign.into(), from.into()]).map(drop)
    }

    fn insert_stake_outputs(
        &self,
        transactions: &[(TxNumber, Transaction)],
    ) -> Result<(), StoreError> {
        let mut rows: Vec<[Value<'_>; 6]> = Vec::new();
        for (number, transaction) in transactions {
            for (vout, stake, sat) in stake_outputs(transaction) {
                let is_bonded = stake.kind == StakeKind::Bonded;
                if is_bonded || !transaction.is_coinbase() {
                    rows.push([
                        (*number).into(),
                        vout.into(),
                        stake.owner.0.to_vec().into(),
                        stake.delegate.0.to_vec().into(),
                        i64::from(is_bonded).into(),
                        sat.into(),
                    ]);
                }
            }
        }
        let sql = "INSERT INTO stake_outputs (tx_id, vout, owner, delegate, is_bonded, amount_sat)";
        self.tx
            .run_bulk(&Bulk::insert(sql), rows.into_iter())
            .map(drop)
    }

    /// Records the operations, and marks the stake that they spend.
    fn insert_stake_events(
        &self,
        transactions: &[(TxNumber, Transaction)],
    ) -> Result<(), StoreError> {
        const SPEND: Bulk = Bulk {
            head: "WITH given (tx_id, vout, spender) AS (",
            tail: ") UPDATE stake_outputs SET spent_by = given.spender FROM given
                   WHERE stake_outputs.tx_id = given.tx_id AND stake_outputs.vout = given.vout",
        };
        let inputs = transactions
            .iter()
            .flat_map(|(_, transaction)| transaction.inputs());
        let wanted: Vec<OutPoint> = inputs
            .filter(|input| may_spend_stake(input))
            .map(|input| input.prevout)
            .collect();
        let prevouts = self.find_outputs(&wanted)?;
        let (mut spends, mut events) = (Vec::<[Value<'_>; 3]>::new(), Vec::new());
        for (number, transaction) in transactions {
            let mut inputs = Vec::new();
            for input in transaction.inputs() {
                if let Some(spent) = prevouts.get(&input.prevout)
                    && let Some(program) = program(&spent.output)
                {
                    spends.push([
                        spent.number.into(),
                        input.prevout.vout.into(),
                        (*number).into(),
                    ]);
                    inputs.push(StakeInput {
                        witness: &input.witness,
                        program,
                        amount_sat: spent.output.value.sat(),
                    });
                }
            }
            events.extend(
                operations(transaction, &inputs)
                    .into_iter()
                    .map(|(key, sat)| (*number, key, sat)),
            );
        }
        self.tx.run_bulk(&SPEND, spends.into_iter())?;
        if events.is_empty() {
            return Ok(());
        }
        let sql = "SELECT id + 1 FROM stake_events ORDER BY id DESC LIMIT 1";
        let next: Option<i64> = self.tx.first(sql, &[], |row| row.get(0))?;
        let rows = (next.unwrap_or(1)..).zip(events).map(
            |(id, (number, (kind, owner, delegate), sat))| {
                [
                    id.into(),
                    number.into(),
                    kind.name().into(),
                    owner.0.to_vec().into(),
                    delegate.0.to_vec().into(),
                    sat.into(),
                ]
            },
        );
        let sql = "INSERT INTO stake_events (id, tx_id, kind, owner, delegate, amount_sat)";
        self.tx.run_bulk(&Bulk::insert(sql), rows).map(drop)
    }

    fn undo_payouts(&self, from: u32) -> Result<(), StoreError> {
        self.add_earnings(from, -1)?;
        for sql in [
            "DELETE FROM stake_blocks WHERE height >= $1",
            "DELETE FROM stake_rewards WHERE height >= $1",
            "DELETE FROM pool_payees WHERE height >= $1",
        ] {
            self.tx.run(sql, &[from.into()])?;
        }
        Ok(())
    }

    /// Removes what the blocks from a height on have added.
    pub(super) fn undo_stake(&self, from: u32) -> Result<(), StoreError> {
        self.undo_payouts(from)?;
        for sql in [
            "DELETE FROM stake_gaps WHERE height >= $1",
            "DELETE FROM stake_misses WHERE height >= $1",
        ] {
            self.tx.run(sql, &[from.into()])?;
        }
        for sql in [
            "DELETE FROM stake_events WHERE tx_id >= $1",
            "DELETE FROM stake_outputs WHERE tx_id >= $1",
            "UPDATE stake_outputs SET spent_by = NULL WHERE spent_by >= $1",
        ] {
            self.tx.run(sql, &[TxNumber::new(from, 0).into()])?;
        }
        Ok(())
    }

    /// Empties the stake tables.
    pub(super) fn clear_stake(&self) -> Result<(), StoreError> {
        self.tx.run_script(
            "DELETE FROM stake_blocks; DELETE FROM stake_rewards; DELETE FROM stake_earnings; DELETE FROM stake_outputs;
             DELETE FROM stake_events; DELETE FROM stake_gaps; DELETE FROM stake_misses; DELETE FROM stake_backlog;
             DELETE FROM pool_payees",
        )
    }

    /// Adds some transactions that an earlier release indexed; false when none are left.
    pub(crate) fn apply_stake_backlog(&self) -> Result<bool, StoreError> {
        let sql = "DELETE FROM stake_backlog RETURNING tx_id";
        let Some(next) = self.tx.first(sql, &[], |row| row.get::<i64>(0))? else {
            return Ok(false);
        };
        let sql =
            "SELECT id, raw FROM transactions WHERE id = (SELECT max(height) << 20 FROM blocks)";
        let newest = self.tx.first(sql, &[], numbered_transaction)?;
        if !newest.is_some_and(|(_, coinbase)| may_have_stake(&coinbase)) {
            return Ok(false);
        }
        if next == 0 {
            tracing::info!("adding the history of stake to the index");
        }
        let sql = "SELECT id, raw FROM transactions WHERE id >= $1 ORDER BY id LIMIT $2";
        let transactions = self.tx.rows(
            sql,
            &[next.into(), BACKLOG_STEP.into()],
            numbered_transaction,
        )?;
        let Some((last, _)) = transactions.last() else {
            return Ok(false);
        };
        self.write_stake(&transactions)?;
        self.tx.run(
            "INSERT INTO stake_backlog (tx_id) VALUES ($1)",
            &[last.next().into()],
        )?;
        Ok(true)
    }
}
