//! The Rust test client, used as an application's tests would use it.

use std::time::Duration;

use serde_json::json;
use synod_api::ClientError;
use synod_api::control::{
    FaultyService, NodeState, Partition, RunScenario, ServiceFault, SetNodeState, WaitFor,
};
use synod_api::explorer::{AddWebhook, ExplorerEvent};
use synod_api::wallet::{PaymentRequest, Recipient};
use synod_client::{Network, NetworkBuilder, NetworkError};

fn builder() -> NetworkBuilder {
    Network::builder().program(env!("CARGO_BIN_EXE_synod"))
}

#[tokio::test]
async fn a_reorganization_unconfirms_a_wallet_payment() -> Result<(), NetworkError> {
    let network = builder().nodes(3).start().await?;
    let shop = network.funded_wallet("shop", 100_000).await?;
    let wallets = network.wallets()?;
    let recipient = Recipient {
        address: shop.address.clone(),
        amount_sat: synod_api::AmountSat::new(20_000).expect("an amount"),
    };
    let payment = PaymentRequest {
        recipients: vec![recipient],
        ..PaymentRequest::default()
    };
    let paid = wallets.send_payment(&shop.name, &payment, None).await?;
    network.mine(1).await?;
    let replaced = network.reorg(1, &[paid.txid]).await?;
    assert_eq!(replaced.unconfirmed, [paid.txid]);
    let everybody = WaitFor {
        txid: Some(paid.txid),
        confirmations: Some(0),
        ..WaitFor::default()
    };
    assert_eq!(network.wait(everybody).await?.height, None);
    network.stop().await
}

#[tokio::test]
async fn a_fault_hits_one_request_of_the_test() -> Result<(), NetworkError> {
    const PATH: &str = "/v1/wallets/faucet/balance";
    let builder = Network::for_test().program(env!("CARGO_BIN_EXE_synod"));
    let network = builder.start().await?;
    let wallets = network.wallets()?;
    for (fault, status) in [
        (ServiceFault::refuse(FaultyService::Wallet, PATH), Some(503)),
        (
            ServiceFault::lose_response(FaultyService::Wallet, PATH),
            None,
        ),
    ] {
        network.control().fail(&fault.with_method("GET")).await?;
        let error = wallets.balance("faucet").await.expect_err("it fails");
        assert_eq!(error.status(), status);
        wallets.balance("faucet").await?;
    }
    network.stop().await
}

#[tokio::test]
async fn an_option_keeps_the_other_defaults_and_the_explorer_reports_a_payment()
-> Result<(), NetworkError> {
    let builder = Network::for_test().program(env!("CARGO_BIN_EXE_synod"));
    let network = builder
        .nodes(1)
        .options(["--wallet", "shop=1btc"])
        .start()
        .await?;
    let explorer = network.explorer()?;
    let address = network.wallets()?.new_address("shop", None).await?.address;
    let receiver = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let webhook = AddWebhook {
        url: format!("http://{}", receiver.local_addr()?),
        address: Some(address.clone()),
        confirmations: None,
    };
    let id = explorer.add_webhook(&webhook).await?.id;
    let mut events = explorer.events();
    events.connect().await?;
    let height = explorer.height().await?;

    let txid = network.faucet(&address, 50_000).await?;
    assert!(!explorer.transaction(txid).await?.status.confirmed);
    let _request = receiver.accept().await?;
    let log = explorer.deliveries(id, None).await?;
    assert_eq!(log.items[0].payload["type"], "payment.seen");
    let hash = network.mine(1).await?[0];
    let height = height + 1;
    while events.next().await? != (ExplorerEvent::Tip { height, hash }) {}
    let coin = &explorer.utxos(&address).await?[0];
    assert_eq!(
        (coin.value.to_sat(), coin.status.block_hash),
        (50_000, Some(hash))
    );
    assert!(explorer.fee_estimates().await?[&6] > 0.0);
    explorer.remove_webhook(id).await?;
    assert!(explorer.webhooks().await?.is_empty());

    let files = std::fs::canonicalize(network.data_directory().join("endpoints.json"))?;
    drop(network);
    assert!(!files.exists());
    Ok(())
}

#[tokio::test]
async fn nodes_can_be_partitioned_stopped_and_queried() -> Result<(), NetworkError> {
    let network = builder().nodes(2).start().await?;
    let sides = vec![vec!["node-1".to_owned()], vec!["node-2".to_owned()]];
    network.control().part(&Partition { sides }).await?;
    let stopped = SetNodeState {
        state: NodeState::Stopped,
        at_once: true,
    };
    network.control().set_node_state("node-2", stopped).await?;
    assert!(network.node(0)?.chain().await.is_ok());
    assert!(network.node(1)?.chain().await.is_err());
    assert!(matches!(network.node(2), Err(NetworkError::Missing(_))));
    network.stop().await
}

#[tokio::test]
async fn dropping_a_network_stops_its_node() -> Result<(), NetworkError> {
    let network = builder().engine("raft").start().await?;
    let data = network.endpoints().nodes[0].clone();
    let node = network.node(0)?;
    assert!(matches!(network.miner(), Err(NetworkError::Missing(_))));
    drop(network);
    let gone = tokio::time::timeout(Duration::from_secs(5), node.chain()).await;
    assert!(gone.is_ok_and(|it| it.is_err()), "{}", data.url);
    Ok(())
}

