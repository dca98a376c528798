//! Incremental syncing through the explorer's batch API for scripts.
//!
//! Invariant: for every script below [`SyncPosition::external`] and `internal`, the wallet knows all transactions up to the block
//! at [`SyncPosition::height`], and every known block up to there is on that chain. A sync first requests the full history of
//! newly derived scripts, then the changes of all scripts. It may stop, and other operations may store their changes, between
//! any two responses.

mod feed;
mod reorganization;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use bdk_wallet::{
    KeychainKind,
    bitcoin::{ScriptBuf, Transaction, Txid},
    chain::{BlockId, ConfirmationBlockTime},
};

pub use self::feed::{Applied, ChainChange, NewScripts};
use super::{LOOKAHEAD, Wallet, WalletError};

/// The most scripts that are queried at once.
const MAX_SCRIPTS: usize = 20_000;
/// The most scripts of one keychain whose history is queried at once.
const MAX_NEW_SCRIPTS: u32 = 10_000;
/// Change scripts are watched in steps of this many, so that few payments need a query for new scripts.
const CHANGE_STEP: u32 = 100;
const KEYCHAINS: [KeychainKind; 2] = [KeychainKind::External, KeychainKind::Internal];
/// The most unconfirmed transactions that are named as known.
const MAX_KNOWN: usize = 5_000;

/// How far a wallet is synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SyncPosition {
    /// The height up to which everything is known; `None` before the first sync.
    pub height: Option<u32>,
    /// Receiving scripts whose whole past is known, counted from the first.
    pub external: u32,
    /// Change scripts whose whole past is known, counted from the first.
    pub internal: u32,
    /// The coinbase maturity that the network reported; `None` if it reported none, as on Bitcoin's own networks.
    pub coinbase_maturity: Option<u32>,
}

/// A query to the explorer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ScriptQuery {
    /// The scripts.
    pub scripts: Vec<ScriptBuf>,
    /// Blocks that the wallet knows, the newest first.
    pub known_blocks: Vec<BlockId>,
    /// Unconfirmed transactions that the wallet knows.
    pub known_txids: Vec<Txid>,
}

/// The explorer's response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScriptUpdate {
    /// The highest of the known blocks that is on the chain.
    pub common: Option<BlockId>,
    /// Confirmed transactions above it, up to `covered`.
    pub confirmed: Vec<(Transaction, ConfirmationBlockTime)>,
    /// The last block that the response covers.
    pub covered: BlockId,
    /// The tip of the chain.
    pub tip: BlockId,
    /// Confirmations that a coinbase output needs, if the explorer reports it.
    pub coinbase_maturity: Option<u32>,
    /// The transactions of the mempool that touch the scripts; without their bytes where they were known.
    pub pending: Vec<(Txid, Option<Transaction>)>,
}

/// One sync on its way.
#[derive(Debug, Clone)]
pub struct SyncRun {
    gap: u32,
    starts_over: bool,
    takes_new_network: bool,
    /// Whether the blocks that were known before a full scan have been compared with the explorer's chain.
    has_checked_blocks: bool,
    stage: Stage,
    /// The last block of the previous response, while there is more.
    page: Option<BlockId>,
    /// The tip when the first new scripts were queried: all have their history at least up to here.
    base: Option<u32>,
    /// The place of the first script of this query, where all do not fit into one.
    start: usize,
    pending: BTreeSet<Txid>,
    /// What the wallet believed to be in the mempool when the last query was made.
    expected: BTreeSet<Txid>,
    /// The highest common block that the first query found.
    common: Option<u32>,
    /// The height up to which all queries so far are complete.
    synced: Option<u32>,
    /// How far the wallet was synced after the last response.
    reached: Option<(SyncPosition, BlockId)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Stage {
    /// The history of scripts that were never queried, each keychain up to the given number.
    NewScripts(BTreeMap<KeychainKind, u32>),
    /// What is new on all scripts.
    Incremental,
    Done,
}

impl SyncRun {
    /// Begins a sync for what is new.
    #[must_use]
    pub fn new() -> Self {
        Self {
            gap: LOOKAHEAD,
            starts_over: false,
            takes_new_network: false,
            has_checked_blocks: false,
            stage: Stage::NewScripts(BTreeMap::new()),
            page: None,
            base: None,
            start: 0,
            pending: BTreeSet::new(),
            expected: BTreeSet::new(),
            common: None,
            synced: None,
            reached: None,
        }
    }

