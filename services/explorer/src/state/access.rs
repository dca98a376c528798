//! What a request may do. Handlers enforce the [`Role`] that pages show.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;

use tokio::net::TcpListener;

use super::Explorer;
use super::config::ExplorerConfig;
use crate::proxy;

/// What a viewer can do to become an editor.
pub(crate) const READ_ONLY_HINT: &str = "Send the explorer's token, or start it with --editable true. Under `synod up --listen`, \
     send the network's token.";

/// Each role includes the ones before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Role {
    /// Reads, broadcasts signed transactions and uses the faucet.
    Viewer,
    /// Sets names and mines on a development node.
    Editor,
    /// Controls a network of `synod up`.
    Operator,
}

/// The visitors who are editors without a token.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Editors {
    None,
    Local,
    All,
}

impl Editors {
    /// Unless configured, visitors are editors only where no other machine reaches the pages.
    pub(crate) fn new(config: &ExplorerConfig, listener: &TcpListener) -> Self {
        let is_local = listener
            .local_addr()
            .is_ok_and(|address| address.ip().is_loopback());
        match config.is_editable {
            Some(true) => Self::All,
            None if is_local
                && config.token.is_none()
                && config.access.allowed_hosts.is_empty() =>
            {
                Self::Local
            }
            _ => Self::None,
        }
    }
}

impl Role {
    pub(crate) fn may_edit(self) -> bool {
        self >= Self::Editor
    }

    pub(crate) fn new(explorer: &Explorer, request: &Parts) -> Self {
        if let Some(role) = explorer.proven_role(&request.headers) {
            return role;
        }
        match explorer.editors {
            Editors::All => Self::Editor,
            // Security: a proxy on the same machine connects from loopback for every visitor.
            Editors::Local if !proxy::is_forwarded(request) => Self::Editor,
            _ => Self::Viewer,
        }
    }
}

impl FromRequestParts<Explorer> for Role {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        explorer: &Explorer,
    ) -> Result<Self, Self::Rejection> {
        Ok(Self::new(explorer, parts))
    }
}
