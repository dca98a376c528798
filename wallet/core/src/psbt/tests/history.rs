//! Which replacements a signer recognizes as fee bumps.

use bdk_wallet::bitcoin::{
    EcdsaSighashType, Transaction, absolute::LockTime, transaction::Version,
};

use super::*;
use crate::references::{self, Reference};

const KIND: ScriptKind = ScriptKind::Wpkh;
const COIN_SAT: u64 = 1_000_000;

fn own(keychain: KeychainKind) -> ScriptBuf {
    let script = keys(KIND).descriptors().script_at(keychain, 0);
    script.expect("derived")
}

fn to(payee: u8, sat: u64) -> TxOut {
    TxOut {
        value: Amount::from_sat(sat),
        script_pubkey: ScriptBuf::new_p2wpkh(&Hash::from_byte_array([payee; 20])),
    }
}

/// Spends the coins whose bits are set: 0 to 2 are the wallet's, and 3 is another party's. What is left becomes change.
fn spend(coins: u8, outputs: &[TxOut], fee_sat: u64) -> Psbt {
    let (descriptors, mut output) = (keys(KIND).descriptors(), outputs.to_vec());
    let mut parent = Transaction {
        version: Version::TWO,
        lock_time: LockTime::ZERO,
        input: vec![TxIn::default()],
        output: vec![to(9, COIN_SAT); 4],
    };
    for coin in &mut parent.output[..3] {
        coin.script_pubkey = own(KeychainKind::External);
    }
    let vouts = Vec::from_iter((0..4).filter(|vout| coins >> vout & 1 == 1));
    let paid: u64 = outputs.iter().map(|it| it.value.to_sat()).sum();
    let change = COIN_SAT * vouts.len() as u64 - paid - fee_sat;
    output.extend((change > 0).then(|| TxOut {
        value: Amount::from_sat(change),
        script_pubkey: own(KeychainKind::Internal),
    }));
    let input = vouts.iter().map(|vout| TxIn {
        previous_output: OutPoint::new(parent.compute_txid(), *vout),
        ..TxIn::default()
    });
    let unsigned = Transaction {
        input: input.collect(),
        output,
        ..parent.clone()
    };
    let mut psbt = Psbt::from_unsigned_tx(unsigned).expect("unsigned");
    let at = |keychain| descriptors.at(keychain, 0).expect("derived");
    for (index, vout) in vouts.iter().enumerate() {
        use bdk_wallet::miniscript::psbt::PsbtExt as _;
        psbt.inputs[index].non_witness_utxo = Some(parent.clone());
        if *vout < 3 {
            let updated = psbt.update_input_with_descriptor(index, &at(KeychainKind::External));
            updated.expect("own coin");
        }
        for output in 0..psbt.outputs.len() {
            for keychain in [KeychainKind::External, KeychainKind::Internal] {
                // This fails for the outputs of others.
                let _ = psbt.update_output_with_descriptor(output, &at(keychain));
            }
        }
    }
    psbt
}

fn rent(coins: u8, fee_sat: u64) -> Psbt {
    spend(coins, &[to(1, 500_000)], fee_sat)
}

/// Returns the records of a signer that has signed these in turn, whatever their reviews found.
fn signed(psbts: &[&Psbt]) -> Vec<SignedRecord> {
    let mut records = Vec::new();
    for psbt in psbts {
        records.push(reviewed(psbt, KIND, &records).record());
    }
    records
}

fn difference(review: &Review) -> Option<Difference> {
    review.findings.iter().find_map(|it| match it {
        Finding::ConflictsWithSigned(_, difference) => Some(difference.clone()),
        _ => None,
    })
}

/// Returns the old fee of a recognized bump, or why the replacement is refused.
fn outcome(psbt: &Psbt, records: &[SignedRecord]) -> Result<u64, Difference> {
    let review = reviewed(psbt, KIND, records);
    assert_ne!(review.fee_bump.is_some(), difference(&review).is_some());
    difference(&review).map_or_else(|| Ok(review.fee_bump.expect("a bump").old_fee_sat), Err)
}

fn txid(psbt: &Psbt) -> Txid {
    psbt.unsigned_tx.compute_txid()
}

