//! Final blocks leave memory, and the node behaves as if they had not.

use bytes::Bytes;
use synod_fixtures::{Payment, Spendable};
use synod_ledger::MedianTimes as _;
use synod_node_core::{
    Batch, Durability, HeaderSync, MIN_FINAL_WINDOW, Node, NodeError, Placement, Storage as _,
    StorageError,
};
use synod_primitives::{Block, Height};
use synod_testkit::{Author, open_in_memory, submit};

use crate::chain::kit::{Disk, NOW, free, open_spec, try_open_spec_at};
use crate::chain::pos::{finalized, proposal, rival};
use crate::chain::{dpos, pos};

/// Enough for a coinbase to mature.
const SLOTS: u64 = 110;
/// The window, and the blocks that are not final yet.
const MAX_HEADERS: usize = 2 * MIN_FINAL_WINDOW as usize;

/// A chain of several windows.
struct LongChain {
    author: Author,
    disk: Disk,
    node: Node,
    /// From height 1 on.
    blocks: Vec<Block>,
    /// A stored sibling of the first block after the bootstrap.
    stale: Block,
    /// Another sibling, which the node has not seen.
    unseen: Block,
    now: u64,
}

impl LongChain {
    fn new() -> Self {
        let (author, disk) = (pos::author(), Disk::default());
        let mut node = open_spec(&author.spec, &disk);
        let mut blocks = author.bootstrap(&mut node);
        let (stale, unseen) = (rival(&author, &disk, 1), rival(&author, &disk, 2));
        for slot in 1..=SLOTS {
            blocks.extend(author.run_slot(&mut node, slot));
            if slot == 3 {
                assert_eq!(
                    submit(&mut node, &stale, author.slot_time(slot)),
                    Ok(Placement::Side)
                );
            }
        }
        let now = author.slot_time(SLOTS + 1);
        assert!(node.chain().tree().len() <= MAX_HEADERS);
        Self {
            author,
            disk,
            node,
            blocks,
            stale,
            unseen,
            now,
        }
    }

    /// Returns the next block, which spends an old coinbase with a relative lock of `units` times 512 seconds.
    fn block_with_time_lock(&self, units: u32) -> Block {
        let coinbase = &self.blocks[2].transactions()[0];
        let paid = coinbase
            .outputs()
            .iter()
            .position(|output| output.value.sat() > 0);
        let coin = Spendable::of(coinbase, paid.expect("a reward") as u32);
        let payment = Payment::new()
            .spend(&coin)
            .sequence(1 << 22 | units)
            .pay(coin.value(), free(1))
            .build();
        let mut copy = open_spec(&self.author.spec, &Disk::of(self.disk.lock().clone()));
        let proposal = proposal(&self.author, &mut copy, SLOTS + 1);
        let unsealed = copy
            .proposal(&proposal, free(1), vec![payment])
            .expect("on the tip");
        let seal = self.author.reveal(&proposal.seal).expect("its key");
        let signer = self.author.signer(&seal.key).expect("its key");
        signer.seal(&unsealed.block, &seal, &self.author.spec.chain_id().0)
    }
}

#[test]
fn a_start_after_any_commit_loads_only_the_last_blocks() {
    for author in [pos::author(), dpos::author()] {
        let disk = Disk::default();
        let mut node = pos::bootstrapped(&author, &disk);
        for slot in 1..=SLOTS {
            author.run_slot(&mut node, slot);
            assert!(node.chain().tree().len() <= MAX_HEADERS);
        }
        let history = disk.history.lock().expect("no panic");
        for mut storage in history.iter().rev().take(70).cloned() {
            let (height, tip) = storage.load().expect("memory").tip.expect("a tip");
            // A replay of an older block fails.
            storage
                .prune(Height(height.0 - MAX_HEADERS as u32))
                .expect("memory");
            let restarted = open_spec(&author.spec, &Disk::of(storage));
            assert_eq!(restarted.view().hash, tip);
            assert!(restarted.chain().tree().len() <= MAX_HEADERS + MIN_FINAL_WINDOW as usize);
        }
    }
}

