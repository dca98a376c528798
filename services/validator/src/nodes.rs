//! The nodes that a validator uses, in order of preference.

use std::time::Duration;

use synod_api::client::ClientOptions;
use synod_api::node::{ChainStatus, Duties, DutiesQuery, DutiesTip};
use synod_api::validator::ValidatorNode;
use synod_api::{ClientError, HashHex, NodeClient, Payout};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::clock::{Clock, ahead_ms};
use crate::survey::Defect;

/// The longest time that a short request may take.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How long a response may take beyond the requested wait.
const GRACE: Duration = Duration::from_secs(2);

/// A node by its root and the token of its operator's routes.
#[derive(Clone, PartialEq, Eq)]
pub struct NodeEndpoint {
    /// The root of its routes.
    pub url: String,
    /// The bearer token for its operator routes.
    pub token: Option<String>,
}

impl std::fmt::Debug for NodeEndpoint {
    /// Security: the token never reaches a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.url)
    }
}

/// Why no duties come from a node, in a sentence for the status.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeProblem {
    #[error(transparent)]
    Client(ClientError),
    #[error("it refuses the token; --node-token-file names the file with its operator's token")]
    Token,
    #[error("it is on chain {found}, but the keys are for {wanted}")]
    OtherChain {
        /// The node's.
        found: HashHex,
        /// Ours.
        wanted: HashHex,
    },
    #[error("it is still syncing")]
    Synchronising,
    #[error("it needs a trusted checkpoint: {0}")]
    NeedsTrust(String),
    #[error("it reports no slot length")]
    Slots,
}

impl From<ClientError> for NodeProblem {
    fn from(error: ClientError) -> Self {
        match error.status() {
            Some(401 | 403) => Self::Token,
            _ => Self::Client(error),
        }
    }
}

/// A node, and what was found out about it.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) client: NodeClient,
    pub(crate) shown: ValidatorNode,
    last: Option<LastResponse>,
    defect: Option<Defect>,
    /// After a timeout: the task that ends once the node no longer times out.
    probe: JoinSet<()>,
}

/// The state from the last response, unless a later attempt failed.
#[derive(Debug, Clone, Copy)]
struct LastResponse {
    cursor: u64,
    /// The tip's height.
    height: u32,
}

/// A request to a node.
#[derive(Debug)]
pub(crate) struct DutyRequest<'a> {
    /// The chain that our keys are for.
    pub(crate) chain_id: HashHex,
    /// Our keys, separated by commas.
    pub(crate) keys: String,
    /// Whom our blocks pay.
    pub(crate) payout: Option<&'a Payout>,
    /// How long to wait for a new duty.
    pub(crate) wait: Duration,
}

/// The response of a healthy node.
#[derive(Debug)]
pub(crate) struct DutyResponse {
    pub(crate) tip: HashHex,
    pub(crate) height: u32,
    pub(crate) duties: Duties,
    /// The wall clock when the response arrived.
    pub(crate) wall_ms: u64,
}

impl Node {
    pub(crate) fn new(endpoint: &NodeEndpoint) -> Result<Self, ClientError> {
        let options = ClientOptions {
            connect_timeout: TIMEOUT,
            timeout: TIMEOUT,
            ..ClientOptions::default()
        };
        let client = NodeClient::with_options(&endpoint.url, options)?;
        let client = match &endpoint.token {
            Some(token) => client.with_token(token)?,
            None => client,
        };
        let shown = ValidatorNode {
            url: client.root().to_owned(),
            healthy: false,
            ahead_ms: None,
            problem: Some("not contacted yet".to_owned()),
        };
        Ok(Self {
            client,
            shown,
            last: None,
            defect: None,
            probe: JoinSet::new(),
        })
    }

    /// Returns the result of the last request, or else the node's defect.
    pub(crate) fn status(&self) -> ValidatorNode {
        let mut status = self.shown.clone();
        if let Some(defect) = self.defect.filter(|_| status.healthy) {
            status.healthy = false;
            status.problem = Some(defect.to_string());
        }
        status
    }

    /// Returns whether requests to the node time out, as those to a paused process do.
    fn is_unresponsive(&mut self) -> bool {
        self.probe.try_join_next();
        !self.probe.is_empty()
    }

