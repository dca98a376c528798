//! Finding the direct payments that were made after a backup. One that has its request again pays no payout.

use synod_wallet_core::{
    bitcoin::{Amount, Transaction, Txid},
    wallet::{Direction, Recipient, Wallet},
};

use super::{HotError, HotWallet, Intent, PayoutError, attempts::RequestOutcome};

impl HotWallet {
    /// Assigns an unpaid request to a spend after the backup that has no request and exactly these recipients: the oldest
    /// of those whose amounts fit best. The caller has synced the wallet.
    ///
    /// # Errors
    /// When the wallet is not being reconciled, the request id belongs to another request, or the database fails.
    pub async fn recover_payment(
        &self,
        intent: &Intent,
        recipients: &[Recipient],
        fee_from_amount: bool,
        label: Option<&str>,
    ) -> Result<(), HotError> {
        let _turn = self.turn().await?;
        let mut locked = self.lock().await?;
        let wallet = &locked.state.wallet;
        let RequestOutcome::Unpaid(earlier) = self.find_earlier(wallet, intent).await? else {
            return Ok(());
        };
        if !self.store.needs_reconciliation().await? {
            return Err(PayoutError::NotRestored.into());
        }
        let Some((id, txid)) = self
            .find_unclaimed(wallet, recipients, fee_from_amount)
            .await?
        else {
            return Ok(());
        };
        if let Some(label) = label {
            self.set_label(&id.to_string(), label).await?;
        }
        let revision = self
            .store
            .insert_recovered(intent, id, id != txid, !earlier.is_empty())
            .await?;
        locked.committed(Some(revision));
        Ok(())
    }

    /// Returns whether the wallet was restored and has not been reconciled.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn needs_reconciliation(&self) -> Result<bool, HotError> {
        Ok(self.store.needs_reconciliation().await?)
    }

    /// Returns the spend that [`Self::recover_payment`] would assign to a request.
    ///
    /// # Errors
    /// When the request id belongs to another request, or the database fails.
    pub async fn find_lost_payment(
        &self,
        intent: &Intent,
        recipients: &[Recipient],
        fee_from_amount: bool,
    ) -> Result<Option<Txid>, HotError> {
        let locked = self.lock().await?;
        let wallet = &locked.state.wallet;
        if let RequestOutcome::Paid(_) = self.find_earlier(wallet, intent).await? {
            return Ok(None);
        }
        let found = self
            .find_unclaimed(wallet, recipients, fee_from_amount)
            .await?;
        Ok(found.map(|(_, txid)| txid))
    }

    /// Returns the payment id and txid of the spend without a request that fits some recipients best.
    async fn find_unclaimed(
        &self,
        wallet: &Wallet,
        recipients: &[Recipient],
        fee_from_amount: bool,
    ) -> Result<Option<(Txid, Txid)>, HotError> {
        let Some(first) = recipients.first() else {
            return Ok(None);
        };
        let script = first.address.script_pubkey();
        let mut matches = Vec::new();
        for txid in self.store.find_since_backup(&script).await? {
            let deviation = wallet
                .transaction(txid)
                .filter(|it| !wallet.is_displaced(it))
                .and_then(|it| deviation_sat(wallet, &it, recipients, fee_from_amount));
            matches.extend(deviation.map(|sat| (sat, txid)));
        }
        // Correctness: a request that took the spend of a similar one would have that one paid again.
        matches.sort_by_key(|(sat, _)| *sat);
        for (_, txid) in matches {
            if let Some(id) = self.unclaimed_id(wallet, txid).await? {
                return Ok(Some((id, txid)));
            }
        }
        Ok(None)
    }

    /// Returns the id of a transaction's payment, unless that has a request.
    async fn unclaimed_id(&self, wallet: &Wallet, txid: Txid) -> Result<Option<Txid>, HotError> {
        let id = self.payment_id(wallet, txid).await?;
        Ok(self
            .requested_row(wallet, id)
            .await?
            .is_none()
            .then_some(id))
    }
}

/// If the wallet pays some recipients and no others with a transaction, returns how far the amounts are from those of a
/// payment without a fee bump.
fn deviation_sat(
    wallet: &Wallet,
    transaction: &Transaction,
    recipients: &[Recipient],
    fee_from_amount: bool,
) -> Option<u64> {
    let (direction, listed) = wallet.recipients(transaction, None);
    // A recipient can have one of the wallet's change addresses.
    let outputs = Vec::from_iter(transaction.output.iter().filter(|output| {
        listed.iter().any(|(_, it)| it == output)
            || recipients
                .iter()
                .any(|it| it.address.matches_script_pubkey(&output.script_pubkey))
    }));
    if direction == Direction::Incoming || outputs.len() != recipients.len() {
        return None;
    }
    let mut paid = Vec::from_iter(outputs.iter().map(|it| (&it.script_pubkey, it.value)));
    let mut wanted = Vec::from_iter(
        recipients
            .iter()
            .map(|it| (it.address.script_pubkey(), it.amount)),
    );
    paid.sort();
    wanted.sort();
    let shortfalls = paid
        .into_iter()
        .zip(wanted)
        .map(|((script, value), (to, amount))| {
            let shortfall = amount.unwrap_or(value).checked_sub(value);
            shortfall.filter(|_| *script == to).map(Amount::to_sat)
        });
    let shortfall = shortfalls.sum::<Option<u64>>()?;
    let progress = wallet.progress(transaction.compute_txid(), transaction);
    let rest_of_fee = progress.fee_sat.unwrap_or(0).checked_sub(shortfall)?;
    if fee_from_amount {
        // What is too little for change can cover the whole fee.
        (shortfall > 0 || outputs.len() == transaction.output.len()).then_some(rest_of_fee)
    } else {
        // Without change, a fee bump can take its fee from the amount too.
        (shortfall == 0 || transaction.output.len() == 1).then_some(shortfall)
    }
}