#[test]
fn lookups_agree_with_a_node_that_holds_all_headers() {
    let long = LongChain::new();
    let mut whole = open_in_memory(&long.author.spec, NOW);
    for block in &long.blocks {
        submit(&mut whole, block, long.now).expect("valid");
    }
    let (chain, whole) = (long.node.chain(), whole.chain());
    assert_eq!(whole.tree().root_height(), Height::GENESIS);
    assert_eq!(chain.locator(), whole.locator());
    let headers = chain.active_headers(Height(1), u32::MAX).expect("memory");
    assert_eq!(headers.len(), long.blocks.len());
    for (record, block) in headers.iter().zip(&long.blocks) {
        assert_eq!(record.header, *block.header());
        assert_eq!(
            chain.locate(&[long.stale.hash(), block.hash()]),
            Ok(record.height)
        );
        let id = whole.tree().find(block.hash()).expect("in memory");
        assert_eq!(
            chain.median_time_past(record.height),
            whole.tree().median_time_past(id)
        );
    }
    assert_eq!(chain.fork_height(long.stale.hash()), Ok(Height(3)));
    assert_eq!(chain.tree().header_ends().count(), 1);
}

#[test]
fn evicted_blocks_stay_known_and_final() {
    let LongChain {
        mut node,
        blocks,
        stale,
        unseen,
        now,
        ..
    } = LongChain::new();
    for block in blocks.iter().chain([&stale]) {
        assert_eq!(submit(&mut node, block, now), Ok(Placement::Duplicate));
    }
    let refusal = submit(&mut node, &unseen, now).expect_err("it forks too low");
    assert_eq!(refusal.code, "bad-fork-prior-to-finalized");
    for block in &blocks[..finalized(&node).0 as usize] {
        let result = node.invalidate(block.hash(), now);
        assert!(
            matches!(result, Err(NodeError::Refused(refusal)) if refusal.code == "block-is-final")
        );
        assert_eq!(node.reconsider(block.hash(), now), Ok(()));
    }
    for blocks in [&blocks[..10], &blocks[..]] {
        let engine = node.chain().engine();
        let page: Vec<_> = blocks
            .iter()
            .map(|block| (*block.header(), engine.proof_of(block)))
            .collect();
        let progress =
            node.chain_mut()
                .process_headers(&mut HeaderSync::default(), &page, true, now);
        assert_eq!(
            progress.expect("known headers").next,
            blocks.last().map(Block::hash)
        );
    }
    assert_eq!(node.chain_mut().recheck(u32::MAX), Ok(blocks.len() as u32));
}

#[test]
fn bip68_uses_evicted_headers_and_a_read_error_does_not_invalidate_the_block() {
    let mut long = LongChain::new();
    // BIP68: from the median time before the coin's block, which is the time of block 1.
    let age = (long.node.view().median_time - long.blocks[0].header().time) / 512;
    let (due, early) = (
        long.block_with_time_lock(age),
        long.block_with_time_lock(age + 1),
    );
    let refusal = submit(&mut long.node, &early, long.now).expect_err("locked");
    assert_eq!(refusal.code, "bad-txns-nonfinal");

    *long.disk.has_damaged_headers.lock().expect("no panic") = true;
    let result = long.node.submit_blocks(
        std::slice::from_ref(due.raw()),
        long.now,
        Durability::Synced,
    );
    assert!(
        matches!(result, Err(StorageError::Corrupt(_))),
        "{result:?}"
    );
    let repaired = Disk::of(long.disk.lock().clone());
    let mut node = open_spec(&long.author.spec, &repaired);
    assert_eq!(submit(&mut node, &due, long.now), Ok(Placement::Active));
}

#[test]
fn a_checkpoint_below_the_window_is_still_compared() {
    let long = LongChain::new();
    let start_trusting = |block: &Block| {
        let mut spec = long.author.spec.clone();
        spec.trust.checkpoints = vec![(Height(4), block.hash())];
        try_open_spec_at(&spec, &Disk::of(long.disk.lock().clone()), long.now)
    };
    assert!(start_trusting(&long.stale).is_err());
    let mut node = start_trusting(&long.blocks[3]).expect("its own block");
    assert_eq!(long.author.run_slot(&mut node, SLOTS + 1).len(), 1);
}

#[test]
fn a_start_without_the_engine_state_replays_all_blocks_and_evicts_them_again() {
    let mut long = LongChain::new();
    let batch = Batch {
        engine_state: Some(Bytes::new()),
        ..Batch::default()
    };
    long.disk.commit(batch).expect("memory");
    let mut node = open_spec(&long.author.spec, &long.disk);
    assert_eq!(node.view(), long.node.view());
    assert_eq!(long.author.run_slot(&mut node, SLOTS + 1).len(), 1);
    assert!(node.chain().tree().len() <= MAX_HEADERS);
}
