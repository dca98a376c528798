//! The wallet's methods. Expected values follow from Bitcoin Core 28's rules.

use corepc_types::v28;
use serde_json::{Value, json};

use super::{ELSEWHERE, Folder, Rpc, get};

fn sat(btc: f64) -> i64 {
    (btc * 1e8).round() as i64
}

fn sat_of(btc: &Value) -> i64 {
    sat(btc.as_f64().expect("an amount"))
}

#[tokio::test]
async fn wallets_pay_fund_sign_and_bump_as_in_core() {
    let folder = Folder::new();
    let (_process, node) = folder.start("-fallbackfee=0.0001").await;
    assert_eq!(node.call("getblockcount", json!([])).await, 0);
    assert_eq!(node.error_code("getbalance", json!([])).await, -18);
    let miner = node.funded_wallet("").await;
    coinbase_outputs_mature_after_101_confirmations(&node).await;
    let created: v28::CreateWallet = node.typed("createwallet", json!(["Bob's wallet"])).await;
    assert_eq!(created.name, "Bob's wallet");
    assert_eq!(node.error_code("getbalance", json!([])).await, -19);
    let bob = node.wallet("Bob's%20wallet");
    a_payment_shows_everywhere_at_once(&folder, &miner, &bob).await;
    a_bumped_payment_conflicts_with_its_replacement(&miner).await;
    recipients_share_the_fee(&miner, &bob).await;
    two_wallets_sign_one_transaction(&miner, &bob).await;
    a_disconnected_coinbase_is_an_orphan(&bob).await;
    wrong_calls_have_cores_codes(&bob).await;
    concurrent_payments_spend_each_others_change(&miner, &bob).await;
}

async fn coinbase_outputs_mature_after_101_confirmations(wallet: &Rpc) {
    let balances: v28::GetBalances = wallet.typed("getbalances", json!([])).await;
    assert_eq!(
        (sat(balances.mine.trusted), sat(balances.mine.immature)),
        (sat(50.0), sat(5000.0))
    );
    let tip = balances.last_processed_block.expect("a block");
    assert_eq!(wallet.call("getblockhash", json!([101])).await, tip.hash);
    let info: v28::GetWalletInfo = wallet.typed("getwalletinfo", json!([])).await;
    assert_eq!((info.wallet_name.as_str(), info.tx_count), ("", 101));
    let unspent: v28::ListUnspent = wallet.typed("listunspent", json!([])).await;
    let [coin] = unspent.0.as_slice() else {
        panic!("{unspent:?}")
    };
    assert_eq!((coin.confirmations, coin.label.as_deref()), (101, Some("")));
    let scan = wallet
        .call("scantxoutset", json!(["start", [coin.descriptor]]))
        .await;
    assert_eq!(
        sat_of(&scan["total_amount"]),
        sat(5050.0),
        "the descriptor derives the address"
    );
    let oldest: v28::ListTransactions =
        wallet.typed("listtransactions", json!(["*", 10, 99])).await;
    let oldest = json!(
        oldest
            .0
            .iter()
            .map(|it| json!([it.category, it.block_height]))
            .collect::<Vec<_>>()
    );
    assert_eq!(oldest, json!([["generate", 1], ["immature", 2]]));
    // Consensus would let the next block spend the second coinbase output.
    assert_eq!(
        wallet
            .error_code("sendtoaddress", json!([ELSEWHERE, 51]))
            .await,
        -6
    );
}

