//! Spending through a timelocked recovery path of a miniscript policy.
//!
//! Every input carries the path's relative timelock as its sequence number (BIP68), so only coins with at least that
//! many confirmations are selected. Signing and finalizing follow from the sequence number.

use std::num::NonZeroUsize;

use bdk_wallet::{
    bitcoin::{Sequence, Transaction},
    descriptor::policy::Condition,
};

use super::{BuildError, Wallet, view::Coin};

/// The relative timelock of a spending path, in blocks; 0 for the primary path.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Timelock(u16);

impl Timelock {
    /// Returns what BDK's builder needs to set the sequence numbers.
    pub(super) fn condition(self) -> Condition {
        Condition {
            csv: (self.0 > 0).then(|| Sequence::from_height(self.0)),
            timelock: None,
        }
    }
}

impl Wallet {
    /// Returns the timelock of a recovery path, or of the primary path for `None`.
    pub(super) fn timelock(&self, path: Option<NonZeroUsize>) -> Result<Timelock, BuildError> {
        let Some(path) = path else {
            return Ok(Timelock::default());
        };
        let timelocks = self.descriptors.recovery_timelocks();
        let blocks = timelocks.get(path.get() - 1).copied();
        blocks.map(Timelock).ok_or(BuildError::NoRecoveryPath {
            path: path.get(),
            count: timelocks.len(),
        })
    }

    /// Returns the timelock of the path that a transaction of this wallet spends through.
    pub(super) fn timelock_of(&self, transaction: &Transaction) -> Timelock {
        let is_set = |blocks: &u16| {
            let mut inputs = transaction.input.iter();
            inputs.any(|input| input.sequence == Sequence::from_height(*blocks))
        };
        let mut timelocks = self.descriptors.recovery_timelocks().into_iter();
        Timelock(timelocks.rfind(is_set).unwrap_or(0))
    }

    /// Returns how many blocks must still be mined before a coin can be spent with this timelock.
    pub(super) fn blocks_left(&self, coin: &Coin, timelock: Timelock) -> u32 {
        u32::from(timelock.0).saturating_sub(self.confirmations(coin.height))
    }

    /// Removes the coins whose timelock has not expired, and returns the error that describes them, if there are any.
    pub(super) fn remove_timelocked(
        &self,
        coins: &mut Vec<&Coin>,
        timelock: Timelock,
    ) -> Option<BuildError> {
        if timelock.0 == 0 {
            return None;
        }
        let locked = coins.extract_if(.., |coin| self.blocks_left(coin, timelock) > 0);
        let locked: Vec<&Coin> = locked.collect();
        let waits = locked.iter().map(|coin| self.blocks_left(coin, timelock));
        let blocks_left = waits.min()?;
        Some(BuildError::Timelocked {
            blocks_left,
            first_height: self.height() + blocks_left + 1,
            locked_sat: locked.iter().map(|coin| coin.output.value.to_sat()).sum(),
            confirmations: timelock.0,
        })
    }
}
