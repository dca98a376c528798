//! The browsers that have signed in.
//!
//! Security: a browser proves its session with a bearer token that it keeps in local storage. A cookie would also be sent
//! to every other port of the host, and with the requests of other sites. The token is random and exists only in this
//! process, so it opens no other service, and no snapshot or backup brings back one that was revoked.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::http::{HeaderMap, header};
use synod_service::{ApiError, Token};

use super::Explorer;
use super::access::Role;

/// The most sessions; the oldest ends for a new one.
const MAX_SESSIONS: usize = 256;

/// The sessions, the oldest first. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Sessions(Arc<Mutex<VecDeque<Session>>>);

struct Session {
    token: Token,
    credential: Credential,
}

/// What a browser has signed in with.
enum Credential {
    /// The control token of `synod up`, or the code of its link.
    Operator,
    /// A header with the explorer's token. It is checked at each use, because SIGHUP can replace that token.
    ExplorerToken(HeaderMap),
}

impl fmt::Debug for Sessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sessions").finish_non_exhaustive()
    }
}

impl Sessions {
    fn lock(&self) -> MutexGuard<'_, VecDeque<Session>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn open(&self, credential: Credential) -> Result<Token, ApiError> {
        let token = Token::generate().map_err(ApiError::internal)?;
        let mut sessions = self.lock();
        if sessions.len() == MAX_SESSIONS {
            sessions.pop_front();
        }
        sessions.push_back(Session {
            token: token.clone(),
            credential,
        });
        Ok(token)
    }

    /// Ends the session of a request, if it has one.
    pub(crate) fn close(&self, headers: &HeaderMap) {
        self.lock().retain(|it| it.token.check(headers).is_err());
    }

    /// Returns the role of a request's session.
    fn role(&self, headers: &HeaderMap, explorer_token: &Token) -> Option<Role> {
        if !headers.contains_key(header::AUTHORIZATION) {
            return None;
        }
        let sessions = self.lock();
        let session = sessions.iter().find(|it| it.token.check(headers).is_ok())?;
        match &session.credential {
            Credential::Operator => Some(Role::Operator),
            Credential::ExplorerToken(sent) => {
                explorer_token.check(sent).is_ok().then_some(Role::Editor)
            }
        }
    }
}

impl Explorer {
    /// Opens a session for a request with the control token, the unused code of the link, or the explorer's token.
    ///
    /// Security: a session opens no further one, which would outlast its sign-out.
    pub(crate) fn sign_in(&self, headers: &HeaderMap) -> Result<Token, ApiError> {
        let console = self.console.as_ref();
        if console.is_some_and(|it| it.operator.admits(headers)) {
            return self.sessions.open(Credential::Operator);
        }
        self.token.check(headers)?;
        let sent = headers.get(header::AUTHORIZATION);
        let sent = sent.map(|it| (header::AUTHORIZATION, it.clone()));
        self.sessions
            .open(Credential::ExplorerToken(HeaderMap::from_iter(sent)))
    }

    /// Returns the role that a request has by its session, or by the explorer's token.
    pub(crate) fn proven_role(&self, headers: &HeaderMap) -> Option<Role> {
        let by_token = || self.token.check(headers).is_ok().then_some(Role::Editor);
        self.sessions.role(headers, &self.token).or_else(by_token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sending(token: &Token) -> HeaderMap {
        let value = format!("Bearer {}", token.reveal()).parse();
        HeaderMap::from_iter([(header::AUTHORIZATION, value.expect("a header"))])
    }

    #[test]
    fn only_the_oldest_session_ends_past_the_limit() {
        let (sessions, own) = (Sessions::default(), Token::generate().expect("a token"));
        let open = || sending(&sessions.open(Credential::Operator).expect("a session"));
        let all: Vec<HeaderMap> = (0..MAX_SESSIONS).map(|_| open()).collect();
        assert_eq!(sessions.role(&all[0], &own), Some(Role::Operator));
        open();
        assert_eq!(sessions.role(&all[0], &own), None);
        assert_eq!(sessions.role(&all[1], &own), Some(Role::Operator));
    }

    #[test]
    fn a_session_ends_with_the_token_that_opened_it() {
        let [old, new] = [(); 2].map(|()| Token::generate().expect("a token"));
        let sessions = Sessions::default();
        let opened = sessions.open(Credential::ExplorerToken(sending(&old)));
        let request = sending(&opened.expect("a session"));
        assert_eq!(sessions.role(&request, &old), Some(Role::Editor));
        assert_eq!(sessions.role(&request, &new), None);
    }
}
