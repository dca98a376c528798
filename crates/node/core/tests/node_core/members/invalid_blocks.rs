//! A lone member has no follower that validates its blocks before they are decided.

use synod_engine::{Input, Millis, Output, TimerId};
use synod_node_core::{DutyOutcome, MemberDuties};
use synod_primitives::{Height, Script};
use synod_testkit::{
    Author, MEMBERS_BOOTSTRAP, MEMBERS_START, member_signer, member_spec, open_in_memory,
};

const OP_CHECKMULTISIG: u8 = 0xae;

#[test]
fn a_lone_member_pauses_after_an_invalid_block_and_continues_with_a_valid_one() {
    let spec = member_spec("raft", &[1], 1);
    let start = u64::from(MEMBERS_START + MEMBERS_BOOTSTRAP) + 10;
    let mut node = open_in_memory(&spec, start);
    Author::new(spec, &[]).bootstrap(&mut node);
    let paying = |script: Vec<u8>| {
        MemberDuties::new(
            member_signer(1),
            vec![(Height::GENESIS, Script::new(script))],
        )
    };
    // Each counts as 20 signature operations, and a block may have 20,000.
    let (invalid, valid) = (
        paying(vec![OP_CHECKMULTISIG; 1_001]),
        paying(vec![OP_CHECKMULTISIG]),
    );
    let start = Millis::from_seconds(start);
    valid.start(&mut node, start).expect("memory does not fail");

    let mut timer: Option<(TimerId, Millis)> = None;
    let mut refused: Vec<u64> = Vec::new();
    for elapsed in (0..20_000).step_by(50) {
        let now = start.plus(elapsed);
        if let Some((id, _)) = timer.take_if(|(_, at)| *at <= now) {
            node.notify_engine(now, Input::Timer(id))
                .expect("memory does not fail");
        }
        while node.chain().has_outputs() {
            for output in node.chain_mut().take_outputs() {
                let duties = if refused.len() < 3 { &invalid } else { &valid };
                match duties
                    .process(&mut node, now, output)
                    .expect("memory does not fail")
                {
                    DutyOutcome::ForOthers(Output::SetTimer { id, at }) => timer = Some((id, at)),
                    DutyOutcome::DecisionRefused(..) => refused.push(elapsed),
                    _ => {}
                }
            }
        }
    }
    assert_eq!(refused.len(), 3);
    assert!(
        refused.windows(2).all(|pair| pair[1] - pair[0] >= 2_000),
        "{refused:?}"
    );
    assert!(node.view().height.0 > MEMBERS_BOOTSTRAP);
}
