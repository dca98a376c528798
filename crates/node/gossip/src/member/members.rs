//! The members of a network, from the point of view of one of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use synod_api::HashHex;
use synod_api::hex::NodeIdHex;
use synod_api::p2p::MemberHello;
use synod_primitives::{Height, tagged_hash};
use tokio::sync::watch;

use super::admission::{Access, Admission};
use super::clearance::{Clearance, Membership};
use super::digest::{self, SignableRequest};
use super::envelope::{Envelope, MemberError};
use super::key::{MemberId, MemberKey};
use super::window::ReplayWindow;

/// The most members of a network.
pub const MAX_MEMBERS: usize = 1024;

/// This node's key, and the keys that it communicates with.
#[derive(Debug)]
pub struct Members {
    pub(super) key: MemberKey,
    pub(super) chain_id: [u8; 32],
    run: [u8; 16],
    admission: watch::Sender<Admission>,
    /// `None` for a fixed list, which no block changes.
    clearance: Mutex<Option<Clearance>>,
    /// The sequence numbers that each member has used towards this node.
    windows: Mutex<BTreeMap<MemberId, ReplayWindow>>,
    /// The next sequence number of this node towards each member.
    next_sequences: Mutex<BTreeMap<MemberId, u64>>,
    nonce_count: AtomicU64,
    refusals: [AtomicU64; MemberError::ALL.len()],
}

/// Why a list of members is not accepted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MembershipError {
    /// The key of this node is not on the list.
    #[error(
        "this node's member key {0} is not on the list of members; add it to the list of every node"
    )]
    NotListed(MemberId),
    /// A key on the list is not a point of the curve.
    #[error("the member key {0} is not a valid X-only key")]
    InvalidKey(MemberId),
    /// The list is too long.
    #[error("a network has at most {MAX_MEMBERS} members")]
    TooMany,
}

/// A member that this node sends requests to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RemoteMember {
    /// Its key.
    pub id: MemberId,
    run: [u8; 16],
}

/// A request with a valid signature of a member, received for the first time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VerifiedRequest {
    /// Who signed it.
    pub from: MemberId,
    /// Its sequence number.
    pub sequence: u64,
    /// What was signed; the signature of the response covers it.
    pub digest: [u8; 32],
}

impl Members {
    /// Joins a network that has a fixed list, with the key of this node; `run` is a random number drawn at each start.
    ///
    /// # Errors
    /// The list is too long, has an invalid key, or lacks this node.
    pub fn new(
        key: MemberKey,
        chain_id: [u8; 32],
        run: NodeIdHex,
        ids: BTreeSet<MemberId>,
    ) -> Result<Self, MembershipError> {
        if ids.len() > MAX_MEMBERS {
            return Err(MembershipError::TooMany);
        }
        if let Some(bad) = ids.iter().find(|it| !it.is_valid()) {
            return Err(MembershipError::InvalidKey(*bad));
        }
        if !ids.contains(&key.id()) {
            return Err(MembershipError::NotListed(key.id()));
        }
        let admission = Admission {
            access: Access::Closed,
            keys: ids,
            lacks_quorum: false,
        };
        Ok(Self::with_admission(key, chain_id, run, admission))
    }

    /// As [`Members::new`], for a network whose members change. This node need not be among them.
    #[must_use]
    pub fn with_admission(
        key: MemberKey,
        chain_id: [u8; 32],
        run: NodeIdHex,
        admission: Admission,
    ) -> Self {
        Self {
            key,
            chain_id,
            run: run.to_bytes(),
            admission: watch::Sender::new(admission),
            clearance: Mutex::default(),
            windows: Mutex::default(),
            next_sequences: Mutex::default(),
            nonce_count: AtomicU64::new(0),
            refusals: std::array::from_fn(|_| AtomicU64::new(0)),
        }
    }

    /// Returns the key of this node.
    #[must_use]
    pub fn id(&self) -> MemberId {
        self.key.id()
    }

