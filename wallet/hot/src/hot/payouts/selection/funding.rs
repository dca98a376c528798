//! Which coins pay a given batch, and at what fee.

use std::collections::BTreeSet;

use synod_wallet_core::{
    bitcoin::{Amount, FeeRate, OutPoint, VarInt},
    psbt::{
        FEE_SHARE_FLOOR_SAT, MAX_FEE_RATE_SAT_PER_KVB, MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT,
        exceeds_share,
    },
    wallet::{Ancestry, Funds},
};

use super::{
    Limits, Payout, Reason,
    pool::{Inputs, Pool, Source, fee},
    references::data_frame_vb,
};
use crate::hot::payouts::raised_rate;

/// The weight of a transaction's version, lock time, witness marker and input count.
const HEADER_WU: u64 = 4 * (4 + 4 + 1) + 2;
/// The weight that the input and output counts add when they exceed one byte each. The builder pays no fee for it.
const COUNTS_WU: u64 = 4 * (2 + 2);
/// The size of the smallest output of a payout.
const LEAST_OUTPUT_VB: u64 = 31;
/// What a batch may pay for ancestors beyond the necessary, in order to spend coins that suit it better.
const SPARE_ANCESTOR_FEE_SAT: u64 = FEE_SHARE_FLOOR_SAT;

/// The sums over the payouts of a batch.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::hot::payouts) struct Outputs {
    pub(super) count: usize,
    size_vb: u64,
    /// The part of that size which is references.
    pub(super) entry_bytes: usize,
    sum_sat: u64,
    /// The part that leaves the wallet.
    sent_sat: u64,
}

impl Outputs {
    pub(in crate::hot::payouts) fn with(self, payout: &Payout) -> Self {
        let sat = payout.amount.to_sat();
        Self {
            count: self.count + 1,
            size_vb: self.size_vb + payout.size_vb,
            entry_bytes: self.entry_bytes + payout.entry_bytes,
            sum_sat: self.sum_sat + sat,
            sent_sat: self.sent_sat + if payout.is_own { 0 } else { sat },
        }
    }

    /// Returns the weight of the batch without inputs and change.
    fn weight(self) -> u64 {
        let count = VarInt::from(self.count + usize::from(self.entry_bytes > 0));
        HEADER_WU + 4 * (count.size() as u64 + self.size_vb + data_frame_vb(self.entry_bytes))
    }
}

/// How a batch is funded.
#[derive(Debug, Clone, Copy)]
pub(in crate::hot::payouts) struct Plan<'p> {
    pub(in crate::hot::payouts) coins: &'p [OutPoint],
    fee_sat: u64,
    ancestor_fee_sat: u64,
    /// Whether the checks before signing refuse the fee.
    pub(super) is_fee_high: bool,
    /// Whether its change can pay for a child that raises it to the cap.
    has_reserve: bool,
    /// Whether it lacks that reserve although the wallet has enough coins, because spending them would exceed a limit.
    pub(super) forgoes_reserve: bool,
}

/// The coins of a wallet, prepared for one fee rate.
pub(in crate::hot::payouts) struct Planner<'f> {
    source: Source<'f>,
    /// The confirmed coins come first.
    pools: Vec<Pool>,
    /// The pool that the wallet will have once all its coins are confirmed.
    settled: Pool,
    /// The value of all spendable coins, less the fees of their inputs.
    spendable_sat: u64,
    /// As `spendable_sat`, at the queue's maximum fee rate.
    capped_sat: u64,
    /// As `spendable_sat`, for the coins that cannot be spent now.
    unavailable_sat: u64,
}

impl<'f> Planner<'f> {
    pub(in crate::hot::payouts) fn new(funds: &'f Funds, limits: Limits) -> Self {
        let (rate, values) = (
            limits.fee_rate,
            Vec::from_iter(funds.coins.iter().map(|it| it.value)),
        );
        let cap = raised_rate(rate, limits.cap);
        let net = |values: &[Amount], rate| net_value(values, rate, funds.input_weight.to_wu());
        let source = Source {
            funds,
            fee_rate: rate,
            cap,
            is_psbt: limits.is_psbt,
        };
        Self {
            pools: source.pools(),
            settled: source.pool(&Ancestry::default(), |_| true),
            source,
            spendable_sat: net(&values, rate),
            capped_sat: net(&values, cap),
            unavailable_sat: net(&funds.unavailable, rate),
        }
    }

