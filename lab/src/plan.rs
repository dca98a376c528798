//! Fault plans: timed steps, with their text format.
//!
//! `2s split 0,1/2; 3500ms kill 1; 6s start 1; 8s heal` is a plan. Nodes count from 0; the words `leader`,
//! `others` and `all` stand for nodes too.

pub(crate) mod stake;

use std::fmt;
use std::str::FromStr;

use self::stake::StakeStep;
use crate::queue::Micros;

/// A fault, a recovery or a payment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Partitions the network; a node in no group belongs to the first.
    Split(Vec<Vec<u32>>),
    /// Each of the nodes that is running submits a stake transaction.
    Stake(Vec<u32>, StakeStep),
    /// Ends all faults of links and validators; the nodes reconnect.
    Heal,
    /// Kills the processes.
    Kill(Vec<u32>),
    /// Cuts the power; unsynced writes may be lost.
    CutPower(Vec<u32>),
    /// Writes to the disks of running nodes fail, until they restart or everything is healed.
    FillDisk(Vec<u32>),
    /// Each synced write blocks the nodes for this many microseconds, until everything is healed.
    SlowDisk(Vec<u32>, Micros),
    /// All running nodes receive transactions that fill a block of almost 4 MB.
    FillBlock,
    /// Restarts the nodes from their disks.
    Start(Vec<u32>),
    /// Adds latency, in microseconds, to everything that the nodes send and receive.
    Slow(Vec<u32>, Micros),
    /// The nodes send nothing, but still receive.
    Silence(Vec<u32>),
    /// The nodes delay all that they send, until everything is healed.
    Withhold(Vec<u32>),
    /// Validators and delegates seal a second block in each of their slots and send it to some
    /// peers first, until everything is healed.
    Equivocate(Vec<u32>),
    /// Drops this many messages per thousand, and duplicates as many.
    Lose(u64),
    /// Sets the nodes' clocks ahead, in microseconds.
    Clock(Vec<u32>, Micros),
    /// Sets the nodes' clocks back, in microseconds.
    ClockBehind(Vec<u32>, Micros),
    /// Nothing that the first nodes send reaches the second ones, until everything is healed.
    Cut(Vec<u32>, Vec<u32>),
    /// The processes end, and their disks are replaced by empty ones.
    Wipe(Vec<u32>),
    /// What the nodes' validators sign does not reach the nodes, until everything is healed.
    LoseSignatures(Vec<u32>),
    /// The nodes' signing requests do not reach their validators, until everything is healed.
    LoseDuties(Vec<u32>),
    /// The nodes receive consensus messages but no blocks from their peers, until everything is healed.
    LoseBlocks(Vec<u32>),
    /// All running nodes approve that this node's key leaves the members.
    Remove(u32),
    /// All running nodes approve that this node's key joins the members.
    Add(u32),
    /// Each of the nodes that is running makes one more payment.
    Pay(Vec<u32>),
}

/// Steps with their times, in microseconds since the run began.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Plan(pub Vec<(Micros, Step)>);

/// Why a plan could not be parsed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ParsePlanError {
    /// The step does not follow the grammar.
    #[error(
        "invalid step `{0}`: expected `2s STEP`, with a time up to {MAX_TIME_DAYS}d, where STEP is one of {STEPS}"
    )]
    Invalid(String),
    /// A duration in the step exceeds its limit.
    #[error(
        "invalid step `{0}`: times and delays are limited to {MAX_TIME_DAYS} days, and clock offsets to \
         {MAX_OFFSET_DAYS} days"
    )]
    TooLong(String),
}

const DAY: Micros = 86_400_000_000;
/// The latest step and the longest delay. A run simulates every heartbeat, and keeps every block in memory.
const MAX_TIME_DAYS: u64 = 7;
/// The greatest error of a clock; block times have to fit in 32 bits.
const MAX_OFFSET_DAYS: u64 = 3_650;

/// The words that stand for nodes, with the numbers that represent them in a step.
const NODE_NAMES: [(&str, u32); 3] = [
    ("leader", Step::LEADER),
    ("others", Step::OTHERS),
    ("all", Step::ALL),
];

const STEPS: &str = "`split 0,1/2,3`, `heal`, `kill 1`, `cut-power 1`, `start 1`, `slow 1 300ms`, \
                     `bond 1 200%`, `delegate 1 200%`, `unbond 1`, `retire 1`, `report 1`, \
                     `rebond 1`, `renew 1`, `redelegate 1`, `unbond-half 1`, \
                     `fill-disk 1`, `slow-disk 1 300ms`, `fill-block`, \
                     `silence 1`, `withhold 1`, `equivocate 1`, `lose 5%`, `clock 1 3600s`, \
                     `clock 1 -3600s`, `cut 0/1,2`, `wipe 1`, `lose-signatures 1`, `lose-duties 1`, \
                     `lose-blocks 1`, `remove 1`, `add 1`, `pay 0,1`; a node is a number, `leader`, \
                     `others` or `all`";

