//! Which outputs are deposits, and which transactions are withdrawals; cancelling an abandoned one.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Amount, FeeRate, OutPoint, Psbt, Transaction, TxOut, Txid},
};

use super::{
    BuildError, Funding, Location, Obstacle, Origin, Progress, Wallet,
    assemble::{Fee, Parts},
    is_stake_transaction,
    records::is_record,
};

impl Wallet {
    /// Returns each known transaction with the number of its inputs and outputs that are the wallet's. A scan can raise it.
    /// Discarded transactions are left out, and so are those confirmed at or below `settled_height`.
    pub fn involvement(&self, settled_height: Option<u32>) -> impl Iterator<Item = (Txid, usize)> {
        let view = self.view();
        self.graph
            .graph()
            .full_txs()
            .filter(move |node| match view.get(node.txid) {
                Some(known) => known.height.is_none() || known.height > settled_height,
                None => !self.is_discarded(node.txid),
            })
            .map(|node| (node.txid, self.involvement_in(node.txid, &node.tx)))
    }

    pub(super) fn involvement_in(&self, txid: Txid, transaction: &Transaction) -> usize {
        let (index, inputs) = (&self.graph.index, transaction.input.iter());
        let spent = inputs.filter_map(|input| index.txout(input.previous_output));
        spent.count() + index.txouts_in_tx(txid).count()
    }

    /// As [`Self::location`], as others see it: a transaction that waits to be sent again is gone.
    pub fn network_location(&self, txid: Txid) -> Option<Location> {
        Some(match self.location(txid)? {
            Location::Unsent if self.was_accepted(txid) => Location::Gone,
            location => location,
        })
    }

    /// Returns the outputs of a transaction that are deposits.
    pub fn deposits(&self, txid: Txid) -> impl Iterator<Item = OutPoint> {
        let outputs = self.graph.index.txouts_in_tx(txid);
        outputs
            .map(|(_, (outpoint, _))| outpoint)
            .filter(|outpoint| self.deposit(*outpoint).is_some())
    }

    /// Returns an output if it has reached the network, and either pays a receiving address and is not the marker of a record
    /// write, or is a returned payment.
    pub fn deposit(&self, outpoint: OutPoint) -> Option<&TxOut> {
        let ((keychain, _), output) = self.graph.index.txout(outpoint)?;
        let transaction = self.graph.graph().get_tx(outpoint.txid)?;
        let is_deposit = match keychain {
            KeychainKind::External => {
                !(is_record(&transaction) && self.spends_own_coins(&transaction))
            }
            KeychainKind::Internal => self.origin(&transaction) == Origin::Returned,
        };
        (is_deposit && self.was_accepted(outpoint.txid)).then_some(output)
    }

    /// Returns the transactions of others that were first seen unconfirmed at or after a time, each with its block's time.
    pub fn arrivals_since(&self, time: u64) -> Vec<(Txid, Option<u64>)> {
        let nodes = self.graph.graph().full_txs();
        nodes
            .filter(|it| it.first_seen >= Some(time) && !self.spends_own_coins(&it.tx))
            .map(|it| {
                (
                    it.txid,
                    self.anchor(it.txid).map(|block| block.confirmation_time),
                )
            })
            .collect()
    }

    /// Records that the network had a transaction before the wallet first saw it. A later time changes nothing.
    pub fn backdate(&mut self, txid: Txid, time: u64) {
        let first_seen = self
            .graph
            .graph()
            .get_tx_node(txid)
            .and_then(|it| it.first_seen);
        if Some(time) < first_seen {
            let changes = self.graph.insert_seen_at(txid, time);
            self.record(changes);
        }
    }

    /// As [`Self::progress`], for a transaction that the wallet stores.
    pub fn find_progress(&self, txid: Txid) -> Option<Progress> {
        let transaction = self.graph.graph().get_tx(txid)?;
        Some(self.progress(txid, &transaction))
    }

    /// Returns whether a coin is a block reward that cannot be spent yet.
    pub fn is_immature(&self, coin: OutPoint) -> bool {
        self.view()
            .coins
            .get(&coin)
            .is_some_and(|it| !self.is_mature(it))
    }

    /// Returns whether a transaction pays the wallet's coins to a recipient, which may be one of its own receiving addresses.
    pub fn is_withdrawal(&self, transaction: &Transaction) -> bool {
        self.spends_own_coins(transaction)
            && self.has_recipient(transaction)
            && !is_record(transaction)
            && !is_stake_transaction(transaction)
    }

    /// Returns the unconfirmed transactions, parents first.
    pub fn unconfirmed_txids(&self) -> impl Iterator<Item = Txid> {
        self.view()
            .unconfirmed()
            .into_iter()
            .map(|known| known.txid)
    }

    /// Returns whether the chain excludes a transaction, or the mempool has one that conflicts with it.
    pub fn is_displaced(&self, transaction: &Transaction) -> bool {
        matches!(
            self.obstacle(transaction),
            Some(Obstacle::Conflict(_) | Obstacle::StaleCoinbase(_))
        ) || self
            .conflicts(transaction)
            .into_iter()
            .any(|other| self.location(other) == Some(Location::Mempool))
    }

    /// Builds a transaction that spends the coins of an abandoned one to change, so that only one of the two can confirm.
    ///
    /// # Errors
    /// When none of those coins is available.
    pub fn build_conflict(
        &self,
        abandoned: &Transaction,
        fee_rate: FeeRate,
    ) -> Result<Psbt, BuildError> {
        let inputs = Vec::from_iter(abandoned.input.iter().map(|input| input.previous_output));
        let mut coins = inputs.clone();
        coins.retain(|coin| self.named_coins(&[*coin]).is_ok());
        let parts = Parts {
            // Without any, the error names a coin and its state.
            required: self.named_coins(if coins.is_empty() { &inputs } else { &coins })?,
            foreign: Vec::new(),
            optional: Vec::new(),
            outputs: Vec::new(),
            change: self.change_address()?.1,
            fee: Fee::Rate(fee_rate),
        };
        self.assemble(parts, &Funding::default())
    }

    /// Returns whether a transaction pays anything but change.
    pub fn has_recipient(&self, transaction: &Transaction) -> bool {
        let mut outputs = transaction.output.iter();
        outputs.any(|output| output.value > Amount::ZERO && !self.is_change(&output.script_pubkey))
    }
}
