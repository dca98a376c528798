//! `POST /v1/channels/{id}/close`.

use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::{ChannelDetails, Node, NodeError, PeerDetails};
use synod_service::{ApiError, Path};

use super::is_closing;
use crate::balance::Lines;
use crate::http::problems::{BroadcastProblem, ChannelProblem, unexpected};
use crate::state::State;

/// Close a channel cooperatively
///
/// Both sides sign one transaction that pays each its part. It needs a connection. Responds when the explorer has the
/// transaction, or at once if payments in flight have to end first; until then the channel is listed as `closing`.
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
        BroadcastProblem,
    ),
)]
pub(crate) async fn close(
    Extract(state): Extract<State>,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    let channel = state.channel(&id)?;
    if is_closing(&channel) {
        return Ok(StatusCode::ACCEPTED);
    }
    let mut peers = state.node.list_peers().into_iter();
    let peer = peers.find(|it| it.node_id == channel.counterparty_node_id && it.is_connected);
    let peer = peer.ok_or_else(offline)?;
    let (funding, is_outgoing) = (channel.funding_txo, state.relay.is_outgoing(&peer.address));
    let begun = state.ask(move |node| begin(node, &channel, peer, is_outgoing));
    let has_payments = begun.await?.map_err(|error| match error {
        NodeError::ChannelClosingFailed => ChannelProblem::Busy
            .error("The peer is reconnecting, or a payment is being added to the channel.")
            .with_hint("Try again."),
        other => unexpected(other),
    })?;
    // If only the peer is slow, the list of channels shows that the close goes on.
    if let Some(funding) = funding.filter(|_| !has_payments)
        && !state.chain.wait_for_close(funding).await
        && state.channel(&id).is_err()
    {
        let detail = "Both sides have closed the channel, but the explorer does not show that yet; the node keeps sending the transaction.";
        return Err(BroadcastProblem::Unseen.error(detail));
    }
    Ok(StatusCode::ACCEPTED)
}

/// Begins the close, and returns whether it has to wait for payments.
fn begin(
    node: &Node,
    channel: &ChannelDetails,
    peer: PeerDetails,
    is_outgoing: bool,
) -> Result<bool, NodeError> {
    node.close_channel(&channel.user_channel_id, peer.node_id)?;
    let lines = Lines::of(&node.list_balances());
    let has_payments = lines.in_flight(channel.channel_id).next().is_some();
    if has_payments && peer.is_persisted && is_outgoing {
        // The library has just forgotten the peer's address, which it needs to finish the close after a restart.
        if let Err(error) = node.connect(peer.node_id, peer.address, true) {
            tracing::warn!(%error, "cannot keep the address of a closing channel's peer");
        }
    }
    Ok(has_payments)
}

fn offline() -> ApiError {
    ChannelProblem::Offline
        .error("The peer is not connected, so a cooperative close is not possible.")
        .with_hint("Wait for it, or use POST /v1/channels/{id}/force-close (close --force).")
}
