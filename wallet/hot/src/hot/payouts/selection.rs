//! Choosing the payouts of a batch. This is a function of plain values: it reads neither the wallet nor the database.
//!
//! The oldest payout that could be paid alone is always in the batch, so each such payout gets its turn whatever arrives
//! later. The others join it where the limits allow, the oldest first.

mod funding;
mod pool;
mod references;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use synod_wallet_core::{
    bitcoin::{Amount, FeeRate},
    psbt::MAX_FEE_SHARE_PERCENT,
    references::ScriptHash,
    wallet::Funds,
};

pub(super) use self::funding::{Outputs, Planner};
use self::references::{Addresses, DataLimits};

/// A payout that waits for a batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Payout {
    pub(super) amount: Amount,
    pub(super) script: ScriptHash,
    /// The size of its output, and of the entry of its reference.
    pub(super) size_vb: u64,
    /// The size of that entry; 0 without a reference.
    pub(super) entry_bytes: usize,
    /// Whether it pays an address of the wallet itself, which does not count as sent when the fee is checked.
    pub(super) is_own: bool,
}

/// The fee rate and the limits of a batch.
#[derive(Debug, Clone, Copy)]
pub(in crate::hot) struct Limits {
    pub(super) fee_rate: FeeRate,
    /// The rate up to which its fee may have to be raised.
    pub(super) cap: Option<FeeRate>,
    /// The most payouts.
    pub(super) batch_size: usize,
    /// Whether it must fit into a PSBT file.
    pub(super) is_psbt: bool,
}

/// Why a payout is not in the batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reason {
    /// It could be paid, and waits for a later batch.
    Turn,
    /// The wallet's funds do not suffice.
    Unfunded,
    /// The wallet has enough, but cannot spend all of it now.
    Unavailable,
    /// On a network without fees, its change would be below the dust limit.
    DustChange,
    /// The spendable coins could pay it if they were confirmed.
    Unconfirmed,
    /// What it would pay for the unconfirmed ancestors of its coins makes its fee too high.
    Ancestors,
    /// It needs more inputs than a batch can have.
    TooLarge,
    /// Its inputs make its fee too high.
    SmallCoins,
    /// Its fee is too large a share even with one input.
    SmallAmount,
    /// The fee rate is too high for any payment.
    FeeRate,
    /// Not even a batch of its own could carry its reference.
    Reference,
}

impl Reason {
    /// Returns the `error` of a payout that is set aside for this reason.
    pub(super) fn text(self) -> Option<&'static str> {
        Some(match self {
            Self::Turn => return None,
            Self::Unfunded => {
                "the wallet's spendable coins do not cover it and its fee; fund the wallet, or cancel it"
            }
            Self::Unavailable => {
                "it needs coins that are unconfirmed, immature, frozen, or reserved by a PSBT or an unsent payment; the balance shows which"
            }
            Self::DustChange => {
                "it would leave change below the dust limit, which is not given away as a fee; fund the wallet, or cancel it and queue another amount"
            }
            Self::Unconfirmed => {
                "its coins depend on unconfirmed transactions that are too many, too large or too costly to build on; it waits for them to confirm"
            }
            Self::Ancestors => {
                "its coins come from unconfirmed transactions with a low fee rate, and paying for those would make the fee exceed 10 % of its batch, or 0.1 BTC; it waits for them to confirm, or for lower fees"
            }
            Self::TooLarge => {
                "it needs more coins than fit into one transaction or PSBT; consolidate them, or cancel it and queue smaller payouts"
            }
            Self::SmallCoins => {
                "it needs so many coins that the fee would exceed 10 % of its batch, or 0.1 BTC; it waits for lower fees or a larger coin"
            }
            Self::Reference => {
                "its reference exceeds the network's max_data_bytes, or its address is the wallet's next change address; raise that limit, or cancel it"
            }
            Self::SmallAmount => crate::store::UNECONOMICAL,
            Self::FeeRate => {
                "the fee rate exceeds the limit of 10000 sat/vB; lower the queue's fee rate or cap"
            }
        })
    }
}

/// The result of [`select`]. It refers to payouts by their positions.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Selection {
    /// The payouts to pay, the oldest first.
    pub(super) batch: Vec<usize>,
    /// If `batch` is empty: the payouts that could be paid if the user allowed a high fee.
    pub(super) costly: Vec<usize>,
    /// Why each payout is left out; `None` for those in `batch`.
    pub(super) reasons: Vec<Option<Reason>>,
    /// The payouts that could be paid, but cannot share `batch` with another one to their address.
    pub(super) deferred: Vec<usize>,
    /// Whether no payout that arrives later could join the batch.
    is_full: bool,
}

impl Selection {
    /// Returns why no payout that is newer than those considered can be in the batch; `None` if a newer one could be, so that the
    /// selection must be repeated with more payouts.
    pub(super) fn later_reason(&self) -> Option<Reason> {
        if !self.batch.is_empty() {
            return self.is_full.then_some(Reason::Turn);
        }
        let has_waiting = self.reasons.contains(&Some(Reason::Unconfirmed));
        (self.is_full && has_waiting).then_some(Reason::Unconfirmed)
    }
}

