//! The handshake with a peer, and whether its headers prove what it claims.

use std::collections::BTreeSet;

use synod_api::hex::NodeIdHex;
use synod_api::node::AmendedTerm;
use synod_api::p2p::{Handshake, HandshakeResponse, PROTOCOL_VERSION, SharedSettings};
use synod_api::{HashHex, NumberHex};
use tokio::time::Instant;

use super::error::SessionError;
use super::session::Session;
use crate::backend::{NodeBackend, Tip};
use crate::instance::{WithInstance, are_apart};
use crate::registry::{Origin, PeerState, claimed_tip, penalty};

/// Security: bounds on what is kept of a peer's amendments; no chain spec exceeds them.
const MAX_AMENDMENTS: usize = 256;
const MAX_TERM_BYTES: usize = 64;
/// The longest address (BIP173).
const MAX_ADDRESS_BYTES: usize = 90;

/// Returns a peer's amendments.
fn amendments(response: &HandshakeResponse) -> BTreeSet<AmendedTerm> {
    let listed = response
        .amendments
        .iter()
        .filter(|it| it.term.len() <= MAX_TERM_BYTES);
    listed.take(MAX_AMENDMENTS).cloned().collect()
}

/// Security: a warning repeats the peer's fee address, so it must look like one.
fn is_plausible(settings: &SharedSettings) -> bool {
    let address = settings.fee_address.as_deref().unwrap_or_default();
    address.len() <= MAX_ADDRESS_BYTES && address.bytes().all(|it| it.is_ascii_alphanumeric())
}

impl<N: NodeBackend> Session<N> {
    fn own_handshake(&self) -> WithInstance<Handshake> {
        let identity = &self.context.identity;
        let tip = self.context.node.tip();
        let instance = self.expected_instance();
        // Correctness: a learned port may be another network's by now. With the instance in place of the chain id, all
        // nodes outside this network refuse, in any release, and do not learn this node's address.
        let is_learned = self.is_on_loopback() && !self.is_manual();
        let message = Handshake {
            protocol_version: PROTOCOL_VERSION,
            chain_id: instance.filter(|_| is_learned).unwrap_or(identity.chain_id),
            network: identity.network.clone(),
            agent: identity.agent.clone(),
            node_id: identity.node_id,
            listen_url: self.address.and_then(|it| identity.url_for(it)),
            session: None,
            marks: self.shown_marks.clone(),
            height: tip.height.0,
            prune_height: self.context.node.prune_height(),
            best_block_hash: HashHex::from_internal(tip.hash.to_bytes()),
            chainwork: NumberHex::from_bytes(tip.chainwork.to_be_bytes()),
            time: self.context.clock.unix_s(),
        };
        WithInstance { message, instance }
    }

    pub(super) fn is_manual(&self) -> bool {
        self.origin().is_some_and(Origin::is_manual)
    }

    fn is_on_loopback(&self) -> bool {
        self.address.is_some_and(|address| address.is_loopback())
    }

    /// Returns whether the operator has added this peer to a running network of `synod up`, and so accepts its chain.
    fn is_link(&self) -> bool {
        let initial = self.context.initial_peers.as_ref();
        initial.is_some_and(|peers| !peers.contains(&self.url)) && self.is_manual()
    }

    /// Returns the only instance that the peer may have, once that is known.
    fn expected_instance(&self) -> Option<HashHex> {
        if self.is_link() {
            self.linked_instance
        } else {
            self.context.addresses.instance()
        }
    }

    /// Adopts the peer's instance if none is expected yet, and refuses another one.
    ///
    /// Security: only a peer that this node dials on loopback assigns it. Others could split a public network.
    fn join_instance(
        &mut self,
        node: NodeIdHex,
        theirs: Option<HashHex>,
    ) -> Result<(), SessionError> {
        if self.is_link() {
            self.linked_instance = self.linked_instance.or(theirs);
        } else if self.is_on_loopback() && theirs.is_some() && self.expected_instance().is_none() {
            // Correctness: a network may have started on the port of a former peer, and nobody has connected the two.
            if !self.is_manual() && !self.context.registry.is_connected_to(node) {
                let why = "a network of `synod up` has this address now";
                return Err(SessionError::Unusable(why));
            }
            let mut book = self.context.addresses.book();
            book.instance = book.instance.or(theirs);
        }
        if are_apart(self.expected_instance(), theirs) {
            let why = "the peer belongs to another network of `synod up`";
            return Err(SessionError::Unusable(why));
        }
        Ok(())
    }

