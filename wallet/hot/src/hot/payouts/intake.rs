//! Validating and storing payouts. Concurrent callers share one commit.

use synod_api::wallet::Payout;
use synod_wallet_core::bitcoin::AddressType::{P2pkh, P2sh, P2tr, P2wpkh, P2wsh};
use tokio::sync::{Mutex, oneshot};

use super::{MAX_METADATA_BYTES, PayoutError};
use crate::{
    hot::{HotError, Payouts},
    request::Caller,
    store::{Admission, NewPayout, PayoutRow},
};

#[derive(Debug, Default)]
pub(super) struct Intake {
    /// One entry for each caller that waits for the next commit.
    waiting: Mutex<Vec<(PayoutRow, oneshot::Sender<Admission>)>>,
    /// Held by the caller that commits for all.
    writer: Mutex<()>,
}

impl Payouts<'_> {
    /// Queues a payout durably, or returns the one that its request id has created. This needs neither keys nor the explorer.
    ///
    /// # Errors
    /// When the payout is invalid, the queue is full, the request id belongs to another request, or the database fails.
    pub async fn enqueue(self, payout: NewPayout, caller: &Caller) -> Result<Payout, HotError> {
        check_payout(&payout)?;
        let payout = PayoutRow::new(payout, caller, self.hot.now().network);
        let intake = &self.shared.intake;
        let (sender, mut receiver) = oneshot::channel();
        intake.waiting.lock().await.push((payout, sender));
        let admission = tokio::select! {
            biased;
            admission = &mut receiver => admission,
            _writer = intake.writer.lock() => {
                self.store_waiting_payouts().await?;
                receiver.await
            }
        };
        self.admitted(admission.map_err(|_| PayoutError::Undecided)?)
            .await
    }

    /// Describes a payout that was stored, or returns why it was not.
    pub(super) async fn admitted(self, admission: Admission) -> Result<Payout, HotError> {
        match admission {
            Admission::Stored(row) => self.describe(*row, None).await,
            Admission::Unreconciled(id) => {
                let _batching = self.shared.batching.lock().await;
                self.describe(self.recovered_row(id).await?, None).await
            }
            Admission::RequestIdTaken => Err(HotError::RequestMismatch),
            Admission::QueueFull => Err(PayoutError::QueueFull.into()),
        }
    }

    async fn store_waiting_payouts(self) -> Result<(), HotError> {
        let waiting = std::mem::take(&mut *self.shared.intake.waiting.lock().await);
        let (payouts, senders): (Vec<_>, Vec<_>) = waiting.into_iter().unzip();
        let admissions = self.hot.store.insert_payouts(payouts).await?;
        for (sender, admission) in senders.into_iter().zip(admissions) {
            // A caller that has timed out learns the result from its retry.
            let _ = sender.send(admission);
        }
        Ok(())
    }
}

/// Refuses a payout that is too large, or would make the network reject its batch.
pub(super) fn check_payout(payout: &NewPayout) -> Result<(), PayoutError> {
    if !matches!(
        payout.address.address_type(),
        Some(P2pkh | P2sh | P2wpkh | P2wsh | P2tr)
    ) {
        return Err(PayoutError::Address);
    }
    if serde_json::json!(payout.metadata).to_string().len() > MAX_METADATA_BYTES {
        return Err(PayoutError::Metadata);
    }
    let minimum = payout.address.script_pubkey().minimal_non_dust();
    if payout.amount < minimum {
        return Err(PayoutError::Dust(minimum.to_sat()));
    }
    Ok(())
}
