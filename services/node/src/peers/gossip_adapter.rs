//! Connects the peer-to-peer protocol to the chain thread.

use bytes::Bytes;
use synod_gossip::download::scheduler::BLOCK_WINDOW;
use synod_gossip::{
    HeadersOutcome, MempoolPosition, NodeBackend, Progress, Ranking, Tip, TransactionVerdict,
    Verdict,
};
use synod_mempool::{Arrival, Options, Rejected, RejectionClass};
use synod_node_core::{
    Accepted, Admission, Blame, BlockStatus, Chain, Durability, HeaderSync, Placement, Refusal,
    SubmittedTransaction,
};
use synod_primitives::{BlockHash, Header, Height, PeerId, Transaction, Txid, Wtxid};
use synod_sqlite::Reader;

use super::{block_up_to, headers_after};
use crate::chain::ChainHandle;
use crate::locks::read;
use crate::stake::{StakeState, handle_messages};

/// Implements the node's side of [`synod_gossip`].
#[derive(Clone)]
pub struct GossipAdapter {
    chain: ChainHandle,
    reader: Reader,
    stake: StakeState,
    /// Whether invalid headers are declined without a penalty. Among test nodes, they are usually of a branch that was
    /// invalidated on only this one.
    pub(crate) tolerates_invalid_headers: bool,
}

impl GossipAdapter {
    /// Makes the adapter.
    #[must_use]
    pub fn new(chain: ChainHandle, reader: Reader, stake: StakeState) -> Self {
        Self {
            chain,
            reader,
            stake,
            tolerates_invalid_headers: false,
        }
    }

    /// Returns the last header of a page if a long download has it already. Every further connection repeats those
    /// headers, and processing them would end the import.
    async fn find_repeated(&self, page: &[(Header, Bytes)]) -> Option<BlockHash> {
        let last = page.last()?.0.block_hash();
        let is_repeated = self.chain.peek(move |chain| {
            let tree = chain.tree();
            chain.awaits_blocks(BLOCK_WINDOW)
                && tree
                    .find(last)
                    .is_some_and(|id| !tree.entry(id).record.status.is_failed())
        });
        is_repeated.await.ok()?.then_some(last)
    }

    /// Leaves out parents that are orphans themselves.
    fn without_orphans(&self, parents: &[Txid]) -> Vec<Txid> {
        let waiting = read(self.chain.waiting());
        let unknown = parents.iter().filter(|it| !waiting.holds(it));
        unknown.copied().collect()
    }
}

impl NodeBackend for GossipAdapter {
    type HeaderSync = HeaderSync;

    fn tip(&self) -> Tip {
        self.chain.view().tip()
    }

    fn ranking(&self) -> Ranking {
        self.chain.view().ranking
    }

    fn prune_height(&self) -> Option<u32> {
        self.chain.prune_height()
    }

    async fn describe_invalid(&self, hash: BlockHash) -> String {
        let record = self.reader.find_header(hash).await.ok().flatten();
        record
            .and_then(|it| describe_failure(&it.status))
            .unwrap_or_else(|| format!("block {hash} is invalid"))
    }

    async fn should_fetch(&self, theirs: Tip) -> bool {
        let query = self
            .chain
            .query(move |node, _| Ok(node.chain().should_fetch(&theirs)));
        query.await.unwrap_or(false)
    }

    async fn should_offer(&self, theirs: Tip) -> bool {
        let query = self
            .chain
            .query(move |node, _| Ok(node.chain().should_offer(&theirs)));
        query.await.unwrap_or(false)
    }

    async fn sync_progress(&self, best: BlockHash) -> Option<Progress> {
        let query = self.chain.peek(move |chain| chain.sync_progress(best));
        query.await.ok().flatten()
    }

    async fn locator(&self) -> Vec<BlockHash> {
        let locator = self.chain.query(|node, _| node.chain().locator());
        locator.await.unwrap_or_default()
    }

