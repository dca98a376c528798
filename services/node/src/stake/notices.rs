//! Notices about older stake rules.

use synod_api::node::WarningCode;
use synod_chainspec::ChainSpec;

use crate::monitor::consensus::legacy_rules;

/// Returns the risks of a chain's stake rules, with their remedies.
pub fn rules_notices(spec: &ChainSpec) -> impl Iterator<Item = (WarningCode, String)> {
    let engine = &spec.consensus.engine;
    let stake = engine
        .settings()
        .stake()
        .filter(|_| !spec.terms().latest().has_stake_history);
    let unamended = stake.map(|stake| {
        format!(
            "This chain has stake rules version {} without the stake amendment: a proposer can slash stake that did not back an \
             offense or register another's key, and commissions rise without notice. To adopt it, agree on a future height, add \
             `amendment_height = HEIGHT` under [{}] in every node's chain spec, and restart the nodes before that height. If the network \
             has already passed its height, add that one and start once with --reindex",
            stake.rules_version,
            engine.name(),
        )
    });
    let legacy = legacy_rules(spec).map(|text| (WarningCode::LegacyRules, text));
    legacy
        .into_iter()
        .chain(unamended.map(|text| (WarningCode::UnamendedRules, text)))
}
