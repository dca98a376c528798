//! Compares the node with its peers: whether it is behind them, has stopped catching up, or has another time.

use synod_gossip::PeerState;
use synod_gossip::registry::PeerAhead;
use synod_node_core::{BlockTemplate, ChainView};
use synod_primitives::PeerId;

use crate::clock;
use crate::config::DevControl;
use crate::http::dev::DevState;
use crate::locks::lock;
use crate::state::AppState;

/// For how many seconds an inbound peer counts after its last request: three handshakes.
const INBOUND_SILENCE_S: u64 = 30;

fn is_silent(peer: &PeerState) -> bool {
    peer.is_inbound() && peer.last_seen < Some(clock::now().saturating_sub(INBOUND_SILENCE_S))
}

/// Returns whether two connections claim to be with the same node.
pub(super) fn is_same_node(one: &PeerState, other: &PeerState) -> bool {
    let id = |peer: &PeerState| peer.handshake.as_ref().map(|it| it.node_id);
    id(one) == id(other)
}

/// Returns whether an inbound peer has left this session for a newer one.
fn is_replaced(peer: &PeerState, peers: &[PeerState]) -> bool {
    peer.is_inbound()
        && peers
            .iter()
            .any(|it| it.id > peer.id && it.address == peer.address && is_same_node(it, peer))
}

/// Returns whether any peer is connected.
pub(super) fn has_peer(peers: &[PeerState]) -> bool {
    peers.iter().any(|it| it.is_connected && !is_silent(it))
}

/// Returns the reachable peers that the node compares itself with: the configured ones, without those the other outbound
/// ones, and without any the inbound ones.
///
/// Security: an untrusted peer can neither cause nor hide a warning while a more trusted one is reachable.
pub(super) fn witnesses(peers: &[PeerState]) -> Vec<&PeerState> {
    let rank = |peer: &PeerState| (peer.is_configured(), !peer.is_inbound());
    let reachable = peers
        .iter()
        .filter(|it| it.is_reachable() && !is_silent(it) && !is_replaced(it, peers));
    let best = reachable.clone().map(rank).max();
    reachable.filter(|it| Some(rank(it)) == best).collect()
}

fn peers_ahead(state: &AppState, view: &ChainView) -> Vec<PeerAhead> {
    // A handshake from before blocks were invalidated here still shows them.
    let abandoned = state.dev.as_ref().and_then(DevState::abandoned_height);
    let mut peers = state.peers.registry().peers_ahead(&view.tip());
    peers.retain(|peer| abandoned.is_none_or(|top| peer.height > top));
    peers
}

/// Returns whether a peer is credibly ahead. The age of the tip does not count, since a network may be idle for a day.
pub(crate) fn is_behind(state: &AppState, view: &ChainView) -> bool {
    peers_ahead(state, view).iter().any(|peer| {
        if peer.state.is_connected {
            peer.claim.is_credible(&view.tip(), peer.now_ms)
        } else {
            peer.claim.is_far_ahead(&view.tip(), peer.now_ms)
        }
    })
}

/// Returns whether the node is behind this peer and has not stopped catching up.
pub(super) fn is_catching_up(state: &AppState, view: &ChainView, id: PeerId) -> bool {
    let peers = peers_ahead(state, view);
    peers
        .iter()
        .any(|it| it.state.id == id && it.claim.is_being_met(&view.tip(), it.now_ms))
}

/// Ends the first sync from each configured peer that the node has met and does not wait for.
pub(crate) fn observe_first_sync(state: &AppState) {
    let (peers, view) = (state.peers.registry().list(), state.chain.view());
    let mut awaited = peers_ahead(state, &view);
    awaited.retain(|it| reason_to_wait(state, &view, it).is_some());
    let met = peers
        .iter()
        .filter(|it| it.is_connected && it.is_configured())
        .map(|it| it.id);
    let mut synced = lock(&state.monitor.synced);
    synced.retain(|id| peers.iter().any(|it| it.id == *id));
    synced.extend(met.filter(|id| awaited.iter().all(|it| it.state.id != *id)));
}

/// Returns a warning if a reachable peer's verified headers show that the node is far behind.
pub(crate) fn far_behind(state: &AppState, view: &ChainView) -> Option<String> {
    let peers = peers_ahead(state, view);
    let peer = peers
        .iter()
        .find(|peer| peer.claim.is_far_ahead(&view.tip(), peer.now_ms))?;
    Some(format!(
        "This node is far behind, at height {} of {}; wait until it has synced",
        view.height, peer.height
    ))
}

/// Returns why miners get no templates, if the node is far behind a configured peer, or in its first sync from one.
/// That peer is believed before its headers arrive, until the sync stalls without a known obstacle.
///
/// Security: anyone can become a discovered peer. By withholding the blocks of its headers, it could otherwise stop all
/// miners permanently, since they would never overtake those headers.
pub(crate) fn template_refusal(state: &AppState, view: &ChainView) -> Option<String> {
    let peers = peers_ahead(state, view);
    peers
        .iter()
        .filter(|it| it.state.is_configured())
        .find_map(|peer| reason_to_wait(state, view, peer))
}

