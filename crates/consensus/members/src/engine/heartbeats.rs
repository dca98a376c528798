//! Sends and handles pings, which measure round trips and detect lagging members and lost votes.
//! Also detects conflicting final blocks, from pings and certificates.

use bytes::Bytes;
use synod_engine::{FinalBlock, FinalityConflict, Output};
use synod_primitives::Height;
use synod_seal::{Certificate, SealKey};

use super::PermissionedEngine;
use crate::heartbeat::{self, Heartbeat};
use crate::member_set::FaultModel;
use crate::message::Message;
use crate::protocol::Protocol;

impl<P: Protocol> PermissionedEngine<P> {
    /// Returns whether this node pings the members regularly, which only members of crash-tolerant
    /// protocols do. Under a Byzantine protocol, all members receive each other's votes anyway, and
    /// a single member's claims cannot be trusted.
    pub(super) fn sends_pings(&self) -> bool {
        let own = self.local.own_key();
        P::FAULTS == FaultModel::Crash
            && self.chain.is_started()
            && own.is_some_and(|it| self.chain.members().contains(&it))
    }

    /// Stops a follower from announcing blocks to other members while there is a leader, so that
    /// the number of announcements is linear in the number of members. A member that misses the
    /// leader's announcement gets one in response to its next ping.
    pub(super) fn update_skipped_peers(&mut self) {
        let has_leader = self.protocol.leadership().leader.is_some();
        let skipped = if self.sends_pings() && has_leader && !self.is_leader() {
            self.local.peers.pinging()
        } else {
            Vec::new()
        };
        if skipped != self.skipped {
            self.skipped.clone_from(&skipped);
            self.local.outputs.push(Output::SkipAnnouncements(skipped));
        }
    }

    /// If a heartbeat is due, pings the members and retransmits this member's approval.
    pub(super) fn send_heartbeat_if_due(&mut self) {
        let now = self.clock.now();
        if now < self.heartbeat_at {
            return;
        }
        let running_ms = self.started.map_or(0, |it| now.0.saturating_sub(it.0));
        let interval_ms = heartbeat::interval_ms(self.chain.members().keys().len());
        self.heartbeat_at = now.plus(running_ms.clamp(self.local.first_retry_ms(), interval_ms));
        self.repeat_approval();
        if self.sends_pings() {
            if self.local.writes.is_changed {
                self.persist_writes();
            }
            self.ping(None);
        }
        self.repeat_own_removal();
    }

    /// If the tip removed this member, keeps telling the others that the tip is decided.
    ///
    /// Correctness: this member may be the only one that knows of the decision, and without it the
    /// others may have no quorum to decide the block again.
    fn repeat_own_removal(&mut self) {
        let is_removed =
            |key| self.chain.tip_deciders.contains(&key) && !self.chain.members().contains(&key);
        if !self.local.own_key().is_some_and(is_removed) {
            return;
        }
        let height = self.chain.tip().height;
        match P::FAULTS {
            FaultModel::Crash => self.ping(None),
            FaultModel::Byzantine => {
                self.with_protocol(|_, context| context.broadcast_certificate(height));
            }
        }
    }

    pub(super) fn probe(&mut self, candidate: Option<SealKey>) {
        self.local.candidate = candidate;
        let members = self.chain.members();
        self.local
            .peers
            .retain(|key| members.contains(key) || candidate == Some(*key));
        self.ping(None);
    }

    /// Pings one member, or all peers.
    pub(super) fn ping(&mut self, to: Option<SealKey>) {
        let ping = Heartbeat::Ping {
            sent: self.clock.now(),
            tip: self.chain.tip(),
            certified: self.last_certified(),
            mark: self.local.writes.own,
        };
        self.with_protocol(|_, context| match to {
            Some(member) => context.send(member, &ping.encode()),
            None => context.broadcast(&ping.encode()),
        });
    }

    fn last_certified(&self) -> Height {
        let last = self.chain.certificates.keys().next_back();
        last.copied().unwrap_or_default()
    }

    /// Handles a heartbeat of a member; `signed` is the whole message.
    pub(super) fn receive_heartbeat(
        &mut self,
        from: SealKey,
        signed: &Bytes,
        heartbeat: Heartbeat,
    ) {
        let is_believed = P::FAULTS == FaultModel::Crash;
        match heartbeat {
            Heartbeat::Ping {
                sent,
                tip,
                certified,
                mark,
            } => {
                let known = self.local.writes.observe(from, mark);
                if is_believed && mark.run != known.run && mark.count > known.count {
                    self.persist_writes();
                }
                let pong = Heartbeat::Pong {
                    sent,
                    changes: self.chain.changes(),
                    mark: known,
                };
                self.with_protocol(|_, context| context.send(from, &pong.encode()));
                if is_believed {
                    self.compare_chains(from, signed, (tip, certified));
                }
            }
            Heartbeat::Pong {
                sent,
                changes,
                mark,
            } if is_believed => {
                self.local.peers.measure(&from, sent, self.clock.now());
                if self.local.writes.check(mark, changes) {
                    self.persist_writes();
                }
            }
            Heartbeat::Pong { .. } => {}
        }
    }

    fn persist_writes(&mut self) {
        self.local.outputs.push(Output::Persist {
            records: vec![self.local.writes.record()],
            barrier: true,
        });
    }

    /// Compares a member's tip with this chain. If the member is ahead, its tip is accepted as
    /// decided; if it is behind, it is sent this tip and certificate; if it has a different block,
    /// the conflict is recorded.
    fn compare_chains(
        &mut self,
        from: SealKey,
        signed: &Bytes,
        (tip, certified): (FinalBlock, Height),
    ) {
        self.local.peers.set_height(&from, tip.height);
        if tip.height < self.chain.tip().height
            && let Some(heard) = self.local.peers.find(&from)
        {
            self.local.outputs.push(Output::AnnounceTip(heard.peer));
        }
        let lacking = if let Some(own) = self.chain.conflicting_block(tip) {
            self.local.conflict.get_or_insert_with(|| FinalityConflict {
                own,
                other: tip.hash,
                signers: vec![from],
                evidence: signed.clone(),
            });
            Some(tip.height)
        } else {
            Some(self.last_certified()).filter(|it| *it > certified)
        };
        self.with_protocol(|_, context| {
            context.learn_decided(tip);
            if let Some(height) = lacking {
                context.send_certificate(&from, height);
            }
        });
    }

    /// If a valid certificate conflicts with a final block, records the conflict and broadcasts
    /// this node's certificate for that height, so that peers detect it too.
    pub(super) fn check_certificate(&mut self, signed: &Bytes, other: &Certificate) {
        let (height, hash) = (other.height, other.hash);
        let rival = self.chain.conflicting_block(FinalBlock { height, hash });
        let Some(own) = rival.filter(|_| self.local.conflict.is_none()) else {
            return;
        };
        if !self
            .chain
            .tip_deciders
            .confirms(other, &self.chain.settings().chain_id)
        {
            return;
        }
        self.local.conflict = Some(FinalityConflict {
            own,
            other: hash,
            signers: other.signatures.iter().map(|(key, _)| *key).collect(),
            evidence: signed.clone(),
        });
        if let Some(certificate) = self.chain.certificate(&own) {
            let bytes = Message::of_certificate(certificate);
            self.local.outputs.push(Output::Broadcast(bytes));
        }
    }
}
