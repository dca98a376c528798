//! Per-member state: the route to it, its clock and its round-trip time.

use std::collections::BTreeMap;

use synod_engine::Millis;
use synod_primitives::{Height, PeerId};
use synod_seal::SealKey;

use crate::heartbeat;
use crate::member_set::MemberSet;

/// The longest round trip that timeouts adapt to; a longer one is an outage.
const MAX_ROUND_TRIP_MS: u64 = 10_000;
/// The number of ping intervals after which a round-trip measurement expires.
const MEASURED_INTERVALS: u64 = 3;

/// What is known about one member from its messages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PeerState {
    /// The peer connection that delivered the member's last message.
    pub(crate) peer: PeerId,
    /// When the last message arrived.
    pub(crate) at: Millis,
    /// The member's wall clock, as stated in its last message.
    clock: Millis,
    /// The height of the member's tip, as stated in its last ping.
    pub(crate) height: Option<Height>,
    /// The last two round trips, and when the later one was measured.
    round_trips: Option<([u64; 2], Millis)>,
    /// Whether the member has responded to a ping.
    has_responded: bool,
}

/// The state of all members.
#[derive(Debug, Default)]
pub(crate) struct Peers {
    heard: BTreeMap<SealKey, PeerState>,
    /// The minimum round-trip time that the operator has configured.
    pub(crate) min_round_trip_ms: u64,
}

impl Peers {
    pub(crate) fn find(&self, member: &SealKey) -> Option<&PeerState> {
        self.heard.get(member)
    }

    /// Records a message; returns whether it is the member's first.
    pub(crate) fn record_message(
        &mut self,
        member: SealKey,
        peer: PeerId,
        at: Millis,
        clock: Millis,
    ) -> bool {
        let before = self.heard.get(&member).copied();
        let heard = PeerState {
            peer,
            at,
            clock,
            height: before.and_then(|it| it.height),
            round_trips: before.and_then(|it| it.round_trips),
            has_responded: before.is_some_and(|it| it.has_responded),
        };
        self.heard.insert(member, heard).is_none()
    }

    pub(crate) fn set_height(&mut self, member: &SealKey, height: Height) {
        if let Some(heard) = self.heard.get_mut(member) {
            heard.height = Some(height);
        }
    }

    /// Records the response to a ping that was sent at `sent`.
    pub(crate) fn measure(&mut self, member: &SealKey, sent: Millis, now: Millis) {
        let Some(heard) = self.heard.get_mut(member) else {
            return;
        };
        heard.has_responded = true;
        let took = now.0.checked_sub(sent.0);
        if let Some(took) = took.filter(|it| *it <= MAX_ROUND_TRIP_MS) {
            let before = heard.round_trips.map_or(took, |([last, _], _)| last);
            heard.round_trips = Some(([took, before], now));
        }
    }

    /// Returns whether this node is still waiting for a member's first response to a ping.
    pub(crate) fn awaits_response(&self, member: &SealKey) -> bool {
        self.heard.get(member).is_some_and(|it| !it.has_responded)
    }

    /// Returns whether all members but this one have responded to a ping.
    pub(crate) fn have_all_responded(&self, members: &MemberSet) -> bool {
        let heard = members.keys().iter().filter_map(|key| self.heard.get(key));
        heard.filter(|it| it.has_responded).count() + 1 >= members.keys().len()
    }

    /// Returns the round trip to the nearest members that form a quorum with this one.
    pub(crate) fn round_trip_ms(&self, members: &MemberSet, now: Millis) -> u64 {
        let valid_ms = MEASURED_INTERVALS * heartbeat::interval_ms(members.keys().len());
        let measured = self.heard.values().filter_map(|it| it.round_trips);
        let recent = measured.filter(|(_, at)| now <= at.plus(valid_ms));
        let mut times: Vec<u64> = recent.map(|([last, before], _)| last.max(before)).collect();
        times.sort_unstable();
        times.truncate(members.quorum().saturating_sub(1));
        times
            .last()
            .copied()
            .unwrap_or(0)
            .max(self.min_round_trip_ms)
    }

    /// Returns the latest time that the clocks of at least `quorum - 1` other members have reached,
    /// going by their last messages. `None` if too few clocks are known, or this member alone is a
    /// quorum.
    pub(crate) fn quorum_clock(&self, members: &MemberSet) -> Option<Millis> {
        let heard = members.keys().iter().filter_map(|key| self.heard.get(key));
        let mut clocks: Vec<Millis> = heard.map(|it| it.clock).collect();
        clocks.sort_unstable_by(|a, b| b.cmp(a));
        clocks.get(members.quorum().checked_sub(2)?).copied()
    }

    /// Returns the peer connections through which the members were last heard.
    pub(crate) fn routes(&self, members: &MemberSet) -> Vec<PeerId> {
        let heard = members.keys().iter().filter_map(|key| self.heard.get(key));
        heard.map(|it| it.peer).collect()
    }

    /// Returns the peer connections of the members that have reported their tip in a ping.
    pub(crate) fn pinging(&self) -> Vec<PeerId> {
        let heard = self.heard.values().filter(|it| it.height.is_some());
        heard.map(|it| it.peer).collect()
    }

    pub(crate) fn retain(&mut self, is_kept: impl Fn(&SealKey) -> bool) {
        self.heard.retain(|key, _| is_kept(key));
    }

    pub(crate) fn len(&self) -> usize {
        self.heard.len()
    }
}
