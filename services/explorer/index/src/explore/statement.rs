//! Statements. An address, a wallet, an owner of stake and a validator are all sets of scripts (ADR 37).

mod details;

use std::collections::BTreeMap;
use std::ops::Range;

use futures_util::future::BoxFuture;
use serde::Serialize;
use synod_api::KeyHashHex;
use synod_seal::{OwnerHash, StakeProgram};
use utoipa::ToSchema;

use super::ExploreError;
use crate::pool::script_key;
use crate::snapshot::Snapshot;
use crate::stake::{StakeEventKind, Staker};
use crate::store::{StoreError, TxNumber};

/// The subject of a statement.
#[derive(Debug)]
pub struct Account {
    /// The scripts for which a coinbase output is a reward, unless it is a first balance; sorted.
    earning: Vec<[u8; 32]>,
    /// Those and the scripts of stake, which only a bootstrap coinbase pays.
    scripts: Vec<[u8; 32]>,
    staker: Option<Staker>,
}

impl Account {
    fn validator(&self) -> Option<KeyHashHex> {
        match self.staker {
            Some(Staker::Validator(delegate)) => Some(delegate),
            _ => None,
        }
    }
}

/// The sums of a period: opening + rewards + transfers - slashed = closing. A validator's balance is the stake that names it;
/// its rewards are paid elsewhere, and are not part of that equation.
#[derive(Clone, Copy, Debug, Default, Serialize, ToSchema)]
pub struct StatementTotals {
    /// The balance before the period.
    pub opening_sat: i64,
    /// Block rewards including fees, and payments of accrued rewards.
    pub rewards_sat: i64,
    /// The part of a validator's rewards that went to delegators.
    pub shared_sat: i64,
    /// Everything else that was received, including first balances, less what was sent and its fees.
    pub transfers_sat: i64,
    /// What was lost to slashing.
    pub slashed_sat: i64,
    /// The balance after the period.
    pub closing_sat: i64,
}

/// A confirmed transaction in a statement.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct StatementEntry {
    /// `reward`, `received`, `sent`, or the kind of a stake operation. A first balance is `received`.
    pub kind: &'static str,
    /// The time of its block, in Unix seconds.
    pub time: i64,
    /// The height of its block.
    pub height: u32,
    /// Its id.
    pub txid: String,
    /// What it paid as a reward.
    pub reward_sat: i64,
    /// The part of a validator's reward that went to delegators.
    pub shared_sat: i64,
    /// What else it added; negative for what it took, including the fee.
    pub transfer_sat: i64,
    /// What was lost to slashing.
    pub slashed_sat: i64,
    /// The balance after it.
    pub balance_sat: i64,
    /// The payers' references, which are untrusted text: of payments to the account, or all if the account pays. Absent if
    /// there is none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<String>,
    /// Its stake operation.
    #[serde(skip)]
    pub operation: Option<StakeEventKind>,
    /// Whether it pays the account a first balance or an allocation.
    #[serde(skip)]
    pub has_first_balance: bool,
    /// Its outputs to the account.
    #[serde(skip)]
    pub funded_sat: i64,
    /// Its inputs from the account.
    #[serde(skip)]
    pub spent_sat: i64,
}

impl StatementEntry {
    fn classify(&mut self, is_coinbase: bool, earned_sat: i64) {
        self.has_first_balance = is_coinbase && earned_sat < self.funded_sat;
        self.reward_sat += earned_sat;
        self.transfer_sat = self.funded_sat - earned_sat - self.spent_sat + self.slashed_sat;
        self.kind = match self.operation {
            Some(operation) => operation.name(),
            None if is_coinbase && !self.has_first_balance => "reward",
            None if self.transfer_sat > 0 || self.spent_sat == 0 => "received",
            None => "sent",
        };
    }
}

/// Entries, the oldest first, and the position of the next one.
pub type StatementPage = (Vec<StatementEntry>, Option<TxNumber>);

impl Snapshot {
    /// Makes the account of some scripts and of a staker's stake.
    pub async fn account(
        &mut self,
        mut earning: Vec<[u8; 32]>,
        staker: Option<Staker>,
    ) -> Result<Account, ExploreError> {
        if let Some(Staker::Owner(owner)) = staker {
            earning.push(script_key(
                &StakeProgram::reward(OwnerHash(owner.to_bytes())).script(),
            ));
        }
        let mut scripts = earning.clone();
        if let Some(staker) = staker {
            let programs = self.reader.stake_programs(staker).await?;
            scripts.extend(programs.iter().map(|program| script_key(&program.script())));
        }
        for list in [&mut earning, &mut scripts] {
            list.sort_unstable();
            list.dedup();
        }
        Ok(Account {
            earning,
            scripts,
            staker,
        })
    }

    async fn balance_before(
        &mut self,
        scripts: &[[u8; 32]],
        end: TxNumber,
    ) -> Result<i64, StoreError> {
        Ok(self.reader.turnover_before(scripts, end).await?.net_sat())
    }

