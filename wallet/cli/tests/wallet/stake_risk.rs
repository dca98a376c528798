//! The checks of a stake transaction's validator.

use serde_json::json;

use crate::hot_program::HotProgram;

const KEY: &str = "0707070707070707070707070707070707070707";
const DELEGATE: [&str; 6] = ["stake", "delegate", "2000000", "--delegate", KEY, "--yes"];

fn staking_wallet() -> HotProgram {
    let program = HotProgram::funded(&[9_000_000]);
    program.mock.chain().has_stake = true;
    program
}

fn list_key(program: &HotProgram, state: &str) {
    program.mock.chain().validators = vec![json!({"delegate": KEY, "name": "bob", "state": state})];
}

fn first_output(program: &HotProgram) -> String {
    program.mock.mine();
    let status = program.ok(&["stake", "status"]);
    status["stake"][0]["outpoint"]
        .as_str()
        .expect("an outpoint")
        .to_owned()
}

#[test]
fn unknown_and_slashed_keys_are_refused_unless_forced() {
    let program = staking_wallet();
    assert_eq!(program.fails(&DELEGATE, 5), "validator-unknown");
    list_key(&program, "slashed");
    assert_eq!(program.fails(&DELEGATE, 5), "validator-slashed");
    program.ok(&[&DELEGATE[..], &["--allow-any-validator"]].concat());
    let unbond = ["stake", "unbond", &first_output(&program), "--yes"];
    // The unbonding period is five blocks.
    for _ in 0..5 {
        assert_eq!(program.fails(&unbond, 5), "validator-slashed");
        program.mock.mine();
    }
    program.ok(&unbond);
}

#[test]
fn the_review_names_the_validator_its_state_and_the_risk() {
    let program = staking_wallet();
    list_key(&program, "jailed");
    let output = program
        .command(&[&DELEGATE[..], &["--dry-run"]].concat())
        .output();
    let review = String::from_utf8(output.expect("runs").stderr).expect("text");
    assert!(review.contains(&format!("{KEY} (bob), jailed")), "{review}");
    assert!(review.contains("at risk      0.01"), "{review}");
}

#[test]
fn unbonding_a_vote_withdraws_it() {
    let program = staking_wallet();
    program.mock.chain().has_votes = true;
    list_key(&program, "active");
    program.ok(&DELEGATE);
    list_key(&program, "slashed");
    program.ok(&["stake", "unbond", &first_output(&program), "--yes"]);
    assert_eq!(program.ok(&["stake", "status"])["stake"], json!([]));
}

fn bond(program: &HotProgram, options: &[&str]) -> String {
    let bond = [
        "stake",
        "bond",
        "2000000",
        "--delegate",
        KEY,
        "--yes",
        "--anchor",
        &"ab".repeat(32),
    ];
    let sent = program.ok(&[&bond[..], options].concat());
    sent["txid"].as_str().expect("a txid").to_owned()
}

#[test]
fn the_last_validator_leaves_only_if_forced() {
    let program = staking_wallet();
    bond(&program, &[]);
    list_key(&program, "active");
    let unbond = ["stake", "unbond", &first_output(&program), "--yes"];
    assert_eq!(program.fails(&unbond, 5), "last-validator");
    program.ok(&[&unbond[..], &["--allow-any-validator"]].concat());
}

#[test]
fn an_unbonding_pays_for_its_unconfirmed_bond() {
    let program = staking_wallet();
    let bond = bond(&program, &["--fee-rate=1"]);
    let unbond = program.ok(&[
        "stake",
        "unbond",
        &format!("{bond}:1"),
        "--fee-rate=10",
        "--yes",
    ]);
    let txids = [bond.as_str(), unbond["txid"].as_str().expect("a txid")];
    let (fee_sat, size_vb) = program
        .mock
        .package(&txids.map(|txid| txid.parse().expect("a txid")));
    assert!(
        fee_sat.abs_diff(10 * size_vb) <= 20,
        "{fee_sat} sat for {size_vb} vB"
    );
}

#[test]
fn a_renewal_keeps_the_commission_unless_it_is_changed() {
    let program = staking_wallet();
    program.mock.chain().has_votes = true;
    bond(&program, &["--name=bob", "--commission=5%"]);
    for (options, tag) in [(&[][..], b"SYC\x05"), (&["--commission=0"], b"SYNR")] {
        let renew = ["stake", "renew", &first_output(&program), "--yes"];
        let sent = program.ok(&[&renew[..], options].concat());
        let txid = sent["txid"].as_str().and_then(|txid| txid.parse().ok());
        let renewal = program.mock.transaction(txid.expect("a txid"));
        assert_eq!(&renewal.output[0].script_pubkey.as_bytes()[2..6], tag);
    }
}

