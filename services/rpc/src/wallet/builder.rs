//! Adds inputs and change to a transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use bitcoin::{Amount, OutPoint, ScriptBuf, Sequence, Transaction, TxIn, TxOut};

use super::coins::total;
use super::selection::{Input, amount, fee_at, input_value, is_dust, select, signed_weight};
use super::{AddressType, WALLET_ERROR, Wallet, WalletSettings};
use crate::error::{Result, RpcError};

pub(super) const MAX_STANDARD_WEIGHT: u64 = 400_000;
/// The most transactions in the mempool that a selected coin depends on, tried in this order. Nodes accept chains of 25 by default.
const ANCESTOR_LIMITS: [u32; 3] = [0, 24, u32::MAX];
/// How often a selection is repeated because the ancestors of its coins have raised the fee.
const MAX_SELECTIONS: usize = 100;

/// How a transaction is funded.
pub(super) struct Funding {
    pub(super) sat_kvb: u64,
    pub(super) max_fee_sat: u64,
    pub(super) max_weight: u64,
    /// The outputs that pay the fee in equal shares; the wallet pays it if there are none.
    pub(super) fee_payers: BTreeSet<usize>,
    pub(super) adds_inputs: bool,
    pub(super) is_replaceable: bool,
    pub(super) includes_unsafe: bool,
    pub(super) confirmations: RangeInclusive<i64>,
    pub(super) change_script: Option<ScriptBuf>,
    pub(super) change_type: Option<AddressType>,
    /// The index of the change output; the last by default.
    pub(super) change_position: Option<usize>,
    /// The inputs whose sizes the caller has given.
    pub(super) described: BTreeMap<OutPoint, Input>,
}

impl Funding {
    pub(super) fn new(settings: &WalletSettings, sat_kvb: u64) -> Self {
        Self {
            sat_kvb,
            max_fee_sat: settings.max_fee_sat,
            max_weight: MAX_STANDARD_WEIGHT,
            fee_payers: BTreeSet::new(),
            adds_inputs: true,
            is_replaceable: settings.is_replaceable,
            includes_unsafe: false,
            confirmations: 0..=i64::MAX,
            change_script: None,
            change_type: settings.change_type,
            change_position: None,
            described: BTreeMap::new(),
        }
    }

    pub(super) fn new_input(&self, input: &Input) -> TxIn {
        let sequence = if self.is_replaceable {
            Sequence::ENABLE_RBF_NO_LOCKTIME
        } else {
            Sequence::ENABLE_LOCKTIME_NO_RBF
        };
        TxIn {
            previous_output: input.outpoint,
            sequence,
            ..TxIn::default()
        }
    }

    pub(super) fn check_limits(&self, weight: u64, fee_sat: i64) -> Result<()> {
        if weight > self.max_weight {
            return Err(WALLET_ERROR.error("Transaction too large"));
        }
        if fee_sat.unsigned_abs() > self.max_fee_sat {
            return Err(WALLET_ERROR
                .error("Fee exceeds maximum configured by user (e.g. -maxtxfee, maxfeerate)"));
        }
        Ok(())
    }
}

/// A funded, unsigned transaction.
pub(super) struct Funded {
    pub(super) transaction: Transaction,
    pub(super) fee_sat: i64,
    /// The most that it weighs once it is signed.
    pub(super) weight: u64,
    pub(super) change_position: Option<usize>,
}

fn insufficient_funds() -> RpcError {
    WALLET_ERROR.error("Insufficient funds")
}

