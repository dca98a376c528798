//! Finds timed branches that are already open, or open much sooner than their terms suggest.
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
/// A refund that opens within this many blocks competes with a claim.
const SOON_BLOCKS: u32 = 6;

/// The present, by the clocks that matter to a timelock. Times are Unix seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Present {
    /// The chain; `None` without an explorer.
    pub chain: Option<Clock>,
    /// The time of the network's clock, which the next block gets.
    pub network: u64,
    /// This machine's time, from which a deadline such as `48h` was counted.
    pub machine: u64,
    /// The seconds that six blocks take, by which the median time lags on a chain that is not idle.
    pub lag_s: u64,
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
                self.idle_note(median_time, now.network.max(median_time), now.lag_s)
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
        self.idle_note(coin.median_time_before?, block_time?, 0)
            .filter(|_| self.after.is_none())
    }

    /// Returns that its delay is no measure of time, if it counts blocks.
    pub fn delay_note(&self) -> Option<String> {
        let delay = self.older.filter(RelLockTime::is_height_locked)?;
        Some(format!(
            "the delay of branch {} ({}) can pass early, because a network can make many blocks per second; use a deadline for a fixed time",
            self.name(),
            delay_text(delay)
        ))
    }

    /// Returns what this refund means for someone else who is about to claim some coins with a secret.
    pub fn refund_note(&self, coins: &[ContractCoin], now: Present) -> Option<String> {
        let (chain, mut all) = (now.chain?, coins.iter());
        let state = if all.any(|coin| self.waits(coin, chain).is_empty()) {
            "is already open".to_owned()
        } else if coins.iter().any(|coin| self.opens_soon(coin, chain, now)) {
            format!("opens {SOON}")
        } else {
            return None;
        };
        Some(format!(
            "the refund of branch {} {state}: until this claim confirms, the other party can replace it, and then has both the coins and the secret",
            self.name()
        ))
    }

    /// Returns whether it is open for a coin after six more blocks.
    fn opens_soon(&self, coin: &ContractCoin, chain: Clock, now: Present) -> bool {
        let later = Clock {
            height: chain.height.saturating_add(SOON_BLOCKS),
            median_time: chain.median_time.map(|it| it.max(now.network + now.lag_s)),
            ..chain
        };
        self.waits(coin, later).is_empty()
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
    /// Where blocks come regularly, the median lags as much at the end of the delay as at its start, so that no time is lost.
    fn idle_note(&self, median_time: u64, block_time: u64, lag_s: u64) -> Option<String> {
        let delay = self.older.filter(RelLockTime::is_time_locked)?;
        let idle = block_time.saturating_sub(median_time);
        let end = match seconds(delay).saturating_sub(idle) {
            left if 2 * (left + lag_s) > seconds(delay) => return None,
            0 => format!("{SOON} of the funding"),
            left => format!("only {} after the funding", duration_text(left)),
        };
        Some(format!(
            "the delay of branch {} ({}) can pass early, {end}, because {} before the funding count toward it; use a deadline for a fixed time",
            self.name(),
            delay_text(delay),
            duration_text(idle)
        ))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bdk_wallet::bitcoin::{Transaction, transaction::Version};

    use super::*;
    use crate::contract::compile;

    const NOW: u64 = 1_800_000_000;

    fn branch(lock: &str) -> Branch {
        let key = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";
        let contract = compile(&format!("and(pk({key}),{lock})"), &BTreeMap::new());
        contract.expect("a contract").branches()[0].clone()
    }

    /// At height 100.
    fn present(idle_s: u64, lag_s: u64) -> Present {
        Present {
            chain: Some(Clock {
                height: 100,
                median_time: Some(NOW - idle_s),
                coinbase_maturity: 100,
            }),
            network: NOW,
            machine: NOW,
            lag_s,
        }
    }

    #[test]
    fn a_refund_competes_with_a_claim_from_six_blocks_before_it_opens() {
        let coins = [ContractCoin {
            previous: Transaction {
                version: Version::TWO,
                lock_time: LockTime::ZERO,
                input: Vec::new(),
                output: Vec::new(),
            },
            vout: 0,
            height: Some(100),
            median_time_before: Some(NOW - 452),
        }];
        for (lock, competes) in [
            ("older(7)".to_owned(), true),
            ("older(8)".to_owned(), false),
            ("after(106)".to_owned(), true),
            ("after(107)".to_owned(), false),
            (format!("after({})", NOW + 59), true),
            (format!("after({})", NOW + 60), false),
            ("older(4194305)".to_owned(), true),
            ("older(4194306)".to_owned(), false),
        ] {
            // The median time is days behind, and blocks take ten seconds.
            let note = branch(&lock).refund_note(&coins, present(500_000, 60));
            assert_eq!(note.is_some(), competes, "{lock}");
        }
    }

    #[test]
    fn a_delay_is_weak_if_idle_time_takes_half_of_it_but_not_because_it_is_short() {
        for (intervals, idle_s, lag_s, is_weak) in [
            (100, 25_599, 0, false),
            (100, 25_600, 0, true),
            // A block every ten minutes.
            (1, 3500, 3600, false),
            (11, 3500, 3600, false),
            (100, 500_000, 3600, true),
        ] {
            let lock = format!("older({})", 1 << 22 | intervals);
            let note = branch(&lock).funding_note(present(idle_s, lag_s));
            assert_eq!(note.is_some(), is_weak, "{intervals} {idle_s} {lag_s}");
        }
    }
}
