//! `GET /v1/wallets/{name}/account-events`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::AccountEventPage;
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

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
    Query(query): Query<PageQuery>,
) -> Result<Json<AccountEventPage>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let limit = query.limit.unwrap_or(PAGE);
    // A long history is indexed only as far as the page needs it.
    let events = loop {
        let (accounts, is_complete) = wallet.advance_accounts(state.wallets.explorer()).await?;
        let after = match &query.cursor {
            Some(id) => accounts.find_sequence(id).await.map_err(of_hot)?,
            None => Some(0),
        };
        let events = accounts.events(after.ok_or_else(cursor_gone)?, limit + 1);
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
