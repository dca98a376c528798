//! The client of a network's control plane.

mod steps;

use std::time::Duration;

use reqwest::Method;
use serde_json::Value;

use super::http::{Http, constructors};
use super::{ClientError, LONG_POLL_GRACE, SLOW_TIMEOUT};
use crate::control::{
    ClientsReport, FaucetPaid, FaucetPayment, FollowedNode, MineNetworkBlocks, NetworkBlocks,
    NetworkLog, NetworkNodes, NetworkSnapshot, NetworkSnapshots, NetworkStatus, NetworkTime,
    Partition, Reached, ReplaceBlocks, ReplacedBlocks, RunScenario, SaveSnapshot, ScenarioReport,
    SetNetworkTime, SetNodeLink, SetNodeState, WaitFor,
};
use crate::endpoints::AllEndpoints;

/// Stopping and starting all services may wait for a long chain to be indexed, and 10,000 blocks take a while to mine.
const LONG_WORK_TIMEOUT: Duration = Duration::from_secs(600);
/// The control plane's default timeout.
const DEFAULT_WAIT: Duration = Duration::from_secs(600);
/// The path of the control plane at a shared port.
const SHARED_PATH: &str = "/services/control";

/// Security: behind a proxy, a shared port lists URLs without the proxy's TLS. A token must not follow them.
fn replace_root(value: &mut Value, inside: &str, outside: &str) {
    let replace = |it| replace_root(it, inside, outside);
    match value {
        Value::Object(fields) => fields.values_mut().for_each(replace),
        Value::Array(items) => items.iter_mut().for_each(replace),
        Value::String(text) if text.starts_with(inside) => {
            text.replace_range(..inside.len(), outside);
        }
        _ => {}
    }
}

/// A client of `/control/v1`.
#[derive(Clone)]
pub struct ControlClient {
    http: Http,
}

