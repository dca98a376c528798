//! A slashing that removes one voter and leaves the rest of a delegation with another, in every small network.

use synod_chainspec::ChainSpec;
use synod_engine::Engine;
use synod_engine_dpos::DelegatedStake;
use synod_engine_pos::ProofOfStake;
use synod_harness::sweep_seed;

use crate::cases::{Event, Founding, Rules};
use crate::keys::KEYS;
use crate::network::{Conduct, Network, REST_SAT};
use crate::run::{End, Property, Run, members};
use crate::search::Findings;
use crate::{DPOS, POS};

fn slash_in_all<E: Engine + Clone>(rules: Rules, open: fn(&ChainSpec) -> Option<E>) {
    let mut findings = Findings::default();
    for founding in Founding::all(rules, sweep_seed(1)) {
        let mut run = Run::new(Network::new(founding, open));
        run.settle();
        let voters = run.voters(Conduct::Reliable);
        let [offender, successor, ..] = voters[..] else {
            continue;
        };
        run.tries_partitions = true;
        run.apply(Event::Slash);
        if rules.has_jail() {
            // A slashed delegate reads as not needed at once, but leaves the voters when its round ends.
            run.settle();
            run.broken.remove(&Property::NotNeeded);
            run.hurry();
        }
        let end = run.settle();
        findings.add(&run, end, &founding.to_string(), 1);
        assert!(matches!(end, End::Settled(_)), "{founding}: {end:?}");
        let remaining = members(&run.network.real_voters());
        assert!(!remaining.contains(&offender), "{founding}");
        assert!(remaining.contains(&successor), "{founding}");
        let engine = &run.network.node().engine;
        let bonds = engine.bonds_of(&KEYS[successor].delegate);
        assert!(bonds.iter().any(|(_, it)| it.amount.sat() == REST_SAT));
    }
    println!("{} with {:?}: {findings}", rules.engine, rules.terms);
    assert!(findings.broken.is_empty());
}

#[test]
fn small_pos_networks_have_all_properties_after_a_slashing() {
    let terms = &["orderly_turnover", "misses_use_age", "slashing_in_place"];
    slash_in_all(Rules { terms, ..POS }, ProofOfStake::of_spec);
}

#[test]
fn small_dpos_networks_have_all_properties_after_a_slashing() {
    let terms = &["handover_needs_votes", "slashing_in_place"];
    slash_in_all(Rules { terms, ..DPOS }, DelegatedStake::of_spec);
}
