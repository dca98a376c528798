//! The node's client.

mod connections;
mod inspection;
mod newest_event;
mod stake;
mod steps;

use std::time::Duration;

use bytes::Bytes;
use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use serde::Deserialize;

use super::http::{Http, OCTETS, constructors};
use super::{ClientError, ClientOptions, EventStream, LONG_POLL_GRACE, SLOW_TIMEOUT};
use crate::HashHex;
use crate::node::admission::NO_FEE_LIMIT;
use crate::node::{
    AddPeer, ApprovedChange, BlockBody, ChainStatus, ChainTip, ChainTips, ChangeMembers, DevClock,
    DevHash, DevMine, DevMined, DevTime, Duties, DutiesQuery, EvidencePage, FeeEstimates,
    FinalityProof, FinalityStatus, HeaderPage, MemberHistory, MemberStatus, MempoolEntry,
    MempoolPage, MempoolStatus, OutputBody, PackageResult, PeerBody, SignedVote, StateDigest,
    SubmitBlock, SubmitEvidence, SubmitTransaction, SubmitWork, SubmittedEvidence, Template,
    TemplateQuery, TestTransaction, Topic, TransactionBody, ValidatorPage, ValidatorsQuery, mining,
};

/// The query parameter that limits the fee rate of a transaction.
const FEE_LIMIT: &str = "max_fee_sat_kvb";

/// A client of the node's routes.
#[derive(Clone)]
pub struct NodeClient {
    http: Http,
}

constructors!(NodeClient, "node");

impl NodeClient {
    /// Like [`Self::new`], but also accepts `https://USER:PASSWORD@HOST:PORT`, for a proxy with HTTP Basic authentication.
    ///
    /// # Errors
    /// The text is not the root of an http service.
    pub fn with_login(root: &str) -> Result<Self, ClientError> {
        let http = Http::with_login(root, ClientOptions::default())?;
        Ok(Self { http })
    }
}

