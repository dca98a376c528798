//! A mock explorer: serves the Esplora routes that the wallet uses, over a synthetic chain.
//!
//! It handles conflicts and replacements, but no scripts or proof of work, so it tests the wallet's
//! behavior and not consensus. It writes HTTP to the socket itself, because tests need responses
//! that hang, break off or never end.

mod bulk;
mod proofs;
mod sync;
mod taproot;

use std::{
    collections::BTreeMap,
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex, mpsc::Sender},
};

use serde_json::{Value, json};
use synod_wallet_core::bitcoin::{
    Address, Amount, BlockHash, OutPoint, ScriptBuf, Sequence, Transaction, TxIn, TxOut, Txid,
    absolute,
    block::Header,
    consensus::encode::deserialize_hex,
    constants::genesis_block,
    hashes::{Hash, sha256},
    hex::DisplayHex,
    transaction::Version,
};

/// The made-up chain.
#[derive(Default)]
pub(crate) struct Chain {
    blocks: Vec<BlockHash>,
    transactions: BTreeMap<Txid, (Transaction, Option<u32>)>,
    /// Every transaction that was posted, in order.
    pub(crate) posted: Vec<Txid>,
    /// The path and query of every request, in order.
    pub(crate) requests: Vec<String>,
    salt: u32,
    /// The header and the txids of each mined block.
    contents: BTreeMap<BlockHash, (Header, Vec<Txid>)>,
    /// The chain id, if it reports one.
    pub(crate) chain_id: Option<[u8; 32]>,
    /// Returns Merkle proofs with a wrong sibling.
    pub(crate) forges_proofs: bool,
    /// Confirmations that a coinbase output needs, where it says it.
    pub(crate) coinbase_maturity: Option<u32>,
    /// Whether it is a network of proof of stake.
    pub(crate) has_stake: bool,
    /// Whether it lacks the route that names its engine.
    pub(crate) hides_engine: bool,
    /// Whether its stake is delegated, so that delegations are votes.
    pub(crate) has_votes: bool,
    /// The entries of `GET /v1/validators`.
    pub(crate) validators: Vec<Value>,
    /// The height of the last final block, where there are any.
    pub(crate) final_height: Option<u32>,
    /// Answers every request with this status instead.
    pub(crate) broken: Option<u16>,
    /// Answers every request without an end.
    pub(crate) floods: bool,
    /// Refuses every transaction, as a network does that does not know the coins.
    pub(crate) refuses: bool,
    /// Rejects every transaction with this reason.
    pub(crate) rejects: Option<&'static str>,
    /// Rejects transactions with a lower fee.
    pub(crate) min_fee_sat: u64,
    /// The most unconfirmed transactions that it holds, as for one chain of them.
    pub(crate) chain_limit: Option<usize>,
    /// Rejects a transaction that it has already, as a node does once that is confirmed.
    pub(crate) rejects_known: bool,
    /// Answers posted transactions with 503, as an explorer does whose node is down.
    pub(crate) has_no_node: bool,
    /// Refuses a transaction that is locked to a later block, before it looks at its inputs, as a node does.
    pub(crate) checks_lock_time: bool,
    /// Drops the connection after a post was taken in, before it is answered.
    pub(crate) silent_posts: bool,
    /// Closes the connection of the next broadcast without a response.
    pub(crate) drops_next_broadcast: bool,
    /// Tells when a transaction is posted, and never answers; says whether it takes the transaction in.
    pub(crate) hangs: Option<(Sender<()>, bool)>,
    /// Redirects every request to the API at this URL, with status 301.
    pub(crate) moved_to: Option<String>,
    /// Knows the Esplora API only, not what this project's explorer adds to it.
    pub(crate) is_plain: bool,
    /// Has its API below `/api` only, and pages for people above.
    pub(crate) is_below: bool,
    /// The most transactions that one answer to a sync has, blocks unbroken; 0 is all.
    pub(crate) page: usize,
}

