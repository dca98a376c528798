//! PSBTs, shared wallets and proofs of reserves over HTTP, in process, against a mock explorer.

use synod_api::{
    AmountSat, ClientError, WalletClient,
    wallet::{
        CodeFormat, CombinePsbts, CreateWallet, DrawPsbt, FinalizePsbt, ImageFormat,
        PaymentRequest, ProveReserves, Recipient, ScanPsbt, SignPsbt, TransactionState,
        VerifyReserves,
    },
};
use synod_wallet_core::{keys::ScriptKind, mnemonic::SeedWords, signers::signer_key};

use crate::running::{Running, code};
use crate::support::ELSEWHERE;

/// Makes a wallet with keys; returns its seed words.
async fn make(client: &WalletClient, name: &str) -> String {
    let wanted = CreateWallet {
        name: name.to_owned(),
        passphrase: Some("correct horse".to_owned()),
        ..CreateWallet::default()
    };
    let made = client.create_with_words(&wanted).await.expect("made");
    made.seed_words.expect("new words")
}

/// Gives a wallet a confirmed coin; returns its address.
async fn fund(running: &Running, name: &str, sat: u64) -> String {
    let address = running.client().new_address(name, None).await;
    let address = address.expect("address").address;
    let paid = crate::support::address(&address);
    running.mock.fund(&paid, &[sat]);
    address
}

fn recipients(sat: u64) -> Vec<Recipient> {
    vec![Recipient {
        address: ELSEWHERE.to_owned(),
        amount_sat: AmountSat::new(sat).expect("amount"),
    }]
}

async fn draft(client: &WalletClient, name: &str, sat: u64) -> SignPsbt {
    let wanted = PaymentRequest {
        recipients: recipients(sat),
        fee_rate_sat_vb: Some(2.0),
        ..PaymentRequest::default()
    };
    let made = client
        .draft_payment(name, &wanted, None)
        .await
        .expect("a PSBT");
    SignPsbt { psbt: made.psbt }
}