    /// Returns whether the last query asked what is new on the first scripts. When the sync ends, the wallet has all changes
    /// up to the last response to such a query.
    pub fn is_at_first_scripts(&self) -> bool {
        self.stage == Stage::Incremental && self.start == 0
    }

    /// Looks this far past the last address that was revealed or paid.
    #[must_use]
    pub fn with_gap(mut self, gap: u32) -> Self {
        self.gap = gap;
        self
    }

    /// Looks at every script again, until so many in a row were never used.
    #[must_use]
    pub fn from_the_first(mut self, gap: u32) -> Self {
        self.gap = gap;
        self.starts_over = true;
        self
    }

    /// Accepts a chain that has none of the wallet's payments: a network that was started anew.
    #[must_use]
    pub fn on_a_new_network(mut self) -> Self {
        self.takes_new_network = true;
        self
    }

    fn restart_queries(&mut self) {
        self.page = None;
        self.start = 0;
        self.pending.clear();
        self.common = None;
        self.synced = None;
    }

    /// Begins anew when another sync has moved the wallet since the last response. Payments may come and go meanwhile.
    fn continues_from(&mut self, reached: (SyncPosition, BlockId)) -> bool {
        let is_same = self.reached.is_none_or(|last| last == reached);
        if !is_same {
            self.stage = Stage::NewScripts(BTreeMap::new());
            self.base = None;
            self.restart_queries();
        }
        self.reached = Some(reached);
        is_same
    }
}

impl Default for SyncRun {
    fn default() -> Self {
        Self::new()
    }
}

impl Wallet {
    /// Returns how far the wallet is synced, to be stored with its changes.
    pub fn position(&self) -> SyncPosition {
        self.position
    }

    /// Takes back the stored position after loading.
    pub fn set_position(&mut self, position: SyncPosition) {
        let is_known = |height| self.blocks.at(height).is_some();
        self.position = SyncPosition {
            height: position.height.filter(|height| is_known(*height)),
            ..position
        };
        if self.position.height.is_some() {
            self.derive_up_to(LOOKAHEAD);
        }
    }

    /// Returns the block of the [`SyncPosition`], and the scripts whose transactions are known up to it.
    pub fn synced_scripts(&self) -> Option<(BlockId, Vec<ScriptBuf>)> {
        let height = self.position.height?;
        let hash = self.blocks.at(height)?;
        let scripts = self.scripts(|keychain| 0..self.watched(keychain));
        Some((BlockId { height, hash }, scripts))
    }

    /// Forgets the blocks that neither confirm a transaction nor are near the tip.
    pub(super) fn thin_blocks(&mut self) {
        self.blocks.thin(
            self.anchor_heights.iter().rev().copied(),
            &mut self.staged.local_chain,
        );
    }

