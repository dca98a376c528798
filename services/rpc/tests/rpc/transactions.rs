//! Transactions, scripts, addresses and unspent outputs.

use bitcoin::bip32::{DerivationPath, Xpriv};
use bitcoin::key::Secp256k1;
use bitcoin::{Address, Network, ScriptBuf, TxOut};
use corepc_types::v28::*;
use serde_json::{Value, json};

use crate::support::{NOBODY, Rpc, UNKNOWN, anyone, assert_has, hex, spend, txid};

/// The generator of secp256k1, and its addresses (BIP173).
const KEY: &str = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";
const KEY_HASH: &str = "751e76e8199196d454941c45d1b3a323f1433bd6";
const KEY_ADDRESS: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

#[tokio::test]
async fn a_transaction_and_its_outputs_are_followed_into_a_block() {
    let rpc = Rpc::start().await;
    let coin = &rpc.coinbases(1).await[0];
    let payment = spend(coin, 1_000);
    let id = txid(&payment);
    rpc.fails(
        "getrawtransaction",
        json!([id]),
        -5,
        "No such mempool or blockchain transaction",
    )
    .await;
    rpc.send(&payment).await;
    assert_eq!(
        rpc.call("getrawtransaction", json!([id])).await,
        hex(&payment)
    );
    let verbose = || rpc.shaped::<GetRawTransactionVerbose>("getrawtransaction", json!([id, true]));
    let expected = json!({
        "txid": id, "hash": payment.compute_wtxid(), "size": 99, "vsize": 96, "weight": 381,
        "hex": hex(&payment), "blockhash": null, "confirmations": null,
        "vin": [{
            "txid": txid(coin), "vout": 0, "scriptSig": { "asm": "", "hex": "" }, "txinwitness": ["51"],
            "sequence": u32::MAX,
        }],
    });
    assert_has(&verbose().await, &expected);

    assert_eq!(
        rpc.call("gettxout", json!([txid(coin), 0])).await,
        Value::Null
    );
    let confirmed = rpc
        .shaped::<GetTxOut>("gettxout", json!([txid(coin), 0, false]))
        .await;
    let tip = rpc.call("getbestblockhash", json!([])).await;
    assert_has(
        &confirmed,
        &json!({ "bestblock": tip, "confirmations": 101, "value": 50.0, "coinbase": true }),
    );
    assert_eq!(
        rpc.call("gettxout", json!([id, 0])).await["confirmations"],
        0
    );
    for params in [
        json!([id, 0, false]),
        json!([id, 1]),
        json!([txid(coin), 1]),
        json!([UNKNOWN, 0]),
    ] {
        assert_eq!(rpc.call("gettxout", params).await, Value::Null);
    }

    let hash = rpc.mine().await;
    let time = rpc.block(&hash).await.header.time;
    let expected = json!({ "blockhash": hash, "confirmations": 1, "time": time, "blocktime": time, "fee": null });
    assert_has(&verbose().await, &expected);
    let full = rpc.call("getrawtransaction", json!([id, 2])).await;
    assert_has(&full, &json!({ "fee": 0.00001, "in_active_chain": null }));
    assert_eq!(
        full["vin"][0]["prevout"]["scriptPubKey"]["address"],
        json!(anyone())
    );
    assert_eq!(
        rpc.call("gettxout", json!([txid(coin), 0, false])).await,
        Value::Null
    );
}

