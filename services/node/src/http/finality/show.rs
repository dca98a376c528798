//! `GET /v1/finality`.

use std::collections::BTreeSet;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::node::{
    CheckpointBody, CheckpointWithHeight, EpochVotes, FinalityStatus, Handover, PublishedLag,
    Voter, VoterSet,
};
use synod_api::{HashHex, KeyHashHex};
use synod_engine::{Finality, LinkVotes, LocatedCheckpoint};
use synod_primitives::Height;
use synod_seal::{Checkpoint, DelegateHash};
use synod_service::ApiError;

use crate::http::error;
use crate::http::problems::FinalityProblem;
use crate::http::render::{block_ref, response, satoshis};
use crate::state::AppState;

/// Returns the last final block and the current votes.
#[utoipa::path(
    get, path = "/v1/finality", tag = "validators", operation_id = "getFinalityStatus",
    summary = "Get the state of finality",
    description = "The last final block, its actual and its expected distance to the tip, the \
                   votes for the next checkpoints, the voters, and a handover between them. Under proof of work no block is ever final.",
    responses(
        (status = 200, description = "The state of finality", body = FinalityStatus),
        FinalityProblem,
    )
)]
pub(crate) async fn get_finality_status(
    State(state): State<AppState>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let finality = state
        .chain
        .query(|node, _| Ok(node.chain().engine().finality()))
        .await
        .map_err(error::unavailable)?;
    let engine = state.spec.consensus.engine.name().to_owned();
    let finality = finality.ok_or_else(|| {
        let detail = format!("Under the engine {engine} no block is ever final.");
        FinalityProblem::NoFinality.error(detail)
    })?;
    response::json(&headers, &body(engine, &finality))
}

fn voter_set(set: &synod_engine::VoterSet) -> VoterSet {
    let narrow = |weight| u64::try_from(weight).unwrap_or(u64::MAX);
    let voters = set.voters.iter();
    let mut body = VoterSet::default();
    body.quorum = narrow(set.quorum);
    body.voters = Vec::from_iter(
        voters.map(|it| Voter::new(hex(&it.delegate), narrow(it.weight), it.is_online)),
    );
    body
}

fn handover(finality: &Finality) -> Option<Handover> {
    let [oldest, .., newest] = finality.voters.as_slice() else {
        return None;
    };
    let voters = finality.voters.iter().flat_map(|set| &set.voters);
    let all = BTreeSet::from_iter(voters.map(|it| it.delegate));
    let outside = |set: &synod_engine::VoterSet| {
        let inside = BTreeSet::from_iter(set.voters.iter().map(|it| it.delegate));
        all.difference(&inside).map(hex).collect()
    };
    let mut handover = Handover::default();
    handover.joining = outside(oldest);
    handover.leaving = outside(newest);
    handover.waiting_for = finality.missing_voters().iter().map(hex).collect();
    Some(handover)
}

fn hex(delegate: &DelegateHash) -> KeyHashHex {
    KeyHashHex::from_bytes(delegate.0)
}

fn body(engine: String, finality: &Finality) -> FinalityStatus {
    let last = finality.finalized.map_or(0, |it| it.height.0);
    FinalityStatus {
        engine,
        tip: block_ref(&finality.at),
        finalized: finality.finalized.as_ref().map(block_ref),
        finalized_epoch: finality.finalized_epoch.map(|it| it.0),
        justified: finality.justified.map(located),
        prevoted_height: finality.prevoted.map(|it| it.0),
        lag_blocks: finality.at.height.0.saturating_sub(last),
        published_lag: PublishedLag {
            blocks: finality.lag_blocks,
            seconds: u64::from(finality.lag_blocks).saturating_mul(finality.slot_s.into()),
        },
        epochs: finality.links.iter().map(votes).collect(),
        voter_sets: finality.voters.iter().map(voter_set).collect(),
        spare_voters: finality.spare_voters(),
        handover: handover(finality),
    }
}

fn located(it: LocatedCheckpoint) -> CheckpointWithHeight {
    at(it.checkpoint, it.height)
}

fn at(checkpoint: Checkpoint, height: Option<Height>) -> CheckpointWithHeight {
    CheckpointWithHeight {
        checkpoint: CheckpointBody {
            epoch: checkpoint.epoch.0,
            hash: HashHex::from_internal(checkpoint.hash.to_bytes()),
        },
        height: height.map(|it| it.0),
    }
}

fn votes(link: &LinkVotes) -> EpochVotes {
    // A key that was slashed after its vote is no validator of the epoch any more.
    let missing = u32::try_from(link.missing.len()).unwrap_or(u32::MAX);
    let counted = link
        .electorate
        .map(|(count, _)| count.saturating_sub(missing));
    EpochVotes {
        source: at(link.link.source, link.source_height),
        target: at(link.link.target, link.target_height),
        votes: counted.unwrap_or(link.votes),
        weight_sat: satoshis(link.weight_sat),
        validators: link.electorate.map(|(count, _)| count),
        total_sat: link.electorate.map(|(_, total)| satoshis(total)),
        missing: link.missing.iter().map(hex).collect(),
        is_justified: link.is_justified,
    }
}
