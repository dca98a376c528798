//! Fee bumps and retries need no settled history, and the limits that a wallet reaches with age (docs/old-wallets.md).

use std::time::Duration;

use serde_json::json;
use synod_harness::until_some;
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{OutPoint, TxOut},
    labels::{LabelFile, LabelFileError, MAX_FILE_LABELS},
    message::{MAX_RESERVES, Reserve, sign_reserves},
    psbt::KeychainPosition,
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