    /// Sums up the coinbase outputs in a range that are rewards.
    async fn rewards_sat(
        &mut self,
        account: &Account,
        range: &Range<TxNumber>,
    ) -> Result<i64, StoreError> {
        let scripts = &account.earning;
        let before = self.reader.turnover_before(scripts, range.start).await?;
        let after = self.reader.turnover_before(scripts, range.end).await?;
        let mut sum_sat = after.mined_sat - before.mined_sat;
        let heights = range.start.height()..range.end.height().saturating_add(1);
        for output in self.reader.allocated(heights).await? {
            if range.contains(&TxNumber::new(output.height, 0))
                && scripts.binary_search(&script_key(&output.script)).is_ok()
            {
                sum_sat -= output.value_sat;
            }
        }
        Ok(sum_sat)
    }

    /// Sums up a range of whole blocks.
    pub fn statement_totals<'s>(
        &'s mut self,
        account: &'s Account,
        range: &'s Range<TxNumber>,
    ) -> BoxFuture<'s, Result<StatementTotals, ExploreError>> {
        Box::pin(async move {
            let mut totals = StatementTotals {
                opening_sat: self.balance_before(&account.scripts, range.start).await?,
                closing_sat: self.balance_before(&account.scripts, range.end).await?,
                rewards_sat: self.rewards_sat(account, range).await?,
                ..StatementTotals::default()
            };
            if let Some(staker) = account.staker {
                totals.slashed_sat = self.reader.slashed_in(staker, range).await?.cast_signed();
            }
            totals.transfers_sat =
                totals.closing_sat - totals.opening_sat - totals.rewards_sat + totals.slashed_sat;
            if let Some(delegate) = account.validator() {
                let before = self
                    .reader
                    .proceeds_below(delegate, range.start.height())
                    .await?;
                let after = self
                    .reader
                    .proceeds_below(delegate, range.end.height())
                    .await?;
                totals.rewards_sat = after.reward_sat - before.reward_sat;
                totals.shared_sat = after.shared_sat - before.shared_sat;
            }
            Ok(totals)
        })
    }

    /// Lists the first `limit` entries of a range.
    pub fn statement_entries<'s>(
        &'s mut self,
        account: &'s Account,
        range: Range<TxNumber>,
        limit: u32,
    ) -> BoxFuture<'s, Result<StatementPage, ExploreError>> {
        Box::pin(async move {
            let mut balance_sat = self.balance_before(&account.scripts, range.start).await?;
            let found = self.movements(account, range, limit + 1).await?;
            let next = found.keys().nth(limit as usize).copied();
            let numbers: Vec<TxNumber> = found.keys().take(limit as usize).copied().collect();
            let mut heights: Vec<u32> = numbers.iter().map(|number| number.height()).collect();
            heights.dedup();
            let (txids, stamps) = (
                self.reader.txids(&numbers).await?,
                self.reader.stamps(&heights).await?,
            );
            let allocation = self.reader.allocation().await?.unwrap_or_default();
            let mut entries = Vec::with_capacity(numbers.len());
            for (number, mut entry) in found.into_iter().take(numbers.len()) {
                let (txid, (_, time)) = txids
                    .get(&number)
                    .zip(stamps.get(&number.height()))
                    .ok_or_else(|| StoreError::bad_row("history", "tx_id", number.column()))?;
                let is_coinbase = number.position() == 0;
                let earned_sat = if !is_coinbase {
                    0
                } else if entry.operation.is_none() && allocation.vouts(number.height()).is_empty()
                {
                    entry.funded_sat
                } else {
                    self.rewards_sat(account, &(number..number.next())).await?
                };
                entry.classify(is_coinbase, earned_sat);
                balance_sat += entry.funded_sat - entry.spent_sat;
                entries.push(StatementEntry {
                    time: (*time).into(),
                    height: number.height(),
                    txid: txid.to_string(),
                    balance_sat,
                    ..entry
                });
            }
            self.add_references(account, &numbers, &mut entries).await?;
            Ok((entries, next))
        })
    }

    /// Merges the sources of entries. Only the first `count` are complete.
    async fn movements(
        &mut self,
        account: &Account,
        mut range: Range<TxNumber>,
        count: u32,
    ) -> Result<BTreeMap<TxNumber, StatementEntry>, StoreError> {
        let mut found: BTreeMap<TxNumber, StatementEntry> = BTreeMap::new();
        for (number, turnover) in self
            .reader
            .turnovers(&account.scripts, range.clone(), count)
            .await?
        {
            let entry = found.entry(number).or_default();
            (entry.funded_sat, entry.spent_sat) = (turnover.funded_sat, turnover.spent_sat);
        }
        if let Some(delegate) = account.validator() {
            let blocks = self
                .reader
                .proceeds_from(delegate, range.start, count)
                .await?;
            for (number, proceeds) in blocks
                .into_iter()
                .filter(|(number, _)| range.contains(number))
            {
                let entry = found.entry(number).or_default();
                (entry.reward_sat, entry.shared_sat) = (proceeds.reward_sat, proceeds.shared_sat);
            }
        }
        if let Some(staker) = account.staker {
            range.end = found
                .keys()
                .nth(count as usize - 1)
                .map_or(range.end, |last| last.next());
            for (number, kind, sat) in self.reader.operations_in(staker, &range).await? {
                let entry = found.entry(number).or_default();
                entry.operation = entry.operation.max(Some(kind));
                if kind == StakeEventKind::Slash {
                    entry.slashed_sat += sat;
                }
            }
        }
        Ok(found)
    }
}
