//! The virtual bytes that wait at each fee rate.

use std::sync::Arc;

use super::derived::{Changes, Update};
use super::{PoolEntry, PoolView};

/// Width of a bin of the fee histogram, in vbytes.
const BIN_VSIZE: u64 = 50_000;

/// Each fee rate in sat/vB that a transaction pays by itself, with the virtual bytes that pay it; the highest first.
#[derive(Debug, Default)]
pub struct FeeHistogram(Vec<(f64, i64)>);

impl FeeHistogram {
    /// Goes through the fee rates with their virtual bytes, the highest first.
    pub fn rates(&self) -> impl Iterator<Item = (f64, u64)> {
        self.0
            .iter()
            .map(|(rate, vsize)| (*rate, vsize.unsigned_abs()))
    }

    /// Returns the bins of Electrum and Esplora: the lowest fee rate and the virtual bytes of each, the highest first.
    pub fn bins(&self) -> Vec<(f64, u64)> {
        let mut bins: Vec<(f64, u64)> = Vec::new();
        for (rate, vsize) in self.rates() {
            match bins.last_mut() {
                Some(bin) if bin.1 <= BIN_VSIZE => *bin = (rate, bin.1 + vsize),
                _ => bins.push((rate, vsize)),
            }
        }
        bins
    }
}

impl Update for FeeHistogram {
    fn updated(&self, _: &PoolView, changes: &Changes<'_>) -> Self {
        let signed = |entry: &Arc<PoolEntry>, sign: i64| {
            (entry.fee_rate(), sign * entry.vsize().cast_signed())
        };
        let mut rates = self.0.clone();
        rates.extend(changes.added.iter().map(|&entry| signed(entry, 1)));
        rates.extend(changes.removed.iter().map(|&entry| signed(entry, -1)));
        // Speed: a stable sort merges the few new rates into the sorted ones.
        rates.sort_by(|a, b| b.0.total_cmp(&a.0));
        let equal = rates.chunk_by(|a, b| a.0.total_cmp(&b.0).is_eq());
        let sums = equal.map(|same| (same[0].0, same.iter().map(|it| it.1).sum::<i64>()));
        Self(sums.filter(|(_, vsize)| *vsize > 0).collect())
    }
}