constructors!(ControlClient, "control plane");

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl ControlClient {
    /// Reads `GET /control/v1/status`.
    pub async fn status(&self) -> Result<NetworkStatus, ClientError> {
        let request = self.http.get(&["control", "v1", "status"], &[]);
        self.http.json(request).await
    }

    /// Reads the URLs and tokens of all services, as this caller reaches them: `GET /control/v1/endpoints` (token).
    /// A network that is starting responds when it is ready. The URLs of a shared port get this client's scheme, host and path prefix.
    pub async fn endpoints(&self) -> Result<AllEndpoints, ClientError> {
        let request = self.http.get(&["control", "v1", "endpoints"], &[]);
        let mut listed: Value = self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await?;
        let control = listed["control"]["url"].as_str();
        if let Some(inside) = control.and_then(|it| it.strip_suffix(SHARED_PATH)) {
            let (inside, own) = (inside.to_owned(), self.http.root());
            let outside = own.strip_suffix(SHARED_PATH).unwrap_or(own);
            replace_root(&mut listed, &inside, outside);
        }
        serde_json::from_value(listed).map_err(|error| ClientError::Body(error.to_string()))
    }

    /// Pays an address: `POST /control/v1/faucet` (token).
    pub async fn faucet(&self, payment: &FaucetPayment) -> Result<FaucetPaid, ClientError> {
        let request = self.http.post(&["control", "v1", "faucet"], payment);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Mines blocks, and returns when all nodes and the explorer have them: `POST /control/v1/mine` (token).
    pub async fn mine(&self, blocks: &MineNetworkBlocks) -> Result<NetworkBlocks, ClientError> {
        let request = self.http.post(&["control", "v1", "mine"], blocks);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// As [`Self::mine`], and mines on until the last of these blocks is final; under `pow`, until it has six confirmations.
    pub async fn mine_until_final(
        &self,
        blocks: &MineNetworkBlocks,
    ) -> Result<NetworkBlocks, ClientError> {
        let (path, query) = (["control", "v1", "mine"], [("until_final", "true")]);
        let request = self.http.request(Method::POST, &path, &query).json(blocks);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Waits for a height, a transaction or finality: `POST /control/v1/wait` (token).
    pub async fn wait(&self, what: &WaitFor) -> Result<Reached, ClientError> {
        let longest = what.timeout_ms.map_or(DEFAULT_WAIT, Duration::from_millis);
        let request = self.http.post(&["control", "v1", "wait"], what);
        let request = request.timeout(longest.saturating_add(LONG_POLL_GRACE));
        self.http.json(request).await
    }

    /// Replaces the last blocks by a branch with more work: `POST /control/v1/reorg` (token).
    pub async fn reorg(&self, blocks: &ReplaceBlocks) -> Result<ReplacedBlocks, ClientError> {
        let request = self.http.post(&["control", "v1", "reorg"], blocks);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Checks which third-party clients work with the explorer: `GET /control/v1/doctor` (token).
    pub async fn doctor(&self) -> Result<ClientsReport, ClientError> {
        let request = self.http.get(&["control", "v1", "doctor"], &[]);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Runs steps until one fails: `POST /control/v1/scenario` (token).
    pub async fn scenario(&self, steps: &RunScenario) -> Result<ScenarioReport, ClientError> {
        let request = self.http.post(&["control", "v1", "scenario"], steps);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Reads `GET /control/v1/time`.
    pub async fn time(&self) -> Result<NetworkTime, ClientError> {
        let request = self.http.get(&["control", "v1", "time"], &[]);
        self.http.json(request).await
    }

    /// Stops the clock at a given time, or lets it run: `PUT /control/v1/time` (token).
    pub async fn set_time(&self, time: SetNetworkTime) -> Result<NetworkTime, ClientError> {
        let path = ["control", "v1", "time"];
        let request = self.http.request(Method::PUT, &path, &[]).json(&time);
        self.http.json(request).await
    }

    /// Reads `GET /control/v1/nodes`.
    pub async fn nodes(&self) -> Result<NetworkNodes, ClientError> {
        let request = self.http.get(&["control", "v1", "nodes"], &[]);
        self.http.json(request).await
    }

    /// Adds a node, which is the last in the response and has the chain by then: `POST /control/v1/nodes` (token).
    pub async fn add_node(&self) -> Result<NetworkNodes, ClientError> {
        let path = ["control", "v1", "nodes"];
        let request = self.http.request(Method::POST, &path, &[]);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Stops, starts or freezes a node: `PUT /control/v1/nodes/{name}/state` (token).
    pub async fn set_node_state(
        &self,
        name: &str,
        state: SetNodeState,
    ) -> Result<NetworkNodes, ClientError> {
        let path = ["control", "v1", "nodes", name, "state"];
        let request = self.http.request(Method::PUT, &path, &[]).json(&state);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Sets the latency and message loss of a node: `PUT /control/v1/nodes/{name}/link` (token).
    pub async fn set_node_link(
        &self,
        name: &str,
        link: SetNodeLink,
    ) -> Result<NetworkNodes, ClientError> {
        let path = ["control", "v1", "nodes", name, "link"];
        let request = self.http.request(Method::PUT, &path, &[]).json(&link);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Reads `GET /control/v1/explorer/node`.
    pub async fn followed_node(&self) -> Result<FollowedNode, ClientError> {
        let request = self.http.get(&["control", "v1", "explorer", "node"], &[]);
        self.http.json(request).await
    }

    /// Moves the explorer to another node: `PUT /control/v1/explorer/node` (token).
    pub async fn follow_node(&self, name: &str) -> Result<FollowedNode, ClientError> {
        let path = ["control", "v1", "explorer", "node"];
        let request = self
            .http
            .request(Method::PUT, &path, &[])
            .json(&FollowedNode::new(name));
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Partitions the network: `PUT /control/v1/partition` (token).
    pub async fn part(&self, partition: &Partition) -> Result<NetworkNodes, ClientError> {
        let path = ["control", "v1", "partition"];
        let request = self.http.request(Method::PUT, &path, &[]).json(partition);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Heals a partition: `DELETE /control/v1/partition` (token).
    pub async fn heal(&self) -> Result<NetworkNodes, ClientError> {
        let path = ["control", "v1", "partition"];
        let request = self.http.request(Method::DELETE, &path, &[]);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Reads the newest lines of the log, of one service or all: `GET /control/v1/logs` (token).
    pub async fn logs(&self, service: Option<&str>, lines: u32) -> Result<NetworkLog, ClientError> {
        let lines = lines.to_string();
        let mut query = vec![("lines", lines.as_str())];
        query.extend(service.map(|service| ("service", service)));
        let request = self.http.get(&["control", "v1", "logs"], &query);
        self.http.json(request).await
    }

    /// Reads `GET /control/v1/snapshots`.
    pub async fn snapshots(&self) -> Result<NetworkSnapshots, ClientError> {
        let request = self.http.get(&["control", "v1", "snapshots"], &[]);
        self.http.json(request).await
    }

    /// Saves the whole network: `POST /control/v1/snapshots` (token).
    pub async fn save_snapshot(&self, name: &str) -> Result<NetworkSnapshot, ClientError> {
        let body = SaveSnapshot {
            name: name.to_owned(),
        };
        let request = self.http.post(&["control", "v1", "snapshots"], &body);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Reverts to a snapshot: `POST /control/v1/snapshots/{name}/revert` (token).
    pub async fn revert_to_snapshot(&self, name: &str) -> Result<NetworkSnapshot, ClientError> {
        let path = ["control", "v1", "snapshots", name, "revert"];
        let request = self.http.request(Method::POST, &path, &[]);
        self.http.json(request.timeout(LONG_WORK_TIMEOUT)).await
    }

    /// Deletes a snapshot: `DELETE /control/v1/snapshots/{name}` (token).
    pub async fn delete_snapshot(&self, name: &str) -> Result<(), ClientError> {
        let path = ["control", "v1", "snapshots", name];
        let request = self.http.request(Method::DELETE, &path, &[]);
        self.http.empty(request.timeout(SLOW_TIMEOUT)).await
    }
}
