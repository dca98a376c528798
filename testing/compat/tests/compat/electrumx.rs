//! ElectrumX indexes our chain over JSON-RPC; its responses are the reference for ours.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command};
use std::thread::sleep;
use std::time::{Duration, Instant};

use bitcoin::hashes::{sha256, Hash as _};
use bitcoin::hex::DisplayHex as _;
use bitcoin::{Address, Amount};
use bitcoind::anyhow::{bail, Context as _, Result};
use bitcoind::tempfile::TempDir;
use bitcoind::{BitcoinD, Conf};
use electrsd::ElectrsD;
use serde_json::{json, Value};

/// How long ElectrumX may take to start, or to reach a state.
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);

struct ElectrumX {
    process: Child,
    address: String,
    _data: TempDir,
}

impl ElectrumX {
    fn start(node: &BitcoinD) -> Result<Self> {
        let address = format!("127.0.0.1:{}", bitcoind::get_available_port()?);
        let cookie = std::fs::read_to_string(&node.params.cookie_file)?;
        let daemon = format!("http://{}@{}/", cookie.trim(), node.params.rpc_socket);
        let data = TempDir::new()?;
        let process = Command::new(std::env::var("ELECTRUMX_EXE")?)
            .envs([
                ("COIN", "Bitcoin"),
                ("NET", "regtest"),
                ("DB_ENGINE", "leveldb"),
                ("DAEMON_URL", &daemon),
                ("SERVICES", &format!("tcp://{address}")),
                ("PEER_DISCOVERY", "off"),
                ("PEER_ANNOUNCE", ""),
                ("BLACKLIST_URL", ""),
                ("COST_SOFT_LIMIT", "0"),
                ("COST_HARD_LIMIT", "0"),
                ("DAEMON_POLL_INTERVAL_BLOCKS", "100"),
                ("DAEMON_POLL_INTERVAL_MEMPOOL", "100"),
                ("ALLOW_ROOT", "1"),
                ("LOG_LEVEL", "warning"),
            ])
            .env("DB_DIRECTORY", data.path())
            .spawn()?;
        Ok(Self {
            process,
            address,
            _data: data,
        })
    }
}

impl Drop for ElectrumX {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

type Request = (String, Value);

/// Negotiates a version and sends one batch: ElectrumX delays every small response by a second. Returns each result,
/// or the code of its error, since the messages differ.
fn exchange(address: &str, version: &str, requests: &[Request]) -> Result<Vec<Value>> {
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut lines = BufReader::new(&stream).lines();
    let mut call = |message: Value| -> Result<Value> {
        (&stream).write_all(format!("{message}\n").as_bytes())?;
        loop {
            let line = lines.next().context("the connection was closed")??;
            let message: Value = serde_json::from_str(&line)?;
            if message.get("method").is_none() {
                return Ok(message);
            }
        }
    };
    let request = |id: usize, method: &str, params: &Value| json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": params });
    let negotiated = call(request(0, "server.version", &json!(["test", version])))?;
    assert_eq!(negotiated["result"][1], version);
    let batch = requests.iter().enumerate();
    let batch = batch.map(|(id, (method, params))| request(id, method, params));
    let mut responses: Vec<Value> = serde_json::from_value(call(batch.collect())?)?;
    assert_eq!(responses.len(), requests.len());
    responses.sort_by_key(|response| response["id"].as_u64());
    let outcome = |(response, (method, _)): (&Value, &Request)| match response.get("result") {
        Some(result) => normalize(method, result.clone()),
        None => json!({ "error": response["error"]["code"] }),
    };
    Ok(responses.iter().zip(requests).map(outcome).collect())
}

fn retry<T>(mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let start = Instant::now();
    loop {
        match attempt() {
            Err(_) if start.elapsed() < TIMEOUT => sleep(POLL),
            result => return result,
        }
    }
}

/// Removes what the protocol leaves open or our documentation excludes.
fn normalize(method: &str, mut result: Value) -> Value {
    if method.ends_with("listunspent") {
        let coins = result.as_array_mut().expect("a list");
        coins.sort_by_key(Value::to_string);
    }
    remove_disassembly(&mut result);
    result
}

fn remove_disassembly(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(remove_disassembly),
        Value::Object(fields) => {
            fields.retain(|name, _| name != "asm" && name != "desc");
            fields.values_mut().for_each(remove_disassembly);
        }
        _ => {}
    }
}

