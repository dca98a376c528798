//! A node that restarts decides like one that keeps running, and leaves a chain that a new node can finalize.

use synod_chainspec::Recovery;
use synod_node_core::{Batch, Storage};
use synod_primitives::Reader;
use synod_seal::{Epoch, SealedHeader, contradicts_by_height};
use synod_testkit::{Author, submit};

use super::renewal::vote_without_blocks;
use super::{ENGINES, spec};
use crate::chain::kit::open_spec;
use crate::chain::staked_chain::Chain;

/// Two nodes with the same keys, of which only one restarts.
struct Twins {
    running: Chain,
    restarted: Chain,
}

impl Twins {
    fn new(engine: &'static str, version: u32) -> Self {
        let chain = || Chain::new(spec(engine, version));
        Self {
            running: chain(),
            restarted: chain(),
        }
    }

    fn both(&mut self, act: impl Fn(&mut Chain)) {
        act(&mut self.running);
        act(&mut self.restarted);
    }

    /// Restarts one node before each slot, cleanly or not; both must seal the same bytes.
    fn compare(&mut self, slots: u64) {
        let Self { running, restarted } = self;
        for _ in 0..slots {
            if restarted.slot.is_multiple_of(3) {
                restarted.restart();
            } else {
                restarted.node = open_spec(&restarted.author.spec, &restarted.disk);
            }
            let decisions = |chain: &mut Chain| {
                let finality = chain
                    .node
                    .chain()
                    .engine()
                    .finality()
                    .expect("an engine with finality");
                chain.next();
                (
                    finality.finalized,
                    finality.justified,
                    finality.prevoted,
                    chain.node.view().hash,
                )
            };
            assert_eq!(
                decisions(restarted),
                decisions(running),
                "slot {}",
                running.slot
            );
        }
    }
}

fn assert_a_new_node_finalizes(chain: &mut Chain) {
    let (last, mut newcomer) = (chain.final_height(), Chain::new(chain.author.spec.clone()));
    chain.run(4);
    for block in &chain.blocks {
        submit(&mut newcomer.node, block, chain.now()).expect("a valid block");
    }
    assert!(newcomer.final_height() >= last);
}

#[test]
fn a_restart_in_any_slot_changes_no_block_and_no_finality() {
    for engine in ENGINES {
        for version in [1, 2] {
            let mut twins = Twins::new(engine, version);
            twins.compare(60);
            assert!(twins.running.final_height().0 > 48);
        }
    }
}

#[test]
fn a_restart_after_epochs_with_votes_but_without_blocks_changes_nothing() {
    // The last gap is longer than the 64 epochs of the vote pool.
    for (last_block, gap) in [(12, 4), (13, 5), (14, 6), (15, 12), (14, 280)] {
        let mut twins = Twins::new("pos", 2);
        twins.both(|chain| {
            chain.run(last_block);
            vote_without_blocks(chain, gap);
        });
        let height = twins.running.node.view().height;
        twins.compare(24);
        assert!(twins.restarted.final_height() > height, "gap {gap}");
        assert_a_new_node_finalizes(&mut twins.restarted);
    }
}

#[test]
fn a_restart_after_a_stall_longer_than_the_vote_pool_changes_nothing() {
    let mut twins = Twins::new("pos", 2);
    twins.both(|chain| {
        chain.run(12);
        let half = Author::new(chain.author.spec.clone(), &[1]);
        let all = std::mem::replace(&mut chain.author, half);
        chain.run(280);
        // A vote without a quorum is not stored, so the stall ends with a block that carries the last one.
        while chain.next().is_empty() || chain.slot % 4 == 2 {}
        chain.author = all;
    });
    let height = twins.running.node.view().height;
    twins.compare(16);
    assert!(twins.restarted.final_height() >= height);
    assert_a_new_node_finalizes(&mut twins.restarted);
}

/// Restarts without the stored justifications, which earlier releases did not have.
fn lose_votes(chain: &mut Chain) {
    let stored = chain
        .disk
        .load()
        .expect("storage works")
        .engine_records
        .expect("records");
    let mut reader = Reader::new(&stored);
    reader.read_bytes(5).expect("the version and the count");
    while reader.read_u64().expect("a key") != 4 {
        let length = reader.read_u32().expect("a length");
        reader.read_bytes(length as usize).expect("a value");
    }
    let mut records = stored.to_vec();
    // The engine ignores a record with an unknown key.
    records[stored.len() - reader.remaining() - 1] = 1;
    let batch = Batch {
        engine_records: Some(records.into()),
        ..Batch::default()
    };
    chain.disk.commit(batch).expect("storage works");
    chain.node = open_spec(&chain.author.spec, &chain.disk);
}

