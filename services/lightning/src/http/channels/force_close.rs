//! `POST /v1/channels/{id}/force-close`.

use axum::extract::State as Extract;
use axum::http::StatusCode;
use serde::Deserialize;
use synod_service::{ApiError, Path, Query};

use crate::http::problems::{BroadcastProblem, ChannelProblem, unexpected};
use crate::state::State;

/// What the caller knows of the service's data.
#[derive(Debug, Deserialize)]
pub(crate) struct Trust {
    #[serde(default)]
    trust_state: bool,
}

/// Force-close a channel
///
/// Broadcasts the latest state. The peer can spend its funds at once; this side waits `delay_blocks` blocks for its own.
/// Refused if the peer has not connected since the node started: it would know if the state is an old one, as
/// after a backup was restored, and would take everything.
#[utoipa::path(
    post,
    path = "/v1/channels/{id}/force-close",
    operation_id = "forceCloseChannel",
    tag = "channels",
    security(("bearer" = [])),
    params(
        ("id" = String, Path, description = "This node's id of the channel"),
        ("trust_state" = Option<bool>, Query, description = "Close although the peer has not confirmed the state; \
            safe where the data directory was never restored from a copy"),
    ),
    responses(
        (status = 202, description = "The latest state was broadcast."),
        ChannelProblem,
        BroadcastProblem,
    ),
)]
pub(crate) async fn force_close(
    Extract(state): Extract<State>,
    Path(id): Path<String>,
    Query(trust): Query<Trust>,
) -> Result<StatusCode, ApiError> {
    let channel = state.channel(&id)?;
    if !trust.trust_state && !state.confirmed.has(&channel) {
        return Err(unconfirmed());
    }
    state.confirmed.trust(&channel);
    let (name, peer) = (channel.user_channel_id, channel.counterparty_node_id);
    let reason = "the other side closes alone".to_owned();
    let closed = state.ask(move |node| node.force_close_channel(&name, peer, Some(reason)));
    closed.await?.map_err(unexpected)?;
    if let Some(funding) = channel.funding_txo {
        let noted = state.confirmed.note_closed(funding, true);
        noted.map_err(ApiError::internal)?;
        if !state.chain.wait_for_close(funding).await {
            let detail = "The channel is closed, but the explorer does not show its state yet; the node keeps sending it.";
            return Err(BroadcastProblem::Unseen.error(detail));
        }
    }
    Ok(StatusCode::ACCEPTED)
}

fn unconfirmed() -> ApiError {
    let detail = "The peer has not connected since the node started, so nothing proves that the node has the \
                  channel's latest state. Broadcasting a revoked state loses all funds in the channel.";
    ChannelProblem::Unconfirmed.error(detail).with_hint(
        "Wait until it connects. If the data directory was never restored from a copy, close with trust_state \
         (--trust-state).",
    )
}
