//! Medians and percentiles.

/// The percentiles that describe the fee rates of a block.
const PERCENTILES: [usize; 7] = [0, 10, 25, 50, 75, 90, 100];

/// Returns the middle one of sorted values, or the mean of the two middle ones; 0 for none.
pub fn median(sorted: &[f64]) -> f64 {
    match sorted.len() {
        0 => 0.0,
        count => sorted[(count - 1) / 2].midpoint(sorted[count / 2]),
    }
}

/// Returns seven percentiles of sorted values: the median, and around it those of the nearest rank; zeros for none.
pub(crate) fn percentiles(sorted: &[f64]) -> [f64; 7] {
    PERCENTILES.map(|percent| {
        let rank = (sorted.len() * percent).div_ceil(100).max(1);
        match percent {
            50 => median(sorted),
            _ => sorted.get(rank - 1).copied().unwrap_or(0.0),
        }
    })
}
