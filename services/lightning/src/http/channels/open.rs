//! `POST /v1/channels`.

use std::time::Duration;

use axum::Extension;
use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::NodeError;
use synod_api::lightning::{LightningChannel, LightningEventKind, OpenChannel};
use synod_service::{ApiError, IdempotencyKey, Json};
use tokio::sync::broadcast;
use tokio::time::timeout;

use super::body;
use crate::http::peers::{parse_peer, unreachable};
use crate::http::problems::{
    BroadcastProblem, ChannelProblem, FundsProblem, PeerProblem, RepeatProblem, insufficient,
    interrupted, no_explorer, unexpected, unseen,
};
use crate::requests::SpendRequest;
use crate::state::{State, channel_name};

/// How long the other side has to agree to a channel.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(30);

/// Open a channel
///
/// Responds when both sides have signed and the explorer has the funding transaction. The channel can be used once that has the
/// confirmations that the channel requires.
#[utoipa::path(
    post,
    path = "/v1/channels",
    operation_id = "openChannel",
    tag = "channels",
    security(("bearer" = [])),
    request_body = OpenChannel,
    responses(
        (status = 201, description = "The channel.", body = LightningChannel),
        ChannelProblem,
        PeerProblem,
        FundsProblem,
        BroadcastProblem,
        RepeatProblem,
    ),
)]
pub(crate) async fn open(
    Extract(state): Extract<State>,
    key: Option<Extension<IdempotencyKey>>,
    Json(wanted): Json<OpenChannel>,
) -> Result<(StatusCode, Json<LightningChannel>), ApiError> {
    let (peer, address) = parse_peer(&wanted.peer)?;
    let address = state.relay.inner_address(&address);
    let sat = wanted.amount_sat.to_sat();
    let push_msat = wanted.push_sat.map(|it| it.to_sat().saturating_mul(1000));
    let _turn = state.chain.turn_to_spend().await.ok_or_else(no_explorer)?;
    let request = SpendRequest::new(&state, key, &wanted);
    if let Some(name) = request.earlier_result()? {
        return Ok((StatusCode::CREATED, Json(find_again(&state, &name).await?)));
    }
    request.begin().await?;
    // Before the channel begins, so that no event is missed.
    let happened = state.happened.subscribe();
    let opened = state.ask(move |node| match wanted.private {
        true => node.open_channel(peer, address, sat, push_msat, None),
        false => node.open_announced_channel(peer, address, sat, push_msat, None),
    });
    let id = match opened.await? {
        Ok(id) => id,
        Err(error) => {
            request.release()?;
            return Err(refusal(error));
        }
    };
    let name = channel_name(id.0);
    request.record(name.clone())?;
    match timeout(ACCEPT_TIMEOUT, outcome(happened, &name)).await {
        Ok(Some(reason)) => {
            request.release()?;
            Err(ChannelProblem::Refused.error(format!("{reason}.")))
        }
        Ok(None) => Ok((StatusCode::CREATED, Json(funded(&state, &name).await?))),
        // The key stays used, since the peer may have signed at the last moment.
        Err(_) => {
            // Otherwise the channel would be funded whenever the peer accepts it.
            let abandoned = state.ask(move |node| node.force_close_channel(&id, peer, None));
            abandoned.await?.map_err(unexpected)?;
            Err(ChannelProblem::Refused.error("The peer did not accept the channel in time."))
        }
    }
}

fn refusal(error: NodeError) -> ApiError {
    match error {
        NodeError::ConnectionFailed => unreachable(),
        NodeError::InsufficientFunds => insufficient(),
        NodeError::ChannelCreationFailed => ChannelProblem::Refused.error(
            "A channel needs at least 1000 satoshis, and the push amount must be less than that amount.",
        ),
        other => unexpected(other),
    }
}

/// Describes the channel of an earlier request.
async fn find_again(state: &State, id: &str) -> Result<LightningChannel, ApiError> {
    if state.channel(id).is_err() {
        return Err(interrupted(format!(
            "The first request with this key began the channel {id}, which has been closed or was never funded."
        )));
    }
    funded(state, id).await
}

/// Describes a channel once its funding transaction has arrived.
async fn funded(state: &State, id: &str) -> Result<LightningChannel, ApiError> {
    if let Some(funding) = state.channel(id)?.funding_txo
        && !state.chain.wait_for_transaction(funding.txid).await
    {
        return Err(unseen(funding.txid));
    }
    Ok(body(&state.channel(id)?))
}

/// Waits until a channel is funded, or until it was closed; returns why it was.
async fn outcome(
    mut happened: broadcast::Receiver<LightningEventKind>,
    wanted: &str,
) -> Option<String> {
    loop {
        match happened.recv().await {
            Ok(LightningEventKind::ChannelOpening { id, .. }) if id == wanted => return None,
            Ok(LightningEventKind::ChannelClosed { id, reason }) if id == wanted => {
                return Some(reason.unwrap_or_else(|| "The channel was closed".to_owned()));
            }
            Ok(_) => {}
            // The list of channels tells then.
            Err(_) => return None,
        }
    }
}
