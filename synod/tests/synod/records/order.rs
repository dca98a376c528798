//! The order of writes by different wallets, and of changes of writers.

use synod_api::records::StoreQuery;

use super::*;

/// Gives a write a fee rate with which it would be the first in its block.
fn urgent(mut body: Value) -> Value {
    body["fee_rate_sat_vb"] = json!(50);
    body
}

impl Registry {
    async fn change_writers(
        &self,
        body: Value,
        key: Option<&str>,
    ) -> Result<RecordWrite, ClientError> {
        let body = serde_json::from_value(body).expect("a change of writers");
        self.network
            .wallets()
            .change_writers("ann", STORE, &body, key)
            .await
    }

    async fn address(&self, wallet: &str) -> String {
        self.network
            .wallets()
            .writer(wallet)
            .await
            .expect("an address")
            .address
    }

    async fn writers(&self) -> Vec<String> {
        self.network
            .explorer()
            .store(STORE, &StoreQuery::default())
            .await
            .expect("a store")
            .writers
    }

    /// Checks that a write waits for a block, and confirms it with a second one.
    async fn after_a_block(&self, write: impl Future<Output = Result<RecordWrite, ClientError>>) {
        let mut write = Box::pin(write);
        let early = tokio::time::timeout(Duration::from_millis(500), &mut write).await;
        assert!(early.is_err(), "finished before the block: {early:?}");
        self.mine().await;
        write.await.expect("written");
        self.mine().await;
    }
}

#[tokio::test]
async fn a_write_takes_effect_after_the_pending_writes_of_other_wallets() {
    let registry = Registry::start(&["--nodes=1"]).await;
    registry.write("bob", put("k", "1")).await.expect("written");
    registry
        .write("ann", put("other", "1"))
        .await
        .expect("no wait for another key");
    registry
        .after_a_block(registry.write("ann", urgent(put("k", "2"))))
        .await;
    assert_eq!(registry.value("k").await.as_deref(), Some("2"));

    let pending = registry.write("bob", put("k", "3")).await.expect("written");
    let body = urgent(swap("k", Some(pending.version), "4", "pending"));
    registry.after_a_block(registry.write("ann", body)).await;
    assert_eq!(registry.value("k").await.as_deref(), Some("4"));

    registry.write("bob", put("k", "5")).await.expect("written");
    let body = serde_json::from_value(urgent(put("k", "6"))).expect("a batch");
    let wallets = registry.network.wallets();
    registry
        .after_a_block(wallets.write_records_merged("ann", STORE, &body))
        .await;
    assert_eq!(registry.value("k").await.as_deref(), Some("6"));

    registry.write("bob", put("k", "7")).await.expect("written");
    let removal = urgent(json!({"remove": [registry.address("bob").await]}));
    registry
        .after_a_block(registry.change_writers(removal, None))
        .await;
    assert_eq!(registry.value("k").await.as_deref(), Some("7"));
    registry.network.stop();
}

#[tokio::test]
async fn concurrent_changes_to_the_writer_list_lose_no_update() {
    let registry = Registry::start(&["--nodes=1"]).await;
    let (bob, eve) = (registry.address("bob").await, registry.address("eve").await);
    let change = |body| registry.change_writers(body, None);
    let add_eve = || registry.change_writers(json!({"add": [eve]}), Some("once"));
    let added = add_eve().await.expect("added");
    let (first, second) = tokio::join!(
        change(json!({"remove": [bob]})),
        change(json!({"remove": [eve]}))
    );
    first.and(second).expect("both removed");
    assert_eq!(add_eve().await.expect("repeated").version, added.version);
    registry.mine().await;
    assert_eq!(registry.writers().await, [""; 0]);

    let version = registry
        .network
        .explorer()
        .store(STORE, &StoreQuery::default())
        .await
        .expect("a store")
        .version;
    let replace = || change(json!({"writers": [bob], "if_version": version}));
    let (first, second) = tokio::join!(replace(), replace());
    assert_ne!(first.is_ok(), second.is_ok());
    assert_eq!(
        refusal(first.and(second)),
        (409, "record-conflict".to_owned())
    );
    for body in [json!({}), json!({"writers": [], "add": [eve]})] {
        assert_eq!(refusal(change(body).await), (422, "bad-body".to_owned()));
    }
    registry.mine().await;

    registry.write("bob", put("k", "v")).await.expect("written");
    change(json!({"remove": [bob], "force": true}))
        .await
        .expect("removed without a block");
    assert_eq!(registry.writers().await, [""; 0]);
    registry.network.stop();
}
