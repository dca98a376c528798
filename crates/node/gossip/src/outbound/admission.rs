//! Whether a session signs, and whether its peer may be one.

use std::time::Duration;

use synod_api::hex::NodeIdHex;
use tokio::time::timeout;

use super::error::SessionError;
use super::session::Session;
use crate::backend::NodeBackend;
use crate::member::{Access, MemberError, MemberId, Members};

/// How long the admitted keys may take to follow the downloaded blocks.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(5);
/// Why a peer is refused or dropped.
pub(super) const NOT_ADMITTED: &str = "the peer is neither a member nor a listed follower";

impl<N: NodeBackend> Session<N> {
    /// Exchanges the first handshakes, signed if either side requires it; returns the session.
    pub(super) async fn open_session(&mut self) -> Result<NodeIdHex, SessionError> {
        let Some(members) = self.context.members.clone() else {
            return self.handshake().await;
        };
        self.record_key(None);
        let access = members.access();
        if access == Access::Open {
            match self.handshake().await {
                Err(SessionError::Client(error))
                    if error.code() == Some(MemberError::Missing.code()) => {}
                unsigned => return unsigned,
            }
        }
        match self.client.clone().authenticate(&members).await {
            Err(error) if error.is_not_found() && access == Access::Closing && self.is_manual() => {
            }
            signing => self.client = signing?,
        }
        let key = self.client.member();
        self.record_key(key);
        let session = self.handshake().await?;
        if key.is_some_and(|key| !members.contains(&key)) {
            self.client = self.client.clone().with_session(session);
            self.catch_up(&members, key).await?;
        }
        Ok(session)
    }

    fn record_key(&self, key: Option<MemberId>) {
        let registry = &self.context.registry;
        registry.update(self.peer.id, |state| state.member = key);
    }

    /// Downloads the blocks of a peer with an unknown key, which may have joined while this node was down.
    ///
    /// Security: the members' certificates prove the blocks. Until these make the peer a member, it is sent block
    /// hashes, but no block, transaction, vote or other node's address.
    async fn catch_up(&self, members: &Members, key: Option<MemberId>) -> Result<(), SessionError> {
        self.sync_if_behind().await?;
        timeout(ADMISSION_TIMEOUT, members.until_allowed_is(true, key))
            .await
            .map_err(|_| SessionError::Unusable(NOT_ADMITTED))
    }
}
