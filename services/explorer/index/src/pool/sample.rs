//! Mempool statistics for the stored history.

use std::sync::Arc;

use super::PoolView;
use crate::clock::system_time;
use crate::store::{MempoolPoint, MempoolSample};

/// Fee rates in sat/vB at which the steps of a sample begin: those of mempool.space.
pub(crate) const SAMPLE_RATES: [f64; 39] = [
    0.0, 1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 8.0, 10.0, 12.0, 15.0, 20.0, 30.0, 40.0, 50.0, 60.0, 70.0,
    80.0, 90.0, 100.0, 125.0, 150.0, 175.0, 200.0, 250.0, 300.0, 350.0, 400.0, 500.0, 600.0, 700.0,
    800.0, 900.0, 1000.0, 1200.0, 1400.0, 1600.0, 1800.0, 2000.0,
];

/// The maxima of the mempool since the last sample. Its state at one instant would miss the load between two blocks.
#[derive(Clone, Debug, Default)]
pub(crate) struct Peak {
    /// The view with the most virtual bytes.
    largest: Arc<PoolView>,
    tx_count: usize,
    fees_sat: i64,
    /// When the largest view and the newest one were observed, in Unix seconds of the machine.
    reached_at: i64,
    updated_at: i64,
}

impl Peak {
    pub(crate) fn observe(&mut self, view: &Arc<PoolView>) {
        self.updated_at = system_time();
        self.tx_count = self.tx_count.max(view.len());
        self.fees_sat = self.fees_sat.max(view.fees_sat());
        if view.vsize() >= self.largest.vsize() {
            self.largest = Arc::clone(view);
            self.reached_at = self.updated_at;
        }
    }

    /// Returns the chart points of this peak and of the newest view.
    pub(crate) fn points(&self, newest: &PoolView) -> [MempoolPoint; 2] {
        let peak = MempoolPoint {
            time: self.reached_at,
            tx_count: signed(self.tx_count as u64),
            vsize: signed(self.largest.vsize()),
            fees_sat: self.fees_sat,
        };
        let newest = MempoolPoint {
            time: self.updated_at,
            tx_count: signed(newest.len() as u64),
            vsize: signed(newest.vsize()),
            fees_sat: newest.fees_sat(),
        };
        [peak, newest]
    }

    /// Makes the sample of a minute in which so many virtual bytes arrived.
    pub(crate) fn sample(&self, time: i64, arrived: u64) -> MempoolSample {
        let mut vsizes = vec![0u32; SAMPLE_RATES.len()];
        for entry in self.largest.entries() {
            let rate = entry.fee_rate();
            let step = SAMPLE_RATES.partition_point(|least| *least <= rate);
            let vsize = u32::try_from(entry.vsize()).unwrap_or(u32::MAX);
            let sum = &mut vsizes[step.saturating_sub(1)];
            *sum = sum.saturating_add(vsize);
        }
        MempoolSample {
            time,
            tx_count: signed(self.tx_count as u64),
            vsize: signed(self.largest.vsize()),
            fees_sat: self.fees_sat,
            arrived: signed(arrived),
            vsizes,
        }
    }
}

fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