    async fn process_headers(
        &self,
        mut sync: HeaderSync,
        page: Vec<(Header, Bytes)>,
        has_more: bool,
    ) -> HeadersOutcome<HeaderSync> {
        if has_more && let Some(last) = self.find_repeated(&page).await {
            return HeadersOutcome {
                sync: HeaderSync::default(),
                verdict: Verdict::Accepted,
                refusal: None,
                next: Some(last),
                best: Some(last),
            };
        }
        let is_tolerant = self.tolerates_invalid_headers;
        let answer = self.chain.run(move |node, now| {
            let judged = node
                .chain_mut()
                .process_headers(&mut sync, &page, has_more, now);
            let verdict = match &judged {
                Ok(_) => Verdict::Accepted,
                Err(_) if is_tolerant => Verdict::Declined,
                Err(refusal) => blame(refusal),
            };
            let refusal = describe_refusal(node.chain(), &page, judged.as_ref().err());
            let step = judged.unwrap_or_default();
            Ok(HeadersOutcome {
                sync,
                verdict,
                refusal,
                next: step.next,
                best: step.best,
            })
        });
        answer.await.unwrap_or_else(|_| HeadersOutcome {
            sync: HeaderSync::default(),
            verdict: Verdict::Unavailable,
            refusal: None,
            next: None,
            best: None,
        })
    }

    async fn missing_blocks(&self, best: BlockHash, limit: usize) -> Vec<BlockHash> {
        let peeked = self.chain.peek(move |chain| {
            chain
                .awaits_blocks(BLOCK_WINDOW)
                .then(|| chain.missing_blocks(best, limit))
        });
        if let Ok(Some(missing)) = peeked.await {
            return missing;
        }
        // Correctness: when the download ends, its blocks must be verified and the tip published.
        let missing = self
            .chain
            .query(move |node, _| Ok(node.chain().missing_blocks(best, limit)));
        missing.await.unwrap_or_default()
    }

    async fn submit_block(&self, block: Bytes) -> Verdict {
        let answer = self.chain.run(move |node, now| {
            let verdicts = node.submit_blocks(&[block], now, Durability::Synced)?;
            Ok(verdicts.first().map(block_verdict))
        });
        answer.await.ok().flatten().unwrap_or(Verdict::Unavailable)
    }

    fn queue_block(&self, block: Bytes) -> impl Future<Output = Verdict> + Send + use<> {
        let verdict = self.chain.submit_bulk_block(block);
        async move {
            let verdict = verdict.await;
            verdict.map_or(Verdict::Unavailable, |it| block_verdict(&it))
        }
    }

    async fn knows_block(&self, hash: BlockHash) -> bool {
        let known = self.chain.query(move |node, _| {
            let status = node.chain().header(hash)?.map(|record| record.status);
            Ok(status.is_some_and(|status| status.has_block() || status.is_failed()))
        });
        // While the chain thread is busy nothing should be fetched.
        known.await.unwrap_or(true)
    }

    async fn headers_after(
        &self,
        after: BlockHash,
        limit: usize,
        last: Option<Height>,
    ) -> Option<Vec<(Header, Bytes)>> {
        let find = move |chain: &Chain| chain.active_height(after);
        let page = headers_after(&self.chain, &self.reader, limit, None, last, find);
        page.await.ok().flatten()
    }

    async fn raw_block(&self, hash: BlockHash, last: Option<Height>) -> Option<Bytes> {
        block_up_to(&self.reader, hash, last).await.ok().flatten()
    }

    fn visit_mempool(&self, visit: &mut dyn FnMut(Wtxid, &Bytes)) {
        let mempool = read(self.chain.mempool());
        for entry in mempool.entries(None) {
            visit(entry.wtxid(), entry.transaction().raw());
        }
    }

    fn mempool_after(&self, after: MempoolPosition, limit: usize) -> Vec<(MempoolPosition, Wtxid)> {
        let after = Arrival {
            time: after.time,
            sequence: after.sequence,
        };
        let mempool = read(self.chain.mempool());
        let page = mempool.entries(Some(after)).take(limit);
        let place = |it: Arrival| MempoolPosition {
            time: it.time,
            sequence: it.sequence,
        };
        page.map(|it| (place(it.arrival()), it.wtxid())).collect()
    }

