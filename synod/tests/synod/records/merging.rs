//! Concurrent writes that share a transaction.

use std::collections::BTreeSet;

use futures_util::future::join_all;

use super::*;

/// Sends writes at the same time, and returns the version or the error code of each.
async fn write_merged(
    network: &Network,
    wallet: &str,
    bodies: &[Value],
) -> Vec<Result<HashHex, String>> {
    let wallets = &network.wallets();
    join_all(bodies.iter().map(|body| async move {
        let body = serde_json::from_value(body.clone()).expect("a batch");
        match wallets.write_records_merged(wallet, STORE, &body).await {
            Ok(write) => Ok(write.version),
            error => Err(refusal(error).1),
        }
    }))
    .await
}

#[tokio::test]
async fn only_unconditional_writes_to_distinct_keys_share_a_version() {
    let registry = Registry::start(&["--nodes=1"]).await;
    let keys = Vec::from_iter((0..30).map(|number| number.to_string()));
    let stale = swap("absent", Some(HashHex::from_bytes([1; 32])), "v", "pending");
    let mut bodies = vec![put("same", "1"), put("same", "2"), stale, put("", "v")];
    bodies.extend(keys.iter().map(|key| put(key, key)));
    // Without merging, these would exceed the limit of 25 pending writes.
    let results = write_merged(&registry.network, "bob", &bodies).await;
    assert_ne!(
        results[0].as_ref().expect("written"),
        results[1].as_ref().expect("written")
    );
    assert_eq!(results[2], Err("record-conflict".to_owned()));
    assert_eq!(results[3], Err("key-size".to_owned()));
    registry.mine().await;
    for (key, result) in keys.iter().zip(&results[4..]) {
        let record = registry
            .read(key, Consistency::Confirmed)
            .await
            .expect("a record");
        assert_eq!(
            (record.value.as_ref(), &Ok(record.version)),
            (Some(key), result)
        );
    }
    let refused = write_merged(&registry.network, "eve", &bodies[4..8]).await;
    assert_eq!(refused, vec![Err("not-a-writer".to_owned()); 4]);
    registry.network.stop();
}

#[tokio::test]
async fn writes_that_together_exceed_the_networks_data_limit_are_sent_separately() {
    let registry = Registry::start(&["--nodes=1", "--max-data-bytes=83"]).await;
    let bodies = ["a", "b", "c", "d"].map(|key| put(key, &"v".repeat(40)));
    let results = write_merged(&registry.network, "bob", &bodies).await;
    let versions = BTreeSet::from_iter(
        results
            .into_iter()
            .map(|result| result.expect("written").to_string()),
    );
    assert_eq!(versions.len(), bodies.len());
    registry.network.stop();
}
