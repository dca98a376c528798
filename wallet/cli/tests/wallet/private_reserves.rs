//! Zero-knowledge proofs of reserves, on the command line and over REST.

use serde_json::json;
use synod_api::{
    AmountSat,
    wallet::{
        PrivateReservesStatus as Status, ProvePrivateReserves, VerifyPrivateReserves,
        VerifyReserves,
    },
};
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{Address, Amount, OutPoint, Txid, hashes::Hash as _},
    keys::{AccountKeys, ScriptKind},
    message::private_reserves::{self, Claim, TaprootCoin},
    psbt::KeychainPosition,
};

use crate::hot_program::{HotProgram, text};
use crate::running::{Running, code};
use crate::support::foreign;

fn keys(seed: u8) -> AccountKeys {
    AccountKeys::from_seed(&[seed; 32], ScriptKind::Tr, 0).expect("keys")
}

fn taproot(seed: u8) -> Address {
    let address = keys(seed)
        .descriptors()
        .address_at(KeychainKind::External, 0);
    address.expect("an address")
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
fn a_private_proof_holds_for_its_challenge_and_block() {
    let program = HotProgram::new();
    let mock = &program.mock;
    program.ok(&["create", "shop", "--type", "tr"]);
    mock.pay(&program.new_address("shop"), &[700_000]);
    // Three other keys qualify. A second coin of one key, a small coin and an unconfirmed one do not count.
    let decoy = mock.pay(&taproot(1), &[500_000]);
    mock.pay(&taproot(2), &[900_000, 900_000]);
    mock.pay(&taproot(3), &[900_000]);
    mock.fund(&taproot(4), &[499_999]);
    mock.pay(&taproot(5), &[900_000]);
    let prove = "reserves prove audit --private -o proof --amount";
    let too_many = format!("{prove} 500000 --anonymity-set 5");
    assert_eq!(program.fails(&words(&too_many), 5), "too-few-keys");
    let too_much = format!("{prove} 700001 --anonymity-set 2");
    assert_eq!(program.fails(&words(&too_much), 6), "nothing-to-prove");

    mock.chain().requests.clear();
    let made = program.ok(&words(&format!("{prove} 0.005btc --anonymity-set 4")));
    let block = text(&made["claim"]["block_hash"]);
    let claim = json!({"amount_sat": 500_000, "anonymity_set": 4, "block_hash": block});
    assert_eq!((&made["claim"], &made["own_keys"]), (&claim, &json!(1)));
    // No request names an address or a coin.
    let expected = [
        "/v1/backend-info",
        "/blocks/tip/height",
        "/block-height/1",
        "/taproot-coins?min_sat=500000",
        "/taproot-coins?min_sat=500000&cursor=3",
        &format!("/block/{block}/status"),
    ];
    assert_eq!(mock.chain().requests, expected);

    let verify = words("reserves verify proof audit");
    mock.chain().is_plain = true;
    let verified = program.ok(&verify);
    assert_eq!(verified["claim"], claim);
    assert_eq!(
        (&verified["height"], &verified["spent_since"]),
        (&json!(1), &json!(0))
    );
    let other = words("reserves verify proof other");
    assert_eq!(program.fails(&other, 10), "proof-invalid");

    mock.pay_on(decoy, &foreign(9), 400_000);
    let (exit, result) = program.run(program.command(&verify));
    assert_eq!((exit, &result["data"]["valid"]), (10, &json!(false)));
    assert_eq!(result["error"]["code"], "reserves-partly-spent");
    let verify = words("reserves verify proof audit --allow-partly-spent");
    assert_eq!(program.ok(&verify)["spent_since"], 1);
    mock.mine();
    let output = program.command(&verify).output().expect("runs");
    let shown = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    for part in [
        "anonymity set: 4 distinct keys",
        "spent since: 1 of 4",
        "valid at its block only",
        "not been externally audited",
    ] {
        assert!(shown.contains(part), "{shown}");
    }
    mock.reorganize(2);
    let (exit, result) = program.run(program.command(&verify));
    assert_eq!(exit, 10);
    assert_eq!(result["error"]["code"], "proof-block-inactive");
    assert_eq!(result["data"]["valid"], false);
}

#[test]
fn verification_requires_an_amount_and_reports_that_all_coins_are_spent() {
    let program = HotProgram::new();
    let mock = &program.mock;
    program.ok(&["create", "shop", "--type", "tr"]);
    let own = mock.pay(&program.new_address("shop"), &[7000]);
    let decoy = mock.fund(&taproot(1), &[7000]);
    program.ok(&words(
        "reserves prove audit --private -o private --amount 7000 --anonymity-set 2",
    ));
    program.ok(&words("reserves prove audit -o public"));
    let assert_rejected = |arguments: &[&str], code: &str| {
        let (exit, result) = program.run(program.command(arguments));
        assert_eq!(exit, 10);
        assert_eq!(result["error"]["code"], code);
        assert_ne!(result["data"]["valid"], true);
    };
    for file in ["private", "public"] {
        let verify = |amount| ["reserves", "verify", file, "audit", "--amount", amount];
        assert_eq!(program.ok(&verify("7000"))["valid"], true);
        assert_rejected(&verify("7001"), "reserves-insufficient");
    }
    let verify = words("reserves verify private audit");
    for (coin, code) in [(decoy, "reserves-partly-spent"), (own, "reserves-spent")] {
        mock.pay_on(coin, &foreign(9), 6000);
        assert_rejected(&verify, code);
    }
    assert_rejected(
        &words("reserves verify private audit --allow-partly-spent"),
        "reserves-spent",
    );
    assert_rejected(
        &words("reserves verify private audit --amount 7000"),
        "reserves-spent",
    );
}

#[test]
fn a_correct_proof_of_a_false_claim_is_rejected() {
    let program = HotProgram::new();
    let mock = &program.mock;
    let coin = |seed, txid, vout| TaprootCoin {
        key: taproot(seed).script_pubkey().as_bytes()[2..]
            .try_into()
            .expect("a key"),
        outpoint: OutPoint::new(txid, vout),
    };
    let decoy = coin(2, mock.pay(&taproot(2), &[1000]), 0);
    let foreign_coin = mock.pay(&taproot(3), &[1000]);
    let own = mock.pay(&taproot(1), &[1000, 1000, 999]);
    mock.pay_on(own, &foreign(9), 500);
    let height = mock.mine();
    let block = mock.chain().block(height);
    let later = mock.fund(&taproot(1), &[1000]);
    let unconfirmed = mock.pay(&taproot(1), &[1000]);
    let verify = |txid, vout| {
        let mut coins = vec![coin(1, txid, vout), decoy];
        coins.sort_unstable();
        let amount = Amount::from_sat(1000);
        let claim = Claim {
            block,
            amount,
            coins,
        };
        let (keychain, index) = (KeychainKind::External, 0);
        let position = KeychainPosition { keychain, index };
        let proof = private_reserves::prove(b"audit", &claim, position, &keys(1));
        program.write("proof", proof.expect("proven"));
        program.run(program.command(&words("reserves verify proof audit")))
    };
    assert_eq!(verify(own, 1).0, 0);
    for (what, txid, vout) in [
        ("spent in the block", own, 0),
        ("too small", own, 2),
        ("no such output", own, 3),
        ("no such transaction", Txid::all_zeros(), 0),
        ("of another key", foreign_coin, 0),
        ("the decoy again", decoy.outpoint.txid, 0),
        ("confirmed after the block", later, 0),
        ("unconfirmed", unconfirmed, 0),
    ] {
        let (exit, result) = verify(txid, vout);
        assert_eq!(
            (exit, &result["error"]["code"]),
            (10, &json!("reserves-lost")),
            "{what}"
        );
        assert_eq!(
            result["data"]["lost"],
            json!([format!("{txid}:{vout}")]),
            "{what}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_proof_is_created_and_verified_over_rest() {
    let running = Running::start().await;
    running.faucet(&[1000]).await;
    let opened = running
        .wallets
        .open_from_seed("vault", &[1; 32], ScriptKind::Tr);
    opened.await.expect("opened");
    for seed in 1..=20 {
        running.mock.pay(&taproot(seed), &[1000]);
    }
    running.mock.mine();
    let client = running.client();
    let mut request = ProvePrivateReserves {
        message: "audit".to_owned(),
        amount_sat: AmountSat::new(1000).expect("an amount"),
        anonymity_set: None,
    };
    let made = client.prove_private_reserves("vault", &request).await;
    let made = made.expect("proven");
    assert_eq!(made.claim.anonymity_set, 20);
    let mut required = VerifyPrivateReserves::default();
    required.message.clone_from(&made.message);
    required.proof.clone_from(&made.proof);
    for (sat, expected) in [
        (1000, (true, Status::Unspent)),
        (1001, (false, Status::Insufficient)),
    ] {
        required.amount_sat = AmountSat::new(sat).ok();
        let report = client
            .verify_private_reserves(&required)
            .await
            .expect("a result");
        assert_eq!((report.valid, report.status), expected);
    }
    let refused = code(client.prove_private_reserves("faucet", &request).await);
    assert_eq!(refused, (422, "not-taproot".to_owned()));
    request.anonymity_set = Some(1);
    let refused = code(client.prove_private_reserves("vault", &request).await);
    assert_eq!(refused, (422, "anonymity-set-size".to_owned()));

    let mut proof = required;
    proof.amount_sat = None;
    let result = client.verify_private_reserves(&proof).await;
    let result = result.expect("a result");
    assert_eq!((result.valid, result.claim), (true, Some(made.claim)));
    let public = VerifyReserves {
        message: made.message,
        proof: made.proof,
    };
    let refused = code(client.verify_reserves(&public).await);
    assert_eq!(refused, (422, "proof-is-private".to_owned()));
    proof.message.push('!');
    let result = client.verify_private_reserves(&proof).await;
    let result = result.expect("a result");
    assert_eq!((result.valid, result.claim), (false, None));
    proof.proof.truncate(103);
    let refused = code(client.verify_private_reserves(&proof).await);
    assert_eq!(refused, (422, "proof-malformed".to_owned()));
    running.stop().await;
}
