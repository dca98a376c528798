//! The chain of decided blocks, and the stored blocks above it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use synod_engine::{FinalBlock, HeaderError, Millis, StoredBlock};
use synod_primitives::{BlockHash, Height};
use synod_seal::{Certificate, Mode, Seal, SealKey, Signature, find_seal};

use crate::member_set::MemberSet;
use crate::settings::Settings;

/// The number of header timestamps in the median time past (Core: `nMedianTimeSpan`).
pub(crate) const MEDIAN_TIMES: usize = 11;
/// The number of certificates that are kept to serve requests.
const MAX_CERTIFICATES: usize = 256;
/// How many blocks above the tip a certificate or a reported decision may be; higher ones are
/// ignored.
const MAX_HEIGHTS_AHEAD: u32 = 1_000;
/// How many seconds a new header's time may be ahead of the clock. This allows a short burst of
/// blocks, although the median time rule advances the time by a second every six blocks.
const MAX_SECONDS_AHEAD: u64 = 1;
/// The minimum interval between blocks while the median time past forces header times more than
/// [`MAX_SECONDS_AHEAD`] ahead of the clock, unless `allow_time_at_median` is set. Also the retry
/// interval while it forces them more than [`MAX_SECONDS_IN_FUTURE`] ahead.
const SLOW_BLOCK_MS: u64 = 1_000;
/// How far in the future nodes accept a block's time (Core: `MAX_FUTURE_BLOCK_TIME`), less a minute
/// for clock skew.
const MAX_SECONDS_IN_FUTURE: u64 = 7_200 - 60;

/// A stored block above the tip.
#[derive(Clone, Debug)]
struct Stored {
    parent: BlockHash,
    height: Height,
    /// The members that decide this block.
    deciders: Arc<MemberSet>,
    /// The members that decide the next block, and the number of membership changes by then.
    after: (Arc<MemberSet>, u32),
    /// Whether the seal's parent certificate and membership change, if any, are valid.
    is_seal_valid: bool,
}

/// The result of validating a seal: the next member set with its change count, and any error.
struct SealEffect {
    after: (Arc<MemberSet>, u32),
    error: Option<HeaderError>,
}

/// One member's signature that a block is decided, with the block's height, hash and round.
type DecisionSignature = (Height, BlockHash, u32, Signature);

/// The chain of decided blocks up to the tip, and the stored blocks above it.
#[derive(Clone, Debug)]
pub struct MemberChain {
    settings: Settings,
    pub(crate) tip: FinalBlock,
    /// The times of the last headers, the latest at the end.
    pub(crate) times: VecDeque<u32>,
    /// The members that decided the tip.
    pub(crate) tip_deciders: Arc<MemberSet>,
    /// The members that decide the next block.
    pub(crate) members: Arc<MemberSet>,
    /// The number of membership changes so far.
    pub(crate) changes: u32,
    /// `members` and `changes` before any recovery at the tip's height is applied. The saved state
    /// holds these, because the operators may still replace that recovery.
    pub(crate) unrecovered: (Arc<MemberSet>, u32),
    /// The hashes of the last blocks below the tip, the latest at the end.
    ancestors: VecDeque<BlockHash>,
    stored: BTreeMap<BlockHash, Stored>,
    /// Blocks above the tip that are decided, whether they are stored or not.
    decided: BTreeMap<BlockHash, Height>,
    pub(crate) certificates: BTreeMap<Height, Certificate>,
    /// The height of the last membership change.
    pub(crate) changed_at: Height,
    /// The height and round of the last certificate that a member has signed since the last membership change.
    signers: BTreeMap<SealKey, (Height, u32)>,
    /// Each member's latest signature that a block is decided; certificates are assembled from
    /// these.
    decision_signatures: BTreeMap<SealKey, DecisionSignature>,
    /// Whether all blocks count as decided without a certificate, as during an import.
    trusts_blocks: bool,
    /// The monotonic time at which the tip was connected.
    tip_connected_at: Millis,
}

impl MemberChain {
    pub(crate) fn new(settings: Settings) -> Self {
        let members = Arc::new(settings.members.clone());
        Self {
            tip: FinalBlock {
                height: Height::GENESIS,
                hash: settings.genesis,
            },
            settings,
            times: VecDeque::from([0]),
            tip_deciders: Arc::clone(&members),
            unrecovered: (Arc::clone(&members), 0),
            members,
            changes: 0,
            ancestors: VecDeque::new(),
            stored: BTreeMap::new(),
            decided: BTreeMap::new(),
            certificates: BTreeMap::new(),
            changed_at: Height::GENESIS,
            signers: BTreeMap::new(),
            decision_signatures: BTreeMap::new(),
            trusts_blocks: false,
            tip_connected_at: Millis::default(),
        }
    }

