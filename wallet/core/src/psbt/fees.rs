//! Sums, fee and expected size, computed from the proven coins.

use bdk_wallet::bitcoin::{Amount, Psbt, TxOut};

use super::{
    Finding, Review,
    amounts::Coin,
    context::KeychainPosition,
    limits::{
        MAX_FEE_RATE_SAT_PER_KVB, MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT, REWARD_FEE_SAT,
        WARN_FEE_SHARE_PERCENT, exceeds_share,
    },
    stake::OwnStake,
    views::{OutputView, Role},
};
use crate::{
    amount::MAX_MONEY_SAT,
    keys::ScriptKind,
    stake::{Delegate, StakeProgram, WITNESS_WEIGHT},
};

/// What a transaction's outputs add up to, in satoshis.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct OutputSums {
    /// To others.
    pub(super) sent: u64,
    /// Locked as this wallet's stake.
    pub(super) locked: u64,
    /// Back to this wallet.
    pub(super) returned: u64,
}

impl OutputSums {
    pub(super) fn of(outputs: &[OutputView], findings: &mut Vec<Finding>) -> Self {
        let mut sums = Self::default();
        for output in outputs {
            let sum = match output.role {
                Role::Payment | Role::Registration | Role::References => &mut sums.sent,
                Role::Stake => &mut sums.locked,
                Role::Change { .. } | Role::Own { .. } => &mut sums.returned,
            };
            *sum = sum.saturating_add(output.amount_sat);
        }
        if sums.total() > MAX_MONEY_SAT {
            findings.push(Finding::AmountOutOfRange);
        }
        sums
    }

    pub(super) fn total(self) -> u64 {
        self.sent
            .saturating_add(self.locked)
            .saturating_add(self.returned)
    }

    /// What a fee is held against: what is sent, else what is locked; a transaction to oneself
    /// sends nothing, and its fee is held against what comes back.
    pub(super) fn weighed(self) -> u64 {
        match (self.sent, self.locked) {
            (0, 0) => self.returned,
            (0, locked) => locked,
            (sent, _) => sent,
        }
    }
}

pub(super) fn fee(
    coins: &[Option<Coin>],
    output_sat: u64,
    findings: &mut Vec<Finding>,
) -> Option<u64> {
    let mut input_sat = Amount::ZERO;
    for coin in coins {
        let coin = coin.as_ref()?;
        let sum = input_sat
            .checked_add(coin.output.value)
            .filter(|sum| sum.to_sat() <= MAX_MONEY_SAT);
        let Some(sum) = sum else {
            findings.push(Finding::AmountOutOfRange);
            return None;
        };
        input_sat = sum;
    }
    let fee = input_sat.to_sat().checked_sub(output_sat);
    if fee.is_none() {
        findings.push(Finding::NegativeFee);
    }
    fee
}

pub(super) fn check_fee(
    fee: Option<u64>,
    rate: Option<u64>,
    sums: OutputSums,
    stakes: &[Option<OwnStake>],
    findings: &mut Vec<Finding>,
) {
    let (Some(fee), Some(rate)) = (fee, rate) else {
        return;
    };
    if fee > MAX_FEE_SAT {
        findings.push(Finding::FeeTooHigh(fee));
    }
    if rate > MAX_FEE_RATE_SAT_PER_KVB {
        findings.push(Finding::FeeRateTooHigh(rate));
    }
    // The network sets the size of rewards, and collecting the smallest exceeds the share at 2 sat/vB.
    let is_collection = sums.sent == 0
        && fee <= REWARD_FEE_SAT * stakes.len() as u64
        && stakes
            .iter()
            .all(|stake| stake.is_some_and(|it| it.program.delegate == Delegate::NOBODY));
    findings.extend(match share_finding(fee, fee, sums.weighed()) {
        Some(_) if is_collection => Some(Finding::FeeShareNotable(fee, sums.weighed())),
        finding => finding,
    });
}

/// Returns the finding about a fee, of which the part `counted` is compared with the sum.
fn share_finding(fee: u64, counted: u64, sum: u64) -> Option<Finding> {
    if exceeds_share(counted, sum, MAX_FEE_SHARE_PERCENT) {
        return Some(Finding::FeeShareTooHigh(fee, sum));
    }
    exceeds_share(counted, sum, WARN_FEE_SHARE_PERCENT)
        .then_some(Finding::FeeShareNotable(fee, sum))
}

impl Review {
    /// Notes what part of a high fee is for ancestors. If that part `is_exempt`, only the rest is compared with the amount. The
    /// absolute limits apply to the whole fee.
    pub(crate) fn explain_ancestor_fee(&mut self, is_exempt: bool) {
        let (Some(fee), Some(rate)) = (self.fee_sat, self.effective_fee_rate_sat_per_kvb) else {
            return;
        };
        let sum = self.weighed_sat();
        if let Some(finding) = share_finding(fee, fee, sum) {
            let own = rate.saturating_mul(self.size_vb) / 1000;
            if is_exempt {
                self.findings.retain(|other| other.code() != finding.code());
                self.findings.extend(share_finding(fee, own, sum));
            }
            self.notes.push(format!(
                "{} sat of the fee raise this wallet's earlier unconfirmed payments to the same rate",
                fee.saturating_sub(own)
            ));
        }
    }
}

/// The size with all signatures, estimated by the kind of each coin; an unknown kind adds nothing,
/// so the rate is rather over- than underestimated.
/// `shared` is the weight for own coins (those with a place) that several have to sign for.
pub(super) fn expected_size_vb(
    psbt: &Psbt,
    coins: &[Option<Coin>],
    places: &[Option<KeychainPosition>],
    shared: Option<u64>,
) -> u64 {
    let weight = |(coin, place): (&Option<Coin>, &Option<KeychainPosition>)| {
        let shared = shared.filter(|_| place.is_some());
        let usual = coin.as_ref().map(|coin| signature_weight(&coin.output));
        shared.or(usual).unwrap_or(0)
    };
    let signatures: u64 = coins.iter().zip(places).map(weight).sum();
    // Two units for the marker and flag of a witness transaction.
    (psbt.unsigned_tx.weight().to_wu() + signatures + 2).div_ceil(4)
}

fn signature_weight(output: &TxOut) -> u64 {
    if StakeProgram::of_script(&output.script_pubkey).is_some() {
        return WITNESS_WEIGHT;
    }
    coin_kind(output).map_or(0, ScriptKind::signature_weight)
}

fn coin_kind(output: &TxOut) -> Option<ScriptKind> {
    let script = &output.script_pubkey;
    if script.is_p2wpkh() {
        Some(ScriptKind::Wpkh)
    } else if script.is_p2tr() {
        Some(ScriptKind::Tr)
    } else if script.is_p2sh() {
        Some(ScriptKind::ShWpkh)
    } else if script.is_p2pkh() {
        Some(ScriptKind::Pkh)
    } else {
        None
    }
}
