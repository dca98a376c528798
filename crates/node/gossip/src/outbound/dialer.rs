//! Connecting to peers: those that the operator adds, and addresses of the address book.

use std::sync::Arc;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{RngCore as _, SeedableRng as _};
use synod_primitives::PeerId;
use synod_time::{Quota, TokenBucket};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::session::Session;
use crate::address_book::Wanted;
use crate::backend::NodeBackend;
use crate::context::PeerContext;
use crate::net::PeerUrl;
use crate::registry::{AddPeerError, Origin, Outbound};

/// How often the address book is checked when nothing happens.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How often an address is tested without keeping the connection, in milliseconds (Core:
/// `FEELER_INTERVAL`).
const FEELER_INTERVAL_MS: u64 = 120_000;
/// How many addresses of the book are dialled at once.
const DIAL_BURST: u32 = 8;
/// The milliseconds after which one more is dialled (Core: `ThreadOpenConnections` sleeps half a
/// second).
///
/// Security: an attacker with any number of ports that misbehave would keep the node busy with
/// handshakes (P10).
const DIAL_INTERVAL_MS: u64 = 500;

/// Starts sessions.
pub(crate) struct Dialer<N: NodeBackend> {
    context: Arc<PeerContext<N>>,
    tasks: TaskTracker,
    seed: u64,
}

impl<N: NodeBackend> Dialer<N> {
    /// Makes the dialer; sessions run as `tasks`.
    pub(crate) fn new(context: Arc<PeerContext<N>>, tasks: TaskTracker, seed: u64) -> Self {
        Self {
            context,
            tasks,
            seed,
        }
    }

    /// Starts a session with the peer at `url` after a delay, unless there is one.
    pub(crate) fn connect(
        &self,
        url: PeerUrl,
        origin: Origin,
        delay: Duration,
    ) -> Result<PeerId, AddPeerError> {
        match self.context.registry.add_outbound(&url, origin)? {
            Outbound::Existing(id) => Ok(id),
            Outbound::New(peer) => {
                let id = peer.id;
                let session = Session::new(Arc::clone(&self.context), peer, url);
                self.tasks.spawn(session.run(delay));
                Ok(id)
            }
        }
    }

    /// Keeps connections to a few addresses, preferably of different networks, until `stop`.
    pub(crate) async fn maintain_connections(&self, stop: CancellationToken) {
        let mut generator = ChaCha8Rng::seed_from_u64(self.seed);
        let mut next_feeler = FEELER_INTERVAL_MS;
        let interval = Duration::from_millis(DIAL_INTERVAL_MS);
        let mut limit = TokenBucket::new(Quota::one_per(interval, DIAL_BURST));
        loop {
            let random = generator.next_u64();
            let now_ms = self.context.clock.now_ms();
            let now = Duration::from_millis(now_ms);
            let mut has_dialled =
                limit.wait(now).is_none() && self.dial_next(random) && limit.take(now).is_ok();
            if now_ms >= next_feeler {
                next_feeler = now_ms + FEELER_INTERVAL_MS;
                has_dialled |= self.dial_feeler(random);
            }
            if has_dialled {
                continue;
            }
            let wait = limit.wait(now).unwrap_or(CHECK_INTERVAL);
            tokio::select! {
                () = stop.cancelled() => return,
                // After a timeout the book is checked as well.
                _ = timeout(wait, self.context.addresses.dial_requested()) => {}
            }
        }
    }

    /// Dials an address if the node needs another peer; returns whether there was one.
    fn dial_next(&self, random: u64) -> bool {
        let Some(wanted) = self.context.registry.wanted_address() else {
            return false;
        };
        self.dial_address(&wanted, Origin::Automatic, random)
    }

    /// Dials an address only to learn whether it works.
    fn dial_feeler(&self, random: u64) -> bool {
        let wanted = Wanted {
            only_new: true,
            ..Wanted::default()
        };
        self.dial_address(&wanted, Origin::Feeler, random)
    }

    /// Dials an address of the book; returns whether there may be another one to dial.
    fn dial_address(&self, wanted: &Wanted, origin: Origin, random: u64) -> bool {
        let addresses = &self.context.addresses;
        let now = self.context.clock.unix_s();
        let Some(url) = addresses.book().select(wanted, now, random) else {
            return false;
        };
        if self.context.identity.listens_at(&url) {
            addresses.book().remove(&url);
            return true;
        }
        match self.connect(url.clone(), origin, Duration::ZERO) {
            Ok(_) => true,
            Err(AddPeerError::Banned) => {
                // Otherwise it would be selected again and again.
                addresses.book().remove(&url);
                true
            }
            Err(error) => {
                tracing::debug!(%url, %error, "did not dial an address");
                false
            }
        }
    }
}
