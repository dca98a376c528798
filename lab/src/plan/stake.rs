//! The steps of a plan that change stake.

use super::{list, read_nodes};

/// The largest amount of a step, in percent of an initial bond.
pub(crate) const MAX_PERCENT: u16 = 800;

/// A transaction that a node's operator submits to that node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StakeStep {
    /// Registers and runs a new key, with this percentage of an initial bond.
    Bond(u16),
    /// Delegates this percentage of an initial bond to the node's first key.
    Delegate(u16),
    /// Registers the node's first key once more, with the minimum bond.
    Rebond,
    /// Renews the registration of the node's first key.
    Renew,
    /// Moves the largest delegation to the node's first key to that of the next node.
    Redelegate,
    /// Unbonds half of the largest delegation to the node's first key.
    UnbondHalf,
    /// Unbonds what bonds and delegations have added to the node's keys.
    Unbond,
    /// Unbonds the registration of the node's first key.
    Retire,
    /// Tries the evidence that any node has found on every stake output of the offenders.
    Report,
}

impl StakeStep {
    pub(super) fn format(self, nodes: &[u32]) -> String {
        let nodes = list(nodes);
        match self {
            Self::Bond(percent) => format!("bond {nodes} {percent}%"),
            Self::Delegate(percent) => format!("delegate {nodes} {percent}%"),
            Self::Rebond => format!("rebond {nodes}"),
            Self::Renew => format!("renew {nodes}"),
            Self::Redelegate => format!("redelegate {nodes}"),
            Self::UnbondHalf => format!("unbond-half {nodes}"),
            Self::Unbond => format!("unbond {nodes}"),
            Self::Retire => format!("retire {nodes}"),
            Self::Report => format!("report {nodes}"),
        }
    }

    pub(super) fn parse(name: &str, words: &[&str]) -> Option<super::Step> {
        let percent = |text: &str| {
            let percent = text.strip_suffix('%')?.parse().ok()?;
            (10..=MAX_PERCENT).contains(&percent).then_some(percent)
        };
        let step = match (name, words) {
            ("bond", [_, amount]) => Self::Bond(percent(amount)?),
            ("delegate", [_, amount]) => Self::Delegate(percent(amount)?),
            ("rebond", [_]) => Self::Rebond,
            ("renew", [_]) => Self::Renew,
            ("redelegate", [_]) => Self::Redelegate,
            ("unbond-half", [_]) => Self::UnbondHalf,
            ("unbond", [_]) => Self::Unbond,
            ("retire", [_]) => Self::Retire,
            ("report", [_]) => Self::Report,
            _ => return None,
        };
        Some(super::Step::Stake(read_nodes(words[0])?, step))
    }
}
