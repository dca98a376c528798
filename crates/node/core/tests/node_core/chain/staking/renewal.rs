//! Chains that outlast their validators' hash chains.

use std::time::Instant;

use synod_chainspec::Recovery;
use synod_engine::{Input, Millis, Output, TimerId};
use synod_seal::HashChain;
use synod_testkit::{Author, SealedChain, Signer, open_in_memory, submit};

use super::{Chain, ENGINES, spec};

/// Starts a chain whose only validator has five reveals.
fn short_lived(engine: &'static str, version: u32) -> Chain {
    let reveals = HashChain::new([9; 32], 5).expect("a valid length");
    let mut spec = spec(engine, version);
    let bonds = &mut spec
        .consensus
        .bootstrap_seal
        .as_mut()
        .expect("sealed")
        .bonds;
    bonds.truncate(1);
    bonds[0].anchor = reveals.anchor();
    let signer = Signer::from_secrets(&[1; 32], reveals).expect("a valid secret");
    Chain::with_author(Author::with_signers(spec, vec![signer]))
}

#[test]
fn a_key_renews_its_hash_chain_without_missing_a_slot() {
    for engine in ENGINES {
        let mut chain = short_lived(engine, 2);
        for _ in 0..3 {
            assert_eq!(chain.run(13).len(), 13, "{engine}");
            chain.restart();
        }
    }
}

#[test]
fn rules_version_1_rejects_a_renewal() {
    for engine in ENGINES {
        for (version, code) in [(1, Some("bad-seal-reveal")), (2, None)] {
            let mut chain = SealedChain::new(spec(engine, version), &[1, 2]);
            let mut draft = chain.draft(1);
            draft.seal.reveal[..8].copy_from_slice(&1_u64.to_le_bytes());
            let block = chain.seal(&draft, &chain.leader(&draft));
            assert_eq!(chain.submit(&block).err().as_deref(), code, "{engine}");
        }
    }
}

fn recover(chain: &mut Chain, justified_epoch: Option<u64>) {
    let (tip, mut spec) = (chain.node.view(), chain.author.spec.clone());
    spec.recoveries.push(Recovery {
        height: tip.height,
        hash: tip.hash,
        members: Vec::new(),
        excluded: Vec::new(),
        renew_keys: true,
        justified_epoch,
        signed_height: None,
    });
    assert_eq!(spec.chain_id(), chain.author.spec.chain_id());
    assert_ne!(spec.network_id(), chain.author.spec.network_id());
    chain.author.spec = synod_registry::parse_spec(&spec.format()).expect("a valid spec");
    chain.restart();
}

/// Runs slots in which the validators vote but seal nothing, as with expired keys.
pub(super) fn vote_without_blocks(chain: &mut Chain, slots: u64) {
    for _ in 0..slots {
        chain.slot += 1;
        let now = Millis::from_seconds(chain.author.slot_time(chain.slot));
        let mut inputs = vec![Input::Timer(TimerId(1)), Input::Keys(chain.author.keys())];
        while let Some(input) = inputs.pop() {
            for output in chain.node.handle(now, input).expect("storage works") {
                if let Output::SignVote { key, link } = output {
                    inputs.extend(chain.author.vote(key, link).map(Input::Voted));
                }
            }
        }
    }
}

#[test]
fn finality_survives_restarts_in_empty_epochs() {
    for version in [1, 2] {
        let mut chain = Chain::new(spec("pos", version));
        chain.run(8);
        let height = chain.node.view().height;
        for _ in 0..3 {
            vote_without_blocks(&mut chain, 12);
            assert_eq!(chain.final_height(), height);
            chain.restart();
        }
        chain.run(20);
        assert!(chain.final_height() > height, "version {version}");
    }
}

#[test]
fn a_new_node_finalizes_past_a_long_halt_with_or_without_the_recoverys_checkpoint() {
    for justified_epoch in [None, Some(11)] {
        let mut chain = short_lived("pos", 1);
        let mut blocks = chain.run(5);
        let height = chain.node.view().height;
        // Epoch 11 ends with slot 48.
        vote_without_blocks(&mut chain, 43);
        recover(&mut chain, justified_epoch);
        blocks.extend(chain.run(20));
        assert!(chain.final_height() > height);

        let mut newcomer = Chain::new(chain.author.spec.clone());
        for block in &blocks {
            submit(&mut newcomer.node, block, block.header().time.into()).expect("a valid block");
        }
        assert!(newcomer.final_height() > height, "{justified_epoch:?}");
    }
}

#[test]
fn a_recovery_revives_expired_keys_under_the_same_chain_id() {
    for engine in ENGINES {
        let mut chain = short_lived(engine, 1);
        assert_eq!(chain.run(5).len(), 5);
        let tip = chain.node.view();
        recover(&mut chain, None);
        assert_eq!(chain.run(20).len(), 20, "{engine}");
        assert!(chain.final_height() > tip.height, "{engine}");
    }
}

/// `SYNOD_SLOTS` sets the length of the run, and `--no-capture` shows the time per block.
#[test]
fn engine_state_does_not_grow_with_the_chain() {
    let slots: u64 =
        std::env::var("SYNOD_SLOTS").map_or(400, |slots| slots.parse().expect("a number"));
    let epochs = slots / 4 / 5;
    for name in ENGINES {
        let mut chain = Chain::new(spec(name, 2));
        // The default test disk keeps a copy of itself for every commit.
        chain.node = open_in_memory(&chain.author.spec, 0);
        chain.bootstrap = chain.author.bootstrap(&mut chain.node);
        chain.delegate(7, 1, 20);
        let sizes = [1, 2, 3, 4, 5].map(|_| {
            let started = Instant::now();
            for _ in 0..epochs {
                assert_eq!(chain.run(4).len(), 4);
                chain.node.take_events();
            }
            let micros = started.elapsed().as_micros() / u128::from(4 * epochs);
            let engine = chain.node.chain().engine();
            let (_, state) = engine.state_at_final().expect("a final block");
            let (bytes, items) = (state.len(), engine.held_items());
            println!(
                "{name} slot {}: {micros} us per block, state of {bytes} bytes, {items} items",
                chain.slot
            );
            [bytes, items]
        });
        // The distance to the final block varies with the order of the proposers.
        for (first, last) in sizes[0].into_iter().zip(sizes[4]) {
            assert!(last <= first + first / 4, "{name}: {sizes:?}");
        }
    }
}
