//! Which stake evidence slashes, with and without the amendment.

use synod_ledger::{LiableStake, StakeTag, report_transaction};
use synod_primitives::{BlockHash, Height, Transaction};
use synod_seal::{Checkpoint, Epoch, Evidence, StakeProgram, Statement, VoteLink};
use synod_testkit::{Owner, Payer, Signer, submit};

use super::amended::{Stake, UNBONDING, nth, registration, staked, unbonding};
use super::{COIN, Chain, FEE, bonded, output};

const NEVER: u32 = 1_000_000;

fn not_liable() -> Result<(), String> {
    Err("bad-slash-not-liable".to_owned())
}

impl Chain {
    /// Key 2 votes twice in the present epoch.
    pub(super) fn offend(&self) -> Evidence {
        let epoch = (self.slot - 1) / 4;
        let [first, second] = [1, 2].map(|byte| {
            let [source, target] = [epoch - 1, epoch].map(|epoch| Checkpoint {
                epoch: Epoch(epoch),
                hash: BlockHash::from_bytes([byte; 32]),
            });
            Statement::Vote(Box::new(
                Signer::new(2).vote(VoteLink { source, target }, &self.author.spec.chain_id().0),
            ))
        });
        Evidence { first, second }
    }

    fn report(&self, stake: &Stake, evidence: &Evidence) -> Transaction {
        self.report_of(stake, Height::GENESIS, evidence)
    }

    /// Builds the report against an output that the block at `created` made.
    pub(super) fn report_of(
        &self,
        (outpoint, stake): &Stake,
        created: Height,
        evidence: &Evidence,
    ) -> Transaction {
        let rules = self.node.chain().rules().stake.as_ref().expect("stake");
        let program = StakeProgram::of_script(stake.script_pubkey.as_bytes()).expect("stake");
        report_transaction(
            &[LiableStake {
                outpoint: *outpoint,
                program,
                amount: stake.value,
                created,
            }],
            evidence,
            Payer::new().script(),
            Height(self.height() + 1),
            rules,
        )
        .expect("a report")
    }

    fn slash(&mut self, stake: &Stake, evidence: &Evidence) -> Result<(), String> {
        self.force(&[&self.report(stake, evidence)])
    }

    fn leave(&mut self, owner: u8, stake: Stake) -> Stake {
        nth(
            &self
                .moving(
                    owner,
                    &[stake],
                    &[unbonding(owner, 2, 10)],
                    StakeTag::Unbond,
                )
                .expect("valid"),
            0,
        )
    }
}

#[test]
fn a_delegator_that_left_before_the_offense_is_spared_by_policy_and_then_by_consensus() {
    for (height, in_block) in [(NEVER, Ok(())), (20, not_liable()), (0, not_liable())] {
        let mut chain = Chain::amended_at("pos", height);
        let stake = chain.delegation(7, 2);
        let left = chain.leave(7, stake);
        chain.run(16);
        let evidence = chain.offend();
        assert_eq!(chain.offer(&chain.report(&left, &evidence)), not_liable());
        assert_eq!(chain.slash(&left, &evidence), in_block, "{height}");
    }
}

#[test]
fn unbonding_stake_is_liable_while_it_has_weight_and_a_bond_until_it_is_free() {
    let mut chain = Chain::amended_at("pos", 0);
    let stake = chain.delegation(7, 2);
    chain.run(8);
    let (left, bond) = (chain.leave(7, stake), chain.leave(2, chain.initial_bond(2)));
    chain.run(8);
    assert_eq!(chain.slash(&left, &chain.offend()), Ok(()));
    chain.run(20);
    assert_eq!(chain.slash(&bond, &chain.offend()), Ok(()));
}

#[test]
fn liability_ends_with_the_unbonding_period() {
    for (blocks, expected) in [(UNBONDING - 1, Ok(())), (UNBONDING, not_liable())] {
        let mut chain = Chain::amended_at("pos", 0);
        let stake = chain.delegation(7, 2);
        chain.run(12);
        let (evidence, left) = (chain.offend(), chain.leave(7, stake));
        chain.run_to(chain.height() + blocks - 1);
        let table = chain.table().clone();
        chain.restart();
        assert_eq!(chain.table(), &table);
        assert_eq!(chain.slash(&left, &evidence), expected);
    }
}

#[test]
fn each_output_of_an_unbonding_inherits_from_the_inputs_that_fill_it() {
    // With 9 coins in the first output, the second has one that was there at the offense.
    for (first, expected) in [(10, not_liable()), (9, Ok(()))] {
        let mut chain = Chain::amended_at("pos", 0);
        let early = chain.delegation(7, 2);
        chain.run(12);
        let (evidence, late) = (chain.offend(), chain.delegation(7, 2));
        let outputs = [staked(7, 2, first), unbonding(7, 2, 20 - first)];
        let moved = chain
            .moving(7, &[early, late], &outputs, StakeTag::Unbond)
            .expect("valid");
        assert_eq!(chain.slash(&nth(&moved, 1), &evidence), expected);
        assert_eq!(chain.slash(&nth(&moved, 0), &evidence), Ok(()));
    }
}