/// The response to `GET /v1/peers`.
#[derive(Deserialize)]
struct PeerList {
    peers: Vec<PeerBody>,
}

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl NodeClient {
    /// Reads `GET /v1/chain`.
    pub async fn chain(&self) -> Result<ChainStatus, ClientError> {
        self.http.json(self.http.get(&["v1", "chain"], &[])).await
    }

    /// Reads `GET /v1/chain/parameters`.
    pub async fn chain_parameters(&self) -> Result<crate::node::ChainParameters, ClientError> {
        let request = self.http.get(&["v1", "chain", "parameters"], &[]);
        self.http.json(request).await
    }

    /// Reads `GET /v1/state`.
    pub async fn state(&self) -> Result<StateDigest, ClientError> {
        let request = self.http.get(&["v1", "state"], &[]).timeout(SLOW_TIMEOUT);
        self.http.json(request).await
    }

    /// Reads `GET /v1/chain/tips`.
    pub async fn tips(&self) -> Result<Vec<ChainTip>, ClientError> {
        let request = self.http.get(&["v1", "chain", "tips"], &[]);
        let body: ChainTips = self.http.json(request).await?;
        Ok(body.tips)
    }

    /// Reads `GET /v1/chain/headers?from=&limit=`.
    pub async fn headers(&self, from: u32, limit: u32) -> Result<HeaderPage, ClientError> {
        let (from, limit) = (from.to_string(), limit.to_string());
        let query = [("from", from.as_str()), ("limit", limit.as_str())];
        self.http
            .json(self.http.get(&["v1", "chain", "headers"], &query))
            .await
    }

    /// Reads `GET /v1/chain/blocks?from=&limit=`: raw blocks of the active chain, each after its length in 4 bytes,
    /// little-endian.
    pub async fn blocks_raw(&self, from: u32, limit: u32) -> Result<Bytes, ClientError> {
        let (from, limit) = (from.to_string(), limit.to_string());
        let query = [("from", from.as_str()), ("limit", limit.as_str())];
        let request = self.http.get(&["v1", "chain", "blocks"], &query);
        self.http.bytes(request).await
    }

    /// Reads `GET /v1/blocks/{hash}` with transaction ids.
    pub async fn block(&self, hash: HashHex) -> Result<BlockBody, ClientError> {
        self.block_unparsed(hash).await?.parse()
    }

    /// Reads `GET /v1/blocks/{hash}?transactions=full`.
    pub async fn block_full(&self, hash: HashHex) -> Result<BlockBody, ClientError> {
        let query = [("transactions", "full")];
        self.http
            .json(self.http.get(&["v1", "blocks", &hash.to_string()], &query))
            .await
    }

    /// Reads `GET /v1/blocks/at/{height}` with transaction ids.
    pub async fn block_at(&self, height: u32) -> Result<BlockBody, ClientError> {
        self.http
            .json(
                self.http
                    .get(&["v1", "blocks", "at", &height.to_string()], &[]),
            )
            .await
    }

    /// Reads `GET /v1/blocks/{hash}/raw`.
    pub async fn block_raw(&self, hash: HashHex) -> Result<Bytes, ClientError> {
        self.http
            .bytes(
                self.http
                    .get(&["v1", "blocks", &hash.to_string(), "raw"], &[]),
            )
            .await
    }

    /// Reads `GET /v1/blocks/at/{height}` in raw form.
    pub async fn block_raw_at(&self, height: u32) -> Result<Bytes, ClientError> {
        self.http
            .bytes(
                self.http
                    .get(&["v1", "blocks", "at", &height.to_string()], &[]),
            )
            .await
    }

    /// Reads `GET /v1/blocks/{hash}/finality`.
    pub async fn finality(&self, hash: HashHex) -> Result<FinalityProof, ClientError> {
        let path = ["v1", "blocks", &hash.to_string(), "finality"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Posts a raw block to `POST /v1/blocks`.
    pub async fn submit_block(&self, block: impl Into<Bytes>) -> Result<SubmitBlock, ClientError> {
        let request = self
            .http
            .post_bytes(&["v1", "blocks"], block)
            .timeout(SLOW_TIMEOUT);
        self.http.json(request).await
    }

    /// Reads `GET /v1/transactions/{txid}`.
    pub async fn transaction(&self, txid: HashHex) -> Result<TransactionBody, ClientError> {
        self.http
            .json(
                self.http
                    .get(&["v1", "transactions", &txid.to_string()], &[]),
            )
            .await
    }

    /// Reads `GET /v1/transactions/{txid}/raw`.
    pub async fn transaction_raw(&self, txid: HashHex) -> Result<Bytes, ClientError> {
        self.http
            .bytes(
                self.http
                    .get(&["v1", "transactions", &txid.to_string(), "raw"], &[]),
            )
            .await
    }

    /// Posts a raw transaction to `POST /v1/transactions`.
    pub async fn submit_transaction(
        &self,
        transaction: impl Into<Bytes>,
    ) -> Result<SubmitTransaction, ClientError> {
        self.http
            .json(self.http.post_bytes(&["v1", "transactions"], transaction))
            .await
    }

    /// Like [`Self::submit_transaction`] without a limit, for a transaction that another node has accepted or whose fee the caller
    /// has checked.
    pub async fn forward_transaction(
        &self,
        transaction: impl Into<Bytes>,
    ) -> Result<SubmitTransaction, ClientError> {
        let request = self.post_within(&["v1", "transactions"], Some(NO_FEE_LIMIT));
        let request = request.header(CONTENT_TYPE, OCTETS);
        self.http.json(request.body(transaction.into())).await
    }

    /// Posts a raw transaction to `POST /v1/transactions?hold_orphan=false`: if its parents are missing, the node
    /// does not keep it. Without a limit on the fee rate, the node's default applies.
    pub async fn submit_transaction_within(
        &self,
        transaction: impl Into<Bytes>,
        max_fee_sat_kvb: Option<u32>,
    ) -> Result<SubmitTransaction, ClientError> {
        let limit = max_fee_sat_kvb.map(|it| it.to_string());
        let mut query = vec![("hold_orphan", "false")];
        query.extend(limit.as_deref().map(|it| (FEE_LIMIT, it)));
        let request = self
            .http
            .request(Method::POST, &["v1", "transactions"], &query)
            .header(CONTENT_TYPE, OCTETS)
            .body(transaction.into());
        self.http.json(request).await
    }

    /// Like [`Self::submit_transaction_within`] without a limit, for a wallet that has checked the fee.
    pub async fn submit_checked_transaction(
        &self,
        transaction: impl Into<Bytes>,
    ) -> Result<SubmitTransaction, ClientError> {
        self.submit_transaction_within(transaction, Some(NO_FEE_LIMIT))
            .await
    }

    /// Posts a raw transaction to `POST /v1/transactions/test`.
    pub async fn test_transaction(
        &self,
        transaction: impl Into<Bytes>,
    ) -> Result<TestTransaction, ClientError> {
        self.test_transaction_within(transaction, None).await
    }

    /// Like [`Self::test_transaction`], with a limit on the fee rate in place of the node's default.
    pub async fn test_transaction_within(
        &self,
        transaction: impl Into<Bytes>,
        max_fee_sat_kvb: Option<u32>,
    ) -> Result<TestTransaction, ClientError> {
        let request = self.post_within(&["v1", "transactions", "test"], max_fee_sat_kvb);
        let request = request.header(CONTENT_TYPE, OCTETS);
        self.http.json(request.body(transaction.into())).await
    }

    /// Posts raw transactions in hex, parents first, to `POST /v1/transactions/package`.
    pub async fn submit_package(&self, package: &[String]) -> Result<PackageResult, ClientError> {
        self.submit_package_within(package, None).await
    }

    /// Like [`Self::submit_package`], with a limit on the fee rate in place of the node's default.
    pub async fn submit_package_within(
        &self,
        package: &[String],
        max_fee_sat_kvb: Option<u32>,
    ) -> Result<PackageResult, ClientError> {
        let request = self.post_within(&["v1", "transactions", "package"], max_fee_sat_kvb);
        let request = request.json(package).timeout(SLOW_TIMEOUT);
        self.http.json(request).await
    }

    fn post_within(&self, path: &[&str], max_fee_sat_kvb: Option<u32>) -> reqwest::RequestBuilder {
        let limit = max_fee_sat_kvb.map(|it| it.to_string());
        let query = limit.as_deref().map(|it| (FEE_LIMIT, it));
        self.http.request(Method::POST, path, query.as_slice())
    }

    /// Reads `GET /v1/outputs/{txid}/{vout}`.
    pub async fn output(&self, txid: HashHex, vout: u32) -> Result<OutputBody, ClientError> {
        let path = ["v1", "outputs", &txid.to_string(), &vout.to_string()];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads `GET /v1/mempool`.
    pub async fn mempool(&self) -> Result<MempoolStatus, ClientError> {
        self.http.json(self.http.get(&["v1", "mempool"], &[])).await
    }

    /// Reads a page of `GET /v1/mempool/entries?cursor=&limit=`.
    pub async fn mempool_entries(
        &self,
        cursor: Option<&str>,
        limit: u32,
    ) -> Result<MempoolPage, ClientError> {
        let limit = limit.to_string();
        let mut query = vec![("limit", limit.as_str())];
        query.extend(cursor.map(|it| ("cursor", it)));
        self.http
            .json(self.http.get(&["v1", "mempool", "entries"], &query))
            .await
    }

    /// Reads `GET /v1/mempool/entries/{txid}`.
    pub async fn mempool_entry(&self, txid: HashHex) -> Result<MempoolEntry, ClientError> {
        let path = ["v1", "mempool", "entries", &txid.to_string()];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads `GET /v1/fees`.
    pub async fn fees(&self) -> Result<FeeEstimates, ClientError> {
        self.http.json(self.http.get(&["v1", "fees"], &[])).await
    }

    /// Reads `GET /v1/mining/template`; with `longpoll` it waits for up to a minute.
    pub async fn template(&self, query: &TemplateQuery) -> Result<Template, ClientError> {
        let flag =
            |name, value: Option<bool>| value.map(|it| (name, if it { "true" } else { "false" }));
        let mut pairs = vec![("payout", query.payout.as_str())];
        pairs.extend(query.longpoll.as_deref().map(|it| ("longpoll", it)));
        pairs.extend(flag("longpoll_mempool", query.longpoll_mempool));
        pairs.extend(flag("transactions", query.transactions));
        let mut request = self.http.get(&["v1", "mining", "template"], &pairs);
        if query.longpoll.is_some() {
            let wait = Duration::from_secs(mining::LONG_POLL_SECONDS);
            request = request.timeout(wait + LONG_POLL_GRACE);
        }
        self.http.json(request).await
    }

    /// Reads `GET /v1/duties` (token), waiting up to the query's timeout.
    pub async fn duties(&self, query: &DutiesQuery) -> Result<Duties, ClientError> {
        let after = query.after.map(|it| it.to_string());
        let wait = query.wait_ms.map(|it| it.to_string());
        let mut pairs = vec![("keys", query.keys.as_str())];
        pairs.extend(query.payout.as_deref().map(|it| ("payout", it)));
        pairs.extend(after.as_deref().map(|it| ("after", it)));
        pairs.extend(wait.as_deref().map(|it| ("wait_ms", it)));
        let mut request = self.http.get(&["v1", "duties"], &pairs);
        if let Some(wait_ms) = query.wait_ms {
            request = request.timeout(Duration::from_millis(wait_ms) + LONG_POLL_GRACE);
        }
        self.http.json(request).await
    }

    /// Posts a signed vote to `POST /v1/votes`.
    pub async fn submit_vote(&self, vote: &SignedVote) -> Result<(), ClientError> {
        self.http
            .empty(self.http.post(&["v1", "votes"], vote))
            .await
    }

    /// Reads a page of `GET /v1/validators`.
    pub async fn validators(&self, query: &ValidatorsQuery) -> Result<ValidatorPage, ClientError> {
        let limit = query.limit.map(|it| it.to_string());
        let mut pairs = Vec::new();
        pairs.extend(query.cursor.as_deref().map(|it| ("cursor", it)));
        pairs.extend(limit.as_deref().map(|it| ("limit", it)));
        self.http
            .json(self.http.get(&["v1", "validators"], &pairs))
            .await
    }

    /// Reads `GET /v1/finality`.
    pub async fn finality_status(&self) -> Result<FinalityStatus, ClientError> {
        self.http
            .json(self.http.get(&["v1", "finality"], &[]))
            .await
    }

    /// Returns a block at least as high as any that the network had committed when the request began: `GET /v1/chain/committed`.
    pub async fn committed(&self) -> Result<crate::node::BlockRef, ClientError> {
        let path = ["v1", "chain", "committed"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads `GET /v1/evidence`.
    pub async fn evidence(&self) -> Result<EvidencePage, ClientError> {
        self.http
            .json(self.http.get(&["v1", "evidence"], &[]))
            .await
    }

    /// Posts evidence to `POST /v1/evidence`.
    pub async fn submit_evidence(
        &self,
        evidence: &SubmitEvidence,
    ) -> Result<SubmittedEvidence, ClientError> {
        self.http
            .json(self.http.post(&["v1", "evidence"], evidence))
            .await
    }

    /// Posts found work to `POST /v1/mining/submit`.
    pub async fn submit_work(&self, work: &SubmitWork) -> Result<SubmitBlock, ClientError> {
        let request = self
            .http
            .post(&["v1", "mining", "submit"], work)
            .timeout(SLOW_TIMEOUT);
        self.http.json(request).await
    }

    /// Reads `GET /v1/peers` (token).
    pub async fn peers(&self) -> Result<Vec<PeerBody>, ClientError> {
        let body: PeerList = self.http.json(self.http.get(&["v1", "peers"], &[])).await?;
        Ok(body.peers)
    }

    /// Reads who decides on blocks by `GET /v1/members`.
    ///
    /// # Errors
    /// The request failed, or the engine has no such members.
    pub async fn members(&self) -> Result<MemberStatus, ClientError> {
        self.http.json(self.http.get(&["v1", "members"], &[])).await
    }

    /// Reads `GET /v1/members/history`.
    ///
    /// # Errors
    /// The request failed, or the engine has no members.
    pub async fn member_history(&self) -> Result<MemberHistory, ClientError> {
        self.http
            .json(self.http.get(&["v1", "members", "history"], &[]))
            .await
    }

    /// Reads the prevotes and precommits of the latest round by `GET /v1/members/votes`.
    ///
    /// # Errors
    /// The request failed, or the engine has no members.
    pub async fn member_votes(&self) -> Result<crate::node::MemberVotes, ClientError> {
        let request = self.http.get(&["v1", "members", "votes"], &[]);
        self.http.json(request).await
    }

    /// Approves a change of the members by `POST /v1/members/changes` (token); with `force`, even if it leaves no live quorum.
    ///
    /// # Errors
    /// The request failed, or the change is invalid.
    pub async fn approve_change(
        &self,
        change: &ChangeMembers,
        force: bool,
    ) -> Result<ApprovedChange, ClientError> {
        let path = ["v1", "members", "changes"];
        let query = Vec::from_iter(force.then_some(("force", "true")));
        let request = self.http.request(reqwest::Method::POST, &path, &query);
        self.http.json(request.json(change)).await
    }

    /// Adds a peer by `POST /v1/peers` (token).
    pub async fn add_peer(&self, url: &str) -> Result<(), ClientError> {
        let body = AddPeer {
            url: url.to_owned(),
        };
        self.http
            .empty(self.http.post(&["v1", "peers"], &body))
            .await
    }

    /// Drops a peer by `DELETE /v1/peers/{id}` (token).
    pub async fn remove_peer(&self, id: u64) -> Result<(), ClientError> {
        let path = ["v1", "peers", &id.to_string()];
        self.http
            .empty(self.http.request(Method::DELETE, &path, &[]))
            .await
    }

    /// Opens `GET /v1/events?topics=`, after the event `last_event_id` where one is given.
    ///
    /// Nothing is sent before the first event is requested.
    #[must_use]
    pub fn events(&self, topics: &[Topic], last_event_id: Option<u64>) -> EventStream {
        EventStream::new(self.http.clone(), topics, last_event_id)
    }

    /// Mines at once by `POST /dev/v1/mine`.
    pub async fn dev_mine(&self, blocks: u32, payout: &str) -> Result<DevMined, ClientError> {
        let body = DevMine {
            blocks,
            payout: payout.to_owned(),
        };
        let request = self
            .http
            .post(&["dev", "v1", "mine"], &body)
            .timeout(SLOW_TIMEOUT);
        self.http.json(request).await
    }

    /// Reads the node's clock from `GET /dev/v1/time`.
    pub async fn dev_clock(&self) -> Result<DevClock, ClientError> {
        let request = self.http.get(&["dev", "v1", "time"], &[]);
        self.http.json(request).await
    }

    /// Sets the node's clock by `POST /dev/v1/time`; none is the real clock.
    pub async fn dev_time(&self, unix: Option<u32>) -> Result<(), ClientError> {
        self.http
            .empty(self.http.post(&["dev", "v1", "time"], &DevTime { unix }))
            .await
    }

    /// Marks a block invalid by `POST /dev/v1/chain/invalidate`.
    pub async fn dev_invalidate(&self, hash: HashHex) -> Result<(), ClientError> {
        let request = self
            .http
            .post(&["dev", "v1", "chain", "invalidate"], &DevHash { hash });
        self.http.empty(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Like [`Self::dev_invalidate`], but only the transactions of the highest `blocks` return to the mempool.
    pub async fn dev_invalidate_and_refill(
        &self,
        hash: HashHex,
        blocks: u32,
    ) -> Result<(), ClientError> {
        let (path, blocks) = (["dev", "v1", "chain", "invalidate"], blocks.to_string());
        let query = [("refill_blocks", blocks.as_str())];
        let request = self.http.request(Method::POST, &path, &query);
        let request = request.json(&DevHash { hash }).timeout(SLOW_TIMEOUT);
        self.http.empty(request).await
    }

    /// Lifts the mark by `POST /dev/v1/chain/reconsider`.
    pub async fn dev_reconsider(&self, hash: HashHex) -> Result<(), ClientError> {
        let request = self
            .http
            .post(&["dev", "v1", "chain", "reconsider"], &DevHash { hash });
        self.http.empty(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Calls `GET /health/ready`.
    pub async fn ready(&self) -> Result<(), ClientError> {
        self.http
            .empty(self.http.get(&["health", "ready"], &[]))
            .await
    }
}
