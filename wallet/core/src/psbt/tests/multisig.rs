//! Wallets that several signers share: signing in any order, and attacks by one of them.

use std::num::NonZeroUsize;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Amount, FeeRate, Psbt, ScriptBuf, Sequence, bip32::Xpriv, key::Secp256k1},
    miniscript::psbt::PsbtExt,
};

use super::*;
use crate::{
    NETWORK,
    descriptors::Descriptors,
    keys::ScriptKind,
    signers::{SharedKeys, signer_key},
    wallet::{
        BuildError, Funding, Payment, Recipient, Wallet,
        tests::{foreign_address, funded_wallet, pay},
    },
};

const KINDS: [ScriptKind; 3] = [ScriptKind::Wsh, ScriptKind::ShWsh, ScriptKind::Tr];

fn seed(n: u8) -> [u8; 32] {
    [n; 32]
}

fn shared(kind: ScriptKind, required: usize, signers: &[u8]) -> Descriptors {
    let keys = signers.iter().map(|n| signer_key(&seed(*n), kind, 0));
    let keys: Vec<_> = keys.collect::<Result<_, _>>().expect("keys");
    Descriptors::of_signers(kind, required, &keys).expect("descriptors")
}

fn funded(descriptors: &Descriptors) -> Wallet {
    funded_wallet(descriptors, &[1_000_000, 2_000_000])
}

fn reviewed(psbt: &Psbt, descriptors: &Descriptors) -> Review {
    let context = Context {
        descriptors: Some(descriptors),
        ..Context::default()
    };
    review(psbt.clone(), context)
}

fn sign(psbt: &Psbt, descriptors: &Descriptors, signers: &[u8]) -> Psbt {
    let mut keys = SharedKeys::new(descriptors);
    for n in signers {
        assert_eq!(keys.add_seed(&seed(*n)).expect("a seed"), 1, "signer {n}");
    }
    let permitted = reviewed(psbt, descriptors).permit(Overrides::default());
    keys.sign(permitted.expect("permitted"))
        .expect("signed")
        .psbt
}

fn refusals(psbt: &Psbt, descriptors: &Descriptors) -> Vec<&'static str> {
    let refused = reviewed(psbt, descriptors).refusals(Overrides::default());
    refused.iter().map(Finding::code).collect()
}

#[test]
fn two_of_three_sign_in_any_order_and_the_payment_is_complete() {
    for kind in KINDS {
        let descriptors = shared(kind, 2, &[1, 2, 3]);
        let psbt = pay(&mut funded(&descriptors), 300_000).expect("built");
        assert_eq!(reviewed(&psbt, &descriptors).missing_signatures(), Some(2));
        for pair in [[1, 2], [3, 1], [2, 3]] {
            let first = sign(&psbt, &descriptors, &pair[..1]);
            assert_eq!(reviewed(&first, &descriptors).missing_signatures(), Some(1));
            assert!(
                finalize(first.clone()).is_err(),
                "{kind}: one is not enough"
            );
            // One after the other, and both apart.
            let passed_on = sign(&first, &descriptors, &pair[1..]);
            let apart = sign(&psbt, &descriptors, &pair[1..]);
            let joined = combine(apart, [first]).expect("one transaction");
            for whole in [passed_on, joined] {
                assert_eq!(reviewed(&whole, &descriptors).missing_signatures(), Some(0));
                let (_, transaction) = finalize(whole).expect("complete");
                let estimated = reviewed(&psbt, &descriptors).size_vb;
                let actual = transaction.vsize() as u64;
                assert!(
                    estimated >= actual && estimated <= actual + 3,
                    "{kind}: {estimated} for {actual}"
                );
            }
        }
        let all = sign(&psbt, &descriptors, &[1, 2, 3]);
        assert!(finalize(all).is_ok(), "{kind}: more than enough");
    }
}

