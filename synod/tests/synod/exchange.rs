//! An exchange's day through the Rust kit. The Python and JavaScript kits run the same scenario.

use std::error::Error;

use serde_json::json;
use synod_client::api::client::Method;
use synod_client::api::wallet::{
    AddressRequest, CreateBackup, CreatePayout, DelegateStake, PaymentRequest, Recipient,
    Reconcile, RedelegateStake, RestoreBackup, SpendPreview, UnbondRequest, UnlockWallet,
};
use synod_client::api::{AmountSat, WalletClient};
use synod_client::{Network, WALLET_PASSPHRASE};

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

const CUSTOMER: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
const COIN: u64 = 100_000_000;

fn sat(amount: u64) -> AmountSat {
    AmountSat::new(amount).expect("an amount")
}

#[tokio::test]
async fn an_exchange_pays_restores_its_backup_and_stakes() -> Result {
    let builder = Network::for_test().program(env!("CARGO_BIN_EXE_synod"));
    let network = builder
        .nodes(1)
        .engine("pos")
        .options(["--validators", "2"])
        .start()
        .await?;
    let hot = network.funded_wallet("hot", 10 * COIN).await?;
    for _ in 0..3 {
        network.faucet(&hot.address, 10 * COIN).await?;
    }
    network.mine(1).await?;
    let wallets = network.wallets()?;
    assert_eq!(
        wallets.deposits("hot", &[]).await?.items[0].amount_sat,
        sat(10 * COIN)
    );
    let passphrase = WALLET_PASSPHRASE.to_owned();
    let backup = wallets
        .backup("hot", &CreateBackup { passphrase })
        .await?
        .backup;

    let mut payment = PaymentRequest::new(vec![Recipient {
        address: CUSTOMER.into(),
        amount_sat: sat(50_000),
    }]);
    payment.metadata.insert("customer".into(), "alice".into());
    payment.references.insert(CUSTOMER.into(), "INV-1".into());
    let preview: SpendPreview = wallets.dry_run("hot", "payments", &payment).await?;
    assert!(preview.outputs.iter().any(|it| it.amount_sat == 50_000));
    let txid = wallets
        .send_payment("hot", &payment, Some("w-1"))
        .await?
        .txid;
    network.mine(1).await?;

    restore(&wallets, backup).await?;
    assert_eq!(
        wallets.recover_payment("new", &payment, "w-1").await?.txid,
        txid
    );
    assert_eq!(
        wallets.withdrawal("new", txid).await?.metadata,
        payment.metadata
    );
    let mut answers = Reconcile::default();
    answers.waive_move = true;
    assert_eq!(wallets.reconcile("new", &answers).await?.steps.len(), 1);
    wallets.finish_reconciliation("new").await?;
    let mut payout = CreatePayout::new(CUSTOMER.into(), sat(20_000));
    payout.reference = Some("INV-2".into());
    wallets.create_payout("new", &payout, None).await?;
    let batch: serde_json::Value = wallets
        .dry_run("new", "payout-queue/flush", &json!({}))
        .await?;
    assert!(batch["payment"].is_null());
    wallets.flush_payouts("new").await?;
    network.mine(1).await?;
    let target = format!("/api/address/{CUSTOMER}");
    let customer = network
        .explorer()?
        .call(Method::GET, &target, None, None)
        .await?;
    assert_eq!(customer["chain_stats"]["funded_txo_sum"], 70_000);
    let history = wallets.history("new", &[]).await?.items;
    let references = history.iter().flat_map(|it| &it.references);
    assert_eq!(
        Vec::from_iter(references.map(|it| it.reference.as_str())),
        ["INV-2", "INV-1"]
    );

    stake(&network, &wallets).await?;
    Ok(network.stop().await?)
}

async fn restore(wallets: &WalletClient, backup: String) -> Result {
    let deleted = wallets
        .call(Method::DELETE, "/v1/wallets/hot?confirmed=true", None, None)
        .await?;
    assert_eq!(deleted, json!(null));
    let passphrase = || WALLET_PASSPHRASE.to_owned();
    wallets
        .restore(
            "new",
            &RestoreBackup {
                backup,
                passphrase: passphrase(),
            },
        )
        .await?;
    wallets
        .unlock(
            "new",
            &UnlockWallet {
                timeout_s: None,
                passphrase: passphrase(),
            },
        )
        .await?;
    let refused = wallets
        .new_address("new", None)
        .await
        .expect_err("no index");
    assert_eq!(refused.code(), Some("addresses-restored"));
    let mut address = AddressRequest::default();
    address.min_index = Some(10);
    assert!(wallets.issue_address("new", &address, None).await?.index >= 10);
    Ok(())
}

async fn stake(network: &Network, wallets: &WalletClient) -> Result {
    let listed = network
        .explorer()?
        .call(Method::GET, "/v1/validators", None, None)
        .await?;
    let key = |index: usize| {
        listed["validators"][index]["delegate"]
            .as_str()
            .expect("a key")
            .to_owned()
    };
    let delegation = DelegateStake {
        amount_sat: sat(25 * COIN),
        delegate: key(0),
        fee_rate_sat_vb: None,
    };
    wallets.delegate("new", &delegation, None).await?;
    network.mine(1).await?;
    let part = UnbondRequest {
        delegate: Some(key(0)),
        amount_sat: Some(sat(10 * COIN)),
        ..UnbondRequest::default()
    };
    wallets.unbond_stake("new", &part, None).await?;
    network.mine(1).await?;
    let mut rest = RedelegateStake::default();
    (rest.from, rest.delegate) = (Some(key(0)), key(1));
    wallets.redelegate("new", &rest, None).await?;
    network.mine(1).await?;
    assert_eq!(wallets.stake("new").await?.unbonding_sat, sat(10 * COIN));
    Ok(())
}
