//! Finding the direct payments that were made after a backup. One that has its request again pays no payout.

use synod_wallet_core::{
    bitcoin::{Amount, Transaction, Txid},
    wallet::{Direction, Recipient, Wallet},
};

use super::{HotError, HotWallet, Intent, PayoutError, attempts::RequestOutcome};

impl HotWallet {
    /// Assigns an unpaid request to the oldest spend after the backup that has no request and exactly these recipients, if
    /// there is one. The caller has synced the wallet.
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
        let (RequestOutcome::Unpaid(earlier), Some(first)) =
            (self.find_earlier(wallet, intent).await?, recipients.first())
        else {
            return Ok(());
        };
        if !self.store.is_payout_queue_restored().await? {
            return Err(PayoutError::NotRestored.into());
        }
        let script = first.address.script_pubkey();
        for txid in self.store.find_since_backup(&script).await? {
            let is_match = wallet.transaction(txid).is_some_and(|it| {
                !wallet.is_displaced(&it) && pays_exactly(wallet, &it, recipients, fee_from_amount)
            });
            if is_match && let Some(id) = self.unclaimed_id(wallet, txid).await? {
                if let Some(label) = label {
                    self.set_label(&id.to_string(), label).await?;
                }
                let revision = self
                    .store
                    .insert_recovered(intent, id, id != txid, !earlier.is_empty())
                    .await?;
                locked.committed(Some(revision));
                break;
            }
        }
        Ok(())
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

/// Returns whether the wallet pays some recipients and no others with a transaction.
fn pays_exactly(
    wallet: &Wallet,
    transaction: &Transaction,
    recipients: &[Recipient],
    fee_from_amount: bool,
) -> bool {
    let (direction, outputs) = wallet.recipients(transaction, None);
    if direction == Direction::Incoming || outputs.len() != recipients.len() {
        return false;
    }
    let mut paid = Vec::from_iter(outputs.iter().map(|(_, it)| (&it.script_pubkey, it.value)));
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
    // Without change, a fee bump can take its fee from the amount too.
    let may_deduct = fee_from_amount || transaction.output.len() == 1;
    let fee_sat = wallet
        .progress(transaction.compute_txid(), transaction)
        .fee_sat;
    shortfalls
        .sum::<Option<u64>>()
        .is_some_and(|sat| sat == 0 || (may_deduct && Some(sat) <= fee_sat))
}
