//! Contracts over the wallet service, against a mock explorer.

use synod_api::wallet::{CompileContract, ContractWait, CreateWallet, FinalizePsbt, SignPsbt};
use synod_wallet_core::{
    contract::{ContractFile, Secret},
    keys::{AccountKeys, ScriptKind},
    keystore::{KdfParams, Keystore, NewKeystore},
    mnemonic::{SeedWords, WordCount},
};

use crate::parties::{funded, parties, posted, spend};
use crate::running::{Running, code};
use crate::support::{ELSEWHERE, address};

const DELAY: u32 = 4;

#[tokio::test(flavor = "multi_thread")]
async fn two_of_an_escrow_sign_and_a_second_version_is_refused() {
    let running = Running::start().await;
    let client = running.client();
    let names = ["buyer", "seller", "arbiter"];
    let escrow = CompileContract {
        template: Some("Escrow".to_owned()),
        keys: parties(&running, &names).await,
        ..CompileContract::default()
    };
    let escrow = funded(&running, &escrow).await;
    // The file is the command line's.
    let text = serde_json::to_string(&escrow).expect("JSON");
    assert!(ContractFile::parse(&text).is_ok());
    let status = client.contract_status(&escrow).await.expect("a status");
    assert_eq!(status.amount_sat.to_sat(), 500_000);
    assert!(status.branches.iter().all(|branch| branch.is_open));
    assert_eq!(status.branches[0].signers, ["buyer", "seller"]);

    let half = client.spend_contract("buyer", &spend(&escrow)).await;
    let half = half.expect("a PSBT");
    assert!(!half.is_complete && half.transaction.is_none());
    assert_eq!(half.must_sign, [["seller"], ["arbiter"]]);
    assert_eq!(half.amount_sat.to_sat() + half.fee_sat.to_sat(), 500_000);
    let mut other = spend(&escrow);
    other.fee_rate_sat_vb = Some(3.0);
    let bumped = client.spend_contract("buyer", &other).await;
    assert!(bumped.expect("a fee bump").fee_sat > half.fee_sat);
    other.fee_rate_sat_vb = Some(4.0);
    other.to = client.wallet("arbiter").await.expect("shown").first_address;
    let refused = client.spend_contract("buyer", &other).await;
    assert_eq!(code(refused), (422, "conflicts-with-signed".to_owned()));

    let half = SignPsbt {
        psbt: half.psbt.expect("a PSBT"),
    };
    let signed = client.sign_psbt("seller", &half).await.expect("signed");
    assert!(signed.is_complete);
    let finalize = FinalizePsbt {
        psbt: signed.psbt,
        broadcast: true,
    };
    let sent = client.finalize_psbt(&finalize).await.expect("sent");
    let status = client.contract_status(&escrow).await.expect("a status");
    assert_eq!(status.spent[0].txid, sent.txid);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_swap_pays_for_its_secret_which_no_debug_output_shows() {
    let running = Running::start().await;
    let client = running.client();
    let secret = Secret::read(&[7; 32]).expect("a secret");
    let swap = CompileContract {
        template: Some("swap".to_owned()),
        keys: parties(&running, &["receiver", "sender"]).await,
        delay: Some(DELAY.to_string()),
        hash: Some(secret.sha256().to_string()),
        ..CompileContract::default()
    };
    let swap = funded(&running, &swap).await;
    let mut wanted = spend(&swap);
    let closed = client.spend_contract("receiver", &wanted).await;
    assert_eq!(code(closed), (422, "contract-closed".to_owned()));
    for (wrong, expected) in [
        ("08".repeat(32), "contract-secret-wrong"),
        ("07".repeat(16), "contract-secret"),
        ("secret".to_owned(), "contract-secret"),
    ] {
        wanted.secrets = vec![wrong];
        let refused = client.spend_contract("receiver", &wanted).await;
        assert_eq!(code(refused), (422, expected.to_owned()));
    }
    let hex = secret.to_hex();
    wanted.secrets = vec![format!(" {}\n", hex.to_uppercase())];
    assert!(!format!("{wanted:?}").contains(&wanted.secrets[0]));
    let spent = client.spend_contract("receiver", &wanted).await;
    let spent = spent.expect("spent");
    assert!(posted(&running, &spent));
    let status = client.contract_status(&swap).await.expect("a status");
    assert_eq!(status.spent[0].txid, spent.txid);
    assert_eq!(status.spent[0].secrets, [hex.as_str()]);
    let again = client.spend_contract("receiver", &wanted).await;
    assert_eq!(code(again), (422, "contract-empty".to_owned()));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vault_says_from_which_block_on_the_hot_key_opens_it() {
    let running = Running::start().await;
    let client = running.client();
    let vault = CompileContract {
        template: Some("vault".to_owned()),
        keys: parties(&running, &["hot", "recovery"]).await,
        delay: Some(format!("{DELAY} blocks")),
        ..CompileContract::default()
    };
    let vault = funded(&running, &vault).await;
    let status = client.contract_status(&vault).await.expect("a status");
    let first = status.coins[0].height.expect("in a block") + DELAY;
    let hot = status.branches.iter().find(|branch| branch.name == "hot");
    assert_eq!(hot.expect("a branch").waits, [ContractWait::Block(first)]);
    let closed = client.spend_contract("hot", &spend(&vault)).await;
    assert_eq!(code(closed), (422, "contract-closed".to_owned()));
    while running.mock.mine() + 1 < first {}
    let spent = client.spend_contract("hot", &spend(&vault)).await;
    assert!(posted(&running, &spent.expect("spent")));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wallet_without_its_keys_here_gives_a_psbt_or_says_that_it_is_locked() {
    let running = Running::start().await;
    let client = running.client();
    let keys = AccountKeys::from_seed(&[5; 32], ScriptKind::Wpkh, 0).expect("keys");
    let keys = keys.descriptors();
    let watch = CreateWallet {
        name: "safe".to_owned(),
        external_descriptor: Some(keys.external()),
        internal_descriptor: Some(keys.internal()),
        ..CreateWallet::default()
    };
    client.create(&watch).await.expect("made");
    let new = NewKeystore {
        words: SeedWords::generate(WordCount::Twelve).expect("words"),
        kind: ScriptKind::Wpkh,
        account: 0,
        birthday: 0,
        kdf: KdfParams::default(),
    };
    let file = running.directory.path().join("wallets/shop.wallet");
    Keystore::create(&file, &new, "unknown here").expect("made");
    let safe = client.contract_key("safe").await.expect("a key").key;
    let shop = client.contract_key("shop").await.expect("a key").key;
    let either = CompileContract {
        policy: Some("or(pk(safe),pk(shop))".to_owned()),
        keys: [("safe".to_owned(), safe), ("shop".to_owned(), shop)].into(),
        ..CompileContract::default()
    };
    let either = funded(&running, &either).await;
    let unsigned = client.spend_contract("safe", &spend(&either)).await;
    let unsigned = unsigned.expect("a PSBT");
    assert!(unsigned.psbt.is_some() && !unsigned.is_complete);
    assert_eq!(unsigned.must_sign, [["safe"], ["shop"]]);
    let locked = client.spend_contract("shop", &spend(&either)).await;
    assert_eq!(code(locked), (409, "wallet-locked".to_owned()));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_of_contracts_have_their_codes() {
    let running = Running::start().await;
    let client = running.client();
    let keys = parties(&running, &["hot", "recovery"]).await;
    let vault = CompileContract {
        template: Some("vault".to_owned()),
        keys: keys.clone(),
        delay: Some("144".to_owned()),
        ..CompileContract::default()
    };
    type Change = fn(&mut CompileContract);
    let cases: [(&str, Change); 7] = [
        ("contract-source", |it| it.template = None),
        ("contract-source", |it| {
            it.policy = Some("pk(hot)".to_owned());
        }),
        ("contract-template", |it| {
            it.template = Some("safe".to_owned());
        }),
        ("contract-value-missing", |it| it.delay = None),
        ("contract-value-unused", |it| {
            it.hash = Some("00".repeat(32));
        }),
        ("contract-key-missing", |it| {
            it.keys.remove("hot");
        }),
        ("contract-value-unused", |it| {
            it.template = None;
            it.policy = Some("or(pk(hot),pk(recovery))".to_owned());
        }),
    ];
    for (expected, change) in cases {
        let mut wrong = vault.clone();
        change(&mut wrong);
        let refused = client.compile_contract(&wrong).await;
        assert_eq!(code(refused), (422, expected.to_owned()));
    }
    let made = client.compile_contract(&vault).await.expect("a contract");
    let empty = client.spend_contract("hot", &spend(&made)).await;
    assert_eq!(code(empty), (422, "contract-empty".to_owned()));
    running.mock.fund(&address(&made.address), &[500_000]);
    let mut wanted = spend(&made);
    wanted.branch = Some("owner".to_owned());
    let unknown = client.spend_contract("hot", &wanted).await;
    assert_eq!(code(unknown), (422, "contract-branch-unknown".to_owned()));
    let nobody = client.spend_contract("nobody", &spend(&made)).await;
    assert_eq!(code(nobody), (404, "wallet-not-found".to_owned()));
    let mut forged = made;
    forged.address = ELSEWHERE.to_owned();
    let refused = client.contract_status(&forged).await;
    assert_eq!(code(refused), (422, "contract-file".to_owned()));
    running.stop().await;
}
