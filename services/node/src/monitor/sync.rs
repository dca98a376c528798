//! Compares the node with its peers: whether it is behind them, has stopped catching up, or has another time.

use synod_gossip::PeerState;
use synod_gossip::registry::PeerAhead;
use synod_node_core::ChainView;

use crate::config::DevControl;
use crate::http::dev::DevState;
use crate::state::AppState;

/// The least clock offset that is reported under engines with slots, in seconds. Handshakes have whole seconds.
const MIN_OFFSET_S: u64 = 3;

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

/// Returns why miners get no templates, if the node is far behind a configured peer.
///
/// Security: anyone can become a discovered peer. By withholding the blocks of its headers, it could otherwise stop all
/// miners permanently, since they would never overtake those headers.
pub(crate) fn template_refusal(state: &AppState, view: &ChainView) -> Option<String> {
    let peers = peers_ahead(state, view);
    let peer = peers.iter().find(|peer| {
        peer.state.is_configured() && peer.claim.is_far_ahead(&view.tip(), peer.now_ms)
    })?;
    let url = peer.state.url.as_ref()?;
    Some(format!(
        "This node is far behind the peer {url}, at height {} of {}; wait until it has synced, \
         or remove that peer if it does not deliver its blocks",
        view.height, peer.height
    ))
}

/// Returns a warning if peers are ahead and none brings the node closer, unless the cause has a warning of its own.
pub(super) fn stall(state: &AppState, view: &ChainView) -> Option<String> {
    let mut peers = peers_ahead(state, view);
    peers.retain(|peer| peer.state.is_configured() || !peer.claim.is_refuted());
    let has_cause = view.needs_trust.is_some()
        || view.heavier_invalid.is_some()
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

/// Returns a warning if the clock is far from those of most peers, or more than a slot from all configured ones.
pub(super) fn clock(state: &AppState, peers: &[PeerState]) -> Option<String> {
    // A shared clock only seems to differ when it is moved during a handshake.
    if state.stake.dev_control != DevControl::Off {
        return None;
    }
    let offset = if state.peers.registry().is_clock_off() {
        "10 minutes".to_owned()
    } else {
        let limit_s = (state.stake.slots?.slot_ms / 1000).max(MIN_OFFSET_S);
        let configured = peers
            .iter()
            .filter(|peer| peer.is_connected && peer.is_configured());
        let offsets = configured.filter_map(|peer| {
            Some(
                peer.clock_offset_s?
                    .unsigned_abs()
                    .saturating_sub(peer.round_trip?.as_secs() + 1),
            )
        });
        format!("{} s", offsets.min().filter(|least| *least >= limit_s)?)
    };
    Some(format!(
        "This computer's date and time appear to be more than {offset} off those of its peers; synchronize the clocks with NTP"
    ))
}
