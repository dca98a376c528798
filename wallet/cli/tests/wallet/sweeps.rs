//! Sweeping private keys.

use synod_api::wallet::SweepKeys;
use synod_wallet_core::{
    NETWORK,
    bdk_wallet::KeychainKind,
    bitcoin::{Address, CompressedPublicKey, Network, PrivateKey, Txid, key::Secp256k1},
    keys::{AccountKeys, ScriptKind},
    mnemonic::SeedWords,
};

use crate::{
    hot_program::{HotProgram, text},
    running::{Running, code},
};

/// The master key of BIP39's first words ("abandon ... about").
const MASTER: &str = "tprv8ZgxMBicQKsPe5YMU9gHen4Ez3ApihUfykaqUorj9t6FDqy3nP6eoXiAo2ssvpAjoLroQxHqr3R5nE3a5dU3DHTjTgJDd7zrbniJr6nrCzd";

fn key() -> PrivateKey {
    PrivateKey::from_slice(&[7; 32], NETWORK).expect("a key")
}

fn segwit_address() -> Address {
    Address::p2wpkh(
        &CompressedPublicKey(key().public_key(&Secp256k1::new()).inner),
        NETWORK,
    )
}

fn with_wallet() -> HotProgram {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    program
}

#[test]
fn wif_keys_are_swept_from_every_kind_of_address_at_the_fee_rate() {
    let (program, secp) = (with_wallet(), Secp256k1::new());
    let public = CompressedPublicKey(key().public_key(&secp).inner);
    let old = PrivateKey::new_uncompressed(key().inner, NETWORK);
    for address in [
        segwit_address(),
        Address::p2pkh(public, NETWORK),
        Address::p2shwpkh(&public, NETWORK),
        Address::p2tr(&secp, public.0.into(), None, NETWORK),
        Address::p2pkh(old.public_key(&secp), NETWORK),
    ] {
        program.mock.fund(&address, &[100_000]);
    }
    program.mock.fund(&segwit_address(), &[300]);
    program.write("keys", format!("p2wpkh:{}\n{old}\n", key()));
    let sweep = ["sweep", "--key-file", "keys", "--fee-rate", "10"];
    let shown = program.ok(&[&sweep[..], &["--dry-run"]].concat());
    assert!(program.mock.chain().posted.is_empty());
    let swept = program.ok(&sweep);
    assert_eq!(
        (&swept["coins"], &swept["coins_left"]),
        (&5.into(), &1.into())
    );
    for field in ["address", "amount_sat", "fee_sat"] {
        assert_eq!(swept[field], shown[field], "{field}");
    }
    let txid: Txid = text(&swept["txid"]).parse().expect("a txid");
    let (fee, size) = program.mock.package(&[txid]);
    assert!(
        (10 * size..11 * size).contains(&fee),
        "{fee} sat for {size} vB"
    );
    assert_eq!(program.ok(&["balance"])["total_sat"], 500_000 - fee);
    assert_eq!(program.fails(&sweep, 6), "nothing-to-sweep");
}

#[test]
fn a_private_descriptor_is_swept_with_its_change_and_past_gaps() {
    let seed = SeedWords::parse(&("abandon ".repeat(11) + "about"))
        .expect("words")
        .seed();
    let keys = AccountKeys::from_seed(&seed[..], ScriptKind::Wpkh, 0).expect("keys");
    for (steps, is_plain) in [("0", false), ("<0;1>", true)] {
        let program = with_wallet();
        program.mock.chain().is_plain = is_plain;
        for (keychain, index) in [
            (KeychainKind::External, 9),
            (KeychainKind::External, 19),
            (KeychainKind::Internal, 3),
        ] {
            let address = keys.descriptors().address_at(keychain, index);
            program.mock.fund(&address.expect("an address"), &[100_000]);
        }
        let mut command = program.command(&["sweep", "--key-file", "-", "--gap-limit", "10"]);
        command.write_stdin(format!("wpkh({MASTER}/84h/1h/0h/{steps}/*)"));
        let (exit, swept) = program.run(command);
        assert_eq!((exit, &swept["data"]["coins"]), (0, &3.into()), "{swept}");
    }
}

