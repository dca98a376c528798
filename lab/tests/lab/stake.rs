//! Stake changes during faults, under each version of the stake rules.

use synod_engine::ValidatorStatus;
use synod_lab::{Case, Network, StakingRun, Step, search};

const SECOND: u64 = 1_000_000;
/// Node 0 gains more than two thirds of the stake and of the seats.
const TAKEOVER: &str = "21s bond 0 800%; 21s bond 0 800%; 21s bond 0 800%";

fn start(run: &str) -> Network {
    run.parse::<Case>().expect("a run").start()
}

fn violation(run: &str) -> Option<&'static str> {
    start(run)
        .finish()
        .broken
        .first()
        .map(|(_, violation)| violation.name())
}

#[test]
fn bonding_on_a_cut_off_node_forks_only_under_rules_version_1() {
    for engine in ["pos", "dpos"] {
        let plan = format!("20s split 0/others; {TAKEOVER}; 200s heal; 201s pay all");
        assert_eq!(
            violation(&format!("{engine} rules=1: {plan}")),
            Some("two-final-blocks"),
            "{engine}"
        );
        assert_eq!(
            violation(&format!("{engine} rules=2: {plan}")),
            None,
            "{engine}"
        );
    }
}

#[test]
fn a_node_leaves_its_longer_branch_after_a_long_partition() {
    // More epochs pass than the pool keeps votes for.
    for engine in ["pos", "dpos"] {
        let run =
            format!("{engine} rules=2: 20s split 0/others; {TAKEOVER}; 700s heal; 701s pay all");
        assert_eq!(violation(&run), None, "{engine}");
    }
}

#[test]
fn a_partition_between_old_and_new_validators_never_forks_a_handover() {
    for engine in ["pos", "dpos"] {
        for at in (24..110).step_by(6) {
            let run = format!(
                "{engine} rules=2: {TAKEOVER}; {at}s split 0/others; 170s heal; 171s pay all"
            );
            assert_eq!(violation(&run), None, "{run}");
        }
    }
}

#[test]
fn new_validators_finalize_alone_after_a_handover_with_restarts() {
    for engine in ["pos", "dpos"] {
        let mut network = start(&format!(
            "{engine} rules=2: {TAKEOVER}; 200s kill 1,2,3; 201s pay 0"
        ));
        for turn in 0..16 {
            network.run_until((25 + 6 * u64::from(turn)) * SECOND);
            network.close(turn % 4);
            network.apply(&Step::Start(vec![turn % 4]));
        }
        assert_eq!(network.finish().broken, [], "{engine}");
    }
}

#[test]
fn finality_continues_after_a_restarted_quorum_votes_for_its_stale_tip() {
    let run = "pos rules=2 seed=169 profile=wan: 66737ms heal; 74947ms delegate 3 638%; 164992ms kill 3; \
               249859ms clock all 0s; 249859ms start 3; 249859ms heal; 250859ms pay 1,2,3";
    assert_eq!(violation(run), None);
}

#[test]
fn finality_continues_after_a_restart_at_the_checkpoint_of_two_epochs() {
    let run = "pos rules=2 seed=616 profile=wan: 3024ms retire 1; 6987ms lose-duties 0; 15787ms bond 2 115%; \
               49707ms kill 1; 51s start 1; 217792ms heal; 218792ms pay all";
    assert_eq!(violation(run), None);
}

#[test]
fn fork_choice_ends_when_a_branch_refutes_its_presumed_checkpoint() {
    let run = "pos rules=2 seed=428 profile=wan".parse().expect("a run");
    let found = search(&run, None, 1, drop);
    assert!(found.is_none(), "{found:?}");
}

#[test]
fn a_delegate_that_a_handover_needs_returns_after_the_trust_period() {
    let run = "dpos rules=2 seed=588 profile=wan: 13480ms split 1,2/0,3; 16855ms kill 0; 24510ms heal; \
               127954ms split 2/others; 177504ms unbond 2; 300s kill 1; 300s clock all 0s; 300s start 0,2,3; \
               300s heal; 301s pay 0,2,3; 360s pay 0,2,3";
    assert_eq!(violation(run), None);
}

