//! Which outputs are deposits, and which transactions are withdrawals.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Amount, OutPoint, Transaction, TxOut, Txid},
};

use super::{Wallet, is_stake_transaction, records::is_record};

impl Wallet {
    /// Returns each known transaction with the number of its inputs and outputs that are the wallet's. A scan can raise it.
    pub fn involvement(&self) -> impl Iterator<Item = (Txid, usize)> {
        let index = &self.graph.index;
        self.graph.graph().full_txs().map(|node| {
            let inputs = node.tx.input.iter();
            let spent = inputs.filter_map(|input| index.txout(input.previous_output));
            (
                node.txid,
                spent.count() + index.txouts_in_tx(node.txid).count(),
            )
        })
    }

    /// Returns the outputs of a transaction that are deposits.
    pub fn deposits(&self, txid: Txid) -> impl Iterator<Item = OutPoint> {
        let outputs = self.graph.index.txouts_in_tx(txid);
        outputs
            .map(|(_, (outpoint, _))| outpoint)
            .filter(|outpoint| self.deposit(*outpoint).is_some())
    }

    /// Returns an output if it pays a receiving address, has reached the network, and is not the marker of a record write.
    pub fn deposit(&self, outpoint: OutPoint) -> Option<&TxOut> {
        let ((keychain, _), output) = self.graph.index.txout(outpoint)?;
        let transaction = self.graph.graph().get_tx(outpoint.txid)?;
        let is_marker = is_record(&transaction) && self.spends_own_coins(&transaction);
        (keychain == KeychainKind::External && self.was_accepted(outpoint.txid) && !is_marker)
            .then_some(output)
    }

    /// Returns whether a transaction pays the wallet's coins to a recipient, which may be one of its own receiving addresses.
    pub fn is_withdrawal(&self, transaction: &Transaction) -> bool {
        self.spends_own_coins(transaction)
            && self.has_recipient(transaction)
            && !is_record(transaction)
            && !is_stake_transaction(transaction)
    }

    /// Returns whether a transaction pays anything but change.
    pub fn has_recipient(&self, transaction: &Transaction) -> bool {
        let mut outputs = transaction.output.iter();
        outputs.any(|output| output.value > Amount::ZERO && !self.is_change(&output.script_pubkey))
    }
}
