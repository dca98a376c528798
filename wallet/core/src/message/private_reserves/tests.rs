use std::{collections::BTreeSet, time::Instant};

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Txid, base64::Engine, hashes::Hash, secp256k1::Parity},
};
use proptest::{prelude::*, test_runner::RngSeed};

use super::*;
use crate::{keys::ScriptKind, message::encoding::BASE64};

const CHALLENGE: &[u8] = b"Audit 2026";
/// A proof of `claim(3)` by the library version in [`LIBRARY_NOTICE`].
const GOLDEN: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/golden/private-reserves-v1.txt"
);
/// BIP340's test vector 5: not the x coordinate of a point.
const OFF_CURVE: &str = "eefdea4cdb677750a420fee807eacf21eb9898ae79b9768766e4faa04a2d4a34";

fn wallet(seed: u8) -> AccountKeys {
    AccountKeys::from_seed(&[seed; 32], ScriptKind::Tr, 0).expect("keys")
}

fn position(index: u32) -> KeychainPosition {
    let keychain = KeychainKind::External;
    KeychainPosition { keychain, index }
}

/// Returns a coin for each of a wallet's first addresses. Their keys come from the public descriptors.
fn coins(seed: u8, count: u32) -> Vec<TaprootCoin> {
    let descriptors = wallet(seed).descriptors();
    let coin = |index| {
        let script = descriptors.script_at(KeychainKind::External, index);
        let script = script.expect("a script");
        let coin = TaprootCoin {
            key: script.as_bytes()[2..].try_into().expect("a key"),
            outpoint: OutPoint::new(Txid::hash(&[seed]), index),
        };
        assert_eq!(coin.script(), script);
        coin
    };
    (0..count).map(coin).collect()
}

fn off_curve() -> [u8; 32] {
    bdk_wallet::bitcoin::hex::FromHex::from_hex(OFF_CURVE).expect("hex")
}

/// A claim over the first addresses of wallet 1.
fn claim(size: u32) -> Claim {
    let mut coins = coins(1, size);
    coins.sort_unstable();
    Claim {
        block: BlockHash::hash(b"block"),
        amount: Amount::ONE_BTC,
        coins,
    }
}

fn proof(claim: &Claim) -> String {
    prove(CHALLENGE, claim, position(0), &wallet(1)).expect("proven")
}

/// The coins of wallet 1, and foreign ones.
fn candidates(own: u32, foreign: u32) -> Vec<Candidate> {
    let own = (0..).zip(coins(1, own)).map(|(index, coin)| Candidate {
        coin,
        own: Some(position(index)),
    });
    let foreign = coins(2, foreign).into_iter();
    own.chain(foreign.map(|coin| Candidate { coin, own: None }))
        .collect()
}

#[test]
fn a_key_proves_with_either_parity_before_and_after_the_tweak() {
    let (keys, claim) = (wallet(1), claim(24));
    let (mut parities, mut lengths) = (BTreeSet::new(), BTreeSet::new());
    for index in 0..24 {
        let internal = keys.keypair(KeychainKind::External, index).expect("a key");
        let output = internal.tap_tweak(keys.secp(), None).to_keypair();
        if !parities.insert([internal, output].map(|it| it.x_only_public_key().1 == Parity::Odd)) {
            continue;
        }
        let proof = prove(CHALLENGE, &claim, position(index), &keys).expect("proven");
        assert_eq!(verify(&proof, CHALLENGE).as_ref(), Ok(&claim), "{index}");
        lengths.insert(proof.len());
    }
    assert_eq!(parities.len(), 4, "{parities:?}");
    assert_eq!(lengths.len(), 1);
}

#[test]
fn a_key_outside_the_set_cannot_prove() {
    let claim = claim(3);
    for (seed, index) in [(2, 0), (1, 3)] {
        let outcome = prove(CHALLENGE, &claim, position(index), &wallet(seed));
        assert_eq!(outcome, Err(PrivateProofError::NotOwner));
    }
}

