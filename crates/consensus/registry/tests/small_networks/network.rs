//! A simulated network with a scripted behavior for each key. One node serves all keys, until a
//! partition needs a second.

use synod_chainspec::ChainSpec;
use synod_engine::{Engine, Finality, Input, Millis, ValidatorOverview, VoterSet};
use synod_primitives::{Amount, Height, OutPoint, Script, Txid, hex, sha256};
use synod_seal::{OwnerHash, StakeCoin, StakeKind, StakeProgram};

use crate::cases::Founding;
use crate::keys::{KEYS, Voting, index_of};
use crate::node::{Message, Node, START, UNBONDING_BLOCKS};

const COIN: i64 = 100_000_000;
/// What a slashing leaves of a delegation of one coin.
pub(crate) const REST_SAT: i64 = COIN / 100 * 95;
const COMMISSION_PERCENT: u8 = 10;
/// The block from which amended seats count.
const AMENDMENT_HEIGHT: Height = Height(4);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Conduct {
    Reliable,
    /// Ignores every third request. Neighboring keys do so at different times.
    Flaky,
    Down,
}

/// A key that has bonded.
#[derive(Clone)]
pub(crate) struct Candidate {
    pub(crate) conduct: Conduct,
    pub(crate) voting: Voting,
    pub(crate) is_bonded: bool,
    /// Whether the key has ever been flaky, down outside a common outage, or cut off from a quorum.
    /// Only then may it be jailed.
    pub(crate) has_failed: bool,
    is_guilty: bool,
    /// Whether its delegation is what a slashing for another key has left.
    has_rest: bool,
    coins: i64,
    renewals: u32,
    node: usize,
    requests: usize,
}

#[derive(Clone)]
pub(crate) struct Network<E> {
    pub(crate) founding: Founding,
    pub(crate) keys: Vec<Candidate>,
    /// Whether half of all slots are lost, at random.
    pub(crate) is_slow: bool,
    /// Whether a delegator got more than its usual share of a block.
    pub(crate) has_overpaid: bool,
    nodes: Vec<Node<E>>,
    is_split: bool,
    slot: u32,
}

impl<E: Engine + Clone> Network<E> {
    pub(crate) fn new(founding: Founding, open: fn(&ChainSpec) -> Option<E>) -> Self {
        let spec = spec(&founding);
        let keys = vec![Candidate::new(Conduct::Reliable, 50); founding.founders];
        let engine = open(&spec).expect("a spec of this engine");
        let bonds = (0..keys.len()).flat_map(|index| keys[index].bonds(index));
        let mut network = Self {
            nodes: vec![Node::new(engine, &spec, bonds.collect())],
            founding,
            keys,
            is_slow: false,
            has_overpaid: false,
            is_split: false,
            slot: 0,
        };
        network.update();
        network
    }

    pub(crate) fn node(&self) -> &Node<E> {
        &self.nodes[0]
    }

    pub(crate) fn join(&mut self, conduct: Conduct, outranks: bool) {
        self.keys
            .push(Candidate::new(conduct, if outranks { 60 } else { 40 }));
    }

    pub(crate) fn renew(&mut self, index: usize) {
        self.keys[index].renewals += 1;
    }

    /// Proves a key guilty, and slashes the delegation that has moved from it to `successor`.
    pub(crate) fn slash(&mut self, offender: usize, successor: usize) {
        self.keys[offender].is_guilty = true;
        self.keys[offender].is_bonded = false;
        self.keys[successor].has_rest = true;
    }

    /// Passes changes of the keys on to the nodes.
    pub(crate) fn update(&mut self) {
        let keys = || self.keys.iter().enumerate();
        for (at, node) in self.nodes.iter_mut().enumerate() {
            node.bonds = keys().flat_map(|(index, key)| key.bonds(index)).collect();
            let guilty = keys().filter(|(_, key)| key.is_guilty);
            node.guilty = guilty.map(|(index, _)| KEYS[index].delegate).collect();
            let own = keys().filter(|(_, key)| key.node == at && key.conduct != Conduct::Down);
            node.input(Input::Keys(
                own.map(|(index, _)| KEYS[index].public).collect(),
            ));
        }
    }

