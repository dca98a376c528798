//! The chain, blocks, their statistics and filters.

use bitcoin::bip158::{BlockFilter, FilterHeader};
use bitcoin::consensus::encode::serialize_hex;
use bitcoin::hashes::Hash;
use corepc_types::v28::*;
use serde_json::json;

use crate::support::{GENESIS, NOBODY, Rpc, UNKNOWN, anyone, assert_has, hex, spend, txid};

#[tokio::test]
async fn a_new_chain_has_the_values_of_cores_regtest() {
    let rpc = Rpc::start().await;
    let work = format!("{:064x}", 2);
    let info = rpc
        .shaped::<GetBlockchainInfo>("getblockchaininfo", json!([]))
        .await;
    let expected = json!({
        "chain": "regtest", "blocks": 0, "headers": 0, "bestblockhash": GENESIS, "time": 1_296_688_602,
        "mediantime": 1_296_688_602, "verificationprogress": 1.0, "initialblockdownload": true,
        "chainwork": work, "pruned": false, "warnings": [],
    });
    assert_has(&info, &expected);
    assert!(info["size_on_disk"].as_u64() > Some(285));
    let (_, text) = rpc.post("/", r#"{"method":"getblockchaininfo"}"#).await;
    assert!(text.contains(r#""difficulty":4.65654237390692"#), "{text}");

    let coinbase = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b";
    let block = rpc
        .shaped::<GetBlockVerboseOne>("getblock", json!([GENESIS]))
        .await;
    let expected = json!({
        "hash": GENESIS, "confirmations": 1, "height": 0, "version": 1, "versionHex": "00000001",
        "merkleroot": coinbase, "nonce": 2, "bits": "207fffff", "chainwork": work, "nTx": 1, "size": 285,
        "strippedsize": 285, "weight": 1140, "tx": [coinbase], "previousblockhash": null, "nextblockhash": null,
    });
    assert_has(&block, &expected);
    rpc.fails(
        "getrawtransaction",
        json!([coinbase]),
        -5,
        "The genesis block coinbase",
    )
    .await;
    assert_eq!(
        rpc.call("gettxout", json!([coinbase, 0])).await,
        json!(null)
    );
    // From Core's test/functional/rpc_getblockstats.py.
    let stats = rpc
        .shaped::<GetBlockStats>("getblockstats", json!([0]))
        .await;
    let expected = json!({
        "utxo_increase": 1, "utxo_size_inc": 117, "utxo_increase_actual": 0, "utxo_size_inc_actual": 0,
    });
    assert_has(&stats, &expected);

    let forks = rpc
        .shaped::<GetDeploymentInfo>("getdeploymentinfo", json!([]))
        .await;
    let buried = |height| json!({ "type": "buried", "active": true, "height": height });
    let expected = json!({
        "bip34": buried(1), "bip65": buried(1), "bip66": buried(1), "csv": buried(1), "segwit": buried(0),
    });
    assert_has(&forks["deployments"], &expected);
    assert_eq!(forks["deployments"]["taproot"]["active"], true);

    let network = rpc
        .shaped::<GetNetworkInfo>("getnetworkinfo", json!([]))
        .await;
    let expected = json!({
        "version": 280_100, "subversion": "/Satoshi:28.1.0/", "connections": 0, "localrelay": true,
        "relayfee": 0.00001, "incrementalfee": 0.00001,
    });
    assert_has(&network, &expected);
    assert_eq!(rpc.call("getpeerinfo", json!([])).await, json!([]));
    assert_eq!(rpc.call("getzmqnotifications", json!([])).await, json!([]));

    for method in [
        "getblock",
        "getblockheader",
        "getblockfilter",
        "getblockstats",
        "invalidateblock",
    ] {
        rpc.fails(method, json!([UNKNOWN]), -5, "Block not found")
            .await;
    }
    for height in [-1, 1, i64::from(u32::MAX)] {
        rpc.fails(
            "getblockhash",
            json!([height]),
            -8,
            "Block height out of range",
        )
        .await;
    }
    rpc.mine().await;
    let info = rpc.call("getblockchaininfo", json!([])).await;
    assert_has(
        &info,
        &json!({ "blocks": 1, "headers": 1, "initialblockdownload": false }),
    );
    let indexes = rpc.shaped::<GetIndexInfo>("getindexinfo", json!([])).await;
    assert_eq!(
        indexes,
        json!({ "txindex": { "synced": true, "best_block_height": 1 } })
    );
}

#[tokio::test]
async fn a_block_shows_what_its_transactions_spent_also_when_it_is_stale() {
    let rpc = Rpc::start().await;
    let coins = rpc.coinbases(2).await;
    let parent = spend(&coins[0], 960);
    let spends = [
        parent.clone(),
        spend(&parent, 9_600),
        spend(&coins[1], 1_920),
    ];
    let hexes: Vec<_> = spends.iter().map(hex).collect();
    let hash = rpc.call("generateblock", json!([NOBODY, hexes])).await["hash"].take();
    let block = rpc.block(&hash).await;
    assert_eq!(block.txdata[1..], spends);

    let header = rpc
        .shaped::<GetBlockHeaderVerbose>("getblockheader", json!([hash]))
        .await;
    let previous = block.header.prev_blockhash;
    assert_has(
        &header,
        &json!({ "height": 103, "nTx": 4, "previousblockhash": previous }),
    );
    let raw_header = rpc.call("getblockheader", json!([hash, false])).await;
    assert_eq!(raw_header, serialize_hex(&block.header));
    let two = rpc.call("getblock", json!([hash, 2])).await;
    assert_has(
        &two,
        &json!({ "size": block.total_size(), "weight": block.weight().to_wu() }),
    );
    assert_has(&two["tx"][0], &json!({ "fee": null }));
    assert_has(
        &two["tx"][2],
        &json!({ "fee": 0.000096, "hex": hexes[1], "txid": txid(&spends[1]) }),
    );
    assert_has(&two["tx"][2]["vin"][0], &json!({ "prevout": null }));

    let stats = rpc
        .shaped::<GetBlockStats>("getblockstats", json!([hash]))
        .await;
    // Each spend has 99 bytes and 381 WU. A P2WSH coin counts for 84 bytes, the commitment for 88.
    let expected = json!({
        "txs": 4, "ins": 3, "outs": 5, "subsidy": 5_000_000_000_u64, "totalfee": 12_480, "avgfee": 4_160,
        "medianfee": 1_920, "minfee": 960, "maxfee": 9_600, "minfeerate": 10, "maxfeerate": 100,
        "avgfeerate": 43, "feerate_percentiles": [10, 10, 20, 100, 100], "total_size": 297,
        "total_weight": 1_143, "swtxs": 3, "mediantxsize": 99, "total_out": 14_999_986_560_u64,
        "utxo_increase": 2, "utxo_size_inc": 172, "utxo_increase_actual": 1, "utxo_size_inc_actual": 84,
    });
    assert_has(&stats, &expected);
    assert_eq!(
        rpc.call("getblockstats", json!([103, ["txs"]])).await,
        json!({ "txs": 4 })
    );
    rpc.fails(
        "getblockstats",
        json!([103, ["x"]]),
        -8,
        "Invalid selected statistic 'x'",
    )
    .await;
    rpc.fails(
        "getblockstats",
        json!([104]),
        -8,
        "Target block height 104 after current tip 103",
    )
    .await;

    let (mut filter, mut filter_header) = (BlockFilter::new(&[]), FilterHeader::all_zeros());
    for height in 0..=103 {
        let block = rpc
            .block(&rpc.call("getblockhash", json!([height])).await)
            .await;
        let spent_script = |_: &_| Ok(anyone().script_pubkey());
        filter = BlockFilter::new_script_filter(&block, spent_script).expect("a filter");
        filter_header = filter.filter_header(&filter_header);
    }
    let filter =
        json!({ "filter": const_hex::encode(filter.content), "header": filter_header.to_string() });

    for confirmations in [1, -1] {
        assert_eq!(
            rpc.shaped::<GetBlockFilter>("getblockfilter", json!([hash]))
                .await,
            filter
        );
        let three = rpc.call("getblock", json!([hash, 3])).await;
        assert_eq!(three["confirmations"], confirmations);
        let prevout = |n: usize| &three["tx"][n]["vin"][0]["prevout"];
        assert_has(
            prevout(2),
            &json!({ "generated": false, "height": 103, "value": 49.9999904 }),
        );
        assert_has(
            prevout(3),
            &json!({ "generated": true, "height": 2, "value": 50.0 }),
        );
        let found = rpc
            .call("getrawtransaction", json!([txid(&parent), 2, hash]))
            .await;
        let expected =
            json!({ "in_active_chain": confirmations > 0, "fee": 0.0000096, "blockhash": hash });
        assert_has(&found, &expected);
        rpc.call("invalidateblock", json!([hash])).await;
    }
    let tips = json!([
        { "height": 103, "hash": hash, "branchlen": 1, "status": "invalid" },
        { "height": 102, "hash": previous, "branchlen": 0, "status": "active" },
    ]);
    assert_eq!(
        rpc.shaped::<GetChainTips>("getchaintips", json!([])).await,
        tips
    );
    assert_has(
        &rpc.call("getmempoolinfo", json!([])).await,
        &json!({ "size": 3 }),
    );
    rpc.call("reconsiderblock", json!([hash])).await;
    assert_eq!(rpc.call("getbestblockhash", json!([])).await, hash);
}

#[tokio::test]
async fn peers_are_listed_with_their_direction() {
    let (first, second) = (Rpc::start().await, Rpc::start().await);
    first
        .node
        .add_peer(&second.node_service.url)
        .await
        .expect("added");
    let is_connected = || async { first.call("getpeerinfo", json!([])).await != json!([]) };
    synod_harness::until("the peer is connected", is_connected).await;
    let peers = first.call("getpeerinfo", json!([])).await;
    serde_json::from_value::<corepc_types::v28::GetPeerInfo>(peers.clone()).expect("Core's fields");
    let address = second.node_service.address;
    assert_has(
        &peers[0],
        &json!({ "addr": address, "inbound": false, "connection_type": "manual" }),
    );
    assert_eq!(
        first.call("getnetworkinfo", json!([])).await["connections_out"],
        1
    );
}
