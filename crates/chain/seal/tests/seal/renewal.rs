//! Renewed hash chains.

use std::collections::BTreeSet;

use synod_seal::{HashChain, Reveal, RevealRule, Seal};

use crate::kit::Key;

const RULE: RevealRule = RevealRule {
    may_renew: true,
    epoch_slots: 8,
};
/// The first chain's secret, and so its last reveal.
const LAST: [u8; 32] = [5; 32];

fn chain() -> HashChain {
    HashChain::new(LAST, 3).expect("a valid length")
}

/// Returns the seal that a newly started signer completes.
fn next(slot: u64, before: [u8; 32], signing_secret: u8) -> Seal {
    let mut seal = Seal {
        reveal: before,
        signature: RULE.signature_placeholder(),
        ..Key::new(1).seal(slot)
    };
    seal.reveal = chain()
        .reveal_for(&seal, &[signing_secret; 32])
        .expect("renewal is allowed");
    seal
}

#[test]
fn reveals_never_end_or_repeat_whatever_anchor_was_registered() {
    for mut before in [chain().anchor(), [0; 32], [0xee; 32]] {
        let mut seen = BTreeSet::new();
        for slot in 1..20 {
            let seal = next(slot, before, 1);
            assert!(RULE.check(&seal, &before).is_some() && seen.insert(seal.reveal));
            before = seal.reveal;
        }
    }
}

#[test]
fn a_renewed_chain_is_binding_and_mixed_only_after_the_delay() {
    let renewal = next(100, LAST, 1);
    assert_eq!(RULE.check(&renewal, &LAST), Some(Reveal::Unmixed));
    let anchor = renewal.reveal;
    for (slot, effect) in [(1139, Reveal::Unmixed), (1140, Reveal::Mixed)] {
        let mut seal = next(slot, anchor, 1);
        assert_eq!(RULE.check(&seal, &anchor), Some(effect));
        seal.reveal[31] ^= 1;
        assert_eq!(RULE.check(&seal, &anchor), None);
    }
    assert_eq!(
        RULE.check(
            &Seal {
                reveal: anchor,
                ..Key::new(1).seal(101)
            },
            &LAST
        ),
        None,
        "a backdated renewal"
    );
}

#[test]
fn a_renewal_needs_the_signing_secret_and_the_engines_offer() {
    assert_ne!(next(9, LAST, 1).reveal, next(9, LAST, 2).reveal);
    let seal = Seal {
        reveal: LAST,
        ..Key::new(1).seal(9)
    };
    assert_eq!(chain().reveal_for(&seal, &[1; 32]), None);
}
