//! The three things to try on the home and Network pages. Each prepares what it needs, and returns the page that shows its result,
//! relative to `/network/actions`.

use axum::http::StatusCode;
use synod_api::ControlClient;
use synod_api::control::{DoubleSpend, MineNetworkBlocks, Partition};
use synod_api::node::ChainStatus;
use synod_service::ApiError;

use super::Outcome;
use super::wallets;
use crate::state::Explorer;
use crate::state::console::Console;
use crate::state::monitor::{Event, NodeSample};

const NETWORK_PAGE: &str = "../network";

pub(super) async fn payment(
    explorer: &Explorer,
    console: &Console,
    key: Option<&str>,
) -> Result<Outcome, ApiError> {
    let paid = wallets::alice_pays_bob(explorer, console, key).await?;
    Ok(Outcome::Page(format!("../tx/{}", paid.txid)).unless_unsent(&paid))
}

/// Splits off the leader, or else the last node. Under proof of work the explorer moves to that node, and each side
/// mines. Its side mines less, so that healing reorganizes the chain that the pages show.
pub(super) async fn partition(explorer: &Explorer, console: &Console) -> Result<String, ApiError> {
    let control = &console.operator.control;
    if control.nodes().await?.nodes.len() == 1 {
        control.add_node().await?;
    }
    let too_few = || {
        ApiError::new(
            StatusCode::CONFLICT,
            "no-node",
            "A partition needs two running nodes.",
        )
    };
    let sample = explorer.sample_network().await.ok_or_else(too_few)?;
    if sample.is_partitioned() {
        return Ok(NETWORK_PAGE.to_owned());
    }
    let running = |node: &usize| sample.nodes[*node].is_running();
    let first = (0..sample.nodes.len()).find(running).ok_or_else(too_few)?;
    let is_mined = sample.nodes[first]
        .chain
        .as_ref()
        .is_some_and(ChainStatus::is_mined);
    let kept = if is_mined { first } else { sample.followed };
    let last = (0..sample.nodes.len())
        .rfind(|node| *node != kept && running(node))
        .ok_or_else(too_few)?;
    let alone = sample.name(sample.leader().map_or(last, |(_, leader)| leader));
    if is_mined {
        control.follow_node(alone).await?;
    }
    let sides = vec![vec![alone.to_owned()]];
    control.part(&Partition { sides }).await?;
    if is_mined {
        mine(control, 2, Some(sample.name(first))).await?;
        mine(control, 1, Some(alone)).await?;
        explorer.follower.catch_up().await;
    }
    Ok(NETWORK_PAGE.to_owned())
}

/// Confirms a payment, and tries to replace its block by one that returns the coins. Finality defeats the attempt.
pub(super) async fn double_spend(
    explorer: &Explorer,
    console: &Console,
) -> Result<String, ApiError> {
    let control = &console.operator.control;
    check_double_spend(explorer).await?;
    let payment = wallets::alice_pays_bob(explorer, console, None).await?.txid;
    mine(control, 1, None).await?;
    // The timeline reports a reorganization only if it has seen the old tip.
    explorer.sample_network().await;
    let event = match control
        .double_spend(payment, &DoubleSpend { to: None })
        .await
    {
        Ok(spent) => Event::DoubleSpent {
            payment,
            conflict: spent.replaced_by,
        },
        Err(error) if matches!(error.code(), Some("final" | "locked")) => {
            Event::DoubleSpendFailed(payment)
        }
        Err(error) => return Err(error.into()),
    };
    explorer.sample_network().await;
    explorer.monitor.record(explorer.clock.now(), event);
    Ok(NETWORK_PAGE.to_owned())
}

/// Refuses before the payment if a fault would stop the experiment halfway.
async fn check_double_spend(explorer: &Explorer) -> Result<(), ApiError> {
    let (Some(sample), Some(network)) =
        (explorer.sample_network().await, explorer.follower.network())
    else {
        return Ok(());
    };
    let is_whole = !sample.is_partitioned() && sample.nodes.iter().all(NodeSample::is_running);
    let (code, cause) = if sample.side(sample.followed).progress.is_stalled() {
        ("no-blocks", "The explorer's node gets no new blocks")
    } else if network.has_validators() && !is_whole {
        ("parted", "Replacing a sealed block requires all nodes")
    } else {
        return Ok(());
    };
    let detail = format!("{cause}. Heal the network and start what is stopped, then try again.");
    Err(ApiError::new(StatusCode::CONFLICT, code, detail))
}

async fn mine(control: &ControlClient, blocks: u32, node: Option<&str>) -> Result<(), ApiError> {
    let request = MineNetworkBlocks {
        blocks,
        to: None,
        node: node.map(str::to_owned),
    };
    control.mine(&request).await?;
    Ok(())
}
