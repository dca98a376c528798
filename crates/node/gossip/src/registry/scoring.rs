//! Penalties and credits of peers.

use synod_primitives::PeerId;

use super::{PeerRegistry, penalty};
use crate::net::{HostPrefix, PeerUrl};

impl<S> PeerRegistry<S> {
    /// Records that a peer sent a new block, which protects it from eviction.
    pub(crate) fn record_new_block(&self, id: PeerId) {
        let now = self.clock.now_ms();
        self.update(id, |state| state.last_block_ms = Some(now));
    }

    /// Records that a peer sent a new transaction, which protects it from eviction.
    pub(crate) fn record_new_transaction(&self, id: PeerId) {
        let now = self.clock.now_ms();
        self.update(id, |state| state.last_transaction_ms = Some(now));
    }

    /// Records that an inbound peer is alive.
    pub(crate) fn record_contact(&self, id: PeerId) {
        let (now_ms, now) = (self.clock.now_ms(), self.clock.unix_s());
        self.update(id, |state| {
            state.last_contact_ms = now_ms;
            state.last_seen = Some(now);
        });
    }

    /// Adds to the misbehaviour score of a peer; drops and bans it at the limit.
    ///
    /// Security: a peer that the operator added is kept. Otherwise an attacker who can make it look
    /// bad could cut this node off (P21).
    pub(crate) fn penalize(&self, id: PeerId, points: u32, why: &str) {
        let mut peers = self.lock();
        let Some(peer) = peers.by_id.get_mut(&id) else {
            return;
        };
        let state = &mut peer.state;
        state.misbehavior = state.misbehavior.saturating_add(points);
        state.last_error = Some(why.to_owned());
        if state.misbehavior < penalty::LIMIT || state.origin.is_manual() {
            return;
        }
        let (url, address) = (state.url.clone(), state.address);
        peers.remove(id);
        if let Some(url) = &url {
            peers.discouraged_urls.insert(url.clone());
        }
        // All nodes of this machine share loopback: it is never banned.
        if let Some(address) = address.filter(|it| !it.to_canonical().is_loopback()) {
            peers.discouraged_hosts.insert(HostPrefix::of(address));
        }
        drop(peers);
        self.release_requests(id);
        if let Some(url) = &url {
            self.notify_banned(url);
        }
        if self.may_log() {
            let url = url.as_ref().map(PeerUrl::as_str);
            tracing::warn!(peer = id.0, url, why, "dropped a peer for misbehaviour");
        }
    }
}