#[test]
fn a_node_counts_the_votes_of_a_validator_that_only_a_side_branch_has() {
    let run = "pos rules=2 seed=650 profile=wan: 8570ms retire 2; 24241ms split 0/others; 24936ms bond 0 622%; \
               25743ms bond 0 256%; 117371ms bond 3 720%; 173280ms unbond 3; 240468ms clock all 0s; \
               240468ms start 0,1,3; 240468ms heal; 241468ms pay 0,1,3";
    assert_eq!(violation(run), None);
}

#[test]
fn an_outgoing_validator_resends_its_deciding_vote_after_a_partition() {
    let run = "pos rules=2 seed=688 profile=wan: 12610ms retire 3; 22497ms retire 0; 33046ms split 0/others; \
               176940ms heal; 177940ms pay all";
    assert_eq!(violation(run), None);
}

#[test]
fn a_deciding_vote_that_arrives_many_epochs_late_reaches_a_block() {
    let run = "pos rules=2 seed=737 profile=wan: 5034ms withhold 3; 33842ms kill 0; 170531ms heal; 201415ms kill 1; \
               277554ms clock all 0s; 277554ms start 0,1,2; 277554ms heal; 278554ms pay 0,1,2";
    assert_eq!(violation(run), None);
}

#[test]
fn a_block_of_the_epoch_before_the_final_one_stays_valid() {
    let run = "pos rules=2 liars=1 seed=2935 profile=wan: 0s slow 0,1,2,3,4 2039ms; 9164ms clock 2 -20441682ms; \
               17081ms clock 4 -1452129ms; 17906ms pay 0; 21064ms clock 2 0s; 26748ms clock 4 0s; \
               29629ms cut 0,1,2,3,4/4; 300s clock all 0s; 300s start all; 300s heal; 301s pay 0,1,2,3,4";
    assert_eq!(violation(run), None);
}

#[test]
fn an_unbonded_vote_is_burned_only_under_rules_version_1() {
    let plan = "1s delegate 3 10%; 2s equivocate 3; 20s unbond 3; 40s report 0";
    assert_eq!(
        violation(&format!("dpos rules=1: {plan}")),
        Some("innocent-slashed")
    );
    assert_eq!(violation(&format!("dpos rules=2: {plan}")), None);
}

#[test]
fn stake_that_came_after_an_offense_is_slashed_only_without_the_amendment() {
    for (engine, arrival) in [
        ("pos", "60s delegate 3 20%; 70s unbond 3"),
        ("dpos", "60s rebond 3"),
    ] {
        let plan = format!("2s equivocate 3; 50s heal; {arrival}; 90s report 0");
        assert_eq!(
            violation(&format!("{engine} rules=2: {plan}")),
            Some("innocent-slashed"),
            "{engine}"
        );
        assert_eq!(
            violation(&format!("{engine} rules=3: {plan}")),
            None,
            "{engine}"
        );
    }
}

#[test]
fn renewed_split_and_redelegated_stake_is_slashed_for_its_former_key() {
    let mut network = start(
        "pos rules=3: 1s delegate 3 40%; 30s equivocate 3; 80s heal; 81s unbond-half 3; 82s renew 3; 90s redelegate 3; \
         110s report 0; 112s pay 0",
    );
    let stakes = |network: &Network| -> Vec<u128> {
        let engine = network.node(0).expect("running").chain().engine();
        let overview = engine.validators(network.time()).expect("stake");
        overview
            .validators
            .iter()
            .map(|validator| validator.amount_sat)
            .collect()
    };
    network.run_until(109 * SECOND);
    assert_eq!(stakes(&network), [14_400, 12_000, 12_000, 12_000]);
    assert_eq!(network.finish().broken, []);
    assert_eq!(stakes(&network), [12_000, 12_000, 12_000, 0]);
}

