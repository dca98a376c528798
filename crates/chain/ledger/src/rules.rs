//! The parameters of a network's validation rules.

use synod_chainspec::{ChainSpec, REGTEST_TIMEWARP_INTERVAL, TermSchedule, Terms};
use synod_primitives::{Amount, Height, TxOut};
use synod_script::Flags;

use crate::check_header::MAX_FUTURE_BLOCK_TIME_S;
use crate::stake::StakeRules;

pub use synod_chainspec::Activations;

/// The consensus parameters of a network, as far as blocks and transactions are concerned.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rules {
    /// The block subsidy before the first halving.
    pub subsidy_initial: Amount,
    /// The number of blocks between halvings; at least 1.
    pub halving_interval: u32,
    /// New coins that each block from 1 to `allocation_height` creates in addition.
    pub allocation: Amount,
    /// The last block of the initial allocation.
    pub allocation_height: Height,
    /// The first balances: new coins that block 1 must pay.
    pub balances: Vec<TxOut>,
    /// Blocks on top of a coinbase before its outputs can be spent.
    pub coinbase_maturity: u32,
    /// From which height each deployment is in force.
    pub activations: Activations,
    /// The difficulty period in blocks for BIP94's timewarp rule; `None` if the rule is inactive.
    pub bip94_interval: Option<u32>,
    /// The chain id that block 1's coinbase has to carry; `None` under regtest.
    pub chain_id_output: Option<[u8; 32]>,
    /// How far a block's time may be ahead of the clock, in seconds, unless its terms allow less.
    pub max_future_block_time_s: u64,
    /// Whether a block's time may equal the median time past. The median still never decreases, so an expired
    /// time lock stays expired.
    pub allow_time_at_median: bool,
    /// The rules of stake, where the engine lives on it.
    pub stake: Option<StakeRules>,
    /// The rules that depend on the height.
    pub terms: TermSchedule,
}

/// How many slots a sealed block's time may be ahead of the clock.
const MAX_SLOTS_AHEAD: u64 = 2;

/// After this many halvings the subsidy is zero (BIP42).
const MAX_HALVINGS: u32 = 64;

impl Rules {
    /// Returns the rules of Bitcoin Core 28's regtest.
    #[must_use]
    pub fn regtest() -> Self {
        Self {
            subsidy_initial: Amount::from_sat(50 * Amount::COIN.sat()),
            halving_interval: 150,
            allocation: Amount::ZERO,
            allocation_height: Height(0),
            balances: Vec::new(),
            coinbase_maturity: 100,
            activations: Activations {
                bip34: Height(1),
                dersig: Height(1),
                cltv: Height(1),
                csv: Height(1),
                segwit: Height(0),
            },
            bip94_interval: Some(REGTEST_TIMEWARP_INTERVAL),
            chain_id_output: None,
            max_future_block_time_s: MAX_FUTURE_BLOCK_TIME_S,
            allow_time_at_median: false,
            stake: None,
            terms: Terms::default().into(),
        }
    }

    /// Returns the subsidy of the block at `height`, including any initial allocation (Core: `GetBlockSubsidy`).
    #[must_use]
    pub fn subsidy(&self, height: Height) -> Amount {
        let halvings = height.0.checked_div(self.halving_interval);
        let mut sat = match halvings {
            Some(halvings) if halvings < MAX_HALVINGS => self.subsidy_initial.sat() >> halvings,
            _ => 0,
        };
        if (1..=self.allocation_height.0).contains(&height.0) {
            sat = sat.saturating_add(self.allocation.sat());
        }
        Amount::from_sat(sat.saturating_add(self.balances_sat(height)))
    }

    /// Returns the first balances that the coinbase at `height` must pay, in consecutive outputs.
    #[must_use]
    pub fn balances_at(&self, height: Height) -> &[TxOut] {
        if height == Height(1) {
            &self.balances
        } else {
            &[]
        }
    }

    fn balances_sat(&self, height: Height) -> i64 {
        self.balances_at(height)
            .iter()
            .map(|it| it.value.sat())
            .fold(0, i64::saturating_add)
    }