#[test]
fn redelegated_stake_is_liable_for_its_former_key_and_cannot_move_on() {
    let mut chain = Chain::amended_at("pos", 0);
    let (stake, innocent) = (chain.delegation(7, 2), chain.delegation(8, 1));
    chain.run(12);
    let evidence = chain.offend();
    let moved = chain
        .moving(7, &[stake], &[staked(7, 1, 10)], StakeTag::Redelegate)
        .expect("valid");
    let again = chain.moving(
        7,
        &[nth(&moved, 0)],
        &[staked(7, 3, 10)],
        StakeTag::Redelegate,
    );
    assert_eq!(again.expect_err("too early"), "bad-stake-redelegation");
    assert_eq!(chain.slash(&innocent, &evidence), not_liable());
    let fresh = chain.paying(vec![staked(9, 1, 10)]);
    assert_eq!(
        chain.force(&[&fresh, &chain.report(&nth(&fresh, 0), &evidence)]),
        not_liable()
    );
    assert_eq!(chain.slash(&nth(&moved, 0), &evidence), Ok(()));
    assert!(chain.table().guilty().eq([&bonded(7, 2).delegate]));
}

#[test]
fn a_bonded_output_cannot_collect_former_keys() {
    let mut chain = Chain::amended_at("pos", 0);
    let inputs = [chain.delegation(7, 2), chain.delegation(7, 3)];
    let merged = chain.moving(7, &inputs, &[staked(7, 1, 20)], StakeTag::Redelegate);
    assert_eq!(merged.expect_err("a merge"), "bad-stake-move");

    let inputs = inputs.map(|stake| {
        let moved = chain.moving(7, &[stake], &[staked(7, 1, 10)], StakeTag::Redelegate);
        nth(&moved.expect("valid"), 0)
    });
    let outputs = [staked(7, 1, 11), unbonding(7, 1, 9)];
    let merged = chain.moving(7, &inputs, &outputs, StakeTag::Unbond);
    assert_eq!(merged.expect_err("a merge"), "bad-stake-move");
    chain
        .moving(7, &inputs, &[unbonding(7, 1, 20)], StakeTag::Unbond)
        .expect("unbonding outputs do not move again");
}

#[test]
fn renewals_clear_no_liability_before_or_after_the_activation() {
    for (engine, height) in [("pos", 0), ("dpos", 0), ("dpos", 22)] {
        let mut chain = Chain::amended_at(engine, height);
        chain.run_to(20);
        let (evidence, outputs) = (chain.offend(), registration(2, 2, 0));
        let first = Owner::new(2).spend(&[chain.initial_bond(2)], &outputs, StakeTag::Renew);
        let second = Owner::new(2).spend(&[nth(&first, 1)], &outputs, StakeTag::Renew);
        chain.force(&[&first, &second]).expect("valid");
        assert_eq!(chain.slash(&nth(&second, 1), &evidence), Ok(()));
    }
}

#[test]
fn stake_that_stays_bonded_cannot_leak() {
    let mut chain = Chain::amended_at("pos", 0);
    let (stake, bond) = (chain.delegation(7, 2), chain.initial_bond(2));
    let short = output(bonded(7, 2).script(), 5 * COIN - 1);
    for (owner, input, outputs, code) in [
        (7, &stake, vec![short, unbonding(7, 2, 5)], "bad-stake-move"),
        (7, &stake, vec![unbonding(7, 2, 2); 5], "bad-stake-move"),
        (
            7,
            &stake,
            vec![staked(7, 1, 5), unbonding(7, 2, 5)],
            "bad-stake-value",
        ),
        (
            2,
            &bond,
            vec![staked(2, 2, 5), unbonding(2, 2, 5)],
            "bad-stake-value",
        ),
        (2, &bond, registration(2, 2, 0), "bad-stake-tag"),
    ] {
        let moved = chain.moving(
            owner,
            std::slice::from_ref(input),
            &outputs,
            StakeTag::Unbond,
        );
        assert_eq!(moved.expect_err("invalid"), code);
    }
}

#[test]
fn the_mempool_drops_what_the_activation_makes_invalid() {
    let [mut chain, mut other] = [(); 2].map(|()| Chain::amended_at("dpos", 10));
    let mut outputs = registration(2, 2, 0);
    outputs[1] = output(bonded(2, 2).script(), 10 * COIN - FEE);
    let renewal = Owner::new(2).spend(&[chain.initial_bond(2)], &outputs, StakeTag::Renew);
    chain
        .offer(&renewal)
        .expect("the bond may still pay the fee");
    submit(&mut chain.node, &other.next()[0], other.now()).expect("valid");
    chain.slot = other.slot;
    assert_eq!(chain.next()[0].transactions().len(), 1);
}

#[test]
fn a_reorganization_across_the_activation_undoes_the_history() {
    let [mut chain, mut other] = [(); 2].map(|()| Chain::amended_at("pos", 10));
    let stake = chain.delegation(7, 2);
    chain.leave(7, stake);
    chain
        .moving(
            2,
            &[chain.initial_bond(2)],
            &registration(2, 2, 9),
            StakeTag::Renew,
        )
        .expect("valid");
    other.slot = chain.slot;
    for block in other.run(4) {
        submit(&mut chain.node, &block, other.now()).expect("valid");
    }
    assert_eq!(chain.node.view().hash, other.node.view().hash);
    assert_eq!(chain.table(), other.table());
}
