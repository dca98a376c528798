//! The statement: one row for each change of a wallet's balance or stake.

use serde::Serialize;
use synod_api::{HashHex, node::Allocation, wallet::WalletPaymentState};
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Transaction, TxOut, Txid},
    dates::utc,
    stake::{StakeKind, StakeProgram},
};
use utoipa::ToSchema;

use crate::responses::txid_hex;

/// What a wallet owned before and after a period, and the rows that add up to the difference.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct Statement {
    /// The holdings before the period.
    pub opening: StatementTotals,
    /// The holdings at its end.
    pub closing: StatementTotals,
    /// The rows.
    pub rows: Vec<StatementEntry>,
}

/// What a wallet owns.
#[derive(Debug, Clone, Copy, Default, Serialize, ToSchema)]
pub struct StatementTotals {
    /// The coins on its addresses, also unconfirmed and immature ones.
    pub balance_sat: i64,
    /// Its bonded and unbonding stake, and rewards that are not withdrawn.
    pub stake_sat: i64,
}

/// A row of a statement.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub struct StatementEntry {
    /// The time of its block, else when it was first seen or signed, in Unix seconds.
    pub time: u64,
    /// That time in UTC.
    pub date: String,
    /// What has happened.
    pub kind: StatementKind,
    /// Its transaction.
    pub txid: HashHex,
    /// The output, if the row is about one.
    pub vout: Option<u32>,
    /// The state of the transaction.
    pub state: WalletPaymentState,
    /// The height of its block.
    pub height: Option<u32>,
    /// The address of the output.
    pub address: Option<String>,
    /// The change of the balance.
    pub balance_change_sat: i64,
    /// The change of the stake.
    pub stake_change_sat: i64,
    /// The amount of a row of the kind `signed`.
    pub signed_sat: Option<u64>,
    /// The label of the payee, the address or the transaction.
    pub label: Option<String>,
    /// The public reference of the output; absent if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

/// The kind of a row. `cancellation` is the fee of one, `release` is withdrawn stake, and `signed` is a payment that has changed
/// nothing: it was replaced or abandoned, or spends a contract. A first balance or allocation is a `deposit`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the schema shows only the comment of the type")]
pub enum StatementKind {
    Deposit,
    Payment,
    Fee,
    Cancellation,
    Reward,
    Bond,
    Unbond,
    Redelegation,
    Release,
    Slashing,
    Signed,
}

impl StatementTotals {
    pub(crate) fn apply(&mut self, row: &StatementEntry) {
        self.balance_sat += row.balance_change_sat;
        self.stake_sat += row.stake_change_sat;
    }
}

impl StatementEntry {
    /// Returns a row that changes nothing.
    pub(crate) fn new(
        txid: Txid,
        state: WalletPaymentState,
        height: Option<u32>,
        time: u64,
    ) -> Self {
        Self {
            time,
            date: utc(time),
            kind: StatementKind::Signed,
            txid: txid_hex(txid),
            vout: None,
            state,
            height,
            address: None,
            balance_change_sat: 0,
            stake_change_sat: 0,
            signed_sat: None,
            label: None,
            reference: None,
        }
    }

    fn change(&self, kind: StatementKind, balance_change_sat: i64, stake_change_sat: i64) -> Self {
        Self {
            kind,
            balance_change_sat,
            stake_change_sat,
            ..self.clone()
        }
    }

    fn of_output(self, vout: u32, output: &TxOut) -> Self {
        let address = Address::from_script(&output.script_pubkey, NETWORK).ok();
        Self {
            vout: Some(vout),
            address: address.map(|it| it.to_string()),
            ..self
        }
    }
}

/// Whose an output is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Account {
    Balance,
    Stake,
    Other,
}

/// A transaction, and the wallet's part in it.
pub(crate) struct Movement<'a> {
    pub(crate) transaction: &'a Transaction,
    /// One for each output.
    pub(crate) accounts: Vec<Account>,
    pub(crate) spent: StatementTotals,
    pub(crate) has_foreign_input: bool,
    pub(crate) is_slashing: bool,
    pub(crate) is_cancellation: bool,
}

impl Movement<'_> {
    /// Returns rows that add up to what the transaction changes.
    pub(crate) fn rows(
        &self,
        blank: &StatementEntry,
        allocation: Allocation,
    ) -> Vec<StatementEntry> {
        use StatementKind as Kind;
        if self.spent.balance_sat == 0 && self.spent.stake_sat == 0 {
            let allocated = allocation.vouts(blank.height.unwrap_or(0));
            let kind = |vout: u32| {
                if self.transaction.is_coinbase() && !allocated.contains(&vout) {
                    Kind::Reward
                } else {
                    Kind::Deposit
                }
            };
            let coins = self
                .outputs(Account::Balance)
                .map(|(vout, it)| blank.change(kind(vout), sat(it), 0).of_output(vout, it));
            let stake = self
                .outputs(Account::Stake)
                .map(|(vout, it)| blank.change(kind(vout), 0, sat(it)).of_output(vout, it));
            return coins.chain(stake).collect();
        }
        let sum = |account| self.outputs(account).map(|(_, it)| sat(it)).sum::<i64>();
        let (balance, stake) = (
            sum(Account::Balance) - self.spent.balance_sat,
            sum(Account::Stake) - self.spent.stake_sat,
        );
        if self.is_slashing {
            return vec![blank.change(Kind::Slashing, balance, stake)];
        }
        // With several payers, the transaction does not say who has paid for what.
        if self.has_foreign_input {
            let kind = if balance + stake > 0 {
                Kind::Deposit
            } else {
                Kind::Payment
            };
            return vec![blank.change(kind, balance, stake)];
        }
        let fee = -(balance + stake + sum(Account::Other));
        let stake_fee = if self.spent.balance_sat == 0 { fee } else { 0 };
        let moved = stake + stake_fee;
        let mut rows = Vec::from_iter(
            self.stake_kind(moved)
                .map(|kind| blank.change(kind, -moved, moved)),
        );
        rows.extend(
            self.outputs(Account::Other)
                .map(|(vout, it)| blank.change(Kind::Payment, -sat(it), 0).of_output(vout, it)),
        );
        let kind = if self.is_cancellation {
            Kind::Cancellation
        } else {
            Kind::Fee
        };
        if fee != 0 || rows.is_empty() {
            rows.push(blank.change(kind, stake_fee - fee, -stake_fee));
        }
        rows
    }

    fn stake_kind(&self, moved: i64) -> Option<StatementKind> {
        let mut programs = self
            .outputs(Account::Stake)
            .filter_map(|(_, it)| StakeProgram::of_script(&it.script_pubkey));
        Some(match moved {
            1.. => StatementKind::Bond,
            ..0 => StatementKind::Release,
            0 if self.spent.stake_sat == 0 => return None,
            0 if programs.any(|it| it.kind == StakeKind::Unbonding) => StatementKind::Unbond,
            0 => StatementKind::Redelegation,
        })
    }

    fn outputs(&self, account: Account) -> impl Iterator<Item = (u32, &TxOut)> {
        let outputs = (0..).zip(&self.transaction.output);
        outputs.filter(move |(vout, it)| self.accounts[*vout as usize] == account && sat(it) > 0)
    }
}

pub(crate) fn sat(output: &TxOut) -> i64 {
    output.value.to_sat().cast_signed()
}