#[test]
fn a_proof_is_bound_to_the_challenge_and_to_every_part_of_the_claim() {
    let proof = proof(&claim(3));
    let invalid = Err(PrivateProofError::Invalid);
    assert_eq!(verify(&proof, b"Audit 2027"), invalid);
    let (claim, argument) = format::parse(&proof).expect("parsed");
    let check = |change: &dyn Fn(&mut Claim)| {
        let mut claim = claim.clone();
        change(&mut claim);
        verify(&format::format(&claim, &argument), CHALLENGE)
    };
    assert!(check(&|_| {}).is_ok());
    assert_eq!(check(&|it| it.block = BlockHash::all_zeros()), invalid);
    assert_eq!(check(&|it| it.amount += Amount::ONE_SAT), invalid);
    assert_eq!(check(&|it| it.amount -= Amount::ONE_SAT), invalid);
    let foreign = coins(2, 1)[0].key;
    for at in 0..3 {
        assert_eq!(check(&|it| it.coins[at].outpoint.vout += 1), invalid);
        let txid = Txid::all_zeros();
        assert_eq!(check(&|it| it.coins[at].outpoint.txid = txid), invalid);
        let other_key = |it: &mut Claim| {
            it.coins[at].key = foreign;
            it.coins.sort_unstable();
        };
        assert_eq!(check(&other_key), invalid);
    }
    for scalar in 0..6 {
        let mut argument = argument.clone();
        argument[scalar * 32 + 31] ^= 1;
        let altered = format::format(&claim, &argument);
        assert_eq!(verify(&altered, CHALLENGE), invalid);
    }
}

#[test]
fn two_proofs_of_one_claim_share_no_scalar() {
    let claim = claim(3);
    let arguments = [(); 2].map(|()| format::parse(&proof(&claim)).expect("parsed").1);
    let scalars: BTreeSet<_> = arguments.iter().flat_map(|it| it.chunks(32)).collect();
    assert_eq!(scalars.len(), 12);
}

#[test]
fn claims_that_are_not_canonical_are_rejected() {
    let code = |change: &dyn Fn(&mut Claim)| {
        let mut claim = claim(3);
        change(&mut claim);
        let text = format::format(&claim, &vec![1; 64 * claim.coins.len()]);
        let error = verify(&text, CHALLENGE).expect_err("rejected");
        let proven = prove(CHALLENGE, &claim, position(0), &wallet(1));
        assert_eq!(proven.as_ref(), Err(&error));
        error.code()
    };
    let malformed = "proof-malformed";
    assert_eq!(code(&|it| it.coins[1].key = it.coins[0].key), malformed);
    assert_eq!(code(&|it| it.coins.swap(0, 1)), malformed);
    assert_eq!(code(&|it| it.amount = Amount::MAX), malformed);
    for key in [off_curve(), [0; 32], [0xff; 32]] {
        let invalid_key = |it: &mut Claim| {
            it.coins[2].key = key;
            it.coins.sort_unstable();
        };
        assert_eq!(code(&invalid_key), malformed);
    }
    for size in [0, 1, MAX_KEYS + 1] {
        let resize = |it: &mut Claim| it.coins.resize(size, it.coins[0]);
        assert_eq!(code(&resize), "anonymity-set-size");
    }
    let mut largest = claim(2);
    largest.coins.resize(MAX_KEYS, largest.coins[0]);
    assert!(format::parse(&format::format(&largest, &vec![1; 64 * MAX_KEYS])).is_ok());
}