    /// Returns the total subsidy of blocks 1 to `height`.
    #[must_use]
    pub fn issued(&self, height: Height) -> Amount {
        let interval = u64::from(self.halving_interval.max(1));
        let allocating = i64::from(height.min(self.allocation_height).0);
        let mut issued = self.allocation.sat().saturating_mul(allocating);
        issued = issued.saturating_add(self.balances_sat(height.min(Height(1))));
        let height = u64::from(height.0);
        for halvings in 0..MAX_HALVINGS {
            let first = (u64::from(halvings) * interval).max(1);
            let end = u64::from(halvings + 1) * interval;
            let blocks = end.min(height.saturating_add(1)).saturating_sub(first);
            let subsidy = self.subsidy_initial.sat() >> halvings;
            let blocks = i64::try_from(blocks).unwrap_or(i64::MAX);
            issued = issued.saturating_add(blocks.saturating_mul(subsidy));
        }
        Amount::from_sat(issued.min(Amount::MAX_MONEY.sat()))
    }

    /// Returns how many seconds the block at `height` may be ahead of the clock.
    #[must_use]
    pub fn max_future_s(&self, height: Height) -> u64 {
        let of_terms = self.terms.at(height).max_future_s();
        of_terms
            .map_or(u64::MAX, u64::from)
            .min(self.max_future_block_time_s)
    }

    /// Returns the flags that a block's scripts are verified with (Core:
    /// `GetBlockScriptFlags`).
    ///
    /// Consensus: P2SH (BIP16), WITNESS (BIP141) and TAPROOT (BIP341) apply to every block. The `segwit`
    /// height activates only the witness commitment and NULLDUMMY (BIP147).
    #[must_use]
    pub fn script_flags(&self, height: Height) -> Flags {
        let mut flags = Flags::P2SH | Flags::WITNESS | Flags::TAPROOT;
        let deployments = [
            (self.activations.dersig, Flags::DERSIG),
            (self.activations.cltv, Flags::CHECKLOCKTIMEVERIFY),
            (self.activations.csv, Flags::CHECKSEQUENCEVERIFY),
            (self.activations.segwit, Flags::NULLDUMMY),
        ];
        for (activation, flag) in deployments {
            if height >= activation {
                flags = flags | flag;
            }
        }
        flags
    }

    /// Returns whether BIP34 guarantees unique txids, so that the BIP30 check can be skipped.
    ///
    /// Consensus: if every coinbase after the genesis block starts with its height, in a prefix-free
    /// encoding, all coinbases differ. Any other duplicate would have to spend an earlier duplicate, so by
    /// induction there is none. Core runs the check at every regtest height, but it cannot fail there.
    #[must_use]
    pub fn has_unique_transactions(&self) -> bool {
        self.activations.bip34 <= Height(1)
    }
}

