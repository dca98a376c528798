//! A network with stake and without faults, for measuring rewards and the cost of a block over time.
//!
//! One node seals for four validators. The first of them has a commission and three delegators.

use std::sync::Arc;

use synod_chainspec::EngineKind;
use synod_primitives::{Amount, Transaction, TxOut};
use synod_seal::{OwnerHash, StakeKind, StakeProgram, find_seal};
use synod_testkit::member_key;

use crate::base_chain::{BaseChain, SMALL_BOND_SAT, unlocked};
use crate::rules::Rules;
use crate::{Network, Setup};

/// The commission of the first validator.
pub(crate) const COMMISSION_PERCENT: u8 = 10;
/// Each delegator's stake in multiples of the validator's bond; the number also serves as its owner.
const DELEGATIONS: [u8; 3] = [1, 2, 4];
/// The slots before the measurement, after which all delegations earn.
const WARM_UP_SLOTS: u64 = 16;

/// A running network.
pub struct StakingRun {
    pub(crate) network: Network,
}

/// A delegator's share of its validator's stake and rewards.
#[derive(Debug)]
pub struct DelegatorShare {
    /// Of the stake.
    pub stake_percent: f64,
    /// Of the rewards.
    pub rewards_percent: f64,
}

impl StakingRun {
    /// Starts the network, and runs it until the delegations earn.
    ///
    /// # Panics
    /// The engine has no stake.
    #[must_use]
    pub fn start(engine: &'static EngineKind) -> Self {
        let mut spec = BaseChain::for_stake_changes(engine, 4, 0, Rules::Current, None).spec;
        spec.consensus.subsidy.halving_interval = 210_000;
        spec.consensus
            .bootstrap_seal
            .as_mut()
            .expect("an engine with stake")
            .bonds[0]
            .commission_percent = COMMISSION_PERCENT;
        let base = Arc::new(BaseChain::build(spec, DELEGATIONS.len() as u32, None));
        let setup = Setup {
            keys: vec![vec![1, 2, 3, 4]],
            can_lose_power: false,
            ..Setup::new(1, 1)
        };
        let mut network = Network::new(&base, setup);
        for (coin, multiple) in (0..).zip(DELEGATIONS) {
            let funding = base.payment(coin).expect("a coin for each delegator");
            assert!(network.send_transaction(0, &delegation(&funding, multiple)));
        }
        network.run_to_slot(WARM_UP_SLOTS);
        Self { network }
    }

    /// Runs some more slots; returns the number of their blocks.
    pub fn advance(&mut self, slots: u64) -> u32 {
        let before = self.network.height(0);
        self.network.run_to_slot(self.network.slot() + slots);
        self.network.height(0) - before
    }

    /// Adds up what the coinbases of the first validator have paid to each delegator.
    #[must_use]
    pub fn shares(&self) -> [DelegatorShare; 3] {
        let key = member_key(1);
        let outputs: Vec<&TxOut> = self
            .network
            .blocks(0)
            .into_iter()
            .map(|block| &block.transactions()[0])
            .filter(|coinbase| {
                find_seal(coinbase).is_ok_and(|seal| seal.key == key && seal.slot.0 > WARM_UP_SLOTS)
            })
            .flat_map(Transaction::outputs)
            .collect();
        let total_sat: i64 = outputs.iter().map(|output| output.value.sat()).sum();
        let parts = 1 + DELEGATIONS.iter().sum::<u8>();
        DELEGATIONS.map(|multiple| {
            let script = StakeProgram::reward(OwnerHash([multiple; 20])).script();
            let own = outputs
                .iter()
                .filter(|output| output.script_pubkey == script);
            let sat: i64 = own.map(|output| output.value.sat()).sum();
            DelegatorShare {
                stake_percent: 100.0 * f64::from(multiple) / f64::from(parts),
                rewards_percent: 100.0 * sat as f64 / total_sat as f64,
            }
        })
    }
}

fn delegation(funding: &Transaction, multiple: u8) -> Transaction {
    let program = StakeProgram {
        kind: StakeKind::Bonded,
        owner: OwnerHash([multiple; 20]),
        delegate: member_key(1).delegate_hash(),
    };
    let sat = SMALL_BOND_SAT.cast_signed() * i64::from(multiple);
    let stake = TxOut {
        value: Amount::from_sat(sat),
        script_pubkey: program.script(),
    };
    let change = unlocked(Amount::from_sat(funding.outputs()[0].value.sat() - sat));
    Transaction::new(2, funding.inputs().to_vec(), vec![stake, change], 0)
}