#[tokio::test]
async fn startup_errors_report_an_unknown_option_or_a_missing_binary() {
    let wrong = builder().options(["--no-such-option"]).start().await;
    let Err(NetworkError::Start { log }) = wrong else {
        panic!("it must not start");
    };
    assert!(log.contains("--no-such-option"), "{log}");
    let nowhere = Network::builder().program("no/such/synod").start().await;
    let text = nowhere.err().expect("it must not start").to_string();
    assert!(text.contains("SYNOD_BIN"), "{text}");
}

fn scenario(steps: &serde_json::Value) -> RunScenario {
    serde_json::from_value(json!({"steps": steps})).expect("a scenario")
}

#[tokio::test]
async fn the_control_plane_checks_clients_and_runs_a_scenario() -> Result<(), NetworkError> {
    let network = builder().start().await?;
    let control = network.control();
    let found = control.doctor().await?;
    assert!(found.clients.len() >= 5 && found.clients.iter().all(|it| it.works));
    let steps = json!([
        {"run": "faucet bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk 5000sat", "save": "payment"},
        {"run": "mine 2"},
        {"run": "wait --tx {payment.txid} --conf 2", "expect": {"txid": "{payment.txid}"}},
        {"run": "reorg --depth 1", "name": "a < b", "fails": "never"},
        {"run": "mine"},
    ]);
    let report = control.scenario(&scenario(&steps)).await?;
    let verdicts: Vec<bool> = report.steps.iter().map(|step| step.ok).collect();
    assert_eq!(
        (report.ok, verdicts),
        (false, vec![true, true, true, false])
    );
    assert!(
        report.junit.contains(r#"name="a &lt; b""#),
        "{}",
        report.junit
    );
    assert_eq!(network.node(0)?.chain().await?.height, found.height + 3);
    network.stop().await
}

#[tokio::test]
async fn a_scenario_over_rest_refuses_commands_outside_its_network() -> Result<(), NetworkError> {
    let network = builder().start().await?;
    let before = network.node(0)?.chain().await?.height;
    for line in [
        "manuals",
        "down",
        "",
        "mine --data other",
        "faucet --explorer=other",
        "mine '",
    ] {
        let steps = scenario(&json!([{"run": "mine"}, {"run": line}]));
        let refused = network.control().scenario(&steps).await;
        let is_refused =
            matches!(&refused, Err(ClientError::Problem(it)) if it.code == "bad-scenario");
        assert!(is_refused, "{line}: {refused:?}");
    }
    assert_eq!(network.node(0)?.chain().await?.height, before);
    network.stop().await
}

#[tokio::test]
async fn a_wallet_pays_its_whole_balance_on_a_network_without_fees() -> Result<(), NetworkError> {
    let builder = Network::for_test().program(env!("CARGO_BIN_EXE_synod"));
    let builder = builder.engine("raft").nodes(1).no_fees();
    let network = builder
        .options(["--wallet=shop=1btc", "--wallet=till"])
        .start()
        .await?;
    let wallets = network.wallets()?;
    let recipient = json!({"address": wallets.new_address("till", None).await?.address, "amount_sat": 100_000_000});
    let payment: PaymentRequest =
        serde_json::from_value(json!({"recipients": [recipient]})).expect("a payment");
    wallets.send_payment("shop", &payment, None).await?;
    network.mine(1).await?;
    let received = wallets.balance("till").await?.confirmed_sat;
    assert_eq!(received.to_sat(), 100_000_000);
    network.stop().await
}

#[tokio::test]
async fn a_client_attaches_by_url_and_token_and_leaves_the_network_running() {
    let owner = Network::for_test()
        .program(env!("CARGO_BIN_EXE_synod"))
        .nodes(1);
    let owner = owner
        .options(["--listen", "127.0.0.1:0"])
        .start()
        .await
        .expect("a network");
    let all = owner.control().endpoints().await.expect("its endpoints");
    let url = all.compat.shared_url.expect("a shared port");
    let refused = Network::connect(&url, "wrong")
        .await
        .err()
        .expect("another token");
    assert!(matches!(refused, synod_client::NetworkError::Client(it) if it.status() == Some(401)));

    let network = Network::connect(&url, &all.services.wallet.token)
        .await
        .expect("attached");
    let wallet = network
        .funded_wallet("shop", 50_000)
        .await
        .expect("a wallet");
    let (node, wallets) = (
        network.node(0).expect("a node"),
        network.wallets().expect("a client"),
    );
    assert_eq!(node.root(), format!("{url}/services/node-1"));
    assert!(node.peers().await.expect("the token").is_empty());
    let explorer = network.explorer().expect("a client");
    let webhooks = explorer.call(reqwest::Method::GET, "/v1/webhooks", None, None);
    webhooks.await.expect("the token");
    network.stop().await.expect("detached");
    let balance = wallets.balance(&wallet.name).await.expect("it still runs");
    assert_eq!(balance.spendable_sat.to_sat(), 50_000);
}
