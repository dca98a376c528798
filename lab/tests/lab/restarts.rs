//! Restarts change no decision, and any order of them ends in one chain.

use std::sync::Arc;

use synod_lab::{BaseChain, Network, Setup, Step};

const SECOND: u64 = 1_000_000;

/// Describes what a node has decided: its tip, what is final, and who makes the next blocks.
fn decisions(network: &Network, at: u32) -> String {
    let (node, now) = (network.node(at).expect("it runs"), network.clock(at));
    let engine = node.chain().engine();
    let finality = engine
        .finality()
        .map(|it| (it.finalized, it.justified, it.prevoted));
    let turns = engine.validators(now).map(|it| it.turns);
    let members = engine.members(now).map(|it| (it.at, it.quorum, it.changes));
    format!("{:?} {finality:?} {turns:?} {members:?}", node.view())
}

#[test]
fn a_node_of_any_engine_restarts_with_the_decisions_that_it_had() {
    for engine in synod_registry::ALL {
        let mut setup = Setup::new(4, 1);
        setup.has_handshakes = true;
        setup.block_time = 2 * SECOND;
        let mut network = Network::new(&Arc::new(BaseChain::new(engine, 4, 100)), setup);
        for slot in 1..=100_u32 {
            network.apply(&Step::Pay(vec![0]));
            network.run_until(u64::from(2 * slot + 1) * SECOND);
            let at = 1 + slot % 3;
            let before = decisions(&network, at);
            if slot.is_multiple_of(5) {
                network.close(at);
            } else {
                network.apply(&Step::Kill(vec![at]));
            }
            network.apply(&Step::Start(vec![at]));
            assert_eq!(
                decisions(&network, at),
                before,
                "{}, slot {slot}",
                engine.name
            );
        }
        // Several times the window of final blocks that a node keeps in memory.
        assert!(network.blocks(0).len() > 48, "{}", engine.name);
        assert_eq!(network.finish().broken, [], "{}", engine.name);
    }
}

#[test]
fn a_node_that_sealed_alone_adopts_the_final_branch_however_much_shorter_it_is() {
    for (name, lead) in [("pos", 1100), ("dpos", 200)] {
        let engine = synod_registry::find(name).expect("an engine");
        let mut setup = Setup::new(4, 1);
        setup.has_handshakes = true;
        setup.plan = "20s split 0,1,2/3; 90s lose-duties 0,1,2"
            .parse()
            .expect("a plan");
        let mut network = Network::new(&Arc::new(BaseChain::new(engine, 4, 0)), setup);
        let is_short = |network: &Network| network.height(3) < network.height(0) + lead;
        assert!(!network.run_while(20_000 * SECOND, is_short), "{name}");
        let height = network.height(0);
        network.apply(&Step::Heal);
        network.run_until(network.now() + 150 * SECOND);
        assert!(
            (0..4).all(|at| network.settled_height(at) > height),
            "{name}"
        );
        assert_eq!(network.broken(), [], "{name}");
    }
}

#[test]
fn a_validator_waits_30_seconds_for_blocks_that_do_not_come_and_then_seals() {
    for name in ["pos", "dpos"] {
        let engine = synod_registry::find(name).expect("an engine");
        let mut setup = Setup::new(4, 1);
        setup.has_handshakes = true;
        let mut network = Network::new(&Arc::new(BaseChain::new(engine, 4, 0)), setup);
        network.apply(&Step::LoseBlocks(vec![3]));
        assert!(
            !network.run_while(60 * SECOND, |it| !it.is_behind(3)),
            "{name}"
        );
        let (since, height) = (network.now(), network.height(3));
        network.run_until(since + 30 * SECOND - 1);
        assert!(
            network.is_behind(3) && network.height(3) == height,
            "{name}"
        );
        network.run_until(since + 30 * SECOND);
        assert!(!network.is_behind(3), "{name}");
        network.run_until(since + 90 * SECOND);
        assert!(network.height(3) > height, "{name}");
    }
}

#[test]
fn after_a_long_history_a_restarted_node_decides_like_one_that_never_stopped() {
    for engine in synod_registry::ALL {
        let mut setup = Setup::new(4, 1);
        (setup.has_handshakes, setup.is_busy) = (true, true);
        setup.block_time = 2 * SECOND;
        let mut network = Network::new(&Arc::new(BaseChain::new(engine, 4, 0)), setup);
        // Members keep 256 certificates and 1,024 messages.
        let first = network.height(0) + 300;
        for height in first..first + 32 {
            let is_unsettled =
                |it: &Network| it.height(0) < height || decisions(it, 0) != decisions(it, 1);
            assert!(
                !network.run_while(2_000 * SECOND, is_unsettled),
                "{}",
                engine.name
            );
            network.apply(&Step::Kill(vec![1]));
            network.apply(&Step::Start(vec![1]));
            assert_eq!(
                decisions(&network, 1),
                decisions(&network, 0),
                "{}, height {height}",
                engine.name
            );
        }
        assert_eq!(network.broken(), [], "{}", engine.name);
    }
}
