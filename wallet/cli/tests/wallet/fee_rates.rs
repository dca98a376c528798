//! A requested fee rate is the effective rate, including unconfirmed ancestors.

use synod_wallet_core::bitcoin::Txid;

use crate::{
    hot_program::{HotProgram, text},
    support::{ELSEWHERE, address},
};

/// Runs a command line in which `@` is a foreign address.
fn submit(program: &HotProgram, line: &str) -> Txid {
    let line = line.replace('@', ELSEWHERE);
    let result = program.ok(&Vec::from_iter(line.split(' ').chain(["--yes"])));
    text(&result["txid"]).parse().expect("a txid")
}

/// Sizes are estimated before signing, so they can be off by two virtual bytes.
#[track_caller]
fn assert_rate(program: &HotProgram, package: &[Txid], rate: u64) {
    let (fee, size) = program.mock.package(package);
    assert!(
        fee.abs_diff(rate * size) <= rate * 2,
        "{fee} sat for {size} vB"
    );
}

#[test]
fn a_payment_covers_the_fee_deficit_of_its_unconfirmed_parent() {
    for payee in ["@:200000", "@:200000 --fee-from-amount", "@ --max"] {
        let program = HotProgram::funded(&[900_000]);
        let parent = submit(&program, "send --to @:100000 --fee-rate 1");
        let child = submit(&program, &format!("send --to {payee} --fee-rate 20"));
        assert_rate(&program, &[parent, child], 20);
    }
}

#[test]
fn confirmed_coins_are_selected_if_they_cost_less_than_the_parent() {
    let program = HotProgram::funded(&[900_000]);
    let parent = submit(&program, "send --to @:100000 --fee-rate 1");
    program
        .mock
        .fund(&program.new_address("shop"), &[150_000, 150_000]);
    let slow = submit(&program, "send --to @:400000 --fee-rate 1");
    assert_eq!(
        program.mock.transaction(slow).input[0].previous_output.txid,
        parent
    );
    let fast = submit(&program, "send --to @:200000 --fee-rate 20");
    assert_eq!(program.mock.transaction(fast).input.len(), 2);
    assert_rate(&program, &[fast], 20);
}

#[test]
fn replacements_and_children_reach_the_rate_with_their_ancestors() {
    let program = HotProgram::funded(&[900_000]);
    let parent = submit(&program, "send --to @:100000 --fee-rate 1");
    let child = submit(&program, "send --to @:200000 --fee-rate 10");
    // The child itself already pays 19 sat/vB.
    let bumped = submit(&program, &format!("bump {child} --fee-rate 12"));
    assert_rate(&program, &[parent, bumped], 12);
    let cancelled = submit(&program, &format!("cancel {bumped} --fee-rate 20"));
    assert_rate(&program, &[parent, cancelled], 20);
    let cheapest = submit(&program, &format!("cancel {cancelled}"));
    let last = submit(&program, &format!("cpfp {cheapest} --fee-rate 30"));
    assert_rate(&program, &[parent, cheapest, last], 30);
}

#[test]
fn ancestors_from_others_are_fetched_and_the_review_shows_the_effective_rate() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    let grandparent = program.mock.pay(&address(ELSEWHERE), &[900_000]);
    let parent = program
        .mock
        .pay_on(grandparent, &program.new_address("shop"), 899_900);
    let send = format!("send --to {ELSEWHERE}:500000 --unconfirmed --fee-rate 40");
    let review =
        |options: &[&str]| program.ok(&[&Vec::from_iter(send.split(' ')), options].concat());
    let shown = review(&["--dry-run"]);
    let rate = shown["effective_fee_rate_sat_per_kvb"].as_u64();
    assert!(
        rate.is_some_and(|rate| rate.abs_diff(40_000) < 400),
        "{shown}"
    );
    assert_eq!(
        review(&["--dry-run", "--offline"])["has_unknown_ancestors"],
        true
    );
    let child = submit(&program, &send);
    assert_rate(&program, &[grandparent, parent, child], 40);
    let bumped = submit(&program, &format!("bump {child} --fee-rate 50"));
    assert_rate(&program, &[grandparent, parent, bumped], 50);
}

#[test]
fn the_fee_for_own_ancestors_counts_toward_the_limit_of_a_payment_but_not_of_its_bump() {
    let program = HotProgram::funded(&[900_000]);
    let mut chain =
        Vec::from_iter((0..4).map(|_| submit(&program, "send --to @:100000 --fee-rate 1")));
    // Its own size costs 2,820 sat, and the four ancestors lack 10,716 sat.
    let payee = format!("{ELSEWHERE}:20000");
    let send = ["send", "--to", &payee, "--fee-rate", "20", "--yes"];
    assert_eq!(program.fails(&send, 5), "fee-share-too-high");
    let paid = submit(&program, "send --to @:20000 --fee-rate 1");
    chain.push(submit(&program, &format!("bump {paid} --fee-rate 20")));
    assert_rate(&program, &chain, 20);
}

#[test]
fn a_payout_waits_for_ancestors_that_would_make_its_fee_too_high() {
    let program = HotProgram::funded(&[900_000]);
    for _ in 0..4 {
        submit(&program, "send --to @:100000 --fee-rate 1");
    }
    program.ok(&["payout", "queue", "--fee-rate", "20"]);
    program.ok(&["payout", "add", "--to", &format!("{ELSEWHERE}:20000")]);
    let refusal = program.fails(&["payout", "flush", "--yes"], 5);
    assert_eq!(refusal, "fee-share-too-high");
    let payout = program.ok(&["payout", "show", "1"]);
    assert_eq!(payout["state"], "queued");
    assert!(text(&payout["error"]).contains("unconfirmed transactions with a low fee rate"));
    program.mock.mine();
    let batch = program.ok(&["payout", "flush", "--yes"]);
    assert!(batch["fee_sat"].as_u64().is_some_and(|it| it < 3000));
}

#[test]
fn the_fee_for_ancestors_from_others_counts_toward_the_limit() {
    let program = HotProgram::new();
    program.ok(&["create", "shop"]);
    let grandparent = program.mock.pay(&address(ELSEWHERE), &[900_000]);
    program
        .mock
        .pay_on(grandparent, &program.new_address("shop"), 899_900);
    let send = format!("send --to {ELSEWHERE}:20000 --unconfirmed --fee-rate 65 --yes");
    program.fails(&Vec::from_iter(send.split(' ')), 5);
}
