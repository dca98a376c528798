//! The parameters of a comparison, and the networks that follow from them.

use std::sync::Arc;
use std::time::Duration;

use synod_chainspec::EngineKind;

use crate::base_chain::{BaseChain, SpecOptions, spec_with};
use crate::links::Profile;
use crate::plan::{Plan, Step};
use crate::queue::Micros;
use crate::setup::Setup;

/// The most peers of a node. Permissioned networks are fully connected.
const DEGREE: usize = 8;
/// Weight units of a block without the reserve for its coinbase, and of a P2WPKH payment with one input and output.
const BLOCK_WEIGHT: u32 = 3_996_000;
const PAYMENT_WEIGHT: u32 = 438;
/// A block's time must exceed the median of the last eleven, which allows six blocks a second in the long run.
const MAX_BLOCKS_PER_S: f64 = 6.0;
/// Members start within this time, which is one tick of Raft and Paxos.
const START_SPREAD: Micros = 50_000;

/// What is compared.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The number of nodes.
    pub nodes: u8,
    /// How many runs; the seeds are 1, 2 and so on.
    pub seeds: u64,
    /// The network latency.
    pub profile: Profile,
    /// The mean time between blocks under pow, the slot under pos and dpos, and the time after which idle members
    /// make an empty block; whole seconds except under pow. `None` for the defaults of `synod up`.
    pub block_time: Option<Duration>,
    /// The most payments in a block; `None` for as many as fit.
    pub block_payments: Option<u32>,
    /// Each node's hash power under pow and stake under pos, in any unit; empty for equal shares.
    pub shares: Vec<u64>,
}

impl Comparison {
    /// The slots of an epoch under pos, as in `synod up`.
    pub const EPOCH_SLOTS: u32 = 8;
    /// The payments that fit into a block.
    pub const FULL_BLOCK: u32 = BLOCK_WEIGHT / PAYMENT_WEIGHT;

    /// Describes equal nodes in one building, with the defaults of `synod up`.
    #[must_use]
    pub fn new(nodes: u8, seeds: u64) -> Self {
        Self {
            nodes,
            seeds,
            profile: Profile::Lan,
            block_time: None,
            block_payments: None,
            shares: Vec::new(),
        }
    }

    /// Returns the block time of an engine: the chosen one, or that of `synod up`.
    #[must_use]
    pub fn block_time_of(&self, engine: &EngineKind) -> Duration {
        let default_s = match engine {
            it if it.has_members => 10,
            it if it.is_sealed() => 2,
            _ => 5,
        };
        self.block_time.unwrap_or(Duration::from_secs(default_s))
    }

    /// Returns the most payments in a block.
    #[must_use]
    pub fn block_size(&self) -> u32 {
        self.block_payments.unwrap_or(Self::FULL_BLOCK)
    }

    /// Returns the payments a second when all blocks are full.
    pub(super) fn capacity(&self, engine: &EngineKind) -> f64 {
        let blocks_per_s = if engine.has_members {
            MAX_BLOCKS_PER_S
        } else {
            MAX_BLOCKS_PER_S.min(1.0 / self.block_time_of(engine).as_secs_f64())
        };
        f64::from(self.block_size()) * blocks_per_s
    }

    /// Returns whether shares count under an engine; delegates and members have one vote each.
    pub(crate) fn has_shares(engine: &EngineKind) -> bool {
        !engine.has_members && !engine.has_elections
    }

    /// Returns the weight of each node in consensus, ascending.
    pub(crate) fn weights(&self, engine: &EngineKind) -> Vec<u64> {
        if self.shares.is_empty() || !Self::has_shares(engine) {
            return vec![1; self.nodes.into()];
        }
        let mut shares = self.shares.clone();
        shares.sort_unstable();
        shares
    }

    pub(crate) fn base(&self, engine: &'static EngineKind, coins: u32) -> Arc<BaseChain> {
        let options = SpecOptions {
            allow_time_at_median: false,
            block_time_s: Some(self.block_time_of(engine).as_secs()),
            epoch_slots: Some(Self::EPOCH_SLOTS),
            shares: self.weights(engine),
        };
        let spec = spec_with(engine, self.nodes, &options);
        Arc::new(BaseChain::of_spec(spec, coins))
    }

    pub(crate) fn setup(&self, engine: &EngineKind, seed: u64) -> Setup {
        let mut setup = Setup::new(self.nodes, seed);
        setup.profile = self.profile;
        setup.degree = Some(DEGREE).filter(|_| !engine.has_members);
        setup.block_time = self.block_time_of(engine).as_micros() as u64;
        setup.block_payments = self.block_payments;
        setup.power = self.weights(engine);
        setup.timeout = setup.timeout.max(200 * setup.block_time);
        setup.can_lose_power = false;
        if engine.has_members {
            setup.plan = staggered_start(self.nodes.into());
        }
        setup
    }
}

/// Starts the nodes one after the other, as real processes start. If they tick in step, the election timeouts of many
/// Raft members expire at once, and split votes go on into the measurement.
fn staggered_start(nodes: u32) -> Plan {
    let start = |node| {
        let at = START_SPREAD * u64::from(node) / u64::from(nodes);
        (at, Step::Start(vec![node]))
    };
    let stop = (0, Step::Kill((1..nodes).collect()));
    Plan(std::iter::once(stop).chain((1..nodes).map(start)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::Network;

    #[test]
    fn many_raft_members_have_a_leader_before_the_first_payment() {
        let raft = synod_registry::find("raft").expect("an engine");
        let what = Comparison::new(28, 1);
        let setup = what.setup(raft, 1);
        let first_payment = setup.first_payment;
        let mut network = Network::new(&what.base(raft, 0), setup);
        assert!(!network.run_while(first_payment, |it| it.leader().is_none()));
    }
}
