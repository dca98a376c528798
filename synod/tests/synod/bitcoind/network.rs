//! JSON-RPC, ZMQ and Electrum under `synod up`.

use serde_json::json;
use synod_api::endpoints::{AllEndpoints, CompatEndpoints};
use synod_api::wallet::CreateWallet;
use synod_api::wallet::raw::SignTransaction;
use synod_harness::until;

use super::{Folder, Rpc, get};
use crate::support::Network;
use crate::support::cli::ask;

fn interfaces(folder: &Folder) -> (CompatEndpoints, Rpc) {
    let text = std::fs::read_to_string(folder.file("endpoints.json")).expect("a file");
    let compat = AllEndpoints::parse("endpoints.json", &text)
        .expect("valid")
        .compat;
    let login = compat.rpc.as_ref().expect("JSON-RPC");
    let rpc = Rpc::new(&login.url, &login.user, &login.password);
    (compat, rpc)
}

#[tokio::test]
async fn wallets_work_under_raft_and_stay_loaded_after_a_restart() {
    let folder = Folder::new();
    let network = Network::start(folder.path(), &["--engine=raft", "--nodes=1"]);
    let (before, node) = interfaces(&folder);
    node.call("createwallet", json!(["shop"])).await;
    let address = node.call("getnewaddress", json!([])).await;
    node.call("loadwallet", json!(["faucet"])).await;
    let txid = node
        .wallet("faucet")
        .call("sendtoaddress", json!([address, 0.25]))
        .await;
    let balance = network.wallets().balance("shop").await.expect("a balance");
    assert_eq!(balance.total_sat.to_sat(), 25_000_000);
    get(&format!(
        "{}/tx/{}",
        network.endpoints.explorer.api,
        txid.as_str().expect("a txid")
    ))
    .await;
    let shop = node.wallet("shop");
    until("it is sealed", || async {
        shop.call("getbalance", json!([])).await == 0.25
    })
    .await;
    network.stop();
    let _network = Network::start(folder.path(), &[]);
    let (after, _) = interfaces(&folder);
    assert_eq!(
        after.rpc.map(|it| it.password),
        before.rpc.map(|it| it.password)
    );
    let output = folder.run("bitcoin-cli", "-rpcwallet=shop getbalance");
    assert_eq!(output.stdout, b"0.25000000\n", "{output:?}");
}

#[tokio::test]
async fn nigiris_scripts_find_its_login_and_a_funded_default_wallet() {
    let folder = Folder::new();
    let network = Network::start(folder.path(), &["--compat=nigiri", "--nodes=1"]);
    let (endpoints, _) = interfaces(&folder);
    assert_ne!(endpoints.zmq["rawblock"], endpoints.zmq["rawtx"]);
    let node = Rpc::new(&endpoints.rpc.expect("JSON-RPC").url, "admin1", "123");
    let balance = node.wallet("").call("getbalance", json!([])).await;
    assert!(balance.as_f64() > Some(0.0), "{balance}");
    let published = node.call("getzmqnotifications", json!([])).await;
    assert_eq!(published.as_array().map(Vec::len), Some(4));
    let report = ask(folder.path(), "doctor --data .");
    let probes = report["interfaces"].as_array().expect("a list").iter();
    let working: Vec<_> = probes
        .filter(|it| it["works"] == true)
        .map(|it| &it["name"])
        .collect();
    assert_eq!(working, ["JSON-RPC", "ZMQ", "ZMQ", "Electrum"]);
    // A wallet with a keystore signs only what it has reviewed.
    let wallet = CreateWallet {
        name: "savings".to_owned(),
        passphrase: Some("correct horse battery".to_owned()),
        ..CreateWallet::default()
    };
    network.wallets().create(&wallet).await.expect("created");
    assert_eq!(node.error_code("loadwallet", json!(["savings"])).await, -18);
    let body = SignTransaction {
        raw: Vec::new().into(),
        prevouts: Vec::new(),
        sighash_type: None,
    };
    let refused = network.wallets().sign_transaction("savings", &body).await;
    assert_eq!(
        refused.expect_err("refused").code(),
        Some("not-a-test-wallet")
    );
}