async fn a_payment_shows_everywhere_at_once(folder: &Folder, miner: &Rpc, bob: &Rpc) {
    let address = bob.call("getnewaddress", json!(["rent", "bech32"])).await;
    let txid = miner
        .call("sendtoaddress", json!([address, 1.5, "March"]))
        .await;
    let id = txid.as_str().expect("a txid");
    let (explorer, node) = (folder.url_of("Explorer"), folder.url_of("REST API"));
    let seen = get(&format!("{explorer}/api/tx/{id}")).await;
    assert_eq!(
        get(&format!("{node}/v1/transactions/{id}")).await["in_mempool"],
        true
    );
    // One P2WPKH input and two such outputs are 141 vB, at the fallback rate of 10 sat/vB.
    assert_eq!(seen["fee"], 1410);
    let pending = bob.call("getbalances", json!([])).await["mine"].take();
    assert_eq!(
        pending,
        json!({"trusted": 0.0, "untrusted_pending": 1.5, "immature": 0.0})
    );
    assert_eq!(
        bob.error_code("sendtoaddress", json!([ELSEWHERE, 1])).await,
        -6
    );
    assert_eq!(
        sat_of(&miner.call("getbalance", json!([])).await),
        sat(48.5) - 1410
    );
    assert_eq!(miner.call("getbalance", json!(["*", 1])).await, 0.0);
    let sent: v28::GetTransaction = miner.typed("gettransaction", json!([txid])).await;
    assert_eq!(
        (sat(sent.amount), sent.fee.map(sat), sent.trusted),
        (sat(-1.5), Some(-1410), Some(true))
    );
    assert_eq!(
        (sent.details.len(), sent.comment.as_deref()),
        (1, Some("March"))
    );
    let block = miner.mine().await;
    assert_eq!(
        get(&format!("{explorer}/api/tx/{id}/status")).await["block_hash"],
        block
    );
    let received: v28::ListTransactions = bob.typed("listtransactions", json!(["rent"])).await;
    let [entry] = received.0.as_slice() else {
        panic!("{received:?}")
    };
    assert_eq!(
        (json!(entry.block_hash), entry.block_index, entry.fee),
        (block, Some(1), None)
    );
    assert_eq!(bob.call("getbalance", json!([])).await, 1.5);
    let own: v28::GetAddressInfo = bob.typed("getaddressinfo", json!([address])).await;
    assert_eq!(
        (own.labels, own.hd_key_path.as_deref()),
        (vec!["rent".to_owned()], Some("m/84h/1h/0h/0/0"))
    );
    let foreign: v28::GetAddressInfo = miner.typed("getaddressinfo", json!([address])).await;
    assert!(own.is_mine && !foreign.is_mine && foreign.is_witness);
}

async fn a_bumped_payment_conflicts_with_its_replacement(miner: &Rpc) {
    let old = miner
        .call(
            "sendtoaddress",
            json!({"address": ELSEWHERE, "amount": 1, "fee_rate": 20}),
        )
        .await;
    assert_eq!(
        miner
            .error_code("bumpfee", json!([old, {"fee_rate": 20.5}]))
            .await,
        -8
    );
    let bumped: v28::BumpFee = miner.typed("bumpfee", json!([old])).await;
    assert_eq!(sat(bumped.original_fee), 141 * 20);
    // Core adds 5 sat/vB; the size may differ by a rounded byte.
    assert!(
        (140 * 25..142 * 25).contains(&sat(bumped.fee)),
        "{bumped:?}"
    );
    assert_eq!(
        miner.call("getrawmempool", json!([])).await,
        json!([bumped.txid])
    );
    assert_eq!(miner.error_code("bumpfee", json!([old])).await, -4);
    miner.mine().await;
    let lost: v28::GetTransaction = miner.typed("gettransaction", json!([old])).await;
    assert_eq!(
        (lost.confirmations, &lost.wallet_conflicts),
        (-1, &vec![bumped.txid.clone()])
    );
    assert_eq!(lost.replaced_by_txid.as_ref(), Some(&bumped.txid));
    let won = miner
        .call("gettransaction", json!([bumped.txid, null, true]))
        .await;
    assert_eq!(
        (&won["replaces_txid"], &won["decoded"]["txid"]),
        (&old, &json!(bumped.txid))
    );
}

async fn recipients_share_the_fee(miner: &Rpc, bob: &Rpc) {
    let address = bob.call("getnewaddress", json!([])).await;
    let amounts = json!({address.as_str().expect("text"): 2, ELSEWHERE: 3});
    let params = json!({"amounts": amounts, "subtractfeefrom": [address], "replaceable": false, "verbose": true});
    let sent: v28::SendManyVerbose = miner.typed("sendmany", params).await;
    let spent = miner.call("gettransaction", json!([sent.txid])).await;
    assert_eq!(
        (sat_of(&spent["fee"]), &spent["bip125-replaceable"]),
        (-1720, &json!("no"))
    );
    let received = bob.call("gettransaction", json!([sent.txid])).await;
    assert_eq!(sat_of(&received["amount"]), sat(2.0) - 1720);
    miner.mine().await;
}

