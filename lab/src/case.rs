//! A reproducible run, written as one line.
//!
//! `bft nodes=4 liars=0 seed=17 profile=wan: 2s kill 1; 5s start 1`

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use synod_chainspec::EngineKind;

use crate::base_chain::{BaseChain, MAX_COINS};
use crate::fault_plans::has_stake;
use crate::full_block;
use crate::links::Profile;
use crate::network::Network;
use crate::plan::{Duration, Plan, Step};
use crate::queue::Micros;
use crate::rules::Rules;
use crate::setup::Setup;

/// Payments of each run.
const PAYMENTS: u32 = 20;
/// The most nodes, so that a typo does not take hours.
const MAX_NODES: u8 = 100;

/// A run that can be written as one line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Case {
    /// The consensus engine.
    pub engine: &'static EngineKind,
    /// Nodes, each with a key.
    pub nodes: u8,
    /// How many of the last keys run on a second node too. Those nodes have the numbers after all others.
    pub byzantine: u8,
    /// Under pos and dpos, the stake rules of a run in which stake changes. Without them it has the current rules and fixed stake.
    pub rules: Option<Rules>,
    /// Under rules version 3, the blocks after which seats are added and rewards accrue. A search varies it with the seed.
    pub amend: Option<u32>,
    /// The random seed.
    pub seed: u64,
    /// The network latency: one of [`Profile::NAMED`].
    pub profile: &'static str,
    /// The faults.
    pub plan: Plan,
}

/// Why a run could not be parsed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ParseCaseError {
    /// The line does not follow the grammar.
    #[error(
        "{0}; a run looks like `bft nodes=4 liars=0 seed=17 profile=wan: 2s kill 1; 5s start 1`"
    )]
    Invalid(String),
    /// A step cannot have an effect in this network, for the reason in the second field.
    #[error("step `{0}` would do nothing: {1}")]
    UselessStep(String, String),
}

impl ParseCaseError {
    pub(crate) fn useless(at: Micros, step: &Step, cause: String) -> Self {
        Self::UselessStep(format!("{} {step}", Duration(at)), cause)
    }
}

impl Case {
    /// Starts the network.
    #[must_use]
    pub fn start(&self) -> Network {
        self.start_on(&self.base())
    }

    /// Returns how many payments the run can make.
    pub(crate) fn coins(&self) -> u32 {
        let extra = self.plan.0.iter().map(|(_, step)| self.payments_of(step));
        // Under the amendment, a jailed delegate needs a coin for the fees of each registration's renewals.
        let renewals =
            if self.rules.unwrap_or(Rules::Current) > Rules::Version(2) && has_stake(self.engine) {
                4 * self.count()
            } else {
                0
            };
        PAYMENTS + renewals + extra.sum::<u32>()
    }

    fn payments_of(&self, step: &Step) -> u32 {
        match self.resolve_ahead(step) {
            Some(Step::Pay(nodes) | Step::Stake(nodes, _)) => nodes.len() as u32,
            Some(Step::FillBlock) => full_block::COINS,
            _ => 0,
        }
    }

    /// Returns the number of nodes, with the second ones of Byzantine keys.
    fn count(&self) -> u32 {
        u32::from(self.nodes) + u32::from(self.byzantine)
    }

    /// Resolves a step before the run, as if a node that it does not name were the leader.
    fn resolve_ahead(&self, step: &Step) -> Option<Step> {
        let named = step.nodes();
        let unnamed = (0..self.count()).find(|it| !named.contains(it));
        step.resolve(self.count(), || unnamed.or(Some(0)))
    }

    /// Rejects the steps that have no effect in any state of this network.
    fn check_steps(&self) -> Result<(), ParseCaseError> {
        let mut payments = PAYMENTS;
        for (at, step) in &self.plan.0 {
            payments += self.payments_of(step);
            let cause = if payments > MAX_COINS {
                Some(format!("a run has coins for {MAX_COINS} payments"))
            } else {
                self.check_nodes(step).or_else(|| self.check_engine(step))
            };
            if let Some(cause) = cause {
                return Err(ParseCaseError::useless(*at, step, cause));
            }
        }
        Ok(())
    }

    /// Returns what is wrong with the nodes of a step.
    fn check_nodes(&self, step: &Step) -> Option<String> {
        let (count, resolved) = (self.count(), self.resolve_ahead(step)?);
        let nodes = resolved.nodes();
        if let Some(node) = nodes.iter().find(|it| **it >= count) {
            return Some(format!(
                "there is no node {node}; the nodes are 0 to {}",
                count - 1
            ));
        }
        let named = step.nodes();
        let has_no_others = named.contains(&Step::ALL) || nodes.len() < named.len();
        let cause = match step {
            _ if named.contains(&Step::OTHERS) && has_no_others => "no node is left for `others`",
            Step::Split(groups) if groups.len() == 1 && nodes.len() < count as usize => {
                "unnamed nodes belong to the first group; add a second one, as in `split 0/others`"
            }
            Step::Start(nodes) if *nodes == [Step::LEADER] => {
                "the leader is running; restart a former leader with `start all`"
            }
            Step::Add(Step::LEADER) => "the leader is a member already",
            _ => return None,
        };
        Some(cause.to_owned())
    }

