//! Adoption of the stake amendment by a chain with older rules (ADR 28).

use anyhow::{Result, bail};
use synod_chainspec::ChainSpec;
use synod_gossip::PeerState;
use synod_primitives::Height;

use crate::monitor::consensus::legacy_rules;

/// Returns the risks of a chain's stake rules, with their remedies.
pub fn rules_notices(spec: &ChainSpec) -> impl Iterator<Item = String> {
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

/// Returns the height at which a chain with older rules adopts the amendment.
pub(crate) fn amendment_height(spec: &ChainSpec) -> Option<u32> {
    spec.consensus.engine.settings().stake()?.amendment_height
}

/// Returns a warning if an outbound peer has another amendment height.
///
/// Security: anyone can become a discovered peer, so those count only while this node's own adoption is pending.
pub(crate) fn amendment_mismatch(
    spec: &ChainSpec,
    tip: Height,
    peers: &[PeerState],
) -> Option<String> {
    let own = amendment_height(spec);
    let is_pending = own.is_some_and(|height| height > tip.0);
    let peer = peers
        .iter()
        .filter(|peer| peer.is_connected && !peer.is_inbound())
        .filter(|peer| peer.is_configured() || is_pending)
        .find(|peer| peer.amendment_height != own)?;
    let describe = |height: Option<u32>| {
        height.map_or_else(
            || "no amendment_height".to_owned(),
            |height| format!("amendment_height {height}"),
        )
    };
    Some(format!(
        "The peer {} has {} and this node has {}, so their chains can split from block {}; \
         give both the same height in their chain specs",
        peer.url.as_ref()?,
        describe(peer.amendment_height),
        describe(own),
        own.into_iter().chain(peer.amendment_height).min()?,
    ))
}

/// Checks that `spec` gives the blocks up to `tip` the rules that they were validated with.
pub(crate) fn check_amendment(
    stored: Option<&ChainSpec>,
    spec: &ChainSpec,
    tip: Height,
) -> Result<()> {
    let reached = |spec: &ChainSpec| {
        let height = amendment_height(spec)?;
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
