//! Fee bumps and retries need no settled history, and the limits that a wallet reaches with age (docs/reference/limits.md).

use std::time::Duration;

use serde_json::json;
use synod_harness::until_some;
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{Amount, FeeRate, OutPoint, Sequence, Transaction, TxIn, TxOut},
    labels::{LabelFile, LabelFileError, MAX_FILE_LABELS},
    message::{MAX_RESERVES, Reserve, sign_reserves},
    psbt::{KeychainPosition, Overrides},
};
use synod_wallet_hot::{
    history::Selection,
    hot::{AccountIndex, Accounts, AmendRequest, Amendment},
};

use crate::{
    consolidation::call,
    running::Running,
    settled_history::{checkpoint, own, request, settle},
    shortcuts::Shortcuts as _,
    support::{TestWallet, address, foreign, keys, open},
};

#[tokio::test(flavor = "multi_thread")]
async fn the_queue_raises_a_fee_from_settled_coins_without_loading_the_history() {
    let running =
        Running::start_with(|config| config.sync_interval = Duration::from_millis(50)).await;
    running.faucet(&[900_000]).await;
    let (_, issued) = call(&running, "addresses", Some(json!({}))).await;
    settle(
        &running.mock,
        &address(issued["address"].as_str().expect("an address")),
    );
    let recipients = [json!({"address": foreign(2), "amount_sat": 50_000})];
    // The mock estimates 2 sat/vB, and a replacement must add more than 1.
    let payment = json!({"recipients": recipients, "fee_rate_sat_vb": 0.5, "raise_fee": true});
    let (_, paid) = call(&running, "payments", Some(payment)).await;
    running.mock.chain().min_fee_sat = 200;
    running.mock.lose_mempool();
    running.mock.mine();
    let settings = serde_json::from_value(json!({"max_fee_rate_sat_vb": 10})).expect("settings");
    running
        .client()
        .configure_payouts("faucet", &settings)
        .await
        .expect("configured");
    let first = format!("payments/{}", paid["txid"].as_str().expect("a txid"));
    until_some("the fee bump", || async {
        (call(&running, &first, None).await.1["state"] == "replaced").then_some(())
    })
    .await;
    let wallet = running.wallets.find("faucet").await.expect("open");
    assert!(checkpoint(wallet.hot()).await.is_some());
    running.stop().await;
}

#[tokio::test]
async fn a_key_whose_payment_has_settled_is_not_paid_again() {
    let test = TestWallet::new(&[900_000, 800_000]).await;
    let (signer, rent) = (keys(1), request("rent", Some(50_000)));
    let paid = test
        .wallet
        .pay(&signer, Some(&test.explorer), &rent)
        .await
        .unwrap();
    settle(&test.mock, &own(1));
    test.sync().await;
    let wallet = open(test.directory.path()).await;
    assert!(
        !wallet
            .read_recent(|it| it.is_unconfirmed(paid.txid))
            .await
            .unwrap()
    );
    let repeated = wallet
        .pay(&signer, Some(&test.explorer), &rent)
        .await
        .unwrap();
    assert_eq!((repeated.txid, repeated.is_repeat), (paid.txid, true));
    assert!(checkpoint(&wallet).await.is_some());
}

#[tokio::test]
async fn a_joint_payment_is_bumped_if_the_wallet_has_the_parents_of_its_inputs() {
    for has_parent in [true, false] {
        let test = TestWallet::new(&[900_000]).await;
        let (signer, rent) = (keys(1), request("rent", Some(50_000)));
        let paid = test.wallet.pay(&signer, Some(&test.explorer), &rent);
        let paid = paid.await.unwrap();
        let ours = OutPoint::new(test.mock.fund(&own(1), &[100_000]), 0);
        let theirs = if has_parent {
            OutPoint::new(paid.txid, 0)
        } else {
            OutPoint::new(test.mock.fund(&foreign(2), &[50_000]), 0)
        };
        // Without its change, nothing keeps the first payment in memory.
        test.sync().await;
        let mut sweep = request("sweep", Some(10_000));
        sweep.funding.from = vec![OutPoint::new(paid.txid, 1)];
        test.wallet
            .pay(&signer, Some(&test.explorer), &sweep)
            .await
            .unwrap();
        settle(&test.mock, &own(2));
        let input = |previous_output| TxIn {
            previous_output,
            sequence: Sequence::ENABLE_RBF_NO_LOCKTIME,
            ..TxIn::default()
        };
        let joint = Transaction {
            input: vec![input(ours), input(theirs)],
            output: vec![TxOut {
                value: Amount::from_sat(149_000),
                script_pubkey: foreign(3).script_pubkey(),
            }],
            ..paid.transaction
        };
        let txid = test.mock.chain().accept(joint).unwrap();
        test.sync().await;
        let wallet = open(test.directory.path()).await;
        assert!(checkpoint(&wallet).await.is_some());
        let wanted = AmendRequest {
            amendment: Amendment::Bump,
            txid,
            fee_rate: Some(FeeRate::from_sat_per_kwu(2500)),
            cancels_later: false,
            fee_from_amount: false,
            overrides: Overrides::default(),
        };
        let order = wallet.amendment(Some(&test.explorer), &wanted).await;
        let built = wallet.preview_order(None, &order.unwrap()).await;
        if has_parent {
            let psbt = built.unwrap().review.psbt().clone();
            let mut inputs = psbt.unsigned_tx.input.iter();
            let at = inputs.position(|it| it.previous_output == theirs).unwrap();
            let spent = psbt.inputs[at].witness_utxo.as_ref().unwrap();
            assert_eq!(spent.value.to_sat(), 50_000);
        } else {
            assert_eq!(built.unwrap_err().code(), "payment-invalid");
        }
    }
}