impl From<&ChainSpec> for Rules {
    fn from(spec: &ChainSpec) -> Self {
        let consensus = &spec.consensus;
        // A sealed block is held back until its slot, two slots at the most.
        let slots_ahead = |slot_s| MAX_SLOTS_AHEAD * u64::from(slot_s);
        let max_future = consensus.engine.slot_s().map(slots_ahead);
        let amount = |sat: u64| {
            Amount::from_sat(
                i64::try_from(sat)
                    .unwrap_or(i64::MAX)
                    .min(Amount::MAX_MONEY.sat()),
            )
        };
        Self {
            subsidy_initial: amount(consensus.subsidy.initial_sat),
            allocation: amount(consensus.subsidy.bootstrap_sat.unwrap_or(0)),
            allocation_height: spec.bootstrap_height(),
            balances: consensus
                .balances
                .iter()
                .map(|it| it.output().clone())
                .collect(),
            halving_interval: consensus.subsidy.halving_interval,
            coinbase_maturity: consensus.coinbase_maturity,
            activations: consensus.activations,
            bip94_interval: consensus.engine.settings().timewarp_interval(),
            chain_id_output: spec.chain_id_output().map(|id| id.0),
            max_future_block_time_s: max_future.unwrap_or(MAX_FUTURE_BLOCK_TIME_S),
            allow_time_at_median: consensus.engine.settings().allow_time_at_median(),
            stake: StakeRules::of_spec(spec),
            terms: spec.terms(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn issued_coins_are_the_sum_of_the_subsidies() {
        let rules = Rules::regtest();
        let mut sum = 0;
        for height in 0..=1000 {
            if height > 0 {
                sum += rules.subsidy(Height(height)).sat();
            }
            assert_eq!(rules.issued(Height(height)).sat(), sum, "{height}");
        }
        assert!(rules.issued(Height(u32::MAX)) <= Amount::MAX_MONEY);
    }

    #[test]
    fn first_balances_count_towards_the_supply_and_the_chain_id() {
        let spec = |head: &str, sat: i64| {
            let address = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
            synod_registry::parse_spec(&format!(
                "{head}\n[[balances]]\naddress = {address:?}\namount_sat = {sat}"
            ))
        };
        let sealed = "base = 'sealed'";
        let seven = spec(sealed, 7).expect("a spec");
        assert_eq!(
            synod_registry::parse_spec(&seven.format()).as_ref(),
            Ok(&seven)
        );
        assert_ne!(
            seven.chain_id(),
            spec(sealed, 8).expect("a spec").chain_id()
        );
        let named = spec("base = 'sealed'\nticker = 'GOLD'", 7).expect("a spec");
        assert_eq!(seven.chain_id(), named.chain_id());
        let issued = [0, 1, 2].map(|height| Rules::from(&seven).issued(Height(height)).sat());
        assert_eq!(issued, [0, 5_000_000_007, 10_000_000_007]);
        let most = (21_000_000 - 15_000) * 100_000_000;
        assert!(spec(sealed, most).is_ok() && spec(sealed, most + 1).is_err());
        assert!(spec(sealed, -1).is_err() && spec("base = 'regtest'", 7).is_err());
    }

    #[test]
    fn only_bootstrap_blocks_create_the_allocation() {
        let spec = |sat: u64| {
            synod_registry::parse_spec(&format!(
                "base = \"sealed\"\n[subsidy]\nbootstrap_sat = {sat}"
            ))
        };
        let (seven, eight) = (spec(7).expect("a spec"), spec(8).expect("a spec"));
        assert_ne!(seven.chain_id(), eight.chain_id());
        let rules = Rules::from(&seven);
        let extra =
            [0, 1, 143, 144].map(|height| rules.subsidy(Height(height)).sat() - 5_000_000_000);
        assert_eq!(extra, [0, 7, 7, 0]);
        assert_eq!(
            rules.issued(Height(144)).sat(),
            144 * 5_000_000_000 + 143 * 7
        );
        // The halving subsidies of this preset are bounded by 15,000 coins.
        let most = (21_000_000 - 15_000) * 100_000_000 / 143;
        assert!(spec(most).is_ok() && spec(most + 1).is_err());
    }

    #[test]
    fn regtest_rules_match_the_regtest_preset() {
        let preset = synod_registry::preset("regtest").expect("a preset");
        assert_eq!(Rules::from(&preset), Rules::regtest());
    }

    #[test]
    fn c23_the_subsidy_halves_every_150_blocks_and_ends() {
        let rules = Rules::regtest();
        let at = |height| rules.subsidy(Height(height)).sat();
        assert_eq!((at(0), at(149)), (5_000_000_000, 5_000_000_000));
        assert_eq!((at(150), at(151)), (2_500_000_000, 2_500_000_000));
        assert_eq!((at(150 * 32 + 149), at(150 * 33)), (1, 0));
        assert_eq!((at(150 * 63), at(150 * 64), at(u32::MAX)), (0, 0, 0));
    }

    #[test]
    fn the_subsidy_stays_zero_after_64_halvings() {
        let rules = Rules {
            subsidy_initial: Amount::from_sat(i64::MAX),
            halving_interval: 1,
            ..Rules::regtest()
        };
        assert_eq!(rules.subsidy(Height(62)).sat(), 1);
        assert_eq!(rules.subsidy(Height(63)).sat(), 0);
        assert_eq!(rules.subsidy(Height(64)).sat(), 0);
        assert_eq!(rules.subsidy(Height(65)).sat(), 0);
    }

    #[test]
    fn script_flags_switch_on_at_their_heights() {
        let mut rules = Rules::regtest();
        assert_eq!(rules.script_flags(Height(1)), Flags::MANDATORY);
        rules.activations.dersig = Height(5);
        rules.activations.cltv = Height(6);
        rules.activations.csv = Height(7);
        rules.activations.segwit = Height(8);
        let always = Flags::P2SH | Flags::WITNESS | Flags::TAPROOT;
        assert_eq!(rules.script_flags(Height(4)), always);
        assert_eq!(rules.script_flags(Height(5)), always | Flags::DERSIG);
        let seventh =
            always | Flags::DERSIG | Flags::CHECKLOCKTIMEVERIFY | Flags::CHECKSEQUENCEVERIFY;
        assert_eq!(rules.script_flags(Height(7)), seventh);
        assert_eq!(rules.script_flags(Height(8)), Flags::MANDATORY);
    }
}
