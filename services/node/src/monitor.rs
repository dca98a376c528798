//! Detects what needs an operator: a halt, a fork, lagging finality, lost peers, an expiring certificate.
//!
//! `GET /v1/chain`, the metrics, the health checks and the log all report [`warnings`].

pub(crate) mod consensus;
pub(crate) mod divergence;
pub(crate) mod finality;
pub(crate) mod reorganizations;
pub(crate) mod settings;
mod stability;
pub(crate) mod sync;
mod thresholds;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use synod_api::node::WarningCode;
use synod_api::p2p::Handshake;
use synod_chainspec::{ChainId, ChainSpec};
use synod_engine::{Finality, Millis};
use synod_gossip::PeerState;
use synod_primitives::{Height, PeerId};
use synod_service::Reloadable;

use self::stability::Stability;
use self::thresholds::Thresholds;
use crate::amendments::amendment_mismatch;
use crate::clock;
use crate::config::DevControl;
use crate::http::chain::is_syncing;
use crate::locks::lock;
use crate::state::AppState;
use crate::tls::Certificates;

/// How many seconds a node may be without any peer.
const MAX_ISOLATED_S: u64 = 30;
/// For how many seconds a handshake without the last recovery is reported.
const OUTDATED_PEER_S: u64 = 120;
/// How many days before its end a TLS certificate is reported.
const EXPIRY_DAYS: u64 = 14;
const DAY_S: u64 = 86_400;

/// The warnings that [`warnings`] can return, in the order of the metric `synod_warning`.
pub(crate) const MONITORED: [WarningCode; 22] = [
    WarningCode::Conflict,
    WarningCode::MissingRecovery,
    WarningCode::OutdatedPeer,
    WarningCode::LostVotes,
    WarningCode::Halted,
    WarningCode::FinalityLag,
    WarningCode::Isolated,
    WarningCode::CertificateExpired,
    WarningCode::CertificateExpiring,
    WarningCode::MissingVotes,
    WarningCode::SyncStalled,
    WarningCode::Clock,
    WarningCode::Damaged,
    WarningCode::FarBehind,
    WarningCode::AmendmentMismatch,
    WarningCode::Diverged,
    WarningCode::StorageFull,
    WarningCode::BlockedKey,
    WarningCode::UnlistedMember,
    WarningCode::MissingTerm,
    WarningCode::SettingMismatch,
    WarningCode::StaysClosed,
];

/// What warnings need beside the current state of chain and peers. Times are Unix seconds.
pub(crate) struct Monitor {
    started: u64,
    thresholds: Thresholds,
    /// The configured peers from which the first sync since the start is over.
    synced: Mutex<BTreeSet<PeerId>>,
    /// Whether the node has had an outbound peer, in this run or according to its address book.
    had_peer: AtomicBool,
    comparisons: Mutex<divergence::Comparisons>,
    /// When the node last had a peer.
    connected: AtomicU64,
    certificates: Option<Reloadable<Certificates>>,
    /// The network ids that recoveries have ended, each with the height of that recovery.
    former_ids: Vec<(ChainId, Height)>,
    /// When a peer with such an id last connected, and the warning about it.
    outdated_peer: Mutex<Option<(u64, String)>>,
    /// The warnings about peers that have finalized another chain.
    conflicts: Mutex<BTreeMap<PeerId, String>>,
    /// What an engine with stake has last reported.
    pub(crate) finality: Mutex<Option<Finality>>,
    pub(crate) stability: Mutex<Stability>,
}

impl Monitor {
    pub(crate) fn new(
        spec: &ChainSpec,
        certificates: Option<Reloadable<Certificates>>,
        had_peer: bool,
    ) -> Self {
        let recoveries = spec.recoveries.iter().enumerate();
        Self {
            started: clock::now(),
            thresholds: Thresholds::new(spec),
            synced: Mutex::default(),
            had_peer: had_peer.into(),
            comparisons: Mutex::default(),
            connected: clock::now().into(),
            certificates,
            former_ids: recoveries
                .map(|(count, it)| (spec.network_id_after(count), it.height))
                .collect(),
            outdated_peer: Mutex::default(),
            conflicts: Mutex::default(),
            finality: Mutex::default(),
            stability: Mutex::default(),
        }
    }