    /// Returns the cheapest way to pay a batch, with a reserve if that is possible; `None` if the coins cannot pay it.
    pub(in crate::hot::payouts) fn plan(&self, outputs: Outputs) -> Option<Plan<'_>> {
        let plans = self.pools.iter().filter_map(|it| self.take(it, outputs));
        let cheapest = plans.min_by_key(|it| it.fee_sat)?;
        if cheapest.has_reserve {
            return Some(cheapest);
        }
        let needed_sat = self.capped_need(outputs);
        let reserving = self.pools.iter().filter_map(|pool| {
            let prefixes = &pool.capped_prefixes;
            let inputs =
                prefixes.get(prefixes.partition_point(|it| it.capped_net_sat < needed_sat))?;
            self.price(&pool.coins[..inputs.count], inputs, outputs)
        });
        let reserving = reserving.filter(|it| it.can_replace(&cheapest));
        Some(reserving.min_by_key(|it| it.fee_sat).unwrap_or(Plan {
            forgoes_reserve: self.capped_sat >= needed_sat,
            ..cheapest
        }))
    }

    /// Returns whether the given coins pay a batch without being worse than its plan (see [`Plan::can_replace`]).
    pub(in crate::hot::payouts) fn accepts(
        &self,
        coins: &BTreeSet<OutPoint>,
        outputs: Outputs,
        plan: &Plan<'_>,
    ) -> bool {
        let pool = self.source.pool(&self.source.funds.ancestry, |it| {
            coins.contains(&it.outpoint)
        });
        let all = pool.prefixes.last().filter(|it| it.count == coins.len());
        all.and_then(|inputs| self.price(&pool.coins, inputs, outputs))
            .is_some_and(|it| it.can_replace(plan))
    }

    /// Returns whether the coins could pay one more output, apart from its amount.
    pub(super) fn has_room(&self, outputs: Outputs) -> bool {
        let extended = Outputs {
            count: outputs.count + 1,
            size_vb: outputs.size_vb + LEAST_OUTPUT_VB,
            ..outputs
        };
        self.plan(extended).is_some()
    }

    /// Returns what keeps a payout from being paid alone.
    pub(super) fn reason(&self, payout: &Payout) -> Reason {
        let outputs = Outputs::default().with(payout);
        let now = self.plan(outputs);
        if now.is_some_and(|it| !it.is_fee_high) {
            return Reason::Turn;
        }
        let (needed_sat, rate) = (self.need(outputs), self.source.fee_rate);
        let least_wu =
            outputs.weight() + self.source.funds.input_weight.to_wu() + self.change_weight();
        let least_fee = fee(rate, least_wu);
        match self.take(&self.settled, outputs) {
            Some(plan) if !plan.is_fee_high => match now {
                Some(now) if now.ancestor_fee_sat > 0 => Reason::Ancestors,
                _ => Reason::Unconfirmed,
            },
            _ if exceeds_rate(least_fee, least_wu, 1) => Reason::FeeRate,
            _ if !payout.is_own
                && exceeds_share(least_fee, outputs.sum_sat, MAX_FEE_SHARE_PERCENT) =>
            {
                Reason::SmallAmount
            }
            Some(_) => Reason::SmallCoins,
            None if self.is_unpaid_dust(self.spendable_sat.saturating_sub(needed_sat)) => {
                Reason::DustChange
            }
            None if self.spendable_sat >= needed_sat => Reason::TooLarge,
            None if self.spendable_sat + self.unavailable_sat >= needed_sat => Reason::Unavailable,
            None => Reason::Unfunded,
        }
    }

    /// Returns the net value of the coins that pay a batch without change.
    fn need(&self, outputs: Outputs) -> u64 {
        outputs.sum_sat + fee(self.source.fee_rate, outputs.weight())
    }

    /// Returns the net value that pays a batch and one child at the cap, and leaves the child an output above the dust limit.
    fn capped_need(&self, outputs: Outputs) -> u64 {
        let change_wu = self.change_weight();
        let child_wu =
            Outputs::default().weight() + self.source.funds.input_weight.to_wu() + change_wu;
        // The batch and the child are each rounded up to whole virtual bytes, by at most 3 weight units.
        let weight = outputs.weight() + COUNTS_WU + change_wu + child_wu + 2 * 3;
        outputs.sum_sat
            + fee(self.source.cap, weight)
            + self.source.funds.least_change.value.to_sat()
    }

    fn change_weight(&self) -> u64 {
        self.source.funds.least_change.weight().to_wu()
    }

    /// Returns whether a remainder is below the dust limit in a batch without a fee, where it can be neither change nor fee.
    fn is_unpaid_dust(&self, rest_sat: u64) -> bool {
        let least_sat = self.source.funds.least_change.value.to_sat();
        self.source.fee_rate == FeeRate::ZERO && (1..least_sat).contains(&rest_sat)
    }

    /// Pays a batch with as few coins of a pool as possible.
    fn take<'p>(&self, pool: &'p Pool, outputs: Outputs) -> Option<Plan<'p>> {
        let (prefixes, needed_sat) = (&pool.prefixes, self.need(outputs));
        let enough = &prefixes[prefixes.partition_point(|it| it.net_sat < needed_sat)..];
        let inputs = enough
            .iter()
            .find(|it| !self.is_unpaid_dust(it.net_sat - needed_sat))?;
        self.price(&pool.coins[..inputs.count], inputs, outputs)
    }

    /// Returns the plan of a batch with these coins, at the fee that the builder would give it; `None` if the coins do not
    /// suffice, or the batch would leave too little capacity in their unconfirmed chains.
    fn price<'p>(
        &self,
        coins: &'p [OutPoint],
        inputs: &Inputs,
        outputs: Outputs,
    ) -> Option<Plan<'p>> {
        let rest_sat = inputs.net_sat.checked_sub(self.need(outputs))?;
        let change_sat = rest_sat
            .checked_sub(fee(self.source.fee_rate, self.change_weight()))
            .filter(|it| *it >= self.source.funds.least_change.value.to_sat());
        let weight = outputs.weight()
            + inputs.count as u64 * self.source.funds.input_weight.to_wu()
            + change_sat.map_or(0, |_| self.change_weight());
        let fee_sat = inputs.value_sat - outputs.sum_sat - change_sat.unwrap_or(0);
        let weighed_sat = match outputs.sent_sat {
            0 => inputs.value_sat - fee_sat,
            sent_sat => sent_sat,
        };
        (weight + COUNTS_WU <= 4 * inputs.max_vb).then_some(Plan {
            coins,
            fee_sat,
            ancestor_fee_sat: inputs.ancestor_fee_sat,
            is_fee_high: exceeds_share(fee_sat, weighed_sat, MAX_FEE_SHARE_PERCENT)
                || fee_sat > MAX_FEE_SAT
                || exceeds_rate(fee_sat, weight, inputs.count),
            has_reserve: self.source.cap == self.source.fee_rate
                || inputs.capped_net_sat >= self.capped_need(outputs),
            forgoes_reserve: false,
        })
    }
}