fn finalize(psbt: &str, broadcast: bool) -> FinalizePsbt {
    FinalizePsbt {
        psbt: psbt.to_owned(),
        broadcast,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_psbt_is_signed_and_sent_and_a_second_version_of_it_refused() {
    let running = Running::start().await;
    let client = running.client();
    make(&client, "shop").await;
    fund(&running, "shop", 1_000_000).await;
    let unsigned = draft(&client, "shop", 300_000).await;
    let early = client.finalize_psbt(&finalize(&unsigned.psbt, true)).await;
    assert_eq!(code(early), (422, "psbt-incomplete".to_owned()));
    let signed = client.sign_psbt("shop", &unsigned).await.expect("signed");
    assert_eq!(
        (&signed.signed_inputs[..], signed.is_complete),
        (&[0][..], true)
    );
    assert_eq!(signed.shared_wallet, None);
    let again = client.sign_psbt("shop", &unsigned).await;
    assert_eq!(again.expect("the same once more").txid, signed.txid);

    // Another program that watches the wallet makes another payment with the same coin.
    let shop = client.wallet("shop").await.expect("shown");
    let copy = CreateWallet {
        name: "copy".to_owned(),
        external_descriptor: Some(shop.external_descriptor),
        internal_descriptor: Some(shop.internal_descriptor),
        ..CreateWallet::default()
    };
    client.create(&copy).await.expect("made");
    let running_copy = running.wallets.find("copy").await.expect("open");
    running_copy.hot().new_address().await.expect("address");
    let other = draft(&client, "copy", 400_000).await;
    assert_eq!(
        code(client.sign_psbt("shop", &other).await),
        (422, "conflicts-with-signed".to_owned())
    );
    assert_eq!(
        code(client.sign_psbt("copy", &other).await),
        (409, "wallet-locked".to_owned())
    );

    let made = client.finalize_psbt(&finalize(&signed.psbt, false)).await;
    assert!(!made.expect("a transaction").broadcast && running.mock.chain().posted.is_empty());
    let sent = client.finalize_psbt(&finalize(&signed.psbt, true)).await;
    assert_eq!(sent.expect("sent").txid, signed.txid);
    assert_eq!(running.mock.chain().posted.len(), 1);
    let nonsense = SignPsbt {
        psbt: "hello".to_owned(),
    };
    assert_eq!(
        code(client.sign_psbt("shop", &nonsense).await),
        (422, "psbt-no-magic".to_owned())
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn coins_of_what_is_given_up_are_free_at_once() {
    let running =
        Running::start_with(|config| config.sync_interval = std::time::Duration::from_hours(1))
            .await;
    running.faucet(&[100_000]).await;
    let client = running.client();
    draft(&client, "faucet", 50_000).await;
    let held = client.coins("faucet", None).await.expect("coins").items;
    let payment = held[0].held_by.expect("held by the PSBT");
    let released = client.release_psbt("faucet", payment).await;
    released.expect("free");
    let again = client.release_psbt("faucet", payment).await;
    assert_eq!(code(again), (404, "not-found".to_owned()));

    // The explorer never says whether the payment has arrived, and it has not.
    let (arrived, _arrival) = std::sync::mpsc::channel();
    running.mock.chain().hangs = Some((arrived, false));
    let payment = PaymentRequest {
        recipients: recipients(50_000),
        fee_rate_sat_vb: Some(2.0),
        ..PaymentRequest::default()
    };
    let kept = client
        .send_payment("faucet", &payment, None)
        .await
        .expect("kept");
    assert_eq!(kept.state, TransactionState::Unsent);
    running.mock.chain().hangs = None;
    let dropped = client.drop_payment("faucet", kept.txid).await;
    dropped.expect("given up");
    let balance = client.balance("faucet").await.expect("a balance");
    assert_eq!(balance.spendable_sat.to_sat(), 100_000);
    let paid = client
        .send_payment("faucet", &payment, None)
        .await
        .expect("paid");
    let arrived = client.drop_payment("faucet", paid.txid).await;
    assert_eq!(code(arrived), (404, "not-found".to_owned()));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_psbt_goes_out_and_comes_back_as_codes() {
    let running = Running::start().await;
    running.faucet(&[100_000; 10]).await;
    let client = running.client();
    let unsigned = draft(&client, "faucet", 850_000).await;
    for format in [CodeFormat::Ur, CodeFormat::Bbqr] {
        let mut wanted = DrawPsbt {
            psbt: unsigned.psbt.clone(),
            format,
            image: ImageFormat::Png,
        };
        let drawn = client.draw_psbt(&wanted).await.expect("codes").codes;
        assert!(drawn.len() > 2, "{}", drawn.len());
        let texts: Vec<String> = drawn.iter().map(|code| code.text.clone()).collect();
        let images: Vec<String> = drawn.iter().map(|code| code.image.clone()).collect();
        for scanned in [
            (texts.clone(), Vec::new()),
            (Vec::new(), images.clone()),
            (texts[1..].to_vec(), images[..1].to_vec()),
        ] {
            let (texts, images) = scanned;
            let back = client.scan_psbt(&ScanPsbt { texts, images }).await;
            let back = back.expect("all codes are there");
            assert_eq!(
                (back.psbt, back.is_complete),
                (unsigned.psbt.clone(), false)
            );
        }
        let some = ScanPsbt {
            texts: texts[1..].to_vec(),
            ..ScanPsbt::default()
        };
        let Err(ClientError::Problem(missing)) = client.scan_psbt(&some).await else {
            panic!("a code is missing");
        };
        assert_eq!(missing.code, "codes-missing");
        assert!(missing.hint.is_some() && missing.detail.contains("missing: 1"));
        wanted.image = ImageFormat::Svg;
        let sharp = client.draw_psbt(&wanted).await.expect("codes").codes;
        assert_eq!(sharp[0].text, texts[0]);
        assert!(sharp[0].image.starts_with("data:image/svg+xml;base64,"));
    }
    let nothing = client.scan_psbt(&ScanPsbt::default()).await;
    assert_eq!(code(nothing), (422, "codes-none".to_owned()));
    for (image, expected) in [
        ("a picture", "image-not-base64"),
        ("aGVsbG8=", "image-invalid"),
    ] {
        let scanned = ScanPsbt {
            images: vec![image.to_owned()],
            ..ScanPsbt::default()
        };
        let refused = client.scan_psbt(&scanned).await;
        assert_eq!(code(refused), (422, expected.to_owned()));
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_signers_pay_from_the_wallet_that_they_share() {
    let running = Running::start().await;
    let client = running.client();
    let mut keys = Vec::new();
    for name in ["alice", "bob"] {
        let words = SeedWords::parse(&make(&client, name).await).expect("words");
        let key = signer_key(&words.seed()[..], ScriptKind::Wsh, 0).expect("a key");
        let told = client.signer_key(name, &[]).await.expect("a key").key;
        assert_eq!(told, key.to_string());
        keys.push(told);
    }
    let mut wanted = CreateWallet {
        name: "shared".to_owned(),
        multisig: Some(3),
        keys,
        ..CreateWallet::default()
    };
    assert_eq!(
        code(client.create(&wanted).await),
        (422, "signers-out-of-range".to_owned())
    );
    wanted.multisig = Some(2);
    let made = client.create(&wanted).await.expect("made");
    let multisig = made.multisig.clone().expect("several signers");
    assert_eq!((multisig.required, multisig.signers), (2, 2));
    let funded = fund(&running, "shared", 1_000_000).await;
    let listed = client.page::<serde_json::Value>(&["wallets", "shared", "addresses"], 10, None);
    let (listed, _) = listed.await.expect("the addresses");
    for (index, address) in [made.first_address.clone(), funded].iter().enumerate() {
        let mut items = listed["items"].as_array().expect("a list").iter();
        assert!(items.any(|it| it["index"] == index && it["address"] == **address));
    }
    let shown = client.wallet("shared").await.expect("shown");
    assert_eq!(shown.multisig, made.multisig);

    let payment = PaymentRequest {
        recipients: recipients(300_000),
        fee_rate_sat_vb: Some(2.0),
        ..PaymentRequest::default()
    };
    let Err(ClientError::Problem(refused)) = client.send_payment("shared", &payment, None).await
    else {
        panic!("paid without the signers");
    };
    assert_eq!(refused.code, "several-signers");
    assert!(refused.hint.expect("a way out").contains("/psbts/sign"));

    let unsigned = draft(&client, "shared", 300_000).await;
    let mut copies = Vec::new();
    for name in ["alice", "bob"] {
        let signed = client.sign_psbt(name, &unsigned).await.expect("signed");
        assert_eq!(signed.shared_wallet.as_deref(), Some("shared"));
        assert_eq!(
            (signed.missing_signatures, signed.is_complete),
            (Some(1), false)
        );
        copies.push(signed.psbt);
    }
    let one = CombinePsbts {
        psbts: copies[..1].to_vec(),
    };
    assert_eq!(
        code(client.combine_psbts(&one).await),
        (422, "psbt-copies".to_owned())
    );
    let joined = client.combine_psbts(&CombinePsbts { psbts: copies }).await;
    let joined = joined.expect("joined");
    assert!(joined.is_complete);
    let sent = client.finalize_psbt(&finalize(&joined.psbt, true)).await;
    assert_eq!(sent.expect("sent").txid, joined.txid);
    running.mock.mine();
    let history = client.history("shared", &[]).await.expect("history");
    assert_eq!(history.items[0].txid, joined.txid);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proof_of_reserves_holds_until_a_coin_is_spent() {
    let running = Running::start().await;
    running.faucet(&[100_000, 200_000]).await;
    let client = running.client();
    let message = "for the auditor, 2026-12-21".to_owned();
    let wanted = ProveReserves {
        message: message.clone(),
    };
    let made = client.prove_reserves("faucet", &wanted).await;
    let made = made.expect("a proof");
    assert_eq!((made.coins, made.sum_sat.to_sat()), (2, 300_000));
    let mut proof = VerifyReserves {
        message,
        proof: made.proof,
    };
    let verdict = client.verify_reserves(&proof).await.expect("judged");
    assert!(verdict.valid && verdict.signed && verdict.lost.is_empty());
    assert_eq!((verdict.coins, verdict.sum_sat), (2, made.sum_sat));

    let coins = client.coins("faucet", None).await.expect("coins");
    let payment = PaymentRequest {
        recipients: recipients(50_000),
        fee_rate_sat_vb: Some(2.0),
        from: vec![coins.items[1].outpoint.clone()],
        ..PaymentRequest::default()
    };
    client
        .send_payment("faucet", &payment, None)
        .await
        .expect("paid");
    running.mock.mine();
    let verdict = client.verify_reserves(&proof).await.expect("judged");
    assert!(!verdict.valid && verdict.signed);
    assert_eq!((verdict.coins, verdict.lost.len()), (1, 1));

    proof.message.push('!');
    let verdict = client.verify_reserves(&proof).await.expect("judged");
    assert!(!verdict.valid && !verdict.signed);
    proof.proof = "hello".to_owned();
    assert_eq!(code(client.verify_reserves(&proof).await).0, 422);
    running.stop().await;
}
