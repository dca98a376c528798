//! The progress of `synod mine` in a terminal.

use std::time::Duration;

use synod_api::NodeClient;
use synod_service::status_line;
use tokio::time::sleep;

use super::MineArgs;
use crate::control::network::RunningNetwork;

/// How often the line is redrawn; a shorter step shows none.
const INTERVAL: Duration = Duration::from_secs(1);

/// Awaits the step, and meanwhile shows by how many blocks the chain has grown.
pub(super) async fn show_while<T>(args: &MineArgs, step: impl Future<Output = T>) -> T {
    let status = status_line();
    if args.blocks == 1 || status.is_hidden() {
        return step.await;
    }
    let Some((node, start)) = start(args).await else {
        return step.await;
    };
    let show = async {
        loop {
            sleep(INTERVAL).await;
            if let Ok(chain) = node.chain().await {
                let mined = chain.height.saturating_sub(start).min(args.blocks);
                status.set_message(format!("{mined} of {} blocks; Ctrl-C stops", args.blocks));
            }
        }
    };
    tokio::select! {
        outcome = step => outcome,
        never = show => never,
    }
}

/// Returns the node to watch and its height. The step itself reports failures.
async fn start(args: &MineArgs) -> Option<(NodeClient, u32)> {
    let mut network = RunningNetwork::find(&args.network).await.ok()?;
    let node = match &args.node {
        Some(name) => network.services.select_node(name).ok()?,
        None => network.services.first_node().ok()?.clone(),
    };
    let height = node.chain().await.ok()?.height;
    Some((node, height))
}