    /// Returns what the engine lacks for a step.
    fn check_engine(&self, step: &Step) -> Option<String> {
        let engine = self.engine;
        let has_validators = engine.is_sealed() && !engine.has_members;
        let lack = match step {
            Step::Stake(..) if self.rules.is_none() => {
                "has no stake to change; use pos or dpos with `rules=current`"
            }
            Step::Equivocate(_) if engine.has_members => {
                "has no slots to seal twice; make a member Byzantine with `byzantine=1`"
            }
            Step::Equivocate(_) | Step::LoseSignatures(_) | Step::LoseDuties(_)
                if !has_validators =>
            {
                "has no validators; use pos or dpos"
            }
            Step::Remove(_) | Step::Add(_) if !engine.has_members => {
                "has no members; use bft, raft or paxos"
            }
            Step::FillDisk(_) | Step::SlowDisk(..) | Step::FillBlock if !engine.has_members => {
                "is simulated without this fault; use bft, raft or paxos"
            }
            _ if !engine.is_sealed() && step.nodes().contains(&Step::LEADER) => {
                "has no leader; name a node by its number"
            }
            _ => return None,
        };
        Some(format!("{} {lack}", engine.name))
    }

    pub(crate) fn base(&self) -> Arc<BaseChain> {
        if let Some(rules) = self.rules {
            return Arc::new(BaseChain::for_stake_changes(
                self.engine,
                self.nodes,
                self.coins(),
                rules,
                self.amend,
            ));
        }
        Arc::new(BaseChain::with_unsigned_payments(
            self.engine,
            self.nodes,
            self.coins(),
        ))
    }

    pub(crate) fn start_on(&self, base: &Arc<BaseChain>) -> Network {
        Network::new(base, self.setup())
    }

    pub(crate) fn setup(&self) -> Setup {
        let mut setup = Setup::new(self.nodes, self.seed);
        let twins = self.nodes - self.byzantine + 1..=self.nodes;
        setup.keys.extend(twins.map(|key| vec![key]));
        let named = Profile::NAMED
            .into_iter()
            .find(|(name, _)| *name == self.profile);
        setup.profile = named.map_or(Profile::Lan, |(_, profile)| profile);
        setup.payments = PAYMENTS;
        setup.has_handshakes = true;
        setup.has_operators = true;
        setup.plan = self.plan.clone();
        setup
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            engine,
            nodes,
            byzantine,
            rules,
            amend,
            seed,
            profile,
            plan,
        } = self;
        let engine = engine.name;
        let rules = rules.map_or_else(String::new, |version| format!(" rules={version}"));
        let amend = amend.map_or_else(String::new, |blocks| format!(" amend={blocks}"));
        write!(
            f,
            "{engine}{rules}{amend} nodes={nodes} liars={byzantine} seed={seed} profile={profile}: {plan}"
        )
    }
}

impl FromStr for Case {
    type Err = ParseCaseError;

    fn from_str(text: &str) -> Result<Self, ParseCaseError> {
        let (head, plan) = text.split_once(':').unwrap_or((text, ""));
        let mut words = head.split_whitespace();
        let name = words.next().unwrap_or("").to_ascii_lowercase();
        let engine = synod_registry::find(&name);
        let engine =
            engine.ok_or_else(|| ParseCaseError::Invalid(format!("unknown engine `{name}`")))?;
        let mut case = Self {
            engine,
            nodes: 4,
            byzantine: 0,
            rules: None,
            amend: None,
            seed: 1,
            profile: "lan",
            plan: plan
                .parse()
                .map_err(|error| ParseCaseError::Invalid(format!("{error}")))?,
        };
        for word in words {
            let wrong = || ParseCaseError::Invalid(format!("invalid option `{word}`"));
            let (name, value) = word.split_once('=').ok_or_else(wrong)?;
            match name {
                "nodes" => case.nodes = value.parse().map_err(|_| wrong())?,
                "liars" | "byzantine" => case.byzantine = value.parse().map_err(|_| wrong())?,
                "rules" if has_stake(engine) => {
                    case.rules = Some(Rules::parse(value).map_err(|_| wrong())?);
                }
                "amend" => case.amend = Some(value.parse().map_err(|_| wrong())?),
                "seed" => case.seed = value.parse().map_err(|_| wrong())?,
                "profile" => {
                    let mut names = Profile::NAMED.into_iter().map(|(name, _)| name);
                    case.profile = names.find(|it| *it == value).ok_or_else(wrong)?;
                }
                _ => return Err(wrong()),
            }
        }
        if !(2..=MAX_NODES).contains(&case.nodes) || case.byzantine >= case.nodes {
            return Err(ParseCaseError::Invalid(format!(
                "a run needs 2 to {MAX_NODES} nodes, at least one of them honest"
            )));
        }
        if case.amend.is_some() && case.rules != Some(Rules::Version(3)) {
            return Err(ParseCaseError::Invalid(
                "`amend` needs pos or dpos with `rules=3`".to_owned(),
            ));
        }
        case.check_steps()?;
        Ok(case)
    }
}