impl Chain {
    fn spender(&self, coin: OutPoint) -> Option<Txid> {
        let spends = |tx: &Transaction| tx.input.iter().any(|input| input.previous_output == coin);
        self.transactions
            .iter()
            .find(|(_, (tx, _))| spends(tx))
            .map(|(txid, _)| *txid)
    }

    fn output(&self, coin: OutPoint) -> Option<&TxOut> {
        self.transactions
            .get(&coin.txid)?
            .0
            .output
            .get(coin.vout as usize)
    }

    fn fee(&self, tx: &Transaction) -> Option<u64> {
        let mut input = 0;
        for txin in &tx.input {
            input += self.output(txin.previous_output)?.value.to_sat();
        }
        input.checked_sub(tx.output.iter().map(|output| output.value.to_sat()).sum())
    }

    pub(crate) fn accept(&mut self, tx: Transaction) -> Result<Txid, String> {
        let txid = tx.compute_txid();
        if self.transactions.contains_key(&txid) {
            let accepted = (!self.rejects_known).then_some(txid);
            return accepted.ok_or_else(|| "txn-already-known".to_owned());
        }
        if let Some(reason) = self.rejects {
            return Err(reason.to_owned());
        }
        if self.checks_lock_time && tx.lock_time.to_consensus_u32() > self.tip() {
            return Err("non-final".to_owned());
        }
        let fee = self.fee(&tx).filter(|_| !self.refuses);
        let fee = fee.ok_or("bad-txns-inputs-missingorspent")?;
        if fee < self.min_fee_sat {
            return Err("mempool min fee not met".to_owned());
        }
        let unconfirmed = self.transactions.values().filter(|(_, at)| at.is_none());
        if self
            .chain_limit
            .is_some_and(|limit| unconfirmed.count() >= limit)
        {
            return Err("too-long-mempool-chain".to_owned());
        }
        let mut replaced = Vec::new();
        for other in tx
            .input
            .iter()
            .filter_map(|input| self.spender(input.previous_output))
        {
            let (known, height) = &self.transactions[&other];
            if height.is_some() {
                return Err("bad-txns-inputs-missingorspent".to_owned());
            }
            if self.fee(known).is_none_or(|old| fee <= old) {
                return Err("txn-mempool-conflict".to_owned());
            }
            replaced.push(other);
        }
        // What builds on a replaced transaction goes with it.
        while let Some(other) = replaced.pop() {
            let Some((gone, _)) = self.transactions.remove(&other) else {
                continue;
            };
            let outputs = (0..).zip(&gone.output);
            let coins = outputs.map(|(vout, _)| OutPoint::new(other, vout));
            replaced.extend(coins.filter_map(|coin| self.spender(coin)));
        }
        self.transactions.insert(txid, (tx, None));
        self.posted.push(txid);
        Ok(txid)
    }

    fn mine(&mut self) -> u32 {
        let height = self.blocks.len() as u32;
        self.salt += 1;
        let hash = self.build_block();
        self.blocks.push(hash);
        for (_, at) in self
            .transactions
            .values_mut()
            .filter(|(_, at)| at.is_none())
        {
            *at = Some(height);
        }
        height
    }

    pub(crate) fn tip(&self) -> u32 {
        self.blocks.len() as u32 - 1
    }

    fn status(&self, height: Option<u32>) -> Value {
        match height {
            None => json!({"confirmed": false}),
            Some(height) => json!({
                "confirmed": true, "block_height": height,
                "block_hash": self.blocks[height as usize], "block_time": 1_700_000_000 + u64::from(height),
            }),
        }
    }

    fn transaction_json(&self, tx: &Transaction, height: Option<u32>) -> Value {
        let output = |output: &TxOut| json!({"value": output.value.to_sat(), "scriptpubkey": output.script_pubkey});
        let inputs: Vec<Value> = tx
            .input
            .iter()
            .map(|input| {
                json!({
                    "txid": input.previous_output.txid, "vout": input.previous_output.vout,
                    "prevout": self.output(input.previous_output).map(output),
                    "scriptsig": input.script_sig, "sequence": input.sequence.0,
                    "witness": input.witness.iter().map(DisplayHex::to_lower_hex_string).collect::<Vec<_>>(),
                    "is_coinbase": input.previous_output.is_null(),
                })
            })
            .collect();
        json!({
            "txid": tx.compute_txid(), "version": tx.version.0, "locktime": tx.lock_time.to_consensus_u32(),
            "vin": inputs, "vout": tx.output.iter().map(output).collect::<Vec<_>>(),
            "size": tx.total_size(), "weight": tx.weight().to_wu(), "fee": self.fee(tx).unwrap_or(0),
            "status": self.status(height),
        })
    }

