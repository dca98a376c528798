//! The cold wallet as a program: files in, files out.

use std::fs;

use crate::cold_program::{ABOUT, ColdProgram, text, write_payment};
use serde_json::Value;
use synod_wallet_core::psbt;

#[test]
fn a_payment_is_inspected_signed_verified_and_finalized_by_files() {
    for kind in ["wpkh", "tr", "sh-wpkh", "pkh"] {
        let program = ColdProgram::with_wallet(kind);
        let pay = write_payment(&program, "pay.psbt", (400_000, 2));
        let inspected = program.ok(&["psbt", "inspect", text(&pay)]);
        assert_eq!(inspected["sent_sat"], 400_000, "{kind}");
        assert_eq!(inspected["findings"], serde_json::json!([]));
        assert_eq!(inspected["is_complete"], false);
        let signed = program.ok(&["psbt", "sign", text(&pay), "-o", "signed.psbt"]);
        assert_eq!(signed["is_complete"], true, "{kind}");
        let verified = program.ok(&[
            "psbt",
            "verify",
            "signed.psbt",
            "--against",
            text(&pay),
            "--require-complete",
        ]);
        assert_eq!(verified["newly_signed"], serde_json::json!([0]));
        let finalized = program.ok(&["psbt", "finalize", "signed.psbt"]);
        assert!(finalized["hex"].as_str().expect("hex").len() > 200);
    }
}

#[test]
fn standard_output_carries_the_result_only() {
    let program = ColdProgram::with_wallet("wpkh");
    let pay = write_payment(&program, "pay.psbt", (400_000, 2));
    let output = program
        .command(&["psbt", "sign", text(&pay)])
        .output()
        .expect("runs");
    let line = String::from_utf8(output.stdout).expect("text");
    assert_eq!(line.lines().count(), 1);
    assert!(psbt::decode(line.as_bytes()).is_ok());
    let piped = program
        .command(&["psbt", "finalize", "-"])
        .write_stdin(line)
        .output()
        .expect("runs");
    let hex = String::from_utf8(piped.stdout).expect("text");
    assert!(hex.trim_end().bytes().all(|b| b.is_ascii_hexdigit()) && hex.len() > 200);
}

#[test]
fn known_words_give_the_known_address() {
    let data = ColdProgram::with_wallet("wpkh").ok(&["address", "list", "--count", "1"]);
    assert_eq!(
        data[0]["address"],
        "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk"
    );
    let program = ColdProgram::with_wallet("tr");
    let address = "bcrt1p8wpt9v4frpf3tkn0srd97pksgsxc5hs52lafxwru9kgeephvs7rqjeprhg";
    assert_eq!(program.ok(&["address", "list"])[0]["address"], address);
    let issued = [(); 2].map(|()| program.ok(&["address", "new"])["index"].clone());
    assert_eq!(issued, [1, 2], "no payer gets the first address");
    assert_eq!(program.ok(&["address", "verify", address])["index"], 0);
    assert!(
        program.ok(&["address", "qr", address])["qr"]
            .as_str()
            .expect("drawn")
            .lines()
            .count()
            > 10
    );
}

#[test]
fn new_seed_words_are_shown_once_and_recover_the_wallet() {
    let program = ColdProgram::new();
    let made = program.ok(&["create", "one", "--words", "24"]);
    let words = made["seed_words"].as_str().expect("words");
    assert_eq!(words.split(' ').count(), 24);
    fs::write(program.path("again"), words).expect("file");
    let again = program.ok(&["create", "two", "--recover", "--seed-file", "again"]);
    assert_eq!(again["first_address"], made["first_address"]);
    assert!(again["seed_words"].is_null());
    assert_eq!(
        program.ok(&["seed", "-w", "two"])["seed_words"].as_str(),
        Some(words)
    );
    assert_eq!(program.ok(&["list"]).as_array().expect("list").len(), 2);
    assert_eq!(program.fails(&["info"], 2), "wallet-ambiguous");
}

