//! Rewards in the blocks that a node builds and accepts.

use synod_ledger::StakeTag;
use synod_primitives::{Block, Script, Transaction};
use synod_seal::{StakeProgram, find_seal};
use synod_testkit::{Owner, Payer, Signer, submit};

use super::{COIN, Chain, ENGINES, FEE, output, proposer, spec};

fn reward_script(owner: u8) -> Script {
    StakeProgram::reward(Owner::new(owner).hash()).script()
}

/// Returns what a block pays to its proposer, and to owners 7 and 8.
fn payouts(block: &Block) -> [i64; 3] {
    [Payer::new().script(), reward_script(7), reward_script(8)].map(|script| {
        block.transactions()[0]
            .outputs()
            .iter()
            .filter(|output| output.script_pubkey == script)
            .map(|output| output.value.sat())
            .sum()
    })
}

/// Starts a chain whose only validator has 10 coins of its own, 30 of owner 7 and 40 of owner 8, just confirmed.
fn delegated(engine: &'static str, version: u32, commission_percent: u8) -> Chain {
    let mut spec = spec(engine, version);
    let bonds = &mut spec
        .consensus
        .bootstrap_seal
        .as_mut()
        .expect("sealed")
        .bonds;
    bonds.truncate(1);
    bonds[0].commission_percent = commission_percent;
    let mut chain = Chain::new(synod_registry::parse_spec(&spec.format()).expect("a valid spec"));
    chain.delegate(7, 1, 30);
    chain.delegate(8, 1, 40);
    chain.run(1);
    chain
}

#[test]
fn delegators_earn_subsidy_and_fees_after_two_epochs_and_withdraw_them() {
    for engine in ENGINES {
        let mut chain = delegated(engine, 2, 20);
        let blocks = chain.run(8);
        assert_eq!(payouts(&blocks[6]), [50 * COIN, 0, 0]);
        // The commission is 10 coins. The other 40 are divided 1:3:4.
        assert_eq!(payouts(&blocks[7]), [15 * COIN, 15 * COIN, 20 * COIN]);

        let coinbase = &blocks[7].transactions()[0];
        let (vout, reward) = (0..)
            .zip(coinbase.outputs())
            .find(|(_, output)| output.script_pubkey == reward_script(7))
            .expect("a reward");
        let withdrawal = Owner::new(7).spend(
            &[(coinbase.outpoint(vout), reward.clone())],
            &[output(Payer::new().script(), 15 * COIN - FEE)],
            StakeTag::Withdraw,
        );
        chain.run(8);
        chain.restart();
        chain
            .offer(&withdrawal)
            .expect("the unbonding period is over");
        assert_eq!(
            payouts(&chain.run(1)[0]),
            [15 * COIN + 3000, 15 * COIN + 3000, 20 * COIN + 4000]
        );
    }
}

#[test]
fn only_the_proposers_delegators_earn_less_its_registered_commission() {
    for engine in ENGINES {
        let mut chain = Chain::new(spec(engine, 2));
        chain.register(3, 10, 50).expect("a valid registration");
        chain.delegate(7, 3, 40);
        chain.run(24);
        let key = Signer::new(3).public();
        let blocks = chain.run(16);
        assert!(blocks.iter().any(|block| proposer(block) == key));
        for block in &blocks {
            let share = if proposer(block) == key { 20 * COIN } else { 0 };
            assert_eq!(payouts(block), [50 * COIN - share, share, 0], "{engine}");
        }
    }
}

#[test]
fn a_block_that_withholds_one_satoshi_is_rejected() {
    for engine in ENGINES {
        let seal = find_seal(&delegated(engine, 2, 0).run(9)[8].transactions()[0]).expect("a seal");
        for (withheld, code) in [(0, None), (1, Some("bad-cb-rewards"))] {
            let mut chain = delegated(engine, 2, 0);
            chain.run(8);
            let now = chain.author.slot_time(seal.slot.0);
            let template = chain.author.template(&chain.node, None, now);
            let coinbase = &template.transactions()[0];
            let mut outputs = coinbase.outputs().to_vec();
            for (index, change) in [(0, -withheld), (2, withheld)] {
                outputs[index] = output(
                    outputs[index].script_pubkey.clone(),
                    outputs[index].value.sat() + change,
                );
            }
            let coinbase = Transaction::new(2, coinbase.inputs().to_vec(), outputs, 0);
            let unsealed = Block::new(*template.header(), vec![coinbase]);
            let block = Signer::new(1).seal(&unsealed, &seal, &chain.author.spec.chain_id().0);
            let refusal = submit(&mut chain.node, &block, now).err();
            assert_eq!(
                refusal.map(|refusal| refusal.code).as_deref(),
                code,
                "{engine}"
            );
        }
    }
}

#[test]
fn rules_version_1_has_neither_shares_nor_commissions() {
    for engine in ENGINES {
        let mut chain = delegated(engine, 1, 0);
        assert_eq!(payouts(&chain.run(9)[8]), [50 * COIN, 0, 0]);
        assert_eq!(
            chain.register(3, 10, 5),
            Err("bad-stake-registration".to_owned())
        );
    }
}
