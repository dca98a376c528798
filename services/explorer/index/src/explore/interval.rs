//! The time period of a chart.

use super::ExploreError;
use crate::snapshot::Snapshot;

const DAY: u32 = 86_400;
/// The names of mempool.space's API.
const INTERVALS: [(&str, u32); 10] = [
    ("24h", DAY),
    ("3d", 3 * DAY),
    ("1w", 7 * DAY),
    ("1m", 30 * DAY),
    ("3m", 91 * DAY),
    ("6m", 182 * DAY),
    ("1y", 365 * DAY),
    ("2y", 730 * DAY),
    ("3y", 1095 * DAY),
    ("4y", 1461 * DAY),
];

impl Snapshot {
    /// Returns the height at which a time period begins that ends at the tip.
    ///
    /// It is counted back from the tip and not from now, so that a chain that rests has its charts too. Any other text
    /// than the names above is the whole chain.
    pub async fn begin_of(&mut self, name: &str) -> Result<u32, ExploreError> {
        let known = INTERVALS.iter().find(|(known, _)| *known == name);
        self.begin_of_last(known.map(|(_, seconds)| *seconds)).await
    }

    /// Returns the height at which the last seconds before the tip begin; 0 for `None`.
    pub async fn begin_of_last(&mut self, seconds: Option<u32>) -> Result<u32, ExploreError> {
        let Some(seconds) = seconds else {
            return Ok(0);
        };
        let tip = self.reader.block_at(self.tip.height).await?;
        // The median time would lag a jump of the clock by several blocks.
        let end = tip.map_or(0, |tip| tip.header.time);
        let before = end.saturating_sub(seconds).saturating_sub(1);
        let last = self.last_until(before).await?;
        Ok(last.height + u32::from(last.header.time <= before))
    }
}
