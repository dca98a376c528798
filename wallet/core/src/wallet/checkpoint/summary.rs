//! What is stored about a settled transaction, so that lists and events need not load it.

use std::collections::BTreeSet;

use bdk_wallet::bitcoin::{Amount, Txid};

use super::CheckpointStep;
use crate::wallet::{HistoryEntry, Location, Observed, TransactionState, Wallet};

/// The summary of a settled transaction.
#[derive(Debug, Clone, Copy)]
pub struct TransactionSummary {
    /// Its id.
    pub txid: Txid,
    /// `None` unless it pays or spends from the wallet's addresses.
    pub location: Option<Location>,
    /// The height of its block; `None` if the chain excludes it.
    pub height: Option<u32>,
    /// The time of that block (Unix seconds).
    pub time: Option<u64>,
    /// What it pays to the wallet.
    pub received_sat: u64,
    /// What it spends of the wallet.
    pub sent_sat: u64,
    /// The fee, if the wallet knew all inputs.
    pub fee_sat: Option<u64>,
    /// See [`Wallet::involvement`].
    pub involvement: usize,
}

impl TransactionSummary {
    /// Returns its entry in the history of a wallet that is synced to the height `tip`.
    pub fn history_entry(&self, tip: u32) -> Option<HistoryEntry> {
        Some(HistoryEntry {
            txid: self.txid,
            net_sat: self.received_sat.cast_signed() - self.sent_sat.cast_signed(),
            received_sat: self.received_sat,
            sent_sat: self.sent_sat,
            fee_sat: self.fee_sat,
            confirmations: (tip + 1).saturating_sub(self.height?),
            height: self.height,
            time: self.time,
            state: TransactionState::Confirmed,
        })
    }

    /// Returns it as [`Wallet::observe`] would.
    pub fn observed(&self) -> Option<Observed> {
        Some(Observed {
            txid: self.txid,
            location: self.location?,
            is_counted: self.height.is_some(),
            received_sat: self.received_sat,
            sent_sat: self.sent_sat,
        })
    }
}

impl Wallet {
    /// Adds the summaries and the inputs of the transactions that a step settles.
    pub(super) fn summarize(&self, step: &mut CheckpointStep, unsettled: &BTreeSet<Txid>) {
        let graph = self.graph.graph();
        for &txid in step.settled.intersection(unsettled) {
            let Some(transaction) = graph.get_tx(txid) else {
                continue;
            };
            let (sent, received) = self.graph.index.sent_and_received(&transaction, ..);
            let known = self.view().get(txid);
            step.summaries.push(TransactionSummary {
                txid,
                location: self.location(txid),
                height: known.and_then(|it| it.height),
                time: known.and_then(|it| it.time),
                received_sat: received.to_sat(),
                sent_sat: sent.to_sat(),
                fee_sat: graph.calculate_fee(&transaction).ok().map(Amount::to_sat),
                involvement: self.involvement_in(txid, &transaction),
            });
            if !transaction.is_coinbase() {
                step.inputs.extend(
                    transaction
                        .input
                        .iter()
                        .map(|input| (input.previous_output, txid)),
                );
            }
        }
        // Speed: SQLite inserts fastest in the order of the key.
        step.inputs.sort_unstable();
    }
}
