//! Stake of a hot wallet against a mock explorer: what it makes, finds and refuses.

use std::{path::Path, time::Duration};

use synod_wallet_core::{
    bitcoin::{
        Amount, FeeRate, OutPoint, ScriptBuf, Sequence, Transaction, TxIn, TxOut, Witness,
        absolute::LockTime, transaction::Version,
    },
    psbt::Overrides,
    stake::{Delegate, Registration, StakeKind, StakeOwner, StakeProgram},
    wallet::{StakeAction, StakePlan},
};
use synod_wallet_hot::hot::Order;
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{HotWallet, Paid, Stake},
};

use crate::shortcuts::Shortcuts as _;
use crate::{
    mock_explorer::MockExplorer,
    support::{explorer, funded, keys, open},
};

const BOND: u64 = 2_000_000;

fn owner() -> StakeOwner {
    keys(1).descriptors().stake_owner().expect("an owner")
}

fn delegate() -> Delegate {
    Delegate([7; 20])
}

/// A network of proof of stake with a wallet on it.
struct Staker {
    mock: MockExplorer,
    explorer: Explorer,
    wallet: HotWallet,
}

impl Staker {
    async fn start(directory: &Path, amounts: &[u64]) -> Self {
        let mock = MockExplorer::start();
        mock.chain().has_stake = true;
        Self {
            wallet: funded(&mock, directory, amounts).await,
            explorer: explorer(&mock),
            mock,
        }
    }

    async fn plan(&self, action: StakeAction) -> StakePlan {
        let terms = self.explorer.stake_terms().await.expect("an answer");
        StakePlan {
            action,
            owner: owner(),
            terms: terms.expect("an engine with stake"),
            fee_rate: FeeRate::from_sat_per_vb_u32(2),
            reserved: Vec::new(),
        }
    }

    async fn make(&self, action: StakeAction) -> Paid {
        let plan = self.plan(action).await;
        let overrides = Overrides::default();
        let paid = self
            .wallet
            .pay_order(
                &keys(1),
                Some(&self.explorer),
                &Order::of_stake(plan, overrides),
                std::future::pending(),
            )
            .await;
        self.mock.mine();
        self.wallet.refresh(&self.explorer).await.expect("syncs");
        paid.expect("made")
    }

    async fn bond(&self) -> Paid {
        let registration = Registration::parse(delegate(), &"ab".repeat(32), None);
        self.make(StakeAction::Bond {
            registration: registration.expect("valid"),
            amount: Amount::from_sat(BOND),
        })
        .await
    }

    async fn stake(&self) -> Stake {
        let found = self.wallet.find_stake(&self.explorer, &owner()).await;
        found.expect("found")
    }
}

