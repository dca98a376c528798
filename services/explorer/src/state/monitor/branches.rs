//! Finds competing tips and reorganizations, by asking nodes whether a block is on their active chain.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use synod_api::node::BlockRef;

use super::sample::{NodeSample, Sample, promptly};
use super::timeline::Event;

/// Returns the reorganizations between two samples, and whether the sides of the later one have competing tips.
pub(super) async fn compare(before: &Sample, now: &Sample) -> Vec<Event> {
    let mut queries = Vec::new();
    for (old, new) in before.nodes.iter().zip(&now.nodes) {
        queries.push(abandoned_height(old, new));
    }
    let mut by_height: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
    for (index, height) in join_all(queries).await.into_iter().enumerate() {
        if let Some(height) = height {
            by_height.entry(height).or_default().push(index);
        }
    }
    let mut events = Vec::new();
    for (height, nodes) in by_height {
        events.push(Event::Reorganized {
            nodes: nodes
                .into_iter()
                .map(|node| (node, now.name(node).to_owned()))
                .collect(),
            height,
        });
    }
    if has_competing_tips(now).await {
        events.push(Event::CompetingTips);
    }
    events
}

/// Returns the height of a node's former tip if that block has left its chain.
async fn abandoned_height(old: &NodeSample, new: &NodeSample) -> Option<u32> {
    let tip = old.tip()?;
    let is_final = old.final_height() == Some(tip.height);
    (!is_final && !has_block(new, tip).await?).then_some(tip.height)
}

async fn has_competing_tips(sample: &Sample) -> bool {
    let mut tips = Vec::new();
    for side in &sample.sides {
        if let Some(node) = sample.highest(&side.nodes)
            && let Some(tip) = node.tip()
        {
            tips.push((node, tip));
        }
    }
    tips.sort_by_key(|(_, tip)| tip.height);
    let Some((highest, _)) = tips.pop() else {
        return false;
    };
    for (_, tip) in tips {
        if has_block(highest, tip).await == Some(false) {
            return true;
        }
    }
    false
}

/// Returns `None` if the node does not respond.
async fn has_block(node: &NodeSample, block: BlockRef) -> Option<bool> {
    let tip = node.tip()?;
    if tip.height <= block.height {
        return Some(tip == block);
    }
    let page = promptly(node.client.headers(block.height, 1)).await?;
    Some(page.items.first()?.hash == block.hash)
}