#[test]
fn evidence_slashes_the_earlier_stake_only_and_finality_continues_without_it() {
    let mut network = start(
        "pos rules=2: 1s delegate 3 800%; 60s equivocate 3; 80s heal; 81s delegate 3 20%; 110s kill 3; \
         111s report 0; 112s pay 0",
    );
    assert_eq!(network.finish().broken, []);
    let engine = network.node(0).expect("running").chain().engine();
    let mut validators = engine.validators(network.time()).expect("stake").validators;
    validators.retain(|validator| validator.state == ValidatorStatus::Slashed);
    // A fifth of an initial bond of 12,000 satoshis.
    assert_eq!(validators[0].amount_sat, 2_400);
}

#[test]
fn random_faults_with_stake_changes_violate_no_invariant() {
    search_both_engines("rules=3");
}

#[test]
fn random_faults_under_the_rules_of_a_new_network_violate_no_invariant() {
    search_both_engines("rules=current");
}

#[test]
fn random_faults_around_an_amendment_violate_no_invariant() {
    search_both_engines("rules=3 amend=1");
}

fn search_both_engines(options: &str) {
    let runs = synod_harness::sweep_size("SYNOD_SEARCH_RUNS", 10);
    let found = ["pos", "dpos"].map(|engine| {
        let mut first: Case = format!("{engine} {options} profile=wan")
            .parse()
            .expect("a run");
        first.seed = synod_harness::sweep_seed(first.seed);
        search(&first, None, runs, drop).map(|found| format!("{}: {}", found.violation, found.case))
    });
    assert_eq!(found, [None, None]);
}

#[test]
fn a_successor_takes_over_after_everybody_has_unbonded() {
    let plan = "20s retire all; 100s bond 2 100%; 160s pay all";
    assert_eq!(violation(&format!("pos rules=1: {plan}")), Some("stuck"));
    for engine in ["pos", "dpos"] {
        assert_eq!(
            violation(&format!("{engine} rules=2: {plan}")),
            None,
            "{engine}"
        );
    }
}

#[test]
fn delegators_earn_their_share_of_the_stake_less_the_commission() {
    for engine in synod_registry::staked() {
        let mut run = StakingRun::start(engine);
        assert_eq!(run.advance(60), 60);
        // They have 1, 2 and 4 of 8 parts, and the commission is a tenth.
        for (share, expected) in run.shares().iter().zip([11.25, 22.5, 45.0]) {
            assert!((share.rewards_percent - expected).abs() < 1e-4, "{share:?}");
        }
    }
}

#[test]
fn a_remainder_below_the_minimum_is_not_liable() {
    let run = "pos rules=3 seed=187: 0s delegate 0 20%; 11963ms unbond-half 0; 29558ms equivocate 0; \
         36121ms unbond-half 0; 77022ms report 1; 131709ms pay 1,2,3";
    assert_eq!(violation(run), None);
}

#[test]
fn renewals_during_a_long_time_in_jail_do_not_conflict_with_payments() {
    let run = "dpos rules=3 seed=774: 27562ms split 3/others; 126563ms split 1/others; 295524ms heal; \
         296524ms pay 1,2,3; 355524ms pay 1,2,3";
    assert_eq!(violation(run), None);
}

#[test]
fn a_node_leaves_a_longer_branch_for_one_that_regained_its_quorum_by_a_slashing() {
    let run = "pos rules=3 seed=7556: 0s delegate 1 20%; 10288ms redelegate 1; 19813ms equivocate 1; 71369ms kill 1; \
         75282ms split 3/others; 75472ms delegate 3 79%; 77404ms bond 3 537%; 79194ms bond 3 123%; 150435ms report 0; \
         246868ms heal; 247868ms pay 0,2,3";
    assert_eq!(violation(run), None);
}