#[test]
fn outside_programs_and_this_one_sign_for_each_other() {
    let descriptors = shared(ScriptKind::Wsh, 2, &[1, 2]);
    let psbt = pay(&mut funded(&descriptors), 300_000).expect("built");
    let master = Xpriv::new_master(NETWORK, &seed(2)).expect("a seed");
    for ours_first in [true, false] {
        let mut passed = psbt.clone();
        if ours_first {
            passed = sign(&passed, &descriptors, &[1]);
        }
        // rust-bitcoin signs by what the PSBT says alone, as other programs do.
        passed.sign(&master, &Secp256k1::new()).expect("signs");
        if !ours_first {
            passed = sign(&passed, &descriptors, &[1]);
        }
        let secp = Secp256k1::verification_only();
        let theirs = passed.clone().finalize(&secp).expect("finalized there");
        let theirs = theirs.extract(&secp).expect("a transaction");
        assert_eq!(finalize(passed).expect("finalized here").1, theirs);
    }
}

/// K09 with several signers: a cosigner puts another key, or another number of signatures, into the change output.
#[test]
fn change_with_a_replaced_cosigner_key_is_refused() {
    for kind in KINDS {
        let descriptors = shared(kind, 2, &[1, 2, 3]);
        let honest = pay(&mut funded(&descriptors), 300_000).expect("built");
        let change = descriptors.script_at(KeychainKind::Internal, 0);
        let change = change.expect("a script");
        let outputs = &honest.unsigned_tx.output;
        let at = outputs.iter().position(|it| it.script_pubkey == change);
        let at = at.expect("there is change");
        for other in [shared(kind, 2, &[1, 2, 9]), shared(kind, 1, &[1, 2, 3])] {
            let mut psbt = honest.clone();
            let stolen = other.at(KeychainKind::Internal, 0).expect("in range");
            psbt.unsigned_tx.output[at].script_pubkey = stolen.script_pubkey();
            psbt.outputs[at] = bdk_wallet::bitcoin::psbt::Output::default();
            psbt.update_output_with_descriptor(at, &stolen)
                .expect("it says whose it claims to be");
            assert_eq!(refusals(&psbt, &descriptors), ["false-change"], "{kind}");
            // Without the claim it is shown as what it is: a payment to somebody else.
            psbt.outputs[at] = bdk_wallet::bitcoin::psbt::Output::default();
            let review = reviewed(&psbt, &descriptors);
            assert_eq!(review.outputs[at].role, Role::Payment, "{kind}");
        }
    }
}

#[test]
fn foreign_scripts_lying_amounts_and_hash_types_are_refused() {
    let descriptors = shared(ScriptKind::Wsh, 2, &[1, 2]);
    let honest = pay(&mut funded(&descriptors), 300_000).expect("built");
    let mut psbt = honest.clone();
    psbt.inputs[0].witness_script = Some(ScriptBuf::new_op_return([0; 3]));
    assert_eq!(refusals(&psbt, &descriptors), ["unexpected-script"]);
    let mut psbt = honest.clone();
    psbt.inputs[0].non_witness_utxo = None;
    assert_eq!(
        refusals(&psbt, &descriptors),
        ["missing-previous-transaction"]
    );
    let mut psbt = honest;
    psbt.inputs[0].sighash_type = Some(bdk_wallet::bitcoin::EcdsaSighashType::None.into());
    assert_eq!(refusals(&psbt, &descriptors), ["unusual-sighash"]);
}

#[test]
fn signatures_alone_are_enough_where_the_shared_wallet_has_the_rest() {
    for kind in KINDS {
        let descriptors = shared(kind, 2, &[1, 2]);
        let mut wallet = funded(&descriptors);
        let psbt = pay(&mut wallet, 300_000).expect("built");
        let signed = sign(&psbt, &descriptors, &[1, 2]);
        let mut trimmed = Psbt::from_unsigned_tx(psbt.unsigned_tx.clone()).expect("unsigned");
        for (input, signed) in trimmed.inputs.iter_mut().zip(&signed.inputs) {
            input.partial_sigs.clone_from(&signed.partial_sigs);
            input.tap_script_sigs.clone_from(&signed.tap_script_sigs);
        }
        assert!(finalize(trimmed.clone()).is_err(), "{kind}");
        wallet.restore(&mut trimmed);
        assert!(finalize(trimmed).is_ok(), "{kind}");
    }
}

#[test]
fn a_seed_that_takes_no_part_adds_no_keys() {
    let mut keys = SharedKeys::new(&shared(ScriptKind::Wsh, 1, &[1, 2]));
    assert_eq!(keys.add_seed(&seed(3)).expect("a seed"), 0);
    assert_eq!(keys.count(), 0);
}

