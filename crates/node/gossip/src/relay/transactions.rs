//! Transactions that peers announce and send.

use std::sync::{MutexGuard, PoisonError};

use bytes::Bytes;
use synod_primitives::{PeerId, Transaction, Wtxid};

use super::Relay;
use super::rejected::RejectedTransactions;
use crate::backend::{NodeBackend, Verdict};
use crate::client::{AnnouncementReply, TransactionsReply};
use crate::registry::penalty;

impl<N: NodeBackend> Relay<N> {
    fn rejected(&self) -> MutexGuard<'_, RejectedTransactions> {
        self.rejected.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Announces transactions to all peers that do not have them, and forwards them to fellow members.
    pub fn announce_transactions(&self, wtxids: &[Wtxid]) {
        self.registry.forward_to_members(wtxids);
        self.registry.announce(&[], |outbox| {
            for wtxid in wtxids {
                outbox.push_transaction(*wtxid);
            }
        });
    }

    /// Announces transactions also to the peers that have heard of them, and may have refused them then.
    pub fn announce_again(&self, wtxids: &[Wtxid]) {
        let now = self.clock.now_ms();
        self.registry
            .announce(&[], |outbox| outbox.retry_later(wtxids, now));
    }

    /// Decides which of the announced transactions to request.
    pub fn handle_announcement(&self, peer: PeerId, wtxids: &[Wtxid]) -> AnnouncementReply {
        let tip = self.node.tip();
        let mut unknown = Vec::new();
        {
            let mut rejected = self.rejected();
            rejected.set_tip(tip.hash);
            for wtxid in wtxids {
                if !rejected.contains(wtxid) && !self.node.knows_transaction(*wtxid) {
                    unknown.push(*wtxid);
                }
            }
        }
        self.registry.mark_known(peer, |outbox| {
            for wtxid in wtxids {
                outbox.mark_transaction_known(*wtxid);
            }
        });
        let now = self.clock.now_ms();
        self.outstanding.transactions().request(peer, &unknown, now)
    }

    /// Ends the requests of transactions that arrived, and returns those that were requested; none when
    /// one is malformed.
    fn take_requested(&self, peer: PeerId, raws: &[Bytes]) -> Vec<Transaction> {
        let decoded: Result<Vec<_>, _> = raws.iter().map(Transaction::decode).collect();
        let Ok(mut transactions) = decoded else {
            self.registry
                .penalize(peer, penalty::MALFORMED, "a malformed transaction");
            return Vec::new();
        };
        if self.registry.has_member_peers() {
            // A forwarded transaction is its own announcement, and passes the same filters and limits.
            let wtxids: Vec<Wtxid> = transactions.iter().map(Transaction::wtxid).collect();
            self.handle_announcement(peer, &wtxids);
        }
        // Security: a transaction that was not requested costs no more than its hash.
        let mut requests = self.outstanding.transactions();
        transactions.retain(|tx| requests.receive(peer, tx.wtxid(), tx.txid()));
        transactions
    }

    /// Processes transactions that were requested from a peer, or forwarded to this member.
    pub async fn handle_transactions(&self, peer: PeerId, raws: Vec<Bytes>) -> TransactionsReply {
        let requested = self.take_requested(peer, &raws);
        if requested.is_empty() {
            return TransactionsReply::default();
        }
        let wtxids: Vec<Wtxid> = requested.iter().map(Transaction::wtxid).collect();
        let verdicts = self.node.submit_transactions(peer, requested).await;
        let mut retry = Vec::new();
        let mut missing = Vec::new();
        for (wtxid, result) in wtxids.iter().zip(verdicts) {
            match result.verdict {
                Verdict::Accepted => self.registry.record_new_transaction(peer),
                Verdict::Orphan => {
                    retry.push(*wtxid);
                    missing.extend(result.missing_parents);
                }
                Verdict::Unavailable => retry.push(*wtxid),
                Verdict::Declined | Verdict::Mutated => self.rejected().insert(*wtxid),
                Verdict::Misbehavior => {
                    self.rejected().insert(*wtxid);
                    let why = "an invalid transaction";
                    self.registry
                        .penalize(peer, penalty::INVALID_TRANSACTION, why);
                }
            }
        }
        let now = self.clock.now_ms();
        let mut requests = self.outstanding.transactions();
        let parents = requests.request_parents(peer, &missing, now);
        TransactionsReply { retry, parents }
    }
}