#[test]
fn a_bump_conflicts_with_all_versions_of_one_payment_and_with_nothing_else() {
    let versions = |payee, fee_sat| {
        Vec::from_iter((1..8).map(|coins| (coins, spend(coins, &[to(payee, 500_000)], fee_sat))))
    };
    let (firsts, lasts) = (versions(1, 1000), versions(1, 3000));
    for (is_same, seconds) in [(true, versions(1, 2000)), (false, versions(2, 2000))] {
        for (a, first) in &firsts {
            for (b, second) in &seconds {
                let records = signed(&[first, second]);
                for (c, last) in &lasts {
                    let expected = match (c & a != 0, c & b != 0, a & b != 0) {
                        (true, true, true) | (false, true, false) if is_same => Some(2000),
                        (true, false, false) => Some(1000),
                        _ => None,
                    };
                    let review = reviewed(last, KIND, &records);
                    let case = format!("{a:03b} {b:03b} {c:03b} {is_same}");
                    assert_eq!(review.fee_bump.map(|it| it.old_fee_sat), expected, "{case}");
                    let refusals = review.refusals(Overrides::default());
                    let needs = |flag| refusals.iter().any(|it| it.flag() == Some(flag));
                    let replaces = expected.is_none() && c & (a | b) != 0;
                    assert_eq!(needs("--allow-replacement"), replaces, "{case}");
                    // A bump excludes the payment that it replaces, so it adds none.
                    let can_pay_twice =
                        expected.is_none() && (c & a == 0 || (is_same && c & b == 0));
                    assert_eq!(needs("--allow-repeat"), can_pay_twice, "{case}");
                    assert_eq!(refusals.is_empty(), !replaces && !can_pay_twice, "{case}");
                }
            }
        }
    }
}

#[test]
fn a_bump_keeps_every_output_but_change() {
    let referring = |text: &str| {
        let reference: Reference = text.parse().expect("a reference");
        let all = [(to(1, 0).script_pubkey, reference)];
        references::data_output(&all.into_iter().collect()).expect("data")
    };
    let deposit = |sat| TxOut {
        value: Amount::from_sat(sat),
        script_pubkey: own(KeychainKind::External),
    };
    let (a, b) = (to(1, 300_000), to(2, 200_000));
    let variants = [
        vec![],
        vec![a.clone()],
        vec![to(1, 299_000)],
        vec![to(1, 301_000)],
        vec![to(2, 300_000)],
        vec![a.clone(), a.clone()],
        vec![a.clone(), b.clone()],
        vec![a.clone(), referring("INV-1")],
        vec![a.clone(), referring("INV-2")],
        vec![a.clone(), deposit(50_000)],
        vec![a.clone(), deposit(49_000)],
    ];
    for before in &variants {
        let records = signed(&[&spend(0b1, before, 1000)]);
        for now in &variants {
            let reversed = Vec::from_iter(now.iter().rev().cloned());
            let found = outcome(&spend(0b11, &reversed, 2000), &records);
            assert_eq!(found.is_ok(), before == now, "{before:?} {now:?}");
        }
    }
    let records = signed(&[&spend(0b1, &[a.clone(), b], 1000)]);
    let found = outcome(&spend(0b1, &[a, to(2, 250_000)], 2000), &records);
    let text = found.expect_err("another amount").to_string();
    assert!(
        text.contains("that one pays 0.00200000 BTC to bcrt1"),
        "{text}"
    );
    assert!(
        text.contains("this one pays 0.00250000 BTC to bcrt1"),
        "{text}"
    );
    assert!(!text.contains("0.003"), "{text}");
}

#[test]
fn a_bump_does_not_let_a_postdated_payment_confirm_earlier() {
    const TIME: u32 = 1_900_000_000;
    const OPEN: u32 = 0xffff_fffd;
    let locked = |fee_sat, (lock_time, sequence)| {
        let mut psbt = rent(1, fee_sat);
        psbt.unsigned_tx.lock_time = LockTime::from_consensus(lock_time);
        psbt.unsigned_tx.input[0].sequence.0 = sequence;
        psbt
    };
    for (before, now, expected) in [
        ((5000, OPEN), (5001, OPEN), Ok(1000)),
        ((5000, OPEN), (4900, OPEN), Ok(1000)),
        ((5000, OPEN), (4899, OPEN), Err(Difference::Earlier(5000))),
        (
            (5000, OPEN),
            (5000, u32::MAX),
            Err(Difference::Earlier(5000)),
        ),
        ((5000, OPEN), (TIME, OPEN), Err(Difference::Earlier(5000))),
        ((5000, u32::MAX), (TIME, OPEN), Ok(1000)),
        ((TIME, OPEN), (TIME, OPEN), Ok(1000)),
        (
            (TIME, OPEN),
            (TIME - 1, OPEN),
            Err(Difference::Earlier(TIME)),
        ),
        ((TIME, OPEN), (5000, OPEN), Err(Difference::Earlier(TIME))),
        ((0, 144), (0, 144), Ok(1000)),
        ((0, 144), (0, OPEN), Err(Difference::Inputs)),
        ((0, 0), (0, OPEN), Ok(1000)),
    ] {
        let records = signed(&[&locked(1000, before)]);
        let found = outcome(&locked(2000, now), &records);
        assert_eq!(found, expected, "{before:?} {now:?}");
    }
}

