//! `GET /v1/evidence`.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::node::{EvidenceBody, EvidenceKind, EvidencePage, EvidenceStatus};
use synod_api::{HashHex, HexBytes, KeyHashHex};
use synod_seal::{Evidence, SealKey, Statement, find_seal};
use synod_service::page::{ALL, CursorGone, PageQuery};
use synod_service::{ApiError, Query};

use crate::http::problems::StakeProblem;
use crate::http::render::{response, txid};
use crate::http::validators::slot_schedule;
use crate::stake::KnownEvidence;
use crate::state::AppState;

/// Lists the known evidence.
#[utoipa::path(
    get, path = "/v1/evidence", tag = "validators", operation_id = "listEvidence",
    summary = "List known evidence",
    description = "Keys that signed two contradicting statements, newest first and at most 64, \
                   and the blocks that include the evidence.",
    params(PageQuery),
    responses(
        (status = 200, description = "The evidence", body = EvidencePage),
        StakeProblem,
        CursorGone,
    )
)]
pub(crate) async fn list_evidence(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    slot_schedule(&state)?;
    let evidence = Arc::clone(&state.stake.evidence);
    let known = state.long_reads.query(&state.chain, move |node, _| {
        let known = evidence.newest_first().into_iter().map(|piece| {
            let has_stake = evidence.has_stake(node, &piece.key.delegate_hash());
            (piece, !has_stake)
        });
        Ok(known.collect::<Vec<_>>())
    });
    let known = known.await?;
    let evidence = known
        .iter()
        .map(|(piece, has_no_stake)| body(piece, *has_no_stake));
    let page = query.select(evidence, ALL, |it| {
        [it.first.0.clone(), it.second.0.clone()]
    })?;
    response::json(
        &headers,
        &page.into_body(|evidence| EvidencePage { evidence }),
    )
}

fn body(piece: &KnownEvidence, has_no_stake: bool) -> EvidenceBody {
    let evidence = &piece.evidence;
    EvidenceBody {
        key: key(&piece.key),
        delegate: delegate(&piece.key),
        contradiction: contradiction(evidence),
        first_at: slot_or_epoch(&evidence.first),
        second_at: slot_or_epoch(&evidence.second),
        first: HexBytes(evidence.first.encode()),
        second: HexBytes(evidence.second.encode()),
        status: status(piece, has_no_stake),
        included_height: piece.included.map(|(height, _)| height.0),
        included_txid: piece.included.map(|(_, id)| txid(id)),
    }
}

/// Returns the status of evidence; `has_no_stake` means that the key has nothing to lose.
pub(super) fn status(piece: &KnownEvidence, has_no_stake: bool) -> EvidenceStatus {
    match piece.included {
        Some(_) => EvidenceStatus::Included,
        None if has_no_stake => EvidenceStatus::Baseless,
        None => EvidenceStatus::Open,
    }
}

pub(super) fn key(key: &SealKey) -> HashHex {
    HashHex::from_bytes(key.0)
}

pub(super) fn delegate(key: &SealKey) -> KeyHashHex {
    KeyHashHex::from_bytes(key.delegate_hash().0)
}

fn contradiction(evidence: &Evidence) -> EvidenceKind {
    match evidence.first {
        Statement::Block(_) => EvidenceKind::Seals,
        Statement::Vote(_) => EvidenceKind::Votes,
    }
}

fn slot_or_epoch(statement: &Statement) -> u64 {
    match statement {
        Statement::Block(sealed) => find_seal(&sealed.coinbase).map_or(0, |it| it.slot.0),
        Statement::Vote(vote) => vote.link.target.epoch.0,
    }
}
