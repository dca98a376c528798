//! Block templates for miners, built on the tip.

use std::sync::{Arc, PoisonError};

use synod_ledger::{MAX_TIMEWARP_S, Rules};
use synod_mempool::TemplateLimits;
use synod_primitives::{Height, Script, Transaction};

use crate::chain::ChainView;
use crate::node::{Node, read, write};
use crate::template::{
    BlockTemplate, ChosenTransactions, TemplateEntry, TemplateParts, TransactionTrees,
};

/// The transactions of the last template, and what they were chosen from.
#[derive(Default)]
pub(crate) struct LastTemplate {
    trees: TransactionTrees,
    /// The cached selection, with the mempool generation and limits for which it is valid.
    chosen: Option<(u64, TemplateLimits, Arc<ChosenTransactions>)>,
}

const OP_RETURN: u8 = 0x6a;

impl Node {
    /// Builds a template on the tip that pays to `payout`.
    #[must_use]
    pub fn template(&self, payout: Script, now: u64) -> BlockTemplate {
        let view = self.view();
        let height = view.height.next();
        let chosen = if self.has_segwit(height) {
            let limits = read(&self.mempool).template_limits(height, view.median_time);
            self.choose_transactions(limits)
        } else {
            // Before segwit activates, a block cannot commit to witnesses (BIP141), so the template stays empty.
            Arc::default()
        };
        self.build_template(payout, chosen, now)
    }

    /// Builds a template on the tip with exactly these transactions, which are not validated. The coinbase pays
    /// only the subsidy.
    #[must_use]
    pub fn template_with(
        &self,
        payout: Script,
        transactions: Vec<Transaction>,
        now: u64,
    ) -> BlockTemplate {
        let chosen = Arc::new(ChosenTransactions::given(transactions));
        self.build_template(payout, chosen, now)
    }

    /// Sets the header version of templates, to test forks.
    pub fn set_block_version(&mut self, version: i32) {
        self.block_version = version;
    }

    fn build_template(
        &self,
        payout: Script,
        chosen: Arc<ChosenTransactions>,
        now: u64,
    ) -> BlockTemplate {
        let clock = u32::try_from(now).unwrap_or(u32::MAX);
        let mut template = BlockTemplate::new(self.template_parts(payout, clock, chosen));
        template.version = self.block_version;
        template
    }

    fn has_segwit(&self, height: Height) -> bool {
        height >= self.chain.rules().activations.segwit
    }

    /// Collects the parts of a block on the tip. `clock` is its timestamp, unless the rules require another.
    pub(crate) fn template_parts(
        &self,
        payout: Script,
        clock: u32,
        chosen: Arc<ChosenTransactions>,
    ) -> TemplateParts {
        let (tree, rules, engine) = (self.chain.tree(), self.chain.rules(), self.chain.engine());
        let tip = tree.tip();
        let view = self.view();
        let height = view.height.next();
        let fixed_time = engine.required_time(height);
        let min_time = min_time(&view, rules);
        let reward = rules.subsidy(height).checked_add(chosen.fees);
        let fixed_outputs = match (engine.reward_turn(clock), engine.stake_table(), reward) {
            (Some(turn), Some(table), Some(reward)) => turn.outputs(table, reward, &payout),
            _ => rules
                .stake
                .as_ref()
                .map_or_else(Vec::new, |stake| stake.bootstrap_outputs(height)),
        };
        let fixed_outputs = [&fixed_outputs[..], rules.balances_at(height)].concat();
        // Without emission, every idle block would add a worthless coin. Without fees, so would every block once it has ended.
        let is_spent = reward == fixed_outputs.iter().map(|it| it.value).sum();
        let has_no_fees = read(&self.mempool).policy().has_no_fees();
        let payout = if is_spent && (rules.subsidy_initial.sat() == 0 || has_no_fees) {
            Script::new(vec![OP_RETURN])
        } else {
            payout
        };
        TemplateParts {
            height,
            previous_block_hash: view.hash,
            bits: engine.required_bits(height, &tree.ancestry(tip)),
            time: fixed_time.unwrap_or(clock.max(min_time)),
            min_time: fixed_time.unwrap_or(min_time),
            fixed_time,
            subsidy: rules.subsidy(height),
            payout,
            fixed_outputs,
            chain_id: rules.chain_id_output.filter(|_| height.0 == 1),
            has_witness_commitment: self.has_segwit(height),
            chosen,
        }
    }

    /// Selects a block's transactions, reusing the last selection if the mempool and limits are unchanged.
    pub(crate) fn choose_transactions(&self, limits: TemplateLimits) -> Arc<ChosenTransactions> {
        let mut kept = self
            .last_template
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let generation = read(&self.mempool).generation();
        if let Some((chosen_in, chosen_under, chosen)) = &kept.chosen
            && (*chosen_in, *chosen_under) == (generation, limits)
        {
            return Arc::clone(chosen);
        }
        let template = write(&self.mempool).next_block(&limits);
        let entries = template.transactions.into_iter().map(|it| TemplateEntry {
            transaction: it.transaction,
            fee: it.fee,
        });
        let sums = (template.fees, template.weight);
        let chosen = Arc::new(kept.trees.arrange(entries.collect(), sums));
        kept.chosen = Some((generation, limits, Arc::clone(&chosen)));
        chosen
    }
}

/// Returns the earliest timestamp for the next block: after the median time past, and within the limit of the terms or BIP94.
fn min_time(view: &ChainView, rules: &Rules) -> u32 {
    let height = view.height.next();
    let after_median = view.median_time.saturating_add(1);
    let opens_period = rules
        .bip94_interval
        .is_some_and(|it| height.0.is_multiple_of(it));
    if rules.terms.at(height).is_anchored_at_parent {
        after_median.max(view.header.time)
    } else if opens_period {
        after_median.max(view.header.time.saturating_sub(MAX_TIMEWARP_S))
    } else {
        after_median
    }
}