    /// Returns the next query of a sync; `None` when it is done.
    pub fn next_query(&mut self, run: &mut SyncRun) -> Option<ScriptQuery> {
        run.continues_from(self.reached());
        // It stays so until the first response is stored with it.
        if run.starts_over {
            self.forget_position();
        }
        run.reached = Some(self.reached());
        if self.position.height.is_some() {
            run.has_checked_blocks = false;
        } else if self.blocks.tip().height == 0 {
            run.has_checked_blocks = true;
        } else if !run.has_checked_blocks {
            return Some(ScriptQuery {
                known_blocks: self.locator(self.blocks.tip().height),
                ..ScriptQuery::default()
            });
        }
        if let Stage::NewScripts(asked) = &mut run.stage {
            if run.page.is_none() {
                let ends = self.derive_up_to(run.gap).into_iter();
                // What does not fit into one query comes with the next.
                let ends = ends.map(|(keychain, end)| {
                    let most = self.watched(keychain) + MAX_NEW_SCRIPTS;
                    (keychain, end.min(most))
                });
                *asked = ends.collect();
            }
            let scripts = self.scripts(|keychain| {
                let end = asked.get(&keychain).copied().unwrap_or(0);
                self.watched(keychain).min(end)..end
            });
            if !scripts.is_empty() {
                return Some(ScriptQuery {
                    scripts,
                    known_blocks: run.page.into_iter().collect(),
                    known_txids: Vec::new(),
                });
            }
            run.stage = Stage::Incremental;
            run.restart_queries();
        }
        if run.stage == Stage::Done {
            return None;
        }
        let scripts = self.scripts(|keychain| 0..self.watched(keychain));
        let scripts = scripts.into_iter().skip(run.start).take(MAX_SCRIPTS);
        let unconfirmed = self.view().unconfirmed();
        let known_txids = unconfirmed.iter().map(|known| known.txid).take(MAX_KNOWN);
        run.expected = self.expected_in_mempool();
        let height = self.position.height.or(run.base).unwrap_or(0);
        Some(ScriptQuery {
            scripts: scripts.collect(),
            known_blocks: run
                .page
                .map_or_else(|| self.locator(height), |page| vec![page]),
            known_txids: known_txids.collect(),
        })
    }

    /// Applies the response to the last query.
    ///
    /// # Errors
    /// [`WalletError::CannotConnect`] when the chain has none of the blocks of the wallet's payments; nothing
    /// is changed then.
    pub fn apply_script_update(
        &mut self,
        run: &mut SyncRun,
        news: ScriptUpdate,
        now_unix: u64,
    ) -> Result<(), WalletError> {
        if !run.continues_from(self.reached()) {
            return Ok(());
        }
        // Correctness: a wallet that was loaded again meanwhile has derived fewer scripts than were queried.
        self.derive_up_to(run.gap);
        run.starts_over = false;
        let position = &mut self.position;
        position.coinbase_maturity = news.coinbase_maturity.or(position.coinbase_maturity);
        let taken = self.accept_script_update(run, news, now_unix);
        run.reached = Some(self.reached());
        taken
    }

    fn accept_script_update(
        &mut self,
        run: &mut SyncRun,
        news: ScriptUpdate,
        now_unix: u64,
    ) -> Result<(), WalletError> {
        if self.position.height.is_none() && !run.has_checked_blocks {
            return self.check_blocks(run, news.common);
        }
        if run.page.is_some() && news.common != run.page {
            // The chain was reorganized between two responses.
            run.restart_queries();
            return Ok(());
        }
        if matches!(run.stage, Stage::NewScripts(_)) {
            self.accept_past(run, news);
            return Ok(());
        }
        let Some(newer) = self.payments_since_query(run, &news) else {
            return Ok(());
        };
        if run.page.is_none() {
            let common = news.common.ok_or(WalletError::CannotConnect)?.height;
            match run.common {
                None => self.follow_reorganization(run, common, news.tip.height)?,
                Some(first) if common < first => {
                    run.restart_queries();
                    return Ok(());
                }
                Some(_) => {}
            }
            run.common.get_or_insert(common);
        }
        let is_last = news.covered == news.tip;
        self.accept_confirmed(news.confirmed);
        self.blocks
            .insert(news.covered, &mut self.staged.local_chain);
        for (txid, transaction) in news.pending {
            if let Some(transaction) = transaction {
                self.insert_found(transaction);
            }
            run.pending.insert(txid);
        }
        if !is_last {
            run.page = Some(news.covered);
            return Ok(());
        }
        run.page = None;
        let covered = news.covered.height;
        run.synced = Some(run.synced.map_or(covered, |synced| synced.min(covered)));
        run.start += MAX_SCRIPTS;
        let watched = u64::from(self.position.external) + u64::from(self.position.internal);
        if u64::try_from(run.start).unwrap_or(u64::MAX) < watched {
            return Ok(());
        }
        self.finish(run, now_unix);
        self.missing.retain(|txid| !newer.contains(txid));
        Ok(())
    }