    /// Exchanges handshakes; returns the session that identifies this node to the peer.
    pub(super) async fn handshake(&mut self) -> Result<NodeIdHex, SessionError> {
        self.shown_marks = self.context.registry.session_marks(self.peer.id);
        let started = Instant::now();
        // Security: the key stays on this machine, with the peers that the network or its operator has named.
        let is_named_here = self.is_manual() && self.is_on_loopback();
        let key = self.context.peer_key.as_deref().filter(|_| is_named_here);
        let ours = self.own_handshake();
        let response = self.client.handshake_with_key(&ours, key).await?;
        let amendments = amendments(&response.message);
        let settings = response.message.settings.filter(is_plausible);
        let theirs = response.message.handshake;
        let session = self.check_handshake(&theirs)?;
        self.join_instance(theirs.node_id, response.instance)?;
        let round_trip = started.elapsed();
        let latency = u64::try_from(round_trip.as_millis()).unwrap_or(u64::MAX);
        let now = self.context.clock.unix_s();
        let announced = theirs.listen_url.as_deref();
        self.context
            .addresses
            .record_handshake(&self.url, announced);
        let tip = claimed_tip(&theirs);
        let (best, height) = (tip.hash, theirs.height);
        let (own, ranking) = (self.context.node.tip(), self.context.node.ranking());
        let is_of_synod_up = self.context.initial_peers.is_some();
        let may_be_proxy = is_of_synod_up && is_named_here;
        let registry = &self.context.registry;
        let was_connected = registry.update(self.peer.id, |state| {
            state.last_seen = Some(now);
            state.latency_ms = Some(state.latency_ms.map_or(latency, |it| it.min(latency)));
            state.last_error = None;
            state.logged_error = None;
            state.round_trip = Some(round_trip);
            state.amendments = amendments;
            state.settings = settings;
            state.may_be_proxy = may_be_proxy;
            state.record_handshake(theirs);
            state
                .claim
                .update(ranking, tip, &own, self.context.clock.now_ms());
            std::mem::replace(&mut state.is_connected, true)
        });
        if was_connected == Some(false) && registry.may_log() {
            tracing::info!(peer = %self.url, height, "connected to a peer");
        }
        registry.with_outbox(self.peer.id, |outbox| outbox.mark_block_known(best));
        registry.record_clock(self.peer.id);
        if self.origin() == Some(Origin::Configured) {
            registry.notify_sync_changed();
        }
        self.context.relay.start_mempool_announcements();
        Ok(session)
    }

    /// Returns whether the peer has connected to this member since the last handshake. It needs the next one to link
    /// the two connections, and sends its votes by the slower one until then.
    pub(super) fn has_new_marks(&self) -> bool {
        let registry = &self.context.registry;
        registry.has_member_peers() && registry.session_marks(self.peer.id) != self.shown_marks
    }

    fn check_handshake(&self, theirs: &Handshake) -> Result<NodeIdHex, SessionError> {
        let identity = &self.context.identity;
        if theirs.chain_id != identity.chain_id {
            return Err(SessionError::Unusable("the peer is on another chain"));
        }
        if theirs.node_id == identity.node_id {
            self.context.addresses.book().remove(&self.url);
            return Err(SessionError::Unusable("the peer is this node itself"));
        }
        if theirs.protocol_version != PROTOCOL_VERSION {
            let why = "the peer has another protocol version";
            return Err(SessionError::Unusable(why));
        }
        let missing = SessionError::Unusable("the peer's handshake has no session");
        theirs.session.ok_or(missing)
    }

    /// Returns the tip of the peer's latest handshake.
    pub(super) fn peer_tip(&self) -> Option<Tip> {
        let tip = self.context.registry.read(self.peer.id, PeerState::tip);
        tip.flatten()
    }

    /// Returns whether the peer has pruned the block that this node needs next; later ones would not
    /// connect.
    fn has_pruned_next_block(&self) -> bool {
        let next = self.context.node.tip().height.next().0;
        let lowest = self.context.registry.read(self.peer.id, |state| {
            state.handshake.as_ref().and_then(|it| it.prune_height)
        });
        lowest.flatten().is_some_and(|height| height > next)
    }

    /// Synchronizes with a peer whose chain may be better, and penalizes it if its headers do not prove its work.
    pub(super) async fn sync_if_behind(&self) -> Result<(), SessionError> {
        let (node, registry) = (&self.context.node, &self.context.registry);
        let before = node.tip();
        let Some(theirs) = self.peer_tip().filter(|tip| *tip != before) else {
            return Ok(());
        };
        if self.has_pruned_next_block() {
            return Ok(());
        }
        let is_wanted = node.should_fetch(theirs).await && !node.knows_block(theirs.hash).await;
        let is_unproven = is_wanted && !self.sync().await?;
        // Correctness: this query ends an import, so the tip then includes the downloaded blocks.
        let is_missing = is_wanted && !node.knows_block(theirs.hash).await;
        let own = node.tip();
        let has_moved = !is_unproven && own != before;
        registry.update(self.peer.id, |state| state.claim.conclude(&own, has_moved));
        if is_unproven && theirs.chainwork > own.chainwork && is_missing {
            let why = "it claims more work than its headers prove";
            registry.penalize(self.peer.id, penalty::UNPROVEN_WORK, why);
        }
        Ok(())
    }
}
