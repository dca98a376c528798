//! `GET /v1/chain`.

use std::sync::atomic::Ordering;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::node::{
    BlockProduction, ChainStatus, NodeWarning, SnapshotStatus, StakeTerms, WarningCode,
};
use synod_api::{AmountSat, HashHex, NumberHex};
use synod_chainspec::ChainSpec;
use synod_ledger::StakeRules;
use synod_node_core::ChainView;
use synod_primitives::Amount;
use synod_service::ApiError;

use crate::chain::warnings;
use crate::http::mempool::read;
use crate::http::render::{block_hash, finalized, response};
use crate::monitor;
use crate::state::AppState;
use crate::tasks::missing_blocks;

/// Returns the state of the chain.
#[utoipa::path(
    get, path = "/v1/chain", tag = "chain", operation_id = "getChain",
    summary = "Get the chain's state",
    description = "The network, the tip, the last final block, and whether the node is still \
                   syncing.",
    responses(
        (status = 200, description = "The chain's state", headers(("ETag" = String, description = "Changes with the response")), body = ChainStatus, example = json!({
            "network": "devnet",
            "chain_id": "5e0b4a3f0a1f7a3bd65f36a0a27c7b5d4d2c9b1b8e6a7f90c1d2e3f405162738",
            "engine": "pow",
            "block_production": "mining",
            "height": 143,
            "best_block_hash": "2a6f0ad0c9d5b7a2f6b1e3d4c5b6a79881726354453627180918273645546372",
            "chainwork": "0000000000000000000000000000000000000000000000000000000000000120",
            "median_time": 1_767_225_738_u32,
            "time": 1_767_225_743_u32,
            "bits": "207fffff",
            "difficulty": 4.656_542_373_906_925e-10_f64,
            "finalized": null,
            "coinbase_maturity": 100,
            "initial_sync": false,
            "pruned": false,
            "mempool_count": 0,
            "peer_count": 0,
            "warnings": [],
        })),
    )
)]
pub(crate) async fn get_chain(
    State(state): State<AppState>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    response::json(&headers, &status(&state))
}

pub(super) fn status(state: &AppState) -> ChainStatus {
    let view = state.chain.view();
    let initial_sync = is_syncing(state, &view);
    let engine = state.spec.consensus.engine.kind();
    let warnings = warnings(state, &view, initial_sync);
    ChainStatus {
        network: state.spec.name.clone(),
        chain_id: HashHex::from_bytes(state.chain_id.0),
        engine: engine.name.to_owned(),
        block_production: if engine.is_sealed() {
            BlockProduction::Sealing
        } else {
            BlockProduction::Mining
        },
        height: view.height.0,
        best_block_hash: block_hash(view.hash),
        chainwork: NumberHex::from_bytes(view.chainwork.to_be_bytes()),
        median_time: view.median_time,
        time: view.header.time,
        bits: view.bits.0.into(),
        difficulty: view.bits.difficulty(),
        finalized: finalized(&view),
        coinbase_maturity: Some(state.spec.consensus.coinbase_maturity),
        stake: stake_terms(&state.spec),
        initial_sync,
        needs_trust: view.needs_trust.map(|it| it.to_string()),
        pruned: state.chain.prune_height().is_some(),
        prune_height: state.chain.prune_height(),
        snapshot: snapshot(state),
        mempool_count: read(state).len() as u64,
        peer_count: state.peers.registry().connected_count() as u64,
        warnings: warnings
            .iter()
            .map(|(_, message)| message.clone())
            .collect(),
        coded_warnings: warnings
            .into_iter()
            .map(|(code, message)| NodeWarning { code, message })
            .collect(),
    }
}

/// Returns the staking parameters of the chain spec.
fn stake_terms(spec: &ChainSpec) -> Option<StakeTerms> {
    let rules = StakeRules::of_spec(spec)?;
    let sat =
        |amount: Amount| AmountSat::new(amount.sat().unsigned_abs()).unwrap_or(AmountSat::ZERO);
    Some(StakeTerms {
        min_bond_sat: sat(rules.min_bond),
        min_delegation_sat: sat(rules.min_delegation),
        has_liquid_votes: Some(rules.has_liquid_votes),
        unbonding_blocks: rules.unbonding_blocks,
        slash_percent: rules.slash_percent,
        reporter_divisor: rules.reporter_divisor,
        fee_cap_sat: sat(rules.fee_cap),
    })
}

fn snapshot(state: &AppState) -> Option<SnapshotStatus> {
    let snapshot = state.snapshot.load_full()?;
    Some(SnapshotStatus {
        height: snapshot.record.height.0,
        hash: block_hash(snapshot.record.hash),
        validated: snapshot.record.is_validated,
        checked_height: snapshot.checked.load(Ordering::Acquire),
    })
}

/// A node that is still syncing cannot know which chain has the most work (Bitcoin Core:
/// `CheckForkWarningConditions`).
fn warnings(state: &AppState, view: &ChainView, initial_sync: bool) -> Vec<(WarningCode, String)> {
    let unknown_rules = warnings::unknown_rules(view.unknown_rules).into_iter();
    let mut all = Vec::from_iter(unknown_rules.map(|text| (WarningCode::UnknownRules, text)));
    let invalid_chain = view.heavier_invalid.as_ref().filter(|_| !initial_sync);
    all.extend(invalid_chain.map(|it| (WarningCode::InvalidChain, warnings::invalid_chain(it))));
    all.extend(monitor::warnings(state));
    // A follower of a closed network has a key too, but makes no blocks.
    let members = state.chain.members();
    let is_member = members.is_none_or(|it| it.members.iter().any(|member| member.is_self));
    all.extend(
        state
            .payout_warning
            .filter(|_| is_member)
            .map(|text| (WarningCode::MemberKeyPayout, text.to_owned())),
    );
    all.extend(missing_blocks::warning(&state.peers).map(|text| (WarningCode::PrunedBlocks, text)));
    all.extend(crate::stake::rules_notices(&state.spec));
    all
}

/// Returns whether the node is still syncing with its peers.
pub(crate) fn is_syncing(state: &AppState, view: &ChainView) -> bool {
    view.needs_trust.is_some() || monitor::sync::is_behind(state, view)
}
