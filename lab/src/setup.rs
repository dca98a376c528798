//! The configuration of a run.

use std::ops::RangeInclusive;

use crate::links::Profile;
use crate::plan::Plan;
use crate::queue::Micros;

/// The configuration of a run, besides its [`BaseChain`](crate::BaseChain).
#[derive(Clone, Debug)]
pub struct Setup {
    /// The seeds of each node's signing keys: none for an observer, and at most one for a member. A
    /// key that runs on two nodes is Byzantine: it equivocates.
    pub keys: Vec<Vec<u8>>,
    /// The random seed.
    pub seed: u64,
    /// The network latency.
    pub profile: Profile,
    /// The most neighbours of a node; `None` connects all with all.
    pub degree: Option<usize>,
    /// The time between two blocks under proof of work, on average.
    pub block_time: Micros,
    /// The most payments in a block; `None` for as many as fit.
    pub block_payments: Option<u32>,
    /// How much of all hash power each node has, in any unit; empty for equal shares.
    pub power: Vec<u64>,
    /// How many payments are made.
    pub payments: u32,
    /// When the first is made.
    pub first_payment: Micros,
    /// The time between two of them.
    pub payment_every: Micros,
    /// How long a run waits for payments after the last one, and after the last step of the plan.
    pub timeout: Micros,
    /// Whether members propose continuously, as if the mempool were never empty.
    pub is_busy: bool,
    /// Whether messages on one link may arrive out of order.
    pub is_reordered: bool,
    /// Peers compare their tips every ten seconds, as those of real nodes do.
    pub has_handshakes: bool,
    /// At each handshake, operators restart nodes that were started with a wrong clock and renew jailed delegates.
    pub has_operators: bool,
    /// How many messages between engines are recorded.
    pub tapped: usize,
    /// Whether engine inputs are recorded for [`Network::script`](crate::Network::script).
    pub is_recorded: bool,
    /// The period whose messages and states are recorded for `synod sim replay --trace`.
    pub traced: Option<RangeInclusive<Micros>>,
    /// Whether power cuts lose unsynced writes. This needs a second copy of each disk.
    pub can_lose_power: bool,
    /// The block, counted from the bootstrap, whose propagation is recorded.
    pub timeline_of: Option<u32>,
    /// The faults.
    pub plan: Plan,
}

impl Setup {
    /// Configures a fault-free LAN in which each node has one key.
    #[must_use]
    pub fn new(nodes: u8, seed: u64) -> Self {
        Self {
            keys: (1..=nodes).map(|key| vec![key]).collect(),
            seed,
            profile: Profile::Lan,
            degree: None,
            block_time: 2_000_000,
            block_payments: None,
            power: Vec::new(),
            payments: 0,
            first_payment: 5_000_000,
            payment_every: 500_000,
            timeout: 600_000_000,
            is_busy: false,
            is_reordered: false,
            has_handshakes: false,
            has_operators: false,
            tapped: 0,
            is_recorded: false,
            traced: None,
            can_lose_power: true,
            timeline_of: None,
            plan: Plan::default(),
        }
    }

    /// Returns whether a key of this node signs for another one too.
    #[must_use]
    pub fn is_byzantine(&self, node: u32) -> bool {
        let own = &self.keys[node as usize];
        let others = (0..).zip(&self.keys).filter(|(at, _)| *at != node);
        others
            .flat_map(|(_, keys)| keys)
            .any(|key| own.contains(key))
    }
}
