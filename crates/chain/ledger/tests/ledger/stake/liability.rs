//! Only stake that backed an offense is slashed.

use synod_ledger::{
    MedianTimes, Offense, StakeError, StakeRules, StakeTag, check_liability, median_time_past,
};
use synod_primitives::Height;
use synod_seal::{Epoch, Evidence, StakeKind, Statement};

use crate::stake::kit::{BOND, Delegate, Owner, Spend, coin, program, rules, stake};

/// A chain with a block in every second slot.
struct HalfEmpty<'a>(&'a StakeRules);

impl MedianTimes for HalfEmpty<'_> {
    fn median_time_past(&self, height: Height) -> u32 {
        let blocks = 0..=height.0 - self.0.bootstrap_height.0;
        let mut times = vec![0; 10];
        times.extend(blocks.map(|block| self.0.start_time + 2 * block * self.0.slot_s));
        median_time_past(&times)
    }
}

/// Slashes an output for a double vote in epoch 2. Heights count from the end of the bootstrap.
fn slash(engine: &str, kind: StakeKind, created: u32, height: u32) -> Result<bool, StakeError> {
    let (rules, delegate) = (rules(engine), Delegate::new(2));
    let (outpoint, mut coin) = coin(1, &stake(program(kind, &Owner::new(1), &delegate), BOND));
    coin.height = Height(rules.bootstrap_height.0 + created);
    let spend = Spend {
        coins: vec![(outpoint, coin)],
        outputs: Vec::new(),
    };
    let report = spend.slashing(&delegate.double_vote(&rules.chain_id));
    let height = Height(rules.bootstrap_height.0 + height);
    check_liability(&report, &spend.coins(), height, &HalfEmpty(&rules), &rules)
}

#[test]
fn stake_is_liable_up_to_the_block_that_weighted_the_vote() {
    // The weights of epoch 2 are taken in slot 16, at block 8.
    assert_eq!(slash("pos", StakeKind::Bonded, 8, 14), Ok(true));
    assert_eq!(
        slash("pos", StakeKind::Bonded, 8, 13),
        Err(StakeError::NotLiable)
    );
    assert_eq!(
        slash("pos", StakeKind::Bonded, 9, 999),
        Err(StakeError::NotLiable)
    );
}

#[test]
fn unbonding_or_renewal_within_the_unbonding_period_stays_liable() {
    // A round of dpos has 7 slots.
    for (engine, kind, last) in [
        ("pos", StakeKind::Unbonding, 8),
        ("dpos", StakeKind::Bonded, 3),
    ] {
        assert_eq!(slash(engine, kind, last + 256, 999), Ok(true));
        assert_eq!(
            slash(engine, kind, last + 257, 999),
            Err(StakeError::NotLiable)
        );
    }
}

#[test]
fn a_vote_becomes_slashable_unbonding_stake_only_under_rules_version_1() {
    let owner = Owner::new(1);
    let vote = program(StakeKind::Bonded, &owner, &Delegate::new(2));
    let spend = Spend {
        coins: vec![coin(0, &stake(vote, BOND))],
        outputs: vec![stake(vote.unbonding(), BOND)],
    };
    let (unbond, mut rules) = (spend.signed(&owner, StakeTag::Unbond), rules("dpos"));
    assert_eq!(spend.check(&unbond, 100, &rules), Ok(Vec::new()));
    rules.terms = synod_chainspec::Terms {
        limits_liability: true,
        ..*rules.terms.founding()
    }
    .into();
    assert_eq!(spend.check(&unbond, 100, &rules), Err(StakeError::Tag));
}

#[test]
fn a_past_offense_supersedes_one_a_quarter_of_the_unbonding_period_older() {
    let rules = rules("pos");
    let times = HalfEmpty(&rules);
    let offense = |epoch| {
        let mut vote = Delegate::new(2).vote(&rules.chain_id, 1);
        vote.link.target.epoch = Epoch(epoch);
        let [first, second] = [vote; 2].map(|vote| Statement::Vote(Box::new(vote)));
        Offense::new(&Evidence { first, second }, Height(999), &times, &rules)
    };
    // The unbonding period is 16 epochs.
    assert!(offense(6).is_much_later_than(&offense(2), u64::MAX));
    assert!(!offense(5).is_much_later_than(&offense(2), u64::MAX));
    assert!(!offense(6).is_much_later_than(&offense(2), rules.start_time.into()));
}
