//! The pending duties of validators. The node has duties only for keys that subscribe.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use synod_api::node::duty::MAX_DUTIES;
use synod_api::node::{SealDuty, VoteDuty};
use synod_primitives::Script;
use synod_seal::SealKey;
use tokio::sync::watch;

/// The most subscribed keys; the engines support no more.
pub const MAX_SUBSCRIBED_KEYS: usize = 128;
/// How long a subscription lasts after the last request, in milliseconds: twice the longest long
/// poll.
const SUBSCRIPTION_MS: u64 = 60_000;
/// How often a validator may get a duty and ask for newer ones before that duty is no longer awaited.
/// It allows one retry.
const MAX_SKIPS: u8 = 2;

/// More keys would be subscribed than a node supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("this node has duties for at most {MAX_SUBSCRIBED_KEYS} keys")]
pub struct TooManyKeys;

/// The duties of the subscribed keys.
///
/// Invariant: cursors grow with every duty. They start at the clock, so they also grow over a
/// restart.
#[derive(Debug)]
pub struct PendingDuties {
    inner: Mutex<Inner>,
    newest: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct Inner {
    subscriptions: BTreeMap<SealKey, Subscription>,
    seals: BTreeMap<SealKey, Numbered<SealDuty>>,
    votes: BTreeMap<SealKey, Numbered<VoteDuty>>,
}

#[derive(Debug)]
struct Subscription {
    until_ms: u64,
    /// When the last request ended, or ends at the latest.
    request_end_ms: u64,
    payout: Option<Script>,
}

#[derive(Debug)]
struct Numbered<T> {
    cursor: u64,
    /// The requests for newer duties of its key.
    skips: u8,
    duty: T,
}

impl<T> Numbered<T> {
    fn new(cursor: u64, duty: T) -> Self {
        Self {
            cursor,
            skips: 0,
            duty,
        }
    }

    fn count_skip(&mut self, after: u64) {
        self.skips = self.skips.saturating_add(u8::from(self.cursor <= after));
    }
}

/// The kinds of duty that a validator may be about to perform.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Awaited {
    /// A block to seal.
    pub seal: bool,
    /// A vote to sign.
    pub vote: bool,
}

/// The duties of some keys.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DutyList {
    /// The greatest cursor among them.
    pub newest: u64,
    /// Blocks to seal, earliest slot first.
    pub seals: Vec<SealDuty>,
    /// Votes to sign.
    pub votes: Vec<VoteDuty>,
}

impl PendingDuties {
    pub(super) fn new(now_ms: u64) -> Self {
        Self {
            inner: Mutex::default(),
            newest: watch::Sender::new(now_ms),
        }
    }

    /// Correctness: no change is ever half-done, so a poisoned lock can still be used.
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Subscribes keys or renews their subscriptions, and sets where their blocks pay; returns whether
    /// the set of keys has changed, which the engine has to know.
    ///
    /// # Errors
    /// There are too many keys; nothing has changed.
    pub fn subscribe(
        &self,
        keys: &[SealKey],
        payout: Option<&Script>,
        now_ms: u64,
    ) -> Result<bool, TooManyKeys> {
        let mut inner = self.lock();
        let has_expired = inner.expire_subscriptions(now_ms);
        let new = keys
            .iter()
            .filter(|it| !inner.subscriptions.contains_key(it));
        let new = new.count();
        if inner.subscriptions.len().saturating_add(new) > MAX_SUBSCRIBED_KEYS {
            return Err(TooManyKeys);
        }
        for key in keys {
            let asker = inner.subscriptions.entry(*key).or_insert(Subscription {
                until_ms: 0,
                request_end_ms: now_ms,
                payout: None,
            });
            asker.until_ms = now_ms.saturating_add(SUBSCRIPTION_MS);
            if payout.is_some() {
                asker.payout = payout.cloned();
            }
        }
        Ok(new > 0 || has_expired)
    }

    /// Notes when a request for these keys ends on the machine's clock. With `after`, their validator has seen the duties
    /// up to that cursor.
    pub fn note_request(&self, keys: &[SealKey], after: Option<u64>, end_ms: u64) {
        let mut inner = self.lock();
        for key in keys {
            if let Some(subscription) = inner.subscriptions.get_mut(key) {
                subscription.request_end_ms = end_ms;
            }
            if let Some((seal, after)) = inner.seals.get_mut(key).zip(after) {
                seal.count_skip(after);
            }
            if let Some((vote, after)) = inner.votes.get_mut(key).zip(after) {
                vote.count_skip(after);
            }
        }
    }

