//! Files that others prepared to harm who opens them on the machine with the keys.

use std::{fs, process::Output, time::Duration};

use crate::cold_program::{ColdProgram, text, write_payment};
use synod_wallet_core::{
    bitcoin::{Amount, ScriptBuf, TxOut, psbt::Output as PsbtOutput},
    psbt,
    text::grouped,
};

/// Clears a terminal, changes its title and its colours.
const ESCAPES: &str = "\u{1b}[2J\u{1b}]0;x\u{7}\u{9b}31m";

fn assert_harmless(output: &Output) {
    for bytes in [&output.stdout, &output.stderr] {
        let shown = String::from_utf8_lossy(bytes);
        let steers = |c: char| c.is_control() && c != '\n';
        assert!(!shown.contains(steers), "{shown:?}");
    }
}

/// K22: a file of a gigabyte, wherever a file is read.
#[test]
fn k22_a_file_of_a_gigabyte_is_refused_at_once() {
    let program = ColdProgram::with_wallet("wpkh");
    let big = fs::File::create(program.path("big")).expect("made");
    big.set_len(1 << 30).expect("a hole");
    for words in [
        &["psbt", "inspect", "big"][..],
        &["psbt", "sign", "big"],
        &["psbt", "combine", "big", "big"],
        &["label", "import", "big"],
        &["create", "other", "--recover", "--seed-file", "big"],
        &["create", "other", "--watch-only", "big"],
    ] {
        let mut command = program.command(words);
        let output = command.arg("--json").timeout(Duration::from_secs(20));
        let output = output.output().expect("ends");
        let answer = String::from_utf8_lossy(&output.stdout);
        assert!(answer.contains("file-too-large"), "{words:?}: {answer}");
    }
}

/// K22: a name that leads out of the wallet directory.
#[test]
fn k22_a_wallet_name_that_is_a_path_is_rejected() {
    let program = ColdProgram::new();
    for name in ["../out", "/tmp/out", "a/b", "..", "a\u{1b}[2J"] {
        let words = ["create", name, "--recover", "--seed-file", "seed"];
        assert_eq!(program.fails(&words, 2), "wallet-name", "{name:?}");
    }
    assert!(!program.path("out.wallet").exists());
}

/// K22: escape sequences in labels, in data of a transaction and in names of files.
#[test]
fn k22_no_escape_sequence_reaches_the_terminal() {
    let program = ColdProgram::with_wallet("wpkh");
    let pay = write_payment(&program, "pay.psbt", (400_000, 2));
    let mut data = psbt::decode(&fs::read(&pay).expect("file")).expect("a PSBT");
    data.unsigned_tx.output.push(TxOut {
        value: Amount::ZERO,
        script_pubkey: ScriptBuf::new_op_return(b"\x1b[2J\x07"),
    });
    data.outputs.push(PsbtOutput::default());
    fs::write(program.path("data.psbt"), psbt::encode_binary(&data)).expect("file");
    let named = format!("{ESCAPES}.psbt");
    let label = serde_json::json!({
        "type": "addr", "ref": format!("bcrt1qx{ESCAPES}"), "label": format!("{ESCAPES}rent"),
    });
    fs::write(program.path("labels"), label.to_string()).expect("file");
    for words in [
        &["psbt", "inspect", "data.psbt"][..],
        &["psbt", "inspect", &named],
        &["psbt", "sign", text(&pay), "-o", &named],
        &["psbt", "inspect", &named],
        &["psbt", "inspect", &named, &named],
        &["label", "set", "bcrt1qy", ESCAPES],
        &["label", "import", "labels"],
        &["label", "list"],
        &["label", "export", "-o", "\u{1b}[2J.jsonl"],
    ] {
        assert_harmless(&program.command(words).output().expect("runs"));
    }
    assert!(
        program.path(&named).exists(),
        "the file has the name all the same"
    );
}

/// K14: whoever exchanged the address on its way, in the clipboard or a QR code, is seen before anything is signed.
#[test]
fn k14_a_signer_shows_the_whole_address_that_is_paid() {
    let program = ColdProgram::with_wallet("wpkh");
    let pay = write_payment(&program, "pay.psbt", (400_000, 2));
    let review = program.ok(&["psbt", "inspect", text(&pay)]);
    let outputs = review["outputs"].as_array().expect("a list");
    let paid = outputs
        .iter()
        .find(|output| output["amount_sat"] == 400_000);
    let address = paid.expect("the payment")["address"].as_str();
    let address = address.expect("an address");
    let shown = program.command(&["psbt", "inspect", text(&pay)]).output();
    let shown = String::from_utf8(shown.expect("runs").stdout).expect("text");
    assert!(shown.contains(&grouped(address)), "{shown}");
}

#[test]
fn coins_sent_to_an_unspendable_or_unknown_script_need_acceptance() {
    let program = ColdProgram::with_wallet("wpkh");
    let pay = write_payment(&program, "pay.psbt", (400_000, 2));
    let write = |script: &str, sat: u64| {
        let mut changed = psbt::decode(&fs::read(&pay).expect("file")).expect("a PSBT");
        let value = Amount::from_sat(sat);
        changed.unsigned_tx.output[0].value -= value;
        changed.unsigned_tx.output.push(TxOut {
            value,
            script_pubkey: ScriptBuf::from_hex(script).expect("hex"),
        });
        changed.outputs.push(PsbtOutput::default());
        fs::write(program.path("changed"), psbt::encode_binary(&changed)).expect("file");
    };
    for (script, sat) in [("6a0100", 0), ("51024e73", 240)] {
        write(script, sat);
        assert_eq!(
            program.ok(&["psbt", "inspect", "changed"])["findings"],
            serde_json::json!([])
        );
    }
    for (script, sat, code) in [
        ("6a0100", 1, "unspendable-output"),
        ("", 5_000, "unknown-script"),
        ("6002ffff", 5_000, "unknown-script"),
        ("51024e73", 241, "unknown-script"),
    ] {
        write(script, sat);
        assert_eq!(
            program.fails(&["psbt", "sign", "changed", "--yes"], 5),
            code
        );
    }
    program.ok(&["psbt", "sign", "changed", "--allow-unspendable"]);
}
