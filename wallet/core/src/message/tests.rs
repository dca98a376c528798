use bdk_wallet::{
    KeychainKind,
    bitcoin::{
        Address, Amount, OutPoint, ScriptBuf, TxOut, Txid, address::NetworkUnchecked, hashes::Hash,
        hex::DisplayHex,
    },
};
use serde::Deserialize;

use super::{
    transactions::{message_hash, to_sign, to_spend},
    *,
};
use crate::{
    keys::ScriptKind,
    psbt::KeychainPosition,
    wallet::tests::{keys, payment_to},
};

#[derive(Deserialize)]
struct Vectors {
    hashes: Vec<HashCase>,
    signatures: Vec<Case>,
    refused: Vec<Case>,
    proofs: Vec<Case>,
}

#[derive(Deserialize)]
struct HashCase {
    message: String,
    address: Address<NetworkUnchecked>,
    message_hash: String,
    to_spend: Txid,
    to_sign: Txid,
}

#[derive(Deserialize)]
struct Case {
    message: String,
    address: Address<NetworkUnchecked>,
    signature: String,
    #[serde(default)]
    code: String,
    #[serde(default)]
    amounts: Vec<u64>,
}

fn vectors() -> Vectors {
    serde_json::from_str(include_str!("../../tests/golden/bip322.json")).expect("vectors")
}

fn script(address: &Address<NetworkUnchecked>) -> ScriptBuf {
    address.clone().assume_checked().script_pubkey()
}

const PLACE: KeychainPosition = KeychainPosition {
    keychain: KeychainKind::External,
    index: 3,
};

fn own_script(kind: ScriptKind) -> ScriptBuf {
    let descriptors = keys(kind).descriptors();
    descriptors
        .script_at(PLACE.keychain, PLACE.index)
        .expect("script")
}

#[test]
fn the_official_vectors_hold() {
    let vectors = vectors();
    for case in vectors.hashes {
        let message = case.message.as_bytes();
        let hash = message_hash(message).to_lower_hex_string();
        assert_eq!(hash, case.message_hash);
        let spent = to_spend(&script(&case.address), message);
        assert_eq!(spent.compute_txid(), case.to_spend);
        let signed = to_sign(&spent, std::iter::empty());
        assert_eq!(signed.compute_txid(), case.to_sign);
    }
    for case in &vectors.signatures {
        let script = script(&case.address);
        let check = |message: &str| verify(&script, &case.signature, message.as_bytes());
        assert!(check(&case.message).is_ok(), "{}", case.signature);
        let other = format!("{} ", case.message);
        assert_eq!(check(&other), Err(MessageError::Invalid), "another text");
        let signer = &own_script(ScriptKind::Wpkh);
        let other = verify(signer, &case.signature, case.message.as_bytes());
        assert_eq!(other, Err(MessageError::Invalid), "another signer");
    }
    for case in vectors.refused {
        let refused = verify(&script(&case.address), &case.signature, b"");
        assert_eq!(refused.map_err(|e| e.code()), Err(case.code.as_str()));
    }
    for case in vectors.proofs {
        let proof = verify_reserves(&case.signature, case.message.as_bytes()).expect("valid");
        assert_eq!(proof.challenge, script(&case.address));
        let amounts = proof.coins.iter().map(|(_, coin)| coin.value.to_sat());
        assert_eq!(amounts.collect::<Vec<_>>(), case.amounts);
        let other = verify_reserves(&case.signature, b"another text");
        assert_eq!(other, Err(MessageError::Invalid));
    }
}

#[test]
fn every_kind_of_address_signs_and_is_verified() {
    for kind in ScriptKind::ALL {
        let signature = sign("Grüße\n".as_bytes(), PLACE, &keys(kind)).expect("signed");
        let verified = verify(&own_script(kind), &signature, "Grüße\n".as_bytes());
        let form = match kind {
            ScriptKind::Wpkh | ScriptKind::Tr => Form::Simple,
            _ => Form::Full,
        };
        assert_eq!(verified.map(|it| it.form), Ok(form), "{kind}");
        let old = verify(&own_script(kind), &signature[3..], "Grüße\n".as_bytes());
        assert_eq!(
            old.map(|it| it.form),
            Ok(form),
            "{kind} without its letters"
        );
        assert_eq!(
            verify(&own_script(kind), &signature, b"Gruesse"),
            Err(MessageError::Invalid)
        );
    }
}

