//! Statistics of the channels that were open at a given time.

use super::{Channel, Network, NetworkType};

/// Seconds of a day.
pub const DAY: i64 = 86_400;
/// Days of one history, the newest.
const MAX_DAYS: usize = 1461;

/// Some channels.
#[derive(Clone, Copy, Default, Debug)]
pub struct Holdings {
    /// How many.
    pub channels: u64,
    /// The coins in all of them.
    pub capacity_sat: i64,
}

impl Holdings {
    /// Counts one more channel.
    pub fn add(&mut self, capacity_sat: i64) {
        self.channels += 1;
        self.capacity_sat = self.capacity_sat.saturating_add(capacity_sat);
    }

    /// Sums up channels.
    pub fn of<'c>(channels: impl Iterator<Item = &'c Channel>) -> Self {
        let mut holdings = Self::default();
        channels.for_each(|it| holdings.add(it.funding.capacity_sat));
        holdings
    }
}

/// The whole network at a time.
pub struct Sums {
    /// The open channels.
    pub open: Holdings,
    /// How each node with an open channel is reached.
    reaches: Vec<NetworkType>,
}

impl Sums {
    /// Counts the nodes with an open channel.
    pub fn nodes(&self) -> usize {
        self.reaches.len()
    }

    /// Counts those of them that are reached in one way.
    pub fn nodes_by(&self, reach: NetworkType) -> usize {
        self.reaches.iter().filter(|it| **it == reach).count()
    }
}

impl Network {
    /// Lists the channels that were open at a time in Unix seconds.
    pub fn open_at(&self, time: i64) -> impl Iterator<Item = &Channel> {
        self.channels.iter().filter(move |it| it.was_open(time))
    }

    /// Sums up the network at a time in Unix seconds.
    pub fn sums_at(&self, time: i64) -> Sums {
        let mut reaches = vec![None; self.members.len()];
        for end in self.open_at(time).flat_map(|it| it.ends) {
            reaches[end] = Some(self.members[end].reach);
        }
        Sums {
            open: Holdings::of(self.open_at(time)),
            reaches: reaches.into_iter().flatten().collect(),
        }
    }

    /// Lists the first and the last second of each day from the newest back to that of a time.
    pub fn days_since(&self, time: i64) -> impl Iterator<Item = (i64, i64)> {
        let days = (time.div_euclid(DAY)..=self.time / DAY).rev();
        let days = days.take(MAX_DAYS);
        days.map(|day| (day * DAY, (day + 1) * DAY - 1))
    }
}

/// Returns the mean and the median, rounded down; 0 for no values.
pub fn mean_and_median(values: impl Iterator<Item = i64>) -> (i64, i64) {
    let mut values: Vec<i64> = values.collect();
    values.sort_unstable();
    let sum = values.iter().copied().fold(0, i64::saturating_add);
    let count = i64::try_from(values.len().max(1)).unwrap_or(i64::MAX);
    let median = values
        .len()
        .checked_sub(1)
        .map(|last| values[last / 2].midpoint(values[values.len() / 2]));
    (sum / count, median.unwrap_or(0))
}