    /// Returns the settings of the chain.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the block that was connected last.
    #[must_use]
    pub fn tip(&self) -> FinalBlock {
        self.tip
    }

    /// Returns the hash of the block at a height, if that is the tip or not far below it.
    #[must_use]
    pub fn hash_at(&self, height: Height) -> Option<BlockHash> {
        let depth = self.tip.height.0.checked_sub(height.0)?;
        let mut hashes = std::iter::once(&self.tip.hash).chain(self.ancestors.iter().rev());
        hashes.nth(usize::try_from(depth).ok()?).copied()
    }

    /// Returns the members that decide the next block.
    #[must_use]
    pub fn members(&self) -> &Arc<MemberSet> {
        &self.members
    }

    /// Returns the number of membership changes so far.
    #[must_use]
    pub fn changes(&self) -> u32 {
        self.changes
    }

    /// Returns whether the tip has reached the end of the bootstrap and the last recovery, after
    /// which the members decide the blocks.
    #[must_use]
    pub fn is_started(&self) -> bool {
        self.settings.start_height() <= self.tip.height
    }

    /// Returns the certificate of a block, if it is known and not too old.
    #[must_use]
    pub fn certificate(&self, block: &FinalBlock) -> Option<&Certificate> {
        let certificate = self.certificates.get(&block.height);
        certificate.filter(|it| it.hash == block.hash)
    }

    /// Returns the height and round of the last known certificate that a member has signed since the last
    /// membership change.
    ///
    /// Security: a member with no record of that vote has lost data, and could contradict itself.
    #[must_use]
    pub fn last_signed(&self, member: &SealKey) -> Option<(Height, u32)> {
        self.signers.get(member).copied()
    }

    /// Returns the monotonic time at which the tip was connected.
    #[must_use]
    pub fn tip_connected_at(&self) -> Millis {
        self.tip_connected_at
    }

    /// Returns the time of the tip's header, in seconds since 1970.
    #[must_use]
    pub fn last_time(&self) -> u64 {
        self.times.back().copied().unwrap_or(0).into()
    }

    /// Returns when the next empty block is due.
    #[must_use]
    pub fn idle_until(&self) -> Millis {
        self.tip_connected_at.plus(self.settings.block_time_ms)
    }

    /// Returns the earliest time that the header of the next block can have, in seconds since 1970.
    ///
    /// Consensus: unless `allow_time_at_median` is set, a block's time must exceed the median time
    /// past. That limits the sustained rate to six blocks a second.
    #[must_use]
    pub fn min_time(&self) -> u64 {
        let step = u64::from(!self.settings.allow_time_at_median);
        u64::from(self.median_time()).saturating_add(step)
    }

    /// Returns whether even the earliest valid time of the next block is too far in the future for
    /// a node with this wall clock.
    pub(crate) fn is_ahead_of(&self, wall: Millis) -> bool {
        self.min_time() > wall.seconds().saturating_add(MAX_SECONDS_IN_FUTURE)
    }

    /// Returns the time for the header of the next block, or the monotonic time at which to retry.
    pub(crate) fn next_time(&self, now: Millis, wall: Millis) -> Result<u32, Millis> {
        let least = self.min_time();
        if least > wall.seconds().saturating_add(MAX_SECONDS_AHEAD) {
            let in_time = Millis::from_seconds(least.saturating_sub(MAX_SECONDS_AHEAD));
            let in_time = now.plus(in_time.0.saturating_sub(wall.0));
            if self.is_ahead_of(wall) {
                return Err(in_time.min(now.plus(SLOW_BLOCK_MS)));
            }
            // A proposer with a fast clock has pushed the median time past into the future. Rather
            // than halt until the clock gets there, propose one block a second: the median then
            // advances more slowly than real time, which catches up. With `allow_time_at_median`
            // the median need not advance, so no pause is needed.
            let slowly = self.tip_connected_at().plus(SLOW_BLOCK_MS);
            if now < slowly && !self.settings.allow_time_at_median {
                return Err(in_time.min(slowly));
            }
        }
        Ok(u32::try_from(least.max(wall.seconds())).unwrap_or(u32::MAX))
    }

