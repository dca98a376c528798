//! The Electrum protocol.

mod client;
mod limits;
mod methods;
mod subscriptions;

use synod_explorer::{ElectrumConfig, ExplorerConfig};

use crate::support::{Running, start_with};

/// Runs an explorer and does not wait for it: an Electrum connection does that by itself.
async fn serve(node_url: &str, electrum: ElectrumConfig) -> Running {
    let data = tempfile::tempdir().expect("a folder");
    let config = ExplorerConfig {
        electrum,
        catch_up_timeout: crate::support::TIMEOUT,
        ..ExplorerConfig::new(node_url, data.path())
    };
    let mut explorer = start_with(config).await;
    explorer.keep(data);
    explorer
}
