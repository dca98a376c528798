//! What other programs write, brought over REST.

use synod_api::{ClientError, wallet::CreateWallet};

use crate::running::{Running, code};

/// BIP39's first test vector: its first address, and its account as other programs write it.
const FIRST: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
const ACCOUNT: &str = "tpubDC8msFGeGuwnKG9Upg7DM2b4DaRqg3CUZa5g8v2SRQ6K4NSkxUgd7HsL2XVWbVm39yBA4LAxysQAm397zwQSQoQgewGiYZqrA9DsP4zbQ1M";
const VPUB: &str = "vpub5Y6cjg78GGuNLsaPhmYsiw4gYX3HoQiRBiSwDaBXKUafCt9bNwWQiitDk5VZ5BVxYnQdwoTyXSs2JHRPAgjAvtbBrf8ZhDYe2jWAqvZVnsc";
/// BIP84's example of the main network, and its first address with the prefix of this one.
const ZPUB: &str = "zpub6rFR7y4Q2AijBEqTUquhVz398htDFrtymD9xYYfG1m4wAcvPhXNfE3EfH1r1ADqtfSdVCToUG868RvUUkgDKf31mGDtKsAYz2oz2AGutZYs";
const FIRST_OF_ZPUB: &str = "bcrt1qcr8te4kr609gcawutmrza0j4xv80jy8zeqchgx";

fn watch(name: &str, definition: &str) -> CreateWallet {
    CreateWallet {
        name: name.to_owned(),
        definition: Some(definition.to_owned()),
        ..CreateWallet::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn definitions_of_other_programs_make_watch_only_wallets() {
    let running = Running::start().await;
    let client = running.client();
    let descriptor = |chain: &str| format!("wpkh([73c5da0a/84h/1h/0h]{ACCOUNT}/{chain}/*)");
    let core = serde_json::json!({"wallet_name": "core", "descriptors": [
        {"desc": descriptor("0"), "active": true, "internal": false, "range": [0, 999], "next": 0},
        {"desc": descriptor("1"), "active": true, "internal": true, "range": [0, 999], "next": 0},
    ]});
    let definitions = [
        ("both", descriptor("<0;1>")),
        (
            "lines",
            format!("\u{feff}{}\r\n{}\r\n", descriptor("0"), descriptor("1")),
        ),
        ("key", VPUB.to_owned()),
        ("core", format!("{core:#}")),
    ];
    for (name, definition) in &definitions {
        let made = client.create(&watch(name, definition)).await.expect(name);
        assert!(made.watch_only);
        assert_eq!(made.first_address, FIRST, "{name}");
    }
    let main = CreateWallet {
        name: "main".to_owned(),
        external_descriptor: Some(format!("wpkh({ZPUB}/0/*)")),
        internal_descriptor: Some(format!("wpkh({ZPUB}/1/*)")),
        ..CreateWallet::default()
    };
    for wanted in [main, watch("key-of-main", ZPUB)] {
        let made = client.create_with_words(&wanted).await;
        let made = made.expect("public keys");
        assert_eq!(made.wallet.first_address, FIRST_OF_ZPUB);
        assert!(made.warnings[0].contains("main network"));
    }
    let mut twice = watch("twice", &definitions[0].1);
    twice.external_descriptor = Some(descriptor("0"));
    assert_eq!(
        code(client.create(&twice).await),
        (422, "wallet-kind".to_owned())
    );
    let mut other = watch("other", &definitions[0].1);
    other.kind = Some("tr".to_owned());
    assert_eq!(code(client.create(&other).await).0, 422);
    let words = ["abandon"; 11].join(" ") + " about";
    let Err(ClientError::Problem(keys)) = client.create(&watch("keys", &words)).await else {
        panic!("watch-only wallets take public keys only");
    };
    assert!(keys.hint.is_some_and(|hint| hint.contains("`seed_words`")));
    running.stop().await;
}