/// Liana's policies with the signers of their primary path; signer 3 alone recovers after six blocks.
fn liana() -> Vec<(Descriptors, &'static [u8])> {
    let key = |n| signer_key(&seed(n), ScriptKind::Wsh, 0).expect("a key");
    let [a, b, c] = [1, 2, 3].map(|n| format!("{}/<0;1>/*", key(n)));
    let again = format!("{}/<2;3>/*", key(1));
    let nums = "50929b74c1a04954b78b4b6035e97a5e078a5a0f28ec96d547bfee9ace803ac0";
    let policies: [(String, &[u8]); 4] = [
        (
            format!("wsh(or_d(pk({a}),and_v(v:pkh({c}),older(6))))"),
            &[1],
        ),
        (format!("tr({a},and_v(v:pk({c}),older(6)))"), &[1]),
        (
            format!(
                "wsh(or_d(multi(2,{a},{b}),and_v(v:thresh(1,pkh({again}),a:pkh({c})),older(6))))"
            ),
            &[1, 2],
        ),
        (
            format!("tr({nums},{{and_v(v:multi_a(1,{again},{c}),older(6)),multi_a(2,{a},{b})}})"),
            &[1, 2],
        ),
    ];
    let parse =
        |(text, primary): (String, _)| (Descriptors::parse_multipath(&text).expect(&text), primary);
    policies.map(parse).into()
}

#[test]
fn a_policy_is_spent_by_its_primary_keys_and_by_recovery_keys_only_with_the_timelock() {
    for (descriptors, primary) in liana() {
        let mut psbt = pay(&mut funded(&descriptors), 300_000).expect("built");
        let review = reviewed(&psbt, &descriptors);
        assert_eq!(
            (review.sent_sat, review.missing_signatures()),
            (300_000, Some(primary.len()))
        );
        assert!(finalize(sign(&psbt, &descriptors, primary)).is_ok());
        let mut recovery = SharedKeys::new(&descriptors);
        recovery.add_seed(&seed(3)).expect("a seed");
        let early = recovery.sign(review.permit(Overrides::default()).expect("permitted"));
        assert_eq!(early.expect_err("no timelock").code(), "recovery-key");
        if primary.len() == 2 {
            assert!(finalize(sign(&psbt, &descriptors, &[1])).is_err());
        }
        for input in &mut psbt.unsigned_tx.input {
            input.sequence = Sequence::from_height(6);
        }
        for signer in [1, 3] {
            assert!(
                finalize(sign(&psbt, &descriptors, &[signer])).is_ok(),
                "{signer}"
            );
        }
    }
}

#[test]
fn each_recovery_path_is_built_with_its_own_timelock() {
    let key = |n| signer_key(&seed(n), ScriptKind::Wsh, 0).expect("a key");
    let [a, b, c] = [1, 2, 3].map(|n| format!("{}/<0;1>/*", key(n)));
    // The wallet's coins have 11 confirmations.
    for (last, is_expired) in [(11, true), (12, false)] {
        let text = format!("tr({a},{{and_v(v:pk({c}),older({last})),and_v(v:pk({b}),older(6))}})");
        let descriptors = Descriptors::parse_multipath(&text).expect("a policy");
        let wallet = funded(&descriptors);
        let coin = wallet.coins()[0].outpoint;
        for (amount, from) in [(None, vec![]), (Some(Amount::from_sat(9_000)), vec![coin])] {
            let build = |path| {
                wallet.build_payment(&Payment {
                    recipients: vec![Recipient {
                        address: foreign_address(9),
                        amount,
                        reference: None,
                    }],
                    fee_rate: FeeRate::BROADCAST_MIN,
                    reserved: Vec::new(),
                    funding: Funding {
                        from: from.clone(),
                        recovery_path: NonZeroUsize::new(path),
                        ..Funding::default()
                    },
                })
            };
            let first = build(1).expect("expired");
            assert!(finalize(sign(&first, &descriptors, &[2])).is_ok());
            assert_eq!(first.unsigned_tx.input[0].sequence.0, 6);
            match build(2) {
                Ok(psbt) if is_expired => {
                    assert!(finalize(sign(&psbt, &descriptors, &[3])).is_ok());
                }
                Err(BuildError::Timelocked { blocks_left: 1, .. }) if !is_expired => {}
                other => panic!("older({last}): {other:?}"),
            }
        }
    }
}