#[tokio::test]
async fn transactions_are_created_with_their_outputs_in_order() {
    let rpc = Rpc::start().await;
    let create = "createrawtransaction";
    // The object's members are not sorted, so it is sent as text.
    let params =
        format!(r#"[[{{"txid":"{UNKNOWN}","vout":1}}],{{"data":"abcd","{KEY_ADDRESS}":1e-5}},7]"#);
    let (_, text) = rpc
        .post("/", format!(r#"{{"method":"{create}","params":{params}}}"#))
        .await;
    let input = format!("ff{}0100000000fdffffff", "00".repeat(31));
    let payment = format!("e803000000000000160014{KEY_HASH}");
    let expected = format!("0200000001{input}020000000000000000046a02abcd{payment}07000000");
    assert!(text.contains(&format!("\"{expected}\"")), "{text}");

    let no_inputs = rpc
        .call(create, json!([[], [{ KEY_ADDRESS: "0.00001" }]]))
        .await;
    assert_eq!(no_inputs, format!("020000000001{payment}00000000"));
    let decoded = rpc
        .shaped::<DecodeRawTransaction>("decoderawtransaction", json!([no_inputs]))
        .await;
    assert_has(
        &decoded,
        &json!({ "vin": [], "size": 41, "weight": 164, "hash": decoded["txid"] }),
    );
    rpc.fails(
        "decoderawtransaction",
        json!([no_inputs, true]),
        -22,
        "TX decode failed",
    )
    .await;
    rpc.fails(
        "sendrawtransaction",
        json!([no_inputs]),
        -22,
        "TX decode failed",
    )
    .await;
    #[rustfmt::skip]
    let cases = [
        (json!([[], { "x": 1 }]), -5, "Invalid Bitcoin address: x"),
        (json!([[], { NOBODY: -1 }]), -3, "Amount out of range"),
        (json!([[], { NOBODY: 0.000000001 }]), -3, "Invalid amount"),
        (json!([[], [{ NOBODY: 1 }, { NOBODY: 2 }]]), -8, "Invalid parameter, duplicated address"),
        (json!([[{ "txid": UNKNOWN }], {}]), -8, "Invalid parameter, missing vout key"),
        (json!([[], {}, 4_294_967_296_u64]), -8, "Invalid parameter, locktime out of range"),
        (json!([[{ "txid": UNKNOWN, "vout": 0, "sequence": u32::MAX }], {}, 0, true]), -8, "Invalid parameter combination"),
    ];
    for (params, code, message) in cases {
        rpc.fails(create, params, code, message).await;
    }
}

#[tokio::test]
async fn scripts_and_addresses_are_shown_as_in_core() {
    let rpc = Rpc::start().await;
    let (x, zeros) = (&KEY[2..], "00".repeat(32));
    #[rustfmt::skip]
    let cases = [
        (format!("21{KEY}ac"), "pubkey", format!("{KEY} OP_CHECKSIG"), format!("pk({KEY})#")),
        (format!("76a914{KEY_HASH}88ac"), "pubkeyhash", format!("OP_DUP OP_HASH160 {KEY_HASH} OP_EQUALVERIFY OP_CHECKSIG"), "addr(mrCDrCybB6J1vRfbwM5hemdJz73FwDBC8r)#".into()),
        (format!("a914{KEY_HASH}87"), "scripthash", format!("OP_HASH160 {KEY_HASH} OP_EQUAL"), "addr(2".into()),
        (format!("5121{KEY}51ae"), "multisig", format!("1 {KEY} 1 OP_CHECKMULTISIG"), format!("multi(1,{KEY})#")),
        (format!("0014{KEY_HASH}"), "witness_v0_keyhash", format!("0 {KEY_HASH}"), format!("addr({KEY_ADDRESS})#")),
        (format!("0020{zeros}"), "witness_v0_scripthash", format!("0 {zeros}"), format!("addr({NOBODY})#juyq9d97")),
        (format!("5120{x}"), "witness_v1_taproot", format!("1 {x}"), format!("rawtr({x})#")),
        ("51024e73".into(), "anchor", "1 29518".into(), "addr(bcrt1pfeesnyr2tx)#".into()),
        ("5202ffff".into(), "witness_unknown", "2 -32767".into(), "addr(bcrt1z".into()),
        ("6a0568656c6c6f".into(), "nulldata", "OP_RETURN 68656c6c6f".into(), "raw(6a0568656c6c6f)#".into()),
        ("4fb1b2ba4c".into(), "nonstandard", "-1 OP_CHECKLOCKTIMEVERIFY OP_CHECKSEQUENCEVERIFY OP_CHECKSIGADD [error]".into(), "raw(".into()),
        // The checksum is BIP380's example.
        ("deadbeef".into(), "nonstandard", "OP_UNKNOWN OP_CHECKSIGVERIFY OP_UNKNOWN OP_UNKNOWN".into(), "raw(deadbeef)#89f8spxm".into()),
    ];
    let mut transaction = spend(
        &bitcoin::constants::genesis_block(Network::Regtest).txdata[0],
        0,
    );
    let signature = format!("30440220{x}0220{x}");
    transaction.input[0].script_sig =
        ScriptBuf::from_hex(&format!("47{signature}83")).expect("hex");
    let output = |script: &String| TxOut {
        value: bitcoin::Amount::ZERO,
        script_pubkey: ScriptBuf::from_hex(script).expect("hex"),
    };
    transaction.output = cases.iter().map(|it| output(&it.0)).collect();
    let params = json!([hex(&transaction)]);
    let decoded = rpc
        .shaped::<DecodeRawTransaction>("decoderawtransaction", params)
        .await;
    assert_eq!(
        decoded["vin"][0]["scriptSig"]["asm"],
        format!("{signature}[SINGLE|ANYONECANPAY]")
    );
    for (n, (script, kind, asm, descriptor)) in cases.iter().enumerate() {
        let shown = &decoded["vout"][n]["scriptPubKey"];
        assert_has(shown, &json!({ "hex": script, "type": kind, "asm": asm }));
        assert!(
            shown["desc"]
                .as_str()
                .is_some_and(|it| it.starts_with(descriptor)),
            "{shown}"
        );
    }

    let valid = rpc
        .shaped::<ValidateAddress>("validateaddress", json!([KEY_ADDRESS]))
        .await;
    let expected = json!({
        "isvalid": true, "address": KEY_ADDRESS, "scriptPubKey": format!("0014{KEY_HASH}"), "isscript": false,
        "iswitness": true, "witness_version": 0, "witness_program": KEY_HASH,
    });
    assert_eq!(valid, expected);
    let mainnet = json!(["bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"]);
    assert_eq!(rpc.call("validateaddress", mainnet).await["isvalid"], false);
}

#[tokio::test]
async fn blocks_pay_to_descriptors_and_a_scan_finds_their_coins() {
    let rpc = Rpc::start().await;
    let (secp, master) = (
        Secp256k1::new(),
        Xpriv::new_master(Network::Regtest, &[7; 32]),
    );
    let master = master.expect("a key");
    let path: DerivationPath = "m/1'/5".parse().expect("a path");
    let key = master.derive_priv(&secp, &path).expect("a key").to_priv();
    let key = bitcoin::CompressedPublicKey(key.public_key(&secp).inner);
    let derived = Address::p2wpkh(&key, Network::Regtest).script_pubkey();
    let mut hashes = Vec::new();
    for descriptor in [
        format!("wpkh({master}/1h/5)"),
        format!("combo({KEY})"),
        "raw(51)".into(),
    ] {
        let params = json!([1, descriptor]);
        hashes.push(
            rpc.shaped::<GenerateToDescriptor>("generatetodescriptor", params)
                .await[0]
                .take(),
        );
    }
    let scan = |objects| rpc.shaped::<ScanTxOutSetStart>("scantxoutset", json!(["start", objects]));
    let ranged = format!("wpkh({master}/1h/*)");
    let found = scan(json!([{ "desc": ranged, "range": 5 }])).await;
    assert_has(
        &found,
        &json!({ "txouts": 3, "height": 3, "bestblock": hashes[2], "total_amount": 50.0 }),
    );
    let expected = json!({
        "txid": txid(&rpc.block(&hashes[0]).await.txdata[0]), "vout": 0, "scriptPubKey": derived,
        "amount": 50.0, "coinbase": true, "height": 1, "blockhash": hashes[0], "confirmations": 3,
    });
    assert_has(&found["unspents"][0], &expected);
    assert_eq!(
        scan(json!([{ "desc": ranged, "range": [0, 4] }])).await["unspents"],
        json!([])
    );
    let others = scan(json!([
        format!("addr({KEY_ADDRESS})"),
        "raw(51)",
        "raw(51)"
    ]))
    .await;
    assert_eq!(others["total_amount"], 100.0);

    rpc.fails(
        "generatetodescriptor",
        json!([1, ranged]),
        -8,
        "Ranged descriptor",
    )
    .await;
    rpc.fails(
        "generatetodescriptor",
        json!([1, "raw(deadbeef)#89f8spxn"]),
        -5,
        "Invalid descriptor",
    )
    .await;
    let too_many = json!(["start", [{ "desc": ranged, "range": 100_000 }]]);
    rpc.fails("scantxoutset", too_many, -8, "Range is too large")
        .await;
}
