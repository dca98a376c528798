//! `GET /v1/channels`.

use axum::extract::State as Extract;
use synod_api::lightning::LightningChannels;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use super::body;
use crate::state::State;

/// List channels
///
/// Those that are opening, open or closing; what closed ones still hold is in `GET /v1/balance`.
#[utoipa::path(
    get,
    path = "/v1/channels",
    operation_id = "listChannels",
    tag = "channels",
    security(("bearer" = [])),
    params(PageQuery),
    responses((status = 200, description = "The channels.", body = LightningChannels), CursorGone),
)]
pub(crate) async fn list(
    Extract(state): Extract<State>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<LightningChannels>>, ApiError> {
    let mut channels = state.node.list_channels();
    channels.sort_by_key(|it| it.channel_id.0);
    let page = query.select(channels, ALL, |it| it.channel_id.0)?;
    Ok(Json(page.into_body(|channels| LightningChannels {
        channels: channels.iter().map(body).collect(),
    })))
}