#[test]
fn one_changed_character_is_never_accepted() {
    for kind in ScriptKind::ALL {
        let signature = sign(b"text", PLACE, &keys(kind)).expect("signed");
        for at in (0..signature.trim_end_matches('=').len() - 1).step_by(3) {
            let old = &signature[at..=at];
            let new = if old == "A" { "B" } else { "A" };
            let wrong = format!("{}{new}{}", &signature[..at], &signature[at + 1..]);
            assert!(
                verify(&own_script(kind), &wrong, b"text").is_err(),
                "{wrong}"
            );
        }
    }
}

#[test]
fn signatures_of_bitcoin_core_are_verified_for_their_key_only() {
    // Bitcoin Core, test/functional/rpc_signmessagewithprivkey.py (MIT).
    let address = "mpLQjfK79b7CCV4VMJWEWAj5Mpx8Up5zxB";
    let signature =
        "INbVnW4e6PeRmsv2Qgu8NuopvrVjkcxob+sX8OcZG0SALhWybUjzMLPdAsXI46YZGb0KQTRii+wWIQzRpG/U+S0=";
    let script = script(&address.parse().expect("address"));
    let message = b"This is just a test message";
    let verified = verify(&script, signature, message);
    assert_eq!(verified.map(|it| it.form), Ok(Form::Legacy));
    let other = verify(&script, signature, b"This is just a test message.");
    assert_eq!(other, Err(MessageError::Invalid));
    let segwit = verify(&own_script(ScriptKind::Wpkh), signature, message);
    assert_eq!(segwit, Err(MessageError::Invalid));
    let taproot = verify(&own_script(ScriptKind::Tr), signature, message);
    assert_eq!(taproot, Err(MessageError::LegacyAddress));
}

#[test]
fn a_text_is_signed_at_the_limit_and_refused_one_past_it() {
    let keys = keys(ScriptKind::Tr);
    assert!(sign(&[b'x'; MAX_MESSAGE_BYTES], PLACE, &keys).is_ok());
    let long = sign(&[b'x'; MAX_MESSAGE_BYTES + 1], PLACE, &keys);
    assert_eq!(long, Err(MessageError::TooLong));
}

/// Coins of one transaction, on one address.
fn reserves(kind: ScriptKind, count: u32) -> Vec<Reserve> {
    let amounts: Vec<u64> = (1..=u64::from(count)).collect();
    let previous = payment_to(&own_script(kind), &amounts, 7);
    let txid = previous.compute_txid();
    let coin = |(vout, output): (u32, &TxOut)| Reserve {
        outpoint: OutPoint::new(txid, vout),
        output: output.clone(),
        place: PLACE,
        previous: (vout == 0).then(|| previous.clone()),
    };
    (0..).zip(&previous.output).map(coin).collect()
}

#[test]
fn reserves_of_every_kind_are_proven() {
    for kind in ScriptKind::ALL {
        let reserves = reserves(kind, 3);
        let proof = sign_reserves(b"audit", &reserves, &keys(kind)).expect("signed");
        let read = verify_reserves(&proof, b"audit").expect("valid");
        let expected = reserves.iter().map(|it| (it.outpoint, it.output.clone()));
        assert_eq!(read.coins, expected.collect::<Vec<_>>(), "{kind}");
        assert_eq!(read.challenge, own_script(kind));
        assert_eq!(verify_reserves(&proof, b"x"), Err(MessageError::Invalid));
        let message = verify(&own_script(kind), &proof, b"audit");
        assert_eq!(message, Err(MessageError::IsProof));
    }
}

