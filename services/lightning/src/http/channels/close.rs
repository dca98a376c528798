//! `POST /v1/channels/{id}/close`.

use axum::extract::State as Extract;
use axum::http::StatusCode;
use synod_service::{ApiError, Path};

use crate::http::problems::{ChannelProblem, unexpected};
use crate::state::State;

/// Close a channel cooperatively
///
/// Both sides sign one transaction that pays each its part. It needs a connection; payments in flight resolve first.
#[utoipa::path(
    post,
    path = "/v1/channels/{id}/close",
    operation_id = "closeChannel",
    tag = "channels",
    security(("bearer" = [])),
    params(("id" = String, Path, description = "This node's id of the channel")),
    responses(
        (status = 202, description = "The close has started."),
        ChannelProblem,
    ),
)]
pub(crate) async fn close(
    Extract(state): Extract<State>,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    let channel = state.channel(&id)?;
    let peers = state.node.list_peers();
    let peer = channel.counterparty_node_id;
    if !peers.iter().any(|it| it.node_id == peer && it.is_connected) {
        let detail = "The peer is not connected, so a cooperative close is not possible.";
        return Err(ChannelProblem::Offline
            .error(detail)
            .with_hint("Wait for it, or use POST /v1/channels/{id}/force-close (close --force)."));
    }
    let closed = state.ask(move |node| node.close_channel(&channel.user_channel_id, peer));
    closed.await?.map_err(unexpected)?;
    Ok(StatusCode::ACCEPTED)
}
