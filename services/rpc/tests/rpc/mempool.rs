//! Submitting transactions, and reading the mempool.

use bitcoin::transaction::Version;
use bitcoin::{Amount, ScriptBuf, Sequence, TxOut, Witness};
use corepc_types::v28::*;
use serde_json::json;

use crate::support::{NOBODY, Rpc, UNKNOWN, assert_has, hex, spend, txid};

#[tokio::test]
async fn entries_have_their_height_fees_and_relatives() {
    let rpc = Rpc::start().await;
    let mut parent = spend(&rpc.coinbases(1).await[0], 1_000);
    parent.input[0].sequence = Sequence::ENABLE_RBF_NO_LOCKTIME;
    let child = spend(&parent, 2_000);
    let grandchild = spend(&child, 4_000);
    let ids = [&parent, &child, &grandchild].map(txid);
    rpc.send(&parent).await;
    rpc.call("generateblock", json!([NOBODY, []])).await;
    rpc.send(&child).await;
    rpc.send(&grandchild).await;
    assert_eq!(
        rpc.call("prioritisetransaction", json!([ids[1], 0, 500]))
            .await,
        true
    );

    let entry = rpc
        .shaped::<GetMempoolEntry>("getmempoolentry", json!([ids[1]]))
        .await;
    let expected = json!({
        "vsize": 96, "weight": 381, "height": 102, "wtxid": child.compute_wtxid(), "ancestorcount": 2,
        "ancestorsize": 192, "descendantcount": 2, "depends": [ids[0]], "spentby": [ids[2]],
        "bip125-replaceable": true,
        "fees": { "base": 0.00002, "modified": 0.000025, "ancestor": 0.000035, "descendant": 0.000065 },
    });
    assert_has(&entry, &expected);
    let all = rpc
        .shaped::<GetRawMempoolVerbose>("getrawmempool", json!([true]))
        .await;
    assert_eq!(
        (&all[&ids[1]], &all[&ids[0]]["height"]),
        (&entry, &json!(101))
    );
    assert_eq!(rpc.call("getrawmempool", json!([])).await, json!(ids));
    rpc.shaped::<GetRawMempoolSequence>("getrawmempool", json!([false, true]))
        .await;
    assert_eq!(
        rpc.call("getmempoolancestors", json!([ids[2]])).await,
        json!([ids[1], ids[0]])
    );
    let descendants = rpc
        .call("getmempooldescendants", json!([ids[0], true]))
        .await;
    assert_eq!(
        descendants,
        json!({ &ids[1]: entry, &ids[2]: all[&ids[2]] })
    );
    rpc.fails(
        "getmempoolentry",
        json!([UNKNOWN]),
        -5,
        "Transaction not in mempool",
    )
    .await;

    let info = rpc
        .shaped::<GetMempoolInfo>("getmempoolinfo", json!([]))
        .await;
    let expected = json!({
        "size": 3, "bytes": 288, "total_fee": 0.00007, "maxmempool": 300_000_000, "mempoolminfee": 0.00001,
        "fullrbf": true,
    });
    assert_has(&info, &expected);
    let outputs = json!([[{ "txid": ids[0], "vout": 0 }, { "txid": ids[2], "vout": 0 }]]);
    let spenders = rpc
        .shaped::<GetTxSpendingPrevout>("gettxspendingprevout", outputs)
        .await;
    let expected = json!([{ "txid": ids[0], "vout": 0, "spendingtxid": ids[1] }, { "txid": ids[2], "vout": 0 }]);
    assert_eq!(spenders, expected);
    let estimate = rpc
        .shaped::<EstimateSmartFee>("estimatesmartfee", json!([100, "ECONOMICAL"]))
        .await;
    assert_eq!(estimate, json!({ "feerate": 0.00001, "blocks": 100 }));
    rpc.fails("estimatesmartfee", json!([1009]), -8, "Invalid conf_target")
        .await;
}

