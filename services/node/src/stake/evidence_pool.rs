//! The pool of evidence against validators that signed contradicting statements.

mod record;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use synod_api::node::evidence::MAX_EVIDENCE;
use synod_ledger::{LiableStake, Offense, StakeTag, report_transaction};
use synod_node_core::Node;
use synod_primitives::{Block, BlockHash, Height, OutPoint, Script, Transaction, Txid};
use synod_seal::{Backing, DelegateHash, Evidence, MovedStake, SealKey, StakeKind};

use super::unbonding::UnbondingStake;

/// The name of the record that saves evidence over a restart.
pub const EVIDENCE_RECORD: &str = "evidence";
/// The most slashing transactions in one block.
const MAX_REPORTS_PER_BLOCK: usize = 4;

/// Evidence against one key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KnownEvidence {
    /// The key.
    pub key: SealKey,
    /// The contradicting statements.
    pub evidence: Evidence,
    /// Height and transaction with which the active chain has the evidence.
    pub included: Option<(Height, Txid)>,
    /// Position in the order of arrival.
    pub order: u64,
}

/// The evidence that a node knows: one piece per key, and at most [`MAX_EVIDENCE`].
#[derive(Debug)]
pub struct EvidencePool {
    chain_id: [u8; 32],
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    by_key: BTreeMap<SealKey, KnownEvidence>,
    count: u64,
    is_unsaved: bool,
    unbonding: UnbondingStake,
    /// The pool reflects the ancestors of this block up to this height.
    position: Option<(Height, BlockHash)>,
    /// The blocks that were connected since the last save.
    unsaved_blocks: u32,
}

impl EvidencePool {
    /// Correctness: no change is ever half-done, so a poisoned lock can still be used.
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the key that the evidence proves guilty; `None` if it is invalid.
    #[must_use]
    pub fn offender_key(&self, evidence: &Evidence) -> Option<SealKey> {
        evidence.check(&self.chain_id).ok()
    }

    /// Adds valid evidence; returns whether it is the first against its key. A full pool drops the
    /// oldest piece that is in a block, or else the new one.
    pub fn add(&self, key: SealKey, evidence: &Evidence) -> bool {
        self.lock().add(key, evidence, None)
    }

    /// Returns the evidence against a key.
    #[must_use]
    pub fn find(&self, key: &SealKey) -> Option<KnownEvidence> {
        self.lock().by_key.get(key).cloned()
    }

    /// Returns all evidence, newest first.
    #[must_use]
    pub fn newest_first(&self) -> Vec<KnownEvidence> {
        let mut all: Vec<KnownEvidence> = self.lock().by_key.values().cloned().collect();
        all.sort_by_key(|it| std::cmp::Reverse(it.order));
        all
    }

    /// Replaces the evidence against a key if the new one is much later or slashes more outputs; returns whether it does.
    ///
    /// Security: otherwise an offender could shield its stake by first reporting a backdated offense.
    pub(super) fn supersede(&self, node: &Node, known: &KnownEvidence, new: &Evidence) -> bool {
        let count = |evidence| self.liable_stake(node, &known.key, evidence).len();
        let (chain, height) = (node.chain(), node.view().height.next());
        let is_later = chain.rules().stake.as_ref().is_some_and(|rules| {
            let earlier = Offense::new(&known.evidence, height, chain, rules);
            Offense::new(new, height, chain, rules)
                .is_much_later_than(&earlier, crate::clock::now())
        });
        if known.evidence == *new || (!is_later && count(new) <= count(&known.evidence)) {
            return false;
        }
        let mut inner = self.lock();
        inner.by_key.remove(&known.key);
        inner.add(known.key, new, None)
    }

    /// Builds slashing transactions against the keys that still have liable stake, oldest evidence first.
    pub(super) fn slashing_transactions(&self, node: &Node, reward: &Script) -> Vec<Transaction> {
        let rules = node.chain().rules().stake.as_ref();
        let height = node.view().height.next();
        // Redelegated stake can be liable for two keys, but is spent once.
        let mut taken = BTreeSet::new();
        let reports = self.newest_first().into_iter().rev().filter_map(|piece| {
            let mut stake = self.liable_stake(node, &piece.key, &piece.evidence);
            stake.retain(|it| taken.insert(it.outpoint));
            // Security: a report has few inputs, so many small outputs must not delay a large one until it is free.
            stake.sort_by_key(|it| std::cmp::Reverse(it.amount));
            report_transaction(&stake, &piece.evidence, reward.clone(), height, rules?)
        });
        reports.take(MAX_REPORTS_PER_BLOCK).collect()
    }

