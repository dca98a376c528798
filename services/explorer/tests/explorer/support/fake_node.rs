//! The node's REST over a chain in memory.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};

use axum::extract::{Path, Query, Request, State};
use axum::http::StatusCode;
use axum::middleware::{self, Next};
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use bytes::Bytes;
use futures_util::stream::{self, StreamExt};
use serde_json::{Value, json};
use synod_primitives::{Block, BlockHash, OutPoint, Transaction, Txid, Work};
use tokio::net::TcpListener;
use tokio::sync::{broadcast, watch};

use super::Chain;

/// What the node holds.
struct Inner {
    chain: Chain,
    chain_id: String,
    parameters: Value,
    /// The most blocks in a response of `/v1/chain/blocks`; `None` for a release without that route.
    range_blocks: Option<usize>,
    mempool: BTreeMap<Txid, (Transaction, i64)>,
    /// What the next submissions are refused with.
    refuse_with: Option<String>,
    events: u64,
    /// What it says of its newest event; `None` for a release that does not tell it.
    newest_event: Option<u64>,
    /// What the node says of its validators; `None` under proof of work.
    stake: Option<FakeStake>,
    /// What it says of known members; `None` where none decide.
    members: Option<Value>,
    /// Fee rates in sat/vB for the first blocks; the last one is the minimum.
    fee_rates: Vec<f64>,
    warnings: Vec<String>,
    coded_warnings: Vec<Value>,
    is_pruned: bool,
    /// The paths of all requests so far.
    requests: Vec<String>,
}

/// The answers of a node whose blocks are sealed.
#[derive(Clone)]
pub(crate) struct FakeStake {
    pub(crate) engine: &'static str,
    pub(crate) final_height: u32,
    pub(crate) validators: Value,
    pub(crate) finality: Value,
    pub(crate) evidence: Value,
}

/// A node that is a double.
#[derive(Clone)]
pub(crate) struct FakeNode {
    inner: Arc<Mutex<Inner>>,
    sender: broadcast::Sender<(u64, Value)>,
    /// Whether the node answers nobody.
    is_away: watch::Sender<bool>,
    /// Requests for a single block hang while a test holds this.
    pub(crate) block_gate: Arc<tokio::sync::Mutex<()>>,
    address: std::net::SocketAddr,
}

