//! Estimates a validator's rewards and yield from its recent blocks.

use synod_engine::ValidatorOverview;
use synod_ledger::Rules;
use synod_primitives::Height;

/// The seconds of 365.25 days.
const YEAR_S: u32 = 31_557_600;

/// The new coins as of the tip.
pub(super) struct Emission {
    pub(super) supply_sat: u64,
    /// The subsidy of the next block.
    subsidy_sat: u64,
    /// The mean subsidy of the coming year, which halvings lower.
    mean_subsidy_sat: f64,
    /// The period in which sealed blocks are counted.
    counted_s: u64,
    /// Whether the chain pays delegators.
    is_shared: bool,
}

impl Emission {
    pub(super) fn new(rules: &Rules, overview: &ValidatorOverview, is_shared: bool) -> Self {
        let supply_sat = rules.issued(overview.at.height).to_sat_unsigned();
        let blocks = YEAR_S.div_ceil(overview.slot_s.max(1));
        let in_a_year = rules.issued(Height(overview.at.height.0.saturating_add(blocks)));
        let annual_sat = in_a_year.to_sat_unsigned().saturating_sub(supply_sat);
        Self {
            supply_sat,
            mean_subsidy_sat: annual_sat as f64 / f64::from(blocks),
            subsidy_sat: rules.subsidy(overview.at.height.next()).to_sat_unsigned(),
            counted_s: overview.counted_slots * u64::from(overview.slot_s),
            is_shared,
        }
    }

    pub(super) fn commission_percent(&self, declared: u8) -> u8 {
        if self.is_shared { declared } else { 100 }
    }

    pub(super) fn rewards_sat(&self, sealed: u64) -> u64 {
        self.subsidy_sat.saturating_mul(sealed)
    }

    /// Returns a delegator's annual yield to two decimals; `None` without stake or before the first slot.
    pub(super) fn yield_percent(
        &self,
        sealed: u64,
        stake_sat: u128,
        commission_percent: u8,
    ) -> Option<f64> {
        let annual_sat =
            self.mean_subsidy_sat * sealed as f64 * f64::from(YEAR_S) / self.counted_s as f64;
        let percent = annual_sat / stake_sat as f64 * (100.0 - f64::from(commission_percent));
        percent
            .is_finite()
            .then(|| (percent * 100.0).round() / 100.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_yield_extrapolates_the_counted_period_less_the_commission() {
        let day = Emission {
            supply_sat: 0,
            subsidy_sat: 50,
            mean_subsidy_sat: 50.0,
            counted_s: 86_400,
            is_shared: true,
        };
        // 100 satoshis a day are 36,525 a year, a tenth of this stake.
        assert_eq!(day.yield_percent(2, 365_250, 5), Some(9.5));
        assert_eq!(day.yield_percent(2, 365_250, 100), Some(0.0));
        assert_eq!(day.yield_percent(2, 0, 5), None);
        assert_eq!(
            Emission {
                counted_s: 0,
                ..day
            }
            .yield_percent(0, 1, 5),
            None
        );
    }
}
