//! Limits the payments in a block, or fills one.

use synod_mempool::Options;
use synod_node_core::SubmittedTransaction;
use synod_primitives::PeerId;

use super::Network;
use crate::full_block;

impl Network {
    /// Gives all running nodes the transactions of a full block at once, so that they share one block.
    pub(super) fn fill_block(&mut self) {
        let Some(coins) = self.base.coins() else {
            return;
        };
        let unused = (0..self.base.payments())
            .rev()
            .skip(self.filler_coins as usize);
        let offers: Vec<_> = unused
            .take(full_block::COINS as usize)
            .flat_map(|coin| full_block::transactions(coins.outpoint(coin)))
            .map(|transaction| SubmittedTransaction {
                transaction,
                options: Options::default(),
                from: PeerId::LOCAL,
            })
            .collect();
        self.filler_coins += full_block::COINS;
        for at in 0..self.count() {
            let now = self.clock(at).seconds();
            if let Some(node) = self.machines[at as usize].writable_node() {
                node.submit_transactions(&offers, now)
                    .expect("admission writes nothing");
                self.settle(at, None);
            }
        }
    }

    /// Keeps all but the oldest payments out of the next block of a node, as `prioritisetransaction` does in
    /// Bitcoin Core: the others count as paying no fee.
    pub(super) fn limit_block(&self, at: u32) {
        let (Some(limit), Some(node)) = (self.setup.block_payments, self.node(at)) else {
            return;
        };
        let mempool = node.mempool();
        let Ok(mut mempool) = mempool.write() else {
            return;
        };
        let entries = mempool.entries(None);
        let fees: Vec<_> = entries.map(|it| (it.txid(), it.cost().fee.sat())).collect();
        for (place, (txid, fee)) in (0..).zip(fees) {
            let wanted = if place < limit { 0 } else { -fee };
            let delta = mempool.fee_deltas().get(&txid).copied().unwrap_or(0);
            if delta != wanted {
                let changed = mempool.prioritise(txid, wanted - delta);
                changed.expect("a run has fewer payments than a mempool has fee deltas");
            }
        }
    }
}
