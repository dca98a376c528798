//! Requests to one node of a validator.

use std::sync::Arc;
use std::time::Duration;

use synod_api::client::ClientOptions;
use synod_api::node::{ChainStatus, Duties, DutiesQuery};
use synod_api::{ClientError, HashHex, NodeClient, Payout};
use tokio::time::timeout;

use crate::clock::Clock;

/// The timeout of requests other than the long poll for duties.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How much longer than the requested wait a long poll may take.
const GRACE: Duration = Duration::from_secs(2);

/// A node's base URL and operator token.
#[derive(Clone)]
pub struct NodeEndpoint {
    /// The node's base URL.
    pub url: String,
    /// Returns the current bearer token for its operator routes.
    pub token: Option<Arc<dyn Fn() -> String + Send + Sync>>,
}

impl std::fmt::Debug for NodeEndpoint {
    /// Security: the token never reaches a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.url)
    }
}

/// The reason why a node supplies no duties, as shown in the status.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeProblem {
    #[error(transparent)]
    Client(ClientError),
    #[error("it refuses the token; --node-token-file names the file with its operator's token")]
    Token,
    #[error("it is on chain {found}, but the keys are for {wanted}")]
    OtherChain {
        /// The node's chain id.
        found: HashHex,
        /// The chain id of our keys.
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

/// The long poll position from the last response. It is discarded when a request fails.
#[derive(Debug)]
pub(crate) struct LastResponse {
    /// The URL of the node that responded. A cursor is valid only for that node.
    pub(crate) node: String,
    pub(crate) cursor: u64,
    /// The tip's height.
    pub(crate) height: u32,
}

/// The parameters of a request for duties.
#[derive(Debug)]
pub(crate) struct DutyRequest<'a> {
    /// The chain that our keys are for.
    pub(crate) chain_id: HashHex,
    /// Our keys, separated by commas.
    pub(crate) keys: String,
    /// The address that receives our block rewards.
    pub(crate) payout: Option<&'a Payout>,
    /// How long to wait for a new duty.
    pub(crate) wait: Duration,
    pub(crate) last: Option<LastResponse>,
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

impl NodeEndpoint {
    /// Creates an endpoint with a fixed token.
    #[must_use]
    pub fn with_token(url: String, token: String) -> Self {
        Self {
            url,
            token: Some(Arc::new(move || token.clone())),
        }
    }

    pub(crate) fn client(&self) -> Result<NodeClient, ClientError> {
        let options = ClientOptions {
            connect_timeout: TIMEOUT,
            timeout: TIMEOUT,
            ..ClientOptions::default()
        };
        let client = NodeClient::with_options(&self.url, options)?;
        match self.token.clone() {
            Some(token) => client.with_token_source(move || token()),
            None => Ok(client),
        }
    }
}

/// Requests duties.
pub(crate) async fn duties(
    node: &NodeClient,
    request: &DutyRequest<'_>,
    clock: &Clock,
) -> Result<DutyResponse, NodeProblem> {
    let wanted = request.chain_id;
    let last = request.last.as_ref().filter(|it| it.node == node.root());
    let height = match last {
        Some(last) => last.height,
        None => current_chain(node, wanted).await?.height,
    };
    let payout = request.payout.map(|it| it.at(height.saturating_add(1)));
    let wait_ms = u64::try_from(request.wait.as_millis()).unwrap_or(u64::MAX);
    let query = DutiesQuery {
        keys: request.keys.clone(),
        payout: payout.filter(|it| !it.is_empty()).map(str::to_owned),
        after: last.map(|it| it.cursor),
        wait_ms: last.map(|_| wait_ms),
    };
    let response = timeout(request.wait + GRACE, node.duties(&query));
    let duties = response.await.map_err(|_| ClientError::Timeout)??;
    let wall_ms = clock.wall_ms();
    check_chain(duties.chain_id, wanted)?;
    if duties.slot_ms == 0 || duties.epoch_slots == 0 {
        return Err(NodeProblem::Slots);
    }
    let tip = duties.tip;
    if tip.initial_sync {
        return Err(NodeProblem::Synchronising);
    }
    Ok(DutyResponse {
        tip: tip.hash,
        height: tip.height,
        duties,
        wall_ms,
    })
}

/// Reads the node's chain status; fails if the node is on another chain, is syncing, or needs a
/// trusted checkpoint.
pub(crate) async fn current_chain(
    node: &NodeClient,
    wanted: HashHex,
) -> Result<ChainStatus, NodeProblem> {
    let chain = node.chain().await?;
    check_chain(chain.chain_id, wanted)?;
    if let Some(reason) = chain.needs_trust {
        return Err(NodeProblem::NeedsTrust(reason));
    }
    if chain.initial_sync {
        return Err(NodeProblem::Synchronising);
    }
    Ok(chain)
}

fn check_chain(found: HashHex, wanted: HashHex) -> Result<(), NodeProblem> {
    if found == wanted {
        Ok(())
    } else {
        Err(NodeProblem::OtherChain { found, wanted })
    }
}
