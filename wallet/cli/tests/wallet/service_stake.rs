//! Staking over REST, against a mock explorer.

use synod_api::{
    AmountSat,
    wallet::{
        BondRequest, DelegateStake, PaymentBody, PaymentDirection, TransactionState, UnbondRequest,
        WalletPaymentState as State, WithdrawStake,
    },
};

use crate::running::{Running, code};

const BOND: u64 = 2_000_000;

fn bond(sat: u64) -> BondRequest {
    BondRequest {
        amount_sat: AmountSat::new(sat).expect("an amount"),
        delegate: "07".repeat(20),
        anchor: "ab".repeat(32),
        ..BondRequest::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stake_is_bonded_unbonded_and_withdrawn_once_per_key() {
    let running = Running::start().await;
    running.faucet(&[9_000_000]).await;
    let (client, mock) = (running.client(), &running.mock);
    let no_stake = (409, "no-stake".to_owned());
    assert_eq!(code(client.stake("faucet").await), no_stake);
    assert_eq!(
        code(client.bond_stake("faucet", &bond(BOND), None).await),
        no_stake
    );
    mock.chain().has_stake = true;
    let bonded = client
        .bond_stake("faucet", &bond(BOND), Some("bond"))
        .await
        .expect("bonded");
    assert_eq!(
        client
            .bond_stake("faucet", &bond(BOND), Some("bond"))
            .await
            .expect("repeated"),
        bonded
    );
    assert_eq!(
        code(
            client
                .bond_stake("faucet", &bond(BOND + 1), Some("bond"))
                .await
        )
        .1,
        "request-id-taken"
    );
    let delegation = DelegateStake {
        amount_sat: bond(BOND).amount_sat,
        delegate: bond(BOND).delegate,
        ..DelegateStake::default()
    };
    let delegated = client
        .delegate("faucet", &delegation, None)
        .await
        .expect("delegated");
    mock.mine();
    let stake = client.stake("faucet").await.expect("the stake");
    let mut kinds: Vec<&str> = stake.stake.iter().map(|it| it.kind.as_str()).collect();
    kinds.sort_unstable();
    assert_eq!(
        (kinds, stake.bonded_sat.to_sat()),
        (vec!["bond", "delegation"], 2 * BOND)
    );
    let mut all = UnbondRequest::default();
    assert_eq!(
        code(client.unbond_stake("faucet", &all, None).await).1,
        "stake-selection"
    );
    all.delegate = Some(delegation.delegate);
    let unbonded = client
        .unbond_stake("faucet", &all, Some("unbond"))
        .await
        .expect("unbonded");
    let look = async |txid| client.payment("faucet", txid).await.expect("a payment");
    assert_eq!(look(unbonded.txid).await.state, State::Pending);
    let height = mock.mine();
    assert_eq!(
        client
            .unbond_stake("faucet", &all, Some("unbond"))
            .await
            .expect("repeated"),
        PaymentBody {
            state: TransactionState::Confirmed,
            ..unbonded.clone()
        }
    );
    assert_eq!(
        code(client.unbond_stake("faucet", &all, None).await).1,
        "stake-unknown"
    );
    let free = WithdrawStake::default();
    // The mock's unbonding period is five blocks, and a withdrawal goes into the next block.
    for _ in 1..5 {
        assert_eq!(
            code(client.withdraw("faucet", &free, Some("out")).await),
            (409, "nothing-free".to_owned())
        );
        mock.mine();
    }
    let withdrawn = client
        .withdraw("faucet", &free, Some("out"))
        .await
        .expect("withdrawn");
    mock.mine();
    assert_eq!(
        client
            .withdraw("faucet", &free, Some("out"))
            .await
            .expect("repeated"),
        PaymentBody {
            state: TransactionState::Confirmed,
            ..withdrawn.clone()
        }
    );
    assert_eq!(look(unbonded.txid).await.height, Some(height));
    let mut fees = 0;
    for paid in [bonded, delegated, unbonded, withdrawn] {
        let payment = look(paid.txid).await;
        assert_eq!(
            (payment.direction, payment.state, payment.fee_sat),
            (
                PaymentDirection::Internal,
                State::Confirmed,
                Some(paid.fee_sat)
            )
        );
        fees += paid.fee_sat.to_sat();
    }
    let balance = client.balance("faucet").await.expect("a balance");
    assert_eq!(balance.total_sat.to_sat(), 9_000_000 - fees);
    assert_eq!(mock.chain().posted.len(), 4);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_retry_of_an_abandoned_bond_conflicts_with_it() {
    let running = Running::start().await;
    running.faucet(&[9_000_000]).await;
    let (client, mock) = (running.client(), &running.mock);
    mock.chain().has_stake = true;
    mock.chain().has_no_node = true;
    let first = client
        .bond_stake("faucet", &bond(BOND), Some("bond"))
        .await
        .expect("stored");
    client
        .drop_payment("faucet", first.txid)
        .await
        .expect("abandoned");
    let large = client
        .coins("faucet", None)
        .await
        .expect("coins")
        .items
        .remove(0);
    // This coin fits the bond better.
    mock.fund(&crate::support::address(&large.address), &[BOND + 500]);
    mock.chain().has_no_node = false;
    let retry = client
        .bond_stake("faucet", &bond(BOND), Some("bond"))
        .await
        .expect("bonded");
    let retry = mock.transaction(retry.txid.to_string().parse().expect("a txid"));
    assert!(
        retry
            .input
            .iter()
            .any(|it| it.previous_output.to_string() == large.outpoint)
    );
    running.stop().await;
}
