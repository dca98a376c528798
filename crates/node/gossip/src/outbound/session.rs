//! The session with one peer: a task that connects, synchronizes, and exchanges announcements.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use synod_api::HashHex;
use synod_api::hex::NodeIdHex;
use synod_primitives::Wtxid;
use synod_time::{Backoff, Quota, TokenBucket};
use tokio::task::yield_now;
use tokio::time::{Instant, sleep, timeout};

use super::admission::NOT_ADMITTED;
use super::error::SessionError;
use super::stream::StreamReader;
use crate::backend::NodeBackend;
use crate::client::{ClientError, PeerClient};
use crate::context::PeerContext;
use crate::member::MemberError;
use crate::net::PeerUrl;
use crate::outbox::ANNOUNCEMENT_INTERVAL_MS;
use crate::registry::{Origin, PeerHandle};

/// How often the handshake is repeated, which updates each side on the other's chain tip.
const HANDSHAKE_INTERVAL: Duration = Duration::from_secs(10);
/// The shortest time between handshakes that new connections can cause.
const MIN_HANDSHAKE_INTERVAL: Duration = Duration::from_millis(500);
/// How long an exchange of addresses may take.
const ADDRESSES_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest time between two exchanges of addresses.
const LONGEST_ADDRESSES_INTERVAL: Duration = Duration::from_secs(600);
/// The wait after the first failure; it doubles each time.
const FIRST_RETRY: Duration = Duration::from_millis(250);
/// The longest wait after a failure.
const LONGEST_RETRY: Duration = Duration::from_secs(15);
/// The longest wait for a peer that is down or unreachable: consensus may need it as soon as it is back.
const LONGEST_RECONNECT: Duration = Duration::from_secs(1);
/// How many announcements of a stream are processed at once: of transactions, and of blocks without
/// known parents.
const ANNOUNCEMENT_BURST: u32 = 32;
/// The time after which one more is processed: half the interval of an honest peer.
const ANNOUNCEMENT_PERIOD: Duration = Duration::from_millis(ANNOUNCEMENT_INTERVAL_MS / 2);

/// A transaction that is requested again later: it is in flight from another peer, or a parent is
/// missing.
pub(super) struct TransactionRetry {
    pub(super) due_ms: u64,
    pub(super) wtxid: Wtxid,
    pub(super) attempts: u8,
}

/// The session with one peer.
pub(super) struct Session<N: NodeBackend> {
    pub(super) context: Arc<PeerContext<N>>,
    pub(super) peer: PeerHandle,
    pub(super) url: PeerUrl,
    /// The address that the URL led to at the last attempt to connect.
    pub(super) address: Option<IpAddr>,
    pub(super) client: PeerClient,
    /// Limits how fast the announcements of the peer are processed.
    announcement_limit: TokenBucket,
    pub(super) retries: VecDeque<TransactionRetry>,
    /// The session marks in the last handshake.
    pub(super) shown_marks: Vec<HashHex>,
    /// The first instance that the peer has stated, if the operator has linked this node's network to it.
    pub(super) linked_instance: Option<HashHex>,
}

impl<N: NodeBackend> Session<N> {
    pub(super) fn new(context: Arc<PeerContext<N>>, peer: PeerHandle, url: PeerUrl) -> Self {
        let http = PeerClient::http(url.host(), &[]);
        let client = PeerClient::new(http, url.clone(), Arc::clone(&peer.traffic));
        Self {
            context,
            peer,
            url,
            address: None,
            client,
            announcement_limit: TokenBucket::new(Quota::one_per(
                ANNOUNCEMENT_PERIOD,
                ANNOUNCEMENT_BURST,
            )),
            retries: VecDeque::new(),
            shown_marks: Vec::new(),
            linked_instance: None,
        }
    }

    /// Runs the session until the peer is removed.
    pub(super) async fn run(mut self, delay: Duration) {
        let stop = self.peer.stop.clone();
        tokio::select! {
            () = stop.cancelled() => {}
            () = self.reconnect(delay) => {}
        }
        self.context.registry.release_requests(self.peer.id);
    }

    /// Connects again and again, until the peer is given up.
    async fn reconnect(&mut self, delay: Duration) {
        if !delay.is_zero() {
            sleep(delay).await;
        }
        let mut backoff = Backoff::new(FIRST_RETRY, LONGEST_RETRY);
        loop {
            let started = Instant::now();
            let Err(error) = self.run_connection().await;
            if started.elapsed() > HANDSHAKE_INTERVAL {
                backoff.reset();
            }
            if self.record_failure(&error) {
                return;
            }
            match error {
                SessionError::Unusable(_) => backoff.clamp_next(LONGEST_RETRY, LONGEST_RETRY),
                SessionError::Interrupted(_)
                | SessionError::Client(ClientError::Unreachable(_) | ClientError::NotAMember(_)) => {
                    backoff.clamp_next(FIRST_RETRY, LONGEST_RECONNECT);
                }
                // The key may be listed or voted in at any time.
                SessionError::Client(error)
                    if error.code() == Some(MemberError::Unknown.code()) =>
                {
                    backoff.clamp_next(FIRST_RETRY, LONGEST_RECONNECT);
                }
                _ => {}
            }
            sleep(backoff.next_delay()).await;
        }
    }

    /// Exchanges everything with the peer until something fails, or the peer is no longer admitted.
    async fn run_connection(&mut self) -> Result<Infallible, SessionError> {
        self.connect().await?;
        let session = self.open_session().await?;
        if self.origin() == Some(Origin::Feeler) {
            return Err(SessionError::FeelerSucceeded);
        }
        let Some(members) = self.context.members.clone() else {
            return self.run_session(session).await;
        };
        let key = self.client.member();
        tokio::select! {
            biased;
            () = members.until_allowed_is(false, key) => {}
            ended = self.run_session(session) => return ended,
        }
        self.context.registry.release_requests(self.peer.id);
        Err(SessionError::Interrupted(NOT_ADMITTED))
    }

