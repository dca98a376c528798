//! `POST /p2p/v1/handshake`.

use std::net::IpAddr;

use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use serde::Serialize;
use synod_api::hex::NodeIdHex;
use synod_api::p2p::{Handshake, HandshakeResponse, PROTOCOL_VERSION};
use synod_api::{HashHex, NumberHex};
use synod_gossip::{HandshakeError, NodeIdentity, WithInstance};
use synod_service::{ApiError, Json};
use utoipa::ToSchema;

use super::member_auth::RequestMember;
use super::session::{SessionToken, SourceAddress};
use crate::amendments::listed;
use crate::clock;
use crate::http::problems::HandshakeProblem;
use crate::state::AppState;

/// A node's response to a handshake, with the network that the node belongs to.
#[derive(Serialize, ToSchema)]
pub(crate) struct InstanceHandshakeResponse {
    /// The node's identity, tip, amendments and settings.
    #[serde(flatten)]
    message: HandshakeResponse,
    /// The id of its network of `synod up`, if it belongs to one.
    #[serde(skip_serializing_if = "Option::is_none")]
    instance: Option<HashHex>,
}

/// Refuses a caller without the peer key, if the node has one.
pub(crate) struct HasPeerKey;

impl FromRequestParts<AppState> for HasPeerKey {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &AppState) -> Result<Self, ApiError> {
        match &state.peer_key {
            Some(key) if key.check(&parts.headers).is_err() => Err(HandshakeProblem::OutsidePeer.error(
                "This node belongs to a network of `synod up --listen`. An outside peer connects to the address of \
                 --listen, which needs --accept-peers.",
            )),
            _ => Ok(Self),
        }
    }
}

/// Handles a handshake: refuses peers on another chain, and connects back to those that listen.
#[utoipa::path(
    post, path = "/p2p/v1/handshake", tag = "p2p", operation_id = "shakeHands",
    summary = "Open a session",
    description = "Introduces the peer and returns this node's identity. The `session` of the \
                   response is a secret with which the peer identifies itself in the header \
                   `x-synod-session`. A peer that sends it with another handshake keeps its \
                   session. Nodes that belong to a network of `synod up` add its id as `instance`, \
                   and refuse another one.",
    request_body = Handshake,
    responses(
        (status = 200, description = "The handshake of this node", body = InstanceHandshakeResponse),
        HandshakeProblem,
    )
)]
pub(crate) async fn handshake(
    State(state): State<AppState>,
    _: HasPeerKey,
    SourceAddress(address): SourceAddress,
    SessionToken(known): SessionToken,
    RequestMember(member): RequestMember,
    Json(theirs): Json<WithInstance<Handshake>>,
) -> Result<Json<InstanceHandshakeResponse>, ApiError> {
    if let Some(height) = state.monitor.check_recoveries(address, &theirs.message) {
        return Err(HandshakeProblem::MissingRecovery.error(format!(
            "The network was recovered at height {height}; get the chain spec with that recovery."
        )));
    }
    let mut fresh = [0; 16];
    getrandom::fill(&mut fresh).map_err(ApiError::internal)?;
    let fresh = NodeIdHex::from_bytes(fresh);
    let identity = state.peers.identity();
    let accepted = state
        .peers
        .inbound()
        .accept_handshake(address, theirs, known, fresh)
        .map_err(|error| refusal(error, identity))?;
    if let Some(member) = member {
        state.peers.registry().set_member(accepted.id, member);
    }
    let mut response = HandshakeResponse::from(own_handshake(&state, address, accepted.session));
    response.amendments = listed(&state.spec);
    response.settings = Some(crate::monitor::settings::shared(&state.spec));
    Ok(Json(InstanceHandshakeResponse {
        message: response,
        instance: state.peers.addresses().instance(),
    }))
}

fn refusal(error: HandshakeError, identity: &NodeIdentity) -> ApiError {
    match error {
        HandshakeError::OtherChain => {
            let chain = format!("{} ({})", identity.network, identity.chain_id);
            HandshakeProblem::OtherChain.error(format!("This node is on {chain}."))
        }
        HandshakeError::OtherInstance => HandshakeProblem::OtherChain.error(
            "This node belongs to another network of `synod up`. To move an outside node there, stop it and \
             delete its peers.json.",
        ),
        HandshakeError::OtherVersion => HandshakeProblem::OtherVersion.error(format!(
            "This node uses version {PROTOCOL_VERSION} of the protocol."
        )),
        HandshakeError::SelfConnection => {
            HandshakeProblem::Itself.error("This is the node itself.")
        }
        HandshakeError::TooLong => {
            ApiError::bad_request("The handshake's field `agent` or `marks` is too long.")
        }
        HandshakeError::NoRoom => ApiError::overloaded("The limit of peers is reached."),
    }
}

fn own_handshake(state: &AppState, peer: IpAddr, session: NodeIdHex) -> Handshake {
    let identity = state.peers.identity();
    let view = state.chain.view();
    Handshake {
        protocol_version: PROTOCOL_VERSION,
        chain_id: identity.chain_id,
        network: identity.network.clone(),
        agent: identity.agent.clone(),
        node_id: identity.node_id,
        listen_url: identity.url_for(peer),
        session: Some(session),
        marks: Vec::new(),
        height: view.height.0,
        prune_height: state.chain.prune_height(),
        best_block_hash: HashHex::from_internal(view.hash.to_bytes()),
        chainwork: NumberHex::from_bytes(view.chainwork.to_be_bytes()),
        time: clock::now(),
    }
}
