//! Detects that peers do not adopt this node's blocks, or stay on another chain, from the tips in their handshakes.

use std::collections::BTreeMap;

use synod_gossip::{PeerState, Tip};
use synod_node_core::{BlockStatus, ChainView};
use synod_primitives::PeerId;

use super::sync;
use crate::clock;
use crate::locks::lock;
use crate::state::AppState;

/// For how many seconds handshakes must disagree: three in a row. A block reaches a peer sooner at any block time.
const MIN_DIVERGED_S: u64 = 15;
/// For how many seconds a peer that was dropped for its chain is reported. It is banned, so it may never return.
const DROPPED_S: u64 = 600;

/// What the handshakes of each peer have shown.
pub(super) type Comparisons = BTreeMap<PeerId, Comparison>;

/// What the handshakes of one peer have shown.
#[derive(Clone, Default)]
pub(super) struct Comparison {
    /// Identifies the last handshake that was compared.
    handshake_bytes: u64,
    /// The peer's tip then.
    tip: Option<Tip>,
    /// Whether that was on this node's chain.
    is_shared: bool,
    /// When the handshakes began to disagree.
    since: Option<u64>,
    warning: Option<String>,
}

/// Compares the handshakes that have arrived since the last call.
pub(crate) async fn compare(state: &AppState) {
    let peers = state.peers.registry().list();
    let comparisons = &state.monitor.comparisons;
    lock(comparisons).retain(|id, _| peers.iter().any(|peer| peer.id == *id));
    for peer in sync::witnesses(&peers) {
        let last = lock(comparisons).get(&peer.id).cloned().unwrap_or_default();
        if last.handshake_bytes != peer.handshake_bytes
            && let Some(next) = compare_peer(state, peer, last).await
        {
            lock(comparisons).insert(peer.id, next);
        }
    }
}

async fn compare_peer(state: &AppState, peer: &PeerState, last: Comparison) -> Option<Comparison> {
    let (view, theirs, now) = (state.chain.view(), peer.tip()?, clock::now());
    let own = view.tip();
    let is_shared = theirs.hash == own.hash || is_active(state, theirs).await?;
    let agrees = if is_shared {
        theirs.height >= own.height || !last.is_shared || last.tip != Some(theirs)
    } else if let Some(tip) = last.tip.filter(|_| !last.is_shared)
        && is_active(state, tip).await?
    {
        // This node follows the peer, only later.
        true
    } else {
        // A tie is settled by the next block.
        let is_tie = !view.ranking.is_ahead(&theirs, &own) && !view.ranking.is_ahead(&own, &theirs);
        let is_downloading = peer.refusal.is_none() && sync::is_catching_up(state, &view, peer.id);
        last.warning.is_none() && (is_downloading || is_tie && last.since.is_none())
    };
    let since = (!agrees).then(|| last.since.unwrap_or(now));
    let warning =
        if since.is_some_and(|it| last.warning.is_some() || now.abs_diff(it) >= MIN_DIVERGED_S) {
            let (name, cause) = (name(peer)?, cause(state, &view, peer, &theirs).await);
            let what = if is_shared {
                "does not adopt this node's blocks"
            } else if is_refused_as(peer, "time-too-new") {
                "has blocks that are ahead of this node's clock"
            } else {
                "is on another chain than this node"
            };
            Some(format!(
                "The peer {name} {what} (height {} there, {} here): {cause}",
                theirs.height, own.height
            ))
        } else {
            None
        };
    Some(Comparison {
        handshake_bytes: peer.handshake_bytes,
        tip: Some(theirs),
        is_shared,
        since,
        warning,
    })
}

async fn is_active(state: &AppState, tip: Tip) -> Option<bool> {
    Some(state.reader.active_hash(tip.height).await.ok()? == Some(tip.hash))
}

fn is_refused_as(peer: &PeerState, code: &str) -> bool {
    peer.refusal.as_ref().is_some_and(|it| it.starts_with(code))
}

