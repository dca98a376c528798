//! `GET /v1/validators`, `/v1/members`, `/v1/finality` and `/v1/evidence`: consensus state, forwarded from the node.

use axum::Json;
use axum::extract::State;
use synod_api::ClientError;
use synod_api::node::{EvidencePage, FinalityStatus, MemberStatus, ValidatorPage};
use synod_api::problem::code;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Query};

use crate::views::Views;
use crate::views::members::{current_finality, reported_members};
use crate::views::stake::{RankingQuery, ranked_validators, state};

pub(super) const NO_STAKE: &str = "This network's consensus engine has no stake.";
const NO_MEMBERS: &str = "This network is not permissioned, so it has no members.";
const NO_FINALITY: &str =
    "Blocks of this network are never final: under proof of work they only gain confirmations.";

synod_service::problems! {
    /// Why there is nothing to show.
    StakeProblem {
        /// This network's engine has no validators, or no finality
        NotThere = 404 => code::NOT_FOUND,
    }

    /// Why the list of validators cannot be continued.
    ValidatorCursorProblem {
        /// The validator of the cursor is no longer listed
        Gone = 410 => "cursor-gone",
    }
}

/// List validators
///
/// As reported by the explorer's node, with each one's `history` from the index. A validator that has registered no name
/// has the one that it was given in this explorer. 404 under an engine without validators.
#[utoipa::path(
    get,
    path = "/v1/validators",
    operation_id = "listValidators",
    tag = "synod",
    params(RankingQuery),
    responses(
        (status = 200, description = "A page of validators, by default highest stake first.", body = ValidatorPage),
        StakeProblem,
        ValidatorCursorProblem,
    ),
)]
pub(crate) async fn validators(
    State(explorer): State<Views>,
    Query(query): Query<RankingQuery>,
) -> Result<Json<ValidatorPage>, ApiError> {
    let mut page = ranked_validators(&explorer, query)
        .await
        .map_err(|error| refusal(&error, NO_STAKE))?;
    for validator in &mut page.validators {
        let delegate = validator.delegate.to_string();
        if validator.name.is_none() {
            validator.name = explorer.names.of(&delegate);
        }
        if validator.founder_name.is_none() {
            validator.founder_name = explorer.names.of_founder(&delegate);
        }
    }
    Ok(Json(page))
}

/// Get the members of a permissioned network
///
/// As reported by the explorer's node; 404 unless the network is permissioned.
#[utoipa::path(
    get,
    path = "/v1/members",
    operation_id = "getMembers",
    tag = "synod",
    responses(
        (status = 200, description = "The members and their leader.", body = MemberStatus),
        StakeProblem,
    ),
)]
pub(crate) async fn members(State(explorer): State<Views>) -> Result<Json<MemberStatus>, ApiError> {
    reported_members(&explorer)
        .await
        .map(Json)
        .map_err(|error| refusal(&error, NO_MEMBERS))
}

/// Get the finality status
///
/// As reported by the explorer's node; 404 under an engine without finality. Under `synod up`, a validator that is stopped
/// or cut off counts as not voting at once.
#[utoipa::path(
    get,
    path = "/v1/finality",
    operation_id = "getFinality",
    tag = "synod",
    responses(
        (status = 200, description = "The last final block, the votes for later ones, and the voters.", body = FinalityStatus),
        StakeProblem,
    ),
)]
pub(crate) async fn finality(
    State(explorer): State<Views>,
) -> Result<Json<FinalityStatus>, ApiError> {
    let found = current_finality(&explorer).await;
    found
        .map(Json)
        .map_err(|error| refusal(&error, NO_FINALITY))
}

/// List evidence of conflicting signatures
///
/// As reported by the explorer's node; 404 under an engine without validators.
#[utoipa::path(
    get,
    path = "/v1/evidence",
    operation_id = "listEvidence",
    tag = "synod",
    params(PageQuery),
    responses(
        (status = 200, description = "The newest first.", body = EvidencePage),
        CursorGone,
        StakeProblem,
    ),
)]
pub(crate) async fn evidence(
    State(explorer): State<Views>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<EvidencePage>>, ApiError> {
    let all = state::evidence(&explorer)
        .await
        .map_err(|error| refusal(&error, NO_STAKE))?;
    let page = query.select(all, ALL, |it| [it.first.0.clone(), it.second.0.clone()])?;
    Ok(Json(page.into_body(|evidence| EvidencePage { evidence })))
}

/// `reason` says why an engine lacks the route.
fn refusal(error: &ClientError, reason: &'static str) -> ApiError {
    match error.status() {
        Some(400) => ApiError::bad_request("The node rejected the query as invalid."),
        Some(404 | 409) => StakeProblem::NotThere.error(reason),
        Some(410) => ValidatorCursorProblem::Gone
            .error("The validator of the cursor is no longer listed; start without a cursor."),
        _ => ApiError::unavailable("The node is unreachable."),
    }
}
