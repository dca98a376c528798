//! Imports and restores discard nothing of which there is no other copy.

use std::fs;

use serde_json::json;

use crate::{hot_program::HotProgram, running::Running};

#[test]
fn an_import_keeps_the_labels_that_it_replaces() {
    let program = HotProgram::funded(&[1000]);
    let address = program.new_address("shop").to_string();
    program.ok(&["label", "set", &address, "customer 17"]);
    let before = program.ok(&["label", "list"]);
    program.write(
        "import",
        json!({"type": "addr", "ref": address, "label": "other"}).to_string(),
    );
    program.ok(&["label", "import", "import"]);
    assert_ne!(program.ok(&["label", "list"]), before);
    program.ok(&["label", "import", "import"]);
    assert!(!program.path("wallets/shop.replaced-2.jsonl").exists());
    program.ok(&["label", "import", "wallets/shop.replaced-1.jsonl"]);
    assert_eq!(program.ok(&["label", "list"]), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_wallet_is_created_under_a_name_that_an_interrupted_restore_will_delete() {
    let running = Running::start().await;
    let directory = running.directory.path().join("wallets");
    fs::create_dir_all(&directory).unwrap();
    // What another process leaves if it is killed during a restore.
    fs::write(directory.join(".shop.delete"), "").unwrap();
    let request = synod_service_testing::http_client().post(format!("{}/v1/wallets", running.url));
    let request = request
        .bearer_auth(running.token())
        .json(&json!({"name": "shop", "passphrase": "correct horse"}));
    assert_eq!(request.send().await.unwrap().status(), 409);
    assert!(!directory.join("shop.wallet").exists());
    running.stop().await;
}
