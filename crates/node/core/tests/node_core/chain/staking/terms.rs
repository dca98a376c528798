//! Amended seats, and age that missed slots use up.

use std::collections::BTreeSet;

use synod_chainspec::ChainSpec;
use synod_engine::{Millis, ValidatorStatus};
use synod_primitives::Height;
use synod_testkit::{Author, Bond, SealedSpec};

use super::{COIN, Chain, ENGINES, bonded, proposer};

pub(super) fn amended(spec: ChainSpec, height: u32, term: &str) -> ChainSpec {
    spec.amended(Height(height), &[term.to_owned()])
        .expect("a valid term")
}

/// Keys 1 to `keys` have almost equal bonds, and rank in that order.
fn founded(engine: &'static str, keys: u8, seats: u32) -> ChainSpec {
    let setting = if engine == "pos" {
        "epoch_slots = 4\nmax_validators"
    } else {
        "jail_needs_quorum = true\nseats"
    };
    let bond = |seed| Bond {
        seed,
        amount_sat: 1_000_000_000 - u64::from(seed),
    };
    SealedSpec {
        engine,
        rules: String::new(),
        settings: format!("rules_version = 3\n{setting} = {seats}\nmin_bond_sat = {COIN}\nunbonding_blocks = 10000"),
        time: 1_800_000_000,
        blocks: 8,
        bonds: (1..=keys).map(bond).collect(),
    }
    .spec()
}

fn start(spec: ChainSpec, online: u8) -> Chain {
    Chain::with_author(Author::new(spec, &Vec::from_iter(1..=online)))
}

/// Returns how many keys seal in the next slots, and checks that the first of those blocks becomes final.
fn sealers(chain: &mut Chain, slots: u64) -> usize {
    let before = chain.node.view().height;
    let keys: BTreeSet<_> = chain.run(slots).iter().map(proposer).collect();
    assert!(
        chain.final_height() > before,
        "nothing is final above {before}"
    );
    keys.len()
}

#[test]
fn seats_grow_and_shrink_while_blocks_become_final() {
    for (engine, seats) in [("pos", 4), ("dpos", 4), ("dpos", 1)] {
        let spec = amended(
            amended(founded(engine, 7, seats), 40, "seats=7"),
            130,
            "seats=3",
        );
        let mut chain = start(spec, 7);
        assert_eq!(sealers(&mut chain, 32), seats as usize, "{engine}");
        chain.run(50);
        assert_eq!(sealers(&mut chain, 40), 7, "{engine}");
        chain.run(50);
        assert_eq!(sealers(&mut chain, 30), 3, "{engine}");
    }
}

#[test]
fn new_seats_cannot_finalize_without_the_former_ones() {
    for engine in ENGINES {
        // Six of the seven are online, but only one of the two founders.
        let spec = amended(founded(engine, 7, 2), 12, "seats=7");
        let mut chain = Chain::with_author(Author::new(spec, &[2, 3, 4, 5, 6, 7]));
        let keys: BTreeSet<_> = chain.run(120).iter().map(proposer).collect();
        assert_eq!(
            (keys.len(), chain.final_height()),
            (6, Height(8)),
            "{engine}"
        );
    }
}

#[test]
fn a_node_that_restarts_in_every_slot_seals_the_same_amended_chain() {
    for engine in ENGINES {
        let spec = amended(
            amended(founded(engine, 7, 2), 24, "seats=7"),
            18,
            "recommended",
        );
        let (mut running, mut restarted) = (start(spec.clone(), 6), start(spec, 6));
        for slot in 0..70 {
            restarted.restart();
            let [expected, found] = [&mut running, &mut restarted]
                .map(|chain| (chain.next().first().map(proposer), chain.final_height()));
            assert_eq!(found, expected, "{engine}, slot {slot}");
        }
        assert!(running.final_height() > Height(40));
    }
}

#[test]
fn a_rotation_jails_an_absent_delegate_but_nobody_after_an_outage() {
    for seats in [1, 2, 4] {
        let mut chain = start(amended(founded("dpos", 7, seats), 10, "seats=7"), 6);
        chain.run(40);
        chain.slot += 500;
        chain.run(140);
        let overview = chain
            .node
            .chain()
            .engine()
            .validators(Millis::from_seconds(chain.now()))
            .expect("delegates");
        let jailed = overview
            .validators
            .iter()
            .filter(|it| matches!(it.state, ValidatorStatus::Jailed(_)));
        assert_eq!(
            Vec::from_iter(jailed.map(|it| it.delegate)),
            [bonded(7, 7).delegate],
            "{seats} seats"
        );
    }
}

#[test]
fn an_offline_quarter_of_the_stake_empties_a_quarter_of_the_slots() {
    // With twice the age of the others it has two fifths. The bounds are three standard deviations.
    let spec = founded("pos", 4, 4);
    for (spec, expected) in [
        (spec.clone(), 204..276),
        (amended(spec, 1, "misses_use_age"), 118..182),
    ] {
        let mut chain = start(spec, 3);
        chain.run(20);
        let empty = 600 - chain.run(600).len();
        assert!(expected.contains(&empty), "{empty} of 600 slots are empty");
    }
}
