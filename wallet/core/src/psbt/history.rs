//! Compares a transaction with those that were signed before: a fee bump, another replacement, or a second payment.
//!
//! Security: every signed version stays valid. A fee bump must therefore share a coin with each of them, or two could confirm.

use std::collections::BTreeSet;

use bdk_wallet::bitcoin::{
    Address, OutPoint, ScriptBuf, TxIn, Txid,
    absolute::LOCK_TIME_THRESHOLD,
    hashes::{Hash as _, sha256d},
    opcodes::all::{OP_CLTV, OP_CSV},
    psbt::Input,
};
use serde::Serialize;

use super::{Finding, Review, Role};
use crate::{
    NETWORK,
    amount::format_btc,
    keystore::{SignedRecord, SignedTerms},
    wallet::MAX_LOCKED_BACK,
};

/// The most payments of each version that a difference names.
const MAX_NAMED_PAYMENTS: usize = 3;

/// The signed transaction whose fee a reviewed one raises.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct FeeBump {
    /// The id of that transaction.
    pub txid: Txid,
    /// Its fee, in satoshis.
    pub old_fee_sat: u64,
    /// Whether the added fee is taken from the only output.
    pub is_from_amount: bool,
}

/// Why a replacement is not a fee bump of a signed transaction.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Difference {
    /// One of the two has no terms.
    #[error(
        "the keystore cannot compare the two: an earlier release signed it, or a signature does not cover everything"
    )]
    Unknown,
    /// It replaced this transaction, of which there is no record.
    #[error("the keystore cannot compare its earlier version {0}, of which it has no record")]
    Forgotten(Txid),
    /// The payments that only one of them has, in words.
    #[error("that one pays {before}, and this one pays {now} instead")]
    Payments {
        /// Those of the signed transaction.
        before: String,
        /// Those of the reviewed one.
        now: String,
    },
    /// The payments to others are the same, but not the remaining outputs.
    #[error(
        "the two differ in their references, their data, or what they pay to this wallet's receiving addresses"
    )]
    Outputs,
    /// The inputs that are more than coins of this wallet are not the same.
    #[error(
        "the two differ in the stake, the contracts or the coins of others that they spend, in a relative lock, or in a record's author"
    )]
    Inputs,
    /// It has a lock time that the reviewed one does not keep.
    #[error("this one can be mined before that one's lock time of {0}")]
    Earlier(u32),
    /// The fee does not rise: the old and the new one, in satoshis.
    #[error("its fee of {0} sat is not raised by one of {1} sat")]
    Fee(u64, u64),
    /// It conflicts with this signed transaction, and the reviewed one does not.
    #[error("this one does not conflict with its other version {0}, so both may be mined")]
    Missed(Txid),
    /// This signed transaction is replaced too, and does not conflict with it.
    #[error("this one also replaces {0}, which is a separate payment")]
    Separate(Txid),
}

impl Review {
    /// Adds what follows from the signed transactions, which are given oldest first.
    pub(super) fn check_history(&mut self, signed: &[SignedRecord]) {
        let this = self.record();
        let coins = BTreeSet::from_iter(&this.inputs);
        let others = signed.iter().filter(|it| it.txid != this.txid);
        let (conflicts, others): (Vec<_>, Vec<_>) = others.partition(|it| spends_any(it, &coins));
        self.replaces = conflicts.first().map(|it| it.txid);
        if let Some(oldest) = conflicts.first() {
            match check_bump(&this, oldest, &conflicts, &others) {
                Ok(bump) => self.fee_bump = Some(bump),
                Err(finding) => self.findings.push(finding),
            }
        }
        if self.can_be_repeat() {
            let repeated = others.iter().rfind(|it| this.repeats(it));
            self.findings
                .extend(repeated.map(|it| Finding::SamePaymentSigned(it.txid)));
        }
    }

