//! Hardware signers. No device is here: a script answers as HWI does (hwilib/_cli.py and docs/examples of version 3),
//! and signs with another wallet's keys.

use std::{fs, os::unix::fs::PermissionsExt};

use assert_cmd::{Command, cargo::cargo_bin};
use synod_api::{
    AmountSat, ClientError, WalletClient,
    wallet::{CreateWallet, PaymentRequest, Recipient, ShowAddress, SignPsbt},
};

use crate::hot_program::{HotProgram, text};
use crate::served::Served;
use crate::support::ELSEWHERE;

const ABOUT: &str =
    "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";
/// The fingerprint of those words' master key.
const FINGERPRINT: &str = "73c5da0a";

const HWI: &str = r#"#!/bin/sh
# Options come as arguments; the command is a line of standard input, split as a shell does.
test "$1 $2" = "--chain regtest" || { echo '{"error": "wrong chain", "code": -7}'; exit; }
read -r line
eval "set -- $line"
# What a test says while a service runs.
touch asked
while test -e waits; do sleep 0.01; done
test ! -e locked || { echo '{"error": "Device is locked", "code": -12}'; exit; }
test ! -e cancelled || { echo '{"error": "canceled by user", "code": -14}'; exit; }
case "$1" in
  enumerate)
    echo '[{"type": "trezor", "model": "trezor_1", "label": "safe", "path": "hid:1", "fingerprint": "73c5da0a", "needs_pin_sent": false, "needs_passphrase_sent": false}, {"type": "ledger", "model": "ledger_nano_x", "path": "usb:2", "error": "Could not open client or get fingerprint information: locked", "code": -12}]' ;;
  signtx)
    test -z "$CANCEL" || { echo '{"error": "signtx canceled by user", "code": -14}'; exit; }
    signed=$(echo "${OTHER:-$2}" | "$WALLET" psbt sign - -w device --yes --allow-repeat)
    echo "{\"psbt\": \"$signed\", \"signed\": true}" ;;
  getdescriptors)
    change=$(echo "$RECEIVE" | sed 's#/0/\*#/1/*#')
    echo "{\"receive\": [\"$RECEIVE\"], \"internal\": [\"$change\"]}" ;;
  displayaddress)
    echo "{\"address\": \"$SHOWN\"}" ;;
esac
"#;

/// A watch-only wallet whose keys the device has.
fn program(kind: &str) -> HotProgram {
    let program = HotProgram::new();
    program.write("seed", ABOUT);
    let recover = ["create", "device", "--recover", "--seed-file", "seed"];
    program.ok(&[recover.as_slice(), &["--type", kind]].concat());
    program.ok(&["export", "watch-only", "-w", "device", "-o", "watch.json"]);
    program.ok(&["create", "shop", "--watch-only", "watch.json"]);
    program.write("hwi", HWI);
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(program.path("hwi"), executable).expect("permissions");
    program
}

fn with_hwi(program: &HotProgram, words: &[&str]) -> Command {
    let mut command = program.command(words);
    let path = format!("{}:/usr/bin:/bin", program.directory.path().display());
    command
        .env("PATH", path)
        .env("WALLET", cargo_bin("synod-wallet"));
    command
}

#[test]
fn a_device_that_returns_another_account_is_refused() {
    let program = program("wpkh");
    let exported = program.ok(&["export", "descriptors", "-w", "device"]);
    let external = exported["external"].as_str().expect("a descriptor");
    let export = |account| {
        let mut command = with_hwi(
            &program,
            &["signer", "export", FINGERPRINT, "--account", account],
        );
        command.env("RECEIVE", external.split('#').next().expect("text"));
        command.output().expect("runs")
    };
    assert!(export("0").status.success());
    assert!(String::from_utf8_lossy(&export("1").stderr).contains("keys of another account"));
}

