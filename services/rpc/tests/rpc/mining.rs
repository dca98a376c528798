//! Mining with chosen transactions, and by an external miner.

use bitcoin::block::{Header, Version};
use bitcoin::consensus::encode::{deserialize_hex, serialize_hex};
use bitcoin::hashes::Hash;
use bitcoin::script::Builder;
use bitcoin::{Amount, Block, CompactTarget, ScriptBuf, Transaction, TxIn, TxMerkleNode, TxOut};
use corepc_types::v28::*;
use serde_json::{Value, json};

use crate::support::{NOBODY, Rpc, UNKNOWN, anyone, assert_has, hex, spend, txid};

/// Builds and solves a template's block as a miner does, without the coinbase's witness.
fn solve(template: &Value, extra_sat: u64) -> Block {
    let template: GetBlockTemplate = serde_json::from_value(template.clone()).expect("a template");
    let commitment = template.default_witness_commitment.expect("a commitment");
    let value = template.coinbase_value.unsigned_abs() + extra_sat;
    let output = |sat, script_pubkey| TxOut {
        value: Amount::from_sat(sat),
        script_pubkey,
    };
    let coinbase = Transaction {
        version: bitcoin::transaction::Version::ONE,
        lock_time: bitcoin::absolute::LockTime::ZERO,
        input: vec![TxIn {
            script_sig: Builder::new()
                .push_int(template.height)
                .push_int(0)
                .into_script(),
            ..TxIn::default()
        }],
        output: vec![
            output(value, anyone().script_pubkey()),
            output(0, ScriptBuf::from_hex(&commitment).expect("hex")),
        ],
    };
    let others = template
        .transactions
        .iter()
        .map(|it| deserialize_hex(&it.data).expect("valid"));
    let mut block = Block {
        header: Header {
            version: Version::from_consensus(template.version),
            prev_blockhash: template.previous_block_hash.parse().expect("a hash"),
            merkle_root: TxMerkleNode::all_zeros(),
            time: template.min_time,
            bits: CompactTarget::from_unprefixed_hex(&template.bits).expect("hex"),
            nonce: 0,
        },
        txdata: std::iter::once(coinbase).chain(others).collect(),
    };
    block.header.merkle_root = block.compute_merkle_root().expect("a coinbase");
    while !block.header.target().is_met_by(block.block_hash()) {
        block.header.nonce += 1;
    }
    block
}

#[tokio::test]
async fn an_external_miner_builds_a_block_from_a_template() {
    let rpc = Rpc::start().await;
    let parent = spend(&rpc.coinbases(1).await[0], 1_000);
    let child = spend(&parent, 2_000);
    rpc.send(&parent).await;
    rpc.send(&child).await;
    rpc.fails(
        "getblocktemplate",
        json!([{}]),
        -8,
        "getblocktemplate must be called with the segwit",
    )
    .await;
    let template = rpc
        .shaped::<GetBlockTemplate>("getblocktemplate", json!([{ "rules": ["segwit"] }]))
        .await;
    let expected = json!({
        "height": 102, "coinbasevalue": 5_000_003_000_u64, "rules": ["csv", "!segwit", "taproot"],
        "target": format!("7fffff{}", "0".repeat(58)),
    });
    assert_has(&template, &expected);
    let expected = json!({
        "data": hex(&child), "txid": txid(&child), "hash": child.compute_wtxid(), "depends": [1], "fee": 2_000,
        "sigops": 0, "weight": 381,
    });
    assert_eq!(template["transactions"][1], expected);

    let submit = |block: &Block| rpc.call("submitblock", json!([serialize_hex(block)]));
    let (block, greedy) = (solve(&template, 0), solve(&template, 1));
    assert_eq!(submit(&greedy).await, "bad-cb-amount");
    assert_eq!(submit(&greedy).await, "duplicate-invalid");
    let long_poll = json!([{ "rules": ["segwit"], "longpollid": template["longpollid"] }]);
    let (next, submitted) = tokio::join!(rpc.call("getblocktemplate", long_poll), submit(&block));
    assert_eq!(submitted, Value::Null);
    assert_has(
        &next,
        &json!({ "previousblockhash": block.block_hash(), "transactions": [] }),
    );
    assert_eq!(submit(&block).await, "duplicate");
    let mut sibling = template.clone();
    sibling["coinbasevalue"] = 1.into();
    assert_eq!(submit(&solve(&sibling, 0)).await, "inconclusive");
    sibling["previousblockhash"] = UNKNOWN.into();
    assert_eq!(submit(&solve(&sibling, 0)).await, "prev-blk-not-found");
    rpc.fails("submitblock", json!(["00"]), -22, "Block decode failed")
        .await;

    let info = rpc
        .shaped::<GetMiningInfo>("getmininginfo", json!([]))
        .await;
    assert_has(
        &info,
        &json!({ "blocks": 102, "pooledtx": 0, "chain": "regtest" }),
    );
    // Each block has a work of 2, and the genesis block is from 2011.
    let expected = 204.0 / f64::from(block.header.time - 1_296_688_602);
    let rate = info["networkhashps"].as_f64().expect("a number");
    assert!((rate / expected - 1.0).abs() < 1e-5, "{rate}");
}

