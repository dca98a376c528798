//! Enumerates small `pos` and `dpos` networks on the real engines. testing/consensus.md states the bounds.

mod cases;
mod display;
mod handovers;
mod keys;
mod network;
mod node;
mod run;
mod search;
mod slashing;
mod withheld;

use synod_engine_dpos::DelegatedStake;
use synod_engine_pos::ProofOfStake;
use synod_harness::{sweep_seed, sweep_size};
use synod_primitives::Height;

use crate::cases::{Event, Founding, Rules};
use crate::network::Network;
use crate::run::{End, Property, Run};
use crate::search::{Findings, search};
use crate::withheld::{Fault, Silent, SilentFindings, play};

const DPOS: Rules = Rules {
    engine: "dpos",
    version: 3,
    terms: &["orderly_turnover"],
    terms_height: Height(1),
    votes_height: None,
};
const VOTING_DPOS: Rules = Rules {
    terms: &["handover_needs_votes"],
    ..DPOS
};
const POS: Rules = Rules {
    engine: "pos",
    terms: &["orderly_turnover", "misses_use_age"],
    ..DPOS
};
/// The terms that 0.7.0 recommended, without accrued rewards.
const FORMER_DPOS: Rules = Rules {
    terms: &["jail_outliers_only"],
    ..DPOS
};
const FORMER_POS: Rules = Rules {
    terms: &["misses_use_age"],
    ..POS
};

const fn join(count: usize, start: bool, outrank: bool) -> Event {
    Event::Join {
        count,
        start,
        outrank,
    }
}

fn enumerate(rules: Rules, default_percent: u32) -> Findings {
    let percent = sweep_size("SYNOD_SMALL_PERCENT", default_percent);
    let findings = if rules.has_jail() {
        search(rules, DelegatedStake::of_spec, percent, sweep_seed(1))
    } else {
        search(rules, ProofOfStake::of_spec, percent, sweep_seed(1))
    };
    println!("{} with {:?}: {findings}", rules.engine, rules.terms);
    assert!(findings.partitions > 0 && findings.stops.contains_key(&End::Stopped));
    findings
}

#[test]
fn small_dpos_networks_have_all_properties() {
    assert!(enumerate(DPOS, 15).broken.is_empty());
}

#[test]
fn small_dpos_networks_whose_handovers_need_votes_have_all_properties() {
    assert!(enumerate(VOTING_DPOS, 5).broken.is_empty());
}

#[test]
fn small_pos_networks_have_all_properties() {
    assert!(enumerate(POS, 10).broken.is_empty());
}

#[test]
#[ignore = "shows what the term repairs; the sweep former-small-networks runs it"]
fn the_former_terms_are_safe_but_break_other_properties() {
    for rules in [FORMER_DPOS, FORMER_POS] {
        let broken = enumerate(rules, 10).broken;
        assert!(broken.contains_key(&Property::Rewards) && !broken.contains_key(&Property::Safety));
    }
}

fn enumerate_silent_keys(rules: Rules) -> SilentFindings {
    let (percent, seed) = (sweep_size("SYNOD_SMALL_PERCENT", 4), sweep_seed(1));
    let findings = if rules.has_jail() {
        withheld::search(rules, DelegatedStake::of_spec, percent, seed)
    } else {
        withheld::search(rules, ProofOfStake::of_spec, percent, seed)
    };
    println!("{} with {:?}, {findings}", rules.engine, rules.terms);
    assert!(findings.withholding.stops.contains_key(&End::Stopped));
    findings
}

#[test]
fn small_dpos_networks_with_restored_keys_have_all_properties() {
    assert_only_withholding_stalls(&enumerate_silent_keys(DPOS));
}

#[test]
fn small_dpos_networks_with_restored_keys_and_handovers_that_need_votes_have_all_properties() {
    assert_only_withholding_stalls(&enumerate_silent_keys(VOTING_DPOS));
}

fn assert_only_withholding_stalls(findings: &SilentFindings) {
    assert!(findings.restored.broken.is_empty());
    let mut by_purpose = findings.withholding.broken.keys();
    assert!(by_purpose.all(|it| *it == Property::Resumption));
}

#[test]
fn small_pos_networks_with_keys_that_do_not_vote_have_all_properties() {
    let findings = enumerate_silent_keys(POS);
    assert!(findings.restored.broken.is_empty() && findings.withholding.broken.is_empty());
}

#[test]
fn finality_resumes_beside_a_restored_key_but_not_beside_one_that_withholds_on_purpose() {
    let without_terms = Rules { terms: &[], ..DPOS };
    for rules in [DPOS, FORMER_DPOS, without_terms] {
        let (broken, empty_slots) =
            play(founded(rules, 4, 4), Silent::Restored(1), Fault::Pause(14));
        assert_eq!(broken, [], "{rules:?}");
        // It seals for the first 6 of the 14 rounds. In the round of the return, its slot may come first.
        assert!(
            (8..=9).contains(&empty_slots),
            "{empty_slots} under {rules:?}"
        );
    }
    let with_term = play(
        founded(VOTING_DPOS, 4, 4),
        Silent::Restored(1),
        Fault::Pause(14),
    );
    assert_eq!(with_term, (vec![], 0));
    for rules in [DPOS, VOTING_DPOS] {
        let (broken, _) = play(founded(rules, 4, 4), Silent::Withholds, Fault::Pause(14));
        assert_eq!(broken, [Property::Resumption]);
    }
}

