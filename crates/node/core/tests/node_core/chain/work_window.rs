//! Under proof of work old headers leave memory, and return when a branch needs them.

use bytes::Bytes;
use synod_chainspec::{ChainSpec, genesis_block};
use synod_fixtures::headers_on;
use synod_node_core::{Durability, HeaderSync, MAX_HEADERS_WITHOUT_BLOCK, Node, PreparedBlock};
use synod_primitives::{Block, Height};
use synod_testkit::open_in_memory;

use crate::chain::kit::*;

/// The window of 272 blocks, and the batches between two evictions.
const MAX_HEADERS: usize = 400;
const BATCH: usize = 50;
const START: u64 = NOW - 100_000;

fn regtest() -> ChainSpec {
    synod_registry::preset("regtest").expect("a preset")
}

/// Extends `base` to a height, on a node that holds all headers; returns the blocks from height 1 on.
fn extend(spec: &ChainSpec, base: &[Block], branch: u8, height: u64) -> Vec<Block> {
    let mut node = open_in_memory(spec, NOW);
    give(&mut node, base);
    let new = (base.len() as u64..height).map(|at| mine(&mut node, branch, START + 6 * at));
    base.iter().cloned().chain(new).collect()
}

fn give(node: &mut Node, blocks: &[Block]) {
    for batch in blocks.chunks(BATCH) {
        let raws: Vec<_> = batch.iter().map(|block| block.raw().clone()).collect();
        for result in node
            .submit_blocks(&raws, NOW, Durability::Synced)
            .expect("memory")
        {
            result.expect("a valid block");
        }
    }
}

#[track_caller]
fn node_with(spec: &ChainSpec, blocks: &[Block]) -> (Node, Disk) {
    let disk = Disk::default();
    let mut node = open_spec(spec, &disk);
    give(&mut node, blocks);
    assert!(node.chain().tree().len() <= MAX_HEADERS);
    (node, disk)
}

#[test]
fn a_fork_at_any_depth_wins_under_both_retargeting_rules() {
    for rule in [
        "",
        "half_life_s = 600",
        "half_life_s = 600\n[[amendments]]\nheight = 1\nmax_gap_s = 600",
    ] {
        let text = format!(
            "base = 'devnet'\nname = 'long'\n[pow]\nstart_bits = '2007ffff'\n{rule}\n[bootstrap]\ntime = {START}"
        );
        let spec = synod_registry::parse_spec(&text).expect("a spec");
        let first = extend(&spec, &[], 1, 800);
        let root = node_with(&spec, &first).0.chain().tree().root_height().0 as usize;
        for fork in [0, root - 1, root, root + 1] {
            let second = extend(&spec, &first[..fork], 2, 1300);
            let (mut node, disk) = node_with(&spec, &first);
            give(&mut node, &second[..750]);
            assert_eq!(node.view().hash, first[799].hash());
            node = open_spec(&spec, &disk);
            give(&mut node, &second);
            assert!(node.chain().tree().len() <= MAX_HEADERS);
            let (mut direct, other_disk) = node_with(&spec, &second);
            assert_eq!(node.view(), direct.view());
            assert_eq!(
                coins_after_flush(&mut node, &disk),
                coins_after_flush(&mut direct, &other_disk)
            );
            node = open_spec(&spec, &disk);
            assert!(node.chain().tree().len() <= MAX_HEADERS);
            assert_eq!(mine(&mut node, 3, NOW), mine(&mut direct, 3, NOW));
        }
    }
}

#[test]
fn invalidation_finds_an_evicted_branch_and_reconsidering_undoes_it() {
    let spec = regtest();
    let (short, long) = (extend(&spec, &[], 1, 500), extend(&spec, &[], 2, 1500));
    let (mut node, disk) = node_with(&spec, &[&short[..], &long[..]].concat());
    node.invalidate(long[450].hash(), NOW).expect("known");
    assert_eq!(node.view().hash, short[499].hash());
    give(&mut node, &extend(&spec, &short, 1, 1000));
    node.flush().expect("memory");
    assert!(node.view().heavier_invalid.is_some());
    assert_eq!(open_spec(&spec, &disk).view(), node.view());
    node.reconsider(long[450].hash(), NOW).expect("known");
    assert_eq!(node.view().hash, long[1499].hash());
}

