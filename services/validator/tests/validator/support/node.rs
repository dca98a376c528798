//! A fake node that hands out the duties that a test sets and verifies every signature, and a
//! validator in this process.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path as PathOf, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::{Json, Router};
use synod_api::node::validator::{StakeTotals, ValidatorPage};
use synod_api::node::{
    BlockProduction, BlockRef, ChainStatus, CheckpointBody, Duties, DutiesQuery, DutiesTip,
    SealDuty, SignedVote, SubmitBlock, SubmitStatus, VoteDuty,
};
use synod_api::validator::ValidatorStatus;
use synod_api::{AmountSat, HashHex, HexBytes, Payout, ValidatorClient};
use synod_fixtures::{BlockBuilder, Key};
use synod_harness::{until, until_some};
use synod_primitives::{Block, BlockHash, Height};
use synod_seal::{
    Checkpoint, Epoch, Mode, Seal, SealKey, SealedHeader, Sections, Slot, UnsealedHeader, Vote,
    VoteLink,
};
use synod_service::{ApiError, Token};
use synod_service_testing::{Service, listen, serve_on};
use synod_validator::keys::SealingKey;
use synod_validator::signer::{LocalSigner, Signer};
use synod_validator::{Clock, NodeEndpoint, ValidatorConfig, ValidatorError};

use crate::support::CHAIN;

/// The time at which all tests begin, in Unix milliseconds.
pub(crate) const NOW_MS: i64 = 1_800_000_000_000;
/// The length of a slot: long, so that the machine's load plays no part.
pub(crate) const SLOT_MS: u64 = 10_000;

pub(crate) struct Chain {
    pub(crate) blocks: Vec<Block>,
    pub(crate) seals: Vec<SealDuty>,
    pub(crate) votes: Vec<VoteDuty>,
    pub(crate) posted: Vec<Block>,
    pub(crate) voted: Vec<SignedVote>,
    pub(crate) asked: u64,
    pub(crate) slot_ms: u64,
    pub(crate) epoch_slots: u64,
    pub(crate) chain_id: [u8; 32],
    pub(crate) is_synchronising: bool,
    /// While this is set, posted blocks are dropped and counted here.
    pub(crate) lost: Option<u32>,
    /// The token that requests for duties must carry, if any.
    pub(crate) token: Option<String>,
    /// The payout addresses that requests have named, without consecutive repeats.
    pub(crate) payouts: Vec<String>,
    /// How long the list of validators takes, which is empty. Without this, the request fails.
    pub(crate) list_delay: Option<Duration>,
}

#[derive(Clone)]
pub(crate) struct FakeNode {
    chain: Arc<Mutex<Chain>>,
    pub(crate) clock_ms: Arc<AtomicI64>,
}

impl FakeNode {
    pub(crate) fn new() -> Self {
        let genesis = template(&SealPlan::new(&sealing_key(99), 1), BlockHash::ZERO, 0).0;
        let chain = Chain {
            blocks: vec![genesis],
            seals: Vec::new(),
            votes: Vec::new(),
            posted: Vec::new(),
            voted: Vec::new(),
            asked: 0,
            slot_ms: SLOT_MS,
            epoch_slots: 4,
            chain_id: CHAIN,
            is_synchronising: false,
            lost: None,
            token: None,
            payouts: Vec::new(),
            list_delay: None,
        };
        Self {
            chain: Arc::new(Mutex::new(chain)),
            clock_ms: Arc::new(AtomicI64::new(NOW_MS)),
        }
    }