    /// Returns what validators may still do. It leaves out one that skips a duty, as a stopped one does, and one without a
    /// request since `since_ms` on the machine's clock, which has moved to another node.
    #[must_use]
    pub fn awaited(&self, now_ms: u64, since_ms: u64) -> Awaited {
        let (inner, mut awaited) = (self.lock(), Awaited::default());
        let is_open = |skips: u8, expires_ms: u64| skips < MAX_SKIPS && now_ms < expires_ms;
        for (key, subscription) in &inner.subscriptions {
            if subscription.request_end_ms >= since_ms {
                let (seal, vote) = (inner.seals.get(key), inner.votes.get(key));
                awaited.seal |= seal.is_some_and(|it| is_open(it.skips, it.duty.expires_ms));
                awaited.vote |= vote.is_some_and(|it| is_open(it.skips, it.duty.expires_ms));
            }
        }
        awaited
    }

    /// Returns the subscribed keys.
    #[must_use]
    pub fn subscribed_keys(&self) -> Vec<SealKey> {
        self.lock().subscriptions.keys().copied().collect()
    }

    /// Returns where the blocks of a key pay.
    #[must_use]
    pub fn payout(&self, key: &SealKey) -> Option<Script> {
        self.lock().subscriptions.get(key)?.payout.clone()
    }

    /// Watches for new duties; the value is the greatest cursor.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.newest.subscribe()
    }

    /// Returns the current duties of keys; blocks only if `wants_seals`.
    #[must_use]
    pub fn open(&self, keys: &[SealKey], wants_seals: bool, now_ms: u64) -> DutyList {
        let inner = self.lock();
        let mut open = DutyList::default();
        for key in keys {
            let seal = inner.seals.get(key);
            if let Some(numbered) = seal.filter(|it| wants_seals && now_ms < it.duty.expires_ms) {
                open.newest = open.newest.max(numbered.cursor);
                open.seals.push(numbered.duty.clone());
            }
            let vote = inner.votes.get(key);
            if let Some(numbered) = vote.filter(|it| now_ms < it.duty.expires_ms) {
                open.newest = open.newest.max(numbered.cursor);
                open.votes.push(numbered.duty);
            }
        }
        open.seals.sort_by_key(|it| (it.slot, it.key));
        open.votes.sort_by_key(|it| (it.target.epoch, it.key));
        open.seals.truncate(MAX_DUTIES);
        open.votes
            .truncate(MAX_DUTIES.saturating_sub(open.seals.len()));
        open
    }

    /// Adds a block to seal; it replaces an earlier one for the same key.
    pub(super) fn add_seal(&self, key: SealKey, duty: SealDuty) {
        let mut inner = self.lock();
        if inner.seals.get(&key).is_none_or(|it| it.duty != duty) {
            let cursor = self.next_cursor();
            inner.seals.insert(key, Numbered::new(cursor, duty));
            self.newest.send_replace(cursor);
        }
    }

    /// Adds a vote to sign; it replaces an earlier one for the same key.
    pub(super) fn add_vote(&self, key: SealKey, duty: VoteDuty) {
        let mut inner = self.lock();
        if inner.votes.get(&key).is_none_or(|it| it.duty != duty) {
            let cursor = self.next_cursor();
            inner.votes.insert(key, Numbered::new(cursor, duty));
            self.newest.send_replace(cursor);
        }
    }

    /// Removes duties that are over, by the clock and for blocks also by the chain's height.
    pub(super) fn remove_expired(&self, now_ms: u64, height: u32) {
        let mut inner = self.lock();
        inner
            .seals
            .retain(|_, it| now_ms < it.duty.expires_ms && it.duty.height > height);
        inner.votes.retain(|_, it| now_ms < it.duty.expires_ms);
    }

    /// Removes subscriptions that were not renewed; returns whether there were any.
    ///
    /// They follow the machine's clock, since validators renew them in real time.
    pub(super) fn expire_subscriptions(&self, machine_ms: u64) -> bool {
        self.lock().expire_subscriptions(machine_ms)
    }

    /// Removes a vote that was signed.
    pub fn remove_vote(&self, key: &SealKey, target: u64) {
        let mut inner = self.lock();
        let is_done = |it: &Numbered<VoteDuty>| it.duty.target.epoch <= target;
        if inner.votes.get(key).is_some_and(is_done) {
            inner.votes.remove(key);
        }
    }

    /// Called under the lock, so that no two duties get the same cursor.
    fn next_cursor(&self) -> u64 {
        self.newest.borrow().saturating_add(1)
    }
}

impl Inner {
    fn expire_subscriptions(&mut self, now_ms: u64) -> bool {
        let before = self.subscriptions.len();
        self.subscriptions.retain(|_, it| now_ms <= it.until_ms);
        self.subscriptions.len() != before
    }
}

#[cfg(test)]
mod tests;
