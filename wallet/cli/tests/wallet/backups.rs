//! `backup` and `restore`.

use std::{fs, os::unix::fs::PermissionsExt as _};

use synod_api::wallet::{CreateBackup, RestoreBackup};
use synod_wallet_core::{
    NETWORK,
    bdk_wallet::descriptor::ExtendedDescriptor,
    bitcoin::base64::{Engine as _, engine::general_purpose::STANDARD},
};

use crate::{
    holdings::vault,
    hot_program::{HotProgram, text},
    running::code,
    served::Served,
    support::ELSEWHERE,
};

#[test]
fn a_restored_wallet_has_its_keys_indexes_labels_frozen_coins_contracts_and_request_ids() {
    let program = HotProgram::funded(&[500_000, 400_000]);
    let to = format!("{ELSEWHERE}:100000");
    let send = ["send", "--to", &to, "--request-id", "order-1", "--yes"];
    let paid = program.ok(&send);
    let coin = text(&program.ok(&["utxo", "list"])[0]["outpoint"]);
    program.ok(&["utxo", "freeze", &coin]);
    program.ok(&["label", "set", &coin, "rainy day"]);
    let last = program.ok(&["address", "new"])["index"]
        .as_u64()
        .expect("an index");
    let (contract, coins) = (vault(&program), program.ok(&["utxo", "list"]));
    let words = text(&program.ok(&["seed"])["seed_words"]);
    program.ok(&["backup", "-o", "shop.backup"]);
    assert_eq!(
        program.fails(&["backup", "-o", "shop.backup"], 5),
        "file-exists"
    );
    let file = fs::read(program.path("shop.backup")).expect("a file");
    let descriptor = text(&program.ok(&["info"])["external"]);
    let xpub = &descriptor[descriptor.find("tpub").expect("a key")..][..40];
    for plain in ["rainy day", "order-1", xpub, &words, &contract] {
        assert!(!String::from_utf8_lossy(&file).contains(plain), "{plain}");
    }
    let metadata = fs::metadata(program.path("shop.backup")).expect("a file");
    assert_eq!(metadata.permissions().mode() & 0o777, 0o600);

    fs::remove_dir_all(program.path("wallets")).expect("removed");
    assert_eq!(program.ok(&["restore", "shop.backup"])["name"], "shop");
    assert_eq!(program.ok(&["utxo", "list"]), coins);
    assert_eq!(program.fails(&["address", "new"], 5), "addresses-restored");
    let next = program.ok(&["address", "new", "--min-index", "0"]);
    assert_eq!(next["index"], last + 1);
    let repeated = program.ok(&send);
    assert_eq!(
        (&repeated["txid"], &repeated["is_repeat"]),
        (&paid["txid"], &true.into())
    );
    assert_eq!(program.ok(&["contract", "list"])[0]["address"], contract);
    program.ok(&["contract", "export", &contract, "-o", "again.json"]);
    assert_eq!(
        fs::read(program.path("again.json")).ok(),
        fs::read(program.path("vault.json")).ok()
    );
    program.ok(&["send", "--to", &format!("{ELSEWHERE}:50000"), "--yes"]);
}

#[test]
fn a_wrong_password_a_changed_file_and_a_taken_name_restore_nothing() {
    let program = HotProgram::funded(&[500_000]);
    program.ok(&["backup", "-o", "good"]);
    assert_eq!(program.fails(&["restore", "good"], 5), "wallet-exists");
    let mut file = fs::read(program.path("good")).expect("a file");
    *file.last_mut().expect("not empty") ^= 1;
    program.write("changed", &file);
    // This byte is in the head, which the password opens.
    let header_bytes = usize::from(file[8]);
    file[12 + header_bytes] ^= 1;
    program.write("changed-head", file);
    let restore = |file, exit| program.fails(&["restore", file, "--name", "copy"], exit);
    assert_eq!(restore("changed", 10), "backup-malformed");
    assert_eq!(restore("changed-head", 4), "bad-password");
    assert_eq!(restore("wallets/shop.wallet", 10), "backup-malformed");
    program.write("password", "wrong");
    assert_eq!(restore("good", 4), "bad-password");
    assert_eq!(program.fails(&["backup", "-o", "other"], 4), "bad-password");
    assert_eq!(program.ok(&["list"]).as_array().map(Vec::len), Some(1));
}