    pub(crate) fn chain(&self) -> MutexGuard<'_, Chain> {
        self.chain
            .lock()
            .expect("no test panics while it holds this")
    }

    pub(crate) async fn start(&self) -> SocketAddr {
        self.start_on(listen().await).address
    }

    pub(crate) fn start_on(&self, listener: tokio::net::TcpListener) -> Service<std::io::Error> {
        let router = Router::new()
            .route("/v1/chain", get(chain_status))
            .route("/v1/duties", get(duties))
            .route("/v1/validators", get(validators))
            .route("/v1/votes", post(submit_vote))
            .route("/v1/blocks", post(submit_block))
            .route("/v1/blocks/{hash}/raw", get(block_raw))
            .with_state(self.clone());
        serve_on(listener, router)
    }

    /// Gives a key a block to seal on the tip.
    pub(crate) fn want_seal(&self, plan: &SealPlan) {
        let mut chain = self.chain();
        let parent = chain.blocks.last().expect("a genesis").hash();
        let (block, seal) = template(plan, parent, plan.salt);
        chain.seals.push(SealDuty {
            key: HashHex::from_bytes(plan.key.0),
            height: plan.height,
            slot: plan.slot,
            expires_ms: u64::try_from(NOW_MS).expect("positive") + SLOT_MS,
            seal: HexBytes(seal.encode()),
            block: HexBytes(block.raw().to_vec()),
        });
    }

    pub(crate) fn want_vote(&self, key: SealKey, source: u64, target: u64, salt: u8) {
        let point = |epoch, salt| CheckpointBody {
            epoch,
            hash: HashHex::from_bytes([salt; 32]),
        };
        self.chain().votes.push(VoteDuty {
            key: HashHex::from_bytes(key.0),
            source: point(source, 0),
            target: point(target, salt),
            expires_ms: u64::try_from(NOW_MS).expect("positive") + SLOT_MS,
        });
    }

    /// Adds a block sealed with `key` by another process.
    pub(crate) fn add_foreign_block(&self, key: &SealingKey, slot: u64) {
        let mut chain = self.chain();
        let parent = chain.blocks.last().expect("a genesis").hash();
        let height = u32::try_from(chain.blocks.len()).expect("short");
        let plan = SealPlan {
            height,
            ..SealPlan::new(key, slot)
        };
        let (block, seal) = template(&plan, parent, 9);
        let unsealed = UnsealedHeader::of_block(&block, &seal).expect("a template");
        let signature = Key::from_secret(plan.secret).sign_schnorr(unsealed.digest(&CHAIN));
        chain
            .blocks
            .push(unsealed.seal_block(&block, signature).expect("a nonce"));
    }

    /// Waits until the chain satisfies a condition.
    pub(crate) async fn wait_for(&self, condition: impl Fn(&Chain) -> bool) {
        until("the fake node", async || condition(&self.chain())).await;
    }
}

fn tip(chain: &Chain) -> DutiesTip {
    let tip = chain.blocks.last().expect("a genesis");
    DutiesTip {
        height: u32::try_from(chain.blocks.len() - 1).expect("short"),
        hash: HashHex::from_internal(*tip.hash().as_bytes()),
        initial_sync: chain.is_synchronising,
    }
}

async fn chain_status(State(node): State<FakeNode>) -> Json<ChainStatus> {
    let chain = node.chain();
    let tip = tip(&chain);
    Json(ChainStatus {
        network: "sealed".to_owned(),
        chain_id: HashHex::from_bytes(chain.chain_id),
        engine: "pos".to_owned(),
        block_production: BlockProduction::Sealing,
        height: tip.height,
        best_block_hash: tip.hash,
        initial_sync: tip.initial_sync,
        ..synod_service_testing::chain_status()
    })
}

async fn validators(State(node): State<FakeNode>) -> Result<Json<ValidatorPage>, StatusCode> {
    let delay = node.chain().list_delay.ok_or(StatusCode::NOT_FOUND)?;
    tokio::time::sleep(delay).await;
    let DutiesTip { height, hash, .. } = tip(&node.chain());
    Ok(Json(ValidatorPage {
        engine: "pos".to_owned(),
        tip: BlockRef { height, hash },
        slot: 0,
        epoch: 0,
        start_time: 0,
        slot_s: 10,
        epoch_slots: 4,
        seats: 1,
        counted_slots: 0,
        totals: StakeTotals {
            validators: 0,
            bonded_sat: AmountSat::default(),
            active_sat: AmountSat::default(),
            supply_sat: AmountSat::default(),
            turnout_ppm: 0,
        },
        turns: Vec::new(),
        validators: Vec::new(),
        next_cursor: None,
    }))
}

