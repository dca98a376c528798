//! The heap of a member over many blocks. This test is alone in its program, since it counts all allocations.

use std::alloc::System;
use std::sync::Arc;

use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};
use synod_lab::{BaseChain, Network, Setup, Step};
use synod_testkit::member_spec;

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// Blocks after which every bounded cache is full.
const WARM_UP_BLOCKS: u32 = 1_100;
/// How much the spare capacity of growing tables may differ between two measurements, in bytes.
const TOLERANCE: usize = 128 << 10;

fn heap() -> usize {
    let stats = ALLOCATOR.stats();
    stats.bytes_allocated - stats.bytes_deallocated
}

fn setting(name: &str, default: u32) -> u32 {
    std::env::var(name).map_or(default, |it| it.parse().expect("a number"))
}

/// Lets a member run for so many blocks and restarts it; returns the bytes that it held before and after.
///
/// The first figure leaves out the coins cache, which reaches its limit only after far more blocks.
fn run_and_measure(network: &mut Network, blocks: u32) -> [usize; 2] {
    let goal = network.height(0) + blocks;
    let end = network.now() + u64::from(blocks) * 1_000_000;
    assert!(
        !network.run_while(end, |it| it.height(0) < goal),
        "the chain has stopped"
    );
    let coins = network.node(0).expect("it runs").chain().cached_coins();
    let running = heap() - coins.memory_bytes();
    network.apply(&Step::Kill(vec![0]));
    let stopped = heap();
    network.apply(&Step::Start(vec![0]));
    let (running, restarted) = (running - stopped, heap() - stopped);
    println!("height {goal}, after {blocks} blocks: {running} bytes, {restarted} after a restart");
    [running, restarted]
}

#[test]
fn bft_member_memory_grows_only_with_the_utxo_set() {
    let members = u8::try_from(setting("SYNOD_HEAP_MEMBERS", 2)).expect("few members");
    let seeds: Vec<u8> = (1..=members).collect();
    let mut setup = Setup::new(members, 1);
    setup.is_busy = true;
    setup.can_lose_power = false;
    let base = BaseChain::of_spec(member_spec("bft", &seeds, 10), 0);
    let mut network = Network::new(&Arc::new(base), setup);
    let early = run_and_measure(&mut network, WARM_UP_BLOCKS);
    let late = run_and_measure(&mut network, setting("SYNOD_HEAP_BLOCKS", 3_000));
    for (early, late) in early.into_iter().zip(late) {
        assert!(late <= early + TOLERANCE, "{early} bytes, later {late}");
    }
}