fn name(peer: &PeerState) -> Option<String> {
    let url = peer.url.as_ref().map(ToString::to_string);
    url.or_else(|| peer.address.map(|it| format!("at {it}")))
}

/// Returns the cause as far as this node can know it: peers do not report why they refuse a block.
async fn cause(state: &AppState, view: &ChainView, peer: &PeerState, theirs: &Tip) -> String {
    let their_time = clock::now().saturating_add_signed(peer.clock_offset_s.unwrap_or(0));
    let ahead_s = u64::from(view.header.time).saturating_sub(their_time);
    let allowed_s = state.monitor.thresholds.max_future_s;
    let record = state.reader.find_header(theirs.hash).await.ok().flatten();
    if let Some(BlockStatus::Failed { code, at }) = record.map(|it| it.status) {
        format!(
            "its block {at} is invalid here ({code}); compare the versions and chain specs of both nodes"
        )
    } else if ahead_s > allowed_s {
        let remedy = if u64::from(view.header.time) > clock::now().saturating_add(allowed_s) {
            "it is in the future by this node's clock too"
        } else {
            "synchronize the clocks with NTP"
        };
        format!(
            "this node's tip is {ahead_s} s ahead of the peer's clock, and {allowed_s} s are allowed (time-too-new); \
             {remedy}"
        )
    } else if is_refused_as(peer, "bad-fork-prior-to-pruned")
        && let Some(snapshot) = state.snapshot.load_full()
        && state.chain.prune_height() == Some(snapshot.record.height.next().0)
    {
        let remedy = if peer.is_configured() {
            "wait until it has fetched them from a peer that keeps all blocks"
        } else {
            "if the snapshot is stale, name a peer that you trust with --peer"
        };
        format!("that chain forks below this node's snapshot, where it has no blocks yet; {remedy}")
    } else if let Some(refusal) = &peer.refusal {
        format!("this node refuses its headers ({refusal})")
    } else if state.chain.prune_height() > Some(theirs.height.next().0) {
        "it needs blocks that this node has pruned; give it a peer that keeps all blocks".to_owned()
    } else {
        "look for `refusal=` in the peer's log, run `synod doctor --node` on it, and compare the final blocks and versions of both nodes".to_owned()
    }
}

/// Returns a warning if no witness agrees with this node, or a configured peer is on another chain. One peer that lags
/// while others follow has a problem of its own.
pub(super) fn warning(state: &AppState, peers: &[PeerState]) -> Option<String> {
    let (witnesses, comparisons) = (sync::witnesses(peers), lock(&state.monitor.comparisons));
    let diverged = |peer: &PeerState| comparisons.get(&peer.id).filter(|it| it.warning.is_some());
    let is_alone = witnesses.iter().all(|peer| diverged(peer).is_some());
    let connected = witnesses.iter().find_map(|peer| {
        let comparison = diverged(peer)?;
        let is_split = peer.is_configured() && !comparison.is_shared;
        comparison.warning.clone().filter(|_| is_alone || is_split)
    });
    connected.or_else(|| {
        let dropped = state.peers.registry().last_refused()?;
        // The sessions of a peer that is dropped again and again are too short for a warning of their own.
        let is_alone = witnesses.iter().all(|peer| {
            peer.is_inbound() && sync::is_same_node(peer, &dropped) && comparisons.get(&peer.id).is_none_or(|it| !it.is_shared)
        });
        let is_recent = clock::now().abs_diff(dropped.last_seen?) <= DROPPED_S;
        let (name, refusal) = (name(&dropped)?, dropped.refusal?);
        (is_alone && is_recent && !super::is_test_network(state)).then(|| {
            format!(
                "The peer {name} was dropped for its chain ({refusal}), and no other peer confirms this node's; \
                 compare the versions and chain specs of both nodes"
            )
        })
    })
}
