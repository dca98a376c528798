//! Times to inclusion and finality under pow, pos and dpos follow from each engine's rules.

use std::sync::Arc;

use synod_lab::{BaseChain, Network, Profile, Report, Setup};
use synod_seal::find_seal;

/// Runs 24 payments on 4 nodes. Also returns the number of blocks, and of sealed ones.
fn run(engine: &str, seed: u64) -> (Report, u64, usize) {
    let engine = synod_registry::find(engine).expect("an engine");
    let mut setup = Setup::new(4, seed);
    setup.profile = Profile::Between(10_000, 100_000);
    setup.payments = 24;
    setup.first_payment = 60_000_000;
    setup.timeout = 1_200_000_000;
    let mut network = Network::new(&Arc::new(BaseChain::new(engine, 4, 24)), setup);
    let report = network.finish();
    assert_eq!(report.broken, []);
    let blocks = network.blocks(0);
    let sealed = blocks
        .iter()
        .filter(|it| find_seal(&it.transactions()[0]).is_ok());
    (report, blocks.len() as u64, sealed.count())
}

fn median_ms(mut times_us: Vec<u64>) -> u64 {
    times_us.sort_unstable();
    times_us[times_us.len() / 2] / 1_000
}

#[test]
fn every_payment_becomes_final_after_its_inclusion_and_runs_are_deterministic() {
    for engine in ["pow", "pos", "dpos"] {
        let (report, ..) = run(engine, 1);
        let (included, finalized) = (report.times_to_block(), report.times_to_final());
        assert_eq!((included.len(), finalized.len()), (24, 24), "{engine}");
        assert!(
            included.iter().zip(&finalized).all(|(a, b)| a <= b),
            "{engine}"
        );
        assert_eq!(format!("{:?}", run(engine, 1).0), format!("{report:?}"));
    }
}

#[test]
fn times_to_finality_and_signature_counts_match_the_consensus_rules() {
    // Four delegates of equal rank need at least (T - 1) + T = 5 more blocks of 2 s, and more when
    // their order is shuffled.
    let (dpos, blocks, _) = run("dpos", 2);
    let final_after = median_ms(dpos.times_to_final()) - median_ms(dpos.times_to_block());
    assert!((10_000..16_000).contains(&final_after), "{final_after}");
    assert_eq!(
        dpos.signatures, blocks,
        "one seal per block, and nothing else"
    );
    // A payment waits for at most two slots and the latency of a message.
    assert!(dpos.times_to_block().iter().all(|it| it / 1_000 <= 4_200));
    // Under pos, an epoch's checkpoint is final when the next one has its votes.
    let (pos, blocks, _) = run("pos", 2);
    assert!(median_ms(pos.times_to_final()) > median_ms(dpos.times_to_final()));
    assert!(pos.signatures > blocks, "seals and votes");
    assert!(pos.traffic.vote_bytes > 0 && dpos.traffic.vote_bytes == 0);
    let (pow, _, sealed) = run("pow", 2);
    assert_eq!((pow.signatures, pow.traffic.vote_bytes, sealed), (0, 0, 0));
}