    async fn run_session(&mut self, session: NodeIdHex) -> Result<Infallible, SessionError> {
        self.client = self.client.clone().with_session(session);
        self.context.registry.set_client(self.peer.id, &self.client);
        // The reader ends with this connection, when it is dropped.
        let mut stream =
            StreamReader::start(Arc::clone(&self.context), self.peer.id, self.client.clone());
        // Repeated, since the peer may not have reached the nodes that joined at the same time.
        let mut intervals = Backoff::new(HANDSHAKE_INTERVAL, LONGEST_ADDRESSES_INTERVAL);
        let mut addresses_due = Instant::now();
        let mut is_first = true;
        loop {
            if Instant::now() >= addresses_due {
                addresses_due = Instant::now() + intervals.next_delay();
                stream.during(self.exchange_addresses()).await?;
            }
            self.exchange(&mut stream, is_first).await?;
            is_first = false;
            if stream.during(self.handshake()).await? != session {
                // A new session needs a new announcement stream.
                return Err(SessionError::Interrupted(
                    "the peer has ended this node's session",
                ));
            }
        }
    }

    /// Synchronizes, then exchanges announcements until the next handshake is due: at once if one side
    /// was behind at first, so that both know that it has caught up.
    async fn exchange(
        &mut self,
        stream: &mut StreamReader<N>,
        is_first: bool,
    ) -> Result<(), SessionError> {
        let has_other_tip = self
            .peer_tip()
            .is_some_and(|theirs| theirs.hash != self.context.node.tip().hash);
        stream.during(self.sync_if_behind()).await?;
        stream.during(self.push_if_ahead()).await?;
        if is_first && has_other_tip {
            return Ok(());
        }
        let started = Instant::now();
        loop {
            stream.during(self.send_announcements()).await?;
            stream.during(self.retry_transactions()).await?;
            if let Some(message) = stream.deferred.take() {
                self.handle_message(message).await?;
            }
            if self.context.registry.take_ping(self.peer.id) {
                return Ok(());
            }
            let interval = if self.has_new_marks() {
                MIN_HANDSHAKE_INTERVAL
            } else {
                HANDSHAKE_INTERVAL
            };
            let end = started + interval;
            let due = self.next_due();
            let until = due.map_or(end, |wait| (Instant::now() + wait).min(end));
            tokio::select! {
                message = stream.messages.recv() => match message {
                    Some(message) => {
                        self.handle_message(message).await?;
                        // Security: a stream that never pauses would occupy a thread of the runtime, and
                        // delay everything else on it (P05, P21).
                        yield_now().await;
                    }
                    None => return Err(SessionError::Interrupted("the peer's stream ended")),
                },
                () = self.peer.wake.notified() => {}
                () = tokio::time::sleep_until(until) => {
                    if Instant::now() >= end {
                        return Ok(());
                    }
                }
            }
        }
    }

    /// Returns how long until there is something to announce or to request again.
    fn next_due(&self) -> Option<Duration> {
        let now = self.context.clock.now_ms();
        let outbox = self
            .context
            .registry
            .with_outbox(self.peer.id, |outbox| outbox.next_due())
            .flatten();
        let retry = self.retries.front().map(|it| it.due_ms);
        let due = outbox.into_iter().chain(retry).min()?;
        Some(Duration::from_millis(due.saturating_sub(now)))
    }

    pub(super) fn origin(&self) -> Option<Origin> {
        self.context
            .registry
            .read(self.peer.id, |state| state.origin)
    }

    /// Creates the client for a connection, after the only DNS lookup.
    ///
    /// Security: with another lookup the name could lead elsewhere after the check (DNS rebinding, P17).
    async fn connect(&mut self) -> Result<(), ClientError> {
        let resolved = self.url.resolve().await?;
        // Security: a peer counts as local only if all its addresses are. Either wildcard listener accepts IPv4.
        let addresses = resolved.iter().map(|it| it.ip().to_canonical());
        self.address = addresses.min_by_key(|it| (it.is_loopback(), it.is_ipv6()));
        let http = match &self.context.tunnel {
            Some(tunnel) => PeerClient::http_over(&tunnel.socket(&self.url)?),
            None => PeerClient::http(self.url.host(), &resolved),
        };
        self.client = PeerClient::new(http, self.url.clone(), Arc::clone(&self.peer.traffic));
        Ok(())
    }

    /// Sends the address of this node, and learns others.
    async fn exchange_addresses(&self) -> Result<(), SessionError> {
        let addresses = &self.context.addresses;
        let Some(address) = self.address else {
            return Ok(());
        };
        let ours = Vec::from_iter(self.context.identity.url_for(address));
        match timeout(ADDRESSES_TIMEOUT, self.client.exchange_addresses(&ours)).await {
            Ok(Ok(theirs)) => addresses.handle_response(address, &theirs),
            // A peer that sends no addresses is useful all the same.
            Ok(Err(ClientError::Refused { .. })) | Err(_) => {}
            Ok(Err(error)) => return Err(error.into()),
        }
        Ok(())
    }

    /// Waits until another announcement may be processed.
    ///
    /// Security: a thousand ids cost half a millisecond, a block without known parent a request for
    /// headers, and their sender nothing (P05). Meanwhile the stream is not read, so the sender waits.
    pub(super) async fn wait_for_announcement_limit(&mut self) {
        let mut now = Duration::from_millis(self.context.clock.now_ms());
        while let Err(wait) = self.announcement_limit.take(now) {
            sleep(wait).await;
            now += wait;
        }
    }
}
