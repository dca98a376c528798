//! Spends of every output type, intact and mutated.

use synod_differential::compare::{Tally, flag_sets};
use synod_differential::mutation::mutate;
use synod_differential::random::Random;
use synod_differential::signer::Signer;
use synod_differential::{rounds, spend};

#[test]
fn validation_of_every_spend_type_matches_core() {
    let signer = Signer::default();
    let mut random = Random::new(1);
    let mut tally = Tally::default();
    for _ in 0..rounds(4_000) {
        let case = spend::make(&mut random, &signer);
        tally.compare(&case, &flag_sets(&mut random));
        for _ in 0..2 {
            let damaged = mutate(&mut random, &case);
            tally.compare(&damaged, &flag_sets(&mut random));
        }
    }
    tally.print("spends");
    assert!(
        tally.valid() > tally.total() / 20,
        "valid ones are among them"
    );
    assert!(
        tally.verdicts.len() > 30,
        "many kinds of error are among them"
    );
}