/// If this fails after an upgrade of the library, proofs have changed: keep the old version, or add a format version.
#[test]
fn the_frozen_proof_of_version_1_verifies() {
    let golden = std::fs::read_to_string(GOLDEN).expect("the file");
    assert_eq!(verify(&golden, CHALLENGE), Ok(claim(3)));
    let lock = include_str!("../../../../../Cargo.lock");
    let mut lines = lock
        .lines()
        .skip_while(|it| *it != r#"name = "sigma-proofs""#);
    let version = lines.nth(1).and_then(|line| line.split('"').nth(1));
    let library = format!("sigma-proofs {},", version.expect("a version"));
    assert!(LIBRARY_NOTICE.contains(&library), "{library}");
    let mut bytes = BASE64.decode(&golden.trim()[3..]).expect("base64");
    bytes[0] = 2;
    let newer = format!("zkr{}", BASE64.encode(bytes));
    assert_eq!(
        verify(&newer, CHALLENGE),
        Err(PrivateProofError::Version(2))
    );
}

#[test]
fn a_selection_counts_only_distinct_valid_keys() {
    let mut all = candidates(1, 3);
    let mut again = all.clone();
    for candidate in &mut again {
        candidate.coin.outpoint.vout += 100;
    }
    let mut expected: Vec<_> = all.iter().map(|it| it.coin).collect();
    expected.sort_unstable();
    let mut invalid = all[1];
    invalid.coin.key = off_curve();
    all.splice(0..0, again.into_iter().chain([invalid]));
    let selection = select(all.clone(), 4, &wallet(1)).expect("selected");
    assert_eq!((selection.coins, selection.own_keys), (expected, 1));
    let (found, wanted) = (4, 5);
    let too_few = PrivateProofError::TooFewKeys { found, wanted };
    assert_eq!(select(all, 5, &wallet(1)), Err(too_few));
}

#[test]
fn a_selection_needs_an_own_key_and_a_foreign_one() {
    let outcome = |own, foreign, size| select(candidates(own, foreign), size, &wallet(1));
    assert_eq!(outcome(0, 3, 2), Err(PrivateProofError::NoCoin));
    assert_eq!(outcome(3, 0, 2), Err(PrivateProofError::OnlyOwnKeys));
    assert_eq!(outcome(3, 1, 2).map(|it| it.own_keys), Ok(3));
    let (found, wanted) = (2, 3);
    assert_eq!(
        outcome(3, 1, 3),
        Err(PrivateProofError::TooFewKeys { found, wanted })
    );
}

#[test]
fn repeated_selections_do_not_narrow_the_set() {
    let (keys, mut all) = (wallet(1), candidates(3, 60));
    let mut first = select(all.clone(), 8, &keys).expect("selected");
    all.reverse();
    for size in [8, 20] {
        assert_eq!(select(all.clone(), size, &keys).as_ref(), Ok(&first));
    }
    let spent = all.remove(0).coin;
    first.coins.retain(|coin| *coin != spent);
    assert_eq!(select(all, 8, &keys), Ok(first));
}

#[test]
fn the_set_is_the_same_whichever_coin_is_the_provers() {
    let mut expected = coins(2, 10);
    expected.sort_unstable();
    for prover in 0..10 {
        let mut all = candidates(0, 10);
        all[usize::from(prover)].own = Some(position(0));
        let selection = select(all, 6, &wallet(prover)).expect("selected");
        assert_eq!((&selection.coins, selection.is_partial), (&expected, false));
    }
}

#[test]
fn above_the_limit_all_keys_of_a_group_select_that_group() {
    let mut all = candidates(0, 20);
    all.sort_by_key(|candidate| candidate.coin);
    assert_eq!(selection::prefix_group(&all, &all[0].coin.key, 20), all);
    for limit in [19, 5] {
        for prover in &all {
            let group = selection::prefix_group(&all, &prover.coin.key, limit);
            assert!(group.len() <= limit && group.contains(prover));
            for other in group {
                assert_eq!(selection::prefix_group(&all, &other.coin.key, limit), group);
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(41), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_claim_round_trips_and_no_other_length_parses(
        block: [u8; 32],
        amount: u64,
        coins in prop::collection::vec(any::<([u8; 32], [u8; 32], u32)>(), 2..6),
        length in 0..900_usize,
    ) {
        let coins = coins.into_iter().map(|(key, txid, vout)| {
            TaprootCoin { key, outpoint: OutPoint::new(Txid::from_byte_array(txid), vout) }
        });
        let (block, amount) = (BlockHash::from_byte_array(block), Amount::from_sat(amount));
        let claim = Claim { block, amount, coins: coins.collect() };
        let argument = vec![7; 64 * claim.coins.len()];
        let text = format::format(&claim, &argument);
        prop_assert_eq!(format::parse(&text), Ok((claim, argument)));
        let mut bytes = BASE64.decode(&text[3..]).expect("base64");
        let is_whole = bytes.len() == length;
        bytes.resize(length, 0);
        prop_assert_eq!(format::parse(&format!("zkr{}", BASE64.encode(bytes))).is_ok(), is_whole);
    }

    #[test]
    fn no_altered_proof_verifies(at: prop::sample::Index, mask in 1..=u8::MAX, text in "(zkr)?\\PC{0,40}") {
        let golden = std::fs::read_to_string(GOLDEN).expect("the file");
        let mut bytes = BASE64.decode(&golden.trim()[3..]).expect("base64");
        *at.get_mut(&mut bytes) ^= mask;
        let altered = format!("zkr{}", BASE64.encode(bytes));
        prop_assert!(verify(&altered, CHALLENGE).is_err());
        prop_assert!(verify(&text, CHALLENGE).is_err());
    }
}

#[test]
#[ignore = "a benchmark; run it with --nocapture"]
fn private_proof_benchmark() {
    let keys = wallet(1);
    for size in [16, 1024] {
        let claim = claim(size);
        let median = |run: &dyn Fn()| {
            let mut times = [(); 5].map(|()| {
                let start = Instant::now();
                run();
                start.elapsed()
            });
            times.sort_unstable();
            times[2]
        };
        let create = || prove(CHALLENGE, &claim, position(0), &keys).expect("proven");
        let proof = create();
        let proving = median(&|| drop(create()));
        let verifying = median(&|| assert!(verify(&proof, CHALLENGE).is_ok()));
        let bytes = proof.len();
        println!("{size} coins: {bytes} bytes, prove {proving:.1?}, verify {verifying:.1?}");
    }
}
