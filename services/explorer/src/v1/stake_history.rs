//! The history of stake: the routes of one validator and of one owner.

mod owner;
mod validator;

use axum::Json;
use serde::Serialize;
use synod_api::problem::code;
use synod_explorer_index::stake::{
    CommissionChange, Delegator, DelegatorReward, IncomePeriod, MissedSlot, OwnedStake, StakeEvent,
    Staker, ValidatorBlock, Window,
};
use synod_service::page::{ALL, PageQuery, Paged};
use synod_service::{ApiError, routes};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;

use super::stake::NO_STAKE;
use crate::site::Site;
use crate::state::refusal::Refusal;
use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::stake::{History, HistoryError};

const DEFAULT_LIMIT: usize = 50;

synod_service::problems! {
    /// Why there is no validator to show.
    ValidatorProblem {
        /// This network's engine has no stake
        NoStake = 404 => code::NOT_FOUND,
        /// No stake has ever named this key
        Unknown = 404 => "validator-not-found",
    }
}

/// The route from which wallets read a validator's own share.
pub(super) fn wallet_routes() -> OpenApiRouter<Site> {
    OpenApiRouter::new().routes(routes!(validator::show))
}

pub(super) fn routes() -> OpenApiRouter<Site> {
    OpenApiRouter::new()
        .routes(routes!(validator::blocks))
        .routes(routes!(validator::missed_slots))
        .routes(routes!(validator::income))
        .routes(routes!(validator::commissions))
        .routes(routes!(validator::delegators))
        .routes(routes!(validator::slashings))
        .routes(routes!(validator::events))
        .routes(routes!(owner::show))
        .routes(routes!(owner::outputs))
        .routes(routes!(owner::rewards))
        .routes(routes!(owner::income))
        .routes(routes!(owner::events))
}

/// Opens the history for a page of a list that can be restricted to a period.
async fn open(
    explorer: &Views,
    query: &PageQuery,
    dates: &Dates,
) -> Result<(History, Window), ApiError> {
    let window = Window::new(query.parse_cursor()?, query.limit.unwrap_or(DEFAULT_LIMIT));
    let mut history = History::open(explorer).await?;
    let window = history
        .restrict(window, dates)
        .await
        .map_err(HistoryError::from)?;
    Ok((history, window))
}

/// Returns a page of the income of a validator or owner.
async fn income_of(
    explorer: &Views,
    staker: Staker,
    query: PageQuery,
    dates: &Dates,
) -> Result<Json<Paged<IncomePage>>, ApiError> {
    let mut history = History::open(explorer).await?;
    let heights = history.heights(dates).await.map_err(HistoryError::from)?;
    let found = history.income(staker, heights).await;
    let all = found.map_err(Refusal::from)?;
    let page = query.select(all, ALL, |period| period.height)?;
    Ok(Json(page.into_body(|items| IncomePage { items })))
}

/// Returns a page of the stake operations of a validator or owner.
async fn events_of(
    explorer: &Views,
    staker: Staker,
    query: PageQuery,
    dates: &Dates,
) -> Result<Json<Paged<StakeEventPage>>, ApiError> {
    let (mut history, window) = open(explorer, &query, dates).await?;
    let found = history.events(staker, window).await;
    let page = found.map_err(Refusal::from)?;
    Ok(Json(page.into_body(|items| StakeEventPage { items })))
}

impl From<HistoryError> for ApiError {
    fn from(error: HistoryError) -> Self {
        match error {
            HistoryError::NoStake => ValidatorProblem::NoStake.error(NO_STAKE),
            HistoryError::UnknownValidator => ValidatorProblem::Unknown
                .error("No validator has this key hash.")
                .with_hint("Use a `delegate` of GET /v1/validators."),
            HistoryError::Failed(refusal) => refusal.into(),
        }
    }
}

/// A page of blocks.
#[derive(Serialize, ToSchema)]
pub(crate) struct ValidatorBlockPage {
    /// The blocks.
    items: Vec<ValidatorBlock>,
}

/// A page of missed slots.
#[derive(Serialize, ToSchema)]
pub(crate) struct MissedSlotPage {
    /// The missed slots.
    items: Vec<MissedSlot>,
}

/// A page of periods.
#[derive(Serialize, ToSchema)]
pub(crate) struct IncomePage {
    /// The periods.
    items: Vec<IncomePeriod>,
}

/// A page of commissions.
#[derive(Serialize, ToSchema)]
pub(crate) struct CommissionPage {
    /// The commissions.
    items: Vec<CommissionChange>,
}

/// A page of delegators.
#[derive(Serialize, ToSchema)]
pub(crate) struct DelegatorPage {
    /// The delegators.
    items: Vec<Delegator>,
}

/// A page of stake operations.
#[derive(Serialize, ToSchema)]
pub(crate) struct StakeEventPage {
    /// The stake operations.
    items: Vec<StakeEvent>,
}

/// A page of stake outputs.
#[derive(Serialize, ToSchema)]
pub(crate) struct OwnedStakePage {
    /// The stake outputs.
    items: Vec<OwnedStake>,
}

/// A page of rewards.
#[derive(Serialize, ToSchema)]
pub(crate) struct DelegatorRewardPage {
    /// The rewards.
    items: Vec<DelegatorReward>,
}
