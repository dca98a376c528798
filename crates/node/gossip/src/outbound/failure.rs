//! Handling of failed connections: penalties, logging and giving up.

use super::error::SessionError;
use super::session::Session;
use crate::backend::NodeBackend;
use crate::client::ClientError;
use crate::registry::{Origin, penalty};

impl<N: NodeBackend> Session<N> {
    /// Records why the connection ended; returns whether the session is over.
    pub(super) fn record_failure(&self, error: &SessionError) -> bool {
        let registry = &self.context.registry;
        let origin = self.origin();
        let why = self.penalize(error);
        registry.clear_client(self.peer.id);
        self.log_failure(&why);
        let is_unreachable = matches!(
            error,
            SessionError::Client(_) | SessionError::Unusable(_) | SessionError::Interrupted(_)
        );
        if is_unreachable {
            self.context.addresses.book().record_failure(&self.url);
        }
        // A peer of the address book is replaced by another one.
        let is_over = match origin {
            Some(Origin::Configured) => false,
            Some(Origin::Once) => is_unreachable,
            Some(Origin::Feeler) | None => true,
            Some(_) => {
                is_unreachable
                    || matches!(error, SessionError::Stalled | SessionError::Misbehavior(_))
            }
        };
        if is_over {
            registry.drop_peer(self.peer.id);
            self.context.addresses.request_dial();
        }
        is_over
    }

    /// Penalizes the peer if it is to blame; returns the reason in words.
    fn penalize(&self, error: &SessionError) -> String {
        let penalize = |points, why: &str| {
            let registry = &self.context.registry;
            registry.penalize(self.peer.id, points, why);
        };
        match error {
            SessionError::Client(ClientError::Malformed(why)) => {
                penalize(penalty::MALFORMED, why);
                why.clone()
            }
            SessionError::Client(error @ ClientError::TooLong) => {
                penalize(penalty::MALFORMED, "an oversized response");
                error.to_string()
            }
            SessionError::Client(error) => error.reason(self.context.members.is_some()),
            SessionError::Unusable(why) | SessionError::Interrupted(why) => (*why).to_owned(),
            SessionError::Stalled => "the peer sends blocks too slowly".to_owned(),
            SessionError::Busy => "this node is busy".to_owned(),
            SessionError::Misbehavior(why) => {
                penalize(penalty::PROTOCOL_VIOLATION, why);
                (*why).to_owned()
            }
            SessionError::FeelerSucceeded => "the address works".to_owned(),
        }
    }

    /// Records the reason, and logs it: for a peer that was connected, and once for each reason why a
    /// configured peer cannot be connected to. Other addresses often do not work.
    fn log_failure(&self, why: &str) {
        let registry = &self.context.registry;
        let state = registry.update(self.peer.id, |state| {
            let is_new = state.origin.is_manual() && state.logged_error.as_deref() != Some(why);
            state.last_error = Some(why.to_owned());
            state.was_reached = state.is_connected;
            (std::mem::take(&mut state.is_connected), is_new)
        });
        let (was_connected, is_new) = state.unwrap_or_default();
        if !(was_connected || is_new) || !registry.may_log() {
            return;
        }
        registry.update(self.peer.id, |state| {
            state.logged_error = Some(why.to_owned());
        });
        if was_connected {
            tracing::info!(peer = %self.url, why, "lost the connection to a peer");
        } else if self.origin() == Some(Origin::Once) {
            tracing::warn!(peer = %self.url, why, "cannot connect to a peer");
        } else {
            tracing::warn!(peer = %self.url, why, "cannot connect to a peer; trying again");
        }
    }
}
