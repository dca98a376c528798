//! `GET /p2p/v1/member`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::hex::NodeIdHex;
use synod_api::p2p::MemberHello;
use synod_service::{ApiError, Json, Query};
use utoipa::IntoParams;

use super::member_auth::{MemberProblem, refusal};
use super::session::SourceAddress;
use crate::http::problems::AbsentProblem;
use crate::state::AppState;

/// The query of the route.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct MemberQuery {
    /// The requesting member's X-only key.
    from: HashHex,
    /// A random number that the signature of the response covers.
    nonce: NodeIdHex,
}

/// Returns which member this node is.
#[utoipa::path(
    get, path = "/p2p/v1/member", tag = "p2p", operation_id = "sayHello",
    summary = "Get a node's member identity",
    description = "In a permissioned network every other request between nodes is signed by its \
                   sender in the header `x-synod-member`. The signature covers the key and the \
                   run of the receiver, which this response contains, and a growing number. The \
                   response is signed as well.",
    params(MemberQuery),
    responses(
        (status = 200, description = "This node's member identity", body = MemberHello),
        MemberProblem,
        AbsentProblem,
    )
)]
pub(crate) async fn identify_member(
    State(state): State<AppState>,
    SourceAddress(address): SourceAddress,
    Query(query): Query<MemberQuery>,
) -> Result<Json<MemberHello>, ApiError> {
    let members = state.peers.members();
    let members =
        members.ok_or_else(|| AbsentProblem::NotFound.error("This node has no member key."))?;
    members
        .hello(query.from, query.nonce)
        .map(Json)
        .map_err(|error| {
            state
                .peers
                .inbound()
                .log_refusal(address, &error.to_string());
            refusal(error)
        })
}