    /// Returns the outputs that backed an offense and that the next block can slash.
    fn liable_stake(&self, node: &Node, key: &SealKey, evidence: &Evidence) -> Vec<LiableStake> {
        let (chain, delegate) = (node.chain(), key.delegate_hash());
        let Some(rules) = &chain.rules().stake else {
            return Vec::new();
        };
        let Some(table) = chain.engine().stake_table() else {
            return Vec::new();
        };
        let height = node.view().height.next();
        let offense = Offense::new(evidence, height, chain, rules);
        let is_amended = rules.has_history(height);
        let bonded = chain
            .engine()
            .bonds_of(&delegate)
            .into_iter()
            .filter(|(outpoint, coin)| {
                // A founder's bond is in a coinbase, and a block that spent it too early would be invalid.
                let is_immature = coin.height <= rules.bootstrap_height
                    && height.0 - coin.height.0 < chain.rules().coinbase_maturity;
                !is_immature
                    && table.moved(outpoint).is_none()
                    && (is_amended || offense.is_backed_by(StakeKind::Bonded, coin.height))
                    && rules
                        .unmoved_backing(outpoint, coin.program, coin.amount, coin.height)
                        .is_some_and(|backing| offense.overlaps(&backing, chain))
            });
        let moved = table.moved_from(delegate).filter(|(_, stake)| {
            stake
                .backings
                .iter()
                .any(|backing| offense.overlaps(backing, chain))
        });
        // The ledger has no history of what was unbonded before the amendment, but this node spares what it knows to be innocent.
        let unbonding = self
            .lock()
            .unbonding
            .matching(&delegate, |created, origin| {
                let backing = Backing {
                    delegate,
                    from: Height(created.0.saturating_sub(rules.unbonding_blocks)),
                    left: Some(created),
                    is_registration: rules.has_liquid_votes
                        || (origin.has_registration && !is_amended),
                };
                !rules.has_history(created)
                    && offense.overlaps(&backing, chain)
                    && offense.is_backed_by(StakeKind::Unbonding, created)
                    && (origin.has_registration || !rules.has_liquid_votes)
                    && offense.is_backed_by(StakeKind::Bonded, origin.bonded)
            });
        let bonded = bonded.map(|(outpoint, coin)| LiableStake {
            outpoint,
            program: coin.program,
            amount: coin.amount,
            created: coin.height,
        });
        bonded.chain(moved.map(of_moved)).chain(unbonding).collect()
    }

    /// Finds the evidence in a connected block.
    pub(super) fn connect(&self, block: &Block, height: Height) {
        let mut inner = self.lock();
        inner.unbonding.connect(block, height);
        inner.position = Some((height, block.hash()));
        inner.unsaved_blocks += 1;
        drop(inner);
        for transaction in block.transactions().iter().skip(1) {
            for evidence in evidence_in(transaction) {
                if let Some(key) = self.offender_key(&evidence) {
                    let included = Some((height, transaction.txid()));
                    self.lock().add(key, &evidence, included);
                }
            }
        }
    }

    /// Returns whether any stake backs a key, is unbonding from it, or was recently redelegated from it.
    pub(crate) fn has_stake(&self, node: &Node, delegate: &DelegateHash) -> bool {
        let engine = node.chain().engine();
        !engine.bonds_of(delegate).is_empty()
            || self.has_unbonding_stake(delegate)
            || engine
                .stake_table()
                .is_some_and(|table| table.moved_from(*delegate).next().is_some())
    }

    /// Returns whether a delegate has unbonding stake, which can still be slashed.
    #[must_use]
    pub fn has_unbonding_stake(&self, delegate: &DelegateHash) -> bool {
        !self.lock().unbonding.of(delegate).is_empty()
    }

    /// Forgets unbonding stake that was spent in final blocks.
    pub(super) fn prune(&self, finalized: Height) {
        self.lock().unbonding.prune(finalized);
    }

    /// Undoes the blocks from a height on.
    pub(super) fn disconnect(&self, height: Height) {
        let mut inner = self.lock();
        inner.unbonding.disconnect(height);
        if let Some((last, _)) = &mut inner.position {
            last.0 = last.0.min(height.0.saturating_sub(1));
        }
        for piece in inner.by_key.values_mut() {
            if piece.included.is_some_and(|(at, _)| at >= height) {
                piece.included = None;
            }
        }
    }
}

impl Inner {
    fn add(&mut self, key: SealKey, evidence: &Evidence, included: Option<(Height, Txid)>) -> bool {
        if let Some(piece) = self.by_key.get_mut(&key) {
            piece.included = piece.included.or(included);
            return false;
        }
        if self.by_key.len() >= MAX_EVIDENCE && !self.evict_included() {
            return false;
        }
        self.count += 1;
        let piece = KnownEvidence {
            key,
            evidence: evidence.clone(),
            included,
            order: self.count,
        };
        self.by_key.insert(key, piece);
        self.is_unsaved = true;
        true
    }

    /// Drops the oldest piece that is in a block; returns whether there was one.
    fn evict_included(&mut self) -> bool {
        let done = self.by_key.values().filter(|it| it.included.is_some());
        let oldest = done.min_by_key(|it| it.order).map(|it| it.key);
        oldest.is_some_and(|key| self.by_key.remove(&key).is_some())
    }
}

/// Describes a moved output. An unbonding one was created by the block that ended its last backing.
fn of_moved((outpoint, stake): (&OutPoint, &MovedStake)) -> LiableStake {
    let left = stake.backings.iter().filter_map(|backing| backing.left);
    LiableStake {
        outpoint: *outpoint,
        program: stake.program,
        amount: stake.amount,
        created: left.max().unwrap_or(Height::GENESIS),
    }
}

/// Returns the evidence in the witnesses of a transaction.
fn evidence_in(transaction: &Transaction) -> impl Iterator<Item = Evidence> + '_ {
    let witnesses = transaction.inputs().iter().map(|it| &it.witness);
    witnesses.filter_map(|witness| {
        let mut items = witness.iter();
        let (first, second, tag) = (items.next()?, items.next()?, items.next()?);
        let is_report = tag == [StakeTag::Slash.byte()] && items.next().is_none();
        is_report
            .then(|| Evidence::decode(first, second).ok())
            .flatten()
    })
}
