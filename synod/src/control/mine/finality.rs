//! `synod mine --until-final`.

use synod_api::node::{ValidatorPage, ValidatorsQuery};
use synod_api::{ClientError, HashHex, NodeClient};

use super::source::Source;
use super::{Job, SPREAD_LIMIT};
use crate::control::condition::Condition;
use crate::control::network::{RunningNetwork, Services};
use crate::failure::{Exit, Failure};

/// The confirmations that stand in for finality under proof of work.
pub(super) const POW_CONFIRMATIONS: u32 = 6;
/// The epochs or rounds after which finality counts as stopped. It normally takes up to three.
const MAX_EPOCHS: u64 = 5;

/// Adds signed blocks to `mined` until the last one that it has now is final on all nodes.
///
/// # Errors
/// Finality has stopped, or no block comes; the blocks so far stay.
pub(super) async fn mine_on(
    network: &mut RunningNetwork,
    source: &Source,
    job: &Job<'_>,
    mined: &mut Vec<HashHex>,
) -> Result<(), Failure> {
    // Members decide each block for good.
    let Some(&last) = mined.last().filter(|_| !network.services.has_members()) else {
        return Ok(());
    };
    let node = network.services.first_node()?.clone();
    let height = node.block(last).await.map_err(unread)?.header.height;
    let start = validators(&node).await?;
    let last_slot = start.slot + MAX_EPOCHS * start.epoch_slots;
    while !is_final(&node, height).await? {
        if job.cancelled.is_cancelled() {
            return Ok(());
        }
        if validators(&node).await?.slot >= last_slot {
            return Err(stopped(&network.services, height));
        }
        (job.settle)().await;
        mined.extend(source.mine(1).await?);
    }
    let everywhere = Condition::Final(height);
    everywhere.wait(network, SPREAD_LIMIT).await.map(drop)
}

async fn is_final(node: &NodeClient, height: u32) -> Result<bool, Failure> {
    let finalized = node.chain().await.map_err(unread)?.finalized;
    Ok(finalized.is_some_and(|last| last.height >= height))
}

async fn validators(node: &NodeClient) -> Result<ValidatorPage, Failure> {
    let page = node.validators(&ValidatorsQuery::default()).await;
    page.map_err(unread)
}

fn stopped(network: &Services, height: u32) -> Failure {
    let message = format!(
        "finality has stopped: block {height} is not final after {MAX_EPOCHS} epochs or rounds"
    );
    let remedy = match network.nodes.len() < network.all_nodes.len() {
        true => network.remedy(),
        false => "`synod status` shows which are stopped".to_owned(),
    };
    let hint = format!("finality needs more than two thirds of the validators; {remedy}");
    Failure::new(Exit::Refused, "finality-stopped", message).hint(hint)
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn unread(error: ClientError) -> Failure {
    Failure::of_request("finality cannot be read", &error)
}
