//! Announcing transactions to a peer, and requesting those that it announces.

use std::collections::{BTreeSet, HashSet};

use bytes::Bytes;
use synod_api::p2p::MAX_REQUESTED_TRANSACTIONS;
use synod_primitives::{Transaction, Txid, Wtxid};

use super::error::SessionError;
use super::session::{Session, TransactionRetry};
use crate::backend::NodeBackend;
use crate::outbox::{MAX_QUEUED_RETRIES, MAX_RETRIES, RETRY_DELAY_MS};

/// The most requests for the transactions of one announcement.
const MAX_REQUESTS: usize = 64;
/// How many generations of parents are requested: no chain in a mempool is longer.
const MAX_GENERATIONS: usize = 25;

impl<N: NodeBackend> Session<N> {
    /// Announces transactions, and sends those that the peer requests.
    pub(super) async fn announce_transactions(&self, wtxids: &[Wtxid]) -> Result<(), SessionError> {
        let reply = self.client.announce_transactions(wtxids).await?;
        let mut retry = reply.retry;
        // Security: only announced transactions are sent, whatever the peer requests.
        let announced: HashSet<Wtxid> = wtxids.iter().copied().collect();
        let mut requested = reply.send;
        requested.retain(|it| announced.contains(it));
        retry.extend(self.send_transactions(&requested).await?);
        retry.retain(|it| announced.contains(it));
        let now = self.context.clock.now_ms();
        let sent: HashSet<Wtxid> = requested.into_iter().collect();
        self.context.registry.with_outbox(self.peer.id, |outbox| {
            outbox.cancel_forwarding(&sent);
            outbox.retry_later(&retry, now);
        });
        Ok(())
    }

    /// Sends those of the transactions that are still in the mempool; returns the ones to announce again.
    pub(super) async fn send_transactions(
        &self,
        wtxids: &[Wtxid],
    ) -> Result<Vec<Wtxid>, SessionError> {
        let mut retry = Vec::new();
        for part in wtxids.chunks(MAX_REQUESTED_TRANSACTIONS) {
            let raws = self.context.node.mempool_transactions(part);
            if !raws.is_empty() {
                retry.extend(self.send_with_parents(raws).await?);
            }
        }
        Ok(retry)
    }

    /// Sends transactions, then the ancestors that the peer lacks; returns the transactions to announce
    /// again.
    async fn send_with_parents(&self, mut raws: Vec<Bytes>) -> Result<Vec<Wtxid>, SessionError> {
        let mut retry = Vec::new();
        for _ in 0..MAX_GENERATIONS {
            let reply = self.client.send_transactions(&raws).await?;
            retry.extend(reply.retry);
            // Security: only parents of what was sent are sent, whatever the peer requests.
            let parents = parents_of(&raws);
            let mut requested = reply.parents;
            requested.retain(|it| parents.contains(it));
            requested.truncate(MAX_REQUESTED_TRANSACTIONS);
            raws = self.context.node.mempool_transactions_by_txid(&requested);
            if raws.is_empty() {
                break;
            }
        }
        Ok(retry)
    }

    /// Requests the announced transactions that this node needs; `attempts` is how often it has tried
    /// before.
    pub(super) async fn request_transactions(
        &mut self,
        wtxids: &[Wtxid],
        attempts: u8,
    ) -> Result<(), SessionError> {
        let id = self.peer.id;
        let wanted = self.context.relay.handle_announcement(id, wtxids);
        self.schedule_retry(&wanted.retry, attempts);
        let parts = wanted.send.chunks(MAX_REQUESTED_TRANSACTIONS);
        for part in parts.take(MAX_REQUESTS) {
            let raws = self.client.transactions(part).await?;
            let mut reply = self.context.relay.handle_transactions(id, raws).await;
            self.schedule_retry(&reply.retry, attempts);
            for _ in 0..MAX_GENERATIONS {
                if reply.parents.is_empty() {
                    break;
                }
                let raws = self.client.parents(&reply.parents).await?;
                reply = self.context.relay.handle_transactions(id, raws).await;
            }
        }
        Ok(())
    }

    fn schedule_retry(&mut self, wtxids: &[Wtxid], attempts: u8) {
        if attempts >= MAX_RETRIES {
            return;
        }
        let due_ms = self.context.clock.now_ms() + RETRY_DELAY_MS;
        let room = MAX_QUEUED_RETRIES.saturating_sub(self.retries.len());
        let retries = wtxids.iter().take(room).map(|wtxid| TransactionRetry {
            due_ms,
            wtxid: *wtxid,
            attempts: attempts + 1,
        });
        self.retries.extend(retries);
    }

    /// Requests the transactions again whose retry is due.
    pub(super) async fn retry_transactions(&mut self) -> Result<(), SessionError> {
        let now = self.context.clock.now_ms();
        let is_due = |it: &&TransactionRetry| it.due_ms <= now;
        let count = self.retries.iter().take_while(is_due).count();
        let due: Vec<TransactionRetry> = self.retries.drain(..count).collect();
        for attempts in 1..=MAX_RETRIES {
            let same = due.iter().filter(|it| it.attempts == attempts);
            let wtxids: Vec<Wtxid> = same.map(|it| it.wtxid).collect();
            if !wtxids.is_empty() {
                self.request_transactions(&wtxids, attempts).await?;
            }
        }
        Ok(())
    }
}

/// Returns the ids of the transactions that `raws` spend from.
fn parents_of(raws: &[Bytes]) -> BTreeSet<Txid> {
    let transactions = raws.iter().filter_map(|raw| Transaction::decode(raw).ok());
    transactions
        .flat_map(|it| {
            let parents = it.inputs().iter().map(|input| input.prevout.txid);
            parents.collect::<Vec<_>>()
        })
        .collect()
}
