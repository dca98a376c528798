//! Finds the transactions of an address whose state is not what its webhook was last sent.

mod replay;

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;

use synod_explorer_index::explore::{ExploreError, TxStatus, TxView};
use synod_explorer_index::feed::FeedEntry;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{PaymentState, TrackedPayment, TxNumber, Webhook};
use synod_primitives::{BlockHash, Script, TxOut, Txid};

use self::replay::Replay;
use super::scan::Fork;

/// The depth in blocks down to which a payment is tracked.
pub(super) const TRACKED_BLOCKS: u32 = 1_000;
/// New transactions of the mempool in one scan; the others follow with the next.
const MAX_NEW: usize = 5_000;
/// The seconds that a replacement or a block has to show up in the index after a transaction left the mempool.
const DROP_DELAY_S: i64 = 3;

type Tracked = BTreeMap<Txid, TrackedPayment>;

/// A payment whose state changed.
pub(super) struct Change {
    /// The state before; `None` for a new payment.
    pub(super) old: Option<PaymentState>,
    pub(super) payment: TrackedPayment,
}

impl Change {
    /// Compares two states, and carries the last removal over to the new one.
    ///
    /// Correctness: removals from the mempool do not count, since a scan after a failover would not find them again.
    fn new(old: Option<&TrackedPayment>, payment: TrackedPayment) -> Self {
        let mut change = Self {
            old: old.map(|it| it.state),
            payment,
        };
        let is_removal = change.has_left_block()
            || change.old.map_or(0, confirmations) > confirmations(change.payment.state);
        change.payment.last_removal = match is_removal {
            // Correctness: a failover can repeat `payment.unconfirmed` under a new id. A counter would repeat too, and a
            // receiver would then discard the confirmation that follows.
            true => RandomState::new().hash_one(0),
            false => old.map_or(0, |it| it.last_removal),
        };
        change
    }

    /// Returns whether the payment is no longer in the block that it was reported in.
    pub(super) fn has_left_block(&self) -> bool {
        match (self.old, self.payment.state) {
            (
                Some(PaymentState::Confirmed { block: old, .. }),
                PaymentState::Confirmed { block, .. },
            ) => old != block,
            (old, _) => matches!(old, Some(PaymentState::Confirmed { .. })),
        }
    }
}

fn confirmations(state: PaymentState) -> u32 {
    match state {
        PaymentState::Confirmed { confirmations, .. } => confirmations,
        _ => 0,
    }
}

/// What a transaction pays to a script and spends from it, in satoshis.
pub(super) fn received_and_sent(view: &TxView, script: &[u8; 32]) -> (i64, i64) {
    let sat = |output: &TxOut| match script_key(&output.script_pubkey) == *script {
        true => output.value.sat(),
        false => 0,
    };
    let received = view.transaction.outputs().iter().map(sat).sum();
    (received, view.prevouts.iter().flatten().map(sat).sum())
}

fn is_changed(old: &TrackedPayment, new: &TrackedPayment) -> bool {
    let settled_at = |payment: &TrackedPayment| payment.is_settled.then_some(payment.height);
    new.state != old.state || settled_at(new) != settled_at(old)
}

fn unconfirmed(view: TxView, tip: u32) -> TrackedPayment {
    TrackedPayment {
        view,
        state: PaymentState::Mempool,
        height: tip + 1,
        is_settled: false,
        last_removal: 0,
    }
}

/// One scan for the address of a webhook.
pub(super) struct PaymentScan<'a> {
    pub(super) webhook: &'a Webhook,
    pub(super) script_pubkey: &'a Script,
    /// The hash of that script.
    pub(super) script: [u8; 32],
    pub(super) fork: &'a Fork,
    /// The height of the last final block; `None` if finality is not reported.
    pub(super) final_height: Option<u32>,
    /// The machine's time, since [`DROP_DELAY_S`] must also pass while the network's clock is frozen.
    pub(super) now: i64,
    /// Whether payments that have left the mempool are known to have no replacement.
    pub(super) has_evicted: bool,
}

