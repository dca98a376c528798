//! The stable id of a payment: the txid of its first attempt.

use std::collections::BTreeSet;

use synod_wallet_core::{
    bitcoin::{ScriptBuf, Transaction, Txid},
    wallet::{Direction, Wallet},
};

use super::{HotError, HotWallet, amend::bumped_by};
use crate::store::{BatchRequest, PaymentRow};

impl HotWallet {
    /// Returns the id of the payment that a transaction is an attempt of.
    pub(super) async fn payment_id(
        &self,
        wallet: &Wallet,
        mut txid: Txid,
    ) -> Result<Txid, HotError> {
        let mut visited = BTreeSet::new();
        while visited.insert(txid) {
            let earlier = match self.newest_row(txid).await? {
                Some(row) if !row.request.is_empty() => self.earlier_by_request(&row).await?,
                _ => self.earlier_by_content(wallet, txid).await?,
            };
            txid = earlier.unwrap_or(txid);
        }
        Ok(txid)
    }

    /// Finds an earlier attempt of a transaction that this wallet has built.
    async fn earlier_by_request(&self, row: &PaymentRow) -> Result<Option<Txid>, HotError> {
        let earlier = continued_by(&row.request);
        let (None, Some(request_id)) = (earlier, &row.request_id) else {
            return Ok(earlier);
        };
        let attempts = self.store.attempts(request_id).await?;
        for attempt in attempts
            .iter()
            .rev()
            .take_while(|attempt| attempt.txid != row.txid)
        {
            // Another request may have built the identical transaction after its rejection.
            let owner = self.newest_row(attempt.txid).await?;
            if owner.is_some_and(|owner| owner.request_id == row.request_id) {
                return Ok(Some(attempt.txid));
            }
        }
        Ok(None)
    }

    /// Finds the PSBT of a transaction from elsewhere, or the transaction whose fee it bumps.
    async fn earlier_by_content(
        &self,
        wallet: &Wallet,
        txid: Txid,
    ) -> Result<Option<Txid>, HotError> {
        let Some(transaction) = wallet.transaction(txid) else {
            return Ok(None);
        };
        let draft = unsigned_txid(transaction.clone());
        if draft != txid && self.newest_row(draft).await?.is_some() {
            return Ok(Some(draft));
        }
        let mut attempts = wallet.conflicts(&transaction);
        attempts.retain(|other| {
            wallet
                .transaction(*other)
                .is_some_and(|other| is_bump(wallet, &other, &transaction))
        });
        if attempts.is_empty() {
            return Ok(None);
        }
        let mut listed = Vec::new();
        for attempt in attempts.into_iter().chain([txid]) {
            listed.extend(self.store.find_listed(attempt).await?);
        }
        Ok(listed
            .iter()
            .min_by_key(|entry| entry.position)
            .map(|entry| entry.txid))
    }
}

/// Returns the earlier attempt that a request names.
pub(super) fn continued_by(request: &str) -> Option<Txid> {
    bumped_by(request).or_else(|| Some(BatchRequest::parse(request)?.earlier.first()?.1))
}

/// Returns the txid of a transaction's PSBT. Signing changes it unless all inputs are native SegWit.
pub(super) fn unsigned_txid(mut transaction: Transaction) -> Txid {
    for input in &mut transaction.input {
        input.script_sig = ScriptBuf::new();
    }
    transaction.compute_txid()
}

/// Returns whether a conflicting transaction makes the same payment. Of a deposit, only the wallet's outputs are compared.
fn is_bump(wallet: &Wallet, original: &Transaction, replacement: &Transaction) -> bool {
    let received = |transaction: &Transaction| {
        let (direction, outputs) = wallet.recipients(transaction, None);
        let mut outputs = Vec::from_iter(outputs.into_iter().map(|(_, output)| output.clone()));
        outputs.sort();
        (direction == Direction::Incoming).then_some(outputs)
    };
    match received(original) {
        None => wallet.pays_same(original, replacement.compute_txid()),
        outputs => outputs == received(replacement),
    }
}
