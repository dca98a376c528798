//! Estimates a validator's recent rewards and its expected yield.

use synod_engine::{Turn, ValidatorOverview, ValidatorStatus, ValidatorSummary};
use synod_ledger::Rules;
use synod_primitives::Height;

/// The seconds of 365.25 days.
const YEAR_S: u32 = 31_557_600;

/// How the slots are divided among the active validators.
#[derive(Clone, Copy)]
enum Schedule {
    ByStake { total_sat: u128 },
    BySeat { seats: usize },
}

/// The new coins as of the tip.
pub(super) struct Emission {
    pub(super) supply_sat: u64,
    /// The subsidy of the next block.
    subsidy_sat: u64,
    /// The subsidies of the coming year, with its halvings.
    annual_sat: u64,
    schedule: Schedule,
    /// Whether the chain pays delegators.
    is_shared: bool,
    /// The counted slots before the first counted block.
    unstarted: Vec<Turn>,
}

impl Emission {
    pub(super) fn new(
        rules: &Rules,
        overview: &ValidatorOverview,
        is_shared: bool,
        has_equal_seats: bool,
    ) -> Self {
        let supply_sat = rules.issued(overview.at.height).to_sat_unsigned();
        let blocks = YEAR_S.div_ceil(overview.slot_s.max(1));
        let in_a_year = rules.issued(Height(overview.at.height.0.saturating_add(blocks)));
        let annual_sat = in_a_year.to_sat_unsigned().saturating_sub(supply_sat);
        let active = overview
            .validators
            .iter()
            .filter(|summary| summary.state == ValidatorStatus::Active && summary.seat.is_some());
        let schedule = if has_equal_seats {
            Schedule::BySeat {
                // During a handover, old and new delegates have slots for a few rounds.
                seats: active.count().min(overview.seats as usize),
            }
        } else {
            Schedule::ByStake {
                total_sat: active.map(|summary| summary.amount_sat).sum(),
            }
        };
        let last_slot = overview
            .validators
            .iter()
            .filter_map(|it| it.last_slot)
            .max()
            .unwrap_or_default();
        Self {
            unstarted: leading(
                &overview.missed,
                (last_slot.0 + 1).saturating_sub(overview.counted_slots),
            ),
            supply_sat,
            annual_sat,
            subsidy_sat: rules.subsidy(overview.at.height.next()).to_sat_unsigned(),
            schedule,
            is_shared,
        }
    }

    pub(super) fn commission_percent(&self, declared: u8) -> u8 {
        if self.is_shared { declared } else { 100 }
    }

    /// Returns a validator's missed slots without those in which a new network waited for its first block.
    fn missed(&self, summary: &ValidatorSummary) -> u64 {
        let excused = self
            .unstarted
            .iter()
            .filter(|turn| turn.delegate == summary.delegate);
        summary.missed.saturating_sub(excused.count() as u64)
    }

    pub(super) fn rewards_sat(&self, sealed: u64) -> u64 {
        self.subsidy_sat.saturating_mul(sealed)
    }

    /// Returns a validator's expected yield, and the one that it would have without missed slots.
    pub(super) fn yields(
        &self,
        summary: &ValidatorSummary,
        commission_percent: u8,
    ) -> (Option<f64>, Option<f64>) {
        let with = |sealed, missed| {
            self.yield_percent(sealed, missed, summary.amount_sat, commission_percent)
        };
        match summary.state {
            _ if summary.seat.is_none() => (Some(0.0), None),
            // It earns for now, but not for a year.
            ValidatorStatus::Jailed(_) => (None, None),
            ValidatorStatus::Active if summary.is_outvoted => (None, None),
            ValidatorStatus::Active => (with(summary.sealed, self.missed(summary)), with(1, 0)),
            _ => (Some(0.0), None),
        }
    }

    /// Returns the expected annual yield of an active validator's delegators to two decimals; `None` without stake or before
    /// its first slot. Its recent slots give only its uptime: their number is luck.
    fn yield_percent(
        &self,
        sealed: u64,
        missed: u64,
        stake_sat: u128,
        commission_percent: u8,
    ) -> Option<f64> {
        let slot_share = match self.schedule {
            Schedule::ByStake { total_sat } => stake_sat as f64 / total_sat as f64,
            Schedule::BySeat { seats } => 1.0 / seats as f64,
        };
        let uptime = sealed as f64 / (sealed + missed) as f64;
        let annual_sat = self.annual_sat as f64 * slot_share * uptime;
        let percent = annual_sat / stake_sat as f64 * (100.0 - f64::from(commission_percent));
        percent
            .is_finite()
            .then(|| (percent * 100.0).round() / 100.0)
    }
}

/// Returns the missed slots that follow each other from slot `first` on.
fn leading(missed: &[Turn], first: u64) -> Vec<Turn> {
    let counted = missed
        .iter()
        .skip_while(|turn| turn.slot.0 < first)
        .zip(first..);
    counted
        .map_while(|(turn, slot)| (turn.slot.0 == slot).then_some(*turn))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn emission(schedule: Schedule) -> Emission {
        Emission {
            supply_sat: 0,
            subsidy_sat: 1,
            annual_sat: 100,
            schedule,
            is_shared: true,
            unstarted: Vec::new(),
        }
    }

    #[test]
    fn only_the_slots_before_the_first_counted_block_are_excused() {
        let missed = [1, 2, 3, 5, 6].map(|slot| Turn {
            slot: synod_seal::Slot(slot),
            delegate: synod_seal::DelegateHash::ZERO,
        });
        assert_eq!(
            [1, 3, 4].map(|first| leading(&missed, first).len()),
            [3, 1, 0]
        );
    }

    #[test]
    fn the_yield_depends_on_commission_and_uptime_but_not_on_luck() {
        let emission = emission(Schedule::ByStake { total_sat: 1000 });
        assert_eq!(emission.yield_percent(2, 0, 800, 5), Some(9.5));
        assert_eq!(emission.yield_percent(90, 0, 200, 5), Some(9.5));
        assert_eq!(emission.yield_percent(3, 1, 200, 0), Some(7.5));
        assert_eq!(emission.yield_percent(2, 0, 200, 100), Some(0.0));
        assert_eq!(emission.yield_percent(2, 0, 0, 5), None);
        assert_eq!(emission.yield_percent(0, 0, 1, 5), None);
    }

    #[test]
    fn more_votes_dilute_the_yield_of_a_seat() {
        let emission = emission(Schedule::BySeat { seats: 2 });
        assert_eq!(emission.yield_percent(5, 0, 200, 0), Some(25.0));
        assert_eq!(emission.yield_percent(5, 0, 800, 0), Some(6.25));
    }
}