    /// Cuts these keys off, on a node of their own.
    pub(crate) fn split(&mut self, keys: &[usize]) {
        if self.nodes.len() == 1 {
            self.nodes.push(self.nodes[0].clone());
            keys.iter().for_each(|index| self.keys[*index].node = 1);
        }
        self.is_split = true;
        self.update();
    }

    pub(crate) fn heal(&mut self) {
        self.is_split = false;
    }

    pub(crate) fn was_split(&self) -> bool {
        self.nodes.len() > 1
    }

    /// Runs one round: an epoch, or as many slots as there are or were seats.
    pub(crate) fn run_round(&mut self) {
        (0..self.founding.round_slots()).for_each(|_| self.run_slot());
    }

    pub(crate) fn run_slot(&mut self) {
        self.slot += 1;
        self.check_share();
        let draw = sha256(
            &[self.founding.seed, self.slot.into()]
                .map(u64::to_le_bytes)
                .concat(),
        );
        let is_lost = self.is_slow && draw[0].is_multiple_of(2);
        for node in &mut self.nodes {
            node.now = Millis::from_seconds((START + self.slot).into());
        }
        for at in 0..self.nodes.len() {
            self.nodes[at].run(|index| {
                let key = &mut self.keys[index];
                (!is_lost && key.responds(index)).then_some(key.voting)
            });
            self.deliver(at);
        }
    }

    fn deliver(&mut self, from: usize) {
        if self.is_split {
            self.nodes[from]
                .outbox
                .retain(|it| matches!(it, Message::Block(_)));
        } else {
            let messages = std::mem::take(&mut self.nodes[from].outbox);
            if let Some(other) = self.nodes.get_mut(1 - from) {
                messages.into_iter().for_each(|it| other.receive(it));
            }
        }
    }

    /// Compares what the next block pays to its delegator with that delegator's share by the validator's last bond.
    fn check_share(&mut self) {
        let engine = &self.nodes[0].engine;
        if self.keys.iter().any(|key| !key.is_bonded)
            && let Some(turn) = engine.reward_turn(START + self.slot)
        {
            let table = engine.stake_table().expect("an engine with stake");
            let outputs = turn.outputs(table, Amount::from_sat(COIN), &Script::default());
            let coins = self.keys[index_of(turn.proposer)].coins;
            let usual = COIN * i64::from(100 - COMMISSION_PERCENT) / 100 / (coins + 1);
            self.has_overpaid |= outputs.iter().any(|it| it.value.sat() > usual);
        }
    }

    /// Returns the engine's finality status, with each voter's online state replaced by its
    /// scripted behavior.
    pub(crate) fn real_voters(&self) -> Finality {
        self.real_state_of(None)
    }

    /// The same for sets that the engine has reported earlier.
    pub(crate) fn real_state_of(&self, sets: Option<&[VoterSet]>) -> Finality {
        let mut finality = self.node().engine.finality().expect("finality");
        if let Some(sets) = sets {
            finality.voters = sets.to_vec();
        }
        let next = finality.at.height.next();
        let source = finality.justified.map(|it| it.checkpoint.epoch.0);
        for voter in finality.voters.iter_mut().flat_map(|set| &mut set.voters) {
            let key = &self.keys[index_of(voter.delegate)];
            let votes = match source {
                Some(source) => key.voting.signs(source, u64::MAX),
                None => key.voting.declared(next) < next,
            };
            let is_reachable = !self.is_split || key.node == 0;
            voter.is_online = key.conduct != Conduct::Down && votes && is_reachable;
            voter.is_punctual = voter.is_online
                && (key.conduct == Conduct::Reliable || !self.founding.rules.has_jail());
        }
        finality
    }

    /// Returns the validators as the first node lists them.
    pub(crate) fn overview(&self) -> ValidatorOverview {
        let node = self.node();
        node.engine.validators(node.now).expect("stake")
    }