async fn duties(
    State(node): State<FakeNode>,
    Query(query): Query<DutiesQuery>,
    headers: HeaderMap,
) -> Result<Json<Duties>, ApiError> {
    // A short pause stands for the long poll.
    tokio::time::sleep(Duration::from_millis(5)).await;
    let now_ms = node.clock_ms.load(Ordering::SeqCst);
    let mut chain = node.chain();
    let token = headers.get("authorization").and_then(|it| it.to_str().ok());
    if let Some(wanted) = &chain.token
        && token != Some(&format!("Bearer {wanted}"))
    {
        let (status, code) = (StatusCode::UNAUTHORIZED, "unauthorized");
        return Err(ApiError::new(status, code, "The token is wrong."));
    }
    let payout = query.payout.unwrap_or_default();
    if !payout.starts_with("bcrt1") {
        return Err(ApiError::bad_request(format!("{payout:?} is no address.")));
    }
    if chain.payouts.last() != Some(&payout) {
        chain.payouts.push(payout);
    }
    chain.asked += 1;
    Ok(Json(Duties {
        chain_id: HashHex::from_bytes(chain.chain_id),
        now_ms: u64::try_from(now_ms).expect("positive"),
        slot_ms: chain.slot_ms,
        epoch_slots: chain.epoch_slots,
        cursor: chain.asked,
        seals: chain.seals.clone(),
        votes: chain.votes.clone(),
        tip: tip(&chain),
    }))
}

async fn submit_block(
    State(node): State<FakeNode>,
    body: Bytes,
) -> Result<Json<SubmitBlock>, ApiError> {
    if let Some(lost) = &mut node.chain().lost {
        *lost += 1;
        return Err(ApiError::new(
            StatusCode::BAD_GATEWAY,
            "lost",
            "It was lost.",
        ));
    }
    let refused = |what: &str| ApiError::unprocessable("bad-block", what);
    let block = Block::decode(&body).map_err(|_| refused("no block"))?;
    let sealed = SealedHeader::of_block(&block).ok_or_else(|| refused("no coinbase"))?;
    let checked = sealed
        .check(&CHAIN)
        .map_err(|error| refused(error.code()))?;
    node.chain().posted.push(block);
    Ok(Json(SubmitBlock {
        hash: HashHex::from_internal(*checked.hash().as_bytes()),
        status: SubmitStatus::Active,
        height: Some(checked.height().0),
    }))
}

async fn submit_vote(
    State(node): State<FakeNode>,
    Json(vote): Json<SignedVote>,
) -> Result<(), ApiError> {
    let point = |it: &CheckpointBody| Checkpoint {
        epoch: Epoch(it.epoch),
        hash: BlockHash::from_bytes(it.hash.to_internal()),
    };
    let signed = Vote {
        link: VoteLink {
            source: point(&vote.source),
            target: point(&vote.target),
        },
        key: SealKey(vote.key.to_bytes()),
        signature: vote.signature.as_bytes().try_into().expect("64 bytes"),
    };
    if !signed.is_signed(&CHAIN) {
        return Err(ApiError::unprocessable("bad-vote", "Not signed."));
    }
    node.chain().voted.push(vote);
    Ok(())
}

async fn block_raw(
    State(node): State<FakeNode>,
    PathOf(hash): PathOf<HashHex>,
) -> Result<Bytes, ApiError> {
    let chain = node.chain();
    let mut blocks = chain.blocks.iter();
    let found = blocks.find(|it| HashHex::from_internal(*it.hash().as_bytes()) == hash);
    let found =
        found.ok_or_else(|| ApiError::new(StatusCode::GONE, "block-pruned", "No such block."))?;
    Ok(found.raw().clone())
}

