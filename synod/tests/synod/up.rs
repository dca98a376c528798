//! `synod up` as scripts use it: a network that is stopped, started again, paid and mined in.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::time::Duration;

use synod_api::miner::MiningPolicy;
use synod_api::wallet::{CreateWallet, PaymentRequest, Recipient};

use crate::support::{Network, TIMEOUT, amount};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

#[tokio::test]
async fn what_is_paid_is_in_the_block_on_request_and_every_service_has_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let arguments = ["--preset=regtest", "--nodes=2", "--block-time=86400s"];
    let network = Network::start(folder.path(), &arguments);
    let (miner, explorer, nodes) = (network.miner(), network.explorer(), network.nodes());
    for round in 0..5 {
        let before = nodes[0].chain().await.expect("a chain").height;
        let paid = explorer.faucet(SHOP, amount(10_000)).await.expect("paid");
        let mined = miner.mine(1).await.expect("mined");
        assert_eq!(mined.behind, [], "round {round}");
        for node in &nodes {
            let chain = node.chain().await.expect("a chain");
            // No payment is mined before its time, and each is in the block that is asked for.
            assert_eq!(
                (chain.height, chain.best_block_hash),
                (before + 1, mined.blocks[0])
            );
            let transaction = node.transaction(paid.txid).await.expect("known");
            let block = transaction.block.expect("confirmed");
            assert_eq!(block.hash, mined.blocks[0], "round {round}");
        }
        assert!(explorer.has_block(mined.blocks[0]).await.expect("shown"));
    }
    network.stop();
}

#[tokio::test]
async fn ports_wallets_and_the_miners_policy_outlive_a_restart() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().join("data");
    let password = folder.path().join("password");
    std::fs::write(&password, "a long passphrase\n").expect("written");
    let only_ours = std::fs::Permissions::from_mode(0o600);
    std::fs::set_permissions(&password, only_ours).expect("set");

    let network = Network::start(&data, &["--preset=regtest", "--nodes=1"]);
    let urls: Vec<String> = network.urls().into_iter().map(str::to_owned).collect();
    let create = CreateWallet {
        name: "shop".to_owned(),
        passphrase: Some("a long passphrase".to_owned()),
        ..CreateWallet::default()
    };
    network.wallets().create(&create).await.expect("a wallet");
    let address = network.wallets().new_address("shop", None).await;
    let address = address.expect("an address").address;
    let explorer = network.explorer();
    explorer
        .faucet(&address, amount(50_000))
        .await
        .expect("paid");
    let miner = network.miner();
    let policy = miner.set_policy(MiningPolicy::Manual, None).await;
    policy.expect("set");
    miner.mine(1).await.expect("mined");
    network.stop();

    let unlock = format!("--unlock=shop={}", password.display());
    let network = Network::start(&data, &[&unlock]);
    // Somebody else on this machine may have taken one of the ports meanwhile, not all of them.
    let again = network.urls();
    let kept = again
        .iter()
        .zip(&urls)
        .filter(|(now, before)| now == before);
    assert!(kept.count() > 1, "{urls:?} became {again:?}");
    let status = network.miner().status().await.expect("a status");
    assert_eq!(status.policy, MiningPolicy::Manual);
    let payment = PaymentRequest {
        recipients: vec![Recipient {
            address: SHOP.to_owned(),
            amount_sat: amount(20_000),
        }],
        ..PaymentRequest::default()
    };
    // The wallet takes a moment to see its coins again.
    let paying = async {
        while let Err(error) = network
            .wallets()
            .send_payment("shop", &payment, Some("once"))
            .await
        {
            assert_ne!(error.code(), Some("wallet-locked"), "{error}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, paying)
        .await
        .expect("the wallet pays");
    network.stop();
}

#[test]
fn files_of_a_newer_program_are_named_and_left_alone() {
    let folder = tempfile::tempdir().expect("a folder");
    for (name, text) in [
        ("network.toml", "version = 9\n"),
        ("endpoints.json", "{\"version\": 9}"),
    ] {
        let data = folder.path().join(name);
        std::fs::create_dir(&data).expect("made");
        let file = data.join(name);
        std::fs::write(&file, text).expect("written");
        let up = Command::new(env!("CARGO_BIN_EXE_synod"))
            .args(["up", "--ci", "--ports", "auto", "--data"])
            .arg(&data)
            .output()
            .expect("synod starts");
        assert!(!up.status.success());
        let error = String::from_utf8(up.stderr).expect("text");
        assert_eq!(error.trim().lines().count(), 1, "{error}");
        let words = "has version 9, this build supports versions up to 1: use the newer program";
        assert!(error.contains(words) && error.contains(name), "{error}");
        assert_eq!(std::fs::read_to_string(&file).expect("there"), text);
    }
}
