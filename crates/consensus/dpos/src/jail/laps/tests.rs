use synod_primitives::Height;
use synod_seal::Epoch;

use super::*;
use crate::jail::{EndedRound, Jail};
use crate::round::ElectedDelegate;
use crate::settings::JailRule;

const RULE: JailRule = JailRule {
    window_slots: 24,
    misses: 12,
    rounds: 24,
    needs_quorum: true,
};

/// Plays rounds in which each voter has one turn, `x` for a block and `-` for a miss; returns who is then jailed.
/// A shorter round has expelled the last voters. Each round is final at once, and the jail is stored and read back after it.
fn jailed_after(stretches: &[(&[&str], usize)]) -> Vec<u8> {
    let key = |index| DelegateHash([index; 20]);
    let seats = [0, 1, 2, 3, 4, 5, 6].map(|index| ElectedDelegate {
        delegate: key(index),
        anchor: [0; 32],
    });
    let mut jail = Jail::default();
    let rounds = stretches
        .iter()
        .flat_map(|(rounds, times)| rounds.repeat(*times));
    for (number, pattern) in (1_u32..).zip(rounds) {
        let voters = Electorate::new(&seats[..pattern.len()]);
        let turns = (0..).zip(pattern.chars());
        let ended = EndedRound {
            round: Epoch(number.into()),
            last: Height(number),
            turns: turns.map(|(index, it)| (key(index), it == 'x')).collect(),
        };
        let registered = |_: &DelegateHash| Some(Height(0));
        jail.add_to_lap(&RULE, &voters, &ended, LapRule::Blocks, registered);
        jail.count_final_rounds(
            &RULE,
            Some(&voters),
            ended.last,
            (ended.round, ended.last),
            registered,
        );
        assert!(voters.has_quorum(|it| !jail.is_jailed(it, ended.round, Height(0))));
        let mut bytes = Vec::new();
        jail.encode(true, &mut bytes);
        assert_eq!(
            Jail::decode(true, &mut Reader::new(&bytes.into())).as_ref(),
            Some(&jail)
        );
    }
    (0..7)
        .filter(|index| jail.is_jailed(&key(*index), Epoch(0), Height(0)))
        .collect()
}

#[test]
fn a_silent_delegate_is_jailed_after_twelve_laps_even_if_no_round_has_a_quorum() {
    let lap: &[&str] = &["-xx-", "--xx"];
    assert_eq!(jailed_after(&[(lap, 11)]), []);
    assert_eq!(jailed_after(&[(lap, 12)]), [0]);
    assert_eq!(jailed_after(&[(lap, 11), (&["xxxx"], 1), (lap, 11)]), []);
}

#[test]
fn an_outage_of_any_length_is_one_lap() {
    assert_eq!(jailed_after(&[(&["--xx"], 500), (&["-xxx"], 11)]), []);
    assert_eq!(jailed_after(&[(&["--xx"], 500), (&["-xxx"], 12)]), [0]);
}

#[test]
fn an_outage_does_not_count_when_a_recovery_ends_it() {
    // Four of seven are down. The first returns, and a recovery excludes the other three.
    let (outage, returned): (&[&str], &[&str]) = (&["-xxx---"], &["xxxx---"]);
    assert_eq!(
        jailed_after(&[(outage, 20), (returned, 40), (&["xxxx"], 1)]),
        []
    );
}

#[test]
fn an_outlier_is_jailed_unless_two_laps_in_a_row_were_not_steady() {
    let (half, unsteady): (&[&str], &[&str]) = (&["xxxx", "-xxx"], &["xx--", "xxxx"]);
    assert_eq!(jailed_after(&[(half, 11)]), []);
    assert_eq!(jailed_after(&[(half, 6), (unsteady, 1), (half, 6)]), [0]);
    assert_eq!(jailed_after(&[(half, 6), (unsteady, 2), (half, 6)]), []);
}

#[test]
fn a_jailed_voter_that_finality_needs_is_freed_when_another_is_jailed() {
    assert_eq!(jailed_after(&[(&["-xxx"], 12), (&["x-xx"], 11)]), [0]);
    assert_eq!(jailed_after(&[(&["-xxx"], 12), (&["x-xx"], 12)]), [1]);
}
