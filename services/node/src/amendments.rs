//! Compares the amendments of a chain spec with those of the database and the peers (ADR 36).

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use synod_api::node::{AmendedTerm, AmendmentStatus, Amendments};
use synod_chainspec::{Amendment, ChainSpec, Term};
use synod_gossip::PeerState;
use synod_primitives::Height;

/// Returns the amendments of a spec as responses list them.
pub(crate) fn listed(spec: &ChainSpec) -> Vec<AmendedTerm> {
    let all = spec.all_amendments().into_iter();
    all.map(|it| AmendedTerm::new(it.height.0, it.term.to_string()))
        .collect()
}

/// Only the response to a handshake has amendments. A configured peer's last one stays valid, because nodes with
/// different terms disconnect at the amendment's height.
fn states_amendments(peer: &PeerState) -> bool {
    !peer.is_inbound() && (peer.is_connected || (peer.is_configured() && peer.handshake.is_some()))
}

/// Lists the amendments of this node and its configured peers, with the peers that lack each.
pub(crate) fn compare(spec: &ChainSpec, tip: Height, peers: &[PeerState]) -> Amendments {
    let own = listed(spec);
    let peers = Vec::from_iter(peers.iter().filter(|peer| states_amendments(peer)));
    let theirs = peers
        .iter()
        .filter(|peer| peer.is_configured())
        .flat_map(|peer| &peer.amendments);
    let mut compared = Amendments::default();
    compared.height = tip.0;
    compared.compared_peers = peers.len() as u64;
    for amendment in own.iter().chain(theirs).collect::<BTreeSet<_>>() {
        let lacking = peers
            .iter()
            .filter(|peer| !peer.amendments.contains(amendment));
        let mut status = AmendmentStatus::default();
        status.lacking_peers = lacking
            .filter_map(|peer| Some(peer.url.as_ref()?.to_string()))
            .collect();
        status.is_pending = amendment.height > tip.0;
        status.is_adopted = own.contains(amendment);
        status.amendment = amendment.clone();
        compared.amendments.push(status);
    }
    compared
}

/// Returns a warning if an outbound peer has other amendments.
///
/// Security: anyone can become a discovered peer, so those count only while an amendment of this node is pending.
pub(crate) fn amendment_mismatch(
    spec: &ChainSpec,
    tip: Height,
    peers: &[PeerState],
) -> Option<String> {
    let own = BTreeSet::from_iter(listed(spec));
    let is_pending = own.last().is_some_and(|it| it.height > tip.0);
    let (amendment, url) = peers
        .iter()
        .filter(|peer| states_amendments(peer) && (peer.is_configured() || is_pending))
        .filter_map(|peer| {
            own.symmetric_difference(&peer.amendments)
                .next()
                .zip(peer.url.as_ref())
        })
        .min()?;
    let [peer, node] = if own.contains(amendment) {
        ["lacks", "has"]
    } else {
        ["has", "lacks"]
    };
    Some(format!(
        "The peer {url} {peer} the amendment {:?}, which this node {node}, so their chains can split from block {}; \
         give both the same chain spec. GET /v1/amendments compares all peers",
        amendment.term, amendment.height,
    ))
}

/// Returns the lowest amendment that only one of two specs has.
pub(crate) fn first_difference(one: &ChainSpec, other: &ChainSpec) -> Option<Amendment> {
    let [one, other] = [one, other].map(|spec| BTreeSet::from_iter(spec.all_amendments()));
    one.symmetric_difference(&other).next().copied()
}

/// Checks that `spec` gives the blocks up to `tip` the rules that they were validated with.
pub(crate) fn check_amendments(
    stored: Option<&ChainSpec>,
    spec: &ChainSpec,
    tip: Height,
) -> Result<()> {
    let reached = |spec: &ChainSpec| -> BTreeSet<Amendment> {
        let all = spec.all_amendments().into_iter();
        all.filter(|it| it.height.max(Height(1)) <= tip).collect()
    };
    let (applied, given) = (stored.map(reached).unwrap_or_default(), reached(spec));
    if let Some(Amendment { height, term }) = applied.difference(&given).next() {
        let remedy = match term {
            Term::StakeHistory => format!("set `amendment_height = {height}` in the chain spec"),
            _ => "start with the chain spec that has it".to_owned(),
        };
        bail!(
            "this node has applied the amendment {term} since block {height}; {remedy}, \
             or if the network uses other terms, start once with --reindex"
        );
    }
    if let Some(Amendment { height, term }) = given.difference(&applied).next() {
        bail!(
            "the amendment {term} at height {height} is not above this node's tip at {tip}; choose a later height, or if \
             the network has already adopted it, start once with --reindex"
        );
    }
    Ok(())
}