    fn median_time(&self) -> u32 {
        let mut times: Vec<u32> = self.times.iter().copied().collect();
        times.sort_unstable();
        times.get(times.len() / 2).copied().unwrap_or(0)
    }

    pub(crate) fn trust_blocks(&mut self) {
        self.trusts_blocks = true;
    }

    pub(crate) fn held_items(&self) -> usize {
        self.stored.len()
            + self.decided.len()
            + self.certificates.len()
            + self.decision_signatures.len()
    }

    /// Returns the highest decided block of the branch that ends in `leaf`.
    pub(crate) fn decided_end(&self, leaf: &BlockHash) -> BlockHash {
        let mut at = *leaf;
        let is_recovered = |at| {
            self.settings
                .recoveries
                .iter()
                .any(|it| it.block.hash == at)
        };
        while !self.trusts_blocks && !self.decided.contains_key(&at) && !is_recovered(at) {
            match self.stored.get(&at) {
                Some(stored) if stored.height > self.settings.bootstrap_height => {
                    at = stored.parent;
                }
                _ => break,
            }
        }
        at
    }

    /// Validates the proposer and the seal of the block that extends the tip.
    pub(crate) fn check(
        &self,
        block: &StoredBlock,
        sealer: fn(&MemberSet, Height, u32) -> Option<SealKey>,
    ) -> Result<(), HeaderError> {
        if block.height <= self.settings.bootstrap_height {
            return Ok(());
        }
        let seal = find_seal(&block.coinbase)?;
        // Check the fields again: a recovery that was added after the block was stored changes the
        // required `reveal`.
        self.check_fields(&seal, block.height)?;
        let expected = sealer(&self.members, block.height, seal.round);
        let is_entitled = expected.is_none_or(|it| it == seal.key);
        if !self.members.contains(&seal.key) || !is_entitled {
            return Err(HeaderError::Proposer);
        }
        if self
            .stored
            .get(&block.hash)
            .is_some_and(|it| it.is_seal_valid)
        {
            return Ok(());
        }
        let effect = self.check_seal(
            &seal,
            self.tip,
            &self.tip_deciders,
            (&self.members, self.changes),
        );
        effect.error.map_or(Ok(()), Err)
    }

    /// Validates the parent's certificate and the membership change in a seal. `deciders` are the
    /// members that decided the parent.
    fn check_seal(
        &self,
        seal: &Seal,
        parent: FinalBlock,
        deciders: &MemberSet,
        (members, changes): (&Arc<MemberSet>, u32),
    ) -> SealEffect {
        let chain_id = &self.settings.chain_id;
        let mut effect = SealEffect {
            after: (Arc::clone(members), changes),
            error: None,
        };
        if let Some(certificate) = seal.sections.certificate() {
            let is_of_parent =
                (certificate.height, certificate.hash) == (parent.height, parent.hash);
            // A certificate that this node already holds was verified when it arrived.
            let is_signed = || {
                self.certificate(&parent) == Some(certificate) || certificate.is_signed(chain_id)
            };
            if !is_of_parent || !deciders.has_quorum(certificate) || !is_signed() {
                effect.error = Some(HeaderError::SealStatement);
            }
        }
        if let Some(approved) = seal.sections.change() {
            let is_next = approved.change.number == changes && members.approves(approved, chain_id);
            match members.after(&approved.change).filter(|_| is_next) {
                Some(after) => effect.after = (Arc::new(after), changes.saturating_add(1)),
                None => effect.error = Some(HeaderError::SealSection),
            }
        }
        effect
    }

    /// Records a stored block; returns the parent's certificate if the seal contains a valid one.
    pub(crate) fn store(&mut self, block: &StoredBlock) -> Option<Certificate> {
        let parent = block.header.previous_block_hash;
        let (deciders, members) = if parent == self.tip.hash {
            (
                Arc::clone(&self.tip_deciders),
                (Arc::clone(&self.members), self.changes),
            )
        } else {
            let stored = self.stored.get(&parent)?;
            let after = self.settings.recover(stored.height, stored.after.clone());
            (Arc::clone(&stored.deciders), after)
        };
        let seal = find_seal(&block.coinbase).ok()?;
        let below = FinalBlock {
            height: block.height.previous()?,
            hash: parent,
        };
        let effect = if block.height <= self.settings.bootstrap_height {
            SealEffect {
                after: members.clone(),
                error: None,
            }
        } else {
            self.check_seal(&seal, below, &deciders, (&members.0, members.1))
        };
        let stored = Stored {
            parent,
            height: block.height,
            deciders: members.0,
            after: effect.after,
            is_seal_valid: effect.error.is_none(),
        };
        let is_seal_valid = stored.is_seal_valid;
        self.stored.insert(block.hash, stored);
        let certificate = seal.sections.certificate().filter(|_| is_seal_valid)?;
        self.keep(certificate.clone());
        Some(certificate.clone())
    }