impl Step {
    /// Stands for the node that leads when the step happens; see [`Network::leader`](crate::Network::leader).
    pub const LEADER: u32 = u32::MAX;
    /// Stands for the nodes that the step does not name elsewhere.
    pub const OTHERS: u32 = u32::MAX - 1;
    /// Stands for all nodes.
    pub const ALL: u32 = u32::MAX - 2;

    /// Returns the nodes that the step names.
    pub(crate) fn nodes(&self) -> Vec<u32> {
        match self {
            Self::Remove(node) | Self::Add(node) => vec![*node],
            _ => {
                let mut step = self.clone();
                step.lists().into_iter().flat_map(std::mem::take).collect()
            }
        }
    }

    fn lists(&mut self) -> Vec<&mut Vec<u32>> {
        match self {
            Self::Split(groups) => groups.iter_mut().collect(),
            Self::Kill(nodes)
            | Self::CutPower(nodes)
            | Self::FillDisk(nodes)
            | Self::SlowDisk(nodes, _)
            | Self::Start(nodes)
            | Self::Silence(nodes)
            | Self::Withhold(nodes)
            | Self::Equivocate(nodes)
            | Self::Slow(nodes, _)
            | Self::Stake(nodes, _)
            | Self::Wipe(nodes)
            | Self::LoseSignatures(nodes)
            | Self::LoseDuties(nodes)
            | Self::LoseBlocks(nodes)
            | Self::Pay(nodes)
            | Self::ClockBehind(nodes, _)
            | Self::Clock(nodes, _) => vec![nodes],
            Self::Cut(from, to) => vec![from, to],
            Self::Heal | Self::FillBlock | Self::Lose(_) | Self::Remove(_) | Self::Add(_) => {
                Vec::new()
            }
        }
    }

    /// Replaces `leader`, `others` and `all` by the numbers of nodes, in a network of `count`. Returns `None` if the
    /// step names the leader and there is none.
    pub(crate) fn resolve(&self, count: u32, leader: impl FnOnce() -> Option<u32>) -> Option<Self> {
        let (mut step, mut named) = (self.clone(), self.nodes());
        let mut leading = Vec::new();
        if named.contains(&Self::LEADER) {
            leading.push(leader()?);
            named.extend(&leading);
        }
        if let (Self::Remove(node) | Self::Add(node), [leader]) = (&mut step, &leading[..]) {
            *node = *leader;
        }
        for list in step.lists() {
            let resolved = list.iter().flat_map(|node| match *node {
                Self::LEADER => leading.clone(),
                Self::OTHERS => (0..count).filter(|it| !named.contains(it)).collect(),
                Self::ALL => (0..count).collect(),
                node => vec![node],
            });
            *list = resolved.collect();
        }
        Some(step)
    }

    fn is_within_limits(&self) -> bool {
        match self {
            Self::Slow(_, by) | Self::SlowDisk(_, by) => *by <= MAX_TIME_DAYS * DAY,
            Self::Clock(_, by) | Self::ClockBehind(_, by) => *by <= MAX_OFFSET_DAYS * DAY,
            _ => true,
        }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, (at, step)) in self.0.iter().enumerate() {
            let comma = if number > 0 { "; " } else { "" };
            write!(f, "{comma}{} {step}", Duration(*at))?;
        }
        Ok(())
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Split(groups) => {
                let groups: Vec<String> = groups.iter().map(|it| list(it)).collect();
                write!(f, "split {}", groups.join("/"))
            }
            Self::Stake(nodes, step) => f.write_str(&step.format(nodes)),
            Self::Heal => f.write_str("heal"),
            Self::Kill(nodes) => write!(f, "kill {}", list(nodes)),
            Self::CutPower(nodes) => write!(f, "cut-power {}", list(nodes)),
            Self::FillDisk(nodes) => write!(f, "fill-disk {}", list(nodes)),
            Self::SlowDisk(nodes, by) => write!(f, "slow-disk {} {}", list(nodes), Duration(*by)),
            Self::FillBlock => f.write_str("fill-block"),
            Self::Start(nodes) => write!(f, "start {}", list(nodes)),
            Self::Slow(nodes, by) => write!(f, "slow {} {}", list(nodes), Duration(*by)),
            Self::Silence(nodes) => write!(f, "silence {}", list(nodes)),
            Self::Withhold(nodes) => write!(f, "withhold {}", list(nodes)),
            Self::Equivocate(nodes) => write!(f, "equivocate {}", list(nodes)),
            Self::Lose(permille) => write!(f, "lose {}%", *permille as f64 / 10.0),
            Self::Clock(nodes, by) => write!(f, "clock {} {}", list(nodes), Duration(*by)),
            Self::ClockBehind(nodes, by) => write!(f, "clock {} -{}", list(nodes), Duration(*by)),
            Self::Cut(from, to) => write!(f, "cut {}/{}", list(from), list(to)),
            Self::Wipe(nodes) => write!(f, "wipe {}", list(nodes)),
            Self::LoseSignatures(nodes) => write!(f, "lose-signatures {}", list(nodes)),
            Self::LoseDuties(nodes) => write!(f, "lose-duties {}", list(nodes)),
            Self::LoseBlocks(nodes) => write!(f, "lose-blocks {}", list(nodes)),
            Self::Remove(node) => write!(f, "remove {}", list(&[*node])),
            Self::Add(node) => write!(f, "add {}", list(&[*node])),
            Self::Pay(nodes) => write!(f, "pay {}", list(nodes)),
        }
    }
}

