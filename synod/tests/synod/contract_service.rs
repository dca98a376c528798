//! A contract from its keys to the block, all of it over REST.

use synod_api::wallet::{CompileContract, ContractWait, CreateWallet, SpendContract};

use crate::support::{Network, amount};

const SHOP: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
const DELAY: u32 = 3;

#[tokio::test]
async fn the_node_takes_what_the_service_takes_out_of_a_vault() {
    let folder = tempfile::tempdir().expect("a folder");
    let arguments = ["--preset=regtest", "--nodes=1", "--block-time=86400s"];
    let network = Network::start(folder.path(), &arguments);
    let (node, wallets) = (&network.nodes()[0], network.wallets());
    let explorer = network.explorer();
    let mut vault = CompileContract {
        template: Some("vault".to_owned()),
        delay: Some(DELAY.to_string()),
        ..CompileContract::default()
    };
    for name in ["hot", "recovery"] {
        let wallet = CreateWallet {
            name: name.to_owned(),
            passphrase: Some("correct horse".to_owned()),
            ..CreateWallet::default()
        };
        wallets.create(&wallet).await.expect("made");
        let key = wallets.contract_key(name).await.expect("a key").key;
        vault.keys.insert(name.to_owned(), key);
    }
    let vault = wallets.compile_contract(&vault).await.expect("a contract");
    let spend = SpendContract {
        contract: vault.clone(),
        to: SHOP.to_owned(),
        fee_rate_sat_vb: Some(5.0),
        ..SpendContract::default()
    };
    for (name, wait) in [("recovery", 0), ("hot", DELAY - 1)] {
        let paid = explorer.faucet(&vault.address, amount(1_000_000)).await;
        paid.expect("paid");
        node.dev_mine(1, SHOP).await.expect("mined");
        let first = node.chain().await.expect("a chain").height + DELAY;
        let status = wallets.contract_status(&vault).await.expect("a status");
        let hot = status.branches.iter().find(|branch| branch.name == "hot");
        assert_eq!(hot.expect("a branch").waits, [ContractWait::Block(first)]);
        if wait > 0 {
            assert!(wallets.spend_contract(name, &spend).await.is_err());
            node.dev_mine(wait, SHOP).await.expect("mined");
        }
        let spent = wallets.spend_contract(name, &spend).await.expect("spent");
        assert!(spent.is_complete, "{spent:?}");
        node.dev_mine(1, SHOP).await.expect("mined");
        let status = wallets.contract_status(&vault).await.expect("a status");
        let last = status.spent.last().expect("taken out");
        assert_eq!(last.txid, spent.txid);
        assert!(last.height.is_some() && status.coins.is_empty());
    }
    network.stop();
}
