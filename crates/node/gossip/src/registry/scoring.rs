//! Penalties and credits of peers.

use synod_primitives::PeerId;

use super::{PeerRegistry, PeerState, penalty};
use crate::backend::Verdict;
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

    /// Records why this node refused a peer's latest headers or block, if it did, and logs a new reason.
    pub(crate) fn record_refusal(&self, id: PeerId, verdict: Verdict, refusal: Option<&str>) {
        let to_log = self.update(id, |state| {
            let is_new = refusal.is_some() && state.refusal.as_deref() != refusal;
            state.refusal = refusal.map(str::to_owned);
            // The line about a dropped peer has the reason too.
            let is_kept = verdict != Verdict::Misbehavior || state.origin.is_manual();
            (is_new && is_kept).then(|| (state.url.clone(), state.address))
        });
        if let Some((url, address)) = to_log.flatten()
            && self.may_log()
        {
            let url = url.as_ref().map(PeerUrl::as_str);
            let address = address.map(tracing::field::display);
            tracing::info!(
                peer = id.0,
                url,
                address,
                refusal,
                "did not adopt a peer's blocks"
            );
        }
    }

    /// Returns the last peer that was dropped with a refused chain.
    #[must_use]
    pub fn last_refused(&self) -> Option<PeerState> {
        self.lock().last_refused.clone()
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
        let refusal = state.refusal.clone();
        if refusal.is_some() {
            peers.last_refused = Some(state.clone());
        }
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
            let address = address.map(tracing::field::display);
            tracing::warn!(
                peer = id.0,
                url,
                address,
                why,
                refusal,
                "dropped a peer for misbehaviour"
            );
        }
    }
}