#[test]
fn a_bip39_passphrase_comes_from_a_file_and_leads_to_another_wallet() {
    let program = ColdProgram::new();
    // As Notepad saves them.
    fs::write(
        program.path("seed"),
        format!("\u{feff}1. {}", ABOUT.replace(' ', "\r\n1. ")),
    )
    .expect("file");
    assert_eq!(
        program.fails(&["create", "x", "--recover", "--seed-file", "seed"], 10),
        "seed-numbers"
    );
    fs::write(
        program.path("seed"),
        format!("\u{feff}{}\r\n", ABOUT.to_uppercase()),
    )
    .expect("file");
    fs::write(program.path("25th"), "\u{feff}TREZOR\r\n").expect("file");
    let recover = ["create", "one", "--recover", "--seed-file", "seed"];
    let with = [recover.as_slice(), &["--bip39-passphrase-file", "25th"]].concat();
    let made = program.ok(&with);
    // The address of BIP39's first vector with its passphrase, as other wallets derive it.
    assert_eq!(made["fingerprint"], "b4e3f5ed");
    let shown = program.ok(&["seed"]);
    assert_eq!(
        (&shown["seed_words"], &shown["has_passphrase"]),
        (&Value::from(ABOUT), &Value::from(true))
    );
    let without = [recover.as_slice(), &["--bip39-passphrase"]].concat();
    assert_eq!(program.fails(&without, 5), "wallet-exists");
    let without = without.join(" ").replace("one", "two");
    let without: Vec<&str> = without.split(' ').collect();
    assert_eq!(program.fails(&without, 4), "passphrase-needed");
}

#[test]
fn every_kind_of_failure_has_its_exit_code() {
    let program = ColdProgram::with_wallet("wpkh");
    let pay = write_payment(&program, "pay.psbt", (400_000, 2));
    assert_eq!(program.fails(&["frobnicate"], 2), "usage");
    assert_eq!(
        program.fails(&["psbt", "inspect", "none.psbt"], 3),
        "file-not-found"
    );
    assert_eq!(program.fails(&["info", "none"], 3), "wallet-not-found");
    assert_eq!(program.fails(&["create", "vault"], 5), "wallet-exists");
    assert_eq!(
        program.fails(&["psbt", "finalize", text(&pay)], 9),
        "psbt-incomplete"
    );
    fs::write(program.path("bad.psbt"), "psbt").expect("file");
    assert_eq!(
        program.fails(&["psbt", "inspect", "bad.psbt"], 10),
        "psbt-no-magic"
    );
    fs::write(program.path("password"), "wrong").expect("file");
    assert_eq!(
        program.fails(&["psbt", "sign", text(&pay)], 4),
        "bad-password"
    );
}

#[test]
fn a_command_fails_immediately_without_a_password_source_or_terminal() {
    let program = ColdProgram::with_wallet("wpkh");
    let run = program
        .bare(&["address", "new"])
        .timeout(std::time::Duration::from_secs(10))
        .output()
        .expect("ends");
    assert_eq!(run.status.code(), Some(4));
    assert!(run.stdout.is_empty());
}

#[test]
fn passwords_come_from_standard_input_and_descriptors_too() {
    let program = ColdProgram::with_wallet("wpkh");
    program
        .bare(&["address", "new", "--password-stdin"])
        .write_stdin("right\n")
        .assert()
        .success();
    program
        .bare(&["address", "new", "--password-fd", "0"])
        .write_stdin("right\n")
        .assert()
        .success();
    let mut by_environment = program.bare(&["address", "new"]);
    by_environment
        .env("SYNOD_WALLET_PASSWORD_FILE", program.path("password"))
        .assert()
        .success();
    program
        .bare(&["address", "new", "--password-stdin"])
        .write_stdin("wrong\n")
        .assert()
        .code(4);
}

#[test]
fn a_high_fee_needs_its_own_flag_and_not_yes() {
    let program = ColdProgram::with_wallet("wpkh");
    let pay = write_payment(&program, "pay.psbt", (50_000, 100));
    assert_eq!(
        program.fails(&["psbt", "sign", text(&pay), "--yes"], 5),
        "fee-share-too-high"
    );
    program.ok(&["psbt", "sign", text(&pay), "--allow-high-fee"]);
}

