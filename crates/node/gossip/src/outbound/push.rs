//! Pushing this node's chain to a peer that may prefer it: headers first, then the blocks that it
//! requests.
//!
//! That is how a node that accepts no connections provides its blocks; the peer treats it as a source
//! like any other.

use std::time::Duration;

use bytes::Bytes;
use synod_api::p2p::{MAX_HEADERS, MAX_REQUESTED_BLOCKS, Posted};
use synod_primitives::{BlockHash, Header, Height};
use tokio::time::sleep;

use super::error::SessionError;
use super::session::Session;
use crate::backend::NodeBackend;
use crate::wire::BLOCKS_RESPONSE_BYTES;

/// The most pages of headers that are pushed in a row.
const MAX_PAGES: usize = 10_000;
/// The most requests for the blocks of one page.
const MAX_BLOCK_REQUESTS: usize = 10_000;
/// The longest wait that a peer may request.
const LONGEST_WAIT: Duration = Duration::from_secs(1);

impl<N: NodeBackend> Session<N> {
    /// Pushes the chain to a peer that may prefer it.
    pub(super) async fn push_if_ahead(&self) -> Result<(), SessionError> {
        let Some(theirs) = self.peer_tip() else {
            return Ok(());
        };
        let node = &self.context.node;
        if theirs.hash == node.tip().hash || !node.should_offer(theirs).await {
            return Ok(());
        }
        self.push_chain().await
    }

    /// Pushes the chain from the last block that the peer has in common.
    pub(super) async fn push_chain(&self) -> Result<(), SessionError> {
        let node = &self.context.node;
        let Some(theirs) = self.peer_tip() else {
            return Ok(());
        };
        let mut page = self.page_after(theirs.hash).await;
        if page.is_none() {
            // The peer's tip is not on this node's chain: the peer's next header after the fork names it.
            let locator = node.locator().await;
            let theirs = self.client.headers(&locator).await?.headers;
            let Some((first, _)) = theirs.first() else {
                return Ok(());
            };
            let fork = first.previous_block_hash;
            page = self.page_after(fork).await;
        }
        for _ in 0..MAX_PAGES {
            let Some(headers) = page.filter(|it| !it.is_empty()) else {
                return Ok(());
            };
            let reply = self.client.push_headers(&headers).await?;
            let next = reply.next;
            self.push_blocks(reply).await?;
            let Some(next) = next else {
                return Ok(());
            };
            let next = BlockHash::from_bytes(next.to_internal());
            page = self.page_after(next).await;
        }
        Ok(())
    }

    /// Returns the greatest height that the peer may get, if that is limited.
    fn last_height(&self) -> Option<Height> {
        let members = self.context.members.as_ref()?;
        members.last_height(self.client.member())
    }

    async fn page_after(&self, after: BlockHash) -> Option<Vec<(Header, Bytes)>> {
        let node = &self.context.node;
        node.headers_after(after, MAX_HEADERS, self.last_height())
            .await
    }

    /// Pushes the blocks that the peer requests in its replies.
    async fn push_blocks(&self, mut reply: Posted) -> Result<(), SessionError> {
        for _ in 0..MAX_BLOCK_REQUESTS {
            if reply.send.len() > MAX_REQUESTED_BLOCKS {
                return Err(SessionError::Misbehavior("it requests too many blocks"));
            }
            if reply.send.is_empty() {
                if reply.wait_ms == 0 {
                    return Ok(());
                }
                sleep(Duration::from_millis(reply.wait_ms).min(LONGEST_WAIT)).await;
            }
            let raws = self.load_blocks(&reply).await;
            if raws.is_empty() && !reply.send.is_empty() {
                return Ok(());
            }
            reply = self.client.push_blocks(&raws).await?;
        }
        Ok(())
    }

    /// Loads the first requested blocks, up to the size of one message.
    async fn load_blocks(&self, reply: &Posted) -> Vec<Bytes> {
        let mut raws: Vec<Bytes> = Vec::new();
        let mut bytes = 0;
        for hash in &reply.send {
            let hash = BlockHash::from_bytes(hash.to_internal());
            let Some(raw) = self.context.node.raw_block(hash, self.last_height()).await else {
                break;
            };
            if !raws.is_empty() && bytes + raw.len() > BLOCKS_RESPONSE_BYTES {
                break;
            }
            bytes += raw.len();
            raws.push(raw);
        }
        raws
    }
}
