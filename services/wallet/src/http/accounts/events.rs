//! `GET /v1/wallets/{name}/account-events`.

use axum::{extract::State, http::StatusCode};
use serde::Deserialize;
use synod_api::wallet::{AccountEvent, AccountEventPage};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use utoipa::IntoParams;

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

/// Which events are listed.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct EventQuery {
    /// Only events of these types, separated by commas, such as `deposit.settled,payout.*`.
    #[serde(rename = "type")]
    #[param(rename = "type")]
    kind: Option<String>,
}

impl EventQuery {
    /// Returns the types that it names; none stands for all.
    fn types(&self) -> Result<Vec<&'static str>, ApiError> {
        let mut types = Vec::new();
        for wanted in self.kind.iter().flat_map(|it| it.split(',')).map(str::trim) {
            let matches = |known: &&str| match wanted.strip_suffix('*') {
                Some(start) => known.starts_with(start),
                None => *known == wanted,
            };
            if !AccountEvent::TYPES.iter().any(matches) {
                let detail =
                    "`type` must list types of events, such as `deposit.settled,payout.*`.";
                let hint = format!("The types are {}.", AccountEvent::TYPES.join(", "));
                return Err(ApiError::bad_request(detail)
                    .with("field", "type")
                    .with_hint(hint));
            }
            types.extend(AccountEvent::TYPES.into_iter().filter(matches));
        }
        types.sort_unstable();
        types.dedup();
        Ok(types)
    }
}

/// List the events of deposits, withdrawals and payouts
///
/// Oldest first, by default 100 per page. Syncs with the explorer first. To continue later, send the `id` of the last event as
/// `cursor`. The newest event of each object is kept forever and the others for 30 days, so reading from the start always
/// yields the current states.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/account-events",
    operation_id = "listAccountEvents",
    tag = "accounts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        EventQuery,
        PageQuery,
    ),
    responses(
        (status = 200, description = "A page of events.", body = AccountEventPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(filter): Query<EventQuery>,
    Query(query): Query<PageQuery>,
) -> Result<Json<AccountEventPage>, ApiError> {
    let types = filter.types()?;
    let wallet = state.wallets.find(&name).await?;
    let limit = query.limit.unwrap_or(PAGE);
    // A long history is indexed only as far as the page needs it.
    let events = loop {
        let (accounts, is_complete) = wallet.advance_accounts(state.wallets.explorer()).await?;
        let after = match &query.cursor {
            Some(id) => accounts.find_sequence(id).await.map_err(of_hot)?,
            None => Some(0),
        };
        let events = accounts.events(after.ok_or_else(cursor_gone)?, &types, limit + 1);
        let events = events.await.map_err(of_hot)?;
        if is_complete || events.len() > limit {
            break events;
        }
    };
    let (mut page, has_more) = (AccountEventPage::default(), events.len() > limit);
    page.items
        .extend(events.into_iter().take(limit).map(|(_, event)| event));
    page.next_cursor = page
        .items
        .last()
        .filter(|_| has_more)
        .map(|last| last.id.clone());
    Ok(Json(page))
}

fn cursor_gone() -> ApiError {
    let detail = "The event of the cursor has expired, or the wallet was restored since.";
    ApiError::new(StatusCode::GONE, "cursor-gone", detail)
        .with_hint("Read the list from the start, without `cursor`.")
}