#[tokio::test]
async fn rejections_have_the_codes_and_reasons_of_core() {
    let rpc = Rpc::start().await;
    let coin = &rpc.coinbases(1).await[0];
    let send = "sendrawtransaction";
    // The default limit is 10,000 sat/vB.
    let (at_limit, above_limit) = (spend(coin, 960_000), spend(coin, 960_001));
    let orphan = spend(&at_limit, 1_000);
    let mut wrong_witness = spend(coin, 1_000);
    wrong_witness.input[0].witness = Witness::from_slice(&[[0x52]]);
    let mut burning = spend(coin, 2_000);
    burning.output.push(TxOut {
        value: Amount::from_sat(1),
        script_pubkey: ScriptBuf::new_op_return([1]),
    });
    #[rustfmt::skip]
    let cases = [
        (&orphan, -25, "bad-txns-inputs-missingorspent"),
        (&above_limit, -25, "Fee exceeds maximum configured by user"),
        (&burning, -25, "Unspendable output exceeds maximum"),
        (&spend(coin, 95), -26, "min relay fee not met"),
        (&wrong_witness, -26, "mandatory-script-verify-flag-failed (Witness program hash mismatch)"),
    ];
    for (transaction, code, message) in cases {
        rpc.fails(send, json!([hex(transaction)]), code, message)
            .await;
    }
    rpc.fails(send, json!(["00"]), -22, "TX decode failed")
        .await;
    rpc.fails(send, json!([hex(&burning), 1]), -25, "Unspendable")
        .await;
    rpc.fails(send, json!([hex(&at_limit), 1]), -8, "Fee rates larger")
        .await;
    rpc.call(
        send,
        json!({ "hexstring": hex(&burning), "maxburnamount": "0.00000001" }),
    )
    .await;

    rpc.send(&at_limit).await;
    rpc.send(&at_limit).await;
    // The rejected child does not follow its parent into the mempool.
    assert_eq!(
        rpc.call("getrawmempool", json!([])).await,
        json!([txid(&at_limit)])
    );
    let entry = rpc.call("getmempoolentry", json!([txid(&at_limit)])).await;
    assert_eq!(entry["bip125-replaceable"], false);
    rpc.fails(send, json!([hex(&above_limit), 0]), -26, "insufficient fee")
        .await;
    rpc.mine().await;
    rpc.fails(
        send,
        json!([hex(&at_limit)]),
        -27,
        "Transaction outputs already in utxo set",
    )
    .await;
}

#[tokio::test]
async fn packages_are_tested_and_submitted() {
    let rpc = Rpc::start().await;
    let coins = rpc.coinbases(2).await;
    let parent = spend(&coins[0], 960);
    let child = spend(&parent, 1_920);
    let test = |list| rpc.shaped::<TestMempoolAccept>("testmempoolaccept", json!([list]));
    let tested = test(vec![hex(&parent), hex(&child)]).await;
    let fees = json!({ "base": 0.0000192, "effective-feerate": 0.0002, "effective-includes": [child.compute_wtxid()] });
    assert_has(
        &tested[1],
        &json!({ "txid": txid(&child), "allowed": true, "vsize": 96, "fees": fees }),
    );
    let tested = test(vec![hex(&child)]).await;
    assert_has(
        &tested[0],
        &json!({ "allowed": false, "reject-reason": "missing-inputs", "vsize": null }),
    );
    let unsorted = rpc
        .call("testmempoolaccept", json!([[hex(&child), hex(&parent)]]))
        .await;
    assert_has(
        &unsorted[0],
        &json!({ "package-error": "package-not-sorted", "allowed": null }),
    );
    assert_eq!(rpc.call("getrawmempool", json!([])).await, json!([]));
    rpc.fails(
        "testmempoolaccept",
        json!([[]]),
        -8,
        "Array must contain between 1 and 25",
    )
    .await;

    // A parent of version 3 may pay nothing.
    let mut free = spend(&coins[1], 0);
    free.version = Version(3);
    let mut paying = spend(&free, 1_920);
    paying.version = Version(3);
    let unrelated = json!([[hex(&parent), hex(&paying)]]);
    rpc.fails(
        "submitpackage",
        unrelated,
        -25,
        "package topology disallowed",
    )
    .await;
    let package = json!([[hex(&free), hex(&paying)]]);
    let submitted = rpc.shaped::<SubmitPackage>("submitpackage", package).await;
    assert_has(
        &submitted,
        &json!({ "package_msg": "success", "replaced-transactions": [] }),
    );
    let wtxids = [&free, &paying].map(|it| it.compute_wtxid().to_string());
    let fees = json!({ "base": 0.0, "effective-feerate": 0.0001, "effective-includes": wtxids });
    assert_eq!(
        submitted["tx-results"][&wtxids[0]],
        json!({ "txid": txid(&free), "vsize": 96, "fees": fees })
    );
    assert_eq!(
        rpc.call("getrawmempool", json!([])).await,
        json!([txid(&free), txid(&paying)])
    );
}