#[test]
fn a_coin_counts_once_and_only_for_its_owner() {
    let keys = keys(ScriptKind::Tr);
    let mut twice = reserves(ScriptKind::Tr, 2);
    twice[1] = twice[0].clone();
    let proof = sign_reserves(b"audit", &twice, &keys).expect("signed");
    assert_eq!(
        verify_reserves(&proof, b"audit"),
        Err(MessageError::Invalid)
    );
    let mut foreign = reserves(ScriptKind::Tr, 2);
    foreign[1].output = TxOut {
        value: Amount::from_sat(1_000_000),
        script_pubkey: own_script(ScriptKind::Wpkh),
    };
    foreign[1].outpoint = OutPoint::new(Txid::hash(b"foreign"), 0);
    assert!(sign_reserves(b"audit", &foreign, &keys).is_err());
    assert_eq!(
        sign_reserves(b"audit", &[], &keys),
        Err(MessageError::NoCoins)
    );
}

#[test]
fn the_cost_of_a_proof_grows_with_its_coins() {
    let keys = keys(ScriptKind::Wpkh);
    let reserves = reserves(ScriptKind::Wpkh, 5_000);
    let started = std::time::Instant::now();
    let proof = sign_reserves(b"audit", &reserves, &keys).expect("signed");
    let read = verify_reserves(&proof, b"audit").expect("valid");
    assert_eq!(read.coins.len(), 5_000);
    println!(
        "5,000 coins: {:?}, {} bytes",
        started.elapsed(),
        proof.len()
    );
}

#[test]
fn an_address_of_another_type_is_not_searched_for() {
    let kinds = [
        ScriptKind::Wpkh,
        ScriptKind::Tr,
        ScriptKind::ShWpkh,
        ScriptKind::Pkh,
    ];
    let wallets = kinds.map(|kind| keys(kind).descriptors());
    for owner in &wallets {
        let script = owner.script_at(KeychainKind::Internal, 3);
        let script = script.expect("a script");
        for wallet in &wallets {
            // A search up to this limit would take days.
            let found = find_position(wallet, &script, u32::MAX);
            assert_eq!(found.map(|it| it.index), (wallet == owner).then_some(3));
        }
    }
}

#[test]
fn a_signature_through_a_timelocked_path_proves_no_control() {
    use bdk_wallet::{
        bitcoin::{
            EcdsaSighashType, Psbt, PublicKey, Sequence, Witness, absolute::LockTime, ecdsa,
            key::Secp256k1, secp256k1::SecretKey, sighash::SighashCache, transaction::Version,
        },
        miniscript::{Miniscript, Segwitv0},
    };
    let (secp, secret) = (
        Secp256k1::new(),
        SecretKey::from_slice(&[1; 32]).expect("a key"),
    );
    let key = PublicKey::new(secret.public_key(&secp));
    for (text, expected) in [
        (format!("pk({key})"), Ok(())),
        (
            format!("and_v(v:pk({key}),older(1000))"),
            Err("signature-inconclusive"),
        ),
        (
            format!("and_v(v:pk({key}),after(1000))"),
            Err("signature-inconclusive"),
        ),
    ] {
        let script = text.parse::<Miniscript<PublicKey, Segwitv0>>();
        let script = script.expect("a miniscript").encode();
        let spent = to_spend(&script.to_p2wsh(), b"audit");
        let mut signed = to_sign(&spent, std::iter::empty());
        (signed.version, signed.lock_time) = (Version::TWO, LockTime::from_consensus(1000));
        signed.input[0].sequence = Sequence(1000);
        let mut psbt = Psbt::from_unsigned_tx(signed.clone()).expect("unsigned");
        let hash = SighashCache::new(&signed).p2wsh_signature_hash(
            0,
            &script,
            Amount::ZERO,
            EcdsaSighashType::All,
        );
        let signature = secp.sign_ecdsa(&hash.expect("a hash").into(), &secret);
        let items = [
            ecdsa::Signature::sighash_all(signature).to_vec(),
            script.to_bytes(),
        ];
        signed.input[0].witness = Witness::from_slice(&items);
        psbt.inputs[0].final_script_witness = Some(signed.input[0].witness.clone());
        psbt.inputs[0].witness_utxo = Some(spent.output[0].clone());

        let message = verify(&script.to_p2wsh(), &encoding::write_full(&signed), b"audit");
        let message = message.expect("valid by BIP322").unconditional();
        assert_eq!(message.map(drop).map_err(|e| e.code()), expected, "{text}");
        let proof = verify_reserves(&encoding::write_proof(&psbt), b"audit");
        assert_eq!(proof.map(drop).map_err(|e| e.code()), expected, "{text}");
    }
}