#[test]
fn a_device_signs_and_its_signatures_are_verified() {
    for kind in ["wpkh", "tr", "pkh"] {
        let program = program(kind);
        program.mock.fund(&program.new_address("shop"), &[500_000]);
        let to = format!("{ELSEWHERE}:200000");
        let create = ["psbt", "create", "-w", "shop", "--to", &to, "-o"];
        program.ok(&[create.as_slice(), &["pay.psbt"]].concat());
        let sign = [
            "psbt",
            "sign",
            "-w",
            "shop",
            "pay.psbt",
            "--signer",
            FINGERPRINT,
        ];
        let (exit, signed) = program.run(with_hwi(&program, &sign));
        assert_eq!(
            (exit, &signed["data"]["is_complete"]),
            (0, &true.into()),
            "{signed}"
        );
        let mut cancelled = with_hwi(&program, &sign);
        cancelled.env("CANCEL", "1");
        let (exit, answer) = program.run(cancelled);
        assert_eq!(
            (exit, text(&answer["error"]["code"])),
            (5, "signer-refused".to_owned())
        );
        // A device that signs another payment than the one that was sent to it.
        program.mock.fund(&program.new_address("shop"), &[500_000]);
        program.ok(&[create.as_slice(), &["other.psbt"]].concat());
        let other = fs::read_to_string(program.path("other.psbt")).expect("file");
        let mut changed = with_hwi(&program, &sign);
        changed.env("OTHER", other.trim());
        let (exit, answer) = program.run(changed);
        assert_eq!(
            (exit, text(&answer["error"]["code"])),
            (5, "psbt-changed".to_owned())
        );
    }
}

#[test]
fn an_address_is_compared_with_what_the_device_shows() {
    let program = program("wpkh");
    let address = program.new_address("shop").to_string();
    let show = ["address", "show", "-w", "shop", &address];
    let mut command = with_hwi(&program, &show);
    command.env("SHOWN", &address);
    assert_eq!(program.run(command).1["data"]["signer"], FINGERPRINT);
    // Trezor and BitBox02 write the same script with testnet's prefix.
    for (shown, exit) in [
        ("tb1qd7spv5q28348xl4myc8zmh983w5jx32cjhkn97", 0),
        ("tb1qw508d6qejxtdg4y5r3zarvary0c5xw7kxpjzsx", 5),
    ] {
        let mut command = with_hwi(&program, &show);
        command.env("SHOWN", shown);
        assert_eq!(program.run(command).0, exit, "{shown}");
    }
    let mut command = with_hwi(&program, &show);
    command.env("SHOWN", "bcrt1qother");
    let (exit, answer) = program.run(command);
    assert_eq!(
        (exit, text(&answer["error"]["code"])),
        (5, "signer-address".to_owned())
    );
}

#[test]
fn devices_are_listed_and_without_hwi_one_sentence_says_how_to_get_it() {
    let program = program("wpkh");
    let (exit, listed) = program.run(with_hwi(&program, &["signer", "list"]));
    assert_eq!(
        (exit, &listed["data"][0]["fingerprint"]),
        (0, &FINGERPRINT.into())
    );
    assert!(listed["data"][1]["error"].is_string(), "a locked one");
    assert_eq!(program.fails(&["signer", "list"], 3), "hwi-missing");
}

#[test]
fn the_keys_of_a_device_make_its_wallet() {
    let program = program("wpkh");
    let exported = program.ok(&["export", "descriptors", "-w", "device"]);
    let receive = text(&exported["external"]);
    let export = ["signer", "export", FINGERPRINT, "-o", "device.txt"];
    let mut command = with_hwi(&program, &export);
    command.env("RECEIVE", without_checksum(&receive));
    assert_eq!(program.run(command).0, 0);
    let made = program.ok(&["create", "ledger", "--watch-only", "device.txt"]);
    assert_eq!(text(&made["first_address"]), ELSEWHERE);
    let mut other = with_hwi(&program, &["signer", "export", "00000000"]);
    other.env("RECEIVE", without_checksum(&receive));
    let (exit, answer) = program.run(other);
    assert_eq!(
        (exit, text(&answer["error"]["code"])),
        (10, "hwi-answer".to_owned())
    );
    let mut lacking = with_hwi(&program, &["signer", "export", FINGERPRINT, "--type", "tr"]);
    lacking.env("RECEIVE", without_checksum(&receive));
    let (exit, answer) = program.run(lacking);
    assert_eq!(
        (exit, text(&answer["error"]["code"])),
        (5, "signer-type".to_owned())
    );
}

/// HWI's script reads other checksums from nowhere.
fn without_checksum(descriptor: &str) -> &str {
    descriptor.split('#').next().unwrap_or_default()
}

/// A service whose machine has HWI.
fn serve(program: &HotProgram) -> Served {
    let exported = program.ok(&["export", "descriptors", "-w", "device"]);
    let receive = text(&exported["external"]);
    let path = format!("{}:/usr/bin:/bin", program.directory.path().display());
    let served = Served::start_with(program, &[], |command| {
        command
            .env("PATH", path)
            .env("WALLET", cargo_bin("synod-wallet"))
            .env("SYNOD_WALLET_PASSWORD_FILE", program.path("password"))
            .env("RECEIVE", without_checksum(&receive))
            .env("SHOWN", ELSEWHERE);
    });
    served.expect("it serves")
}

