//! Payments with a label for each recipient.

use synod_api::wallet::{FullWalletPayment, PaymentRecipient};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    payment_text::PaymentText,
};

use super::{HotError, HotWallet};
use crate::{explorer::Explorer, store::recipient_labels::RecipientLabel};

impl HotWallet {
    /// Stores the labels of a payment's recipients. An error is only logged, because the payment is made.
    pub async fn label_recipients(&self, payment_id: Txid, payees: &[PaymentText]) {
        if payees.iter().any(|payee| payee.label.is_some())
            && let Err(error) = self.store.put_recipient_labels(payment_id, payees).await
        {
            tracing::warn!(wallet = self.name, %error, "the labels of the recipients were not stored");
        }
    }

    /// As [`Self::describe_payments`]; a recipient's label from a payee file, URI or payout precedes that of its address.
    ///
    /// # Errors
    /// When the database or a request to the explorer fails.
    pub async fn describe_with_recipients(
        &self,
        txids: &[Txid],
        explorer: Option<&Explorer>,
    ) -> Result<Vec<FullWalletPayment>, HotError> {
        let mut payments = self.describe_payments(txids, explorer).await?;
        for described in &mut payments {
            let id = Txid::from_byte_array(described.payment_id.to_internal());
            let mut requested = self.store.recipient_labels(id).await?;
            for recipient in &mut described.payment.recipients {
                recipient.label = take_label(&mut requested, recipient).or(recipient.label.take());
            }
        }
        Ok(payments)
    }
}

/// An address can be paid twice, and the fee may be deducted from each amount: the smallest sufficient request matches.
fn take_label(requested: &mut Vec<RecipientLabel>, recipient: &PaymentRecipient) -> Option<String> {
    let paid = recipient.amount_sat.to_sat();
    let (at, _) = requested
        .iter()
        .enumerate()
        .filter(|(_, (address, ..))| Some(address) == recipient.address.as_ref())
        .min_by_key(|(_, (_, amount, _))| (*amount < paid, amount.abs_diff(paid)))?;
    requested.remove(at).2
}
