//! The balance of a script over time.

use super::ExploreError;
use crate::snapshot::Snapshot;

/// The steps of the chart.
const STEPS: u32 = 60;

impl Snapshot {
    /// Returns the balance at timestamps in Unix seconds from the first payment to the last block, the oldest first.
    ///
    /// Each step has its lowest and highest balance, so coins that stayed only briefly are visible.
    pub async fn balances(&mut self, script: &[u8; 32]) -> Result<Vec<(i64, f64)>, ExploreError> {
        let Some(first) = self.reader.first_use(script).await? else {
            return Ok(Vec::new());
        };
        let blocks = (self.tip.height - first.height()) / STEPS + 1;
        let (mut points, mut balance) = (Vec::new(), 0);
        for step in self.reader.balance_steps(script, blocks).await? {
            // The index does not record which extreme came first, so the line follows the trend.
            let (early, late) = if step.closing_sat > balance {
                (step.lowest_sat, step.highest_sat)
            } else {
                (step.highest_sat, step.lowest_sat)
            };
            points.extend([
                (step.first_height, balance),
                (step.first_height, early),
                (step.last_height, late),
                (step.last_height, step.closing_sat),
            ]);
            balance = step.closing_sat;
        }
        points.push((self.tip.height, balance));
        points.dedup();
        let mut heights: Vec<u32> = points.iter().map(|(height, _)| *height).collect();
        heights.dedup();
        let stamps = self.reader.stamps(&heights).await?;
        let dated =
            |(height, sat): (u32, i64)| Some((i64::from(stamps.get(&height)?.1), sat as f64));
        Ok(points.into_iter().filter_map(dated).collect())
    }
}
