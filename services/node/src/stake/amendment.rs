//! Adoption of the stake amendment by a chain with older rules (ADR 28).

use anyhow::{Result, bail};
use synod_chainspec::ChainSpec;
use synod_primitives::Height;

use crate::monitor::consensus::legacy_rules;

/// Returns the risks of a chain's stake rules, with their remedies.
pub(crate) fn rules_notices(spec: &ChainSpec) -> impl Iterator<Item = String> {
    let engine = &spec.consensus.engine;
    let stake = engine
        .settings()
        .stake()
        .filter(|stake| stake.amended_from().is_none());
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
    legacy_rules(spec).into_iter().chain(unamended)
}

/// Checks that `spec` gives the blocks up to `tip` the rules that they were validated with.
pub(crate) fn check_amendment(
    stored: Option<&ChainSpec>,
    spec: &ChainSpec,
    tip: Height,
) -> Result<()> {
    let reached = |spec: &ChainSpec| {
        let height = spec.consensus.engine.settings().stake()?.amendment_height?;
        (height.max(1) <= tip.0).then_some(height)
    };
    match (stored.and_then(reached), reached(spec)) {
        (Some(adopted), given) if given != Some(adopted) => bail!(
            "this node has applied the stake amendment since block {adopted}; set `amendment_height = {adopted}` in the chain spec, \
             or if the network uses another height, start once with --reindex"
        ),
        (None, Some(given)) => bail!(
            "amendment_height {given} is not above this node's tip at {tip}; choose a later height, or if the network has \
             already adopted it, start once with --reindex"
        ),
        _ => Ok(()),
    }
}
