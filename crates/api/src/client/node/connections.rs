//! The node's routes for connections to peers. All need the token.

use reqwest::Method;

use super::NodeClient;
use crate::ClientError;
use crate::node::connection::{Dial, DialPeer, PeerConnections};

const CONNECTIONS: [&str; 3] = ["v1", "peers", "connections"];

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl NodeClient {
    /// Reads `GET /v1/peers/connections`.
    pub async fn connections(&self) -> Result<PeerConnections, ClientError> {
        self.http.json(self.http.get(&CONNECTIONS, &[])).await
    }

    /// Sets how a peer is dialed by `POST /v1/peers/connections`.
    pub async fn dial_peer(&self, url: String, dial: Dial) -> Result<(), ClientError> {
        let request = self.http.post(&CONNECTIONS, &DialPeer { url, dial });
        self.http.empty(request).await
    }

    /// Ends a connection by `DELETE /v1/peers/connections/{id}`.
    pub async fn disconnect_peer(&self, id: u64) -> Result<(), ClientError> {
        let path = ["v1", "peers", "connections", &id.to_string()];
        let request = self.http.request(Method::DELETE, &path, &[]);
        self.http.empty(request).await
    }

    /// Measures round trips by `POST /v1/peers/ping`.
    pub async fn ping_peers(&self) -> Result<(), ClientError> {
        let path = ["v1", "peers", "ping"];
        let request = self.http.request(Method::POST, &path, &[]);
        self.http.empty(request).await
    }
}