fn list(nodes: &[u32]) -> String {
    let names = nodes.iter().map(|node| {
        let named = NODE_NAMES.iter().find(|(_, it)| it == node);
        named.map_or_else(|| node.to_string(), |(name, _)| (*name).to_owned())
    });
    names.collect::<Vec<_>>().join(",")
}

/// Formats a time as `2s` or `3500ms`.
pub(crate) struct Duration(pub(crate) Micros);

impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_multiple_of(1_000_000) {
            write!(f, "{}s", self.0 / 1_000_000)
        } else {
            write!(f, "{}ms", self.0 / 1_000)
        }
    }
}

impl FromStr for Plan {
    type Err = ParsePlanError;

    fn from_str(text: &str) -> Result<Self, ParsePlanError> {
        let steps = text.split([';', '\n']).map(str::trim);
        let steps = steps.filter(|it| !it.is_empty());
        let mut steps: Vec<_> = steps.map(read_timed_step).collect::<Result<_, _>>()?;
        steps.sort_by_key(|(at, _)| *at);
        Ok(Self(steps))
    }
}

impl FromStr for Step {
    type Err = ParsePlanError;

    fn from_str(text: &str) -> Result<Self, ParsePlanError> {
        let parsed = read_step(text).map(|step| (0, step));
        check_limits(text, parsed).map(|(_, step)| step)
    }
}

fn read_timed_step(text: &str) -> Result<(Micros, Step), ParsePlanError> {
    let (at, step) = text.split_once(char::is_whitespace).unwrap_or_default();
    check_limits(text, read_duration(at).zip(read_step(step)))
}

fn check_limits(
    text: &str,
    parsed: Option<(Micros, Step)>,
) -> Result<(Micros, Step), ParsePlanError> {
    let (at, step) = parsed.ok_or_else(|| ParsePlanError::Invalid(text.to_owned()))?;
    if at > MAX_TIME_DAYS * DAY || !step.is_within_limits() {
        return Err(ParsePlanError::TooLong(text.to_owned()));
    }
    Ok((at, step))
}

fn read_step(text: &str) -> Option<Step> {
    let mut words = text.split_whitespace();
    let name = words.next()?.to_ascii_lowercase();
    let rest: Vec<&str> = words.collect();
    let nodes = || read_nodes(rest.first()?);
    let member = || read_node(rest.first()?).filter(|it| ![Step::OTHERS, Step::ALL].contains(it));
    let duration = || read_duration(rest.get(1)?);
    let (step, count) = match name.as_str() {
        "split" => {
            let groups = rest.first()?.split('/').map(read_nodes);
            (Step::Split(groups.collect::<Option<_>>()?), 1)
        }
        "heal" => (Step::Heal, 0),
        "kill" => (Step::Kill(nodes()?), 1),
        "cut-power" => (Step::CutPower(nodes()?), 1),
        "fill-disk" => (Step::FillDisk(nodes()?), 1),
        "slow-disk" => (Step::SlowDisk(nodes()?, duration()?), 2),
        "fill-block" => (Step::FillBlock, 0),
        "start" => (Step::Start(nodes()?), 1),
        "slow" => (Step::Slow(nodes()?, duration()?), 2),
        "silence" => (Step::Silence(nodes()?), 1),
        "withhold" => (Step::Withhold(nodes()?), 1),
        "equivocate" => (Step::Equivocate(nodes()?), 1),
        "lose" => (Step::Lose(read_permille(rest.first()?)?), 1),
        "clock" => match rest.get(1)?.strip_prefix('-') {
            Some(by) => (Step::ClockBehind(nodes()?, read_duration(by)?), 2),
            None => (Step::Clock(nodes()?, duration()?), 2),
        },
        "cut" => {
            let (from, to) = rest.first()?.split_once('/')?;
            (Step::Cut(read_nodes(from)?, read_nodes(to)?), 1)
        }
        "wipe" => (Step::Wipe(nodes()?), 1),
        "lose-signatures" => (Step::LoseSignatures(nodes()?), 1),
        "lose-duties" => (Step::LoseDuties(nodes()?), 1),
        "lose-blocks" => (Step::LoseBlocks(nodes()?), 1),
        "remove" => (Step::Remove(member()?), 1),
        "add" => (Step::Add(member()?), 1),
        "pay" => (Step::Pay(nodes()?), 1),
        _ => return StakeStep::parse(&name, &rest),
    };
    (rest.len() == count).then_some(step)
}