/// Chooses the next batch among payouts that are sorted by age, the oldest first.
pub(super) fn select(
    funds: &Funds,
    payouts: &[Payout],
    limits: Limits,
    max_data_bytes: usize,
) -> Selection {
    let planner = Planner::new(funds, limits);
    let data = DataLimits {
        max_bytes: max_data_bytes,
        change: ScriptHash::of(funds.least_change.script_pubkey.as_bytes()),
    };
    let mut batch = Draft::new(&planner, payouts, limits, data);
    batch.complete();
    let mut costly = Draft::new(&planner, payouts, limits, data);
    if batch.chosen.is_empty() {
        costly.allows_high_fee = true;
        costly.grow(0..payouts.len());
    }
    let reason = |payout: &Payout| match data.admit(Outputs::default(), payout) {
        true => planner.reason(payout),
        false => Reason::Reference,
    };
    let reasons = payouts.iter().zip(&batch.is_chosen);
    let reasons =
        Vec::from_iter(reasons.map(|(payout, is_chosen)| (!is_chosen).then(|| reason(payout))));
    let is_deferred =
        |at: &usize| reasons[*at] == Some(Reason::Turn) && !batch.addresses.admit(&payouts[*at]);
    Selection {
        deferred: (0..payouts.len()).filter(is_deferred).collect(),
        reasons,
        is_full: !batch.has_capacity() || !planner.has_room(batch.outputs),
        batch: batch.positions(),
        costly: costly.positions(),
    }
}

/// A batch that is being chosen. Between two calls it is empty or valid.
struct Draft<'a> {
    planner: &'a Planner<'a>,
    payouts: &'a [Payout],
    limits: Limits,
    data: DataLimits,
    allows_high_fee: bool,
    /// Whether further payouts must leave enough change for a child that raises the fee to the cap.
    keeps_reserve: bool,
    chosen: Vec<usize>,
    is_chosen: Vec<bool>,
    addresses: Addresses,
    outputs: Outputs,
}

impl<'a> Draft<'a> {
    fn new(
        planner: &'a Planner<'a>,
        payouts: &'a [Payout],
        limits: Limits,
        data: DataLimits,
    ) -> Self {
        Self {
            planner,
            payouts,
            limits,
            data,
            allows_high_fee: false,
            keeps_reserve: false,
            chosen: Vec::new(),
            is_chosen: vec![false; payouts.len()],
            addresses: Addresses::default(),
            outputs: Outputs::default(),
        }
    }

    fn complete(&mut self) {
        let (payouts, by_age) = (self.payouts, 0..self.payouts.len());
        if by_age.clone().any(|position| self.grow([position])) {
            let plan = self.planner.plan(self.outputs);
            self.keeps_reserve = plan.is_some_and(|it| !it.forgoes_reserve);
        }
        self.grow(by_age.clone());
        self.fill();
        // Payouts whose fee would be too high a share alone may be payable together. They are tried largest first and smallest
        // first, so that a large payout that needs many coins does not prevent that. Those that cannot cover the fee of their own
        // output are left out.
        let mut by_amount = Vec::from_iter(by_age.filter(|position| {
            let payout = &payouts[*position];
            let fee = self.limits.fee_rate.fee_vb(payout.size_vb);
            !payout.is_own && fee < Some(payout.amount * MAX_FEE_SHARE_PERCENT / 100)
        }));
        by_amount.sort_by_key(|position| Reverse(payouts[*position].amount));
        let largest_first = self.grow(by_amount.iter().copied());
        if self.grow(by_amount.into_iter().rev()) || largest_first {
            self.fill();
        }
    }

    /// Adds each payout with which the batch stays valid.
    fn fill(&mut self) {
        for position in 0..self.payouts.len() {
            self.grow([position]);
        }
    }

    /// Tries the payouts at some positions in order. An intermediate batch may have too high a fee; the longest valid one is
    /// kept. Returns whether any payout was added.
    fn grow(&mut self, positions: impl IntoIterator<Item = usize>) -> bool {
        let (before, mut outputs, mut pending) = (self.chosen.len(), self.outputs, Vec::new());
        let mut added = Addresses::default();
        for position in positions {
            if outputs.count >= self.limits.batch_size {
                break;
            }
            let payout = &self.payouts[position];
            let fits = self.addresses.admit(payout)
                && added.admit(payout)
                && self.data.admit(outputs, payout);
            if self.is_chosen[position] || !fits {
                continue;
            }
            let extended = outputs.with(payout);
            let Some(plan) = self.planner.plan(extended) else {
                continue;
            };
            outputs = extended;
            pending.push(position);
            added.add(payout);
            if (self.allows_high_fee || !plan.is_fee_high)
                && !(self.keeps_reserve && plan.forgoes_reserve)
            {
                self.outputs = outputs;
                for position in pending.drain(..) {
                    self.is_chosen[position] = true;
                    self.addresses.add(&self.payouts[position]);
                    self.chosen.push(position);
                }
            }
        }
        self.chosen.len() > before
    }

    fn has_capacity(&self) -> bool {
        self.outputs.count < self.limits.batch_size
    }

    fn positions(mut self) -> Vec<usize> {
        self.chosen.sort_unstable();
        self.chosen
    }
}