#[test]
fn a_recovery_resumes_finality_after_votes_were_lost() {
    for (version, slots) in [(1, 13), (2, 12), (2, 13), (2, 14), (2, 15)] {
        let mut chain = Chain::new(spec("pos", version));
        chain.run(13);
        vote_without_blocks(&mut chain, 1);
        // Epoch 3 is justified. The votes from it are requested in slot 18, and not signed.
        let now = synod_engine::Millis::from_seconds(chain.author.slot_time(18));
        let timer = synod_engine::Input::Timer(synod_engine::TimerId(1));
        chain.node.handle(now, timer).expect("storage works");
        chain.slot = 20;
        lose_votes(&mut chain);
        let stuck = chain.final_height();
        chain.run(slots);
        let source = |chain: &Chain| chain.node.chain().engine().finality()?.unjustified_source;
        assert_eq!(
            (chain.final_height(), source(&chain)),
            (stuck, Some(Epoch(3)))
        );

        let (tip, mut spec) = (chain.node.view(), chain.author.spec.clone());
        spec.recoveries.push(Recovery {
            height: tip.height,
            hash: tip.hash,
            members: Vec::new(),
            excluded: Vec::new(),
            renew_keys: false,
            justified_epoch: Some(chain.slot.div_ceil(4)),
            signed_height: None,
        });
        chain.author.spec = synod_registry::parse_spec(&spec.format()).expect("a valid spec");
        for _ in 0..16 {
            chain.restart();
            assert_eq!(chain.next().len(), 1);
        }
        assert!(chain.final_height() > tip.height);
        assert_eq!(source(&chain), None);
        assert_a_new_node_finalizes(&mut chain);
    }
}

#[test]
fn a_header_in_each_slot_is_no_sync_progress_without_the_blocks() {
    for engine in ENGINES {
        let (mut peer, mut own) = (Chain::new(spec(engine, 2)), Chain::new(spec(engine, 2)));
        let blocks = peer.run(8);
        let mut progress = Vec::new();
        for block in &blocks {
            let chain = own.node.chain_mut();
            let header = (*block.header(), chain.engine().proof_of(block));
            chain
                .insert_headers(&[header], peer.now())
                .expect("a valid header");
            progress.push(
                chain
                    .sync_progress(block.hash())
                    .expect("it is behind")
                    .steps,
            );
        }
        assert_eq!(progress.first(), progress.last(), "{engine}");
        submit(&mut own.node, &blocks[0], peer.now()).expect("a valid block");
        let after = own.node.chain().sync_progress(peer.node.view().hash);
        assert!(after.map(|it| it.steps) > progress.pop());
    }
}

#[test]
fn a_dpos_restart_during_and_after_a_long_stall_changes_nothing() {
    compare_after_dpos_stall(70);
}

#[test]
#[ignore = "takes half a minute"]
fn a_dpos_restart_after_more_stalled_rounds_than_are_kept_changes_nothing() {
    compare_after_dpos_stall(synod_engine_dpos::MAX_PENDING_ROUNDS as u64 + 2);
}

fn compare_after_dpos_stall(rounds: u64) {
    let mut twins = Twins::new("dpos", 2);
    let set_online = |chain: &mut Chain, keys: &[u8]| {
        chain.author = Author::new(chain.author.spec.clone(), keys);
    };
    twins.both(|chain| {
        chain.run(12);
        set_online(chain, &[1]);
        chain.run(4 * rounds);
    });
    twins.compare(4);
    let height = twins.running.node.view().height;
    twins.both(|chain| set_online(chain, &[1, 2]));
    twins.compare(16);
    assert!(twins.restarted.final_height() >= height);
}

#[test]
fn dpos_blocks_after_a_recovery_contradict_no_lost_block_and_become_final() {
    for version in [1, 2] {
        let Twins {
            running: mut original,
            restarted: mut chain,
        } = Twins::new("dpos", version);
        original.run(10);
        chain.run(10);
        // More than a vote reaches back.
        let lost = original.run(30);
        let signed = original.node.view().height;
        let (tip, mut spec) = (chain.node.view(), chain.author.spec.clone());
        spec.recoveries.push(Recovery {
            height: tip.height,
            hash: tip.hash,
            members: Vec::new(),
            excluded: Vec::new(),
            renew_keys: false,
            justified_epoch: None,
            signed_height: Some(signed),
        });
        chain.author.spec = synod_registry::parse_spec(&spec.format()).expect("a valid spec");
        chain.slot = original.slot;
        chain.restart();
        assert!(submit(&mut chain.node, &lost[0], original.now()).is_err());

        let before = chain.final_height();
        chain.run(30);
        assert_eq!(
            (chain.node.view().height, chain.final_height()),
            (signed, before)
        );
        for _ in 0..12 {
            chain.restart();
            assert_eq!(chain.next().len(), 1);
        }
        assert!(chain.final_height() > signed);
        assert_a_new_node_finalizes(&mut chain);

        let blocks = chain.blocks[chain.bootstrap.len()..].iter().chain(&lost);
        let headers = blocks.map(|it| SealedHeader::of_block(it).expect("a coinbase"));
        let seals: Vec<_> = headers
            .map(|it| it.check(&spec.chain_id().0).expect("a valid seal"))
            .collect();
        for seal in &seals {
            assert!(!seals.iter().any(|it| contradicts_by_height(seal, it)));
        }
    }
}
