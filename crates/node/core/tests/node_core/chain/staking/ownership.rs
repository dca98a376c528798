//! The owner and the commission of a key under the amendment.

use synod_ledger::StakeTag;
use synod_primitives::{Amount, Height, Transaction};
use synod_seal::{OwnerProof, RewardShares};
use synod_testkit::{Owner, Signer};

use super::amended::{Stake, UNBONDING, nth, registration, unbonding};
use super::{Chain, ENGINES, bonded, output, proposer};

impl Chain {
    /// Registers key 3 for `owner`, with a proof for `named`.
    fn proving(&mut self, owner: u8, named: u8, commission_percent: u8) -> Transaction {
        let digest = OwnerProof::digest(&self.author.spec.chain_id().0, Owner::new(named).hash());
        let proof = OwnerProof {
            key: Signer::new(3).public(),
            signature: Signer::new(3).sign(digest),
        };
        let mut outputs = registration(owner, 3, commission_percent);
        outputs.push(output(proof.script(), 0));
        self.paying(outputs)
    }

    fn is_registered_by(&self, key: u8, bond: &Stake) -> bool {
        self.table()
            .registration(&bonded(1, key).delegate)
            .is_some_and(|(outpoint, _)| *outpoint == bond.0)
    }

    fn renew(&mut self, bond: Stake, commission_percent: u8) -> Stake {
        nth(
            &self
                .moving(
                    2,
                    &[bond],
                    &registration(2, 2, commission_percent),
                    StakeTag::Renew,
                )
                .expect("valid"),
            1,
        )
    }

    /// Returns what a key's block at `height` owes its delegators.
    fn owed_sat(&self, key: u8, height: u32, reward_sat: i64) -> i64 {
        let shares = RewardShares::new(
            self.table(),
            &bonded(1, key).delegate,
            Height(height),
            4,
            &[0; 32],
        );
        shares
            .outputs(Amount::from_sat(reward_sat))
            .iter()
            .map(|output| output.value.sat())
            .sum()
    }
}

#[test]
fn a_second_registration_is_not_relayed_and_never_takes_over() {
    for engine in ENGINES {
        for height in [0, 10] {
            let mut chain = Chain::amended_at(engine, height);
            let foreign = chain.paying(registration(7, 2, 100));
            assert_eq!(
                chain.offer(&foreign).expect_err("taken"),
                "bad-stake-key-owned"
            );
            // Anyone can pay for a registration in the owner's name.
            let gift = chain.paying(registration(2, 2, 100));
            chain.force(&[&foreign, &gift]).expect("valid");
            let bond = chain.renew(chain.initial_bond(2), 0);
            assert!(chain.is_registered_by(2, &bond));
            chain
                .moving(
                    2,
                    &[bond, nth(&gift, 1)],
                    &[unbonding(2, 2, 20)],
                    StakeTag::Unbond,
                )
                .expect("valid");
            chain.run(40);
            assert!(
                chain
                    .run(8)
                    .iter()
                    .all(|block| proposer(block) == Signer::new(1).public())
            );
        }
    }
}

#[test]
fn a_proof_displaces_a_squatter_once_and_keeps_the_notice() {
    for engine in ENGINES {
        let mut chain = Chain::amended_at(engine, 0);
        let squatter = chain.paying(registration(7, 3, 0));
        chain.force(&[&squatter]).expect("valid");
        let replayed = chain.proving(8, 3, 0);
        assert_eq!(
            chain.offer(&replayed).expect_err("for another owner"),
            "bad-stake-proof"
        );
        chain.force(&[&replayed]).expect("valid");
        assert!(chain.is_registered_by(3, &nth(&squatter, 1)));

        let proven = chain.proving(3, 3, 100);
        chain.offer(&proven).expect("it is relayed");
        chain.next();
        let due = chain.height() + UNBONDING;
        assert_eq!(
            [due - 1, due].map(|height| chain.owed_sat(3, height, 300_000)),
            [200_000, 0]
        );

        let thief = chain.proving(9, 9, 0);
        assert_eq!(
            chain.offer(&thief).expect_err("taken"),
            "bad-stake-key-owned"
        );
        chain.force(&[&thief]).expect("valid");
        chain.run(24);
        let table = chain.table().clone();
        chain.restart();
        assert_eq!(chain.table(), &table);
        assert!(chain.is_registered_by(3, &nth(&proven, 1)));
    }
}

#[test]
fn an_increase_waits_for_the_unbonding_period_and_a_decrease_does_not() {
    for engine in ENGINES {
        let mut chain = Chain::amended_at(engine, 0);
        chain.delegation(7, 2);
        chain.run(8);
        // The delegator has half of the stake.
        let rate = |chain: &Chain, height| 100 - chain.owed_sat(2, height, 200_000) / 1000;
        let mut bond = chain.renew(chain.initial_bond(2), 10);
        let due = chain.height() + 1 + UNBONDING;
        for percent in [50, 50, 40] {
            bond = chain.renew(bond, percent);
            assert_eq!(
                [rate(&chain, due - 1), rate(&chain, due)],
                [0, i64::from(percent)]
            );
        }
        chain.run_to(due);
        chain.renew(bond, 3);
        assert_eq!(rate(&chain, chain.height() + 1), 3);
    }
}

#[test]
fn a_first_commission_is_an_increase_for_earlier_delegators() {
    let mut chain = Chain::amended_at("pos", 0);
    chain.delegation(7, 3);
    chain.register(3, 10, 100).expect("valid");
    chain.run(9);
    assert_eq!(chain.owed_sat(3, chain.height(), 200_000), 100_000);
}

#[test]
fn a_renewal_under_pos_changes_no_proposer() {
    let [mut renewed, mut unchanged] = [(); 2].map(|()| Chain::amended_at("pos", 0));
    renewed.run(9);
    renewed.renew(renewed.initial_bond(2), 5);
    unchanged.run(10);
    assert!(
        renewed
            .run(40)
            .iter()
            .map(proposer)
            .eq(unchanged.run(40).iter().map(proposer))
    );
}

#[test]
fn two_renewals_in_one_block_keep_the_age() {
    let [once, twice] = [1, 2].map(|count| {
        let mut chain = Chain::amended_at("pos", 0);
        chain.run(40);
        let outputs = registration(2, 2, 0);
        let first = Owner::new(2).spend(&[chain.initial_bond(2)], &outputs, StakeTag::Renew);
        let second = Owner::new(2).spend(&[nth(&first, 1)], &outputs, StakeTag::Renew);
        chain.force(&[&first, &second][..count]).expect("valid");
        chain.run(40).iter().map(proposer).collect::<Vec<_>>()
    });
    assert_eq!(once, twice);
}

#[test]
fn a_share_below_one_lot_is_paid_on_average() {
    // 10,000 shares of 500 sat; the standard deviation of their sum is 50,000.
    for (height, expected) in [(0, 4_800_000..=5_200_000), (1_000_000, 0..=0)] {
        let mut chain = Chain::amended_at("pos", height);
        chain.delegation(7, 2);
        let paid: i64 = (100..10_100)
            .map(|height| chain.owed_sat(2, height, 1000))
            .sum();
        assert!(expected.contains(&paid), "{paid}");
    }
}
