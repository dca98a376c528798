//! Handshakes, with the node's own decisions: which chains are fetched and offered, and when a node is behind.

use std::sync::Arc;

use synod_sync::{Progress, Tip};

use super::Network;
use crate::packet::Packet;

impl Network {
    /// Returns whether a node is behind a connected peer, so that its validator waits.
    #[must_use]
    pub fn is_behind(&self, at: u32) -> bool {
        let Some(own) = self.node(at).map(|it| it.view().tip()) else {
            return false;
        };
        let mut claims = self.machines[at as usize].claims.iter();
        claims.any(|(peer, claim)| {
            claim.is_credible(&own, self.now / 1000) && self.is_connected(at, *peer)
        })
    }

    fn is_connected(&self, at: u32, peer: u32) -> bool {
        let responds = |from: u32, to: u32| {
            let machine = &self.machines[from as usize];
            machine.node.is_some()
                && !machine.is_silent
                && machine.withheld.is_none()
                && self.links.reaches(from, to)
        };
        responds(at, peer) && responds(peer, at)
    }

    /// Returns whether a node would sync with a peer after a handshake.
    pub(super) fn should_fetch(&self, at: u32, from: u32) -> bool {
        self.node(at)
            .zip(self.node(from))
            .is_some_and(|(node, peer)| node.chain().should_fetch(&peer.view().tip()))
    }

    fn should_offer(&self, at: u32, to: u32) -> bool {
        self.node(at)
            .zip(self.node(to))
            .is_some_and(|(node, peer)| node.chain().should_offer(&peer.view().tip()))
    }

    /// Exchanges handshakes, and sends each node the tips that it lacks and either fetches or is offered.
    pub(super) fn compare_tips(&mut self) {
        for from in 0..self.count() {
            let Some(tip) = self.tip_of(from) else {
                continue;
            };
            for to in self.machines[from as usize].neighbours.clone() {
                let is_new = !self.has_block(to, tip.hash);
                let is_fetched = is_new && self.should_fetch(to, from);
                self.record_handshake(to, from, is_fetched);
                if is_fetched || (is_new && self.should_offer(from, to)) {
                    self.send(from, to, Packet::Block(Arc::clone(&tip)));
                }
            }
        }
    }

    fn record_handshake(&mut self, at: u32, from: u32, is_fetched: bool) {
        let nodes = self.node(at).zip(self.node(from));
        let Some((node, peer)) = nodes.filter(|_| self.is_connected(at, from)) else {
            return;
        };
        let (own, theirs) = (node.view(), peer.view().tip());
        let claim = self.machines[at as usize].claims.entry(from).or_default();
        claim.update(own.ranking, theirs, &own.tip(), self.now / 1000);
        if !is_fetched {
            claim.conclude(&own.tip(), false);
        }
    }

    /// Records what a peer's blocks have shown of its claim. They come without headers, so only a new tip is progress.
    pub(super) fn record_sync(&mut self, at: u32, from: u32, before: &Tip) {
        let machine = &mut self.machines[at as usize];
        let (Some(node), Some(claim)) = (&machine.node, machine.claims.get_mut(&from)) else {
            return;
        };
        let own = node.view().tip();
        let has_moved = own != *before;
        if has_moved {
            let progress = Progress {
                steps: own.height.0.into(),
                height: own.height,
            };
            claim.advance(progress, self.now / 1000);
        }
        claim.conclude(&own, has_moved);
    }
}
