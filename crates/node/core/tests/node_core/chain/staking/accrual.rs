//! Rewards that accrue in the pool.

use synod_ledger::{SealRuleError, check_reward_pool};
use synod_primitives::{Block, Height, Script, Transaction, TxOut};
use synod_seal::{PoolRecord, StakeProgram, StakeTable, find_seal};
use synod_testkit::{Author, Owner, Payer, Signer, submit};

use super::terms::amended;
use super::{COIN, Chain, ENGINES, bonded, output, spec};

/// The first block that accrues. The delegations earn from block 17 on.
const ACTIVATION: u32 = 20;

/// The only validator has 10 coins of its own, 30 of owner 7 and 40 of owner 8, and a commission of 20 %. So a reward of
/// 50 coins is divided 15:15:20. Returns the chain just before the activation.
fn delegated(engine: &'static str, payout: Script) -> Chain {
    let mut spec = spec(engine, 3);
    let bonds = &mut spec
        .consensus
        .bootstrap_seal
        .as_mut()
        .expect("sealed")
        .bonds;
    bonds.truncate(1);
    bonds[0].commission_percent = 20;
    let mut chain = Chain::new(amended(spec, ACTIVATION, "reward_interval_blocks=5"));
    chain.delegate(7, 1, 30);
    chain.delegate(8, 1, 40);
    chain.author = chain.author.paying_to(payout);
    chain.run((ACTIVATION - 9).into());
    chain
}

fn scripts() -> [Script; 3] {
    let reward = |owner| StakeProgram::reward(Owner::new(owner).hash()).script();
    [Payer::new().script(), reward(7), reward(8)]
}

fn outputs(block: &Block) -> &[TxOut] {
    block.transactions()[0].outputs()
}

/// Returns the coins that a block pays to the validator, and to owners 7 and 8.
fn paid(block: &Block) -> [i64; 3] {
    scripts().map(|script| {
        outputs(block)
            .iter()
            .filter(|it| it.script_pubkey == script)
            .map(|it| it.value.sat())
            .sum()
    })
}

fn table(chain: &Chain) -> StakeTable {
    chain
        .node
        .chain()
        .engine()
        .stake_table()
        .expect("stake")
        .clone()
}

#[test]
fn each_owner_is_paid_once_per_interval_whenever_the_node_restarts() {
    for engine in ENGINES {
        let mut chain = delegated(engine, Payer::new().script());
        let shares = |blocks: i64| [15, 15, 20].map(|coins| blocks * coins * COIN);
        assert_eq!(paid(chain.blocks.last().expect("a block")), shares(1));
        for since in 0..27 {
            let block = chain.run(1).remove(0);
            let is_due = since > 0 && since % 5 == 0;
            assert_eq!(
                paid(&block),
                shares(if is_due { 5 } else { 0 }),
                "{engine} {since}"
            );
            assert_eq!(
                outputs(&block)
                    .iter()
                    .filter(|it| it.script_pubkey.as_bytes()[0] != 0x6a)
                    .count(),
                3 * usize::from(is_due)
            );
            let before = table(&chain);
            assert_eq!(
                before.pool().balance_sat().cast_signed(),
                (since % 5 + 1) * 50 * COIN
            );
            chain.restart();
            assert_eq!(table(&chain), before);
        }
    }
}

#[test]
fn a_reorganization_restores_the_accounts_across_payments_and_the_activation() {
    for engine in ENGINES {
        // Without key 2 nothing becomes final.
        let spec = amended(spec(engine, 3), 12, "reward_interval_blocks=3");
        let mut chain = Chain::with_author(Author::new(spec, &[1]));
        let mut earlier = Vec::new();
        for slot in 0..60 {
            if slot % 12 == 0 {
                chain.delegate(7 + slot / 24, 1, 1);
            }
            let before = table(&chain);
            earlier.extend(chain.next().pop().map(|block| (block.hash(), before)));
        }
        assert!(chain.blocks.iter().any(|block| paid(block)[1] > 0));
        let (last, now, first) = (table(&chain), chain.now(), earlier[0].0);
        for (hash, before) in earlier.into_iter().rev() {
            chain.node.invalidate(hash, now).expect("not final");
            assert_eq!(table(&chain), before, "{engine}");
        }
        chain.node.reconsider(first, now).expect("known");
        assert_eq!(table(&chain), last);
    }
}

#[test]
fn a_payout_that_is_no_witness_address_is_paid_at_once() {
    let payout = Script::new(vec![0x51]);
    let block = delegated("dpos", payout.clone()).run(1).remove(0);
    let record = PoolRecord::find(outputs(&block)).expect("a record");
    assert_eq!(record.after_sat().cast_signed(), 35 * COIN);
    assert_eq!(outputs(&block)[1], output(payout, 15 * COIN));
}

/// Changes the three payments or the record of a coinbase.
type Forgery = fn(&mut Vec<TxOut>, &mut PoolRecord);

const FORGERIES: [(Forgery, Option<&str>); 9] = [
    (|_, _| {}, None),
    (|paid, _| drop(paid.pop()), Some("bad-cb-rewards")),
    (
        |paid, _| paid[2].script_pubkey = Payer::new().script(),
        Some("bad-cb-rewards"),
    ),
    (
        |_, it| (it.shared_sat, it.own_sat) = (it.shared_sat - 1, it.own_sat + 1),
        Some("bad-cb-rewards"),
    ),
    (
        |_, it| it.payout = bonded(1, 1).script(),
        Some("bad-cb-rewards"),
    ),
    (|_, it| it.before_sat += 1, Some("bad-cb-rewards")),
    (
        |paid, _| paid.push(output(Payer::new().script(), 1)),
        Some("bad-cb-pool"),
    ),
    (|_, it| it.own_sat = u64::MAX, Some("bad-cb-pool")),
    // The shares are right, but of twice the reward.
    (
        |_, it| (it.shared_sat, it.own_sat) = (2 * it.shared_sat, 2 * it.own_sat),
        Some("bad-cb-amount"),
    ),
];

#[test]
fn a_proposer_can_neither_redirect_the_pool_nor_create_coins() {
    for engine in ENGINES {
        let honest = delegated(engine, Payer::new().script()).run(6).remove(5);
        let seal = find_seal(&honest.transactions()[0]).expect("a seal");
        for (index, (forge, code)) in FORGERIES.into_iter().enumerate() {
            let mut chain = delegated(engine, Payer::new().script());
            chain.run(5);
            let now = chain.author.slot_time(seal.slot.0);
            let template = chain.author.template(&chain.node, None, now);
            let mut record = PoolRecord::find(outputs(&template)).expect("a record");
            let mut forged = outputs(&template)[..3].to_vec();
            forge(&mut forged, &mut record);
            forged.extend([record.output(), outputs(&template)[4].clone()]);
            let coinbase =
                Transaction::new(2, template.transactions()[0].inputs().to_vec(), forged, 0);
            let block = Block::new(*template.header(), vec![coinbase]);
            let block = Signer::new(1).seal(&block, &seal, &chain.author.spec.chain_id().0);

            let rules = chain.node.chain().rules().stake.as_ref().expect("stake");
            let by_ledger =
                check_reward_pool(&block, Height(ACTIVATION + 5), chain.node.chain(), rules);
            assert_eq!(
                by_ledger.err(),
                (record.before_sat.cast_signed() != 250 * COIN).then_some(SealRuleError::Pool)
            );
            let refusal = submit(&mut chain.node, &block, now).err();
            assert_eq!(
                refusal.map(|it| it.code).as_deref(),
                code,
                "{engine}, forgery {index}"
            );
        }
    }
}