async fn two_wallets_sign_one_transaction(miner: &Rpc, bob: &Rpc) {
    let unfunded = bob
        .call(
            "createrawtransaction",
            json!([[], [{"data": "aa"}, {ELSEWHERE: 0.5}]]),
        )
        .await;
    let options = json!({"changePosition": 0, "feeRate": 0.00002});
    let funded: v28::FundRawTransaction = bob
        .typed("fundrawtransaction", json!([unfunded, options]))
        .await;
    // 141 vB and a data output of 12.
    assert_eq!((funded.change_position, sat(funded.fee)), (0, 2 * 153));
    let signed: v28::SignRawTransaction = bob
        .typed("signrawtransactionwithwallet", json!([funded.hex]))
        .await;
    assert!(signed.complete);
    bob.call("sendrawtransaction", json!([signed.hex])).await;
    let (mut inputs, mut sum) = (Vec::new(), 0);
    for wallet in [miner, bob] {
        let coin = wallet.call("listunspent", json!([])).await[0].take();
        sum += sat_of(&coin["amount"]);
        inputs.push(json!({"txid": coin["txid"], "vout": coin["vout"]}));
    }
    let joint = bob
        .call(
            "createrawtransaction",
            json!([inputs, {ELSEWHERE: (sum - 1000) as f64 / 1e8}]),
        )
        .await;
    let half = miner
        .call(
            "signrawtransactionwithwallet",
            json!([joint, [], "ALL|ANYONECANPAY"]),
        )
        .await;
    assert_eq!(
        (&half["complete"], &half["errors"][0]["txid"]),
        (&json!(false), &inputs[1]["txid"])
    );
    let whole = bob
        .call("signrawtransactionwithwallet", json!([half["hex"]]))
        .await;
    assert_eq!(whole["complete"], true, "{whole}");
    // Another lock time invalidates the miner's signature.
    let hex = half["hex"].as_str().expect("hex");
    let changed = format!("{}01000000", &hex[..hex.len() - 8]);
    assert_eq!(
        bob.call("signrawtransactionwithwallet", json!([changed]))
            .await["complete"],
        false
    );
    bob.call("sendrawtransaction", json!([whole["hex"]])).await;
}

async fn a_disconnected_coinbase_is_an_orphan(bob: &Rpc) {
    let address = bob.call("getnewaddress", json!([])).await;
    let block = bob.call("generatetoaddress", json!([1, address])).await[0].take();
    let newest = bob.call("listtransactions", json!(["*", 1])).await[0].take();
    assert_eq!(newest["category"], "immature");
    bob.call("invalidateblock", json!([block])).await;
    let orphan = bob.call("gettransaction", json!([newest["txid"]])).await;
    assert_eq!(
        (&orphan["details"][0]["category"], &orphan["confirmations"]),
        (&json!("orphan"), &json!(0))
    );
    assert_eq!(
        bob.call("getbalances", json!([])).await["mine"]["immature"],
        0.0
    );
}

async fn concurrent_payments_spend_each_others_change(miner: &Rpc, bob: &Rpc) {
    let address = bob.call("getnewaddress", json!([])).await;
    miner.call("sendtoaddress", json!([address, 1])).await;
    miner.mine().await;
    let pay = |_| bob.call("sendtoaddress", json!([ELSEWHERE, 0.01]));
    futures_util::future::join_all((0..12).map(pay)).await;
    assert_eq!(bob.call("getmempoolinfo", json!([])).await["size"], 12);
}