fn rows(stake: &Stake) -> Vec<(StakeKind, bool, u64)> {
    let row = |it: &synod_wallet_hot::hot::StakeEntry| {
        let program = it.coin.program;
        (program.kind, it.coin.is_registration(), it.coin.amount_sat)
    };
    stake.entries.iter().map(row).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bond_is_found_unbonded_and_withdrawn_into_the_wallet() {
    let directory = tempfile::tempdir().expect("directory");
    let test = Staker::start(directory.path(), &[5_000_000]).await;
    let bond = test.bond().await;
    let stake = test.stake().await;
    assert_eq!(rows(&stake), [(StakeKind::Bonded, true, BOND)]);
    let entry = &stake.entries[0];
    assert_eq!(entry.coin.outpoint(), OutPoint::new(bond.txid, 1));
    assert!(entry.registration.is_some() && entry.height == Some(stake.height));
    let unbonding = test
        .make(StakeAction::Unbond(vec![entry.coin.clone()]))
        .await;
    let fee = unbonding.fee_sat.expect("a fee");
    let stake = test.stake().await;
    assert_eq!(rows(&stake), [(StakeKind::Unbonding, false, BOND - fee)]);
    let before = test.wallet.balance().await.expect("balance").total_sat;
    let coin = stake.entries[0].coin.clone();
    let withdrawn = test.make(StakeAction::Withdraw(vec![coin])).await;
    assert!(test.stake().await.entries.is_empty());
    let after = test.wallet.balance().await.expect("balance").total_sat;
    let last_fee = withdrawn.fee_sat.expect("a fee");
    assert_eq!(after - before, BOND - fee - last_fee);
}

#[tokio::test(flavor = "multi_thread")]
async fn stake_is_recovered_from_the_seed_alone() {
    let directory = tempfile::tempdir().expect("directory");
    let test = Staker::start(directory.path(), &[5_000_000]).await;
    test.bond().await;
    let coin = test.stake().await.entries[0].coin.clone();
    test.make(StakeAction::Unbond(vec![coin])).await;
    let elsewhere = tempfile::tempdir().expect("directory");
    let restored = Staker {
        wallet: open(elsewhere.path()).await,
        ..test
    };
    restored
        .wallet
        .refresh(&restored.explorer)
        .await
        .expect("syncs");
    let stake = restored.stake().await;
    assert_eq!(rows(&stake).len(), 1);
    assert_eq!(stake.entries[0].coin.program.delegate, delegate());
}

#[tokio::test(flavor = "multi_thread")]
async fn slashed_stake_and_its_remainder_are_reported() {
    check_slashing(&[1], delegate()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slashing_names_the_key_of_its_evidence() {
    let former = Delegate::parse(&"09".repeat(32)).expect("a key");
    let vote = [&[2][..], &[0; 80], &[9; 32], &[0; 64]];
    let block = [
        &[1][..],
        &[0; 130],
        b"SEAL\x01",
        &[0; 21],
        &[3; 32],
        &[9; 32],
        &[0; 64],
    ];
    check_slashing(&vote.concat(), former).await;
    check_slashing(&block.concat(), former).await;
}

async fn check_slashing(statement: &[u8], offender: Delegate) {
    let directory = tempfile::tempdir().expect("directory");
    let test = Staker::start(directory.path(), &[5_000_000]).await;
    let bond = test.bond().await;
    let left = StakeProgram {
        kind: StakeKind::Unbonding,
        owner: owner().hash(),
        delegate: Delegate::NOBODY,
    };
    let output = |script_pubkey: ScriptBuf, sat| TxOut {
        value: Amount::from_sat(sat),
        script_pubkey,
    };
    let slashing = Transaction {
        version: Version::TWO,
        lock_time: LockTime::ZERO,
        input: vec![TxIn {
            previous_output: OutPoint::new(bond.txid, 1),
            script_sig: ScriptBuf::new(),
            sequence: Sequence::MAX,
            witness: Witness::from_slice(&[statement, &[2][..], &[2][..]]),
        }],
        output: vec![
            output(ScriptBuf::new_op_return([]), BOND / 2 - 10_000),
            output(left.script(), BOND / 2),
        ],
    };
    test.mock.chain().accept(slashing.clone()).expect("taken");
    test.mock.mine();
    let stake = test.stake().await;
    assert_eq!(rows(&stake), [(StakeKind::Unbonding, false, BOND / 2)]);
    let slashed = &stake.slashed[0];
    assert_eq!(slashed.txid, slashing.compute_txid());
    assert_eq!((slashed.amount_sat, slashed.lost_sat), (BOND, BOND / 2));
    assert_eq!(slashed.delegate, offender);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delegation_draft_reserves_its_coins_until_it_is_released() {
    let directory = tempfile::tempdir().expect("directory");
    let test = Staker::start(directory.path(), &[5_000_000]).await;
    let action = StakeAction::Delegate {
        delegate: delegate(),
        amount: Amount::from_sat(BOND),
    };
    let plan = test.plan(action).await;
    let drafted = test.wallet.draft_stake(&plan, Overrides::default()).await;
    let (review, row) = drafted.expect("drafted");
    assert_eq!(review.locked_sat, BOND);
    let again = test.wallet.draft_stake(&plan, Overrides::default()).await;
    let error = again.map(|_| ()).expect_err("the only coin is held");
    assert_eq!(error.code(), "insufficient-funds");
    test.wallet.release(row.id).await.expect("released");
    test.bond().await;
    let coin = test.stake().await.entries[0].coin.clone();
    let plan = test.plan(StakeAction::Unbond(vec![coin])).await;
    let drafted = test.wallet.draft_stake(&plan, Overrides::default()).await;
    drafted.expect("an unbonding holds no coin of the wallet");
    test.wallet.refresh(&test.explorer).await.expect("syncs");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_network_of_proof_of_work_has_no_stake() {
    let mock = MockExplorer::start();
    let explorer = Explorer::new(mock.url(), Duration::from_secs(5)).expect("address");
    assert_eq!(explorer.stake_terms().await, Ok(None));
}