    /// Mempool first, then the chain from its tip; pages of 25 confirmed ones as Esplora's.
    fn script_transactions(&self, hash: &str, after: Option<&str>) -> Value {
        let is = |script: &ScriptBuf| sha256::Hash::hash(script.as_bytes()).to_string() == hash;
        let touches = |tx: &Transaction| {
            tx.output.iter().any(|output| is(&output.script_pubkey))
                || tx.input.iter().any(|input| {
                    self.output(input.previous_output)
                        .is_some_and(|o| is(&o.script_pubkey))
                })
        };
        let mut found: Vec<_> = self
            .transactions
            .values()
            .filter(|(tx, _)| touches(tx))
            .collect();
        found.sort_by_key(|(tx, height)| {
            (
                std::cmp::Reverse(height.unwrap_or(u32::MAX)),
                tx.compute_txid(),
            )
        });
        if let Some(after) = after {
            let at = found
                .iter()
                .position(|(tx, _)| tx.compute_txid().to_string() == after);
            found = at.map_or(Vec::new(), |at| found.split_off(at + 1));
        }
        let unconfirmed = found.partition_point(|(_, height)| height.is_none());
        found
            .iter()
            .take(unconfirmed + 25)
            .map(|(tx, height)| self.transaction_json(tx, *height))
            .collect()
    }

    /// The outputs of a script that nothing spends.
    fn unspent(&self, hash: &str) -> Value {
        let outputs = self.transactions.iter().flat_map(|(txid, (tx, height))| {
            let outputs = (0u32..).zip(&tx.output);
            outputs.map(move |(vout, output)| (OutPoint::new(*txid, vout), output, *height))
        });
        let is = |script: &ScriptBuf| sha256::Hash::hash(script.as_bytes()).to_string() == hash;
        let unspent = outputs
            .filter(|(coin, output, _)| is(&output.script_pubkey) && self.spender(*coin).is_none());
        unspent
            .map(|(coin, output, height)| {
                json!({"txid": coin.txid, "vout": coin.vout, "value": output.value.to_sat(),
                    "status": self.status(height)})
            })
            .collect()
    }