impl Wallet {
    /// Funds a transaction, whose inputs and outputs keep their order.
    pub(super) fn fund(
        &mut self,
        mut transaction: Transaction,
        funding: &Funding,
    ) -> Result<Funded> {
        check_outputs(&transaction.output)?;
        let mut keychain = self.change_keychain(funding.change_type, &transaction.output);
        let change_script = match &funding.change_script {
            Some(script) => Ok(script.clone()),
            None => keychain.clone().and_then(|number| self.next_script(number)),
        };
        let mut change = TxOut::minimal_non_dust(change_script.clone().unwrap_or_default());
        let mut inputs = self.select_inputs(&transaction, funding, &change)?;
        if funding.change_script.is_none()
            && funding.change_type.is_none()
            && let Some(number) = self.sibling_change(&inputs)
        {
            keychain = Ok(number);
            change = TxOut::minimal_non_dust(self.next_script(number)?);
            inputs = self.select_inputs(&transaction, funding, &change)?;
        }
        let added = inputs[transaction.input.len()..].iter();
        transaction
            .input
            .extend(added.map(|input| funding.new_input(input)));
        let change_position = self.settle(&inputs, &mut transaction.output, change, funding)?;
        let fee_sat = input_value(&inputs) - total(&transaction.output);
        let weight = signed_weight(&inputs, &transaction.output);
        funding.check_limits(weight, fee_sat)?;
        if change_position.is_some() && funding.change_script.is_none() {
            change_script.map_err(|error| {
                WALLET_ERROR.error(format!(
                    "Transaction needs a change address, but we can't generate it. {}",
                    error.message
                ))
            })?;
            self.issue_script(keychain?)?;
        }
        Ok(Funded {
            transaction,
            fee_sat,
            weight,
            change_position,
        })
    }

    /// Returns the inputs that a transaction has. They may be spent, as those of a replacement are.
    pub(super) fn preset_inputs(
        &self,
        transaction: &Transaction,
        funding: &Funding,
    ) -> Result<Vec<Input>> {
        let (mut inputs, mut seen) = (Vec::new(), BTreeSet::new());
        for outpoint in transaction.input.iter().map(|input| input.previous_output) {
            if !seen.insert(outpoint) {
                return Err(WALLET_ERROR.error(format!("The input {outpoint} appears twice")));
            }
            let input = funding
                .described
                .get(&outpoint)
                .copied()
                .or_else(|| self.own_input(outpoint));
            inputs.push(input.ok_or_else(|| {
                WALLET_ERROR.error(format!("Not solvable pre-selected input {outpoint}"))
            })?);
        }
        Ok(inputs)
    }

    fn own_input(&self, outpoint: OutPoint) -> Option<Input> {
        let output = self.ledger.output(outpoint)?;
        let satisfaction = self.ledger.keychains.satisfaction(&output.script_pubkey)?;
        Some(Input {
            outpoint,
            value_sat: total([output]),
            satisfaction,
        })
    }

    /// Returns the coins that may be selected.
    pub(super) fn available_inputs(&self, funding: &Funding) -> Vec<Input> {
        let (mut coins, locked) = (self.ledger.coins(), self.locked_coins());
        coins.retain(|coin| {
            !coin.is_immature
                && !locked.contains(&coin.outpoint)
                && (coin.is_trusted || funding.includes_unsafe)
                && funding.confirmations.contains(&coin.confirmations)
        });
        coins
            .iter()
            .filter_map(|coin| self.own_input(coin.outpoint))
            .collect()
    }

    /// Returns the transaction's inputs, followed by those that it needs besides. `change` is the smallest change output.
    ///
    /// Without a fee, they leave nothing or enough for change.
    fn select_inputs(
        &self,
        transaction: &Transaction,
        funding: &Funding,
        change: &TxOut,
    ) -> Result<Vec<Input>> {
        let inputs = self.select_leaving(0, transaction, funding, change)?;
        let (excess, least) = (
            input_value(&inputs) - total(&transaction.output),
            total([change]),
        );
        if funding.sat_kvb > 0 || !(1..least).contains(&excess) {
            return Ok(inputs);
        }
        self.select_leaving(least, transaction, funding, change).map_err(|error| {
            error.code.error(format!(
                "The change of {excess} sat would be below the dust limit of {least} sat, and is not given away as a fee"
            ))
        })
    }

