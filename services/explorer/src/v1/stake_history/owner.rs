//! `GET /v1/owners/{owner}` and the lists below it, which are empty for an unknown key.

use axum::Json;
use axum::extract::State;
use synod_api::KeyHashHex;
use synod_explorer_index::stake::Staker;
use synod_service::page::{CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Path, Query};

use super::{
    DEFAULT_LIMIT, DelegatorRewardPage, IncomePage, OwnedStakePage, StakeEventPage, events_of,
    income_of, open,
};
use crate::state::refusal::Refusal;
use crate::v1::stake::StakeProblem;
use crate::views::Views;
use crate::views::filter::{Dates, Renamed};
use crate::views::stake::{History, OwnerReport};

/// Get an owner of stake
///
/// The sums of its confirmed stake, rewards and losses; zero for an unknown owner.
#[utoipa::path(
    get, path = "/v1/owners/{owner}", operation_id = "getOwner", tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Renamed<Dates>),
    responses((status = 200, description = "The owner.", body = OwnerReport), StakeProblem),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
) -> Result<Json<OwnerReport>, ApiError> {
    Ok(Json(History::of_owner(&explorer, owner, &dates).await?.1))
}

/// List an owner's stake
///
/// Its confirmed, unspent stake outputs with their release dates, without rewards. Newest first.
#[utoipa::path(
    get, path = "/v1/owners/{owner}/outputs", operation_id = "listOwnerOutputs", tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), PageQuery),
    responses((status = 200, description = "A page of the list.", body = OwnedStakePage), StakeProblem, CursorGone),
)]
pub(crate) async fn outputs(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<OwnedStakePage>>, ApiError> {
    let mut history = History::open(&explorer).await?;

    let found = history.outputs(owner).await;
    let all = found.map_err(Refusal::from)?;
    let page = query.select(all, DEFAULT_LIMIT, |output| (output.txid, output.vout))?;
    Ok(Json(page.into_body(|items| OwnedStakePage { items })))
}

/// List an owner's rewards
///
/// What each block paid it as a delegator, whether withdrawn or not. Newest first.
#[utoipa::path(
    get, path = "/v1/owners/{owner}/rewards", operation_id = "listOwnerRewards", tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = DelegatorRewardPage), StakeProblem),
)]
pub(crate) async fn rewards(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<DelegatorRewardPage>>, ApiError> {
    let (mut history, window) = open(&explorer, &query, &dates).await?;

    let found = history.rewards(owner, window).await;
    let page = found.map_err(Refusal::from)?;
    Ok(Json(page.into_body(|items| DelegatorRewardPage { items })))
}

/// List an owner's income over time
///
/// Its rewards as a delegator, in up to 60 periods that cover the requested dates. Oldest first.
#[utoipa::path(
    get, path = "/v1/owners/{owner}/income", operation_id = "listOwnerIncome", tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = IncomePage), StakeProblem, CursorGone),
)]
pub(crate) async fn income(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<IncomePage>>, ApiError> {
    income_of(&explorer, Staker::Owner(owner), query, &dates).await
}

/// List an owner's stake operations
///
/// Bonds, delegations, renewals, unbondings, withdrawals and slashings. Newest first.
#[utoipa::path(
    get, path = "/v1/owners/{owner}/events", operation_id = "listOwnerEvents", tag = "synod",
    params(("owner" = KeyHashHex, Path, description = "The HASH160 of the owner's key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = StakeEventPage), StakeProblem),
)]
pub(crate) async fn events(
    State(explorer): State<Views>,
    Path(owner): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<StakeEventPage>>, ApiError> {
    events_of(&explorer, Staker::Owner(owner), query, &dates).await
}
