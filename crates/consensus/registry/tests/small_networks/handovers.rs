//! Follows single handovers: who leaves and joins when, and whom the node names meanwhile.

use std::collections::BTreeSet;

use synod_engine::Engine;
use synod_engine_dpos::DelegatedStake;
use synod_engine_pos::ProofOfStake;
use synod_primitives::Height;

use crate::cases::{Founding, Rules};
use crate::keys::{Voting, index_of};
use crate::network::{Conduct, Network};
use crate::run::{Run, members};
use crate::withheld::{Fault, Silent, play};
use crate::{DPOS, POS, VOTING_DPOS, founded};

/// Runs some rounds, and returns the voters. Finality must advance in the second half.
fn voters_after(network: &mut Network<DelegatedStake>, rounds: usize) -> Vec<usize> {
    (0..rounds / 2).for_each(|_| network.run_round());
    let before = network.node().final_height();
    (0..rounds / 2).for_each(|_| network.run_round());
    assert!(network.node().final_height() > before);
    Vec::from_iter(members(&network.real_voters()))
}

/// Restores a key, which votes again after this many blocks.
fn restore(network: &mut Network<DelegatedStake>, index: usize, blocks: u32) {
    let height = Height(network.node().tip.height.0 + blocks);
    network.keys[index].voting = Voting::Restored { height, epoch: 0 };
}

fn unbond(network: &mut Network<DelegatedStake>, index: usize) {
    network.keys[index].is_bonded = false;
    network.update();
}

#[test]
fn a_key_that_is_left_out_keeps_its_slots_and_joins_again_when_it_votes() {
    for seats in 4..=9 {
        let mut network = founded(VOTING_DPOS, 4, seats).network;
        let restored_in = network.overview().slot;
        restore(&mut network, 0, 30 * u32::try_from(seats).expect("few"));
        assert_eq!(voters_after(&mut network, 8), [0, 1, 2, 3]);
        unbond(&mut network, 3);
        assert_eq!(voters_after(&mut network, 12), [1, 2], "{seats} seats");
        let listed = network.overview().validators;
        let own = listed.iter().find(|it| index_of(it.delegate) == 0);
        let own = own.expect("listed");
        assert!(own.seat.is_some() && !own.is_voter && own.votes_above.is_some());
        assert!(own.last_missed_slot <= Some(restored_in) && listed.len() == 3);
        assert_eq!(voters_after(&mut network, 20), [0, 1, 2], "{seats} seats");
    }
}

#[test]
fn a_restored_successor_keeps_an_unbonded_voter_for_one_unbonding_period_at_most() {
    let mut network = founded(VOTING_DPOS, 4, 4).network;
    network.join(Conduct::Reliable, false);
    restore(&mut network, 4, 100_000);
    unbond(&mut network, 3);
    assert_eq!(voters_after(&mut network, 240), [0, 1, 2, 3]);
    assert_eq!(voters_after(&mut network, 20), [0, 1, 2]);
}

#[test]
fn the_term_can_take_effect_at_any_height_of_a_stall_or_a_partition() {
    let start = founded(DPOS, 4, 4).network.node().tip.height.0;
    for (fault, blocks) in [Fault::Pause(14), Fault::Partition]
        .into_iter()
        .flat_map(|fault| (1..=64).map(move |blocks| (fault, blocks)))
    {
        let rules = Rules {
            votes_height: Some(Height(start + blocks)),
            ..DPOS
        };
        let (broken, _) = play(founded(rules, 4, 4), Silent::Restored(1), fault);
        assert_eq!(broken, [], "{fault:?}, {blocks}");
    }
}

/// Adds a key that starts after `delay` slots. Returns the keys that the node names as missing from then on.
fn named_as_missing<E: Engine + Clone>(mut run: Run<E>, delay: usize) -> BTreeSet<usize> {
    run.settle();
    let network = &mut run.network;
    let joining = network.keys.len();
    network.join(Conduct::Down, true);
    network.update();
    (0..delay).for_each(|_| network.run_slot());
    network.keys[joining].conduct = Conduct::Reliable;
    network.update();
    let mut named = BTreeSet::new();
    for _ in 0..12 * network.founding.round_slots() {
        network.run_slot();
        let finality = network.node().engine.finality().expect("finality");
        named.extend(finality.missing_voters().into_iter().map(index_of));
    }
    assert!(members(&network.real_voters()).contains(&joining));
    named
}

fn foundings_with_a_free_seat(rules: Rules) -> impl Iterator<Item = Founding> {
    let all = Founding::all(rules, 1).into_iter();
    all.filter(|it| it.founders <= 3 && it.seats == it.founders + 1)
}

#[test]
fn a_joining_pos_key_is_not_named_as_missing_before_its_first_vote_is_due() {
    for founding in foundings_with_a_free_seat(POS) {
        let run = Run::new(Network::new(founding, ProofOfStake::of_spec));
        assert_eq!(named_as_missing(run, 0), BTreeSet::new(), "{founding}");
    }
}

#[test]
fn a_joining_dpos_key_is_not_named_as_missing_for_the_slots_before_its_start() {
    for founding in foundings_with_a_free_seat(VOTING_DPOS) {
        for delay in 0..6 * founding.round_slots() {
            let run = Run::new(Network::new(founding, DelegatedStake::of_spec));
            let named = named_as_missing(run, delay);
            assert_eq!(named, BTreeSet::new(), "{founding}, {delay}");
        }
    }
}
