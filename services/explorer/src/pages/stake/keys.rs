//! Groups of validators as links: those of a handover, and those whose votes are missing.

use synod_api::KeyHashHex;
use synod_api::node::Handover;
use synod_explorer_index::names::Names;

use super::validator_link;
use crate::pages::frame::html::Html;
use crate::texts::Texts;

/// Each group with its label.
pub(super) type KeyGroups = Vec<(&'static str, Vec<Html>)>;

/// Lists the keys that a handover waits for, that join and that leave.
pub(super) fn handover_keys(handover: &Handover, names: &Names, t: &Texts) -> KeyGroups {
    let groups = [
        (t.staking.waiting_for, &handover.waiting_for),
        (t.staking.joining, &handover.joining),
        (t.staking.leaving, &handover.leaving),
    ];
    let groups = groups.into_iter().filter(|(_, keys)| !keys.is_empty());
    groups
        .map(|(label, keys)| (label, links(keys, names)))
        .collect()
}

pub(super) fn links(keys: &[KeyHashHex], names: &Names) -> Vec<Html> {
    keys.iter().map(|key| validator_link(key, names)).collect()
}