    /// Removes an invalid block and its descendants.
    pub(crate) fn reject(&mut self, hash: BlockHash) {
        let mut gone = vec![hash];
        while let Some(hash) = gone.pop() {
            self.stored.remove(&hash);
            self.decided.remove(&hash);
            let above = self.stored.iter().filter(|(_, it)| it.parent == hash);
            gone.extend(above.map(|(hash, _)| *hash));
        }
    }

    /// Makes a block the new tip; returns `false`, and does not, if it does not extend the current
    /// tip.
    pub(crate) fn connect(&mut self, block: &StoredBlock, now: Millis) -> bool {
        let is_next = self.tip.height.next() == block.height;
        if !is_next || block.header.previous_block_hash != self.tip.hash {
            return false;
        }
        if !self.stored.contains_key(&block.hash) {
            self.store(block);
        }
        let Some(stored) = self.stored.remove(&block.hash) else {
            return false;
        };
        self.tip_deciders = stored.deciders;
        let after = self.settings.recover(block.height, stored.after.clone());
        if self.changes != after.1 {
            self.signers.clear();
            self.changed_at = block.height;
        }
        (self.members, self.changes) = after;
        self.unrecovered = stored.after;
        self.ancestors.push_back(self.tip.hash);
        if self.ancestors.len() > MAX_CERTIFICATES {
            self.ancestors.pop_front();
        }
        self.tip = FinalBlock {
            height: block.height,
            hash: block.hash,
        };
        self.tip_connected_at = now;
        self.times.push_back(block.header.time);
        if self.times.len() > MEDIAN_TIMES {
            self.times.pop_front();
        }
        let height = block.height;
        self.stored.retain(|_, it| it.height > height);
        self.decided.retain(|_, it| *it > height);
        true
    }

    /// Records that a block above the tip is decided.
    pub(crate) fn mark_decided(&mut self, height: Height, hash: BlockHash) {
        if height > self.tip.height {
            self.decided.insert(hash, height);
        }
    }

    /// Records a member's claim that a block is decided, within memory limits; returns whether it
    /// was added.
    pub(crate) fn mark_reported(&mut self, block: FinalBlock) -> bool {
        let ahead = block.height.0.saturating_sub(self.tip.height.0);
        (1..=MAX_HEIGHTS_AHEAD).contains(&ahead)
            && self.decided.len() < MAX_CERTIFICATES
            && self.decided.insert(block.hash, block.height).is_none()
    }

    /// Returns this chain's block at the height of `other`, if it is a different block.
    pub(crate) fn conflicting_block(&self, other: FinalBlock) -> Option<FinalBlock> {
        let hash = self.hash_at(other.height).filter(|it| *it != other.hash)?;
        Some(FinalBlock { hash, ..other })
    }

    /// Verifies and records a full or partial certificate. Returns the full certificate the first
    /// time that one is available for its height.
    pub(crate) fn accept(&mut self, certificate: &Certificate) -> Option<Certificate> {
        let height = certificate.height;
        let is_near = height.0 <= self.tip.height.0.saturating_add(MAX_HEIGHTS_AHEAD);
        if !is_near || height < self.tip.height || self.certificates.contains_key(&height) {
            return None;
        }
        let deciders = if height == self.tip.height {
            Arc::clone(&self.tip_deciders)
        } else {
            let stored = self.stored.get(&certificate.hash);
            stored.map_or_else(|| Arc::clone(&self.members), |it| Arc::clone(&it.deciders))
        };
        let is_whole = certificate.signatures.len() >= deciders.certificate_quorum();
        let complete = if is_whole {
            certificate.clone()
        } else {
            self.complete(certificate, &deciders)?
        };
        if height == self.tip.height && complete.hash != self.tip.hash {
            return None;
        }
        // The signatures of partial certificates were verified when they arrived.
        if !deciders.has_quorum(&complete)
            || (is_whole && !complete.is_signed(&self.settings.chain_id))
        {
            return None;
        }
        self.keep(complete.clone());
        Some(complete)
    }

