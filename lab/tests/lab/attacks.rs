//! The outcomes of attacks, compared with published results.

use std::sync::Arc;

use synod_chainspec::EngineKind;
use synod_lab::{
    BaseChain, delay_leaders, double_spend, equivocate, long_range, mine_selfishly, partition,
    published,
};

fn engine(name: &str) -> &'static EngineKind {
    synod_registry::find(name).expect("an engine")
}

fn miners(coins: u32) -> Arc<BaseChain> {
    Arc::new(BaseChain::new(engine("pow"), 1, coins))
}

/// Returns whether an observed share is within three standard errors of the published probability.
fn agrees(share: f64, tries: f64, odds: f64) -> bool {
    let error = (odds * (1.0 - odds) / tries).sqrt();
    println!("{share:.4} measured, {odds:.4} published, {error:.4} standard error");
    (share - odds).abs() <= 3.0 * error
}

#[test]
fn double_spends_succeed_at_rosenfelds_rate() {
    for (power, confirmations) in [(0.3, 2), (0.2, 1)] {
        let result = double_spend(&miners(150), (power, confirmations), 1);
        let share = f64::from(result.succeeded) / f64::from(result.attempts);
        let odds = published::rosenfeld_double_spend(power, confirmations);
        assert!(agrees(share, result.attempts.into(), odds), "{result:?}");
    }
}

#[test]
fn a_selfish_miner_earns_what_eyal_and_sirer_say() {
    let result = mine_selfishly(&miners(0), (0.4, 0.0), 2_000, 1);
    let share = result.own as f64 / result.blocks as f64;
    // Its blocks are correlated, so the effective sample size is about a third.
    let tries = result.blocks as f64 / 3.0;
    assert!(
        agrees(share, tries, published::selfish_revenue(0.4, 0.0).unwrap()),
        "{result:?}"
    );
    assert!(share > 0.4, "it pays");
}

#[test]
fn a_partition_reverts_settled_payments_only_under_pow() {
    for kind in ["pow", "dpos", "raft"].map(engine) {
        let result = partition(kind, 4, 2, 1);
        println!("{}: {result:?}", kind.name);
        assert!(result.agrees, "{}", kind.name);
        assert_eq!(
            result.undone > 0,
            !kind.is_sealed(),
            "only pow takes settled payments back"
        );
        assert_eq!(
            result.reverted == [0, 0],
            kind.has_members,
            "known members wait"
        );
    }
}

#[test]
fn one_byzantine_member_forks_raft_and_three_of_seven_fork_bft() {
    assert!(equivocate(engine("raft"), 7, 1, 1).contradiction.is_some());
    let two = equivocate(engine("bft"), 7, 2, 1);
    assert_eq!((two.contradiction, two.accused, two.accusers), (None, 2, 5));
    assert!(equivocate(engine("bft"), 7, 3, 1).contradiction.is_some());
    let stake = equivocate(engine("pos"), 7, 1, 1);
    assert!(
        stake.contradiction.is_none() && stake.accusers > 0,
        "{stake:?}"
    );
}

#[test]
fn a_long_range_attack_fools_only_a_node_without_an_honest_checkpoint() {
    for name in ["pos", "dpos"] {
        let result = long_range(engine(name), 4, 1);
        println!("{name}: {result:?}");
        assert!(result.forged > result.blocks);
        // Four bonds of 50 BTC, less two fees each.
        assert_eq!(
            (result.withdrawn_sat, result.slashable_sat),
            (4 * (5_000_000_000 - 2_000), 0)
        );
        assert!(
            result.new_node_needs_trust && result.checkpoint_protects,
            "{result:?}"
        );
        assert!(
            !result.fooled_old_node && result.fooled_new_node,
            "{result:?}"
        );
    }
}

#[test]
fn a_double_spend_race_terminates_with_half_or_nearly_all_of_the_hash_power() {
    // A fair random walk is still below its start after 1,000 steps once in 40.
    let even = double_spend(&miners(60), (0.5, 6), 1);
    assert_eq!(even.succeeded + even.abandoned, 60, "{even:?}");
    assert_eq!(double_spend(&miners(2), (1.0 - 1e-12, 6), 1).succeeded, 2);
}

#[test]
fn paxos_decides_nothing_while_its_leaders_are_delayed() {
    let result = delay_leaders(engine("paxos"), 5, 30, 1);
    assert_eq!((result.decided, result.contradiction), (0, None));
    // With leaders that are muted for good, three of five would leave no quorum to elect another.
    assert!(
        result.term > 5 && result.recovered_ms.is_some(),
        "{result:?}"
    );
}
