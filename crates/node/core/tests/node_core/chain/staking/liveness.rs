//! Stake transactions that remove every online validator.

use synod_ledger::StakeTag;
use synod_primitives::{BlockHash, Script};
use synod_seal::{Checkpoint, Epoch, Evidence, Statement, VoteLink};
use synod_testkit::{Owner, Payer, Signer, slash};

use super::{COIN, Chain, ENGINES, FEE, bonded, output, proposer, spec};

fn unbond_all(chain: &mut Chain) {
    for key in [1, 2] {
        let rest = output(bonded(key, key).unbonding().script(), 10 * COIN - FEE);
        let unbond = Owner::new(key).spend(&[chain.initial_bond(key)], &[rest], StakeTag::Unbond);
        chain.offer(&unbond).expect("a valid unbonding");
    }
}

fn slash_all(chain: &mut Chain) {
    let chain_id = chain.author.spec.chain_id().0;
    let checkpoint = |epoch, byte| Checkpoint {
        epoch: Epoch(epoch),
        hash: BlockHash::from_bytes([byte; 32]),
    };
    for key in [1, 2] {
        let [first, second] = [1, 2].map(|byte| {
            let link = VoteLink {
                source: checkpoint(0, 0),
                target: checkpoint(1, byte),
            };
            Statement::Vote(Box::new(Signer::new(key).vote(link, &chain_id)))
        });
        let outputs = [
            output(Script::new(vec![0x6a]), 10 * COIN - 2 * FEE),
            output(Payer::new().script(), FEE),
        ];
        let report = slash(
            &[chain.initial_bond(key)],
            &Evidence { first, second },
            &outputs,
        );
        chain.offer(&report).expect("a valid report");
    }
}

/// Returns a chain on which `offline` keys have registered and `remove` has taken effect.
fn abandoned(engine: &'static str, version: u32, offline: u8, remove: fn(&mut Chain)) -> Chain {
    let mut chain = Chain::new(spec(engine, version));
    chain.run(12);
    for key in 10..10 + offline {
        chain.register(key, 11, 0).expect("a valid registration");
    }
    remove(&mut chain);
    chain.run(60);
    chain.restart();
    chain
}

#[test]
fn a_successor_takes_over_after_all_validators_unbonded_or_were_slashed() {
    for engine in ENGINES {
        for remove in [unbond_all, slash_all] {
            let mut chain = abandoned(engine, 2, 0, remove);
            assert_eq!(chain.run(8).len(), 8, "{engine}");
            chain.register(3, 10, 0).expect("a valid registration");
            chain.run(60);
            let height = chain.node.view().height;
            let proposers: Vec<_> = chain.run(16).iter().map(proposer).collect();
            assert_eq!(proposers, [Signer::new(3).public(); 16], "{engine}");
            assert!(chain.final_height() > height, "{engine}");
        }
    }
}

#[test]
fn offline_keys_in_all_seats_halt_a_chain_only_under_rules_version_1() {
    let removals: [fn(&mut Chain); 3] = [unbond_all, slash_all, |_| ()];
    for engine in ENGINES {
        for (case, remove) in removals.into_iter().enumerate() {
            let is_halted = |version| abandoned(engine, version, 4, remove).run(24).is_empty();
            assert_eq!([1, 2].map(is_halted), [true, false], "{engine} {case}");
        }
    }
}
