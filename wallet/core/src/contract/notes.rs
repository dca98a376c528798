//! Notes on timed branches that are already open, or open much sooner than their terms suggest. They stop nothing.
//!
//! "Much sooner" is after half the time or less. Locks are checked against the median time of the last eleven blocks, which
//! reaches the network's time six blocks later.

use bdk_wallet::{bitcoin::absolute::LockTime, miniscript::RelLockTime};

use super::{
    Branch, Clock, ContractCoin, Wait,
    lock::{delay_text, duration_text, seconds},
};
use crate::dates::utc;

const SOON: &str = "within about six blocks";

/// The present, by the clocks that matter to a timelock. Times are Unix seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Present {
    /// The chain; `None` without an explorer.
    pub chain: Option<Clock>,
    /// The time of the network's clock, which the next block gets.
    pub network: u64,
    /// This machine's time, from which a deadline such as `48h` was counted.
    pub machine: u64,
}

impl Present {
    fn median_time(self) -> Option<u64> {
        self.chain?.median_time
    }
}

impl Branch {
    /// Returns why it is already open, or opens much too soon, for coins that confirm from now on.
    pub fn funding_note(&self, now: Present) -> Option<String> {
        match (self.older, self.after) {
            (None, Some(lock)) => self.deadline_note(lock.into(), now),
            (Some(_), None) => {
                let median_time = now.median_time()?;
                self.idle_note(median_time, now.network.max(median_time))
            }
            _ => None,
        }
    }

    /// As [`Self::funding_note`], for a coin of the contract whose block has this time.
    pub fn coin_note(
        &self,
        coin: &ContractCoin,
        block_time: Option<u64>,
        now: Present,
    ) -> Option<String> {
        if self.older.is_none() || coin.height.is_none() {
            return self.funding_note(now);
        }
        let name = self.name();
        if self.waits(coin, now.chain?).is_empty() {
            return Some(format!(
                "branch {name} is already open on this network: its delay has passed"
            ));
        }
        if self.is_due(coin, now) {
            return Some(format!(
                "the delay of branch {name} has passed by the network's clock, so it opens {SOON}"
            ));
        }
        self.idle_note(coin.median_time_before?, block_time?)
            .filter(|_| self.after.is_none())
    }

    /// Returns why any delay of its kind can pass early.
    pub fn delay_note(&self) -> Option<String> {
        let delay = self.older?;
        let reason = if delay.is_height_locked() {
            "a network can make many blocks per second"
        } else {
            "the time that the chain was idle before the funding counts toward it"
        };
        Some(format!(
            "the delay of branch {} ({}) can pass early, because {reason}; use a deadline for a fixed time",
            self.name(),
            delay_text(delay)
        ))
    }

    /// Returns what this refund means for someone else who is about to claim some coins with a secret.
    pub fn refund_note(&self, coins: &[ContractCoin], now: Present) -> Option<String> {
        let (chain, mut all) = (now.chain?, coins.iter());
        let state = if all.any(|coin| self.waits(coin, chain).is_empty()) {
            "is already open".to_owned()
        } else if coins.iter().any(|coin| self.is_due(coin, now)) {
            format!("opens {SOON}")
        } else {
            return None;
        };
        Some(format!(
            "the refund of branch {} {state}: until this claim confirms, the other party can replace it, and then has both the coins and the secret",
            self.name()
        ))
    }

    /// Returns whether a coin waits only for the median time to reach the network's.
    fn is_due(&self, coin: &ContractCoin, now: Present) -> bool {
        let waits = now.chain.map(|chain| self.waits(coin, chain));
        let has_passed = |wait: &Wait| matches!(wait, Wait::Time(time) if *time <= now.network);
        waits.is_some_and(|waits| waits.iter().all(has_passed))
    }

    fn deadline_note(&self, lock: LockTime, now: Present) -> Option<String> {
        let (name, time) = (self.name(), u64::from(lock.to_consensus_u32()));
        if lock.is_block_height() {
            return (u64::from(now.chain?.height) >= time).then(|| {
                format!(
                    "branch {name} is already open on this network, from block {} on",
                    time + 1
                )
            });
        }
        let passed = format!("the deadline of branch {name} passed at {}", utc(time));
        match now.median_time() {
            Some(median) if median > time => {
                return Some(format!("{passed}, so it is already open on this network"));
            }
            Some(_) if now.network >= time => return Some(format!("{passed}, so it opens {SOON}")),
            _ => {}
        }
        let Some(left) = time.checked_sub(now.network).filter(|it| *it > 0) else {
            return Some(passed);
        };
        let ahead = now.network.saturating_sub(now.machine);
        (ahead >= left).then(|| {
            format!(
                "the deadline of branch {name} is only {} away, because the network's clock is {} ahead of this machine's",
                duration_text(left),
                duration_text(ahead)
            )
        })
    }

    /// Consensus: a delay in time counts from the median time before the coin's block (BIP68), not from that block's own.
    fn idle_note(&self, median_time: u64, block_time: u64) -> Option<String> {
        let delay = self.older.filter(RelLockTime::is_time_locked)?;
        let idle = block_time.saturating_sub(median_time);
        let end = match seconds(delay).saturating_sub(idle) {
            0 => format!("{SOON} of the funding"),
            left if left <= idle => format!("only {} after the funding", duration_text(left)),
            _ => return None,
        };
        Some(format!(
            "the delay of branch {} ({}) can pass early, {end}, because {} before the funding count toward it; use a deadline for a fixed time",
            self.name(),
            delay_text(delay),
            duration_text(idle)
        ))
    }
}
