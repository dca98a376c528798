//! A fake node that serves templates and verifies every solution, and a miner in this process.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::extract::{Query, State};
use axum::routing::{get, post};
use axum::{Json, Router};
use synod_api::miner::MinerStatus;
use synod_api::node::{
    BlockProduction, ChainParameters, ChainStatus, SubmitBlock, SubmitStatus, SubmitWork, Template,
    TemplateQuery,
};
use synod_api::{AmountSat, BitsHex, HashHex, HexBytes, MinerClient, NumberHex};
use synod_harness::until_some;
use synod_miner::MinerConfig;
use synod_miner::kernel::Target;
use synod_primitives::hash::sha256d;
use synod_service::{ApiError, Token};
use synod_service_testing::{Service, listen, serve_on};
use tokio::net::TcpListener;
use tokio::sync::watch;

/// Longer than anything here takes; a test that reaches it fails.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// A target that every second hash meets, as on regtest.
pub(crate) const EASY: [u8; 32] = [0x7f; 32];
/// A target that no hash meets.
pub(crate) const IMPOSSIBLE: [u8; 32] = [0; 32];

/// How the fake node responds to a submission.
#[derive(Debug, Clone)]
pub(crate) enum Reply {
    Accept,
    Stale,
    UnknownTemplate,
    Reject,
    Overloaded,
}

pub(crate) struct Chain {
    pub network: &'static str,
    pub engine: &'static str,
    pub chain_id: HashHex,
    pub height: u32,
    pub tip: HashHex,
    pub target: [u8; 32],
    pub transactions: u32,
    pub replies: Vec<Reply>,
    /// The payout of each accepted block, in order.
    pub payouts: Vec<String>,
    /// The number of transactions in each accepted block, in order.
    pub mined: Vec<u32>,
    /// Submissions that broke a rule of the template; must stay empty.
    pub wrong: Vec<String>,
    pub submissions: u32,
    /// Long polls for an empty template that a transaction would not have ended.
    pub deaf_polls: u32,
    templates: HashMap<String, (Template, String)>,
    issued: u64,
}

#[derive(Clone)]
pub(crate) struct FakeNode {
    chain: Arc<Mutex<Chain>>,
    /// The counts of tip changes and of mempool changes, which form the long poll id.
    changes: watch::Sender<(u64, u64)>,
}

impl FakeNode {
    pub(crate) fn new(network: &'static str) -> Self {
        let chain = Chain {
            network,
            engine: "pow",
            chain_id: HashHex::from_bytes([0; 32]),
            height: 0,
            tip: HashHex::from_bytes([1; 32]),
            target: EASY,
            transactions: 0,
            replies: Vec::new(),
            payouts: Vec::new(),
            mined: Vec::new(),
            wrong: Vec::new(),
            submissions: 0,
            deaf_polls: 0,
            templates: HashMap::new(),
            issued: 0,
        };
        Self {
            chain: Arc::new(Mutex::new(chain)),
            changes: watch::Sender::new((0, 0)),
        }
    }

    pub(crate) fn chain(&self) -> MutexGuard<'_, Chain> {
        self.chain
            .lock()
            .expect("no test panics while it holds this")
    }

    /// Moves the tip to another miner's block.
    pub(crate) fn move_tip(&self, target: [u8; 32]) -> HashHex {
        let tip = {
            let mut chain = self.chain();
            chain.height += 1;
            chain.tip = HashHex::from_bytes(sha256d(&chain.tip.to_bytes()));
            chain.target = target;
            chain.tip
        };
        self.changes.send_modify(|it| it.0 += 1);
        tip
    }

    pub(crate) fn add_transaction(&self) {
        self.chain().transactions += 1;
        self.changes.send_modify(|it| it.1 += 1);
    }

    pub(crate) async fn wait_for(&self, what: impl Fn(&Chain) -> bool) {
        let mut changes = self.changes.subscribe();
        let found = async {
            while !what(&self.chain()) {
                changes.changed().await.expect("the sender lives");
            }
        };
        tokio::time::timeout(TIMEOUT, found).await.expect("in time");
        assert_eq!(self.chain().wrong, [""; 0]);
    }

    pub(crate) async fn start(&self) -> SocketAddr {
        self.start_on(listen().await).address
    }

    pub(crate) fn start_on(&self, listener: TcpListener) -> Service<std::io::Error> {
        let router = Router::new()
            .route("/v1/chain", get(chain))
            .route(
                "/v1/chain/parameters",
                get(async || Json(ChainParameters::default())),
            )
            .route("/v1/mining/template", get(template))
            .route("/v1/mining/submit", post(submit))
            .with_state(self.clone());
        serve_on(listener, router)
    }
}