    /// Returns `false` for the transactions that only look like a repeated payment. Refusing those could cost coins.
    fn can_be_repeat(&self) -> bool {
        // Each renewal of a bond has the same output, and pays nobody.
        let moves_stake = self.inputs.iter().any(|it| it.stake.is_some())
            && !self
                .outputs
                .iter()
                .any(|it| matches!(it.role, Role::Payment));
        // A spend that empties timed contracts races their other branches.
        let is_racing = self.outputs.len() == 1
            && self.contracts.len() == self.psbt.inputs.len()
            && self.psbt.inputs.iter().all(is_timed);
        // A fee bump adds no payment.
        !(moves_stake || is_racing || self.fee_bump.is_some())
    }

    /// Returns what a fee bump must keep; `None` if the fee is unknown, or a signature would also fit other transactions.
    pub(super) fn terms(&self) -> Option<SignedTerms> {
        let is_partial = |it: &Finding| matches!(it, Finding::UnusualSighash(..));
        if self.findings.iter().any(is_partial) {
            return None;
        }
        let fee_sat = self.fee_sat?;
        let is_lone = self.outputs.iter().filter(|it| it.amount_sat > 0).count() == 1;
        let is_locked = self.psbt.unsigned_tx.is_lock_time_enabled();
        Some(SignedTerms {
            fee_sat,
            lock_time: if is_locked { self.lock_time } else { 0 },
            inputs: self.hash_inputs(),
            outputs: self.hash_outputs(0),
            lone_output: is_lone.then(|| self.hash_outputs(fee_sat)),
            replaces: self.replaces,
        })
    }

    /// Security: a bump may add or drop only plain coins. The signature of any other input authorizes more than a fee, and without
    /// another party's input this wallet would pay that party's share.
    fn hash_inputs(&self) -> sha256d::Hash {
        let inputs = self.psbt.unsigned_tx.input.iter().zip(&self.inputs);
        let lines = inputs.enumerate().filter_map(|(index, (input, view))| {
            let is_author = index == 0 && self.record_operation.is_some();
            let (coin, sequence) = (view.outpoint, input.sequence.0);
            match view.stake {
                Some(_) => Some(format!("{coin} {sequence} {index}")),
                None if is_author => Some(format!("{coin} author")),
                None => (self.places[index].is_none() || has_delay(input))
                    .then(|| format!("{coin} {sequence}")),
            }
        });
        hash_sorted(lines.collect())
    }

    /// Hashes the outputs but change, with `added_sat` on each that has an amount. Their order counts only where it has a meaning:
    /// for stake, and among data outputs.
    fn hash_outputs(&self, added_sat: u64) -> sha256d::Hash {
        let (mut lines, mut data_count) = (Vec::new(), 0);
        let outputs = self.psbt.unsigned_tx.output.iter().zip(&self.outputs);
        for (index, (output, view)) in outputs.enumerate() {
            if matches!(view.role, Role::Change { .. }) {
                continue;
            }
            let mut position = 0;
            if view.stake.is_some() {
                position = index;
            } else if output.script_pubkey.is_op_return() {
                position = data_count;
                data_count += 1;
            }
            let sat = match view.amount_sat {
                0 => 0,
                sat => sat.saturating_add(added_sat),
            };
            lines.push(format!("{} {sat} {position}", view.script));
        }
        hash_sorted(lines)
    }
}

fn is_timed(input: &Input) -> bool {
    input.witness_script.as_ref().is_some_and(|script| {
        let mut opcodes = script.instructions().filter_map(|it| it.ok()?.opcode());
        opcodes.any(|it| it == OP_CLTV || it == OP_CSV)
    })
}

fn has_delay(input: &TxIn) -> bool {
    input.sequence.is_relative_lock_time() && input.sequence.0 & 0xffff != 0
}

/// Returns whether a lock time opens no earlier than another, apart from the blocks by which wallets backdate a payment.
fn keeps_lock(now: u32, before: u32) -> bool {
    match (now < LOCK_TIME_THRESHOLD, before < LOCK_TIME_THRESHOLD) {
        (true, true) => now + MAX_LOCKED_BACK >= before,
        (false, false) => now >= before,
        _ => before == 0,
    }
}

fn hash_sorted(mut lines: Vec<String>) -> sha256d::Hash {
    lines.sort_unstable();
    sha256d::Hash::hash(lines.join("\n").as_bytes())
}