    /// Returns the height of the first recovery that a peer's chain spec lacks, and records that peer.
    pub(crate) fn check_recoveries(&self, address: IpAddr, theirs: &Handshake) -> Option<Height> {
        let id = ChainId(theirs.chain_id.to_bytes());
        let (_, height) = self.former_ids.iter().find(|(it, _)| *it == id)?;
        let warning = format!(
            "A node at {address} is at height {} without the recovery of height {height}, and may extend the \
             abandoned chain; stop it, or give it the new chain spec",
            theirs.height
        );
        *lock(&self.outdated_peer) = Some((clock::now(), warning));
        Some(*height)
    }

    fn outdated_peer(&self, now: u64) -> Option<String> {
        let (at, warning) = lock(&self.outdated_peer).clone()?;
        (now.abs_diff(at) <= OUTDATED_PEER_S).then_some(warning)
    }

    fn isolation(&self, peers: &[PeerState], now: u64, is_test: bool) -> Option<String> {
        if peers.iter().any(|it| it.is_connected && !it.is_inbound()) {
            self.had_peer.store(true, Ordering::Relaxed);
        }
        let configured = peers.iter().find(|it| it.is_configured());
        let expects_peers =
            configured.is_some() || !is_test && self.had_peer.load(Ordering::Relaxed);
        if !expects_peers || sync::has_peer(peers) {
            self.connected.store(now, Ordering::Relaxed);
            return None;
        }
        let isolated_s = now.saturating_sub(self.connected.load(Ordering::Relaxed));
        let cause = match configured {
            Some(peer) => format!(
                "{}: {}; start that peer, or check the connection to it",
                peer.url.as_ref()?,
                peer.last_error.as_ref()?
            ),
            None => "all that it had are gone or were dropped; add one with --peer".to_owned(),
        };
        (isolated_s >= MAX_ISOLATED_S).then(|| {
            format!("This node has been cut off from its peers for {isolated_s} s; {cause}")
        })
    }

    fn certificate(&self, now: u64) -> Option<(WarningCode, String)> {
        let expiry = self.certificates.as_ref()?.get().expiry?;
        let remedy = "renew it and restart the node";
        let Some(left_s) = expiry.checked_sub(now) else {
            let text =
                format!("The TLS certificate has expired, so peers refuse this node; {remedy}");
            return Some((WarningCode::CertificateExpired, text));
        };
        let text = format!(
            "The TLS certificate expires in {} hours; {remedy}",
            left_s / 3600
        );
        (left_s < EXPIRY_DAYS * DAY_S).then_some((WarningCode::CertificateExpiring, text))
    }
}

