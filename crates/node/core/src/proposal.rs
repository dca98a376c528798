//! Builds the unsealed blocks that a consensus engine requests.

use std::collections::BTreeSet;
use std::sync::Arc;

use synod_engine::{Input, Millis, Proposal};
use synod_primitives::{Amount, Block, Height, OutPoint, Script, Transaction, Txid};
use synod_seal::{MAX_POOL_RECORD_SIZE, MAX_REWARD_OUTPUTS, MAX_SEAL_SIZE};
use synod_storage::StorageError;

use crate::node::{Node, read};
use crate::template::{
    BlockTemplate, ChosenTransactions, EXTRA_NONCE_BYTES, FoundWork, TemplateEntry,
    TransactionTrees,
};
use crate::verdict::Refusal;

/// The weight reserved for the seal and its push. Using the maximum size lets proposals share a cached selection.
const SEAL_WEIGHT: u64 = 4 * (MAX_SEAL_SIZE as u64 + 16);
/// Weight units that are kept free for the delegators' rewards, at 51 bytes an output.
const REWARDS_WEIGHT: u64 = 4 * (51 * MAX_REWARD_OUTPUTS + MAX_POOL_RECORD_SIZE) as u64;
/// Signature operations that one input with evidence costs.
const SLASHING_SIGOP_COST: u64 = 2;

/// A block that waits for its seal.
#[derive(Clone, Debug)]
pub struct UnsealedBlock {
    /// Its height.
    pub height: Height,
    /// The block, with a placeholder for the seal.
    pub block: Block,
}

impl Node {
    /// Gives the engine an input from outside, as [`Node::handle`] does; its outputs are queued for
    /// [`crate::Chain::take_outputs`].
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn notify_engine(&mut self, now: Millis, input: Input) -> Result<(), StorageError> {
        let cache = self.mempool();
        let change = {
            let mempool = crate::node::read(&cache);
            self.chain.handle(now, input, &*mempool)?
        };
        self.follow_chain(&change, now.seconds())
    }

    /// Returns whether a block could be connected to the tip; nothing is stored.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn test_block(
        &mut self,
        block: &Block,
        now: u64,
    ) -> Result<Result<(), Refusal>, StorageError> {
        let cache = self.mempool();
        let block = Arc::new(block.clone());
        self.chain.limit_coins()?;
        self.chain
            .test_block(block, now, &*crate::node::read(&cache))
    }

    /// Builds the block that an engine requests, with `slashings` before all mempool transactions;
    /// `None` when the tip has moved.
    ///
    /// Security: a transaction of the mempool that spends what a slashing takes gives way, with
    /// what builds on it, whatever it pays.
    #[must_use]
    pub fn proposal(
        &self,
        proposal: &Proposal,
        payout: Script,
        slashings: Vec<Transaction>,
    ) -> Option<UnsealedBlock> {
        let view = self.view();
        if proposal.parent != view.hash {
            return None;
        }
        let mut limits = read(&self.mempool).template_limits(view.height.next(), view.median_time);
        limits.reserved_weight += SEAL_WEIGHT + REWARDS_WEIGHT;
        for slashing in &slashings {
            let inputs = u64::try_from(slashing.inputs().len()).ok()?;
            limits.reserved_weight += slashing.weight().0;
            limits.reserved_sigop_cost += inputs.saturating_mul(SLASHING_SIGOP_COST);
        }
        let chosen = self.choose_transactions(limits);
        let chosen = put_first(slashings, chosen);
        let template = BlockTemplate::new(self.template_parts(payout, proposal.time, chosen));
        let block = template.assemble(&FoundWork {
            extra_nonce: [0; EXTRA_NONCE_BYTES],
            time: proposal.time,
            nonce: 0,
            version: None,
        });
        let height = template.height;
        Some(UnsealedBlock { height, block })
    }
}

/// Puts slashings before the other transactions and takes out what is in their way.
fn put_first(
    slashings: Vec<Transaction>,
    chosen: Arc<ChosenTransactions>,
) -> Arc<ChosenTransactions> {
    if slashings.is_empty() {
        return chosen;
    }
    let inputs = slashings.iter().flat_map(Transaction::inputs);
    let taken: BTreeSet<OutPoint> = inputs.map(|it| it.prevout).collect();
    let mut gone: BTreeSet<Txid> = BTreeSet::new();
    let mut fees = Amount::ZERO;
    let mut entries: Vec<TemplateEntry> = slashings
        .into_iter()
        .map(|it| TemplateEntry {
            transaction: Arc::new(it),
            fee: Amount::ZERO,
        })
        .collect();
    for entry in &chosen.transactions {
        let prevouts = || entry.transaction.inputs().iter().map(|it| it.prevout);
        let is_in_the_way = prevouts().any(|it| taken.contains(&it) || gone.contains(&it.txid));
        match fees.checked_add(entry.fee) {
            Some(sum) if !is_in_the_way => {
                fees = sum;
                entries.push(entry.clone());
            }
            _ => {
                gone.insert(entry.transaction.txid());
            }
        }
    }
    let weight = entries.iter().map(|it| it.transaction.weight().0).sum();
    Arc::new(TransactionTrees::default().arrange(entries, (fees, weight)))
}
