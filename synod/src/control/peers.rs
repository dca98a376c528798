//! Whether nodes outside the network's process take part in it.

use synod_api::NodeClient;
use synod_api::control::{NetworkNode, NodeState};
use synod_api::node::PeerDirection;

use crate::failure::Failure;

/// Returns a description of a connected peer that is not one of the network's own nodes, if there is one. `token` is the
/// network's. With `is_remote`, the nodes are named by the shared port, not by the loopback URLs that their peers have, so
/// every peer on the network's machine counts as its own.
///
/// # Errors
/// A node does not respond.
pub(crate) async fn find_outside(
    nodes: &[NetworkNode],
    token: &str,
    is_remote: bool,
) -> Result<Option<String>, Failure> {
    let unread = |error| Failure::of_request("the peers cannot be read", &error);
    // Then the nodes dial each other through proxies.
    let has_faults = nodes.iter().any(|it| it.delay_ms + it.drop_percent > 0);
    let is_own = |url: &str| {
        (is_remote && url.starts_with("http://127.0.0.1:"))
            || nodes.iter().any(|it| it.url == url.trim_end_matches('/'))
    };
    for node in nodes.iter().filter(|it| it.state != NodeState::Stopped) {
        let client = NodeClient::new(&node.url).and_then(|it| it.with_token(token));
        for peer in client.map_err(unread)?.peers().await.map_err(unread)? {
            let is_proxy = has_faults && peer.direction == PeerDirection::Outbound;
            if peer.is_connected && !is_proxy && !peer.url.as_deref().is_some_and(is_own) {
                return Ok(Some(match &peer.url {
                    Some(url) => format!("{} has the outside peer {url}", node.name),
                    None => format!("{} has an outside peer", node.name),
                }));
            }
        }
    }
    Ok(None)
}