/// The parameters of a block to seal.
pub(crate) struct SealPlan {
    pub(crate) mode: Mode,
    pub(crate) key: SealKey,
    pub(crate) secret: [u8; 32],
    pub(crate) slot: u64,
    pub(crate) height: u32,
    pub(crate) time: u32,
    pub(crate) salt: u8,
    /// What the reveal has to hash to.
    pub(crate) before: [u8; 32],
}

impl SealPlan {
    pub(crate) fn new(key: &SealingKey, slot: u64) -> Self {
        Self {
            mode: Mode::Pos,
            key: key.public(),
            secret: secret_of(key),
            slot,
            height: 17,
            time: u32::try_from(NOW_MS / 1000).expect("a time"),
            salt: 1,
            before: key.anchor(),
        }
    }
}

pub(crate) fn sealing_key(number: u8) -> SealingKey {
    SealingKey::from_secrets(&[number; 64], 16).expect("a key")
}

/// Test keys are made of one repeated byte.
fn secret_of(key: &SealingKey) -> [u8; 32] {
    let mut numbers = 1..=120u8;
    let found = numbers.find(|it| sealing_key(*it).public() == key.public());
    [found.expect("a test key"); 32]
}

pub(crate) fn template(plan: &SealPlan, parent: BlockHash, salt: u8) -> (Block, Seal) {
    let mut builder = BlockBuilder::new(parent, Height(plan.height), plan.time, 0);
    builder.version = 0x2000_0000;
    builder.coinbase_script.extend([1, salt]);
    let seal = Seal {
        mode: plan.mode,
        slot: Slot(plan.slot),
        round: 0,
        previously_sealed: Height(0),
        prevoted: Height(0),
        reveal: plan.before,
        key: plan.key,
        signature: [0; 64],
        sections: Sections::default(),
    };
    (builder.build(), seal)
}

/// Makes a signer with one key and a new protection database.
pub(crate) async fn local_signer(folder: &Path, number: u8) -> LocalSigner {
    let protection = super::open(folder).await.expect("opens");
    let key = sealing_key(number);
    protection
        .register(&key.public())
        .await
        .expect("registered");
    LocalSigner::new(vec![key], protection)
        .await
        .expect("protected")
}

/// A validator in this process.
pub(crate) struct Validator {
    pub(crate) open_client: ValidatorClient,
    pub(crate) client: ValidatorClient,
    pub(crate) clock_ms: Arc<AtomicI64>,
    pub(crate) service: Service<ValidatorError>,
}

impl Validator {
    pub(crate) async fn start(
        nodes: &[SocketAddr],
        signer: Signer,
        change: impl FnOnce(&mut ValidatorConfig),
    ) -> Self {
        let nodes = nodes.iter().map(|address| NodeEndpoint {
            url: format!("http://{address}"),
            token: None,
        });
        let token = Token::generate().expect("randomness");
        let clock_ms = Arc::new(AtomicI64::new(NOW_MS));
        let shown = Arc::clone(&clock_ms);
        let clock = Clock::from_wall(move || {
            u64::try_from(shown.load(Ordering::SeqCst)).expect("positive")
        });
        let mut config = ValidatorConfig::new(nodes.collect(), signer, token.clone());
        config.watch_slots = Some(0);
        config.payout = Some(Payout::to("bcrt1qpayout"));
        config.clock = clock;
        change(&mut config);
        let service =
            Service::start(|listener, shutdown| synod_validator::run(config, listener, shutdown))
                .await;
        let open_client = ValidatorClient::new(&service.url).expect("a root");
        let client = open_client.clone().with_token(token.reveal());
        Self {
            client: client.expect("a token"),
            open_client,
            clock_ms,
            service,
        }
    }

    pub(crate) async fn wait_for(
        &self,
        condition: impl Fn(&ValidatorStatus) -> bool,
    ) -> ValidatorStatus {
        let probe = async || self.open_client.status().await.ok().filter(&condition);
        until_some("the validator's status", probe).await
    }

    pub(crate) async fn stop(self) {
        self.service.stop().await;
    }
}
