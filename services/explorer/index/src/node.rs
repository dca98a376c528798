//! The explorer's client of its node, in ledger types.

mod stake;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::{Buf as _, Bytes};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use synod_api::node::{
    BlockRef, ChainStatus, ChainTip, DevClock, EvidencePage, FinalityProof, FinalityStatus,
    MemberHistory, MemberStatus, MemberVotes, MempoolStatus, PackageResult, Template,
    TemplateQuery, Topic, ValidatorPage, ValidatorsQuery,
};
use synod_api::{ClientError, HashHex, NodeClient};
use synod_primitives::{Block, BlockHash, Transaction, Txid, Work};
use synod_service::upstreams::{Defect, Nodes};
use tokio::sync::Mutex;

use crate::store::Tip;

/// Requests for blocks or transactions on the way at once.
const PARALLEL: usize = 16;
/// Entries of the mempool in one page.
const MEMPOOL_PAGE: u32 = 1000;

/// How long a page waits for a node.
const PAGE_TIMEOUT: Duration = Duration::from_secs(2);

/// Why the node returned no usable response.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The request failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// A block or transaction is not what its name says.
    #[error("the data that the node returned for {0} does not match that hash")]
    WrongBytes(HashHex),
    /// A range of blocks cannot be decoded.
    #[error("the blocks that the node returned from height {0} on are malformed")]
    MalformedBlocks(u32),
}

/// The node's chain as the explorer needs it.
#[derive(Clone, Debug)]
pub struct NodeChain {
    /// The node's response.
    pub status: ChainStatus,
    /// The last block.
    pub tip: Tip,
    /// The work up to it.
    pub work: Work,
}

impl NodeChain {
    /// The last final block.
    pub(crate) fn final_block(&self) -> Option<Tip> {
        self.status.finalized.map(tip_of)
    }
}

/// The node that the explorer follows.
#[derive(Clone, Debug)]
pub struct Node {
    /// The nodes to choose from.
    pub pool: Nodes,
    /// Its last mempool status.
    mempool: Arc<Mutex<Option<CachedMempool>>>,
}

/// The node's mempool status and when it was fetched; `None` if that failed.
type CachedMempool = (Instant, Option<MempoolStatus>);

/// Where the node looks for a transaction.
#[derive(Clone, Copy)]
enum Source {
    /// In the mempool and the chain.
    Current,
    /// Among the last ones that entered the mempool.
    Recent,
}

fn block_hash(hash: HashHex) -> BlockHash {
    BlockHash::from_bytes(hash.to_internal())
}

fn tip_of(block: BlockRef) -> Tip {
    Tip {
        height: block.height,
        hash: block_hash(block.hash),
    }
}

fn txid(hash: HashHex) -> Txid {
    Txid::from_bytes(hash.to_internal())
}

/// Decodes blocks that each follow their length.
fn decode_blocks(mut body: Bytes) -> Option<Vec<Block>> {
    let mut blocks = Vec::new();
    while !body.is_empty() {
        let length = body.try_get_u32_le().ok()? as usize;
        let raw = (length <= body.len()).then(|| body.split_to(length))?;
        blocks.push(Block::decode(&raw).ok()?);
    }
    Some(blocks)
}

/// Returns the error if it shows that a node cannot serve, so that another may.
fn outage<T>(result: &Result<T, ClientError>) -> Option<String> {
    let error = result.as_ref().err()?;
    // Without a code it is from the connection or a proxy.
    let is_outage =
        error.is_transient() && matches!(error.code(), None | Some("node-behind" | "storage-full"));
    is_outage.then(|| error.to_string())
}

impl Node {
    /// Follows the node behind a client.
    pub fn new(client: NodeClient) -> Self {
        Self::from_pool(Nodes::single(client))
    }

    /// Follows whichever node of a pool is in use.
    pub fn from_pool(pool: Nodes) -> Self {
        let mempool = Arc::default();
        Self { pool, mempool }
    }

    fn client(&self) -> NodeClient {
        self.pool.current()
    }