fn spends_any(record: &SignedRecord, coins: &BTreeSet<&OutPoint>) -> bool {
    record.inputs.iter().any(|coin| coins.contains(coin))
}

/// Recognizes a fee bump of the `conflicts`, which must be all versions of one payment. `others` are the remaining records.
fn check_bump(
    this: &SignedRecord,
    oldest: &SignedRecord,
    conflicts: &[&SignedRecord],
    others: &[&SignedRecord],
) -> Result<FeeBump, Finding> {
    let mut bump = Err(Finding::ConflictsWithSigned(
        oldest.txid,
        Difference::Unknown,
    ));
    for (position, earlier) in conflicts.iter().enumerate() {
        let refused = |difference| Finding::ConflictsWithSigned(earlier.txid, difference);
        let (now, before) = compare(this, earlier).map_err(refused)?;
        let coins = BTreeSet::from_iter(&earlier.inputs);
        if let Some(missed) = others.iter().find(|it| spends_any(it, &coins)) {
            return Err(refused(Difference::Missed(missed.txid)));
        }
        let mut older = conflicts[..position].iter();
        if let Some(separate) = older.find(|it| !spends_any(it, &coins)) {
            return Err(refused(Difference::Separate(separate.txid)));
        }
        let is_known = |txid| txid == this.txid || conflicts.iter().any(|it| it.txid == txid);
        if let Some(forgotten) = before.replaces.filter(|txid| !is_known(*txid)) {
            return Err(refused(Difference::Forgotten(forgotten)));
        }
        // A version with a higher fee may never have been sent, so it is enough to exceed one.
        if before.fee_sat < now.fee_sat {
            bump = Ok(FeeBump {
                txid: earlier.txid,
                old_fee_sat: before.fee_sat,
                is_from_amount: before.outputs != now.outputs,
            });
        } else if bump.is_err() {
            bump = Err(refused(Difference::Fee(before.fee_sat, now.fee_sat)));
        }
    }
    bump
}

/// Returns the terms of both transactions, if they differ only in the fee.
fn compare(
    this: &SignedRecord,
    earlier: &SignedRecord,
) -> Result<(SignedTerms, SignedTerms), Difference> {
    let terms = this.terms.zip(earlier.terms);
    let is_same = terms.is_some_and(|(now, before)| {
        now.outputs == before.outputs
            || (now.lone_output.is_some() && now.lone_output == before.lone_output)
    });
    if !is_same && this.payments != earlier.payments {
        return Err(Difference::Payments {
            before: payments_text(earlier, this),
            now: payments_text(this, earlier),
        });
    }
    match terms {
        None => Err(Difference::Unknown),
        Some(_) if !is_same => Err(Difference::Outputs),
        Some((now, before)) if now.inputs != before.inputs => Err(Difference::Inputs),
        Some((now, before)) if !keeps_lock(now.lock_time, before.lock_time) => {
            Err(Difference::Earlier(before.lock_time))
        }
        Some(terms) => Ok(terms),
    }
}

/// Names the payments of `record` that `other` lacks.
fn payments_text(record: &SignedRecord, other: &SignedRecord) -> String {
    let (mut named, mut rest) = (Vec::new(), other.payments.iter().peekable());
    // Both lists are sorted, and may have a payment more than once.
    for payment in &record.payments {
        while rest.next_if(|it| *it < payment).is_some() {}
        if rest.next_if_eq(&payment).is_none() {
            named.push(payment);
        }
    }
    let shown = named.iter().take(MAX_NAMED_PAYMENTS).map(|(hex, sat)| {
        let script = ScriptBuf::from_hex(hex).unwrap_or_default();
        let payee = Address::from_script(&script, NETWORK)
            .map_or_else(|_| format!("script {hex:.80}"), |it| it.to_string());
        format!("{} to {payee}", format_btc(*sat))
    });
    let text = Vec::from_iter(shown).join(", ");
    match named.len() {
        0 => "nothing".to_owned(),
        1..=MAX_NAMED_PAYMENTS => text,
        count => format!("{text} and {} more", count - MAX_NAMED_PAYMENTS),
    }
}
