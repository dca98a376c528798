//! Choosing and recognizing change addresses, so that a scan of the chain finds all change.

use bdk_wallet::{
    KeychainKind::Internal,
    bitcoin::{ScriptBuf, Transaction},
};

use super::{BuildError, Wallet};
use crate::psbt::RECOVERY_GAP;

/// The gap limit of BIP44. Watch-only copies and other programs scan at least this far.
const GAP_LIMIT: u32 = 20;

impl Wallet {
    /// Returns the first free change address, within the usual gap limit.
    pub(super) fn change_address(&self) -> Result<(u32, ScriptBuf), BuildError> {
        self.change_address_within(GAP_LIMIT)
    }

    /// Returns the first free change address among the `gap` that follow the last paid one, or else the last of them.
    ///
    /// Correctness: each PSBT uses an address, and any number of PSBTs may never be sent.
    pub(super) fn change_address_within(&self, gap: u32) -> Result<(u32, ScriptBuf), BuildError> {
        let index = &self.graph.index;
        let unused = index.unused_keychain_spks(Internal).next();
        let unused = unused.map_or(self.revealed().internal, |(number, _)| number);
        let first_unpaid = index
            .keychain_outpoints(Internal)
            .rfind(|(_, outpoint)| self.is_canonical(outpoint.txid))
            .map(|(number, _)| number)
            .max(self.last_settled_change)
            .map_or(0, |last| last + 1);
        let number = (first_unpaid..unused)
            .find(|number| self.is_change_free(*number))
            .unwrap_or(unused)
            .min(first_unpaid + gap - 1);
        // Security: derived anew, whatever the database has kept of it.
        let script = self.descriptors.script_at(Internal, number);
        let script = script.map_err(|error| BuildError::Other(error.to_string()))?;
        Ok((number, script))
    }

    /// Inserts a transaction from the network, which another copy of the wallet may have built.
    pub(super) fn insert_found(&mut self, transaction: Transaction) {
        // A scan can return a spend before the coins that it spends, and then returns it again.
        if self.position.height.is_none() || !self.knows(transaction.compute_txid()) {
            self.seek_change(&transaction);
        }
        self.insert(transaction);
    }

    /// Derives further change addresses if a spend has none of the known ones. That needs no request, because the spend
    /// contains the script.
    ///
    /// Correctness: the other copy may have left a gap. For example, it sends 26 payments and then cancels the first 25.
    pub(super) fn seek_change(&mut self, transaction: &Transaction) {
        let mut scripts = transaction.output.iter().map(|it| &it.script_pubkey);
        if self.spends_own_coins(transaction) && !scripts.any(|it| self.is_change(it)) {
            self.derive(Internal, self.revealed().internal + RECOVERY_GAP);
        }
    }

    /// Returns whether a change address is unused, or was used only by transactions that never reached the network.
    pub(super) fn is_change_free(&self, number: u32) -> bool {
        let (index, key) = (&self.graph.index, (Internal, number));
        let mut outputs = index.inner().outputs_in_range(key..=key);
        !index.is_used(Internal, number)
            || (Some(number) > self.last_settled_change
                && !self.drafted_change.contains(&number)
                && outputs.all(|(_, outpoint)| self.is_discarded(outpoint.txid)))
    }
}