fn reason_to_wait(state: &AppState, view: &ChainView, peer: &PeerAhead) -> Option<String> {
    let own = view.tip();
    // Tests connect nodes and mine at once.
    let is_first =
        !lock(&state.monitor.synced).contains(&peer.state.id) && !super::is_test_network(state);
    let obstacle = if state.chain.is_storage_full() {
        Some("it continues when its disk has space")
    } else if peer.state.handshake.as_ref()?.prune_height > Some(own.height.next().0) {
        Some("the next blocks must come from a peer that still has them")
    } else {
        None
    };
    let is_believed =
        obstacle.is_some() || peer.state.is_connected && peer.claim.is_being_met(&own, peer.now_ms);
    let what =
        if peer.claim.is_far_ahead(&own, peer.now_ms) || is_believed && peer.claim.is_far(&own) {
            "far behind"
        } else if is_believed && is_first {
            "in its first sync from"
        } else {
            return None;
        };
    let remedy = obstacle.unwrap_or(
        "wait until it has synced, or remove that peer if it does not deliver its blocks",
    );
    let url = peer.state.url.as_ref()?;
    Some(format!(
        "This node is {what} the peer {url}, at height {} of {}; {remedy}",
        view.height, peer.height
    ))
}

/// Returns a warning if peers are ahead and none brings the node closer, unless the cause has a warning of its own.
pub(super) fn stall(state: &AppState, view: &ChainView) -> Option<String> {
    let mut peers = peers_ahead(state, view);
    peers.retain(|peer| peer.state.is_configured() || !peer.claim.is_refuted());
    let has_cause = view.needs_trust.is_some()
        || view.heavier_invalid.is_some()
        || state.chain.is_storage_full()
        || state
            .peers
            .downloads()
            .next_block_if_pruned_everywhere()
            .is_some();
    if has_cause || peers.iter().any(|peer| !peer.claim.is_stalled(peer.now_ms)) {
        return None;
    }
    let peer = peers.iter().max_by_key(|peer| peer.height)?;
    let cause = if peer.claim.is_refuted() {
        "has sent no chain that this node can adopt; compare the clocks, final blocks and versions of both nodes"
    } else {
        "does not deliver the blocks; check the connection and this node's disk, or add another peer"
    };
    let url = peer.state.url.as_ref()?;
    Some(format!(
        "Sync has stalled at height {}: the peer {url} reports height {}, but {cause}",
        view.height, peer.height
    ))
}

/// Returns a warning if the clock is too far from those of most peers or of all witnesses, or behind the tip.
pub(super) fn clock(state: &AppState, view: &ChainView, peers: &[PeerState]) -> Option<String> {
    // A shared clock only seems to differ when it is moved during a handshake.
    if state.stake.dev_control != DevControl::Off {
        return None;
    }
    let limits = state.monitor.thresholds;
    let median = state
        .peers
        .registry()
        .clock_offset_s()
        .map(i64::unsigned_abs);
    let median = median.filter(|it| *it > limits.median_clock_s);
    let offsets = witnesses(peers).into_iter().filter_map(|peer| {
        let error_s = peer.round_trip.unwrap_or_default().as_secs() + 1;
        Some(peer.clock_offset_s?.unsigned_abs().saturating_sub(error_s))
    });
    // Regtest tools set the time of single nodes, and back again.
    let is_real = !super::is_test_network(state);
    let least = offsets.min().filter(|it| is_real && *it >= limits.clock_s);
    let ahead_s = u64::from(view.header.time).saturating_sub(clock::now());
    match least.or(median.map(|_| limits.median_clock_s)) {
        Some(offset_s) => Some(format!(
            "This computer's date and time appear to be more than {offset_s} s off those of its peers; synchronize the clocks with NTP"
        )),
        None => (is_real && ahead_s > limits.max_future_s).then(|| future_tip(state, ahead_s)),
    }
}

/// Returns a warning if the node would refuse every block of a template, because its tip is in the future.
pub(crate) fn future_template(state: &AppState, template: &BlockTemplate) -> Option<String> {
    let now = clock::now();
    let wait_s = u64::from(template.min_time).checked_sub(now)?;
    let ahead_s = u64::from(state.chain.view().header.time).saturating_sub(now);
    let allowed_s = state.rules.max_future_s(template.height);
    (wait_s.min(ahead_s) > allowed_s && !super::is_test_network(state))
        .then(|| future_tip(state, ahead_s))
}

fn future_tip(state: &AppState, ahead_s: u64) -> String {
    // Sealed blocks may be final, and their keys cannot sign for an earlier time anyway.
    let cure = if state.spec.consensus.engine.kind().is_sealed() {
        "the node continues when their time has come"
    } else {
        "restart the node once with `--reindex --accept-older` to drop them, or they may later replace the blocks of other miners"
    };
    format!(
        "This node's tip is in the future: this computer's date and time are {ahead_s} s behind its last block, so it \
         refuses new ones. If the time is wrong, synchronize the clocks with NTP. If it is right, the last blocks were made \
         by a fast clock; {cure}"
    )
}