#[cfg(test)]
mod tests {
    use super::Case;

    #[test]
    fn a_run_round_trips_through_its_text() {
        let text = "bft nodes=7 liars=2 seed=17 profile=wan: 2s kill 1; 5s start 1";
        assert_eq!(text.parse::<Case>().expect("a run").to_string(), text);
        assert_eq!("bft byzantine=1".parse::<Case>(), "bft liars=1".parse());
        let short = "RAFT:".parse::<Case>().expect("a run").to_string();
        assert_eq!(short, "raft nodes=4 liars=0 seed=1 profile=lan: ");
    }

    #[test]
    fn an_invalid_run_is_rejected_with_the_reason() {
        for (text, why) in [
            ("", "unknown engine ``"),
            ("bftt", "unknown engine `bftt`"),
            ("bft nodes", "invalid option `nodes`"),
            ("bft nodes=1", "a run needs 2 to"),
            ("bft nodes=4 liars=4", "a run needs 2 to"),
            ("bft profile=moon", "invalid option `profile=moon`"),
            ("bft: kill 1", "invalid step `kill 1`"),
        ] {
            let error = text.parse::<Case>().expect_err(text).to_string();
            assert!(error.starts_with(why), "{error}");
        }
    }

    #[test]
    fn a_step_that_would_do_nothing_is_rejected_with_the_cause() {
        for (network, step, cause) in [
            (
                "bft nodes=4",
                "2s kill 4",
                "there is no node 4; the nodes are 0 to 3",
            ),
            (
                "bft liars=1",
                "2s cut 4/5",
                "there is no node 5; the nodes are 0 to 4",
            ),
            ("raft", "2s remove 9", "there is no node 9"),
            ("raft", "2s equivocate 1", "raft has no slots"),
            ("pow", "2s equivocate 1", "pow has no validators"),
            ("bft", "2s lose-duties 1", "bft has no validators"),
            ("paxos", "2s lose-signatures 1", "paxos has no validators"),
            ("pos", "2s add 1", "pos has no members"),
            ("pow", "2s kill leader", "pow has no leader"),
            ("raft", "2s start leader", "the leader is running"),
            ("raft", "2s cut all/others", "no node is left"),
            ("raft nodes=2", "2s split 0,1/others", "no node is left"),
            ("raft", "2s add leader", "the leader is a member"),
            (
                "raft",
                "2s split 0,1",
                "unnamed nodes belong to the first group",
            ),
        ] {
            let error = format!("{network}: {step}")
                .parse::<Case>()
                .expect_err(step);
            let expected = format!("step `{step}` would do nothing: {cause}");
            assert!(error.to_string().starts_with(&expected), "{error}");
        }
    }

    #[test]
    fn a_run_makes_no_more_payments_than_it_has_coins() {
        let most = format!("bft nodes=20: {}", "1s pay all; ".repeat(149));
        assert_eq!(most.parse::<Case>().expect("a run").coins(), 3_000);
        let error = (most + "2s pay 0").parse::<Case>().expect_err("too many");
        assert!(
            error.to_string().contains("coins for 3000 payments"),
            "{error}"
        );
    }

    #[test]
    fn every_run_of_a_search_can_be_replayed() {
        for (engine, seed) in synod_registry::ALL
            .iter()
            .flat_map(|it| (0..200).map(move |seed| (it, seed)))
        {
            let nodes = [2, 3, 4, 7, 50][seed % 5];
            let byzantine = [None, None, Some(1), Some(nodes - 1)][seed % 4];
            let run = format!("{} nodes={nodes} seed={seed}", engine.name);
            let mut case: Case = run.parse().expect("a run");
            case.rules = super::has_stake(engine).then_some(super::Rules::Version(2));
            let drawn = crate::fault_plans::draw(&case, byzantine);
            case.byzantine = drawn.byzantine;
            case.plan.0 = [drawn.faults, drawn.healing].concat();
            // Steps are validated independently, so any shrunk plan is valid too.
            assert_eq!(case.to_string().parse::<Case>().err(), None, "{case}");
        }
    }
}
