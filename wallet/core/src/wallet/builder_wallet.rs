//! A BDK wallet, whose transactions the tests compare with ours. It contains only the transactions of some coins, marked as
//! confirmed.

use std::{collections::BTreeSet, sync::Arc};

use bdk_wallet::{
    ChangeSet, KeychainKind, LoadParams,
    chain::{ConfirmationBlockTime, DescriptorExt as _, Indexer as _, local_chain, tx_graph},
};

use super::{BuildError, Wallet, view::Coin};
use crate::USUAL_COINBASE_MATURITY;

impl Wallet {
    /// Makes a builder's wallet of some coins.
    pub(super) fn builder_wallet(&self, coins: &[&Coin]) -> Result<bdk_wallet::Wallet, BuildError> {
        let broken = |reason: &str| BuildError::Other(reason.to_owned());
        let parents: BTreeSet<_> = coins.iter().map(|coin| coin.outpoint.txid).collect();
        let mut transactions = tx_graph::ChangeSet::default();
        let first = self.blocks.down_from(0).next();
        let anchor = ConfirmationBlockTime {
            block_id: first.ok_or_else(|| broken("the first block is not known"))?,
            confirmation_time: 0,
        };
        for txid in parents {
            let Some(known) = self.view().get(txid) else {
                continue;
            };
            let transaction = Arc::clone(&known.transaction);
            transactions.anchors.insert((anchor, txid));
            transactions.txs.insert(transaction);
        }

        let (change_index, _) = self.change_address()?;
        let mut indexer = self.graph.index.initial_changeset();
        let internal = self.graph.index.get_descriptor(KeychainKind::Internal);
        let internal = internal.ok_or_else(|| broken("no change descriptor"))?;
        let last = indexer
            .last_revealed
            .entry(internal.descriptor_id())
            .or_default();
        *last = change_index.max(*last);

        let mut tip = self.blocks.tip();
        // BDK knows one maturity of coinbase outputs only. The given coins are mature, so they must be old enough for it;
        // builders therefore set the lock time, which BDK would take from here.
        tip.height = tip.height.max(USUAL_COINBASE_MATURITY);
        let stored = ChangeSet {
            descriptor: super::parse(&self.descriptors.external())
                .map_err(|error| BuildError::Other(error.to_string()))?,
            change_descriptor: super::parse(&self.descriptors.internal())
                .map_err(|error| BuildError::Other(error.to_string()))?,
            network: Some(crate::NETWORK),
            local_chain: local_chain::ChangeSet {
                blocks: [anchor.block_id, tip]
                    .map(|block| (block.height, Some(block.hash)))
                    .into(),
            },
            tx_graph: transactions,
            indexer,
            ..ChangeSet::default()
        };
        let params = LoadParams::new().lookahead(0).use_spk_cache(true);
        let wallet = params
            .load_wallet_no_persist(stored)
            .map_err(|error| BuildError::Other(error.to_string()))?;
        wallet.ok_or_else(|| broken("the wallet is empty"))
    }
}