fn refusal<T>(outcome: Result<T, ClientError>) -> (u16, String) {
    match outcome {
        Err(ClientError::Problem(problem)) => (problem.status, problem.code),
        Err(other) => panic!("no problem document: {other}"),
        Ok(_) => panic!("not refused"),
    }
}

/// Makes the wallet of the device's keys and an unsigned payment of it.
async fn draft(program: &HotProgram, client: &WalletClient) -> SignPsbt {
    let accounts = client.signer_accounts(FINGERPRINT, 0).await.expect("keys");
    let account = &accounts.accounts[0];
    assert_eq!(
        (&account.kind[..], &account.first_address[..]),
        ("wpkh", ELSEWHERE)
    );
    let wallet = CreateWallet {
        name: "ledger".to_owned(),
        external_descriptor: Some(account.external_descriptor.clone()),
        internal_descriptor: Some(account.internal_descriptor.clone()),
        ..CreateWallet::default()
    };
    client.create(&wallet).await.expect("made");
    let address = client.new_address("ledger", None).await.expect("address");
    // The address at index 1 of BIP39's first test vector.
    assert_eq!(
        address.address,
        "bcrt1qd7spv5q28348xl4myc8zmh983w5jx32cs707jh"
    );
    let address = crate::support::address(&address.address);
    program.mock.fund(&address, &[500_000]);
    let wanted = PaymentRequest {
        recipients: vec![Recipient {
            address: ELSEWHERE.to_owned(),
            amount_sat: AmountSat::new(100_000).expect("an amount"),
        }],
        ..PaymentRequest::default()
    };
    let made = client.draft_payment("ledger", &wanted, None).await;
    SignPsbt {
        psbt: made.expect("a PSBT").psbt,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_lists_devices_takes_their_keys_and_has_them_sign() {
    let program = program("wpkh");
    let mut service = serve(&program);
    let client = service.client(&program).await.expect("it serves");
    let signers = client.signers().await.expect("a list").signers;
    assert_eq!(signers[0].fingerprint.as_deref(), Some(FINGERPRINT));
    assert!(signers[1].fingerprint.is_none() && signers[1].error.is_some());
    let unsigned = draft(&program, &client).await;
    let ledger = ("ledger", FINGERPRINT);
    let mut shown = ShowAddress {
        address: ELSEWHERE.to_owned(),
    };
    client.show_on_signer(ledger, &shown).await.expect("shown");
    shown.address = client
        .new_address("ledger", None)
        .await
        .expect("address")
        .address;
    let other = client.show_on_signer(ledger, &shown).await;
    assert_eq!(refusal(other), (422, "signer-address".to_owned()));
    for (state, expected) in [
        ("locked", (409, "signer-locked")),
        ("cancelled", (422, "signer-refused")),
    ] {
        program.write(state, "");
        let refused = refusal(client.sign_on_signer(ledger, &unsigned).await);
        assert_eq!((refused.0, &refused.1[..]), expected);
        fs::remove_file(program.path(state)).expect("removed");
    }
    // While somebody looks at the device nobody else can ask it.
    fs::remove_file(program.path("asked")).expect("it was asked");
    program.write("waits", "");
    let (first, psbt) = (client.clone(), unsigned.clone());
    let signing = tokio::spawn(async move { first.sign_on_signer(ledger, &psbt).await });
    while !program.path("asked").exists() {
        tokio::task::yield_now().await;
    }
    let busy = refusal(client.signers().await);
    assert_eq!(busy, (409, "signer-busy".to_owned()));
    fs::remove_file(program.path("waits")).expect("removed");
    let signed = signing.await.expect("no panic").expect("signed");
    assert_eq!(
        (&signed.signed_inputs[..], signed.is_complete),
        (&[0][..], true)
    );
    service.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_without_hwi_says_how_to_get_it() {
    let program = HotProgram::new();
    let mut service = Served::start(&program, &[]);
    let client = service.client(&program).await.expect("it serves");
    let Err(ClientError::Problem(missing)) = client.signers().await else {
        panic!("there is no HWI");
    };
    assert_eq!((missing.status, &missing.code[..]), (501, "hwi-missing"));
    assert!(
        missing
            .hint
            .is_some_and(|hint| hint.contains("pipx install hwi"))
    );
    let wrong = client.signer_accounts("trezor", 0).await;
    assert_eq!(refusal(wrong).0, 400);
    service.stop();
}