    /// Returns whether one node's final block is on the other's chain.
    pub(crate) fn agrees_on_finality(&self) -> bool {
        let mut nodes = Vec::from_iter(&self.nodes);
        nodes.sort_by_key(|node| node.final_height());
        let earlier = nodes[0].engine.finalized().expect("the bootstrap is final");
        nodes[nodes.len() - 1].follows(earlier.hash)
    }

    pub(crate) fn prune(&mut self) {
        let height = self.nodes.iter().map(Node::final_height).min();
        for node in &mut self.nodes {
            node.prune(height.unwrap_or_default());
        }
    }
}

impl Candidate {
    fn new(conduct: Conduct, coins: i64) -> Self {
        Self {
            conduct,
            voting: Voting::Always,
            is_bonded: true,
            has_failed: conduct != Conduct::Reliable,
            is_guilty: false,
            has_rest: false,
            coins,
            renewals: 0,
            node: 0,
            requests: 0,
        }
    }

    fn responds(&mut self, index: usize) -> bool {
        self.requests += 1;
        self.conduct != Conduct::Flaky || !(self.requests + index).is_multiple_of(3)
    }

    /// Returns a delegation of one coin to the key, and its registration while it is bonded.
    fn bonds(&self, index: usize) -> impl Iterator<Item = (OutPoint, StakeCoin)> + use<> {
        let key = &KEYS[index];
        let output = |vout, owner, coins: i64, anchor| {
            let coin = StakeCoin {
                program: StakeProgram {
                    kind: StakeKind::Bonded,
                    owner,
                    delegate: key.delegate,
                },
                amount: Amount::from_sat(coins * COIN),
                height: Height::GENESIS,
                anchor,
                candidate: None,
                commission_percent: COMMISSION_PERCENT,
            };
            (OutPoint::new(Txid::from_bytes(key.public.0), vout), coin)
        };
        let owner = OwnerHash(key.delegate.0);
        let registration = output(1 + self.renewals, owner, self.coins, Some(key.anchor));
        let mut delegation = output(0, OwnerHash([7; 20]), 1, None);
        if self.has_rest {
            delegation.0.vout = u32::MAX;
            delegation.1.amount = Amount::from_sat(REST_SAT);
        }
        let delegation = (!self.is_guilty).then_some(delegation);
        delegation
            .into_iter()
            .chain(self.is_bonded.then_some(registration))
    }
}

/// Builds the chain spec, with the default jail settings. The engines do not read its bootstrap
/// bond, but a spec needs one.
fn spec(founding: &Founding) -> ChainSpec {
    let Founding {
        rules,
        founded_seats,
        seats,
        ..
    } = *founding;
    let engine = rules.engine;
    let (settings, name) = match engine {
        "pos" => ("epoch_slots = 4\nmax_validators", ""),
        _ => ("jail_needs_quorum = true\nseats", "name = 'first'"),
    };
    let text = format!(
        "base = 'sealed'\nname = 'small-{seed}'\nengine = '{engine}'\n[{engine}]\n{settings} = {founded_seats}\nslot_s = 1\n\
         rules_version = {}\nunbonding_blocks = {UNBONDING_BLOCKS}\n[bootstrap]\ntime = {}\nblocks = 1\nkey = '{}'\n\
         [[bootstrap.bonds]]\nowner = '{delegate}'\ndelegate = '{delegate}'\nanchor = '{}'\namount_sat = {}\n{name}\n",
        rules.version,
        START - 1,
        KEYS[0].public,
        hex::encode(KEYS[0].anchor),
        50 * COIN,
        seed = founding.seed,
        delegate = KEYS[0].delegate,
    );
    let mut spec = synod_registry::parse_spec(&text).expect("a chain spec");
    let terms = Vec::from_iter(rules.terms.iter().map(ToString::to_string));
    spec = spec
        .amended(rules.terms_height, &terms)
        .expect("valid terms");
    if let Some(height) = rules.votes_height {
        spec = spec
            .amended(height, &["handover_needs_votes".to_owned()])
            .expect("a valid term");
    }
    if seats != founded_seats {
        spec = spec
            .amended(AMENDMENT_HEIGHT, &[format!("seats={seats}")])
            .expect("valid seats");
    }
    spec
}