#[tokio::test]
async fn a_final_height_from_another_explorer_does_not_apply_to_the_synced_branch() {
    let test = TestWallet::new(&[900_000]).await;
    let tip = test.mock.chain().tip();
    test.mock.chain().final_height = Some(tip);
    let majority = test.explorer.finality().await;
    for (own, expected) in [(None, None), (Some(0), None), (Some(tip), Some(tip))] {
        test.mock.chain().final_height = own;
        test.sync().await;
        let accounts = Accounts::new(&test.wallet, &test.explorer, majority);
        accounts.await.unwrap();
        assert_eq!(test.wallet.final_height(None).await.unwrap(), expected);
    }
}

#[tokio::test]
async fn a_backlog_reports_the_end_of_an_earlier_deposit_before_new_ones() {
    let test = TestWallet::new(&[900_000]).await;
    let taken_back = test.mock.pay(&own(1), &[50_000]);
    let read = async |after| {
        test.sync().await;
        let accounts = Accounts::new(&test.wallet, &test.explorer, test.explorer.finality().await);
        let accounts = accounts.await.unwrap();
        AccountIndex::default().update(accounts).await.unwrap();
        accounts.events(after, &[], 1000).await.unwrap()
    };
    let (after, _) = read(0).await.pop().unwrap();
    test.mock.take_back(taken_back);
    for _ in 0..260 {
        test.mock.pay(&own(2), &[10_000]);
    }
    settle(&test.mock, &own(3));
    let events = read(after).await;
    assert!(checkpoint(&test.wallet).await.is_some());
    let kinds = Vec::from_iter(events.iter().map(|(_, it)| &it.kind));
    assert_eq!(kinds[..2], ["deposit.settled", "deposit.dropped"]);
    assert_eq!(events.len(), 1 + 1 + 260 + 1);
}

#[tokio::test]
async fn a_statement_that_ends_before_it_begins_has_the_totals_of_its_end() {
    let test = TestWallet::new(&[900_000]).await;
    let selection = Selection {
        since: Some(u64::MAX..=u64::MAX),
        until: Some(0..=0),
        ..Selection::default()
    };
    let statement = test.wallet.statement(&selection, None).await.unwrap();
    let totals = [statement.opening, statement.closing];
    assert_eq!(totals.map(|it| it.balance_sat), [0, 0]);
}

#[test]
fn a_file_with_one_label_too_many_is_refused() {
    let lines = |count| "{\"type\":\"other\",\"ref\":\"a\"}\n".repeat(count);
    assert!(LabelFile::read(&lines(MAX_FILE_LABELS)).is_ok());
    let refused = LabelFile::read(&lines(MAX_FILE_LABELS + 1));
    assert!(matches!(refused, Err(LabelFileError::TooMany)));
}

#[test]
fn a_proof_of_one_coin_too_many_is_refused() {
    let coin = Reserve {
        outpoint: OutPoint::null(),
        output: TxOut::NULL,
        place: KeychainPosition {
            keychain: KeychainKind::External,
            index: 0,
        },
        previous: None,
    };
    let refused = sign_reserves(b"Audit", &vec![coin; MAX_RESERVES + 1], &keys(1));
    assert_eq!(
        refused.unwrap_err().to_string(),
        "a proof holds at most 20000 coins"
    );
}