impl FakeNode {
    /// Serves a chain on a free port.
    pub(crate) async fn serve(chain: Chain) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let inner = Inner {
            chain,
            chain_id: "ab".repeat(32),
            parameters: json!({ "retarget": null }),
            range_blocks: Some(40),
            mempool: BTreeMap::new(),
            refuse_with: None,
            events: 0,
            newest_event: None,
            stake: None,
            members: None,
            fee_rates: vec![1.0],
            warnings: Vec::new(),
            coded_warnings: Vec::new(),
            is_pruned: false,
            requests: Vec::new(),
        };
        let inner = Arc::new(Mutex::new(inner));
        let node = Self {
            inner,
            sender: broadcast::Sender::new(4096),
            is_away: watch::Sender::new(false),
            block_gate: Arc::default(),
            address,
        };
        let router = node.router();
        tokio::spawn(async move { axum::serve(listener, router).await });
        node
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no panic before")
    }

    fn router(&self) -> Router {
        Router::new()
            .route("/v1/chain", get(chain))
            .route("/v1/chain/headers", get(headers))
            .route("/v1/chain/blocks", get(block_range))
            .route("/v1/chain/parameters", get(parameters))
            .route("/v1/chain/tips", get(tips))
            .route("/v1/blocks/{hash}/raw", get(block_raw))
            .route("/v1/fees", get(fees))
            .route("/v1/mempool", get(mempool))
            .route("/v1/mempool/entries", get(entries))
            .route("/v1/transactions/{txid}/raw", get(transaction_raw))
            .route("/v1/transactions", post(submit))
            .route("/v1/transactions/test", post(test))
            .route("/v1/mining/template", get(super::fake_template::template))
            .route("/v1/validators", get(validators))
            .route("/v1/missed-slots", get(super::fake_slots::missed_slots))
            .route("/v1/finality", get(finality))
            .route("/v1/evidence", get(evidence))
            .route("/v1/members", get(members))
            .route(
                "/v1/members/history",
                get(async || Json(json!({ "items": [] }))),
            )
            .route("/v1/node", get(node_status))
            .route("/v1/chain/committed", get(committed))
            .route("/v1/blocks/{hash}/finality", get(finality_proof))
            .route("/v1/events", get(events))
            .route("/v1/events/newest", get(newest_event))
            .layer(middleware::from_fn_with_state(self.clone(), unless_away))
            .with_state(self.clone())
    }

    /// Ends all streams and answers nobody, until it is back.
    pub(crate) fn set_away(&self, is_away: bool) {
        self.is_away.send_replace(is_away);
    }

    pub(crate) fn chain(&self) -> Chain {
        self.lock().chain.clone()
    }

    /// Counts the requests whose path starts with `prefix`.
    pub(crate) fn requests(&self, prefix: &str) -> usize {
        self.lock()
            .requests
            .iter()
            .filter(|path| path.starts_with(prefix))
            .count()
    }

    pub(crate) fn set_range_blocks(&self, blocks: Option<usize>) {
        self.lock().range_blocks = blocks;
    }

    pub(crate) fn set_pruned(&self, is_pruned: bool) {
        self.lock().is_pruned = is_pruned;
    }

    pub(crate) fn set_parameters(&self, parameters: Value) {
        self.lock().parameters = parameters;
    }

    pub(crate) fn set_chain_id(&self, id: &str) {
        id.clone_into(&mut self.lock().chain_id);
    }

    /// Makes it a node whose blocks are sealed.
    pub(crate) fn set_members(&self, members: Value) {
        self.lock().members = Some(members);
    }

    pub(crate) fn set_stake(&self, stake: FakeStake) {
        self.lock().stake = Some(stake);
    }

    pub(crate) fn clear_warnings(&self) {
        let mut inner = self.lock();
        inner.warnings.clear();
        inner.coded_warnings.clear();
    }

    pub(crate) fn set_warning(&self, code: &str, message: &str) {
        let mut inner = self.lock();
        inner.warnings = vec![message.to_owned()];
        inner.coded_warnings = vec![json!({ "code": code, "message": message })];
    }

    pub(crate) fn set_fee_rates(&self, rates: &[f64]) {
        self.lock().fee_rates = rates.to_vec();
    }

    /// Says from now on that this is its newest event.
    pub(crate) fn tell_newest_event(&self, id: u64) {
        self.lock().newest_event = Some(id);
    }

    /// Refuses what is submitted from now on.
    pub(crate) fn refuse_with(&self, code: Option<&str>) {
        self.lock().refuse_with = code.map(str::to_owned);
    }

    fn emit(&self, mut event: Value) {
        let mut inner = self.lock();
        inner.events += 1;
        event["id"] = inner.events.into();
        let _ = self.sender.send((inner.events, event));
    }

    /// Puts another chain in the place of the active one without an event.
    pub(crate) fn set_chain_silently(&self, chain: Chain) {
        self.lock().chain = chain;
    }

    /// Puts another chain in the place of the active one, and tells of it.
    pub(crate) fn set_chain(&self, chain: Chain) {
        let connected = {
            let mut inner = self.lock();
            inner.chain = chain;
            let blocks = inner.chain.blocks.clone();
            for block in &blocks {
                for tx in block.transactions() {
                    inner.mempool.remove(&tx.txid());
                }
            }
            json!({
                "type": "block_connected",
                "hash": inner.chain.tip().hash().to_string(),
                "height": inner.chain.height(),
                "previous_block_hash": inner.chain.tip().header().previous_block_hash.to_string(),
                "time": inner.chain.tip().header().time,
                "transaction_count": inner.chain.tip().transactions().len(),
            })
        };
        self.emit(connected);
    }

    /// Changes the chain.
    pub(crate) fn extend(&self, change: impl FnOnce(&mut Chain)) {
        let mut chain = self.chain();
        change(&mut chain);
        self.set_chain(chain);
    }

    /// Puts a transaction into the mempool, and tells of it.
    pub(crate) fn add_to_mempool(&self, transaction: &Transaction) {
        self.insert(transaction);
        self.emit(json!({
            "type": "transaction",
            "txid": transaction.txid().to_string(),
            "wtxid": transaction.wtxid().to_string(),
            "fee_sat": 0,
            "vsize": transaction.weight().vsize(),
        }));
    }

    /// Puts a transaction into the mempool without telling of it, in the place of those that spend the same coins.
    pub(crate) fn insert(&self, transaction: &Transaction) {
        let mut inner = self.lock();
        let is_spent = |coin| transaction.inputs().iter().any(|it| it.prevout == coin);
        let is_rival = |other: &Transaction| other.inputs().iter().any(|it| is_spent(it.prevout));
        inner.mempool.retain(|_, (other, _)| !is_rival(other));
        let fee = fee(&inner, transaction);
        inner
            .mempool
            .insert(transaction.txid(), (transaction.clone(), fee));
    }

    /// Takes a transaction out of the mempool, and tells of it.
    pub(crate) fn remove_from_mempool(&self, txid: Txid) {
        self.lock().mempool.remove(&txid);
        self.emit(json!({
            "type": "transaction_removed", "txid": txid.to_string(), "reason": "expired",
        }));
    }
}

