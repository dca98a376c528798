//! Authentication in a permissioned network: requests have to be signed by a member, and responses
//! are signed.

use std::convert::Infallible;

use axum::body::Body;
use axum::extract::{FromRequestParts, Request, State};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use synod_api::p2p::{MEMBER_HEADER, SESSION_HEADER};
use synod_gossip::member::{Access, ResponseSigner, SignableRequest, VerifiedRequest};
use synod_gossip::{MemberError, MemberId};
use synod_primitives::Height;
use synod_service::ApiError;
use synod_service::docs::with_problems;
use synod_service::extract::read_body;
use utoipa_axum::router::OpenApiRouter;

use super::session::{SourceAddress, session_of};
use crate::state::AppState;

synod_service::problems! {
    /// Why a request between members is refused.
    MemberProblem {
        /// In a permissioned network: the request has no fresh signature of a member; `code` gives the reason
        NotSigned = 401,
        /// In a network with members: the key that signed the request is neither a member's nor a listed follower's
        NotMember = 403,
    }
}

/// Verifies signed requests if this node has a key, and refuses other requests unless it is open.
pub(super) fn require_member(
    routes: OpenApiRouter<AppState>,
    state: Option<&AppState>,
) -> OpenApiRouter<AppState> {
    let routes = with_problems::<MemberProblem, _>(routes);
    match state.filter(|it| it.peers.members().is_some()) {
        Some(state) => {
            routes.route_layer(middleware::from_fn_with_state(state.clone(), authenticate))
        }
        None => routes,
    }
}

/// Converts the refusal of a request.
pub(super) fn refusal(error: MemberError) -> ApiError {
    let status = match error {
        MemberError::Unknown => StatusCode::FORBIDDEN,
        _ => StatusCode::UNAUTHORIZED,
    };
    ApiError::new(status, error.code(), format!("{error}."))
}

/// The member that signed a request; `None` for an unsigned one.
pub(super) struct RequestMember(pub(super) Option<MemberId>);

impl FromRequestParts<AppState> for RequestMember {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &AppState) -> Result<Self, Infallible> {
        Ok(Self(
            parts.extensions.get::<VerifiedRequest>().map(|it| it.from),
        ))
    }
}

/// The greatest height whose header or block the sender of a request may get; `None` if there is no such limit.
pub(crate) struct LastHeight(pub(super) Option<Height>);

impl FromRequestParts<AppState> for LastHeight {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, state: &AppState) -> Result<Self, Infallible> {
        let RequestMember(key) = RequestMember::from_request_parts(parts, state).await?;
        let members = state.peers.members();
        Ok(Self(members.and_then(|it| it.last_height(key))))
    }
}

async fn authenticate(State(state): State<AppState>, request: Request, next: Next) -> Response {
    let Some(members) = state.peers.members() else {
        return next.run(request).await;
    };
    if members.access() == Access::Open && !request.headers().contains_key(MEMBER_HEADER) {
        return next.run(request).await;
    }
    // The extensions have the route's limit for the body.
    let (mut parts, body) = request.into_parts();
    let bytes = match read_body(Request::from_parts(parts.clone(), body)).await {
        Ok(bytes) => bytes,
        Err(error) => return error.into_response(),
    };
    let signed = match check(&state, &parts, &bytes) {
        Ok(signed) => signed,
        Err(error) => {
            let SourceAddress(address) = SourceAddress::of(&parts);
            state
                .peers
                .inbound()
                .log_refusal(address, &error.to_string());
            return refusal(error).into_response();
        }
    };
    parts.extensions.insert(signed);
    let response = next
        .run(Request::from_parts(parts, Body::from(bytes)))
        .await;
    if response.status().is_success() {
        seal(response, members.sign_response(&signed))
    } else {
        response
    }
}

fn check(state: &AppState, parts: &Parts, body: &[u8]) -> Result<VerifiedRequest, MemberError> {
    let Some(members) = state.peers.members() else {
        return Err(MemberError::Missing);
    };
    let text = |name: &str| parts.headers.get(name).and_then(|it| it.to_str().ok());
    let target = parts.uri.path_and_query().map_or("", |it| it.as_str());
    let asked = SignableRequest {
        method: parts.method.as_str(),
        target,
        session: text(SESSION_HEADER).unwrap_or_default(),
        content_type: text(header::CONTENT_TYPE.as_str()).unwrap_or_default(),
        body,
    };
    let signed = members.verify(text(MEMBER_HEADER), &asked)?;
    if let Some(session) = session_of(parts) {
        let changes_state = changes_state(&parts.method, parts.uri.path());
        state
            .peers
            .registry()
            .check_member_order(session, &signed, changes_state)
            .map_err(|error| members.count_refusal(error))?;
    }
    Ok(signed)
}

/// Returns whether a request changes the state of this node, so that its order matters.
fn changes_state(method: &Method, path: &str) -> bool {
    let route = path.trim_start_matches("/p2p/v1/");
    let is_query = matches!(route, "headers" | "blocks" | "transactions")
        || route.starts_with("blocks/") && route.ends_with("/transactions");
    *method == Method::POST && !is_query
}

/// Signs a response chunk by chunk; an incomplete one lacks the last chunk.
fn seal(response: Response, signer: ResponseSigner) -> Response {
    let (mut parts, body) = response.into_parts();
    parts.headers.remove(header::CONTENT_LENGTH);
    let start = Some((body.into_data_stream(), signer));
    let pieces = stream::try_unfold(start, |open| async move {
        let Some((mut body, mut signer)) = open else {
            return Ok(None);
        };
        match body.next().await {
            Some(chunk) => {
                let bytes = signer.push(&chunk?);
                Ok::<_, axum::Error>(Some((bytes, Some((body, signer)))))
            }
            None => Ok(Some((signer.finish(), None))),
        }
    });
    Response::from_parts(parts, Body::from_stream(pieces))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_queries_may_arrive_in_another_order() {
        let is_command = |method, path: &str| changes_state(&method, &format!("/p2p/v1/{path}"));
        for query in [
            "headers",
            "blocks",
            "transactions",
            "blocks/00/transactions",
        ] {
            assert!(!is_command(Method::POST, query), "{query}");
        }
        assert!(!is_command(Method::GET, "stream"));
        for command in [
            "handshake",
            "announce",
            "addresses",
            "compact",
            "compact/00/fill",
            "compact/00/whole",
            "push/headers",
            "push/blocks",
            "push/transactions",
        ] {
            assert!(is_command(Method::POST, command), "{command}");
        }
    }
}
