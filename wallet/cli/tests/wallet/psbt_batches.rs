//! Several PSBTs in one file.

use serde_json::json;

use crate::hot_program::{HotProgram, text};
use crate::support::ELSEWHERE;

const SIGN: [&str; 5] = ["psbt", "sign", "batch", "-o", "signed"];

/// Creates a PSBT from an amount and further options.
fn draft(program: &HotProgram, options: &[&str]) -> String {
    let to = format!("{ELSEWHERE}:{}", options[0]);
    text(&program.ok(&[&["psbt", "create", "--to", &to], &options[1..]].concat())["psbt"])
}

#[test]
fn a_batch_shows_its_payments_and_can_be_broadcast_twice() {
    let program = HotProgram::funded(&[1_000_000; 2]);
    program.write(
        "batch",
        ["100000", "200000"]
            .map(|sat| draft(&program, &[sat]))
            .join("\r\n"),
    );
    assert_eq!(
        program.fails(&["tx", "broadcast", "batch"], 9),
        "psbt-incomplete"
    );
    let review = program.command(&SIGN).output().expect("runs").stderr;
    let review = String::from_utf8(review).expect("text");
    assert_eq!(review.matches("\npays ").count(), 2, "{review}");
    assert!(review.contains("sent         0.003"), "{review}");
    assert_eq!(
        program.fails(&["psbt", "finalize", "signed"], 2),
        "psbt-batch"
    );
    program.ok(&["psbt", "inspect", "signed", "--require-complete"]);
    let sent = program.ok(&["tx", "broadcast", "signed"]);
    program.mock.mine();
    assert_eq!(program.ok(&["tx", "broadcast", "signed"]), sent);
    program.ok(&["tx", "wait", &text(&sent["txids"][1]), "--timeout=1s"]);
}

#[test]
fn one_bad_psbt_leaves_the_whole_batch_unsigned() {
    let program = HotProgram::funded(&[1_000_000; 3]);
    let good = draft(&program, &["100000"]);
    for (other, exit, code) in [
        (good.clone(), 10, "psbt-malformed"),
        (good[..100].to_owned(), 10, "psbt-malformed"),
        (draft(&program, &["100000"]), 5, "same-payment-signed"),
        (
            draft(&program, &["50000", "--fee-rate=200", "--allow-high-fee"]),
            5,
            "fee-share-too-high",
        ),
    ] {
        program.write(
            "batch",
            json!({"psbts": [good, {"psbt": other}]}).to_string(),
        );
        assert_eq!(program.fails(&SIGN, exit), code);
        assert!(!program.path("signed").exists());
    }
}

#[test]
fn the_fee_limit_applies_to_the_sum() {
    let program = HotProgram::funded(&[100_000_000; 8]);
    // Each pays 141 vB at 9,000 sat/vB, so the eighth exceeds 0.1 BTC.
    let psbts: Vec<_> = (0..8)
        .map(|n| draft(&program, &[&format!("5000000{n}"), "--fee-rate=9000"]))
        .collect();
    program.write("batch", psbts.join("\n"));
    assert_eq!(program.fails(&SIGN, 5), "fee-too-high");
    program.write("batch", psbts[..7].join("\n"));
    program.ok(&SIGN);
}

#[test]
fn yes_does_not_sign_a_payment_again_from_other_coins() {
    let program = HotProgram::funded(&[1_000_000; 2]);
    let (first, again) = (draft(&program, &["100000"]), draft(&program, &["100000"]));
    program.write("first", &first);
    program.write("again", &again);
    program.write("both", format!("{first}\n{again}"));
    let refused = |file| program.fails(&["psbt", "sign", file, "--yes"], 5);
    assert_eq!(refused("both"), "same-payment-signed");
    program.ok(&["psbt", "sign", "first"]);
    assert_eq!(refused("again"), "same-payment-signed");
    program.ok(&["psbt", "sign", "again", "--allow-repeat"]);
}