    /// Forgets the known blocks that are not on the explorer's chain, before a full scan adds blocks among them.
    ///
    /// Correctness: a later query finds the highest common block only, and takes all known blocks below it as valid.
    fn check_blocks(
        &mut self,
        run: &mut SyncRun,
        common: Option<BlockId>,
    ) -> Result<(), WalletError> {
        let common = common.ok_or(WalletError::CannotConnect)?.height;
        if self.blocks.truncate(common, &mut self.staged.local_chain) {
            self.view.clear();
            self.forget_position();
        }
        run.has_checked_blocks = true;
        Ok(())
    }

    fn expected_in_mempool(&self) -> BTreeSet<Txid> {
        let unconfirmed = self.view().unconfirmed().into_iter();
        unconfirmed
            .map(|known| known.txid)
            .filter(|txid| !self.is_undelivered(*txid))
            .collect()
    }

    /// Returns the payments that were delivered while a query was in flight, and that its response lacks. `None` if the
    /// query must be repeated, because the response would undo a replacement or a deposit that may be newer.
    fn payments_since_query(&self, run: &SyncRun, news: &ScriptUpdate) -> Option<BTreeSet<Txid>> {
        let mut newer = &self.expected_in_mempool() - &run.expected;
        for (txid, _) in &news.pending {
            newer.remove(txid);
        }
        let mut transactions = newer
            .iter()
            .filter_map(|txid| self.graph.graph().get_tx(*txid));
        let is_harmless = transactions.all(|transaction| {
            self.spends_own_coins(&transaction) && self.conflicts(&transaction).is_empty()
        });
        is_harmless.then_some(newer)
    }

    /// Makes the next sync look at every script again.
    pub(super) fn forget_position(&mut self) {
        self.position = SyncPosition {
            coinbase_maturity: self.position.coinbase_maturity,
            ..SyncPosition::default()
        };
    }

    fn reached(&self) -> (SyncPosition, BlockId) {
        (self.position, self.blocks.tip())
    }

    fn finish(&mut self, run: &mut SyncRun, now: u64) {
        // A transaction that returns stays unverified: the change feed may have removed it after this response.
        let pending = run.pending.iter().copied();
        self.in_mempool = pending
            .filter(|txid| !self.missing.contains(txid) && !self.is_evicted(*txid))
            .collect();
        self.reconcile_mempool(&run.pending, now);
        self.position.height = run.synced;
        self.thin_blocks();
        // Payments may have revealed further addresses, whose past is not known yet.
        let more = self.derive_up_to(run.gap);
        let is_done = more
            .iter()
            .all(|(keychain, end)| self.watched(*keychain) >= *end);
        run.stage = if is_done {
            Stage::Done
        } else {
            Stage::NewScripts(more)
        };
        run.restart_queries();
    }

    /// Applies the history of scripts that are queried for the first time.
    fn accept_past(&mut self, run: &mut SyncRun, news: ScriptUpdate) {
        if let Some(synced) = self.position.height {
            // What is later comes with the updates of all scripts.
            let mut heights = news.confirmed.iter().map(|(_, it)| it.block_id.height);
            if heights.any(|height| height <= synced) {
                // Another copy of this wallet has used addresses that this one had not given out: the past of all
                // scripts is looked at again, so that all of it is of one chain.
                self.forget_position();
                run.page = None;
                return;
            }
        } else {
            run.base.get_or_insert(news.tip.height);
            self.accept_confirmed(news.confirmed);
        }
        if news.covered != news.tip {
            run.page = Some(news.covered);
            return;
        }
        run.page = None;
        if let Stage::NewScripts(asked) = &run.stage {
            let end = |keychain| asked.get(&keychain).copied().unwrap_or(0);
            let position = &mut self.position;
            position.external = position.external.max(end(KeychainKind::External));
            position.internal = position.internal.max(end(KeychainKind::Internal));
        }
    }

