//! Payments as the API describes them.

use std::collections::BTreeMap;

use synod_api::wallet::{
    FullWalletPayment, PaymentDirection, PaymentRecipient, WalletPayment,
    WalletPaymentState as State,
};
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, TxOut, Txid},
    wallet::Direction,
};

use super::{outcomes::Outcome, references::of_outputs};
use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{HotError, HotWallet},
    responses::{OutOfRange, amount, count, txid_hex},
};

/// A payment with all that was read while the wallet was locked.
struct Found {
    outcome: Outcome,
    is_followed: bool,
    direction: Direction,
    recipients: Vec<(u32, TxOut)>,
}

impl HotWallet {
    /// Describes payments, leaving out unknown ones. Without an explorer, fees and finality are as they were last seen.
    pub async fn describe_payments(
        &self,
        txids: &[Txid],
        explorer: Option<&Explorer>,
    ) -> Result<Vec<FullWalletPayment>, HotError> {
        let mut payments = Vec::new();
        for portion in self.portions(txids).await? {
            payments.extend(self.describe_portion(&portion, explorer).await?);
        }
        Ok(payments)
    }

    async fn describe_portion(
        &self,
        txids: &[Txid],
        explorer: Option<&Explorer>,
    ) -> Result<Vec<FullWalletPayment>, HotError> {
        let (mut found, tip) = self.find_payments(txids).await?;
        let (mut fees, times) = (Vec::new(), self.store.network_times(txids).await?);
        for Found {
            outcome,
            is_followed,
            ..
        } in &mut found
        {
            if let Some(explorer) = explorer {
                outcome.look_up(explorer, *is_followed).await?;
            }
            outcome.progress.time = times.get(&outcome.txid).copied().or(outcome.progress.time);
            fees.push((outcome.txid, &mut outcome.progress.fee_sat));
        }
        self.fill_fees(fees, explorer).await?;
        let mut final_height = None;
        if found.iter().any(|it| it.outcome.state == State::Confirmed) {
            final_height = self.final_height(explorer).await?;
        }
        let references: Vec<String> = found
            .iter()
            .flat_map(|payment| &payment.recipients)
            .filter_map(|(_, output)| Address::from_script(&output.script_pubkey, NETWORK).ok())
            .map(|address| address.to_string())
            .chain(txids.iter().map(Txid::to_string))
            .collect();
        let labels = self.store.find_labels(&references).await?;
        let described = found
            .into_iter()
            .map(|it| it.body(&labels, tip, final_height));
        let described: Result<_, OutOfRange> = described.collect();
        Ok(described.map_err(|error| ExplorerError::Invalid(error.to_string()))?)
    }

    /// Reads payments and the wallet's height from one state of the wallet.
    async fn find_payments(&self, txids: &[Txid]) -> Result<(Vec<Found>, u32), HotError> {
        let owner = self.descriptors.stake_owner().ok();
        let locked = self.lock_about(txids).await?;
        let (wallet, mut outcomes, mut found) = (locked.wallet(), Vec::new(), Vec::new());
        let load = async {
            for txid in txids {
                outcomes.extend(self.outcome(*txid, wallet).await?);
            }
            Ok::<_, HotError>(outcomes)
        };
        for outcome in self.store.with_rows(txids, Box::pin(load)).await?? {
            let (direction, paid) = wallet.recipients(&outcome.transaction, owner.as_ref());
            let recipients = paid
                .into_iter()
                .map(|(vout, it)| (vout, it.clone()))
                .collect();
            found.push(Found {
                is_followed: wallet.is_followed(outcome.txid),
                direction,
                recipients,
                outcome,
            });
        }
        Ok((found, wallet.height()))
    }
}

impl Found {
    fn body(
        self,
        labels: &BTreeMap<String, String>,
        tip: u32,
        final_height: Option<u32>,
    ) -> Result<FullWalletPayment, OutOfRange> {
        let Outcome {
            txid,
            transaction,
            row,
            progress,
            state,
            ..
        } = self.outcome;
        let recipients = self.recipients.iter().map(|it| recipient(it, labels));
        let recipients: Vec<PaymentRecipient> = recipients.collect::<Result<_, _>>()?;
        let references = of_outputs(&transaction, recipients.iter().map(|it| it.vout));
        let amounts = recipients.iter().map(|it| it.amount_sat.to_sat());
        let of_address = || recipients.iter().find_map(|it| it.label.as_ref());
        let height = progress.height.filter(|_| state == State::Confirmed);
        let row = row.as_ref();
        let payment = WalletPayment {
            txid: txid_hex(txid),
            direction: direction_body(self.direction),
            state,
            amount_sat: amount(amounts.fold(0, u64::saturating_add))?,
            fee_sat: progress.fee_sat.map(amount).transpose()?,
            vsize: self.outcome.is_signed.then(|| count(transaction.vsize())),
            label: labels.get(&txid.to_string()).or_else(of_address).cloned(),
            confirmations: height.map_or(0, |at| tip.saturating_sub(at).saturating_add(1)),
            height,
            is_final: height.is_some() && height <= final_height,
            coinbase: transaction.is_coinbase(),
            replaces: self.outcome.replaces.map(txid_hex),
            replaced_by: self.outcome.replaced_by.map(txid_hex),
            error: self
                .outcome
                .error
                .filter(|_| matches!(state, State::Failed | State::Unsent)),
            created_at: row.map(|it| it.created_at).or(progress.time),
            payment: row.map(|it| it.id),
            request_id: self.outcome.request_id,
            recipients,
        };
        let mut full = FullWalletPayment::new(txid_hex(self.outcome.payment_id), payment);
        full.references = references;
        Ok(full)
    }
}

fn recipient(
    (vout, output): &(u32, TxOut),
    labels: &BTreeMap<String, String>,
) -> Result<PaymentRecipient, OutOfRange> {
    let address = Address::from_script(&output.script_pubkey, NETWORK).ok();
    let address = address.map(|it| it.to_string());
    Ok(PaymentRecipient {
        label: address.as_ref().and_then(|it| labels.get(it)).cloned(),
        address,
        amount_sat: amount(output.value.to_sat())?,
        vout: *vout,
    })
}

pub(in crate::hot) fn direction_body(direction: Direction) -> PaymentDirection {
    match direction {
        Direction::Incoming => PaymentDirection::Incoming,
        Direction::Outgoing => PaymentDirection::Outgoing,
        Direction::Internal => PaymentDirection::Internal,
    }
}