async fn unless_away(State(node): State<FakeNode>, request: Request, next: Next) -> Response {
    node.lock().requests.push(request.uri().path().to_owned());
    if *node.is_away.borrow() {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    next.run(request).await
}

fn problem(status: u16, code: &str) -> Response {
    let body = json!({ "type": "about:blank", "title": "t", "status": status, "detail": "the node's figures",
        "code": code, "request_id": "r" });
    let status = StatusCode::from_u16(status).expect("a status");
    (
        status,
        [("content-type", "application/problem+json")],
        body.to_string(),
    )
        .into_response()
}

fn work(blocks: &[Block]) -> Work {
    blocks.iter().fold(Work::ZERO, |sum, block| {
        let target = block.header().bits.to_target().expect("a target");
        sum.saturating_add(target.work())
    })
}

async fn chain(State(node): State<FakeNode>) -> Json<Value> {
    let inner = node.lock();
    let tip = inner.chain.tip();
    let stake = inner.stake.as_ref();
    let finalized = stake.map(|it| {
        let hash = inner.chain.hash(it.final_height).to_string();
        json!({ "height": it.final_height, "hash": hash })
    });
    let terms = stake.map(|_| {
        json!({ "min_bond_sat": 5, "min_delegation_sat": 4, "unbonding_blocks": 256,
            "slash_percent": 50, "reporter_divisor": 64, "fee_cap_sat": 3 })
    });
    let members = inner.members.as_ref().and_then(|it| it["engine"].as_str());
    Json(json!({
        "network": stake.map_or("regtest", |_| "sealed"), "chain_id": inner.chain_id,
        "engine": stake.map_or(members.unwrap_or("pow"), |it| it.engine), "stake": terms,
        "block_production": if stake.is_some() || members.is_some() { "sealing" } else { "mining" },
        "height": inner.chain.height(), "best_block_hash": tip.hash().to_string(),
        "chainwork": work(&inner.chain.blocks).to_string(), "median_time": tip.header().time,
        "time": tip.header().time, "bits": tip.header().bits.to_string(), "difficulty": 1.0,
        "finalized": finalized, "initial_sync": false, "mempool_count": inner.mempool.len(),
        "peer_count": 0, "warnings": inner.warnings, "coded_warnings": inner.coded_warnings,
    }))
}

fn of_stake(node: &FakeNode, part: impl Fn(&FakeStake) -> Value) -> Response {
    match &node.lock().stake {
        Some(stake) => Json(part(stake)).into_response(),
        None => problem(409, "engine-without-stake"),
    }
}

async fn validators(State(node): State<FakeNode>) -> Response {
    of_stake(&node, |it| it.validators.clone())
}

async fn finality(State(node): State<FakeNode>) -> Response {
    of_stake(&node, |it| it.finality.clone())
}

async fn evidence(State(node): State<FakeNode>) -> Response {
    of_stake(&node, |it| it.evidence.clone())
}

async fn members(State(node): State<FakeNode>) -> Response {
    match &node.lock().members {
        Some(members) => Json(members.clone()).into_response(),
        None => problem(409, "engine-without-members"),
    }
}

/// Reports the final block as committed, unless the node has a warning.
async fn committed(State(node): State<FakeNode>) -> Response {
    let inner = node.lock();
    match &inner.stake {
        None => problem(409, "engine-without-members"),
        Some(_) if !inner.warnings.is_empty() => problem(503, "no-quorum"),
        Some(stake) => {
            let hash = inner.chain.hash(stake.final_height).to_string();
            Json(json!({ "height": stake.final_height, "hash": hash })).into_response()
        }
    }
}

async fn finality_proof(State(node): State<FakeNode>, Path(hash): Path<String>) -> Response {
    if let Some(members) = &node.lock().members {
        let proof = json!({
            "hash": hash, "height": 0, "engine": members["engine"], "proof": "c0de",
            "certificate": { "block": { "height": 0, "hash": hash }, "round": 0, "signatures": [] },
        });
        return Json(proof).into_response();
    }
    of_stake(
        &node,
        |it| json!({ "hash": hash, "height": 0, "engine": it.engine, "proof": "c0de" }),
    )
}

async fn tips(State(node): State<FakeNode>) -> Json<Value> {
    let inner = node.lock();
    let (height, hash) = (inner.chain.height(), inner.chain.tip().hash().to_string());
    let stale = "22".repeat(32);
    Json(json!({ "tips": [
        { "height": height, "hash": hash, "branch_length": 0, "status": "active" },
        { "height": 2, "hash": stale, "branch_length": 1, "status": "valid-fork" },
    ] }))
}

async fn headers(
    State(node): State<FakeNode>,
    Query(query): Query<HashMap<String, u32>>,
) -> Json<Value> {
    let inner = node.lock();
    let from = query.get("from").copied().unwrap_or(0);
    let limit = query.get("limit").copied().unwrap_or(100).min(500);
    let blocks = inner
        .chain
        .blocks
        .iter()
        .enumerate()
        .skip(from as usize)
        .take(limit as usize);
    let items: Vec<Value> = blocks
        .map(|(height, block)| {
            let header = block.header();
            json!({
                "hash": block.hash().to_string(), "height": height, "version": header.version,
                "previous_block_hash": header.previous_block_hash.to_string(),
                "merkle_root": block.hash().to_string(), "time": header.time,
                "bits": header.bits.to_string(), "nonce": header.nonce, "difficulty": 1.0,
                "chainwork": "00".repeat(32), "median_time": header.time, "status": "active",
                "confirmations": 1, "final": false, "next_block_hash": null, "header": "",
            })
        })
        .collect();
    Json(json!({ "items": items, "next_from": null }))
}

async fn block_range(
    State(node): State<FakeNode>,
    Query(query): Query<HashMap<String, usize>>,
) -> Response {
    let inner = node.lock();
    let Some(most) = inner.range_blocks else {
        return problem(404, "not-found");
    };
    let blocks = inner.chain.blocks.iter().skip(query["from"]);
    let mut body = Vec::new();
    for block in blocks.take(query["limit"].min(most)) {
        body.extend(u32::try_from(block.size()).expect("a size").to_le_bytes());
        body.extend(block.raw());
    }
    body.into_response()
}

async fn block_raw(State(node): State<FakeNode>, Path(hash): Path<String>) -> Response {
    drop(node.block_gate.lock().await);
    if node.lock().is_pruned {
        return problem(410, "block-pruned");
    }
    let Ok(hash) = hash.parse::<BlockHash>() else {
        return problem(400, "bad-request");
    };
    let inner = node.lock();
    let found = inner
        .chain
        .blocks
        .iter()
        .rev()
        .find(|block| block.hash() == hash);
    found.map_or_else(
        || problem(404, "not-found"),
        |block| block.raw().clone().into_response(),
    )
}

async fn mempool(State(node): State<FakeNode>) -> Json<Value> {
    let inner = node.lock();
    let vsize: u64 = inner
        .mempool
        .values()
        .map(|(tx, _)| tx.weight().vsize())
        .sum();
    let fees: i64 = inner.mempool.values().map(|(_, fee)| fee).sum();
    Json(json!({
        "transactions": inner.mempool.len(), "vsize": vsize, "total_fee_sat": fees,
        "memory_bytes": 0, "memory_limit_bytes": 0, "minimum_fee_sat_kvb": 1000,
        "incremental_fee_sat_kvb": 1000, "sequence": 0,
    }))
}

async fn fees(State(node): State<FakeNode>) -> Json<Value> {
    let rates = node.lock().fee_rates.clone();
    let minimum = rates[rates.len() - 1];
    let targets = (1..=25).chain([144, 504, 1008]);
    let rates = rates.into_iter().chain(std::iter::repeat(minimum));
    let estimates: BTreeMap<u32, f64> = targets.zip(rates).collect();
    Json(json!({ "minimum_sat_vb": minimum, "estimates": estimates }))
}

async fn entries(State(node): State<FakeNode>) -> Json<Value> {
    let inner = node.lock();
    let depth = |tx: &Transaction| {
        let mut depth = 1;
        let mut current = tx.clone();
        while let Some((parent, _)) = current
            .inputs()
            .iter()
            .find_map(|input| inner.mempool.get(&input.prevout.txid))
        {
            depth += 1;
            current = parent.clone();
        }
        depth
    };
    let items: Vec<Value> = inner
        .mempool
        .values()
        .map(|(tx, fee)| {
            json!({
                "txid": tx.txid().to_string(), "wtxid": tx.wtxid().to_string(), "fee_sat": fee,
                "vsize": tx.weight().vsize(), "weight": tx.weight().0, "time": 0, "height": 0,
                "ancestor_count": depth(tx), "ancestor_vsize": 0, "ancestor_fee_sat": 0,
                "descendant_count": 1, "descendant_vsize": 0, "descendant_fee_sat": 0,
                "depends": [], "spent_by": [], "is_replaceable": true,
            })
        })
        .collect();
    Json(json!({ "items": items, "next_cursor": null }))
}

async fn node_status() -> Json<Value> {
    Json(json!({
        "headers_ahead": 0, "transaction_index_behind": 0, "database_bytes": 0,
        "min_relay_fee_sat_kvb": 1000, "has_full_rbf": true,
        "activations": { "bip34": 1, "bip65": 1, "bip66": 1, "csv": 1, "segwit": 0 },
    }))
}

async fn parameters(State(node): State<FakeNode>) -> Response {
    Json(node.lock().parameters.clone()).into_response()
}

async fn transaction_raw(State(node): State<FakeNode>, Path(txid): Path<String>) -> Response {
    let Ok(txid) = txid.parse::<Txid>() else {
        return problem(400, "bad-request");
    };
    let inner = node.lock();
    let found = inner
        .mempool
        .get(&txid)
        .map(|(tx, _)| tx)
        .or_else(|| inner.chain.find(txid));
    found.map_or_else(
        || problem(404, "not-found"),
        |tx| tx.raw().clone().into_response(),
    )
}

/// What a transaction leaves to the miner.
fn fee(inner: &Inner, transaction: &Transaction) -> i64 {
    let find = |outpoint: &OutPoint| {
        let confirmed = inner.chain.find(outpoint.txid);
        let parent = confirmed.or(inner.mempool.get(&outpoint.txid).map(|(tx, _)| tx));
        parent.map_or(0, |tx| tx.outputs()[outpoint.vout as usize].value.sat())
    };
    let inputs = transaction.inputs().iter();
    let outputs = transaction.outputs().iter();
    let spent: i64 = inputs.map(|input| find(&input.prevout)).sum();
    spent - outputs.map(|output| output.value.sat()).sum::<i64>()
}

async fn test(State(node): State<FakeNode>, body: Bytes) -> Response {
    let Ok(transaction) = Transaction::decode(&body) else {
        return problem(400, "bad-request");
    };
    let inner = node.lock();
    let is_allowed = inner.refuse_with.is_none();
    Json(json!({
        "txid": transaction.txid().to_string(), "wtxid": transaction.wtxid().to_string(),
        "allowed": is_allowed, "vsize": transaction.weight().vsize(),
        "fee_sat": is_allowed.then(|| fee(&inner, &transaction)),
        "code": inner.refuse_with, "detail": inner.refuse_with, "script_error": null,
    }))
    .into_response()
}

async fn submit(State(node): State<FakeNode>, body: Bytes) -> Response {
    if let Some(code) = &node.lock().refuse_with {
        return problem(422, code);
    }
    let Ok(transaction) = Transaction::decode(&body) else {
        return problem(400, "bad-request");
    };
    // The event comes later than the answer, as it may with a real node.
    node.insert(&transaction);
    let (txid, wtxid) = (
        transaction.txid().to_string(),
        transaction.wtxid().to_string(),
    );
    Json(json!({ "txid": txid, "wtxid": wtxid })).into_response()
}

async fn newest_event(State(node): State<FakeNode>) -> Response {
    match node.lock().newest_event {
        Some(id) => Json(json!({ "id": id })).into_response(),
        None => problem(404, "not-found"),
    }
}

async fn events(State(node): State<FakeNode>) -> Response {
    let receiver = node.sender.subscribe();
    let events = stream::unfold(receiver, |mut receiver| async move {
        let (id, event) = receiver.recv().await.ok()?;
        let kind = event["type"].as_str().unwrap_or_default().to_owned();
        let message = Event::default()
            .id(id.to_string())
            .event(kind)
            .json_data(event)
            .ok()?;
        Some((Ok::<_, std::convert::Infallible>(message), receiver))
    });
    let mut away = node.is_away.subscribe();
    let gone = async move {
        let _ = away.wait_for(|is_away| *is_away).await;
    };
    Sse::new(events.take_until(Box::pin(gone)).boxed()).into_response()
}