#[test]
fn a_restored_backup_holds_an_unsent_payment_which_can_be_dropped() {
    let program = HotProgram::funded(&[500_000]);
    program.ok(&["sync"]);
    program
        .command(&[
            "--offline",
            "send",
            "--to",
            &format!("{ELSEWHERE}:100000"),
            "--yes",
        ])
        .assert()
        .code(11);
    program.ok(&["backup", "-o", "file"]);
    program.ok(&["restore", "file", "--name", "copy"]);
    let step = &program.ok(&["reconcile", "-w", "copy"])["steps"][1];
    assert!(program.mock.chain().posted.is_empty());
    program.follow(&step["requests"][0]["command"], "tx drop");
    assert_eq!(
        program.ok(&["balance", "-w", "copy"])["spendable_sat"],
        500_000
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_and_the_command_line_restore_each_others_backups() {
    let program = HotProgram::funded(&[500_000]);
    program.ok(&["sync"]);
    program.ok(&["backup", "-o", "file"]);
    let mut service = Served::start(&program, &[]);
    let client = service.client(&program).await.expect("it serves");
    let with = |passphrase: &str| CreateBackup {
        passphrase: passphrase.to_owned(),
    };
    assert_eq!(
        code(client.backup("shop", &with("wrong")).await),
        (409, "bad-password".to_owned())
    );
    let made = client
        .backup("shop", &with("right"))
        .await
        .expect("a backup");
    program.write("served", STANDARD.decode(made.backup).expect("Base64"));
    program.ok(&["restore", "served", "--name", "one"]);
    assert_eq!(
        program.ok(&["balance", "-w", "one", "--offline"])["total_sat"],
        500_000
    );
    let backup = RestoreBackup {
        backup: STANDARD.encode(fs::read(program.path("file")).expect("a file")),
        passphrase: "right".to_owned(),
    };
    assert_eq!(
        code(client.restore("shop", &backup).await),
        (409, "wallet-exists".to_owned())
    );
    let restored = client.restore("two", &backup).await.expect("restored");
    assert_eq!(
        (restored.wallet.watch_only, restored.wallet.height),
        (false, Some(1))
    );

    let download = client.download_backup("shop", &with("right")).await;
    let (mut download, mut file) = (download.expect("a backup"), Vec::new());
    while let Some(chunk) = download.chunk().await.expect("a chunk") {
        file.extend(chunk);
    }
    assert_eq!(download.size_bytes, Some(file.len() as u64));
    let restored = client.upload_backup("three", file, "right").await;
    assert_eq!(restored.expect("restored").wallet.height, Some(1));
    service.stop();
}

#[test]
fn an_old_backup_finds_coins_as_far_as_seed_words_do() {
    let program = HotProgram::funded(&[100_000]);
    program.ok(&["sync"]);
    program.ok(&["backup", "-o", "old"]);
    let descriptor: ExtendedDescriptor = text(&program.ok(&["info"])["external"])
        .parse()
        .expect("a descriptor");
    let far = descriptor.at_derivation_index(500).expect("an index");
    program
        .mock
        .fund(&far.address(NETWORK).expect("an address"), &[2_000_000]);

    program.ok(&["restore", "old", "--name", "online"]);
    assert_eq!(
        program.ok(&["balance", "-w", "online"])["total_sat"],
        2_100_000
    );
    let (_, restored) =
        program.run(program.command(&["restore", "old", "--name", "later", "--offline"]));
    let synced = program.follow(&restored["warnings"][1], "sync");
    assert_eq!(synced["balance"]["total_sat"], 2_100_000);
}