/// Returns the warnings that apply now, each with its cause.
pub(crate) fn warnings(state: &AppState) -> Vec<(WarningCode, String)> {
    let (monitor, view) = (&state.monitor, state.chain.view());
    let (now, peers) = (clock::now(), state.peers.registry().list());
    let mut all = vec![
        (
            WarningCode::Conflict,
            lock(&monitor.conflicts).values().next().cloned(),
        ),
        (WarningCode::MissingRecovery, missing_recovery(&peers)),
        (WarningCode::OutdatedPeer, monitor.outdated_peer(now)),
        (WarningCode::Damaged, crate::damage::warning(state)),
        (
            WarningCode::Isolated,
            monitor.isolation(&peers, now, is_test_network(state)),
        ),
        (WarningCode::Diverged, divergence::warning(state, &peers)),
        (WarningCode::StorageFull, storage_full(state)),
        (WarningCode::StaysClosed, stays_closed(state)),
        (WarningCode::SyncStalled, sync::stall(state, &view)),
        (
            WarningCode::FarBehind,
            sync::far_behind(state, &view).or_else(|| sync::template_refusal(state, &view)),
        ),
        (WarningCode::Clock, sync::clock(state, &view, &peers)),
        (
            WarningCode::AmendmentMismatch,
            amendment_mismatch(&state.spec, view.height, &peers),
        ),
        (
            WarningCode::SettingMismatch,
            settings::mismatch(&state.spec, &peers),
        ),
    ];
    if let Some(members) = state.chain.members() {
        let conflict = members.conflict.as_ref().map(consensus::conflict);
        all.extend([
            (WarningCode::Conflict, conflict),
            (WarningCode::LostVotes, consensus::lost_votes(&members)),
            (
                WarningCode::UnlistedMember,
                consensus::unlisted_members(state, &members),
            ),
            (
                WarningCode::Halted,
                consensus::halt(&members, Millis(clock::now_ms())),
            ),
        ]);
    } else if !is_syncing(state, &view) {
        let stall = consensus::stall(state, &view, now);
        let finality = lock(&monitor.finality);
        let lag = consensus::finality_lag(&state.spec, &view, finality.as_ref());
        if let Some(finality) = &*finality {
            all.push((
                WarningCode::MissingTerm,
                consensus::missing_term(&state.spec, finality),
            ));
            let source = finality.unjustified_source.filter(|_| lag.is_some());
            all.push((
                WarningCode::MissingVotes,
                source.map(consensus::missing_votes),
            ));
            all.push((
                WarningCode::BlockedKey,
                finality.blocked_key.map(consensus::blocked_key),
            ));
        }
        all.extend([
            (WarningCode::Halted, stall),
            (WarningCode::FinalityLag, lag),
        ]);
    }
    let present = all
        .into_iter()
        .filter_map(|(kind, text)| Some((kind, text?)));
    let mut present: Vec<_> = present.chain(monitor.certificate(now)).collect();
    present.sort();
    present
}

/// Returns whether the validators of a chain with stake have made no block for too long.
pub(crate) fn is_halted(state: &AppState) -> bool {
    let view = state.chain.view();
    !is_syncing(state, &view) && consensus::stall(state, &view, clock::now()).is_some()
}

/// Returns whether the network may have blocks that this node lacks.
pub(crate) fn may_be_behind(state: &AppState) -> bool {
    if is_test_network(state) {
        return false;
    }
    let peers = state.peers.registry().list();
    let is_follower = state
        .chain
        .members()
        .is_some_and(|it| !it.members.iter().any(|member| member.is_self));
    let needs_peers = is_follower || peers.iter().any(PeerState::is_configured);
    // Miners may just be idle.
    let is_sealed = state.spec.consensus.engine.kind().is_sealed();
    let shows_lag =
        |kind| kind == WarningCode::SyncStalled || kind == WarningCode::Halted && is_sealed;
    needs_peers && !sync::has_peer(&peers)
        || is_syncing(state, &state.chain.view())
        || warnings(state).into_iter().any(|(kind, _)| shows_lag(kind))
}

/// Returns whether this is regtest or a network of `synod up`, where tests set clocks and cut connections on purpose.
fn is_test_network(state: &AppState) -> bool {
    state.spec.consensus.is_core_regtest || state.stake.dev_control != DevControl::Off
}

fn storage_full(state: &AppState) -> Option<String> {
    let text = "The disk is full, so this node refuses blocks and transactions; free some space";
    state.chain.is_storage_full().then(|| text.to_owned())
}

fn stays_closed(state: &AppState) -> Option<String> {
    let text = "This node stays closed, although its chain spec no longer has `closed = true`; put that line back at the \
                top of the file, or `closed = false` to serve the ledger to anyone, and restart the node";
    state.stays_closed.then(|| text.to_owned())
}

/// Security: only a peer that the operator has configured is believed.
fn missing_recovery(peers: &[PeerState]) -> Option<String> {
    let mut configured = peers.iter().filter(|it| it.is_configured());
    configured.find_map(|peer| {
        let (_, detail) = peer.last_error.as_ref()?.split_once("missing-recovery: ")?;
        let url = peer.url.as_ref()?;
        Some(format!(
            "This node's chain is abandoned, according to the peer {url}: {detail}"
        ))
    })
}
