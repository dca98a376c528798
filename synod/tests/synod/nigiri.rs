//! Scripts that were written for Nigiri: its faucet, and a block for each payment that is sent.

use reqwest::{Client, StatusCode};
use serde_json::{Value, json};
use synod_api::AmountSat;
use synod_api::wallet::{FinalizePsbt, PaymentRequest, Recipient, SignPsbt};
use synod_client::{Network, NetworkError};

/// What such a script sends.
struct Script {
    root: String,
    client: Client,
}

impl Script {
    async fn get(&self, path: &str) -> String {
        let answer = self.client.get(format!("{}{path}", self.root)).send().await;
        let answer = answer.expect("it answers");
        assert_eq!(answer.status(), StatusCode::OK, "{path}");
        assert_eq!(answer.headers()["access-control-allow-origin"], "*");
        answer.text().await.expect("text")
    }

    async fn post(&self, path: &str, body: impl Into<reqwest::Body>) -> (StatusCode, String) {
        let request = self.client.post(format!("{}{path}", self.root)).body(body);
        let answer = request.send().await.expect("it answers");
        (answer.status(), answer.text().await.expect("text"))
    }

    async fn height(&self) -> u32 {
        let height = self.get("/blocks/tip/height").await;
        height.parse().expect("a height")
    }

    async fn is_confirmed(&self, txid: &str) -> bool {
        let status = self.get(&format!("/tx/{txid}/status")).await;
        let status: Value = serde_json::from_str(&status).expect("JSON");
        status["confirmed"] == true
    }
}

#[tokio::test]
async fn the_faucet_pays_and_each_payment_gets_a_block() -> Result<(), NetworkError> {
    let network = Network::builder()
        .program(env!("CARGO_BIN_EXE_synod"))
        .options(["--compat", "nigiri"]);
    let network = network.start().await?;
    let script = Script {
        root: network.endpoints().nigiri.clone().expect("its root"),
        client: synod_service_testing::http_client(),
    };
    assert_eq!(network.endpoints().network, "regtest");
    let height = script.height().await;
    let address: Value = serde_json::from_str(&script.get("/address").await).expect("JSON");
    let asked = json!({"address": address["address"], "amount": 0.5});
    let (status, text) = script.post("/faucet", asked.to_string()).await;
    assert_eq!(status, StatusCode::OK, "{text}");
    let paid: Value = serde_json::from_str(&text).expect("JSON");
    assert!(
        script
            .is_confirmed(paid["txId"].as_str().expect("an id"))
            .await
    );
    assert_eq!(script.height().await, height + 1);

    let hex = signed_payment(&network).await?;
    let before = script.height().await;
    let (status, txid) = script.post("/tx", hex.clone()).await;
    assert_eq!(status, StatusCode::OK, "{txid}");
    assert!(script.is_confirmed(&txid).await);
    assert_eq!(script.height().await, before + 1);

    for (path, body) in [
        ("/tx", "00".to_owned()),
        ("/faucet", "{}".to_owned()),
        ("/faucet", json!({"address": "nobody"}).to_string()),
        (
            "/faucet",
            json!({"address": address["address"], "amount": -1}).to_string(),
        ),
    ] {
        let (status, text) = script.post(path, body.clone()).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{path} {body}: {text}");
    }
    assert_eq!(
        script.height().await,
        before + 1,
        "what is refused needs no block"
    );
    network.stop().await
}

#[tokio::test]
async fn faucet_and_broadcast_requests_from_non_local_origins_are_forbidden()
-> Result<(), NetworkError> {
    // Under pos the response waits for a validator's block.
    let options = "--compat=nigiri --engine=pos --slot-time=1s --validators=1 --nodes=1";
    let network = Network::builder().program(env!("CARGO_BIN_EXE_synod"));
    let network = network.options(options.split(' ')).start().await?;
    let script = Script {
        root: network.endpoints().nigiri.clone().expect("its root"),
        client: synod_service_testing::http_client(),
    };
    let address: Value = serde_json::from_str(&script.get("/getnewaddress").await).expect("JSON");
    let send = async |path: &str, origin: &str| {
        let request = script.client.post(format!("{}{path}", script.root));
        let request = request.header("origin", origin).json(&address);
        request.send().await.expect("it responds")
    };
    for origin in ["https://shop.example", "http://localhost.example", "null"] {
        for path in ["/faucet", "/tx"] {
            let status = send(path, origin).await.status();
            assert_eq!(status, StatusCode::FORBIDDEN, "{origin} {path}");
        }
    }
    let paid = send("/faucet", "http://localhost:5173").await;
    let paid: Value = paid.json().await.expect("JSON");
    let txid = paid["txId"].as_str().expect("an id");
    assert!(script.is_confirmed(txid).await);
    network.stop().await
}

/// A payment that is signed and not sent.
async fn signed_payment(network: &Network) -> Result<String, NetworkError> {
    let shop = network.funded_wallet("shop", 100_000).await?;
    let wallets = network.wallets()?;
    let recipient = Recipient {
        address: shop.address,
        amount_sat: AmountSat::new(20_000).expect("an amount"),
    };
    let payment = PaymentRequest {
        recipients: vec![recipient],
        ..PaymentRequest::default()
    };
    let psbt = wallets
        .draft_payment(&shop.name, &payment, None)
        .await?
        .psbt;
    let signed = wallets.sign_psbt(&shop.name, &SignPsbt { psbt }).await?;
    let finished = FinalizePsbt {
        psbt: signed.psbt,
        broadcast: false,
    };
    Ok(wallets.finalize_psbt(&finished).await?.hex)
}