#[test]
fn a_bond_for_the_key_of_another_wallet_is_refused() {
    let program = staking_wallet();
    list_key(&program, "active");
    program.mock.chain().validators[0]["owner"] = json!("cd".repeat(20));
    let second = [
        "stake",
        "bond",
        "2000000",
        "--delegate",
        KEY,
        "--yes",
        "--anchor",
        &"ab".repeat(32),
    ];
    assert_eq!(program.fails(&second, 5), "validator-owned");
    let other_key = "ab".repeat(96);
    assert_eq!(
        program.fails(&[&second[..], &["--proof", &other_key]].concat(), 2),
        "stake-proof"
    );
    let forced = [&second[..], &["--allow-any-validator"]].concat();
    assert_eq!(program.fails(&forced, 5), "validator-owned");
    let own = program.ok(&["stake", "status"])["owner"].clone();
    program.mock.chain().validators[0]["owner"] = own;
    program.ok(&second);
}

#[test]
fn a_partial_unbonding_leaves_the_minimum_and_can_be_bumped() {
    let program = staking_wallet();
    program.mock.chain().has_votes = true;
    list_key(&program, "active");
    program.ok(&DELEGATE);
    program.mock.mine();
    let unbond = |amount| {
        [
            "stake",
            "unbond",
            "--delegate",
            KEY,
            "--yes",
            "--amount",
            amount,
        ]
    };
    assert_eq!(program.fails(&unbond("2000001"), 2), "stake-amount");
    let (_, refused) = program.run(program.command(&unbond("1999000")));
    assert_eq!(refused["error"]["code"], "stake-too-small");
    let message = refused["error"]["message"].to_string();
    assert!(message.contains("0.01000000 BTC"), "{message}");
    let sent = program.ok(&unbond("500000"));
    program.ok(&[
        "bump",
        sent["txid"].as_str().expect("a txid"),
        "--fee-rate=10",
        "--yes",
    ]);
    assert_eq!(program.ok(&["stake", "status"])["bonded_sat"], 1_500_000);
}

#[test]
fn the_wallet_pays_for_an_unbonding_of_several_outputs_above_the_fee_cap() {
    let program = staking_wallet();
    list_key(&program, "active");
    program.ok(&DELEGATE);
    program.ok(&DELEGATE);
    program.mock.mine();
    program.ok(&[
        "stake",
        "unbond",
        "--delegate",
        KEY,
        "--fee-rate=50",
        "--yes",
    ]);
    let stake = &program.ok(&["stake", "status"])["stake"];
    for output in [&stake[0], &stake[1]] {
        assert_eq!(output["kind"], "unbonding");
        assert_eq!(output["amount_sat"], 2_000_000);
    }
}

fn listed(delegate: &str, state: &str, is_voter: bool) -> serde_json::Value {
    json!({"delegate": delegate, "name": null, "state": state, "is_voter": is_voter})
}

#[test]
fn only_a_voter_that_leaves_is_warned_of_a_restored_key() {
    let program = staking_wallet();
    bond(&program, &[]);
    let unbond = ["stake", "unbond", &first_output(&program), "--dry-run"];
    // Three voters need all their votes, and four can spare those of the restored key.
    for (is_voter, others, warns) in [(true, 3, true), (true, 4, false), (false, 3, false)] {
        let other = |byte: u8| listed(&format!("{byte:02x}").repeat(20), "active", true);
        let mut validators = Vec::from_iter((1..=others).map(other));
        validators[0]["votes_above_height"] = json!(900);
        validators.push(listed(
            KEY,
            if is_voter { "active" } else { "standby" },
            is_voter,
        ));
        program.mock.chain().validators = validators;
        let output = program.command(&unbond).output().expect("runs");
        let review = String::from_utf8(output.stderr).expect("text");
        assert!(output.status.success(), "{review}");
        assert_eq!(review.contains("until height 900"), warns, "{review}");
        assert_eq!(
            review.contains("keep its validator running"),
            is_voter,
            "{review}"
        );
    }
}