    /// Sends a request, which moves to another node if this one is lost.
    pub(crate) async fn request<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        send: impl FnMut(NodeClient) -> F,
    ) -> Result<T, ClientError> {
        self.pool.request(send, outage).await
    }

    /// Identifies the current node, since each node numbers its own events.
    pub(crate) fn id(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.client().root().hash(&mut hasher);
        hasher.finish()
    }

    /// Where the node is, for messages.
    pub fn url(&self) -> String {
        self.client().root().to_owned()
    }

    /// Reads the node's chain status.
    pub async fn chain(&self) -> Result<NodeChain, NodeError> {
        let status = self
            .request(|node| async move { node.chain().await })
            .await?;
        let tip = Tip {
            height: status.height,
            hash: block_hash(status.best_block_hash),
        };
        let work = Work::from_be_bytes(status.chainwork.to_bytes());
        Ok(NodeChain { status, tip, work })
    }

    /// Reads the same with a short timeout.
    pub async fn chain_or_timeout(&self) -> Option<NodeChain> {
        let chain = tokio::time::timeout(PAGE_TIMEOUT, self.chain());
        chain.await.ok()?.ok()
    }

    /// Returns whether a block is in the node's active chain; a node that is slow has none.
    pub async fn has_block_or_timeout(&self, block: Tip) -> bool {
        let hashes = tokio::time::timeout(PAGE_TIMEOUT, self.hashes(block.height, 1)).await;
        matches!(hashes, Ok(Ok(hashes)) if hashes.first() == Some(&(block.height, block.hash)))
    }

    /// Lists hashes of the node's active chain from a height on; the node may give fewer.
    pub async fn hashes(&self, from: u32, limit: u32) -> Result<Vec<(u32, BlockHash)>, NodeError> {
        let page = self
            .request(|node| async move { node.headers(from, limit).await })
            .await?;
        Ok(page
            .items
            .iter()
            .map(|header| (header.height, block_hash(header.hash)))
            .collect())
    }

    /// Reads consecutive blocks of the node's active chain in one request; the node may give fewer. It gives none above its
    /// tip, if they are pruned, or if it is older than 0.3.0.
    pub(crate) async fn block_range(&self, from: u32, limit: u32) -> Result<Vec<Block>, NodeError> {
        match self
            .request(|node| async move { node.blocks_raw(from, limit).await })
            .await
        {
            Err(error) if error.status() == Some(404) => Ok(Vec::new()),
            body => decode_blocks(body?).ok_or(NodeError::MalformedBlocks(from)),
        }
    }

    /// Reads blocks, several at once, in the order asked for.
    pub async fn blocks(&self, hashes: &[BlockHash]) -> Result<Vec<Block>, NodeError> {
        let node = self.clone();
        stream::iter(hashes.to_vec())
            .map(move |hash| node.clone().block(hash))
            .buffered(PARALLEL)
            .try_collect()
            .await
    }

    async fn block(self, hash: BlockHash) -> Result<Block, NodeError> {
        let name = HashHex::from_internal(hash.to_bytes());
        let raw = self
            .request(|node| async move { node.block_raw(name).await })
            .await?;
        let block = Block::decode(&raw)
            .ok()
            .filter(|block| block.hash() == hash);
        block.ok_or(NodeError::WrongBytes(name))
    }

    /// Reads the mempool's size: transactions, virtual bytes, fees in satoshis.
    pub(crate) async fn mempool_size(&self) -> Result<(u64, u64, u64), NodeError> {
        let status = self
            .request(|node| async move { node.mempool().await })
            .await?;
        Ok((
            status.transactions,
            status.vsize,
            status.total_fee_sat.to_sat(),
        ))
    }

    /// Reads the mempool's memory and least fees, as they were a second ago at most; with a short timeout.
    pub async fn mempool_limits(&self) -> Option<MempoolStatus> {
        let mut cached = self.mempool.lock().await;
        if cached
            .as_ref()
            .is_none_or(|(at, _)| at.elapsed() > Duration::from_secs(1))
        {
            let client = self.client();
            let status = tokio::time::timeout(PAGE_TIMEOUT, client.mempool()).await;
            *cached = Some((Instant::now(), status.ok().and_then(Result::ok)));
        }
        cached.as_ref()?.1.clone()
    }

    /// Reads the node's minimum relay fee rate in sat/kvB; `None` if it does not report one promptly.
    pub async fn min_relay_fee_sat_kvb(&self) -> Option<u64> {
        let client = self.client();
        let status = tokio::time::timeout(PAGE_TIMEOUT, client.node_status());
        Some(status.await.ok()?.ok()?.min_relay_fee_sat_kvb)
    }

    /// Reads the node's fee estimates; `None` if it does not respond promptly.
    pub async fn fees_soon(&self) -> Option<synod_api::node::FeeEstimates> {
        let client = self.client();
        let fees = tokio::time::timeout(PAGE_TIMEOUT, client.fees());
        fees.await.ok()?.ok()
    }

    /// As [`Self::fees_soon`], with the id of the newest event.
    pub async fn newest_event_with_fees(&self) -> Option<synod_api::node::NewestEvent> {
        let client = self.client();
        let newest = tokio::time::timeout(PAGE_TIMEOUT, client.newest_event_with_fees());
        newest.await.ok()?.ok()
    }

    /// Lists the ids of the mempool, parents before children.
    pub async fn mempool(&self) -> Result<Vec<Txid>, NodeError> {
        let mut entries = Vec::new();
        let mut cursor: Option<String> = None;
        loop {
            let after = cursor.as_deref();
            let page = self
                .request(|node| async move { node.mempool_entries(after, MEMPOOL_PAGE).await })
                .await?;
            let new = page.items.iter();
            entries.extend(new.map(|entry| (entry.ancestor_count, entry.time, txid(entry.txid))));
            cursor = page.next_cursor;
            if cursor.is_none() {
                break;
            }
        }
        entries.sort_unstable();
        Ok(entries.into_iter().map(|(_, _, txid)| txid).collect())
    }

    /// Reads transactions, several at once, in the order asked for; those that the node does not
    /// have any more are left out.
    pub async fn transactions(&self, txids: &[Txid]) -> Result<Vec<Transaction>, NodeError> {
        self.read_transactions(txids, Source::Current).await
    }

    /// As [`Self::transactions`], for those that were in the mempool recently.
    pub(crate) async fn recent_transactions(
        &self,
        txids: &[Txid],
    ) -> Result<Vec<Transaction>, NodeError> {
        self.read_transactions(txids, Source::Recent).await
    }

    async fn read_transactions(
        &self,
        txids: &[Txid],
        source: Source,
    ) -> Result<Vec<Transaction>, NodeError> {
        let node = self.clone();
        let found: Vec<Option<Transaction>> = stream::iter(txids.to_vec())
            .map(move |txid| node.clone().transaction(txid, source))
            .buffered(PARALLEL)
            .try_collect()
            .await?;
        Ok(found.into_iter().flatten().collect())
    }

    async fn transaction(self, id: Txid, source: Source) -> Result<Option<Transaction>, NodeError> {
        let name = HashHex::from_internal(id.to_bytes());
        let response = match source {
            Source::Current => {
                self.request(|node| async move { node.transaction_raw(name).await })
                    .await
            }
            Source::Recent => {
                self.request(|node| async move { node.recent_transaction(name).await })
                    .await
            }
        };
        match response {
            Ok(raw) => {
                let transaction = Transaction::decode(&raw).ok().filter(|tx| tx.txid() == id);
                transaction.map(Some).ok_or(NodeError::WrongBytes(name))
            }
            Err(error) if error.status() == Some(404) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Submits a transaction to the node, which keeps nothing that it rejects. Without a limit on the fee rate, the node's applies.
    pub async fn submit(
        &self,
        raw: Bytes,
        max_fee_sat_kvb: Option<u32>,
    ) -> Result<Txid, ClientError> {
        let mut attempts = 0;
        let submitted = self.request(|node| {
            attempts += 1;
            let raw = raw.clone();
            async move { node.submit_transaction_within(raw, max_fee_sat_kvb).await }
        });
        match submitted.await {
            // Correctness: the lost node may have accepted it, so the next one's rejection is not definite.
            Err(error) if attempts > 1 && !error.is_transient() => Err(ClientError::Transport(
                format!("the node was lost, and the next one responded: {error}"),
            )),
            result => {
                let accepted = result?;
                self.relay(&raw);
                Ok(txid(accepted.txid))
            }
        }
    }

    /// Sends an accepted transaction to the other nodes. A node that has just lost its peers looks current for as
    /// long as the others have nothing to put into a block.
    fn relay(&self, raw: &Bytes) {
        for (node, defect) in self.pool.all().iter().zip(self.pool.defects()) {
            if !matches!(defect, Some(Defect::Down(_) | Defect::OtherChain { .. }))
                && node.root() != self.url()
            {
                let (node, raw) = (node.clone(), raw.clone());
                tokio::spawn(async move {
                    tokio::time::timeout(PAGE_TIMEOUT, node.forward_transaction(raw)).await
                });
            }
        }
    }

    /// Tests whether the node would accept a transaction.
    pub async fn test(&self, raw: Bytes) -> Result<synod_api::node::TestTransaction, ClientError> {
        self.test_within(raw, None).await
    }

    /// As [`Self::test`], with a limit on the fee rate in place of the node's.
    pub async fn test_within(
        &self,
        raw: Bytes,
        max_fee_sat_kvb: Option<u32>,
    ) -> Result<synod_api::node::TestTransaction, ClientError> {
        let raw = &raw;
        self.request(|node| async move {
            node.test_transaction_within(raw.clone(), max_fee_sat_kvb)
                .await
        })
        .await
    }

    /// Submits a package of dependent transactions to the node.
    pub async fn submit_package(
        &self,
        package: &[String],
        max_fee_sat_kvb: Option<u32>,
    ) -> Result<PackageResult, ClientError> {
        self.client()
            .submit_package_within(package, max_fee_sat_kvb)
            .await
    }

    /// Returns whether the node mines blocks on request, as development nodes do.
    pub async fn can_mine(&self) -> bool {
        self.request(|node| async move { node.dev_clock().await })
            .await
            .is_ok()
    }

    /// Reads the clock of a development node.
    pub(crate) async fn clock(&self) -> Result<DevClock, ClientError> {
        self.request(|node| async move { node.dev_clock().await })
            .await
    }

    /// Has the node mine blocks that pay an address; returns their hashes.
    pub async fn mine(&self, blocks: u32, payout: &str) -> Result<Vec<HashHex>, ClientError> {
        Ok(self.client().dev_mine(blocks, payout).await?.blocks)
    }

    /// Asks for the next block with its transactions, as it would pay an address.
    pub async fn template(&self, payout: &str) -> Result<Template, ClientError> {
        let query = &TemplateQuery {
            payout: payout.to_owned(),
            transactions: Some(true),
            ..TemplateQuery::default()
        };
        self.request(|node| async move { node.template(query).await })
            .await
    }

    /// Lists the ends of all branches.
    pub async fn tips(&self) -> Result<Vec<ChainTip>, ClientError> {
        self.request(|node| async move { node.tips().await }).await
    }

    /// Reads a page of validators.
    pub async fn validators(&self, query: &ValidatorsQuery) -> Result<ValidatorPage, ClientError> {
        self.request(|node| async move { node.validators(query).await })
            .await
    }

    /// Reads the members of a permissioned network.
    pub async fn members(&self) -> Result<MemberStatus, ClientError> {
        self.request(|node| async move { node.members().await })
            .await
    }

    /// Reads the prevotes and precommits of the latest round.
    pub async fn member_votes(&self) -> Result<MemberVotes, ClientError> {
        self.request(|node| async move { node.member_votes().await })
            .await
    }

    /// Reads the finality status.
    pub async fn finality(&self) -> Result<FinalityStatus, ClientError> {
        self.request(|node| async move { node.finality_status().await })
            .await
    }

    /// Reads the proof that a block is final.
    pub async fn finality_proof(&self, block: BlockHash) -> Result<FinalityProof, ClientError> {
        let hash = HashHex::from_internal(block.to_bytes());
        self.request(|node| async move { node.finality(hash).await })
            .await
    }

    /// Reads the decided membership changes.
    pub async fn member_history(&self) -> Result<MemberHistory, ClientError> {
        self.request(|node| async move { node.member_history().await })
            .await
    }

    /// Returns a block at least as high as any that the network had committed before this call.
    pub async fn committed(&self) -> Result<Tip, ClientError> {
        self.request(|node| async move { node.committed().await })
            .await
            .map(tip_of)
    }

    /// Reads the evidence of equivocation.
    pub async fn evidence(&self) -> Result<EvidencePage, ClientError> {
        self.request(|node| async move { node.evidence().await })
            .await
    }

    /// Asks for the id of the node's newest event; `None` from nodes of releases that do not report it.
    pub(crate) async fn newest_event(&self) -> Result<Option<u64>, ClientError> {
        match self
            .request(|node| async move { node.newest_event().await })
            .await
        {
            Ok(newest) => Ok(Some(newest.id)),
            Err(error) if error.status() == Some(404) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Opens the node's events.
    pub fn events(&self) -> synod_api::client::EventStream {
        self.client()
            .events(&[Topic::Blocks, Topic::Transactions, Topic::Finality], None)
    }
}

/// Converts a hash of the API to a transaction id.
pub(crate) fn event_txid(hash: HashHex) -> Txid {
    txid(hash)
}

#[cfg(test)]
mod tests {
    use synod_primitives::{Header, OutPoint, Script, TxIn, Witness};

    use super::*;

    #[test]
    fn a_range_decodes_only_if_it_ends_with_a_block_and_all_lengths_are_right() {
        let input = TxIn {
            prevout: OutPoint::new(Txid::from_bytes([1; 32]), 0),
            script_sig: Script::default(),
            sequence: 0,
            witness: Witness::EMPTY,
        };
        let transaction = Transaction::new(2, vec![input], Vec::new(), 0);
        let block = Block::new(Header::decode(&[0; Header::SIZE]), vec![transaction]);
        let length = u32::try_from(block.size()).expect("a size").to_le_bytes();
        let framed = [&length[..], block.raw()].concat();
        let body = Bytes::from(framed.repeat(3));
        for end in 0..=body.len() {
            let count = decode_blocks(body.slice(..end)).map(|it| it.len());
            let whole = (end % framed.len() == 0).then_some(end / framed.len());
            assert_eq!(count, whole, "{end}");
        }
        for bit in 0..32 {
            let mut changed = body.to_vec();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert!(decode_blocks(changed.into()).is_none(), "{bit}");
        }
    }
}