#[test]
fn signing_a_conflicting_payment_requires_allow_replacement() {
    let program = ColdProgram::with_wallet("wpkh");
    let first = write_payment(&program, "first.psbt", (400_000, 2));
    let bump = write_payment(&program, "bump.psbt", (400_000, 3));
    let second = write_payment(&program, "second.psbt", (400_001, 5));
    program.ok(&["psbt", "sign", text(&first)]);
    program.ok(&["psbt", "sign", text(&first)]);
    program.ok(&["psbt", "sign", text(&bump)]);
    assert_eq!(
        program.fails(&["psbt", "sign", text(&second), "--yes"], 5),
        "conflicts-with-signed"
    );
    program.ok(&["psbt", "sign", text(&second), "--allow-replacement"]);
}

#[test]
fn verify_and_combine_reject_a_psbt_that_differs_from_the_original() {
    let program = ColdProgram::with_wallet("wpkh");
    let pay = write_payment(&program, "pay.psbt", (400_000, 2));
    let other = write_payment(&program, "other.psbt", (400_001, 2));
    assert_eq!(
        program.fails(
            &["psbt", "verify", text(&other), "--against", text(&pay)],
            5
        ),
        "psbt-changed"
    );
    assert_eq!(
        program.fails(&["psbt", "combine", text(&other), text(&pay)], 10),
        "psbt-different-transactions"
    );
    assert_eq!(
        program.fails(
            &[
                "psbt",
                "verify",
                text(&pay),
                "--against",
                text(&pay),
                "--require-complete"
            ],
            9
        ),
        "psbt-incomplete"
    );
}

#[test]
fn the_password_can_be_changed_and_labels_stay() {
    let program = ColdProgram::with_wallet("wpkh");
    program.ok(&["label", "set", "bcrt1qx", "rent \u{1b}[31m2027"]);
    fs::write(program.path("new"), "other").expect("file");
    program.ok(&["passwd", "--new-password-file", "new"]);
    assert_eq!(program.fails(&["label", "list"], 4), "bad-password");
    fs::rename(program.path("new"), program.path("password")).expect("renamed");
    assert_eq!(program.ok(&["label", "list"])["bcrt1qx"], "rent [31m2027");
}

#[test]
fn the_files_of_a_wallet_hold_no_secret_in_clear() {
    let program = ColdProgram::with_wallet("wpkh");
    for entry in fs::read_dir(program.path("wallets")).expect("directory") {
        let bytes = fs::read(entry.expect("entry").path()).expect("file");
        let text = String::from_utf8_lossy(&bytes);
        assert!(!text.contains("abandon") && !text.contains("tprv"));
    }
}

#[test]
fn the_exit_codes_are_listed_and_completions_are_written() {
    let program = ColdProgram::new();
    assert_eq!(
        program.ok(&["exit-codes"]).as_array().expect("table").len(),
        13
    );
    assert!(
        program.ok(&["completions", "bash"])["script"]
            .as_str()
            .expect("script")
            .contains("synod-wallet-cold")
    );
}

#[test]
fn a_backup_restores_keys_labels_and_the_next_address() {
    let program = ColdProgram::with_wallet("wpkh");
    let first = program.ok(&["address", "new"])["address"].clone();
    program.ok(&["label", "set", first.as_str().expect("an address"), "rent"]);
    let labels = program.ok(&["label", "list"]);
    program.ok(&["backup", "-o", "file"]);
    fs::remove_dir_all(program.path("wallets")).expect("removed");
    program.ok(&["restore", "file"]);
    assert_eq!(program.ok(&["seed"])["seed_words"], ABOUT);
    assert_eq!(program.ok(&["label", "list"]), labels);
    assert_eq!(program.ok(&["address", "new"])["index"], 2);
}

#[test]
fn a_backup_of_version_2_is_restored() {
    let program = ColdProgram::new();
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/backup-v2.bin");
    assert_eq!(program.ok(&["restore", file])["name"], "vault");
    assert_eq!(program.ok(&["seed"])["seed_words"], ABOUT);
}

#[test]
fn a_backup_of_version_1_is_restored() {
    let program = ColdProgram::new();
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/backup-v1.bin");
    assert_eq!(program.ok(&["restore", file])["name"], "vault");
    assert_eq!(program.ok(&["seed"])["seed_words"], ABOUT);
}
