//! Payments with a label for each recipient.

use std::collections::BTreeMap;

use synod_api::wallet::{FullWalletPayment, PaymentDirection, PaymentRecipient};
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    payment_text::PaymentText,
};

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet},
    store::recipient_labels::RecipientLabel,
};

impl HotWallet {
    /// Stores the labels of a payment's recipients. An error is only logged, because the payment is made.
    pub async fn label_recipients(&self, payment_id: Txid, payees: &[PaymentText]) {
        if payees.iter().any(|payee| payee.label.is_some())
            && let Err(error) = self.store.put_recipient_labels(payment_id, payees).await
        {
            tracing::warn!(wallet = self.name, %error, "the labels of the recipients were not stored");
        }
    }

    /// As [`Self::describe_payments`]. A recipient's label comes from its payee file, URI or payout, or else from its output, or
    /// else from its address.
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
            let outputs = outputs(described);
            let mut stored = self.store.find_labels(&outputs).await?;
            for (recipient, output) in described.payment.recipients.iter_mut().zip(outputs) {
                let of_output = stored
                    .remove(&output)
                    .filter(|_| described.payment.direction == PaymentDirection::Outgoing);
                recipient.label = take_label(&mut requested, recipient)
                    .or(of_output)
                    .or(recipient.label.take());
            }
        }
        Ok(payments)
    }

    /// Returns the names of the payees in some payments, by `TXID:VOUT`.
    pub(in crate::hot) async fn payee_labels(
        &self,
        txids: &[Txid],
    ) -> Result<BTreeMap<String, String>, HotError> {
        let mut labels = BTreeMap::new();
        for payment in self
            .describe_payments(&self.store.possibly_named(txids).await?, None)
            .await?
        {
            let id = Txid::from_byte_array(payment.payment_id.to_internal());
            let mut requested = self.store.recipient_labels(id).await?;
            for (recipient, output) in payment.recipients.iter().zip(outputs(&payment)) {
                labels.extend(take_label(&mut requested, recipient).map(|it| (output, it)));
            }
        }
        Ok(labels)
    }
}

/// Removes and returns the label that was requested for a recipient. An address can be paid twice, and the fee may be deducted
/// from each amount, so the entry with the smallest amount that covers the output is taken.
fn take_label(requested: &mut Vec<RecipientLabel>, recipient: &PaymentRecipient) -> Option<String> {
    let paid = recipient.amount_sat.to_sat();
    let (at, _) = requested
        .iter()
        .enumerate()
        .filter(|(_, (address, ..))| Some(address) == recipient.address.as_ref())
        .min_by_key(|(_, (_, amount, _))| (*amount < paid, amount.abs_diff(paid)))?;
    requested.remove(at).2
}

fn outputs(payment: &FullWalletPayment) -> Vec<String> {
    payment
        .recipients
        .iter()
        .map(|it| format!("{}:{}", payment.txid, it.vout))
        .collect()
}
