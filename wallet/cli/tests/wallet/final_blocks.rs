//! A wallet waits for an explorer that lacks a final block. Each command is a new process, as after a failover.

use serde_json::json;

use crate::hot_program::HotProgram;

/// Returns a wallet with 50,000 sat in one block, and 60,000 sat two blocks later, with the height of that last, final block.
fn with_final_deposit() -> (HotProgram, u32) {
    let program = HotProgram::funded(&[50_000]);
    program.mock.mine();
    program.mock.fund(&program.new_address("shop"), &[60_000]);
    let height = program.mock.chain().tip();
    program.mock.chain().final_height = Some(height);
    assert_eq!(program.ok(&["history"])[0]["final"], true);
    (program, height)
}

fn assert_waits(program: &HotProgram) {
    assert_eq!(program.fails(&["balance"], 7), "explorer-behind");
    let kept = &program.ok(&["history", "--offline"])[0];
    assert_eq!(
        json!([kept["net_sat"], kept["final"]]),
        json!([60_000, true])
    );
}

#[test]
fn a_wallet_waits_until_another_block_is_final_in_the_place_of_its_own() {
    let (program, height) = with_final_deposit();
    program.mock.shorten(1);
    program.mock.lose_mempool();
    // An explorer that rebuilds its index can report finality above its tip.
    for final_height in [None, Some(height - 1), Some(height)] {
        program.mock.chain().final_height = final_height;
        assert_waits(&program);
    }
    program.mock.chain().final_height = Some(height - 1);
    for _ in 0..10 {
        program.mock.mine();
    }
    assert_waits(&program);
    program.mock.chain().final_height = Some(height);
    assert_eq!(program.ok(&["balance"])["confirmed_sat"], 50_000);
}

#[test]
fn a_final_conflict_below_the_final_block_ends_the_wait() {
    let (program, height) = with_final_deposit();
    program.mock.shorten(3);
    program.mock.lose_mempool();
    program.mock.chain().final_height = Some(height - 3);
    let conflict = program.mock.mine();
    assert_waits(&program);
    program.mock.chain().final_height = Some(conflict);
    assert_eq!(program.ok(&["balance"])["confirmed_sat"], 0);
}

#[test]
fn lower_finality_and_the_loss_of_later_blocks_keep_the_final_block() {
    let (program, height) = with_final_deposit();
    program.mock.chain().final_height = Some(height - 1);
    program.mock.fund(&program.new_address("shop"), &[70_000]);
    assert_eq!(program.ok(&["history"])[1]["final"], true);
    program.mock.shorten(1);
    program.mock.lose_mempool();
    assert_eq!(program.ok(&["balance"])["confirmed_sat"], 110_000);
    program.mock.shorten(1);
    assert_waits(&program);
}

#[test]
fn the_rescan_that_the_hint_names_gives_up_only_a_block_that_is_lost() {
    for is_plain in [false, true] {
        let (program, _) = with_final_deposit();
        program.mock.chain().is_plain = is_plain;
        program.mock.chain().final_height = None;
        program.ok(&["sync", "--full"]);
        program.mock.reorganize(1);
        program.mock.lose_mempool();
        assert_waits(&program);
        let (_, refused) = program.run(program.command(&["balance"]));
        program.follow(&refused["error"]["hint"], "sync");
        assert_eq!(program.ok(&["balance"])["confirmed_sat"], 50_000);
    }
}