    /// Watches in the background for the node to respond again, so that no duty waits for it.
    fn start_probe(&mut self) {
        let client = self.client.clone();
        self.probe
            .spawn(async move { while let Err(ClientError::Timeout) = client.chain().await {} });
    }

    /// Requests duties.
    pub(crate) async fn ask(
        &mut self,
        request: &DutyRequest<'_>,
        clock: &Clock,
    ) -> Result<DutyResponse, NodeProblem> {
        let result = self.try_request(request, clock).await;
        match &result {
            Ok(response) => {
                self.shown.healthy = true;
                self.shown.problem = None;
                self.shown.ahead_ms = Some(ahead_ms(response.wall_ms, response.duties.now_ms));
                self.last = Some(LastResponse {
                    cursor: response.duties.cursor,
                    height: response.height,
                });
            }
            Err(problem) => {
                self.shown.healthy = false;
                self.shown.problem = Some(problem.to_string());
                self.last = None;
                let is_timeout = matches!(problem, NodeProblem::Client(ClientError::Timeout));
                if is_timeout && !self.is_unresponsive() {
                    self.start_probe();
                }
            }
        }
        result
    }

    async fn try_request(
        &self,
        request: &DutyRequest<'_>,
        clock: &Clock,
    ) -> Result<DutyResponse, NodeProblem> {
        let wanted = request.chain_id;
        let height = match self.last {
            Some(last) => last.height,
            None => self.chain(wanted).await?.height,
        };
        let payout = request.payout.map(|it| it.at(height.saturating_add(1)));
        let wait_ms = u64::try_from(request.wait.as_millis()).unwrap_or(u64::MAX);
        let query = DutiesQuery {
            keys: request.keys.clone(),
            payout: payout.filter(|it| !it.is_empty()).map(str::to_owned),
            after: self.last.map(|it| it.cursor),
            wait_ms: self.last.map(|_| wait_ms),
        };
        let response = timeout(request.wait + GRACE, self.client.duties_and_tip(&query));
        let response = response.await.map_err(|_| ClientError::Timeout)??;
        let duties = response.duties;
        let wall_ms = clock.wall_ms();
        check_chain(duties.chain_id, wanted)?;
        if duties.slot_ms == 0 || duties.epoch_slots == 0 {
            return Err(NodeProblem::Slots);
        }
        let tip = match response.tip {
            Some(tip) if tip.initial_sync => return Err(NodeProblem::Synchronising),
            Some(tip) => tip,
            None => tip_of(&self.chain(wanted).await?),
        };
        Ok(DutyResponse {
            tip: tip.hash,
            height: tip.height,
            duties,
            wall_ms,
        })
    }

    /// Reads the state of the node's chain, which has to be ours and up to date.
    pub(crate) async fn chain(&self, wanted: HashHex) -> Result<ChainStatus, NodeProblem> {
        let chain = self.client.chain().await?;
        check_chain(chain.chain_id, wanted)?;
        if let Some(reason) = chain.needs_trust {
            return Err(NodeProblem::NeedsTrust(reason));
        }
        if chain.initial_sync {
            return Err(NodeProblem::Synchronising);
        }
        Ok(chain)
    }
}

/// Records the defects of a survey, and returns the indexes of the nodes in the order in which they are tried.
pub(crate) fn rank(nodes: &mut [Node], defects: &[Option<Defect>]) -> Vec<usize> {
    for (index, node) in nodes.iter_mut().enumerate() {
        let defect = defects.get(index).copied().flatten();
        if let (None, Some(defect)) = (node.defect, defect) {
            tracing::warn!(node = node.shown.url, %defect, "this node may be cut off; preferring another one");
        }
        node.defect = defect;
    }
    let mut order: Vec<_> = (0..nodes.len()).collect();
    order.sort_by_cached_key(|index| (nodes[*index].is_unresponsive(), nodes[*index].defect));
    order
}

fn tip_of(chain: &ChainStatus) -> DutiesTip {
    DutiesTip {
        height: chain.height,
        hash: chain.best_block_hash,
        initial_sync: chain.initial_sync,
    }
}

fn check_chain(found: HashHex, wanted: HashHex) -> Result<(), NodeProblem> {
    if found == wanted {
        Ok(())
    } else {
        Err(NodeProblem::OtherChain { found, wanted })
    }
}