#[test]
fn only_handovers_that_need_votes_keep_a_change_of_the_voters_from_stopping_finality() {
    for (founders, seats, silent, fault) in [
        (4, 4, Silent::Restored(1), Fault::Unbond),
        (4, 4, Silent::RestoredInTurn(2), Fault::Unbond),
        (2, 3, Silent::Restored(0), Fault::RestoredJoins),
        (4, 4, Silent::Restored(0), Fault::UnbondInOutage(2)),
    ] {
        let broken = |rules| play(founded(rules, founders, seats), silent, fault).0;
        assert!(
            broken(DPOS).contains(&Property::Resumption),
            "{silent:?}, {fault:?}"
        );
        assert_eq!(broken(VOTING_DPOS), [], "{silent:?}, {fault:?}");
    }
}

#[test]
fn only_handovers_that_need_votes_protect_a_voter_that_is_almost_jailed_when_finality_stops() {
    let is_broken = |rules| {
        let founding = Founding {
            rules,
            founders: 5,
            founded_seats: 5,
            seats: 9,
            seed: 1,
        };
        let mut run = Run::new(Network::new(founding, DelegatedStake::of_spec));
        run.settle();
        run.apply(join(2, true, false));
        run.settle();
        let broken = |it| play(run.clone(), Silent::Restored(1), Fault::PauseBesideStop(it)).0;
        (7..=12).any(|rounds| !broken(rounds).is_empty())
    };
    assert_eq!([DPOS, VOTING_DPOS].map(is_broken), [true, false]);
}

/// Starts a `dpos` network.
fn founded(rules: Rules, founders: usize, seats: usize) -> Run<DelegatedStake> {
    let founding = Founding {
        rules,
        founders,
        founded_seats: seats,
        seats,
        seed: 1,
    };
    let mut run = Run::new(Network::new(founding, DelegatedStake::of_spec));
    assert!(matches!(run.settle(), End::Settled(_)));
    run
}

/// Returns the properties that the last of these events breaks.
fn broken_by(mut run: Run<DelegatedStake>, events: &[Event]) -> Vec<Property> {
    for event in events {
        run.apply(*event);
        run.settle();
    }
    run.broken.into_iter().collect()
}

#[test]
fn only_the_term_repairs_the_known_cases() {
    let shielded = [join(4, true, false), Event::Flake(2), Event::Stop];
    for (founders, seats, events, property) in [
        (4, 7, &[join(2, false, false)][..], Property::Release),
        (4, 7, &[join(1, false, false)], Property::Tolerance),
        (4, 4, &[join(1, false, true)], Property::Tolerance),
        (5, 9, &shielded, Property::Release),
        (2, 2, &[Event::Unbond], Property::Rewards),
    ] {
        let broken = |rules| broken_by(founded(rules, founders, seats), events);
        assert!(broken(FORMER_DPOS).contains(&property), "{events:?}");
        assert_eq!(broken(DPOS), [], "{events:?}");
    }
}

#[test]
fn the_partitions_find_the_conflict_of_rules_version_1() {
    let rules = Rules {
        version: 1,
        terms: &[],
        ..DPOS
    };
    let mut run = founded(rules, 4, 4);
    run.tries_partitions = true;
    assert!(broken_by(run, &[join(4, true, true)]).contains(&Property::Safety));
}

#[test]
fn an_amendment_jails_the_absent_candidates_that_a_chain_already_has() {
    let rules = Rules {
        terms_height: Height(400),
        ..DPOS
    };
    let mut run = founded(rules, 4, 7);
    run.apply(join(2, false, false));
    while run.network.node().tip.height < Height(350) {
        run.network.run_round();
    }
    assert_eq!(run.network.real_voters().unjailed.len(), 2);
    assert!(matches!(run.settle(), End::Settled(_)));
    let voters = run.network.real_voters();
    assert_eq!((voters.spare_voters(), voters.unjailed.len()), (Some(1), 0));
}

#[test]
fn absent_candidates_do_not_keep_a_running_one_waiting_until_they_are_jailed() {
    let mut run = founded(DPOS, 3, 4);
    run.apply(join(1, false, true));
    run.apply(join(1, true, false));
    // A delegate is jailed only after 12 missed turns.
    (0..11).for_each(|_| run.network.run_round());
    assert_eq!(run.network.real_voters().spare_voters(), Some(1));
}

#[test]
fn candidates_that_start_together_join_in_one_handover() {
    let founding = Founding {
        rules: DPOS,
        founders: 5,
        founded_seats: 1,
        seats: 9,
        seed: 1,
    };
    let mut run = Run::new(Network::new(founding, DelegatedStake::of_spec));
    run.apply(join(4, true, false));
    let mut sizes = Vec::new();
    for _ in 0..10 {
        run.network.run_round();
        let voters = run.network.real_voters().voters;
        sizes.extend(voters.iter().map(|set| set.voters.len()));
    }
    assert_eq!(sizes.last(), Some(&9));
    assert!(sizes.iter().all(|it| [1, 9].contains(it)), "{sizes:?}");
}
