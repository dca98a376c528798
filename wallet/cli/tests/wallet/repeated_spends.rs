//! Taking coins out of contracts over REST when an answer is lost: the same request gets the same transaction.

use synod_api::wallet::{CompileContract, FinalizePsbt, SignPsbt};
use synod_wallet_core::contract::Secret;

use crate::parties::{funded, parties, posted, spend};
use crate::running::{Running, code};
use crate::support::address;

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_multisig_spend_returns_the_same_psbt_as_the_chain_advances() {
    let running = Running::start().await;
    let client = running.client();
    let escrow = CompileContract {
        template: Some("escrow".to_owned()),
        keys: parties(&running, &["buyer", "seller", "arbiter"]).await,
        ..CompileContract::default()
    };
    let escrow = funded(&running, &escrow).await;
    let wanted = spend(&escrow);
    let half = client.spend_contract_once("buyer", &wanted, "k-1").await;
    let half = half.expect("a PSBT");
    // Another coin and other fees: built anew, it would be another transaction.
    running.mock.fund(&address(&escrow.address), &[100_000]);
    let mut dearer = wanted.clone();
    dearer.fee_rate_sat_vb = Some(3.0);
    let changed = client.spend_contract_once("buyer", &dearer, "k-1").await;
    assert_eq!(code(changed), (409, "request-id-taken".to_owned()));
    let mut estimated = wanted.clone();
    estimated.fee_rate_sat_vb = None;
    for request in [&wanted, &estimated] {
        let again = client.spend_contract_once("buyer", request, "k-1").await;
        assert_eq!(again.expect("the same"), half);
    }
    let other = client.spend_contract_once("buyer", &wanted, "k-2").await;
    assert_eq!(code(other), (422, "conflicts-with-signed".to_owned()));
    let mut elsewhere = wanted.clone();
    elsewhere.to = client.wallet("buyer").await.expect("shown").first_address;
    let other = client.spend_contract_once("buyer", &elsewhere, "k-1").await;
    assert_eq!(code(other), (409, "request-id-taken".to_owned()));

    let psbt = half.psbt.clone().expect("a PSBT");
    let signed = client.sign_psbt("seller", &SignPsbt { psbt }).await;
    let finalize = FinalizePsbt {
        psbt: signed.expect("signed").psbt,
        broadcast: true,
    };
    let sent = client.finalize_psbt(&finalize).await.expect("sent");
    assert_eq!(sent.txid, half.txid);
    // The service does not have to ask the explorer to say what it said.
    running.mock.chain().broken = Some(500);
    let again = client.spend_contract_once("buyer", &wanted, "k-1").await;
    assert_eq!(again.expect("the same"), half);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_signer_spend_is_broadcast_once_and_its_preimage_is_not_stored_before_it_is_public()
 {
    let running = Running::start().await;
    let client = running.client();
    let secret = [0xa7; 32];
    let secret = Secret::read(&secret).expect("a secret");
    let swap = CompileContract {
        template: Some("swap".to_owned()),
        keys: parties(&running, &["receiver", "sender"]).await,
        delay: Some("4".to_owned()),
        hash: Some(secret.sha256().to_string()),
        ..CompileContract::default()
    };
    let swap = funded(&running, &swap).await;
    let mut wanted = spend(&swap);
    wanted.secrets = vec![secret.to_hex().to_string()];
    // The network takes the transaction, and the explorer's answer is lost.
    running.mock.chain().silent_posts = true;
    let lost = client.spend_contract_once("receiver", &wanted, "k-1").await;
    assert_eq!(code(lost).0, 503);
    let directory = running.directory.path().join("wallets");
    for entry in std::fs::read_dir(directory).expect("a directory") {
        let file = std::fs::read(entry.expect("an entry").path()).expect("readable");
        assert!(!file.windows(32).any(|bytes| bytes == [0xa7; 32]));
    }
    running.mock.chain().silent_posts = false;
    running.mock.mine();
    let spent = client.spend_contract_once("receiver", &wanted, "k-1").await;
    let spent = spent.expect("spent");
    assert!(posted(&running, &spent));
    let again = client.spend_contract_once("receiver", &wanted, "k-1").await;
    assert_eq!(again.expect("the same"), spent);
    assert_eq!(running.mock.chain().posted.len(), 1);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_request_does_not_consume_its_idempotency_key() {
    let running = Running::start().await;
    let client = running.client();
    let keys = parties(&running, &["hot", "recovery"]).await;
    for (policy, is_complete) in [("pk(hot)", true), ("and(pk(hot),pk(recovery))", false)] {
        let mut keys = keys.clone();
        keys.retain(|name, _| policy.contains(name.as_str()));
        let contract = CompileContract {
            policy: Some(policy.to_owned()),
            keys,
            ..CompileContract::default()
        };
        let contract = funded(&running, &contract).await;
        let mut wanted = spend(&contract);
        wanted.fee_rate_sat_vb = Some(2_000.0);
        let dear = client.spend_contract_once("hot", &wanted, policy).await;
        assert_eq!(code(dear).0, 422);
        wanted.fee_rate_sat_vb = Some(2.0);
        let spent = client.spend_contract_once("hot", &wanted, policy).await;
        assert_eq!(spent.expect("spent").is_complete, is_complete);
    }
    running.stop().await;
}
