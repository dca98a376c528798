//! `GET /v1/missed-slots`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::node::MissedSlots;
use synod_engine::Millis;
use synod_service::page::{ALL, CursorGone, PageQuery};
use synod_service::{ApiError, Query};

use super::list::turns;
use super::slot_schedule;
use crate::clock;
use crate::http::problems::StakeProblem;
use crate::http::render::{block_ref, response};
use crate::state::AppState;

/// Lists missed slots.
#[utoipa::path(
    get, path = "/v1/missed-slots", tag = "validators", operation_id = "listMissedSlots",
    summary = "List recently missed slots",
    description = "The slots without a block among the last 2,048, each with the validator that it was assigned to. \
                   After a restart the node knows fewer; an explorer stores them.",
    params(PageQuery),
    responses(
        (status = 200, description = "The slots, oldest first", body = MissedSlots),
        StakeProblem,
        CursorGone,
    )
)]
pub(crate) async fn list_missed_slots(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    slot_schedule(&state)?;
    let overview = state
        .long_reads
        .query(&state.chain, |node, _| {
            Ok(node.chain().engine().validators(Millis(clock::now_ms())))
        })
        .await?
        .ok_or_else(|| ApiError::internal("the engine lists no validators"))?;
    let page = query.select(turns(&overview, &overview.missed), ALL, |turn| turn.slot)?;
    let body = page.into_body(|items| MissedSlots::new(block_ref(&overview.at), items));
    response::json(&headers, &body)
}