    fn respond(&mut self, method: &str, path: &str, body: &str) -> (u16, String) {
        let unknown = || (404, "Transaction not found".to_owned());
        self.requests.push(path.to_owned());
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
        let get = method == "GET";
        match parts.as_slice() {
            _ if self.broken.is_some() => (self.broken.unwrap_or(500), "broken".to_owned()),
            ["state"] if get && !self.is_plain => (200, json!({"state": self.state()}).to_string()),
            ["scripthashes", "sync"] if !get && !self.is_plain => (200, self.sync(body)),
            ["tx"] if !get && self.has_no_node => (503, "the node is down".to_owned()),
            ["tx"] if !get => match deserialize_hex(body)
                .map_err(|e| e.to_string())
                .and_then(|tx| self.accept(tx))
            {
                Ok(txid) => (200, txid.to_string()),
                Err(reason) => (400, format!("sendrawtransaction RPC error -26: {reason}")),
            },
            ["blocks", "tip", "height"] if get => (200, self.tip().to_string()),
            ["blocks"] if get => {
                let from = self.blocks.len().saturating_sub(10);
                let block = |height: usize| {
                    let previous = height.checked_sub(1).map(|previous| self.blocks[previous]);
                    json!({"id": self.blocks[height], "height": height, "timestamp": 1_700_000_000 + height,
                        "previousblockhash": previous, "merkle_root": "00".repeat(32), "version": 4, "tx_count": 1,
                        "size": 250, "weight": 1000, "mediantime": 1_700_000_000 + height, "nonce": 0,
                        "bits": 0x207f_ffff, "difficulty": 4.6e-10})
                };
                (
                    200,
                    (from..self.blocks.len())
                        .rev()
                        .map(block)
                        .collect::<Value>()
                        .to_string(),
                )
            }
            ["block-height", height] if get => {
                let found = height
                    .parse::<usize>()
                    .ok()
                    .and_then(|height| self.blocks.get(height));
                found.map_or((404, "Block not found".to_owned()), |hash| {
                    (200, hash.to_string())
                })
            }
            ["block", hash, "header"] if get => {
                self.header(hash).map_or_else(unknown, |it| (200, it))
            }
            ["tx", txid, "merkle-proof"] if get => {
                self.merkle_proof(txid).map_or_else(unknown, |it| (200, it))
            }
            ["v1", "backend-info"] if get => {
                let id = self.chain_id.map(|it| it.to_lower_hex_string());
                (200, json!({"chain_id": id}).to_string())
            }
            ["v1", "validators"] => (200, json!({"validators": self.validators}).to_string()),
            ["stake"] if get && self.hides_engine => unknown(),
            ["stake"] if get => {
                let terms = self.has_stake.then(|| {
                    json!({"min_bond_sat": 1_000_000, "min_delegation_sat": 1_000_000,
                        "unbonding_blocks": 5, "slash_percent": 50, "reporter_divisor": 64,
                        "fee_cap_sat": 10_000})
                });
                let engine = if self.has_stake { "pos" } else { "pow" };
                let engine = if self.has_votes { "dpos" } else { engine };
                let body =
                    json!({"engine": engine, "final_height": self.final_height, "terms": terms});
                (200, body.to_string())
            }
            ["taproot-coins"] if get && !self.is_plain => {
                (200, self.taproot_coins(query).to_string())
            }
            ["block", hash, "status"] if get => (200, self.block_status(hash).to_string()),
            ["tx", txid, "outspends"] if get => (200, self.outspends(txid).to_string()),
            ["fee-estimates"] if get => (200, r#"{"1":3.0,"6":2.0,"144":1.0}"#.to_owned()),
            ["scripthash", hash, "txs"] if get => {
                (200, self.script_transactions(hash, None).to_string())
            }
            ["scripthash", hash, "txs", "chain", after] if get => {
                (200, self.script_transactions(hash, Some(after)).to_string())
            }
            ["scripthash", hash, "utxo"] if get => (200, self.unspent(hash).to_string()),
            ["tx", txid, "outspend", vout] if get => {
                let coin = format!("{txid}:{vout}").parse().ok();
                let spender = coin.and_then(|coin| self.spender(coin));
                (
                    200,
                    json!({"spent": spender.is_some(), "txid": spender}).to_string(),
                )
            }
            ["tx", txid] | ["tx", txid, "status"] if get => {
                let found = txid
                    .parse()
                    .ok()
                    .and_then(|txid: Txid| self.transactions.get(&txid));
                match (found, parts.len()) {
                    (Some((tx, height)), 2) => {
                        (200, self.transaction_json(tx, *height).to_string())
                    }
                    (Some((_, height)), _) => (200, self.status(*height).to_string()),
                    (None, 2) => unknown(),
                    (None, _) => (200, self.status(None).to_string()),
                }
            }
            _ => (404, format!("endpoint does not exist \"{path}\"")),
        }
    }
}

/// A running mock explorer.
pub(crate) struct MockExplorer {
    chain: Arc<Mutex<Chain>>,
    url: String,
}

impl MockExplorer {
    /// Starts on a free port with the genesis block only.
    pub(crate) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let url = format!("http://{}/api", listener.local_addr().expect("bound"));
        let genesis = genesis_block(synod_wallet_core::NETWORK).block_hash();
        let chain = Arc::new(Mutex::new(Chain {
            blocks: vec![genesis],
            ..Chain::default()
        }));
        let served = Arc::clone(&chain);
        // The thread ends with the test's process.
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let chain = Arc::clone(&served);
                std::thread::spawn(move || serve(stream, &chain));
            }
        });
        Self { chain, url }
    }

    /// Starts one that knows the Esplora API only.
    pub(crate) fn start_plain() -> Self {
        let mock = Self::start();
        mock.chain().is_plain = true;
        mock
    }

    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    pub(crate) fn chain(&self) -> std::sync::MutexGuard<'_, Chain> {
        self.chain
            .lock()
            .expect("no test panics while it holds the chain")
    }

    /// Mines a block with everything that waits; returns its height.
    pub(crate) fn mine(&self) -> u32 {
        self.chain().mine()
    }

    /// Pays from nowhere, unconfirmed.
    pub(crate) fn pay(&self, address: &Address, amounts: &[u64]) -> Txid {
        let mut chain = self.chain();
        chain.salt += 1;
        let source = TxOut {
            value: Amount::from_sat(amounts.iter().sum::<u64>() + 1000),
            script_pubkey: ScriptBuf::new(),
        };
        let coinbase = transaction(
            OutPoint::new(Txid::hash(&chain.salt.to_le_bytes()), 0),
            vec![source],
        );
        let coin = OutPoint::new(coinbase.compute_txid(), 0);
        chain.transactions.insert(coin.txid, (coinbase, Some(0)));
        let output = |sat: &u64| TxOut {
            value: Amount::from_sat(*sat),
            script_pubkey: address.script_pubkey(),
        };
        let payment = transaction(coin, amounts.iter().map(output).collect());
        let txid = payment.compute_txid();
        chain.transactions.insert(txid, (payment, None));
        txid
    }

    /// Spends the first output of an unconfirmed payment to another address.
    pub(crate) fn pay_on(&self, parent: Txid, address: &Address, sat: u64) -> Txid {
        let output = TxOut {
            value: Amount::from_sat(sat),
            script_pubkey: address.script_pubkey(),
        };
        let payment = transaction(OutPoint::new(parent, 0), vec![output]);
        self.chain().accept(payment).expect("unspent")
    }

    /// Pays from nowhere and mines it.
    pub(crate) fn fund(&self, address: &Address, amounts: &[u64]) -> Txid {
        let txid = self.pay(address, amounts);
        self.mine();
        txid
    }

    /// The sender of an unconfirmed payment from nowhere pays somebody else instead, with a higher fee.
    pub(crate) fn take_back(&self, txid: Txid) {
        let mut chain = self.chain();
        let mut other = chain.transactions[&txid].0.clone();
        for output in &mut other.output {
            output.value -= Amount::from_sat(100);
            output.script_pubkey = ScriptBuf::new();
        }
        chain.accept(other).expect("a higher fee");
    }

    pub(crate) fn transaction(&self, txid: Txid) -> Transaction {
        self.chain().transactions[&txid].0.clone()
    }

    /// Returns the fees in satoshis and the sizes in virtual bytes of some transactions, added up.
    pub(crate) fn package(&self, txids: &[Txid]) -> (u64, u64) {
        let chain = self.chain();
        txids.iter().fold((0, 0), |(fee, size), txid| {
            let transaction = &chain.transactions[txid].0;
            let own = chain.fee(transaction).expect("inputs are known");
            (fee + own, size + transaction.vsize() as u64)
        })
    }

    /// Takes the last `depth` blocks back; their transactions are unconfirmed again.
    pub(crate) fn shorten(&self, depth: usize) {
        let mut chain = self.chain();
        let keep = chain.blocks.len() - depth;
        chain.blocks.truncate(keep);
        for (_, at) in chain.transactions.values_mut() {
            *at = at.filter(|height| (*height as usize) < keep);
        }
    }

    /// Loses every unconfirmed transaction, as a node does that is killed.
    pub(crate) fn lose_mempool(&self) {
        let mut chain = self.chain();
        chain.transactions.retain(|_, (_, at)| at.is_some());
    }

    /// Mines a block with only this transaction, and empties the mempool; returns the height.
    pub(crate) fn mine_instead_of_mempool(&self, transaction: Transaction) -> u32 {
        let mut chain = self.chain();
        chain.transactions.retain(|_, (_, at)| at.is_some());
        chain.accept(transaction).expect("unspent inputs");
        chain.mine()
    }

    /// Begins anew from the first block.
    pub(crate) fn start_anew(&self) {
        let mut chain = self.chain();
        chain.blocks.truncate(1);
        chain.transactions.clear();
    }

    /// Replaces the last `depth` blocks by one more of another branch; their transactions are unconfirmed again.
    pub(crate) fn reorganize(&self, depth: usize) {
        let mut chain = self.chain();
        let keep = chain.blocks.len() - depth;
        chain.blocks.truncate(keep);
        for (_, at) in chain.transactions.values_mut() {
            *at = at.filter(|height| (*height as usize) < keep);
        }
        for _ in 0..=depth {
            chain.salt += 1;
            let hash = BlockHash::hash(&[b"branch".as_slice(), &chain.salt.to_le_bytes()].concat());
            chain.blocks.push(hash);
        }
    }
}

