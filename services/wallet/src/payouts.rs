//! Paying a batch of payouts, on request or when it is due.

mod gauges;
mod scheduler;
mod supervisor;
mod surplus;

use futures_util::future::BoxFuture;
use synod_api::wallet::{PayoutBatch, PayoutQueue};
use synod_service::ApiError;
use synod_wallet_core::bitcoin::{Txid, hashes::Hash as _};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{Batch, HotError},
    request::Caller,
    responses::payment_body,
};
use tokio::time::{Duration, sleep_until, timeout, timeout_at};

pub(crate) use self::{
    scheduler::{Scheduler, pay_when_due},
    supervisor::Supervisor,
};
use crate::{
    AppState, OpenWallet,
    bodies::{broadcast_deadline, noted_draft_body},
    error::of_hot,
    idempotency::Key,
};

/// How long a repeated request waits for a sync.
const REPLAY_SYNC_TIMEOUT: Duration = Duration::from_secs(5);

/// Which payouts are paid.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Selection {
    Queued,
    /// The batch of this failed payout.
    Retry(i64),
}

/// Returns a wallet's queue, with what keeps the service from paying it.
pub(crate) async fn describe_queue(
    state: &AppState,
    wallet: &OpenWallet,
) -> Result<PayoutQueue, ApiError> {
    let mut queue = wallet
        .hot()
        .payouts()
        .describe_queue(Some(state.wallets.explorer()))
        .await
        .map_err(of_hot)?;
    queue.locked = Some(!wallet.is_watch_only() && wallet.keys().is_err());
    Ok(queue)
}

/// Gives the stored response to a flush or a retry the current state of its batch.
pub(crate) fn update_batch<'a>(
    wallet: &'a OpenWallet,
    explorer: &'a Explorer,
    mut batch: PayoutBatch,
) -> BoxFuture<'a, Result<PayoutBatch, ApiError>> {
    Box::pin(async move {
        if let Some(payment) = &mut batch.payment {
            // A repetition succeeds while the explorer is unreachable.
            let _ = timeout(REPLAY_SYNC_TIMEOUT, wallet.refresh(explorer)).await;
            let id = Txid::from_byte_array(payment.payment_id.to_internal());
            *payment = payment_body(
                &wallet
                    .hot()
                    .payouts()
                    .current_batch(id)
                    .await
                    .map_err(of_hot)?,
            );
        }
        Ok(batch)
    })
}

/// Signs and broadcasts one batch, or creates its PSBT if the wallet's keys are elsewhere.
pub(crate) fn pay_batch<'a>(
    state: &'a AppState,
    wallet: &'a OpenWallet,
    selection: Selection,
    caller: &'a Caller,
    key: Key,
) -> BoxFuture<'a, Result<PayoutBatch, ApiError>> {
    Box::pin(async move {
        let (hot, explorer) = (wallet.hot(), state.wallets.explorer());
        let deadline = broadcast_deadline(state).deadline();
        wallet.refresh(explorer).await?;
        state.wallets.hold_earlier_revoked(hot).await?;
        let selected = timeout_at(deadline, async {
            match selection {
                Selection::Queued => {
                    hot.payouts()
                        .next_batch(Some(explorer), wallet.batch_options(false))
                        .await
                }
                Selection::Retry(payout) => hot
                    .payouts()
                    .retry_batch(payout, Some(explorer), wallet.batch_options(false))
                    .await
                    .map(Some),
            }
        });
        let mut body = PayoutBatch::default();
        let Some(mut batch) = selected
            .await
            .unwrap_or(Err(HotError::Busy))
            .map_err(of_hot)?
        else {
            return Ok(body);
        };
        batch.order.request.token = caller.token();
        batch.order.response_key = key.map(|key| key.0);
        if wallet.is_watch_only() {
            let (preview, _) = hot
                .draft_order(Some(explorer), &batch.order)
                .await
                .map_err(of_hot)?;
            let mut draft = noted_draft_body(wallet, &preview.review)?.1.0;
            body.warnings = std::mem::take(&mut draft.warnings);
            body.draft = Some(draft);
        } else {
            let paid = wallet
                .pay(explorer, &batch.order, sleep_until(deadline))
                .await?;
            body.payment = Some(payment_body(&paid));
        }
        hot.payouts().keep_due(&batch).await;
        body.payouts = batch.payouts;
        Ok(body)
    })
}

/// Syncs a wallet, then selects a batch and describes it without paying it.
pub(crate) async fn preview_batch(
    state: &AppState,
    wallet: &OpenWallet,
    batch: BoxFuture<'_, Result<Option<Batch<'_>>, HotError>>,
) -> Result<PayoutBatch, ApiError> {
    wallet.refresh(state.wallets.explorer()).await?;
    let mut body = PayoutBatch::default();
    if let Some(batch) = batch.await.map_err(of_hot)? {
        body.preview = Some(
            wallet
                .hot()
                .dry_run(state.wallets.explorer(), &batch.order)
                .await
                .map_err(of_hot)?,
        );
        body.payouts = batch.payouts;
    }
    Ok(body)
}
