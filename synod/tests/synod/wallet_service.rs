//! Payments and stake over the wallet's REST API, on real networks.

use synod_api::control::{FaucetPayment, MineNetworkBlocks, WaitFor};
use synod_api::wallet::{
    BondRequest, DelegateStake, PaymentBody, PaymentDirection, PaymentRequest, Recipient,
    TransactionState, UnbondRequest, WalletPaymentState as State, WithdrawStake,
};
use synod_api::{ControlClient, HashHex};

use crate::support::{Network, amount};

const ELSEWHERE: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

fn control(network: &Network) -> ControlClient {
    let control = network.endpoints.control.as_ref().expect("a control API");
    let client = ControlClient::new(&control.url).expect("a root");
    client.with_token(&control.token).expect("a token")
}

#[tokio::test]
async fn a_payment_shows_each_step_as_soon_as_the_control_api_has_returned() {
    let folder = tempfile::tempdir().expect("a folder");
    let arguments = [
        "--preset=regtest",
        "--nodes=2",
        "--mine=manual",
        "--wallet=shop=1btc",
    ];
    let network = Network::start(folder.path(), &arguments);
    let (wallets, control) = (network.wallets(), control(&network));
    let look = async |txid| wallets.payment("shop", txid).await.expect("a payment");
    let block = MineNetworkBlocks {
        blocks: 1,
        to: None,
        node: None,
    };
    for round in 1..=3 {
        let address = wallets
            .new_address("shop", None)
            .await
            .expect("an address")
            .address;
        let funds = FaucetPayment {
            address,
            amount_sat: amount(round * 100_000),
        };
        let incoming = control.faucet(&funds).await.expect("paid").txid;
        let seen = look(incoming).await;
        assert_eq!(
            (seen.direction, seen.state),
            (PaymentDirection::Incoming, State::Pending)
        );
        assert_eq!(seen.amount_sat, funds.amount_sat);
        let order = PaymentRequest {
            recipients: vec![Recipient {
                address: ELSEWHERE.to_owned(),
                amount_sat: amount(50_000),
            }],
            ..PaymentRequest::default()
        };
        let outgoing = wallets
            .send_payment("shop", &order, None)
            .await
            .expect("paid")
            .txid;
        control.mine(&block).await.expect("mined");
        let sent = look(outgoing).await;
        assert_eq!(sent.recipients[0].address.as_deref(), Some(ELSEWHERE));
        assert_eq!((sent.amount_sat.to_sat(), sent.confirmations), (50_000, 1));
        assert_eq!(look(incoming).await.confirmations, 1);
    }
    let refused = wallets.stake("shop").await.expect_err("no stake under pow");
    assert!(refused.to_string().contains("has no stake"), "{refused}");
    network.stop();
}

/// Bonds, delegates and unbonds; returns the network and the outpoint of the delegation.
async fn stake_on(folder: &std::path::Path, engine: &str, kind: &str) -> (Network, String) {
    let engine = format!("--engine={engine}");
    let arguments = [&engine, "--nodes=1", "--validators=1", "--slot-time=1s"];
    let network = Network::start(folder, &arguments);
    let wallets = network.wallets();
    let initial = wallets.stake("faucet").await.expect("the stake");
    let (before, terms) = (initial.bonded_sat.to_sat(), initial.terms);
    // The key never seals, so it gets the minimum.
    let bond = BondRequest {
        amount_sat: terms.min_bond_sat,
        delegate: "ab".repeat(20),
        anchor: "cd".repeat(32),
        ..BondRequest::default()
    };
    let delegation = DelegateStake {
        amount_sat: terms.min_delegation_sat,
        delegate: bond.delegate.clone(),
        ..DelegateStake::default()
    };
    let bonded = wallets
        .bond_stake("faucet", &bond, None)
        .await
        .expect("bonded")
        .txid;
    let delegated = wallets
        .delegate("faucet", &delegation, None)
        .await
        .expect("delegated")
        .txid;
    confirm(&network, delegated).await;
    let stake = wallets.stake("faucet").await.expect("the stake");
    assert_eq!(
        stake.bonded_sat.to_sat() - before,
        bond.amount_sat.to_sat() + delegation.amount_sat.to_sat()
    );
    let output = |txid: HashHex| {
        let mut outputs = stake.stake.iter();
        outputs
            .find(|it| it.outpoint.starts_with(&txid.to_string()))
            .expect("listed")
    };
    assert_eq!(
        [&output(bonded).kind, &output(delegated).kind],
        ["bond", kind]
    );
    let unbond = UnbondRequest {
        outputs: vec![output(bonded).outpoint.clone()],
        ..UnbondRequest::default()
    };
    let unbonded = wallets
        .unbond_stake("faucet", &unbond, Some("key"))
        .await
        .expect("unbonded");
    let height = confirm(&network, unbonded.txid).await;
    assert_eq!(
        wallets
            .unbond_stake("faucet", &unbond, Some("key"))
            .await
            .expect("repeated"),
        PaymentBody {
            state: TransactionState::Confirmed,
            ..unbonded
        }
    );
    let after = wallets.stake("faucet").await.expect("the stake");
    let unbonding = after.stake.iter().find(|it| it.kind == "unbonding");
    assert_eq!(
        unbonding.expect("listed").free_height,
        Some(height + terms.unbonding_blocks)
    );
    (network, output(delegated).outpoint.clone())
}

/// Waits for a transaction's block; returns the height that the wallet then shows.
async fn confirm(network: &Network, txid: HashHex) -> u32 {
    let what = WaitFor {
        txid: Some(txid),
        ..WaitFor::default()
    };
    control(network).wait(&what).await.expect("confirmed");
    let payment = network.wallets().payment("faucet", txid).await;
    payment.expect("a payment").height.expect("a block")
}

#[tokio::test]
async fn stake_is_bonded_delegated_and_unbonded_under_pos() {
    let folder = tempfile::tempdir().expect("a folder");
    let (network, _) = stake_on(folder.path(), "pos", "delegation").await;
    let early = network
        .wallets()
        .withdraw("faucet", &WithdrawStake::default(), None)
        .await;
    assert!(early.is_err_and(|it| it.to_string().contains("no stake can be withdrawn yet")));
    network.stop();
}

#[tokio::test]
async fn a_vote_is_withdrawn_at_once_under_dpos() {
    let folder = tempfile::tempdir().expect("a folder");
    let (network, vote) = stake_on(folder.path(), "dpos", "vote").await;
    let wallets = network.wallets();
    let request = WithdrawStake {
        outputs: vec![vote.clone()],
        ..WithdrawStake::default()
    };
    let withdrawn = wallets.withdraw("faucet", &request, None).await;
    confirm(&network, withdrawn.expect("withdrawn").txid).await;
    let stake = wallets.stake("faucet").await.expect("the stake").stake;
    assert!(stake.iter().all(|it| it.outpoint != vote));
    network.stop();
}