#[test]
fn only_a_lone_output_may_pay_the_added_fee() {
    let records = signed(&[&spend(0b1, &[to(1, 999_000)], 1000)]);
    for (coins, outputs, is_bump) in [
        (0b1, vec![to(1, 997_000)], true),
        (0b11, vec![to(1, 999_000)], true),
        (0b1, vec![to(2, 997_000)], false),
        (0b1, vec![to(1, 900_000)], false),
        (0b11, vec![to(1, 997_000)], false),
        (0b11, vec![to(1, 1_997_000)], false),
        (0b1, vec![], false),
    ] {
        let found = outcome(&spend(coins, &outputs, 3000), &records);
        assert_eq!(found.is_ok(), is_bump, "{outputs:?}");
    }
    let pair = |fee_sat| spend(0b1, &[to(1, 500_000), to(2, 500_000 - fee_sat)], fee_sat);
    assert!(outcome(&pair(3000), &signed(&[&pair(1000)])).is_err());
}

#[test]
fn the_fee_must_rise_and_stays_limited() {
    let (first, second) = (rent(0b1, 1000), rent(0b1, 5000));
    let records = signed(&[&first, &second]);
    assert_eq!(outcome(&rent(0b1, 6000), &records), Ok(5000));
    assert_eq!(outcome(&rent(0b1, 3000), &records), Ok(1000));
    assert_eq!(outcome(&second, &records), Ok(1000));
    assert_eq!(outcome(&first, &records), Err(Difference::Fee(5000, 1000)));
    let codes = |psbt: &Psbt| {
        let refusals = reviewed(psbt, KIND, &records).refusals(Overrides::default());
        Vec::from_iter(refusals.iter().map(Finding::code))
    };
    assert_eq!(codes(&rent(0b1, 60_000)), ["fee-share-too-high"]);
    let mut unproven = rent(0b1, 6000);
    let parent = unproven.inputs[0].non_witness_utxo.take().expect("proven");
    unproven.inputs[0].witness_utxo = Some(parent.output[0].clone());
    assert_eq!(codes(&unproven), ["missing-previous-transaction"]);
}

#[test]
fn the_inputs_of_others_must_stay() {
    for (before, now, expected) in [
        (0b1001, 0b1011, Ok(1000)),
        (0b1001, 0b0011, Err(Difference::Inputs)),
        (0b0001, 0b1001, Err(Difference::Inputs)),
    ] {
        let records = signed(&[&rent(before, 1000)]);
        assert_eq!(outcome(&rent(now, 2000), &records), expected);
    }
}

#[test]
fn a_version_that_cannot_be_compared_is_not_bumped() {
    let (first, second, last) = (rent(0b01, 1000), rent(0b11, 2000), rent(0b10, 3000));
    let records = signed(&[&first, &second]);
    let forgotten = Difference::Forgotten(txid(&first));
    assert_eq!(outcome(&last, &records[1..]), Err(forgotten));

    let mut released = signed(&[&first]);
    released[0].terms = None;
    assert_eq!(outcome(&second, &released), Err(Difference::Unknown));

    let mut partial = first.clone();
    partial.inputs[0].sighash_type = Some(EcdsaSighashType::AllPlusAnyoneCanPay.into());
    let records = signed(&[&partial]);
    assert_eq!(outcome(&second, &records), Err(Difference::Unknown));
}

#[test]
fn the_records_of_several_keystores_count_once() {
    let (first, second) = (rent(0b01, 1000), rent(0b11, 2000));
    let both = signed(&[&first, &second]);
    let records = [&both[1..], &both[..]].concat();
    assert_eq!(outcome(&rent(0b11, 3000), &records), Ok(2000));
    let missed = Difference::Missed(txid(&first));
    assert_eq!(outcome(&rent(0b10, 3000), &records), Err(missed));
}

#[test]
fn a_batch_cannot_split_a_payment_or_evade_an_earlier_version() {
    let descriptors = keys(KIND).descriptors();
    let differences = |psbts: &[Psbt], records: &[SignedRecord]| {
        let context = Context {
            descriptors: Some(&descriptors),
            signed: records,
            ..Context::default()
        };
        let reviews = review_batch(psbts.to_vec(), context, ChainState::default());
        Vec::from_iter(reviews.iter().map(difference))
    };
    let halves = [rent(0b01, 3000), rent(0b10, 3000)];
    assert_eq!(
        differences(&halves, &signed(&[&rent(0b11, 1000)])),
        [None, Some(Difference::Missed(txid(&halves[0])))]
    );
    let first = rent(0b01, 1000);
    assert_eq!(
        differences(&halves[1..], &signed(&[&first, &rent(0b11, 2000)])),
        [Some(Difference::Missed(txid(&first)))]
    );
}
