//! Connects to known nodes again as soon as they are back: channels with them cannot be used until then.

use std::sync::Arc;
use std::time::Duration;

use ldk_node::Node;
use synod_service::Shutdown;
use tokio::time::sleep;

use crate::relay::Relay;

/// How often is looked. The library itself looks once a minute.
const INTERVAL: Duration = Duration::from_secs(2);

/// Looks for lost connections until a stop is asked for.
pub(crate) async fn reconnect(node: Arc<Node>, relay: Relay, shutdown: Shutdown) {
    loop {
        tokio::select! {
            () = sleep(INTERVAL) => {}
            () = shutdown.stopping() => return,
        }
        let lost = node.list_peers().into_iter();
        for peer in lost.filter(|it| it.is_persisted && !it.is_connected) {
            let node = Arc::clone(&node);
            let address = relay.inner_address(&peer.address);
            let connecting = move || node.connect(peer.node_id, address, false);
            // One that is still away is tried again.
            let _ = tokio::task::spawn_blocking(connecting).await;
        }
    }
}
