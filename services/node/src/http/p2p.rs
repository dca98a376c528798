//! The peer-to-peer protocol: `/p2p/v1/...`.

mod addresses;
mod announce;
mod block_transactions;
mod blocks;
mod compact;
mod finality;
mod handshake;
mod headers;
mod member;
mod member_auth;
mod messages;
mod push;
mod session;
mod stream;
mod transactions;
mod upload_limit;

use synod_api::p2p::{MAX_BINARY_BYTES, MAX_JSON_BYTES};
use synod_service::{body_limit, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;

/// Returns the routes that respond at once. With a state, only members may use them where the
/// network has members.
pub(crate) fn routes(state: Option<&AppState>) -> OpenApiRouter<AppState> {
    let queries = OpenApiRouter::new()
        .routes(routes!(handshake::handshake))
        .routes(routes!(headers::send_headers))
        .routes(routes!(blocks::send_blocks))
        .routes(routes!(block_transactions::send_block_transactions))
        .routes(routes!(transactions::send_transactions))
        .routes(routes!(finality::compare_finality))
        .routes(routes!(addresses::swap_addresses))
        .routes(routes!(announce::handle_announcement));
    let queries = member_auth::require_member(queries, state).layer(body_limit(MAX_JSON_BYTES));
    let posts = OpenApiRouter::new()
        .routes(routes!(compact::handle_compact_block))
        .routes(routes!(compact::fill_compact_block))
        .routes(routes!(compact::handle_whole_block))
        .routes(routes!(messages::handle_messages))
        .routes(routes!(push::handle_headers))
        .routes(routes!(push::handle_blocks))
        .routes(routes!(push::handle_transactions));
    let posts = member_auth::require_member(posts, state).layer(body_limit(MAX_BINARY_BYTES));
    let open = OpenApiRouter::new().routes(routes!(member::identify_member));
    queries.merge(posts).merge(open)
}

/// Returns the routes of long-lived streams.
pub(crate) fn stream_routes(state: Option<&AppState>) -> OpenApiRouter<AppState> {
    let streams = OpenApiRouter::new().routes(routes!(stream::stream_announcements));
    member_auth::require_member(streams, state)
}
