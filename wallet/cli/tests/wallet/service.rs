//! The wallet service over HTTP, in process, against a mock explorer.

use synod_api::{
    AmountSat, WalletClient,
    wallet::{CreateWallet, FeeBumpKind, MendPayment, PaymentRequest, Recipient, TransactionState},
};
use synod_wallet_core::{
    keys::{AccountKeys, ScriptKind},
    psbt,
};

use crate::{
    running::{Running, code},
    support::ELSEWHERE,
};

fn payment(sat: u64) -> PaymentRequest {
    let amount_sat = AmountSat::new(sat).expect("amount");
    let recipients = vec![Recipient {
        address: ELSEWHERE.to_owned(),
        amount_sat,
    }];
    PaymentRequest {
        recipients,
        fee_rate_sat_vb: Some(2.0),
        label: Some("rent".to_owned()),
        ..PaymentRequest::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_seeded_wallet_pays_once_per_idempotency_key() {
    let running = Running::start().await;
    running.faucet(&[1_000_000, 1_000_000]).await;
    let client = running.client();
    assert_eq!(
        client
            .balance("faucet")
            .await
            .expect("balance")
            .confirmed_sat
            .to_sat(),
        2_000_000
    );
    let first = client
        .send_payment("faucet", &payment(300_000), Some("k-1"))
        .await
        .expect("paid");
    let again = client
        .send_payment("faucet", &payment(300_000), Some("k-1"))
        .await
        .expect("repeated");
    assert_eq!(first, again);
    assert_eq!(running.mock.chain().posted.len(), 1);
    let other = client
        .send_payment("faucet", &payment(300_001), Some("k-1"))
        .await;
    assert_eq!(code(other), (409, "request-id-taken".to_owned()));
    let history = client.history("faucet", &[]).await.expect("history").items;
    assert!(history.iter().all(|entry| !entry.is_final));
    let entry = history
        .iter()
        .find(|entry| entry.txid == first.txid)
        .expect("listed");
    assert_eq!(
        (entry.label.as_deref(), entry.fee_sat),
        (Some("rent"), Some(first.fee_sat))
    );
    running.mock.chain().final_height = Some(u32::MAX);
    for entry in client.history("faucet", &[]).await.expect("history").items {
        assert_eq!(entry.is_final, entry.height.is_some(), "{entry:?}");
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hot_wallet_is_created_with_a_passphrase_and_stored_in_a_keystore() {
    let running = Running::start().await;
    let client = running.client();
    let wanted = CreateWallet {
        name: "shop".to_owned(),
        passphrase: Some("correct horse".to_owned()),
        ..CreateWallet::default()
    };
    let made = client.create(&wanted).await.expect("made");
    assert!(!made.watch_only && made.external_descriptor.starts_with("wpkh("));
    assert_eq!(
        code(client.create(&wanted).await),
        (409, "wallet-exists".to_owned())
    );
    let address = client
        .new_address("shop", Some("till"))
        .await
        .expect("address");
    let listed = client.addresses("shop", None).await.expect("list").items;
    assert_eq!(listed[0].address, made.first_address);
    assert_eq!(&listed[1..], std::slice::from_ref(&address));
    assert_eq!(address.label.as_deref(), Some("till"));
    assert_eq!(client.wallets().await.expect("list").wallets.len(), 1);
    let file = std::fs::read(running.directory.path().join("wallets").join("shop.wallet"))
        .expect("keystore");
    assert!(file.starts_with(b"SYNDWLT"));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_only_wallet_makes_psbts_and_does_not_pay() {
    let running = Running::start().await;
    let (client, keys) = (
        running.client(),
        AccountKeys::from_seed(&[8; 32], ScriptKind::Tr, 0).expect("keys"),
    );
    let mut wanted = CreateWallet {
        name: "watch".to_owned(),
        passphrase: None,
        external_descriptor: Some(keys.descriptors().external()),
        internal_descriptor: Some(keys.descriptors().internal()),
        birthday: Some(0),
        ..CreateWallet::default()
    };
    assert!(client.create(&wanted).await.expect("made").watch_only);
    let address = client
        .new_address("watch", None)
        .await
        .expect("address")
        .address;
    let address = crate::support::address(&address);
    running.mock.fund(&address, &[500_000]);
    let watch = running.wallets.find("watch").await.expect("open");
    watch
        .hot()
        .refresh(running.wallets.explorer())
        .await
        .expect("synced");
    let made = client
        .draft_payment("watch", &payment(100_000), None)
        .await
        .expect("made");
    assert!(psbt::decode(made.psbt.as_bytes()).is_ok());
    let refused = client.send_payment("watch", &payment(1000), None).await;
    assert!(matches!(code(refused).0, 409 | 422));
    wanted.name = "both".to_owned();
    wanted.passphrase = Some("x".to_owned());
    assert_eq!(
        code(client.create(&wanted).await),
        (422, "wallet-kind".to_owned())
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_are_problem_documents() {
    let running = Running::start().await;
    running.faucet(&[100_000]).await;
    let client = running.client();
    assert_eq!(
        code(client.balance("none").await),
        (404, "wallet-not-found".to_owned())
    );
    assert_eq!(
        code(client.send_payment("faucet", &payment(200_000), None).await),
        (422, "insufficient-funds".to_owned())
    );
    assert_eq!(
        code(client.send_payment("faucet", &payment(100), None).await),
        (422, "dust".to_owned())
    );
    let mut foreign = payment(5000);
    foreign.recipients[0].address = "bc1qar0srrr7xfkvy5l643lydnw9re59gtzzwf5mdq".to_owned();
    assert_eq!(
        code(client.send_payment("faucet", &foreign, None).await),
        (422, "wrong-network".to_owned())
    );
    foreign.recipients.clear();
    assert_eq!(
        code(client.send_payment("faucet", &foreign, None).await),
        (422, "recipients".to_owned())
    );
    assert_eq!(
        code(client.addresses("faucet", Some("x")).await),
        (400, "bad-request".to_owned())
    );
    let stranger = WalletClient::new(&running.url).expect("an address");
    assert_eq!(
        code(stranger.wallets().await),
        (401, "unauthorized".to_owned())
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn coins_are_chosen_and_frozen() {
    let running = Running::start().await;
    running.faucet(&[100_000, 200_000]).await;
    let client = running.client();
    let coins = client.coins("faucet", None).await.expect("coins").items;
    let [first, second] = &coins[..] else {
        panic!("two coins: {coins:?}");
    };
    assert!(first.spendable && !first.frozen && first.held_by.is_none());
    let named = [first.outpoint.clone()];
    client
        .set_frozen("faucet", &named, true)
        .await
        .expect("frozen");
    let balance = client.balance("faucet").await.expect("balance");
    assert_eq!(balance.frozen_sat, first.amount_sat);
    assert_eq!(balance.spendable_sat, second.amount_sat);
    let mut wanted = payment(50_000);
    wanted.from = named.to_vec();
    wanted.fee_from_amount = true;
    let paid = client
        .send_payment("faucet", &wanted, None)
        .await
        .expect("paid");
    let left = client.coins("faucet", None).await.expect("coins").items;
    assert!(left.iter().all(|coin| coin.outpoint != first.outpoint));
    let change = left.iter().find(|coin| coin.confirmations == 0);
    let change = change.expect("change").amount_sat.to_sat();
    assert_eq!(change, first.amount_sat.to_sat() - 50_000);
    assert!(paid.fee_sat.to_sat() > 0);
    assert_eq!(
        code(client.send_payment("faucet", &wanted, None).await),
        (404, "coin-unknown".to_owned())
    );
    wanted.from = vec!["x".to_owned()];
    assert_eq!(
        code(client.send_payment("faucet", &wanted, None).await),
        (422, "coin-malformed".to_owned())
    );
    client
        .set_frozen("faucet", std::slice::from_ref(&second.outpoint), false)
        .await
        .expect("free as before");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unconfirmed_payments_are_fee_bumped_and_cancelled_over_rest() {
    let running = Running::start().await;
    running.faucet(&[1_000_000]).await;
    let client = running.client();
    let first = client.send_payment("faucet", &payment(300_000), None).await;
    let first = first.expect("paid");
    let rate = |rate| MendPayment {
        fee_rate_sat_vb: Some(rate),
        ..MendPayment::default()
    };
    let low = client
        .mend("faucet", (first.txid, FeeBumpKind::Bump), &rate(1.0))
        .await;
    assert_eq!(code(low), (422, "fee-too-low".to_owned()));
    let child = client
        .mend("faucet", (first.txid, FeeBumpKind::Cpfp), &rate(20.0))
        .await
        .expect("a child");
    assert_eq!(child.state, TransactionState::Pending);
    let named = client
        .mend("faucet", (first.txid, FeeBumpKind::Bump), &rate(90.0))
        .await;
    assert_eq!(code(named), (422, "later-payments".to_owned()));
    let anyway = MendPayment {
        cancel_later: true,
        ..MendPayment::default()
    };
    let draft = client
        .mend_psbt("faucet", (first.txid, FeeBumpKind::Cancel), &anyway)
        .await
        .expect("a PSBT");
    assert!(psbt::decode(draft.psbt.as_bytes()).is_ok());
    let cancelled = client
        .mend("faucet", (first.txid, FeeBumpKind::Cancel), &anyway)
        .await
        .expect("cancelled");
    let balance = client.balance("faucet").await.expect("balance");
    assert_eq!(
        balance.spendable_sat.to_sat(),
        1_000_000 - cancelled.fee_sat.to_sat()
    );
    let gone = client
        .mend("faucet", (first.txid, FeeBumpKind::Cancel), &anyway)
        .await;
    assert_eq!(code(gone), (404, "tx-unknown".to_owned()));
    running.stop().await;
}

/// The committed document is the one that the routes make; `SYNOD_UPDATE_OPENAPI=1` writes it.
#[test]
fn the_committed_openapi_document_is_current() {
    synod_service_testing::openapi::assert_committed("wallet", &synod_wallet_service::openapi());
}
