//! Which coins the wallet spends.

use serde_json::json;

use super::{ELSEWHERE, Folder};

#[tokio::test]
async fn a_locked_coin_is_kept_and_a_close_match_is_spent_without_change() {
    let folder = Folder::new();
    let (_process, node) = folder.start("-fallbackfee=0.0001").await;
    let wallet = node.funded_wallet("a").await;
    let address = wallet.call("getnewaddress", json!([])).await;
    let txid = wallet
        .call("sendtoaddress", json!([address, "0.00011650"]))
        .await;
    node.mine().await;
    let coin = json!([{"txid": txid, "vout": 0}]);
    assert_eq!(
        wallet.error_code("lockunspent", json!([true, coin])).await,
        -8
    );
    assert_eq!(wallet.call("lockunspent", json!([false, coin])).await, true);
    assert_eq!(wallet.call("listlockunspent", json!([])).await, coin);
    let beyond = json!([{"txid": txid, "vout": 2}]);
    let unknown = json!([{"txid": "11".repeat(32), "vout": 0}]);
    for refused in [&coin, &beyond, &unknown] {
        let params = json!([false, refused]);
        assert_eq!(wallet.error_code("lockunspent", params).await, -8);
    }

    let pay = async || {
        let txid = wallet
            .call("sendtoaddress", json!([ELSEWHERE, "0.0001"]))
            .await;
        node.call("getrawtransaction", json!([txid, true])).await
    };
    let first = pay().await;
    assert_eq!(first["vout"].as_array().map(Vec::len), Some(2));
    let foreign = json!([false, [{"txid": first["txid"], "vout": 0}]]);
    assert_eq!(wallet.call("lockunspent", foreign).await, true);
    wallet.call("lockunspent", json!([true])).await;
    assert_eq!(wallet.call("listlockunspent", json!([])).await, json!([]));
    // At 10 sat/vB the excess of 550 sat is less than Core's cost of change, 310 + 680 sat.
    let second = pay().await;
    assert_eq!(second["vin"][0]["txid"], txid);
    assert_eq!(second["vout"].as_array().map(Vec::len), Some(1));
}
