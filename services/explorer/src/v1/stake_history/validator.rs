//! `GET /v1/validators/{validator}` and the lists below it, which are empty for an unknown key.

use axum::Json;
use axum::extract::State;
use synod_api::KeyHashHex;
use synod_explorer_index::stake::Staker;
use synod_service::page::{CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Path, Query};

use super::{
    CommissionPage, DEFAULT_LIMIT, DelegatorPage, IncomePage, MissedSlotPage, StakeEventPage,
    ValidatorBlockPage, ValidatorProblem, events_of, income_of, open,
};
use crate::state::refusal::Refusal;
use crate::v1::stake::StakeProblem;
use crate::views::Views;
use crate::views::filter::{Dates, Renamed};
use crate::views::stake::lists::Accrued;
use crate::views::stake::{History, HistoryError, ValidatorReport, commission_rules};

/// Get a validator
///
/// Its present state, whether it is online, and its blocks, missed slots and rewards over the whole chain.
#[utoipa::path(
    get, path = "/v1/validators/{validator}", operation_id = "getValidator", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6")),
    responses((status = 200, description = "The validator.", body = ValidatorReport), ValidatorProblem),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
) -> Result<Json<ValidatorReport>, ApiError> {
    let (_, report) = History::of_validator(&explorer, validator).await?;
    Ok(Json(report))
}

/// List a validator's blocks
///
/// Newest first, each with what it paid.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/blocks", operation_id = "listValidatorBlocks", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = ValidatorBlockPage), StakeProblem),
)]
pub(crate) async fn blocks(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<ValidatorBlockPage>>, ApiError> {
    let (mut history, window) = open(&explorer, &query, &dates).await?;

    let found = history.blocks(validator, window).await;
    let page = found.map_err(Refusal::from)?;
    Ok(Json(page.into_body(|items| ValidatorBlockPage { items })))
}

/// List a validator's missed slots
///
/// Newest first. A slot is listed once a later block exists.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/missed-slots", operation_id = "listValidatorMissedSlots", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = MissedSlotPage), StakeProblem),
)]
pub(crate) async fn missed_slots(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<MissedSlotPage>>, ApiError> {
    let (mut history, window) = open(&explorer, &query, &dates).await?;

    let found = history.missed_slots(validator, window).await;
    let page = found.map_err(Refusal::from)?;
    Ok(Json(page.into_body(|items| MissedSlotPage { items })))
}

/// List a validator's income over time
///
/// What its blocks paid, including the delegators' shares, in up to 60 periods that cover the requested dates. Oldest first.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/income", operation_id = "listValidatorIncome", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = IncomePage), StakeProblem, CursorGone),
)]
pub(crate) async fn income(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<IncomePage>>, ApiError> {
    income_of(&explorer, Staker::Validator(validator), query, &dates).await
}

/// List a validator's commissions
///
/// Every rate that it has declared, with the block from which it applies. Newest first.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/commissions", operation_id = "listValidatorCommissions", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), PageQuery, Renamed<Dates>),
    responses((status = 200, description = "A page of the list.", body = CommissionPage), StakeProblem, CursorGone),
)]
pub(crate) async fn commissions(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<CommissionPage>>, ApiError> {
    let rules = commission_rules(&explorer).await?;
    let mut history = History::open(&explorer).await?;
    let heights = history.heights(&dates).await.map_err(HistoryError::from)?;

    let found = history.commissions(validator, rules, heights).await;
    let all = found.map_err(Refusal::from)?;
    let page = query.select(all, DEFAULT_LIMIT, |change| change.height)?;
    Ok(Json(page.into_body(|items| CommissionPage { items })))
}

/// List a validator's delegators
///
/// The owners whose stake counts for it, including its own, with their rewards. Largest first.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/delegators", operation_id = "listValidatorDelegators", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), PageQuery),
    responses((status = 200, description = "A page of the list.", body = DelegatorPage), StakeProblem, CursorGone),
)]
pub(crate) async fn delegators(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<DelegatorPage>>, ApiError> {
    let accrued = Accrued::read(&explorer, validator).await;
    let mut history = History::open(&explorer).await?;
    let found = history.delegators(validator, &accrued).await;
    let all = found.map_err(Refusal::from)?;
    let page = query.select(all, DEFAULT_LIMIT, |delegator| delegator.owner)?;
    Ok(Json(page.into_body(|items| DelegatorPage { items })))
}

/// List a validator's slashings
///
/// What each owner lost for its offenses. Newest first.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/slashings", operation_id = "listValidatorSlashings", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = StakeEventPage), StakeProblem),
)]
pub(crate) async fn slashings(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<StakeEventPage>>, ApiError> {
    let (mut history, window) = open(&explorer, &query, &dates).await?;

    let found = history.slashings(validator, window).await;
    let page = found.map_err(Refusal::from)?;
    Ok(Json(page.into_body(|items| StakeEventPage { items })))
}

/// List a validator's stake operations
///
/// Bonds, delegations, renewals, unbondings, withdrawals and slashings. Newest first.
#[utoipa::path(
    get, path = "/v1/validators/{validator}/events", operation_id = "listValidatorEvents", tag = "synod",
    params(("validator" = KeyHashHex, Path, description = "The HASH160 of the sealing key.", example = "751e76e8199196d454941c45d1b3a323f1433bd6"), Dates, PageQuery),
    responses((status = 200, description = "A page of the list.", body = StakeEventPage), StakeProblem),
)]
pub(crate) async fn events(
    State(explorer): State<Views>,
    Path(validator): Path<KeyHashHex>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<StakeEventPage>>, ApiError> {
    events_of(&explorer, Staker::Validator(validator), query, &dates).await
}