async fn chain(State(node): State<FakeNode>) -> Json<ChainStatus> {
    let chain = node.chain();
    Json(ChainStatus {
        network: chain.network.to_owned(),
        chain_id: chain.chain_id,
        engine: chain.engine.to_owned(),
        block_production: match chain.engine {
            "pow" => BlockProduction::Mining,
            _ => BlockProduction::Sealing,
        },
        height: chain.height,
        best_block_hash: chain.tip,
        ..synod_service_testing::chain_status()
    })
}

async fn template(
    State(node): State<FakeNode>,
    Query(query): Query<TemplateQuery>,
) -> Result<Json<Template>, ApiError> {
    if !query.payout.starts_with("bcrt1") {
        return Err(ApiError::bad_request("There is no such address."));
    }
    let mut changes = node.changes.subscribe();
    if let Some(known) = &query.longpoll {
        let is_mempool = query.longpoll_mempool == Some(true);
        {
            let mut chain = node.chain();
            let is_empty = |(it, _): &(Template, String)| {
                it.longpoll_id == *known && it.transaction_count == 0
            };
            let is_deaf = !is_mempool && chain.templates.values().any(is_empty);
            chain.deaf_polls += u32::from(is_deaf);
        }
        let is_new = |(tip, mempool): &(u64, u64)| {
            if is_mempool {
                *known != format!("{tip}.{mempool}")
            } else {
                !known.starts_with(&format!("{tip}."))
            }
        };
        let _ = tokio::time::timeout(TIMEOUT, changes.wait_for(is_new)).await;
    }
    let (tip, mempool) = *changes.borrow();
    let mut chain = node.chain();
    chain.issued += 1;
    let template = Template {
        template_id: format!("template-{}", chain.issued),
        longpoll_id: format!("{tip}.{mempool}"),
        height: chain.height + 1,
        previous_block_hash: chain.tip,
        version: 0x2000_0000,
        bits: BitsHex::from(0x207f_ffff),
        target: NumberHex::from_bytes(chain.target),
        min_time: 1_000_000 + chain.height,
        cur_time: 2_000_000,
        max_time: Some(2_000_001),
        chain_tip_time: 1_000_000,
        bits_is_limit: true,
        coinbase_value_sat: AmountSat::MAX,
        coinbase_prefix: HexBytes(vec![1; 40]),
        coinbase_suffix: HexBytes(query.payout.clone().into_bytes()),
        extra_nonce_bytes: 8,
        merkle_branch: vec![synod_api::MerkleNodeHex::from_bytes([5; 32])],
        transaction_count: chain.transactions,
        fees_sat: AmountSat::ZERO,
        weight: 0,
        transactions: None,
    };
    chain.templates.insert(
        template.template_id.clone(),
        (template.clone(), query.payout),
    );
    Ok(Json(template))
}

async fn submit(
    State(node): State<FakeNode>,
    Json(work): Json<SubmitWork>,
) -> Result<Json<SubmitBlock>, ApiError> {
    let response = {
        let mut chain = node.chain();
        chain.submissions += 1;
        accept(&mut chain, &work)
    };
    node.changes.send_modify(|it| {
        if matches!(&response, Ok(it) if it.status == SubmitStatus::Active) {
            it.0 += 1;
        }
    });
    response.map(Json)
}

