//! Hands votes and evidence to the peer sessions.

use std::sync::Arc;

use synod_gossip::PeerNetwork;
use synod_service::Shutdown;
use tokio::sync::mpsc;

use crate::peers::GossipAdapter;
use crate::stake::Outgoing;

/// Sends messages as they come until shutdown.
pub(super) async fn run(
    mut outgoing: mpsc::Receiver<Outgoing>,
    peers: Arc<PeerNetwork<GossipAdapter>>,
    shutdown: Shutdown,
) {
    loop {
        let next = tokio::select! {
            () = shutdown.stopping() => return,
            next = outgoing.recv() => next,
        };
        let Some(next) = next else { return };
        match next {
            Outgoing::Send {
                to,
                message,
                height,
            } => peers.relay().send_message(to, &message, height),
            Outgoing::Broadcast(message) => peers.relay().announce_message(&message),
            Outgoing::Relay {
                except,
                message,
                height,
            } => peers.relay().relay_message(&except, &message, height),
            Outgoing::MemberPeers(members) => peers.relay().set_member_peers(members),
            Outgoing::SkipAnnouncements(skipped) => peers.relay().skip_announcements(skipped),
            Outgoing::AnnounceTip(peer) => peers.relay().announce_last_block(peer),
            Outgoing::Punish(peer) => peers.relay().penalize_invalid_message(peer),
        }
    }
}