impl Plan<'_> {
    /// Returns whether it is as good as another plan for the same batch: in passing the fee checks, in having a reserve, and
    /// within a margin in what it pays for ancestors.
    fn can_replace(&self, other: &Self) -> bool {
        (other.is_fee_high || !self.is_fee_high)
            && (self.has_reserve || !other.has_reserve)
            && self.ancestor_fee_sat <= other.ancestor_fee_sat + SPARE_ANCESTOR_FEE_SAT
    }
}

/// Returns the value of some coins less the fees of their inputs. Coins that are worth less than their fee are left out.
fn net_value(values: &[Amount], rate: FeeRate, input_wu: u64) -> u64 {
    let input_fee = fee(rate, input_wu);
    let worthwhile = values
        .iter()
        .map(|it| it.to_sat())
        .filter(|sat| *sat > input_fee);
    let (count, sum_sat) = worthwhile.fold((0, 0), |(count, sum), sat| (count + 1, sum + sat));
    sum_sat - fee(rate, count * input_wu)
}

/// Returns whether a fee is above the highest rate that is signed. The review can count one weight unit less for each input.
fn exceeds_rate(fee_sat: u64, weight: u64, inputs: usize) -> bool {
    fee_sat > MAX_FEE_RATE_SAT_PER_KVB / 1000 * (weight - inputs as u64).div_ceil(4)
}