#[test]
fn a_sweep_scans_as_far_as_recovery_and_past_the_indexes_of_an_export() {
    let seed = SeedWords::parse(&("abandon ".repeat(11) + "about"))
        .expect("words")
        .seed();
    let keys = AccountKeys::from_seed(&seed[..], ScriptKind::Wpkh, 0).expect("keys");
    let descriptor = format!("wpkh({MASTER}/84h/1h/0h/1/*)");
    let export = |field| format!(r#"{{"descriptors": [{{"desc": "{descriptor}", {field}}}]}}"#);
    let (program, sweep) = (with_wallet(), ["sweep", "--key-file", "keys"]);
    // Each coin is beyond the gap after the earlier ones.
    for (index, file) in [
        (499, descriptor.clone()),
        (1100, export(r#""next_index": 601"#)),
        (1700, export(r#""range": [0, 1700]"#)),
    ] {
        let address = keys.descriptors().address_at(KeychainKind::Internal, index);
        program.mock.fund(&address.expect("an address"), &[100_000]);
        program.write("keys", file);
        assert_eq!(program.ok(&sweep)["coins"], 1, "{index}");
    }
    for field in [r#""next_index": 100001"#, r#""next": 0}, {"next": 0"#] {
        program.write("keys", export(field));
        assert_eq!(program.fails(&sweep, 10), "sweep-keys");
    }
}

#[test]
fn every_key_on_a_line_is_swept_or_reported() {
    let (program, first) = (with_wallet(), key().to_wif());
    let second = PrivateKey::from_slice(&[8; 32], NETWORK).expect("a key");
    let address = Address::p2pkh(second.public_key(&Secp256k1::new()), NETWORK);
    program.mock.fund(&segwit_address(), &[100_000]);
    program.mock.fund(&address, &[100_000]);
    let sweep = ["sweep", "--key-file", "keys", "--dry-run"];
    for line in [
        format!("p2wpkh:{first} p2pkh:{second}"),
        format!("{first},{address},p2pkh:{second}"),
    ] {
        program.write("keys", line);
        assert_eq!(program.ok(&sweep)["coins"], 2);
    }
    for line in [
        format!("p2wpkh:{} p2pkh:{second}", &first[1..]),
        format!("wpkh({first}) pkh({second})"),
        format!("{first} pkh({second})"),
    ] {
        program.write("keys", line);
        assert_eq!(program.fails(&sweep, 10), "sweep-keys");
    }
}

#[test]
fn a_sweep_is_reviewed_and_no_error_repeats_a_key() {
    let program = with_wallet();
    program.mock.fund(&segwit_address(), &[150_000]);
    program.write("keys", key().to_wif());
    program.fails(
        &["sweep", "--key-file", "keys", "--fee-rate", "500", "--yes"],
        5,
    );
    program.fails(&["sweep", "--key-file", "keys", "--fee-rate", "100"], 5);
    assert!(program.mock.chain().posted.is_empty());
    let main = PrivateKey::new(key().inner, Network::Bitcoin).to_wif();
    let deep = format!("wpkh({MASTER}{}/*)", "/0".repeat(255));
    for secret in [
        main,
        key().to_wif()[1..].to_owned(),
        format!("wpkh({MASTER}/x)"),
        deep,
    ] {
        program.write("keys", &secret);
        let (exit, refused) = program.run(program.command(&["sweep", "--key-file", "keys"]));
        assert_eq!(exit, 10, "{refused}");
        assert!(!refused.to_string().contains(&secret[10..30]), "{refused}");
    }
    let (exit, refused) = program.run(program.command(&["sweep", "--key-file", &key().to_wif()]));
    assert!(
        exit == 3 && !refused.to_string().contains(&key().to_wif()),
        "{refused}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_sweeps_after_the_same_review_and_once_per_key() {
    let running = Running::start().await;
    running.faucet(&[1_000]).await;
    running.mock.fund(&segwit_address(), &[100_000]);
    let client = running.client();
    let at = |rate| SweepKeys {
        keys: key().to_wif(),
        fee_rate_sat_vb: Some(rate),
        ..SweepKeys::default()
    };
    assert_eq!(code(client.sweep("faucet", &at(500.0)).await).0, 422);
    running.mock.chain().has_no_node = true;
    assert_eq!(
        code(client.sweep_once("faucet", &at(2.0), "key").await).0,
        503
    );
    running.mock.chain().has_no_node = false;
    let swept = client
        .sweep_once("faucet", &at(2.0), "key")
        .await
        .expect("swept");
    running.mock.mine();
    let repeated = client.sweep_once("faucet", &at(2.0), "key").await;
    assert_eq!(repeated.expect("repeated"), swept);
    assert_eq!(
        code(client.sweep_once("faucet", &at(3.0), "key").await).0,
        409
    );
    assert_eq!(
        code(client.sweep("faucet", &at(2.0)).await).1,
        "nothing-to-sweep"
    );
    let other = SweepKeys {
        keys: format!("wpkh({MASTER}/0/*)"),
        ..at(2.0)
    };
    assert_eq!(
        code(client.sweep_once("faucet", &other, "key").await).0,
        409
    );
    let payment = client
        .payment("faucet", swept.txid.expect("sent"))
        .await
        .expect("a payment");
    assert_eq!(
        (payment.amount_sat, payment.fee_sat),
        (swept.amount_sat, Some(swept.fee_sat))
    );
    let balance = client.balance("faucet").await.expect("a balance");
    assert_eq!(balance.total_sat.to_sat(), 101_000 - swept.fee_sat.to_sat());
    running.stop().await;
}

#[test]
fn a_sweep_pays_for_unconfirmed_parents_whose_coins_are_worth_it() {
    let program = with_wallet();
    let parent = program.mock.pay(&segwit_address(), &[900_000]);
    // This pays for its input of 68 vB, but not for its transaction.
    program.mock.pay(&segwit_address(), &[7_100]);
    program.write("keys", key().to_wif());
    let swept = program.ok(&["sweep", "--key-file", "keys", "--fee-rate", "100"]);
    assert_eq!(swept["coins_left"], 1);
    let child: Txid = text(&swept["txid"]).parse().expect("a txid");
    let (fee, size) = program.mock.package(&[parent, child]);
    assert!(
        (100 * size..100 * (size + 5)).contains(&fee),
        "{fee} sat for {size} vB"
    );
}