fn accept(chain: &mut Chain, work: &SubmitWork) -> Result<SubmitBlock, ApiError> {
    let gone = || {
        ApiError::new(
            axum::http::StatusCode::NOT_FOUND,
            "template-not-found",
            "Gone.",
        )
    };
    let (template, payout) = chain
        .templates
        .get(&work.template_id)
        .cloned()
        .ok_or_else(gone)?;
    let reply = if chain.replies.is_empty() {
        Reply::Accept
    } else {
        chain.replies.remove(0)
    };
    let hash = hash(&template, work);
    let target = Target::from_be_bytes(template.target.to_bytes());
    if !target.is_met_by(&hash.to_internal()) {
        chain.wrong.push(format!("{hash} does not meet the target"));
    }
    let times = template.min_time.max(template.cur_time)..=template.max_time.expect("set above");
    if !times.contains(&work.time) {
        chain
            .wrong
            .push(format!("the time {} is not allowed", work.time));
    }
    let mut status = SubmitStatus::Active;
    match reply {
        Reply::Accept if template.previous_block_hash == chain.tip => {
            chain.tip = hash;
            chain.height = template.height;
            chain.transactions -= template.transaction_count;
            chain.mined.push(template.transaction_count);
            chain.payouts.push(payout);
        }
        Reply::Accept | Reply::Stale => status = SubmitStatus::Side,
        Reply::UnknownTemplate => return Err(gone()),
        Reply::Reject => return Err(ApiError::unprocessable("bad-cb-amount", "Too much.")),
        Reply::Overloaded => return Err(ApiError::overloaded("Busy.")),
    }
    Ok(SubmitBlock {
        hash,
        status,
        height: Some(template.height),
    })
}

/// Builds the header independently of the miner's own code.
fn hash(template: &Template, work: &SubmitWork) -> HashHex {
    let coinbase = [
        template.coinbase_prefix.as_bytes(),
        work.extra_nonce.as_bytes(),
        template.coinbase_suffix.as_bytes(),
    ];
    let branch: Vec<_> = template
        .merkle_branch
        .iter()
        .map(|it| it.to_bytes())
        .collect();
    let root = synod_primitives::merkle::fold_branch(sha256d(&coinbase.concat()), 0, &branch);
    let header = [
        &template.version.to_le_bytes()[..],
        &template.previous_block_hash.to_internal(),
        &root,
        &work.time.to_le_bytes(),
        &u32::from(template.bits).to_le_bytes(),
        &work.nonce.to_le_bytes(),
    ];
    HashHex::from_internal(sha256d(&header.concat()))
}

/// A miner in this process.
pub(crate) struct Miner {
    pub client: MinerClient,
    pub open_client: MinerClient,
    pub service: Service<synod_miner::MinerError>,
}

impl Miner {
    pub(crate) async fn start(node: SocketAddr, change: impl FnOnce(&mut MinerConfig)) -> Self {
        let token = Token::generate().expect("randomness");
        let node = format!("http://{node}");
        let mut config = MinerConfig::new(&node, "bcrt1first", token.clone());
        config.defaults.threads = Some(2);
        change(&mut config);
        let service =
            Service::start(|listener, shutdown| synod_miner::run(config, listener, shutdown)).await;
        let open_client = MinerClient::new(&service.url).expect("a root");
        let client = open_client
            .clone()
            .with_token(token.reveal())
            .expect("a token");
        Self {
            client,
            open_client,
            service,
        }
    }

    /// Polls the status until it satisfies a condition.
    pub(crate) async fn wait_for(&self, condition: impl Fn(&MinerStatus) -> bool) -> MinerStatus {
        let status = async || self.open_client.status().await.expect("a status");
        let found = until_some("the status", async || {
            Some(status().await).filter(&condition)
        });
        tokio::time::timeout(TIMEOUT, found).await.expect("in time")
    }

    pub(crate) async fn stop(self) {
        self.service.stop().await;
    }
}