    fn messages_for_new_peers(&self) -> Vec<Bytes> {
        self.stake.messages_for_new_peers()
    }

    fn mempool_transactions(&self, wtxids: &[Wtxid]) -> Vec<Bytes> {
        let mempool = read(self.chain.mempool());
        let found = wtxids
            .iter()
            .filter_map(|wtxid| mempool.find_by_wtxid(wtxid));
        found.map(|it| it.transaction().raw().clone()).collect()
    }

    fn mempool_transactions_by_txid(&self, txids: &[Txid]) -> Vec<Bytes> {
        let mempool = read(self.chain.mempool());
        let found = txids.iter().filter_map(|txid| mempool.find(txid));
        found.map(|it| it.transaction().raw().clone()).collect()
    }

    fn knows_transaction(&self, wtxid: Wtxid) -> bool {
        read(self.chain.mempool()).find_by_wtxid(&wtxid).is_some()
            || read(self.chain.waiting()).knows(&wtxid)
    }

    async fn handle_messages(&self, from: PeerId, messages: Vec<Bytes>) -> Vec<Verdict> {
        handle_messages(&self.chain, &self.stake, from, messages).await
    }

    async fn submit_transactions(
        &self,
        from: PeerId,
        transactions: Vec<Transaction>,
    ) -> Vec<TransactionVerdict> {
        let admissions = transactions.into_iter().map(|transaction| async move {
            let offer = SubmittedTransaction {
                transaction,
                options: Options::default(),
                from,
            };
            match self.chain.admit(offer).await {
                Ok(Admission::Accepted(_)) => Verdict::Accepted.into(),
                Ok(Admission::Held(why)) => TransactionVerdict {
                    verdict: Verdict::Orphan,
                    missing_parents: self
                        .without_orphans(why.missing_parents().unwrap_or_default()),
                },
                Ok(Admission::Rejected(rejected)) => transaction_verdict(&rejected).into(),
                Err(_) => Verdict::Unavailable.into(),
            }
        });
        // All are queued before the first one is awaited, so they are verified together.
        futures_util::future::join_all(admissions).await
    }
}

fn describe_failure(status: &BlockStatus) -> Option<String> {
    match status {
        BlockStatus::Failed { code, at } => Some(format!("block {at} is invalid: {code}")),
        _ => None,
    }
}

/// Names the block and the rule that keep a page of headers from being adopted. Known headers of an invalid branch
/// cause no `refusal`.
fn describe_refusal(
    chain: &Chain,
    page: &[(Header, Bytes)],
    refusal: Option<&Refusal>,
) -> Option<String> {
    let tree = chain.tree();
    let failure = |hash| describe_failure(&tree.entry(tree.find(hash)?).record.status);
    let mut hashes = page.iter().map(|(header, _)| header.block_hash());
    let Some(refusal) = refusal else {
        return failure(hashes.next_back()?);
    };
    let at = refusal
        .at
        .or_else(|| hashes.find(|it| tree.find(*it).is_none()));
    Some(match at {
        Some(at) => failure(at).unwrap_or_else(|| format!("{refusal}; block {at}")),
        None => refusal.to_string(),
    })
}

fn blame(refusal: &Refusal) -> Verdict {
    match refusal.blame {
        Blame::Malformed | Blame::Invalid => Verdict::Misbehavior,
        Blame::Mutated => Verdict::Mutated,
        Blame::Nobody => Verdict::Declined,
    }
}

fn block_verdict(result: &Result<Accepted, Refusal>) -> Verdict {
    match result {
        Ok(Accepted {
            placement: Placement::Orphan,
            ..
        }) => Verdict::Orphan,
        Ok(_) => Verdict::Accepted,
        Err(refusal) => blame(refusal),
    }
}

fn transaction_verdict(rejected: &Rejected) -> Verdict {
    if rejected.is_known() {
        return Verdict::Accepted;
    }
    match rejected.class() {
        RejectionClass::Consensus => Verdict::Misbehavior,
        _ => Verdict::Declined,
    }
}