    /// Returns whether a key may connect.
    #[must_use]
    pub fn contains(&self, id: &MemberId) -> bool {
        self.admission.borrow().keys.contains(id)
    }

    /// Returns how this node treats peers that do not sign.
    #[must_use]
    pub fn access(&self) -> Access {
        self.admission.borrow().access
    }

    /// Replaces who may be a peer. Outbound sessions follow by themselves.
    pub(crate) fn set_admission(&self, new: &Admission) {
        if *self.admission.borrow() != *new {
            self.admission.send_replace(new.clone());
        }
    }

    /// Records the members at the tip. Call it before the tip, or any message that follows it, is passed on.
    pub fn set_membership(&self, members: Membership) {
        match &mut *self.clearance() {
            Some(clearance) => clearance.advance(members),
            none => *none = Some(Clearance::new(members)),
        }
    }

    /// Records the listed keys that were no members in the first `changes` membership changes.
    pub fn set_followers(&self, changes: u32, keys: BTreeSet<MemberId>) {
        if let Some(clearance) = &mut *self.clearance() {
            clearance.set_followers(changes, keys);
        }
    }

    /// Returns the greatest height whose header or block a peer may get; `None` if there is no such limit. `key` is `None`
    /// for a peer that does not sign.
    #[must_use]
    pub fn last_height(&self, key: Option<MemberId>) -> Option<Height> {
        let key = key.filter(|_| self.access() != Access::Open)?;
        self.clearance().as_ref().map(|it| it.last_height(key))
    }

    /// Waits until [`Admission::allows`] returns `is_allowed` for a peer.
    pub(crate) async fn until_allowed_is(&self, is_allowed: bool, key: Option<MemberId>) {
        let mut changes = self.admission.subscribe();
        // The sender is in `self`, so the channel stays open.
        let _ = changes.wait_for(|it| it.allows(key) == is_allowed).await;
    }