    /// Collects the signatures of a partial certificate; returns a full certificate once enough
    /// members have signed the same block and round.
    fn complete(&mut self, part: &Certificate, deciders: &MemberSet) -> Option<Certificate> {
        let are_members = part
            .signatures
            .iter()
            .all(|(key, _)| deciders.contains(key));
        if !are_members || !part.is_signed(&self.settings.chain_id) {
            return None;
        }
        for (key, signature) in &part.signatures {
            let previous = self.decision_signatures.get(key);
            if previous.is_none_or(|(height, ..)| *height <= part.height) {
                let statement = (part.height, part.hash, part.round, *signature);
                self.decision_signatures.insert(*key, statement);
            }
        }
        let same = |(height, hash, round, _): &DecisionSignature| {
            (*height, *hash, *round) == (part.height, part.hash, part.round)
        };
        let matching = self.decision_signatures.iter().filter(|(_, it)| same(it));
        let signatures = matching.map(|(key, (.., signature))| (*key, *signature));
        let signatures: Vec<_> = signatures.collect();
        let quorum = deciders.certificate_quorum();
        (signatures.len() >= quorum).then(|| Certificate {
            signatures: choose_signatures(signatures, quorum, part.height),
            ..part.clone()
        })
    }

    /// Stores a verified certificate, marks its block as decided, and records its signers.
    fn keep(&mut self, certificate: Certificate) {
        self.mark_decided(certificate.height, certificate.hash);
        let signatures = certificate.signatures.iter();
        for (key, _) in signatures.filter(|_| certificate.height > self.changed_at) {
            let last = self.signers.entry(*key).or_default();
            *last = (certificate.height, certificate.round).max(*last);
        }
        self.certificates.insert(certificate.height, certificate);
        while self.certificates.len() > MAX_CERTIFICATES {
            self.certificates.pop_first();
        }
    }

    /// Returns the greatest height that a member is known to have signed as decided.
    pub(crate) fn stated_height(&self, key: &SealKey) -> Option<Height> {
        let stated = self
            .decision_signatures
            .get(key)
            .map(|(height, ..)| *height);
        let signed = self.certificates.values().rev();
        let signed = signed
            .filter(|it| it.signatures.iter().any(|(signer, _)| signer == key))
            .map(|it| it.height)
            .next();
        stated.max(signed)
    }

    /// Checks the seal's fields that the chain spec determines: the mode, the key and slot of a
    /// bootstrap block, `reveal`, and that the fields of other engines are unused.
    pub(crate) fn check_fields(&self, seal: &Seal, height: Height) -> Result<(), HeaderError> {
        if height <= self.settings.bootstrap_height {
            return match seal.mode {
                Mode::Bootstrap if seal.key != self.settings.bootstrap_key => {
                    Err(HeaderError::Proposer)
                }
                Mode::Bootstrap if seal.slot.0 != u64::from(height.0) => Err(HeaderError::SealSlot),
                Mode::Bootstrap => Ok(()),
                _ => Err(HeaderError::SealMode),
            };
        }
        if seal.mode != self.settings.mode {
            return Err(HeaderError::SealMode);
        }
        let has_nothing_else = seal.reveal == self.settings.reveal_at(height)
            && (seal.previously_sealed, seal.prevoted) == (Height::GENESIS, Height::GENESIS)
            && seal.sections.groups().is_empty();
        if has_nothing_else {
            Ok(())
        } else {
            Err(HeaderError::SealSection)
        }
    }
}

/// Keeps as many signatures as a certificate needs, a different subset at each height, so that
/// every signing member soon appears among the signers.
#[must_use]
pub fn choose_signatures(
    mut signatures: Vec<(SealKey, Signature)>,
    quorum: usize,
    height: Height,
) -> Vec<(SealKey, Signature)> {
    let turn = usize::try_from(height.0).unwrap_or(0);
    let start = turn.checked_rem(signatures.len()).unwrap_or(0);
    signatures.rotate_left(start);
    signatures.truncate(quorum);
    signatures.sort_unstable_by_key(|(key, _)| *key);
    signatures
}