#[tokio::test]
async fn generateblock_mines_exactly_the_given_transactions() {
    let rpc = Rpc::start().await;
    let coins = rpc.coinbases(3).await;
    let [chosen, left_out] = [0, 1].map(|it| spend(&coins[it], 1_000));
    let free = spend(&coins[2], 0);
    rpc.send(&chosen).await;
    rpc.send(&left_out).await;
    let generate = "generateblock";
    let unsorted = json!([NOBODY, [hex(&spend(&free, 0)), hex(&free)]]);
    rpc.fails(
        generate,
        unsorted,
        -25,
        "TestBlockValidity failed: bad-txns-inputs-missingorspent",
    )
    .await;
    rpc.fails(generate, json!([NOBODY, [UNKNOWN]]), -5, "Transaction 0000")
        .await;
    rpc.fails(
        generate,
        json!(["x", []]),
        -5,
        "Error: Invalid address or descriptor",
    )
    .await;
    rpc.fails(
        "generatetoaddress",
        json!([1, "x"]),
        -5,
        "Error: Invalid address",
    )
    .await;
    assert_eq!(
        rpc.call("generatetoaddress", json!([0, NOBODY])).await,
        json!([])
    );

    let list = json!([hex(&free), txid(&chosen)]);
    let unsubmitted = rpc
        .shaped::<GenerateBlock>(generate, json!(["raw(55)", list, false]))
        .await;
    assert_eq!(rpc.call("getchaintips", json!([])).await[0]["height"], 103);
    assert_eq!(
        rpc.call("submitblock", json!([unsubmitted["hex"]])).await,
        Value::Null
    );
    let block = rpc.block(&unsubmitted["hash"]).await;
    assert_eq!(block.txdata[1..], [free, chosen]);
    assert_eq!(block.txdata[0].output[0].script_pubkey.as_bytes(), [0x55]);
    assert_eq!(
        rpc.call("getrawmempool", json!([])).await,
        json!([txid(&left_out)])
    );
}

#[tokio::test]
async fn generateblock_takes_a_transaction_that_nearly_fills_the_block() {
    let rpc = Rpc::start().await;
    let mut large = spend(&rpc.coinbases(1).await[0], 0);
    large.output[0].script_pubkey = ScriptBuf::from(vec![0x6a; 990_000]);
    let mined = rpc
        .call("generateblock", json!([NOBODY, [hex(&large)]]))
        .await;
    let block = rpc.call("getblock", json!([mined["hash"]])).await;
    assert_eq!(block["tx"][1], txid(&large));
}
