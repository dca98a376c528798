//! Parsing, formatting and evaluation of timelocks.

use std::fmt;

use bdk_wallet::{
    bitcoin::absolute::LockTime,
    miniscript::{AbsLockTime, RelLockTime},
};
use serde::Serialize;

use super::{Branch, ContractCoin, ContractError};
use crate::dates::{parse_utc, utc};

/// The unit of delays in time, in seconds (BIP68).
const INTERVAL_SECONDS: u64 = 512;
/// The bit that makes a delay count in time (BIP68).
const TIME_FLAG: u32 = 1 << 22;
const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// When the timed branch of a template opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Timelock {
    /// After a delay from the confirmation of each coin.
    Delay(RelLockTime),
    /// At a time.
    Deadline(AbsLockTime),
}

impl fmt::Display for Timelock {
    /// Writes its miniscript.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Delay(delay) => write!(f, "older({delay})"),
            Self::Deadline(time) => write!(f, "after({})", time.to_consensus_u32()),
        }
    }
}

/// Reads a delay, or a deadline in UTC such as `2030-01-31T12:00`.
///
/// # Errors
/// [`ContractError::Delay`], also for a time that a script cannot express.
pub fn parse_delay(text: &str) -> Result<Timelock, ContractError> {
    // A year alone is a number of blocks.
    let Some(period) = parse_utc(text).filter(|_| text.trim().parse::<u32>().is_err()) else {
        return parse_relative(text).map(Timelock::Delay);
    };
    u32::try_from(*period.start())
        .ok()
        .and_then(|time| AbsLockTime::from_consensus(time).ok())
        .filter(AbsLockTime::is_block_time)
        .map(Timelock::Deadline)
        .ok_or_else(|| ContractError::Delay(crate::text::displayable(text)))
}

/// Reads a delay: a number of blocks (`144`, `144 blocks`), or a time (`90m`, `12h`, `30 days`, `4w`), which is
/// rounded up to 512 seconds.
///
/// # Errors
/// [`ContractError::Delay`], also for more than 65535 blocks or 388 days.
fn parse_relative(text: &str) -> Result<RelLockTime, ContractError> {
    let wrong = || ContractError::Delay(crate::text::displayable(text));
    let positive = |count: u64| {
        u16::try_from(count)
            .ok()
            .filter(|it| *it > 0)
            .ok_or_else(wrong)
    };
    if let Some(seconds) = parse_seconds(text) {
        let intervals = positive(seconds.div_ceil(INTERVAL_SECONDS))?;
        return Ok(RelLockTime::from_512_second_intervals(intervals));
    }
    match split_unit(text) {
        Some((number, unit)) if matches!(&*unit, "" | "b" | "block" | "blocks") => {
            Ok(RelLockTime::from_height(positive(number)?))
        }
        _ => Err(wrong()),
    }
}

/// Reads a duration of at least a minute, such as `90m`, `12h`, `30 days` or `4w`, without rounding it.
pub fn parse_seconds(text: &str) -> Option<u64> {
    let (number, unit) = split_unit(text)?;
    let seconds = match &*unit {
        "m" | "min" | "minute" | "minutes" => MINUTE,
        "h" | "hour" | "hours" => HOUR,
        "d" | "day" | "days" => DAY,
        "w" | "week" | "weeks" => 7 * DAY,
        _ => return None,
    };
    number.checked_mul(seconds).filter(|it| *it > 0)
}

/// Splits a text into its leading number and the rest, in lowercase.
fn split_unit(text: &str) -> Option<(u64, String)> {
    let text = text.trim();
    let digits = text
        .find(|c: char| !c.is_ascii_digit())
        .unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    Some((number.parse().ok()?, unit.trim().to_lowercase()))
}

/// What the chain has come to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Clock {
    /// The height of the last block.
    pub height: u32,
    /// The median time of the last eleven blocks (Unix seconds), against which time locks are checked; `None` if
    /// it was not fetched.
    pub median_time: Option<u64>,
    /// Confirmations that a coinbase output needs before the next block may spend it.
    pub coinbase_maturity: u32,
}

/// What a coin still has to wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "until", content = "value", rename_all = "lowercase")]
pub enum Wait {
    /// Its delay begins when a block has it.
    Confirmation,
    /// The first block that can take the transaction.
    Block(u32),
    /// The chain's median time has to reach this (Unix seconds).
    Time(u64),
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Confirmation => f.write_str("its delay starts when the coins confirm"),
            Self::Block(height) => write!(f, "it opens at block {height}"),
            Self::Time(time) => write!(f, "it opens at {} (median time past)", utc(*time)),
        }
    }
}

impl Branch {
    /// Returns whether its delays are in time, not in blocks.
    pub fn counts_time(&self) -> bool {
        self.older.is_some_and(|delay| delay.is_time_locked())
            || self.after.is_some_and(|from| from.is_block_time())
    }