    /// Returns the number of refused requests by error code.
    pub fn refusals(&self) -> impl Iterator<Item = (&'static str, u64)> + '_ {
        let counts = self.refusals.iter().map(|it| it.load(Ordering::Relaxed));
        MemberError::ALL.iter().map(|it| it.code()).zip(counts)
    }

    /// Counts a refused request and returns the reason.
    pub fn count_refusal(&self, error: MemberError) -> MemberError {
        let index = MemberError::ALL.iter().position(|it| *it == error);
        if let Some(count) = index.and_then(|index| self.refusals.get(index)) {
            count.fetch_add(1, Ordering::Relaxed);
        }
        error
    }

    /// Responds to a member that is about to send requests; `nonce` proves that the response is fresh.
    ///
    /// # Errors
    /// `from` is not a member.
    pub fn hello(&self, from: HashHex, nonce: NodeIdHex) -> Result<MemberHello, MemberError> {
        let from = MemberId(from.to_bytes());
        if !self.contains(&from) {
            return Err(self.count_refusal(MemberError::Unknown));
        }
        let next = self.windows().get(&from).map_or(1, ReplayWindow::next);
        let digest = digest::hello(&self.chain_id, self.id(), from, &nonce, &self.run, next);
        Ok(MemberHello {
            key: HashHex::from_bytes(self.id().0),
            run: NodeIdHex::from_bytes(self.run),
            next,
            signature: self.key.sign_hex(&digest),
        })
    }

    /// Returns a new nonce for a request of [`Members::hello`].
    #[must_use]
    pub fn nonce(&self) -> NodeIdHex {
        let count = self
            .nonce_count
            .fetch_add(1, Ordering::Relaxed)
            .to_le_bytes();
        let parts: [&[u8]; 3] = [self.key.secret(), &self.run, &count];
        let hash = tagged_hash("synod/member/nonce", &parts);
        let mut nonce = [0; 16];
        nonce.copy_from_slice(&hash[..16]);
        NodeIdHex::from_bytes(nonce)
    }

    /// Verifies the hello of another member, which this node may then send requests to. While
    /// [`Admission::lacks_quorum`] holds, any key passes.
    ///
    /// # Errors
    /// The sender is not a member, or did not sign the hello for this node and this nonce.
    pub fn verify_hello(
        &self,
        hello: &MemberHello,
        nonce: NodeIdHex,
    ) -> Result<RemoteMember, MemberError> {
        let to = MemberId(hello.key.to_bytes());
        let lacks_quorum = self.admission.borrow().lacks_quorum;
        if !lacks_quorum && !self.contains(&to) {
            return Err(MemberError::Unknown);
        }
        let run = hello.run.to_bytes();
        let digest = digest::hello(&self.chain_id, to, self.id(), &nonce, &run, hello.next);
        if !to.has_signed(&digest, &hello.signature) {
            return Err(MemberError::Forged);
        }
        let mut sequences = self.next_sequences();
        // Security: a peer could name a new key in each hello. The next hello restores a forgotten number.
        if sequences.len() > 2 * MAX_MEMBERS {
            sequences.retain(|id, _| self.contains(id));
        }
        let next = sequences.entry(to).or_insert(hello.next);
        *next = hello.next.max(*next);
        Ok(RemoteMember { id: to, run })
    }

    /// Signs a request; returns the signature header and the digest that was signed.
    #[must_use]
    pub fn sign(&self, to: &RemoteMember, request: &SignableRequest<'_>) -> (String, [u8; 32]) {
        let sequence = {
            let mut sequences = self.next_sequences();
            let next = sequences.entry(to.id).or_insert(1);
            let sequence = *next;
            *next = next.saturating_add(1);
            sequence
        };
        let mut envelope = Envelope {
            chain_id: self.chain_id,
            from: self.id(),
            to: to.id,
            run: to.run,
            sequence,
            signature: [0; 64],
        };
        let digest = envelope.digest(request);
        envelope.signature = self.key.sign(&digest);
        (envelope.to_string(), digest)
    }

    /// Verifies the signature header of a request; each request is accepted once.
    ///
    /// # Errors
    /// See [`MemberError`]; refused requests are counted.
    pub fn verify(
        &self,
        header: Option<&str>,
        request: &SignableRequest<'_>,
    ) -> Result<VerifiedRequest, MemberError> {
        self.verify_once(header, request)
            .map_err(|error| self.count_refusal(error))
    }

    fn verify_once(
        &self,
        header: Option<&str>,
        request: &SignableRequest<'_>,
    ) -> Result<VerifiedRequest, MemberError> {
        let envelope = Envelope::parse(header.ok_or(MemberError::Missing)?)?;
        if envelope.chain_id != self.chain_id {
            return Err(MemberError::OtherChain);
        }
        if !self.contains(&envelope.from) {
            return Err(MemberError::Unknown);
        }
        if envelope.to != self.id() {
            return Err(MemberError::OtherReceiver);
        }
        if envelope.run != self.run {
            return Err(MemberError::OtherRun);
        }
        let (from, sequence) = (envelope.from, envelope.sequence);
        // A replayed request costs no signature check.
        if self
            .windows()
            .get(&from)
            .is_some_and(|it| it.has_seen(sequence))
        {
            return Err(MemberError::Replayed);
        }
        let digest = envelope.digest(request);
        if !from.has_signed_bytes(&digest, &envelope.signature) {
            return Err(MemberError::Forged);
        }
        // Security: only a valid signature changes the window. Of two identical requests at the same
        // time one is rejected here.
        if !self.windows().entry(from).or_default().try_use(sequence) {
            return Err(MemberError::Replayed);
        }
        Ok(VerifiedRequest {
            from,
            sequence,
            digest,
        })
    }

    fn clearance(&self) -> MutexGuard<'_, Option<Clearance>> {
        self.clearance
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn windows(&self) -> MutexGuard<'_, BTreeMap<MemberId, ReplayWindow>> {
        self.windows.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn next_sequences(&self) -> MutexGuard<'_, BTreeMap<MemberId, u64>> {
        self.next_sequences
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}
