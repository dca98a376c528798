//! The current state of the transactions that may have changed, from which a service derives events.

use std::collections::BTreeSet;

use bdk_wallet::bitcoin::Txid;

use super::{Balance, Wallet};

/// Where a transaction is. Events are reported in this order, so that a removal precedes its replacement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Location {
    /// It never reached the network, and will not be sent.
    Discarded,
    /// The network had it, and no longer has it.
    Gone,
    /// In the block at this height.
    Block(u32),
    /// In the mempool, or being broadcast again.
    Mempool,
    /// It waits to be sent.
    Unsent,
}

/// A transaction that pays or spends from the wallet's addresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Observed {
    /// Its id.
    pub txid: Txid,
    /// Where it is.
    pub location: Location,
    /// Whether the balance includes it.
    pub is_counted: bool,
    /// What it pays to the wallet.
    pub received_sat: u64,
    /// What it spends of the wallet.
    pub sent_sat: u64,
}

impl Observed {
    /// Returns the height of its block.
    pub fn height(&self) -> Option<u32> {
        match self.location {
            Location::Block(height) => Some(height),
            _ => None,
        }
    }
}

/// One state of a wallet.
#[derive(Debug, Clone)]
pub struct Observation {
    /// The height of the chain.
    pub height: u32,
    /// The balance.
    pub balance: Balance,
    /// Some or all transactions, by location.
    pub transactions: Vec<Observed>,
}

impl Wallet {
    /// Returns the transactions that are unconfirmed, may have changed since the last call, or are `watched`; with `None`, all.
    /// A wallet can have only one observer, which must watch those that it last saw unconfirmed.
    pub fn observe(&mut self, watched: Option<BTreeSet<Txid>>) -> Observation {
        let txids = match self.view.take_unobserved().zip(watched) {
            Some((mut txids, watched)) => {
                txids.extend(watched);
                txids.extend(self.view().unconfirmed().iter().map(|known| known.txid));
                txids
            }
            None => self
                .graph
                .graph()
                .full_txs()
                .map(|node| node.txid)
                .collect(),
        };
        let mut transactions: Vec<Observed> = txids
            .into_iter()
            .filter_map(|txid| self.observed(txid))
            .collect();
        transactions.sort_by_key(|observed| {
            (
                observed.location,
                self.view().get(observed.txid).map(|known| known.time),
            )
        });
        Observation {
            height: self.height(),
            balance: self.balance(),
            transactions,
        }
    }

    /// Returns where a transaction is; `None` unless it pays or spends from the wallet's addresses.
    pub fn location(&self, txid: Txid) -> Option<Location> {
        let transaction = self
            .graph
            .graph()
            .get_tx(txid)
            .filter(|_| self.is_followed(txid))?;
        let counted = self.view().get(txid);
        let awaits_replacement = || {
            !self.is_evicted(txid)
                && self
                    .conflicts(&transaction)
                    .iter()
                    .any(|other| self.is_unsent(*other))
        };
        Some(match counted.and_then(|known| known.height) {
            Some(height) => Location::Block(height),
            None if self.is_unsent(txid) => Location::Unsent,
            None if counted.is_some() => Location::Mempool,
            None if !self.was_accepted(txid) => Location::Discarded,
            None if awaits_replacement() => Location::Mempool,
            None => Location::Gone,
        })
    }

    fn observed(&self, txid: Txid) -> Option<Observed> {
        let (location, transaction) = (self.location(txid)?, self.graph.graph().get_tx(txid)?);
        let (sent, received) = self.graph.index.sent_and_received(&transaction, ..);
        Some(Observed {
            txid,
            location,
            is_counted: self.is_canonical(txid),
            received_sat: received.to_sat(),
            sent_sat: sent.to_sat(),
        })
    }
}