#[test]
fn a_deep_fork_loads_old_headers_only_after_it_has_shown_its_work() {
    let spec = regtest();
    let first = extend(&spec, &[], 1, 1800);
    let second = extend(&spec, &first[..5], 2, 2000);
    let (mut node, _) = node_with(&spec, &first[..1700]);
    assert_eq!(
        submit(&mut node, &second[5]),
        Err("too-little-chainwork".to_owned())
    );
    let headers: Vec<_> = second
        .iter()
        .map(|block| (*block.header(), Bytes::new()))
        .collect();
    let mut sync = HeaderSync::default();
    for page in [0..1000, 1000..2000, 5..1000, 1000..2000] {
        assert!(node.chain().tree().len() <= MAX_HEADERS);
        node.chain_mut()
            .process_headers(&mut sync, &headers[page], true, NOW)
            .expect("valid headers");
    }
    give(&mut node, &first[1700..]);
    assert_eq!(
        node.chain().missing_blocks(second[1999].hash(), 1),
        [second[5].hash()]
    );
    give(&mut node, &second);
    assert_eq!(node.view().hash, second[1999].hash());

    let mut imported = open(&Disk::default());
    let mut import = imported.bulk_import();
    for block in first.iter().chain(&second) {
        import
            .push(PreparedBlock::decode(block.raw()), NOW)
            .expect("memory");
    }
    import.finish(NOW).expect("memory");
    assert_eq!(imported.view(), node.view());
}

#[test]
fn a_pruned_node_follows_forks_down_to_its_first_block() {
    let spec = regtest();
    let first = extend(&spec, &[], 1, 800);
    let (mut node, _) = node_with(&spec, &first);
    assert_eq!(node.prune(100), Ok(true));
    let too_low = extend(&spec, &first[..98], 2, 99);
    assert_eq!(
        submit(&mut node, &too_low[98]),
        Err("bad-fork-prior-to-pruned".to_owned())
    );
    assert!(node.chain().tree().len() <= MAX_HEADERS);
    give(&mut node, &extend(&spec, &first[..99], 2, 801));
    assert_eq!(node.view().height, Height(801));
}

#[test]
fn headers_far_above_the_tip_wait_for_blocks() {
    let mut node = open(&Disk::default());
    let headers =
        headers_on(genesis_block().hash(), 1_700_000_000).map(|header| (header, Bytes::new()));
    let headers: Vec<_> = headers.take(MAX_HEADERS_WITHOUT_BLOCK + 1).collect();
    let refusal = node
        .chain_mut()
        .insert_headers(&headers, NOW)
        .expect_err("one too many");
    assert_eq!(refusal.code, "headers-too-many");
    assert_eq!(
        node.chain().tree().without_block(),
        MAX_HEADERS_WITHOUT_BLOCK
    );
}

#[test]
fn each_stored_block_of_a_better_branch_is_sync_progress() {
    let spec = regtest();
    let own = extend(&spec, &[], 1, 10);
    let better = extend(&spec, &own[..2], 2, 13);
    let (mut node, _disk) = node_with(&spec, &own);
    let headers: Vec<_> = better
        .iter()
        .map(|block| (*block.header(), Bytes::new()))
        .collect();
    node.chain_mut()
        .insert_headers(&headers, NOW)
        .expect("valid");
    let hashes: Vec<_> = better.iter().map(Block::hash).collect();
    let mut steps = 0;
    for next in 2..13 {
        assert_eq!(node.chain().missing_blocks(hashes[12], 100), hashes[next..]);
        let progress = node.chain().sync_progress(hashes[12]).expect("behind");
        assert!(progress.steps > steps, "before block {next}");
        steps = progress.steps;
        give(&mut node, &better[next..=next]);
    }
}
