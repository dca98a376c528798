//! The cards with the state of each side of a partition, or of the whole network.

use synod_explorer_index::text;

use super::progress::ProgressLabel;
use crate::state::monitor::{NodeSample, Sample, Side};
use crate::texts::Texts;

pub(crate) struct SideCard {
    pub(crate) names: String,
    pub(crate) label: ProgressLabel,
    pub(crate) height: Option<String>,
    pub(crate) final_height: Option<String>,
    /// The explorer's node, if it is on this side.
    pub(crate) followed: Option<String>,
    /// The first running node, which the explorer can move to.
    pub(crate) candidate: Option<String>,
}

pub(super) fn cards(sample: &Sample, t: &Texts) -> Vec<SideCard> {
    let grouped = |height: u32| text::grouped(height.into());
    let card = |side: &Side| {
        let highest = sample.highest(&side.nodes);
        SideCard {
            names: if sample.is_partitioned() {
                side.names.clone()
            } else {
                t.network_page.whole_network.to_owned()
            },
            label: ProgressLabel::new(side.progress, t),
            height: highest
                .and_then(NodeSample::tip)
                .map(|tip| grouped(tip.height)),
            final_height: highest.and_then(NodeSample::final_height).map(grouped),
            followed: side
                .nodes
                .contains(&sample.followed)
                .then(|| sample.name(sample.followed).to_owned()),
            candidate: sample
                .running(&side.nodes)
                .first()
                .map(|node| node.listed.name.clone()),
        }
    };
    sample.sides.iter().map(card).collect()
}