/// Lists requests about the tip, the addresses and all their transactions.
fn requests(ours: &str, addresses: &[Address]) -> Result<Vec<Request>> {
    let call = |method: &str, params: &Value| -> Result<Value> {
        Ok(exchange(ours, "1.4", &[(method.to_owned(), params.clone())])?.remove(0))
    };
    let tip = call("blockchain.headers.subscribe", &json!([]))?;
    let tip = tip["height"].as_u64().expect("a height");
    let mut all = Vec::new();
    let mut add = |method: &str, params| all.push((format!("blockchain.{method}"), params));
    add("headers.subscribe", json!([]));
    for params in [
        json!([0]),
        json!([tip]),
        json!([tip + 1]),
        json!([5, tip]),
        json!([5, 4]),
    ] {
        add("block.header", params);
    }
    for params in [
        json!([0, 5000]),
        json!([3, 0]),
        json!([tip + 1, 1]),
        json!([2, 9, 50]),
    ] {
        add("block.headers", params);
    }
    add("transaction.get", json!(["00".repeat(32)]));
    add("transaction.id_from_pos", json!([tip, 0, true]));
    add("transaction.id_from_pos", json!([tip, 99]));
    add("estimatefee", json!([2]));
    for address in addresses {
        let mut hash = sha256::Hash::hash(address.script_pubkey().as_bytes()).to_byte_array();
        hash.reverse();
        let params = json!([hash.to_lower_hex_string()]);
        for method in [
            "subscribe",
            "get_history",
            "get_mempool",
            "get_balance",
            "listunspent",
        ] {
            add(&format!("scripthash.{method}"), params.clone());
        }
        let history = call("blockchain.scripthash.get_history", &params)?;
        for entry in history.as_array().expect("a list").iter().rev().take(8) {
            let height = entry["height"].as_u64().unwrap_or(0);
            add("transaction.get", json!([entry["tx_hash"]]));
            add("transaction.get", json!([entry["tx_hash"], true]));
            add("transaction.get_merkle", json!([entry["tx_hash"], height]));
        }
    }
    Ok(all)
}

/// Ours responds once, without a wait; ElectrumX polls, so it is asked until it agrees.
fn compare(state: &str, servers: [&str; 2], addresses: &[Address]) -> Result<()> {
    for (version, relay_fee) in [("1.6", "mempool.get_info"), ("1.4", "blockchain.relayfee")] {
        let mut all = requests(servers[0], addresses)?;
        all.push((relay_fee.to_owned(), json!([])));
        let ours = exchange(servers[0], version, &all)?;
        retry(|| {
            let theirs = exchange(servers[1], version, &all)?;
            for (((method, params), ours), theirs) in all.iter().zip(&ours).zip(&theirs) {
                if theirs != ours {
                    bail!("{state}, {version}: {method} {params}\nElectrumX: {theirs}\nSynod:     {ours}");
                }
            }
            Ok(())
        })?;
        println!("{state}, {version}: {} equal responses", all.len());
    }
    Ok(())
}

#[test]
fn electrumx_indexes_the_chain_and_gives_the_same_responses() -> Result<()> {
    let mut conf = Conf::default();
    conf.args.push("-txindex");
    let node = BitcoinD::with_conf(bitcoind::exe_path()?, &conf)?;
    let rpc = &node.client;
    let addresses = [rpc.new_address()?, rpc.new_address()?, rpc.new_address()?];
    let [miner, shop, _unused] = &addresses;
    rpc.generate_to_address(101, miner)?;
    let theirs = ElectrumX::start(&node)?;
    let ours = ElectrsD::new(electrsd::exe_path()?, &node)?;
    let check = |state| compare(state, [&ours.electrum_url, &theirs.address], &addresses);
    let pay = || -> Result<_> { Ok(rpc.send_to_address(shop, Amount::ONE_BTC)?.txid()?) };
    check("coinbases")?;

    // One coin is mature, so each payment spends from the one before.
    let last = [pay()?, pay()?, pay()?, pay()?][3];
    check("a chain in the mempool")?;
    rpc.bump_fee(last)?;
    check("a replacement")?;
    let block = rpc.generate_to_address(1, miner)?.into_model()?.0[0];
    let pending: Value = rpc.call("getrawtransaction", &[json!(pay()?)])?;
    check("a block")?;
    rpc.invalidate_block(block)?;
    for _ in 0..2 {
        rpc.call::<Value>("generateblock", &[json!(miner), json!([])])?;
    }
    // Its lock time evicted this payment while the chain was shorter. The wallet would broadcast it again within
    // seconds, between our responses and those of ElectrumX.
    rpc.call::<Value>("sendrawtransaction", &[pending])?;
    check("a reorganization")
}