fn transaction(coin: OutPoint, output: Vec<TxOut>) -> Transaction {
    let input = TxIn {
        previous_output: coin,
        sequence: Sequence::MAX,
        ..TxIn::default()
    };
    Transaction {
        version: Version::TWO,
        lock_time: absolute::LockTime::ZERO,
        input: vec![input],
        output,
    }
}

/// Serves one request on a connection and closes it.
fn serve(mut stream: TcpStream, chain: &Mutex<Chain>) {
    let mut reader = BufReader::new(stream.try_clone().expect("cloned"));
    let mut line = String::new();
    if reader.read_line(&mut line).is_err() {
        return;
    }
    let mut words = line.split_whitespace();
    let (Some(method), Some(path)) = (words.next(), words.next()) else {
        return;
    };
    let (mut length, mut header) = (0, String::new());
    while reader.read_line(&mut header).is_ok_and(|read| read > 2) {
        if let Some(value) = header.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse().unwrap_or(0);
        }
        header.clear();
    }
    let mut body = vec![0; length];
    if reader.read_exact(&mut body).is_err() {
        return;
    }
    let path = match path.strip_prefix("/api") {
        Some(path) => path,
        None if chain.lock().is_ok_and(|chain| chain.is_below) => "/no-such-page",
        None => path,
    };
    if let Some(url) = chain.lock().ok().and_then(|chain| chain.moved_to.clone()) {
        let head = format!("HTTP/1.1 301 X\r\nLocation: {url}{path}\r\nContent-Length: 0\r\n\r\n");
        let _ = stream.write_all(head.as_bytes());
        return;
    }
    let hangs = {
        let mut chain = chain
            .lock()
            .expect("no test panics while it holds the chain");
        let hangs = chain
            .hangs
            .clone()
            .filter(|_| path.split('?').next() == Some("/tx"));
        if let Some((_, true)) = hangs {
            chain.respond(method, path, &String::from_utf8_lossy(&body));
        }
        hangs
    };
    if let Some((posted, _)) = hangs {
        // The test may be over; the sender's end closes the connection.
        let _ = posted.send(());
        let _ = reader.read(&mut [0]);
        return;
    }
    let floods = chain.lock().is_ok_and(|chain| chain.floods);
    if floods {
        let head = b"HTTP/1.1 200 X\r\nConnection: close\r\n\r\n";
        let mut sent = stream.write_all(head);
        while sent.is_ok() {
            sent = stream.write_all(&[b' '; 65_536]);
        }
        return;
    }
    let (status, text) = {
        let mut chain = chain
            .lock()
            .expect("no test panics while it holds the chain");
        if path.split('?').next() == Some("/tx") && std::mem::take(&mut chain.drops_next_broadcast)
        {
            return;
        }
        let answer = chain.respond(method, path, &String::from_utf8_lossy(&body));
        if method == "POST" && chain.silent_posts {
            return;
        }
        answer
    };
    let head = format!(
        "HTTP/1.1 {status} X\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        text.len()
    );
    // The client may have gone away; that is its right.
    let _ = stream
        .write_all(head.as_bytes())
        .and_then(|()| stream.write_all(text.as_bytes()));
}