    /// Returns what a coin has to wait for until this branch takes it out, the longest of its kind; nothing when it
    /// can be taken out now.
    pub fn waits(&self, coin: &ContractCoin, clock: Clock) -> Vec<Wait> {
        let next = clock.height.saturating_add(1);
        let now = clock.median_time.unwrap_or(0);
        let mut waits = Vec::new();
        if let Some(height) = coin.height.filter(|_| coin.previous.is_coinbase()) {
            let first = height.saturating_add(clock.coinbase_maturity);
            waits.extend((first > next).then_some(Wait::Block(first)));
        }
        match (self.older, coin.height) {
            (Some(_), None) => waits.push(Wait::Confirmation),
            (Some(delay), Some(height)) if delay.is_height_locked() => {
                let first = height.saturating_add(blocks(delay));
                waits.extend((first > next).then_some(Wait::Block(first)));
            }
            (Some(delay), Some(_)) => {
                let from = coin.median_time_before.unwrap_or(now) + seconds(delay);
                waits.extend((from > now).then_some(Wait::Time(from)));
            }
            (None, _) => {}
        }
        match self.after.map(LockTime::from) {
            // A block's height, and the median time before it, have to be past the lock.
            Some(LockTime::Blocks(height)) => {
                let first = height.to_consensus_u32().saturating_add(1);
                waits.extend((first > next).then_some(Wait::Block(first)));
            }
            Some(LockTime::Seconds(time)) => {
                let from = u64::from(time.to_consensus_u32()) + 1;
                waits.extend((from > now).then_some(Wait::Time(from)));
            }
            None => {}
        }
        waits
    }
}

/// Returns the number of blocks or intervals.
///
/// Consensus: only the low 16 bits count (BIP68).
pub(super) fn blocks(delay: RelLockTime) -> u32 {
    delay.to_consensus_u32() & 0xffff
}

pub(super) fn seconds(delay: RelLockTime) -> u64 {
    u64::from(delay.to_consensus_u32() & 0xffff) * INTERVAL_SECONDS
}

/// Describes the first of some operands of `older` that consensus reads differently than it is written.
pub(crate) fn misread_delay(operands: Vec<u32>) -> Option<String> {
    let delays = operands.into_iter().map(RelLockTime::from_consensus);
    let delay = delays
        .flatten()
        .find(|it| blocks(*it) == 0 || it.to_consensus_u32() & !TIME_FLAG != blocks(*it))?;
    Some(format!(
        "older({delay}) is a delay of only {}, because consensus reads 16 bits of it (BIP68)",
        delay_text(delay)
    ))
}

/// Formats a delay; a time in its largest whole unit.
pub(super) fn delay_text(delay: RelLockTime) -> String {
    if delay.is_height_locked() {
        return count(u64::from(blocks(delay)), "block");
    }
    let seconds = seconds(delay);
    // Delays were rounded up to 512 seconds.
    let whole = |unit: u64| seconds >= unit && seconds % unit < INTERVAL_SECONDS;
    match [(DAY, "day"), (HOUR, "hour")]
        .into_iter()
        .find(|(unit, _)| whole(*unit))
    {
        Some((unit, name)) => count(seconds / unit, name),
        None => count(seconds / MINUTE, "minute"),
    }
}

/// Formats a duration in the largest unit of which it has two, rounded to the nearest.
pub(super) fn duration_text(seconds: u64) -> String {
    let mut units = [(DAY, "day"), (HOUR, "hour"), (MINUTE, "minute")].into_iter();
    let (unit, name) = units
        .find(|(unit, _)| seconds >= 2 * unit)
        .unwrap_or((1, "second"));
    count((seconds + unit / 2) / unit, name)
}

/// Formats when an absolute lock expires.
pub(super) fn from_text(from: AbsLockTime) -> String {
    match LockTime::from(from) {
        LockTime::Blocks(height) => {
            format!("from block {} on", u64::from(height.to_consensus_u32()) + 1)
        }
        LockTime::Seconds(time) => format!("from {} on", utc(u64::from(time.to_consensus_u32()))),
    }
}

fn count(number: u64, name: &str) -> String {
    format!("{number} {name}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_with_a_bit_that_consensus_ignores_is_misread() {
        for (operand, read_as) in [
            (1, None),
            (65_535, None),
            (65_536, Some("only 0 blocks")),
            (65_541, Some("only 5 blocks")),
            (4_194_304, Some("only 0 minutes")),
            (4_194_305, None),
            (4_259_839, None),
            (4_259_841, Some("only 8 minutes")),
        ] {
            let found = misread_delay(vec![7, operand]);
            assert_eq!(found.is_some(), read_as.is_some(), "{operand}");
            assert!(
                found.zip(read_as).is_none_or(|(a, b)| a.contains(b)),
                "{operand}"
            );
        }
        for bit in 16..31 {
            assert_eq!(
                misread_delay(vec![1 << bit | 5]).is_some(),
                bit != 22,
                "{bit}"
            );
        }
    }

    #[test]
    fn delays_are_read_as_people_type_them() {
        for (text, said) in [
            ("144", "144 blocks"),
            (" 1 Block ", "1 block"),
            ("65535 blocks", "65535 blocks"),
            ("90m", "93 minutes"),
            ("20min", "25 minutes"),
            ("12h", "12 hours"),
            ("30 Days", "30 days"),
            ("4w", "28 days"),
            ("388d", "388 days"),
        ] {
            assert_eq!(
                parse_relative(text).map(delay_text).as_deref(),
                Ok(said),
                "{text}"
            );
        }
        for text in [
            "",
            "0",
            "65536",
            "0d",
            "389d",
            "1.5d",
            "-1",
            "2 years",
            "1980-01-01",
            "2038-02-01",
            "99999999999999999999",
        ] {
            let code = parse_delay(text).map_err(|error| error.code());
            assert_eq!(code, Err("contract-delay"), "{text}");
        }
    }
}
