//! How a network creates its coins.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HexBytes};

/// The coins that a network starts with, and those that its blocks mint.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Issuance {
    /// The first balances, which block 1 pays in consecutive outputs.
    pub balances: Vec<FirstBalance>,
    /// The last founding block, or 0. All that these blocks pay was allocated by the founders, and is not a reward.
    pub allocation_height: u32,
    /// What each founding block creates in addition to its subsidy.
    pub allocation_sat: AmountSat,
    /// The subsidy of a block before the first halving.
    pub subsidy_sat: AmountSat,
    /// The blocks between two halvings.
    pub halving_blocks: u32,
}

impl Issuance {
    /// Returns the satoshis that are issued up to a height, including burned ones and accrued rewards.
    #[must_use]
    pub fn supply_sat(&self, height: u32) -> u64 {
        let (end, interval) = (u64::from(height) + 1, u64::from(self.halving_blocks));
        let minted = (0..64_u64).map(|halvings| {
            let blocks = end
                .min((halvings + 1) * interval)
                .saturating_sub((halvings * interval).max(1));
            blocks.saturating_mul(self.subsidy_sat.to_sat() >> halvings)
        });
        let allocated = u64::from(height.min(self.allocation_height))
            .saturating_mul(self.allocation_sat.to_sat());
        let balances = self.balances.iter().filter(|_| height > 0);
        balances
            .map(|it| it.amount_sat.to_sat())
            .chain(minted)
            .fold(allocated, u64::saturating_add)
    }
}

/// An output that block 1 must pay.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct FirstBalance {
    /// Its script.
    pub script: HexBytes,
    /// Its amount.
    pub amount_sat: AmountSat,
}

impl FirstBalance {
    /// Creates a first balance.
    #[must_use]
    pub fn new(script: HexBytes, amount_sat: AmountSat) -> Self {
        Self { script, amount_sat }
    }
}

/// The coinbase outputs that are first balances or the founders' allocation, and therefore not income.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Allocation {
    /// They are in the blocks from 1 to this height; 0 if there are none.
    pub last_height: u32,
    /// The index of the first of them in each of those coinbases.
    pub first_vout: u32,
    /// The index after the last; null if all further outputs belong to them.
    pub end_vout: Option<u32>,
}

impl Allocation {
    /// Returns their indexes in the coinbase at a height.
    #[must_use]
    pub fn vouts(self, height: u32) -> Range<u32> {
        if (1..=self.last_height).contains(&height) {
            self.first_vout..self.end_vout.unwrap_or(u32::MAX)
        } else {
            0..0
        }
    }
}
