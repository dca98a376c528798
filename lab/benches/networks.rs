//! How long simulated networks take on this machine: `cargo bench -p synod-lab`, or with a part of a name.

use std::sync::Arc;
use std::time::Instant;

use synod_lab::{
    BaseChain, Comparison, Network, Profile, Report, Setup, double_spend, literature,
    mine_selfishly,
};

fn base(engine: &str, signers: u8, coins: u32) -> Arc<BaseChain> {
    let engine = synod_registry::find(engine).expect("an engine");
    Arc::new(BaseChain::new(engine, signers, coins))
}

/// 1,000 miners with eight neighbours each, for 300 blocks ten minutes apart.
fn miners() -> String {
    let mut setup = Setup::new(0, 1);
    setup.keys = vec![Vec::new(); 1_000];
    setup.profile = Profile::World;
    setup.degree = Some(8);
    setup.block_time = 600_000_000;
    setup.can_lose_power = false;
    let mut network = Network::new(&base("pow", 0, 0), setup);
    network.run_while(u64::MAX, |it| it.height(0) < 300);
    show(&network.report())
}

/// 100 members that decide on 20 blocks.
fn members() -> String {
    let mut setup = Setup::new(100, 1);
    setup.is_busy = true;
    let mut network = Network::new(&base("bft", 100, 0), setup);
    let start = network.height(0);
    network.run_while(u64::MAX, |it| it.height(0) < start + 20);
    show(&network.report())
}

fn show(report: &Report) -> String {
    let traffic = &report.traffic;
    let messages = traffic.votes + traffic.blocks;
    format!(
        "{} blocks, {messages} messages, digest {}",
        report.active, report.digest
    )
}

fn double_spends() -> String {
    let result = double_spend(&base("pow", 1, 1_000), (0.3, 6), 1);
    format!("{} of {}", result.succeeded, result.attempts)
}

fn selfish_miner() -> String {
    let result = mine_selfishly(&base("pow", 1, 0), (0.35, 0.0), 10_000, 1);
    format!("{} of {} blocks", result.own, result.blocks)
}

fn comparison() -> String {
    let what = Comparison::new(7, 5);
    let columns = what.measure(synod_registry::ALL, &|_| {});
    format!("\n{}", what.table(&columns))
}

fn published_values() -> String {
    let lines = literature(3)
        .into_iter()
        .map(|it| format!("\n  {} {it:?}", it.agrees()));
    lines.collect()
}

/// A benchmark's name, and the function that runs it and returns its report.
type Measurement = (&'static str, fn() -> String);

fn main() {
    // `cargo test --all-targets` runs this program too, but only `cargo bench` passes the flag.
    if !std::env::args().any(|it| it == "--bench") {
        return;
    }
    let wanted = std::env::args().skip(1).find(|it| !it.starts_with('-'));
    let all: [Measurement; 6] = [
        ("1,000 miners, 300 blocks", miners),
        ("100 bft members, 20 blocks", members),
        ("1,000 double spends", double_spends),
        ("selfish mining, 10,000 blocks", selfish_miner),
        ("comparison", comparison),
        ("published values", published_values),
    ];
    for (name, run) in all {
        if wanted.as_ref().is_none_or(|it| name.contains(it)) {
            let started = Instant::now();
            let result = run();
            println!("{name}: {:.2} s, {result}", started.elapsed().as_secs_f64());
        }
    }
}