    /// Selects inputs that exceed the outputs and the fee by at least `rest_sat`.
    fn select_leaving(
        &self,
        rest_sat: i64,
        transaction: &Transaction,
        funding: &Funding,
        change: &TxOut,
    ) -> Result<Vec<Input>> {
        let preset = self.preset_inputs(transaction, funding)?;
        let sat_kvb = if funding.fee_payers.is_empty() {
            funding.sat_kvb
        } else {
            0
        };
        let outputs = &transaction.output;
        let missing = |inputs: &[Input]| {
            total(outputs) + rest_sat + self.ledger.required_fee(inputs, outputs, sat_kvb)
                - input_value(inputs)
        };
        if !preset.is_empty() && missing(&preset) <= 0 {
            return Ok(preset);
        }
        if !funding.adds_inputs {
            return Err(WALLET_ERROR.error(
                "The preselected coins total amount does not cover the transaction target. \
                 Please allow other inputs to be automatically selected or include more coins manually",
            ));
        }
        let taken: BTreeSet<OutPoint> = preset.iter().map(|input| input.outpoint).collect();
        let ancestors = |coin: &Input| {
            self.ledger
                .mempool
                .get(&coin.outpoint.txid)
                .map_or(0, |found| found.entry.ancestor_count)
        };
        let change_cost = total([change]) + fee_at(sat_kvb, change.size() as u64);
        for limit in ANCESTOR_LIMITS {
            let mut coins = self.available_inputs(funding);
            coins.retain(|coin| ancestors(coin) <= limit && !taken.contains(&coin.outpoint));
            let mut target = missing(&preset);
            for _ in 0..MAX_SELECTIONS {
                let Some(added) = select(&coins, sat_kvb, target, change_cost) else {
                    break;
                };
                let inputs = [preset.as_slice(), added.as_slice()].concat();
                let shortfall = missing(&inputs);
                if shortfall <= 0 {
                    return Ok(inputs);
                }
                target = shortfall
                    + added
                        .iter()
                        .map(|coin| coin.effective_value(sat_kvb))
                        .sum::<i64>();
            }
        }
        Err(insufficient_funds())
    }

    /// Divides what the inputs exceed the outputs by between fee and change; returns the index of the change.
    fn settle(
        &self,
        inputs: &[Input],
        outputs: &mut Vec<TxOut>,
        mut change: TxOut,
        funding: &Funding,
    ) -> Result<Option<usize>> {
        let excess = input_value(inputs) - total(outputs.iter());
        let with_change = [outputs.as_slice(), std::slice::from_ref(&change)].concat();
        let fee = self
            .ledger
            .required_fee(inputs, &with_change, funding.sat_kvb);
        change.value = amount(if funding.fee_payers.is_empty() {
            excess - fee
        } else {
            excess
        });
        if is_dust(&change) {
            let fee = self.ledger.required_fee(inputs, outputs, funding.sat_kvb);
            share_fee(outputs, &funding.fee_payers, fee - excess)?;
            return Ok(None);
        }
        share_fee(outputs, &funding.fee_payers, fee)?;
        let position = funding.change_position.unwrap_or(outputs.len());
        outputs.insert(position, change);
        Ok(Some(position))
    }
}

fn check_outputs(outputs: &[TxOut]) -> Result<()> {
    if outputs.is_empty() {
        return Err(WALLET_ERROR.error("Transaction must have at least one recipient"));
    }
    if outputs.iter().any(is_dust) {
        return Err(WALLET_ERROR.error("Transaction amount too small"));
    }
    if amount(total(outputs)) > Amount::MAX_MONEY {
        return Err(insufficient_funds());
    }
    Ok(())
}

/// Takes a fee from some outputs in equal shares; the first pays the remainder.
fn share_fee(outputs: &mut [TxOut], payers: &BTreeSet<usize>, fee: i64) -> Result<()> {
    let count = (payers.len() as u64).cast_signed();
    for (number, index) in payers.iter().enumerate() {
        let share = fee / count + if number == 0 { fee % count } else { 0 };
        let rest = total([&outputs[*index]]) - share;
        outputs[*index].value = amount(rest);
        if rest < 0 {
            return Err(WALLET_ERROR.error("The transaction amount is too small to pay the fee"));
        }
        if is_dust(&outputs[*index]) {
            return Err(WALLET_ERROR.error(
                "The transaction amount is too small to send after the fee has been deducted",
            ));
        }
    }
    Ok(())
}
