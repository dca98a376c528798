use super::*;

const RULE: JailRule = JailRule {
    window_slots: 6,
    misses: 3,
    rounds: 4,
    needs_quorum: false,
};

fn delegate(index: u8) -> DelegateHash {
    DelegateHash([index; 20])
}

/// Adds and counts one round whose last block is at height `round`, as final as is said.
fn play(jail: &mut Jail, round: u32, last_final: u32, turns: &[(u8, bool)]) {
    let turns = turns
        .iter()
        .map(|(index, sealed)| (delegate(*index), *sealed));
    jail.add_round(EndedRound {
        round: Epoch(round.into()),
        last: Height(round),
        turns: turns.collect(),
    });
    let place = (Epoch(round.into()), Height(round));
    jail.count_final_rounds(&RULE, Height(last_final), place, |_| Some(Height(0)));
}

#[test]
fn a_delegate_is_jailed_at_the_limit_and_not_one_miss_before() {
    let mut jail = Jail::default();
    for round in 0..2 {
        play(&mut jail, round, round, &[(1, false), (2, true)]);
    }
    assert!(!jail.is_jailed(&delegate(1), Epoch(3), Height(0)));
    play(&mut jail, 2, 2, &[(1, false), (2, true)]);
    assert!(jail.is_jailed(&delegate(1), Epoch(3), Height(0)));
    assert!(!jail.is_jailed(&delegate(2), Epoch(3), Height(0)));
    let participation = jail.participation(&delegate(1)).expect("it has had turns");
    assert_eq!((participation.sealed, participation.missed), (0, 3));
}

#[test]
fn misses_that_leave_the_window_are_forgiven() {
    let mut jail = Jail::default();
    for round in 0..30 {
        // Two misses in any six turns.
        play(&mut jail, round, round, &[(1, round % 3 != 0)]);
        assert!(!jail.is_jailed(&delegate(1), Epoch(99), Height(0)));
    }
}

#[test]
fn the_jail_term_ends_after_its_rounds_and_a_renewed_registration_and_not_by_one_of_them() {
    let mut jail = Jail::default();
    for round in 0..3 {
        play(&mut jail, round, round, &[(1, false)]);
    }
    // Jailed at the end of round 2, at height 2: rounds 3 to 6.
    let is_jailed =
        |round, registered| jail.is_jailed(&delegate(1), Epoch(round), Height(registered));
    assert!(is_jailed(6, 3), "the rounds are not over");
    assert!(is_jailed(7, 2), "the registration is not renewed");
    assert!(is_jailed(1000, 2), "and time alone does not help");
    assert!(!is_jailed(7, 3));
}

#[test]
fn missed_slots_count_toward_jailing_only_once_finalized() {
    let mut jail = Jail::default();
    for round in 1..40 {
        play(&mut jail, round, 0, &[(1, false), (2, true)]);
    }
    assert!(!jail.is_jailed(&delegate(1), Epoch(41), Height(0)));
    assert_eq!(jail.participation(&delegate(1)), None);
    play(&mut jail, 40, 3, &[(1, true), (2, true)]);
    assert!(jail.is_jailed(&delegate(1), Epoch(41), Height(0)));
}

#[test]
fn missed_slots_scheduled_before_jailing_do_not_count_after_release() {
    let mut jail = Jail::default();
    for round in 0..7 {
        play(&mut jail, round, round, &[(1, false)]);
    }
    let jailed = jail.participation(&delegate(1)).and_then(|it| it.jailed);
    let jailed = jailed.expect("three misses");
    assert_eq!((jailed.since, jailed.until), (Height(2), Epoch(7)));
    // Back with a clean slate: two misses more are none too many.
    play(&mut jail, 7, 7, &[(1, false)]);
    play(&mut jail, 8, 8, &[(1, false)]);
    assert!(!jail.is_jailed(&delegate(1), Epoch(9), Height(5)));
    play(&mut jail, 9, 9, &[(1, false)]);
    assert!(jail.is_jailed(&delegate(1), Epoch(10), Height(5)));
}

#[test]
fn a_delegate_without_a_bond_is_forgotten_when_its_time_in_jail_is_over() {
    let mut jail = Jail::default();
    for round in 0..3 {
        play(&mut jail, round, round, &[(1, false)]);
    }
    let gone = |_: &DelegateHash| None;
    jail.count_final_rounds(&RULE, Height(9), (Epoch(6), Height(6)), gone);
    assert!(
        jail.participation(&delegate(1)).is_some(),
        "a new bond does not help it"
    );
    jail.count_final_rounds(&RULE, Height(9), (Epoch(7), Height(7)), gone);
    assert_eq!(jail.len(), 0);
}

#[test]
fn rounds_that_never_become_final_are_kept_up_to_the_limit() {
    let mut jail = Jail::default();
    for round in 1..=u32::try_from(MAX_PENDING_ROUNDS).expect("small") + 5 {
        play(&mut jail, round, 0, &[(1, false)]);
    }
    assert_eq!(jail.len(), MAX_PENDING_ROUNDS);
}