impl PaymentScan<'_> {
    /// Replays the feed's entries since the last scan, and compares the result with the snapshot. Returns the height that was
    /// scanned up to, and the changes of each step.
    pub(super) async fn run(
        &self,
        snapshot: &mut Snapshot,
        entries: &[Arc<FeedEntry>],
    ) -> Result<(u32, Vec<Vec<Change>>), ExploreError> {
        let fork_height = if self.fork.is_exact {
            self.fork.height
        } else {
            0
        };
        let unchanged = entries
            .iter()
            .filter_map(|entry| entry.delta.fork_height)
            .fold(fork_height, u32::min);
        // A reorganization to a shorter chain takes confirmations from blocks below the fork too.
        let lowest_tip = entries
            .iter()
            .map(|entry| entry.tip.height)
            .fold(snapshot.tip.height, u32::min);
        let deep = lowest_tip.saturating_sub(self.webhook.subscription.confirmations);
        let stored = snapshot
            .reader
            .tracked_payments(self.webhook.id, unchanged.min(deep))
            .await?;
        let mut tracked: Tracked = stored
            .into_iter()
            .map(|payment| (payment.view.transaction.txid(), payment))
            .collect();
        let mut steps = Vec::new();
        for entry in entries {
            let final_height = self
                .final_height
                .map(|height| height.min(entry.final_height.unwrap_or(0)));
            let replay = Replay {
                scan: PaymentScan {
                    final_height,
                    ..*self
                },
                entry,
                snapshot: &mut *snapshot,
                tracked: &mut tracked,
            };
            steps.extend(replay.run().await?);
        }
        let (scanned, changes) = self.compare(snapshot, tracked, unchanged).await?;
        steps.push(changes);
        Ok((scanned, steps))
    }

    /// Returns the height that was scanned up to, and the differences to the snapshot by height. No block up to the height
    /// `unchanged` was disconnected.
    async fn compare(
        &self,
        snapshot: &mut Snapshot,
        tracked: Tracked,
        unchanged: u32,
    ) -> Result<(u32, Vec<Change>), ExploreError> {
        let known = tracked.keys().copied().collect();
        let mut changes = Vec::new();
        for old in tracked.into_values() {
            let mut view = old.view.clone();
            let payment = match old.state {
                PaymentState::Confirmed { block, .. } if old.height <= unchanged => {
                    self.confirmed(view, Some(&old), (old.height, block), snapshot.tip.height)
                }
                _ => {
                    let status = snapshot.tx_status(view.transaction.txid()).await?;
                    view.status = status.unwrap_or(TxStatus::Stale);
                    self.observe(snapshot, view, Some(&old)).await?
                }
            };
            if is_changed(&old, &payment) {
                changes.push(Change::new(Some(&old), payment));
            }
        }
        let (scanned, new) = self.find_new(snapshot, &known).await?;
        for view in new {
            let payment = self.observe(snapshot, view, None).await?;
            changes.push(Change::new(None, payment));
        }
        changes.sort_by_key(|it| it.payment.height);
        Ok((scanned, changes))
    }

    /// Lists untracked transactions above the fork and in the mempool; also returns the height that was scanned up to.
    async fn find_new(
        &self,
        snapshot: &mut Snapshot,
        known: &HashSet<Txid>,
    ) -> Result<(u32, Vec<TxView>), ExploreError> {
        let (mut scanned, mut views) = (snapshot.tip.height, Vec::new());
        if self.fork.height < scanned {
            let scripts = [self.script];
            let found = snapshot
                .confirmed_since(&scripts, self.fork.height + 1)
                .await?;
            let numbers: Vec<_> = found
                .transactions
                .iter()
                .map(|(number, _)| *number)
                .collect();
            (scanned, views) = (found.covered, snapshot.txs_at(&numbers).await?);
            views.retain(|it| !known.contains(&it.transaction.txid()));
        }
        let pending = snapshot.pending(&[self.script]).into_iter();
        let pending = pending.filter(|it| !known.contains(&it.transaction.txid()));
        views.extend(pending.take(MAX_NEW).map(Snapshot::pool_view));
        Ok((scanned, views))
    }

    /// Derives a payment's state from its status.
    async fn observe(
        &self,
        snapshot: &mut Snapshot,
        view: TxView,
        old: Option<&TrackedPayment>,
    ) -> Result<TrackedPayment, ExploreError> {
        let tip = snapshot.tip.height;
        Ok(match view.status {
            TxStatus::Confirmed { number, block, .. } => {
                self.confirmed(view, old, (number.height(), block), tip)
            }
            TxStatus::Mempool { .. } => unconfirmed(view, tip),
            TxStatus::Stale | TxStatus::Left { .. } => {
                let conflict = snapshot.conflict(&view.transaction).await?;
                self.gone(view, old, conflict.as_ref(), tip)
            }
        })
    }

    fn confirmed(
        &self,
        view: TxView,
        old: Option<&TrackedPayment>,
        (height, block): (u32, BlockHash),
        tip: u32,
    ) -> TrackedPayment {
        let wanted = self.webhook.subscription.confirmations;
        let confirmations = (tip + 1 - height).min(wanted);
        let was_final = matches!(
            old.map(|it| it.state),
            Some(PaymentState::Confirmed { block: before, is_final: true, .. }) if before == block
        );
        let is_final = was_final || self.final_height.is_some_and(|it| height <= it);
        TrackedPayment {
            view,
            state: PaymentState::Confirmed {
                block,
                confirmations,
                is_final,
            },
            height,
            is_settled: confirmations == wanted && (is_final || self.final_height.is_none()),
            last_removal: 0,
        }
    }

    fn gone(
        &self,
        view: TxView,
        old: Option<&TrackedPayment>,
        conflict: Option<&TxView>,
        tip: u32,
    ) -> TrackedPayment {
        let conflict_height = conflict.and_then(TxView::number).map(TxNumber::height);
        let net = |view: &TxView| {
            let (received, sent) = received_and_sent(view, &self.script);
            received - sent
        };
        let state = match (conflict, old.map(|it| it.state)) {
            (Some(conflict), _) => {
                let by = conflict.transaction.txid();
                let is_loss = net(&view) > net(conflict).max(0);
                match is_loss && conflict_height.is_some() {
                    true => PaymentState::DoubleSpent { by },
                    false => PaymentState::Replaced { by },
                }
            }
            (None, Some(state)) if self.has_evicted && !state.is_gone() => PaymentState::Dropped,
            (None, Some(PaymentState::Mempool)) => PaymentState::Missing { since: self.now },
            (None, Some(PaymentState::Missing { since }))
                if (0..DROP_DELAY_S).contains(&(self.now - since)) =>
            {
                PaymentState::Missing { since }
            }
            (None, Some(state)) if state.is_gone() => state,
            (None, _) => PaymentState::Dropped,
        };
        let left_at = old
            .filter(|it| it.state.is_gone())
            .map_or(tip, |it| it.height);
        TrackedPayment {
            view,
            state,
            height: conflict_height.unwrap_or(left_at),
            is_settled: conflict_height.is_some() || tip >= left_at + TRACKED_BLOCKS,
            last_removal: 0,
        }
    }
}