async fn wrong_calls_have_cores_codes(bob: &Rpc) {
    let pay = |name: &str, value: Value| json!({"address": ELSEWHERE, "amount": 0.1, name: value});
    let calls = [
        ("createwallet", json!([""]), -4),
        (
            "createwallet",
            json!({"wallet_name": "old", "descriptors": false}),
            -8,
        ),
        (
            "createwallet",
            json!({"wallet_name": "locked", "passphrase": "x"}),
            -8,
        ),
        ("loadwallet", json!([""]), -35),
        ("loadwallet", json!(["../none"]), -18),
        ("getnewaddress", json!(["", "p2wsh"]), -5),
        ("getnewaddress", json!(["*", "legacy"]), -11),
        ("gettransaction", json!(["11".repeat(32)]), -5),
        (
            "sendtoaddress",
            json!(["bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", 1]),
            -5,
        ),
        ("sendtoaddress", json!([ELSEWHERE, "0.00000293"]), -6),
        ("sendtoaddress", json!([ELSEWHERE, -1]), -3),
        ("sendtoaddress", pay("fee_rate", json!(0.999)), -6),
        ("sendtoaddress", pay("fee_rate", json!(100_000)), -6),
        ("sendtoaddress", pay("estimate_mode", json!("fast")), -8),
        ("bumpfee", json!(["11".repeat(32), {"outputs": []}]), -8),
        ("listtransactions", json!(["*", -1]), -8),
    ];
    for (method, params, code) in calls {
        assert_eq!(
            bob.error_code(method, params.clone()).await,
            code,
            "{method} {params}"
        );
    }
    bob.call("sendtoaddress", json!([ELSEWHERE, "0.00000294"]))
        .await;
}

#[tokio::test]
async fn wallets_of_every_address_type_survive_a_kill() {
    let folder = Folder::new();
    let (mut process, node) = folder.start("").await;
    node.funded_wallet("").await;
    let mut names = vec![""];
    for (kind, prefix) in [
        ("legacy", ["m", "n"]),
        ("p2sh-segwit", ["2"; 2]),
        ("bech32m", ["bcrt1p"; 2]),
    ] {
        process.kill();
        let node;
        (process, node) = folder.start(&format!("-addresstype={kind}")).await;
        assert_eq!(
            node.call("listwallets", json!([])).await,
            json!([""]),
            "only the default wallet is loaded"
        );
        node.call("createwallet", json!([kind])).await;
        let wallet = node.wallet(kind);
        let address = wallet.call("getnewaddress", json!([])).await;
        assert!(
            prefix
                .iter()
                .any(|it| address.as_str().is_some_and(|text| text.starts_with(it))),
            "{address}"
        );
        wallet
            .typed::<v28::GetAddressInfo>("getaddressinfo", json!([address]))
            .await;
        node.wallet("")
            .call("sendtoaddress", json!([address, 2]))
            .await;
        node.mine().await;
        let unfunded = node
            .call("createrawtransaction", json!([[], {ELSEWHERE: 1}]))
            .await;
        let funded = wallet
            .call(
                "fundrawtransaction",
                json!([unfunded, {"subtractFeeFromOutputs": [0]}]),
            )
            .await;
        let signed = wallet
            .call("signrawtransactionwithwallet", json!([funded["hex"]]))
            .await;
        node.call("sendrawtransaction", json!([signed["hex"]]))
            .await;
        wallet
            .call("sendtoaddress", json!([ELSEWHERE, 0.25, null, null, true]))
            .await;
        names.push(kind);
    }
    process.kill();
    let (mut process, node) = folder.start("-wallet=legacy").await;
    assert_eq!(node.call("listwallets", json!([])).await, json!(["legacy"]));
    let listed: v28::ListWalletDir = node.typed("listwalletdir", json!([])).await;
    names.sort_unstable();
    assert_eq!(
        listed.wallets.iter().map(|it| &it.name).collect::<Vec<_>>(),
        names
    );
    assert_eq!(
        node.wallet("bech32m")
            .error_code("getbalance", json!([]))
            .await,
        -18
    );
    node.typed::<v28::LoadWallet>("loadwallet", json!(["bech32m", true]))
        .await;
    node.typed::<v28::UnloadWallet>("unloadwallet", json!(["legacy"]))
        .await;
    assert_eq!(node.call("getbalance", json!([])).await, 0.75);
    node.call("stop", json!([])).await;
    assert!(process.wait().success());
    assert!(
        !folder.file("regtest/.cookie").exists() && !folder.file("regtest/bitcoind.pid").exists()
    );
    let (_process, node) = folder.start("-nowallet").await;
    assert_eq!(
        node.call("listwallets", json!([])).await,
        json!(["bech32m"])
    );
}