fn read_nodes(text: &str) -> Option<Vec<u32>> {
    text.split(',').map(read_node).collect()
}

fn read_node(text: &str) -> Option<u32> {
    let named = NODE_NAMES
        .iter()
        .find(|(name, _)| name.eq_ignore_ascii_case(text));
    match named {
        Some((_, node)) => Some(*node),
        None => text.parse().ok().filter(|it| *it < Step::ALL),
    }
}

fn read_duration(text: &str) -> Option<Micros> {
    let duration = synod_time::parse_duration(text).ok()?;
    Some(duration.as_micros().try_into().unwrap_or(Micros::MAX))
}

fn read_permille(text: &str) -> Option<u64> {
    let percent: f64 = text.strip_suffix('%')?.parse().ok()?;
    (0.0..=50.0)
        .contains(&percent)
        .then_some((percent * 10.0).round() as u64)
}

#[cfg(test)]
mod tests {
    use super::{ParsePlanError, Plan, Step};

    #[test]
    fn a_plan_round_trips_through_its_text() {
        let text = "2s split 0,1/2; 3500ms kill 1; 4s cut-power 0; 6s start 0,1; 7s slow 2 300ms; \
                    7s fill-disk 1; 7s slow-disk 0,2 300ms; 7s fill-block; \
                    7s silence 1; 7s withhold 2; 7s equivocate 1; 7s lose 5%; 8s clock 1 3600s; 9s heal; \
                    9s clock 1 -5s; 9s cut 0/1,2; 9s wipe 1; 9s lose-signatures 2; 9s lose-duties 0; \
                    9s lose-blocks 1; 9s remove 1; 9s add 1; 9s pay 0,2; 9s split leader,1/others; \
                    9s remove leader; 9s start all";
        let plan: Plan = text.parse().expect("a plan");
        assert_eq!(plan.to_string(), text);
        assert_eq!(
            plan.0[0],
            (2_000_000, Step::Split(vec![vec![0, 1], vec![2]]))
        );
        assert_eq!(
            " 1s  HEAL ;\n".parse::<Plan>().expect("a plan").to_string(),
            "1s heal"
        );
    }

    #[test]
    fn node_aliases_are_resolved_to_node_numbers() {
        for (text, resolved) in [
            ("split leader,0/others", "split 2,0/1,3"),
            ("cut others/leader", "cut 0,1,3/2"),
            ("remove leader", "remove 2"),
            ("start all", "start 0,1,2,3"),
        ] {
            let step: Step = text.parse().expect("a step");
            assert_eq!(step.resolve(4, || Some(2)), resolved.parse().ok());
            assert_eq!(step.resolve(4, || None).is_none(), text.contains("leader"));
        }
    }

    #[test]
    fn durations_are_accepted_up_to_their_limits() {
        let longest = "7d slow 1 7d; 7d clock 1 3650d; 7d clock 1 -3650d";
        longest.parse::<Plan>().expect("a plan");
        for text in [
            "7d1ms heal",
            "18446744073709 heal",
            "18446744073709551615 heal",
            "1s slow 1 7d1ms",
            "1s clock 1 3650d1ms",
            "1s clock 1 -3650d1ms",
        ] {
            let error = ParsePlanError::TooLong(text.to_owned());
            assert_eq!(text.parse::<Plan>(), Err(error));
        }
    }

    #[test]
    fn an_invalid_plan_names_the_step() {
        for text in [
            "split 0/1",
            "2s",
            "2s jump 1",
            "2s kill",
            "2s kill x",
            "2s heal 1",
            "2s lose 80%",
            "2s kill 4294967295",
            "2s remove all",
        ] {
            let error = format!("1s heal; {text}").parse::<Plan>().expect_err(text);
            assert!(
                error
                    .to_string()
                    .starts_with(&format!("invalid step `{text}`")),
                "{error}"
            );
        }
    }
}