    /// Applies confirmed transactions with their blocks.
    pub(super) fn accept_confirmed(
        &mut self,
        confirmed: Vec<(Transaction, ConfirmationBlockTime)>,
    ) {
        for (transaction, anchor) in confirmed {
            let (txid, block) = (transaction.compute_txid(), anchor.block_id);
            let is_reorganized = match self.blocks.at(block.height) {
                Some(hash) => hash != block.hash,
                None => self.anchor_heights.contains(&block.height),
            };
            if is_reorganized {
                self.view.clear();
            }
            self.view.mark_changed(txid);
            self.mark_confirmed(&transaction, anchor.confirmation_time);
            self.insert_found(transaction);
            let changes = self.graph.insert_anchor(txid, anchor);
            self.record(changes);
            self.blocks.insert(block, &mut self.staged.local_chain);
        }
    }

    /// Compares the unconfirmed transactions with the mempool, of which `pending` is all that touches the
    /// wallet. What others sent and is gone counts no more; own payments are to be sent again.
    pub(super) fn reconcile_mempool(&mut self, pending: &BTreeSet<Txid>, now: u64) {
        for txid in pending {
            if let Some(transaction) = self.graph.graph().get_tx(*txid) {
                self.mark_sent(*txid);
                self.mark_seen(*txid, now);
                self.evict_conflicts_of(&transaction, now);
            }
        }
        let unconfirmed = self.view().unconfirmed();
        let absent = unconfirmed
            .into_iter()
            .filter(|known| !known.is_unsent && !pending.contains(&known.txid));
        let (own, foreign): (Vec<_>, Vec<_>) = absent
            .map(|known| (known.txid, self.spends_own_coins(&known.transaction)))
            .partition(|(_, is_own)| *is_own);
        self.missing = own.into_iter().map(|(txid, _)| txid).collect();
        for (txid, _) in foreign {
            self.evict(txid, now);
        }
    }

    /// Derives the scripts past the last used one that a sync looks at; returns where they end.
    fn derive_up_to(&mut self, gap: u32) -> BTreeMap<KeychainKind, u32> {
        let mut ends = BTreeMap::new();
        for keychain in KEYCHAINS {
            let end = self.scripts_end(keychain, gap);
            // Correctness: a scan with a larger gap has marked more scripts as synced. Only derived ones are queried.
            self.derive(keychain, end.max(self.watched(keychain)) - 1);
            ends.insert(keychain, end);
        }
        ends
    }

    /// Derives the scripts of a keychain up to an index, so that outputs to them are recognized.
    pub(super) fn derive(&mut self, keychain: KeychainKind, last: u32) {
        // Speed: BDK creates a secp256k1 context even if it has nothing to derive.
        if self.graph.index.spk_at_index(keychain, last).is_none() {
            let changes = self.graph.index.lookahead_to_target(keychain, last);
            self.record(changes);
        }
    }

    fn scripts_end(&self, keychain: KeychainKind, gap: u32) -> u32 {
        let revealed = match keychain {
            KeychainKind::External => self.revealed().external,
            KeychainKind::Internal => self.revealed().internal.next_multiple_of(CHANGE_STEP),
        };
        revealed + gap.max(LOOKAHEAD)
    }

    fn scripts(&self, wanted: impl Fn(KeychainKind) -> Range<u32>) -> Vec<ScriptBuf> {
        let scripts = self.graph.index.inner().all_spks();
        KEYCHAINS
            .into_iter()
            .flat_map(|keychain| {
                let Range { start, end } = wanted(keychain);
                scripts.range((keychain, start)..(keychain, end))
            })
            .map(|(_, script)| script.clone())
            .collect()
    }

    fn watched(&self, keychain: KeychainKind) -> u32 {
        match keychain {
            KeychainKind::External => self.position.external,
            KeychainKind::Internal => self.position.internal,
        }
    }
}
