//! The payout queue (ADR 21): requests are stored (`intake`), chosen by a pure function (`selection`), paid together by an
//! ordinary order (`batch`), and then have the state of that payment (`status`).

mod approval;
mod batch;
mod build;
mod choice;
mod fees;
mod file;
mod intake;
mod rescue;
mod selection;
pub(super) mod status;
mod surplus;

use synod_api::wallet::{ConfigurePayouts, Payout, PayoutQueue, PayoutSettings, PayoutState};
use synod_wallet_core::{
    ErrorKind,
    amount::parse_fee_rate,
    bitcoin::{FeeRate, Txid},
    wallet::MAX_RECIPIENTS,
};
use synod_wallet_rules::decide::Hold;
use tokio::sync::Mutex;

pub use self::{
    batch::{Batch, BatchOptions},
    choice::Conditions,
    file::{FileError, QueuedFile},
    rescue::{Remedy, Rescue},
    surplus::Surplus,
};
pub(super) use self::{build::build_batch, selection::Limits, surplus::build_sweep};
use super::{HotError, HotWallet, RecentWallet, restore::payouts::unclaimed_outputs};
use crate::{
    explorer::{Explorer, ExplorerError},
    request::Caller,
    responses::txid_hex,
    store::{MAX_QUEUED_PAYOUTS, PayoutRow, approvals::MAX_TOKEN_PAYOUTS},
};

/// The largest metadata of a payout, in bytes of JSON.
const MAX_METADATA_BYTES: usize = 4096;

/// Why a request about payouts or a reconciliation failed.
#[derive(Debug, thiserror::Error)]
pub enum PayoutError {
    /// The output would be of a type that could make a whole batch invalid.
    #[error("a payout needs a P2PKH, P2SH, P2WPKH, P2WSH or P2TR address")]
    Address,
    /// The amount is below this number of satoshis.
    #[error("the amount is below the dust limit of {0} sat for this address")]
    Dust(u64),
    /// The metadata is too large.
    #[error("the metadata of a payout has at most {MAX_METADATA_BYTES} bytes of JSON")]
    Metadata,
    /// The queue has [`MAX_QUEUED_PAYOUTS`].
    #[error(
        "the payout queue is full ({MAX_QUEUED_PAYOUTS} payouts, or {MAX_TOKEN_PAYOUTS} of a limited token); retry after its next batch"
    )]
    QueueFull,
    /// The coins that could pay a batch are at the end of long unconfirmed chains.
    #[error(
        "the wallet's coins depend on too many unconfirmed transactions; wait for a block, or raise the fee of the last batch"
    )]
    ChainFull,
    /// The payout with this id needs more inputs than a batch can have.
    #[error(
        "payout {0} needs more coins than fit into one transaction or PSBT; consolidate them, or cancel it and queue smaller payouts"
    )]
    TooLarge(i64),
    /// No batch can carry the reference of the payout with this id.
    #[error(
        "no batch can carry the reference of payout {0}; raise the network's max_data_bytes, or cancel the payout"
    )]
    Reference(i64),
    /// The commit that included the payout failed or was interrupted.
    #[error("the payout may not have been stored; retry with the same idempotency key")]
    Undecided,
    /// There is no payout with this id.
    #[error("payout {0} not found")]
    NotFound(i64),
    /// A payout that was to be cancelled is in a batch that has confirmed or still can.
    #[error(
        "payout {0} is in a batch that has confirmed or still can, so do not refund it yet; it will not be retried, and becomes \
         cancelled once the transactions that conflict with its batch are final (under pow: have 6 confirmations)"
    )]
    Batched(i64),
    /// A payout that was to be retried has not failed.
    #[error(
        "payout {0} has not failed, or is to be cancelled; a batch is retried through one of its failed payouts"
    )]
    NotFailed(i64),
    /// This transaction from another program has replaced a batch, and pays some of its recipients.
    #[error(
        "transaction {0} replaced the batch and pays some of its recipients; cancel the other payouts, and queue them again once they are `cancelled`"
    )]
    PartlyPaid(Txid),
    /// A payout that was to be approved or rejected is not waiting for that decision.
    #[error("payout {0} is not held; it may have been decided or cancelled, or have expired")]
    NotHeld(i64),
    /// A fee would take this payout beyond a limit of its token, or that token was revoked.
    #[error("nothing was signed, because payout {0} needs approval: {1}")]
    OverLimit(i64, String),
    /// A limited token was to cancel the payout of another caller.
    #[error("payout {0} was not requested by this token; a limited token cancels only its own")]
    Foreign(i64),
    /// A restore was to end while this step is open.
    #[error(
        "the restore cannot end, because this step is open: {0}; `synod-wallet reconcile` or GET /v1/wallets/{{name}}/reconciliation \
         lists the open steps"
    )]
    StepOpen(String),
    /// A copy was declared to be the newest state of its wallet, which is false for this reason.
    #[error(
        "the wallet cannot be taken for the newest copy, because {0}; follow the steps of its restore"
    )]
    NotNewest(String),
    /// A batch that was to be dismissed has the output of this payout.
    #[error(
        "transaction {0} cannot be dismissed, because it has paid payout {1}; repeat or approve that payout"
    )]
    PaidPayout(Txid, i64),
    /// A date cannot be read.
    #[error("expected a UTC date or time, such as 2026-12-21 or 2026-12-21T20:32")]
    Date,
    /// A payment was repeated with `restored=true`, although the wallet is not being reconciled.
    #[error(
        "the wallet is not being reconciled; begin with PUT /v1/wallets/{{name}}/payout-queue?restored=true"
    )]
    NotRestored,
    /// A spend that was to be dismissed pays the same as this stored transaction.
    #[error(
        "transaction {0} cannot be dismissed, because it pays the same as the stored transaction {1}; repeat that request as \
         in docs/wallet-restore.md, or abandon the stored transaction if its request cannot be matched"
    )]
    DuplicateSpend(Txid, Txid),
    /// The requested address index exceeds this maximum.
    #[error("the address index is too far ahead; request {0} first, and continue in steps")]
    AddressIndex(u32),
    /// The batch size is out of range.
    #[error("the batch size must be 1 to {MAX_RECIPIENTS}")]
    BatchSize,
    /// The fee rate is invalid.
    #[error("the fee rate must be 0.001 to 100000000 sat/vB")]
    FeeRate,
}

impl PayoutError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Address => "payout-address",
            Self::Dust(_) => "dust",
            Self::Metadata => "metadata-too-large",
            Self::QueueFull => "payout-queue-full",
            Self::ChainFull => "payout-chain-full",
            Self::TooLarge(_) => "tx-too-large",
            Self::Reference(_) => "references-too-large",
            Self::Undecided => "payout-undecided",
            Self::NotFound(_) => "payout-not-found",
            Self::Batched(_) => "payout-batched",
            Self::NotFailed(_) => "payout-not-failed",
            Self::PartlyPaid(_) => "payout-partly-paid",
            Self::NotHeld(_) => "payout-not-held",
            Self::OverLimit(..) => "payout-over-limit",
            Self::Foreign(_) => "insufficient-scope",
            Self::NotRestored => "not-restored",
            Self::StepOpen(_) => "restore-open",
            Self::NotNewest(_) => "not-newest",
            Self::Date => "date-malformed",
            Self::DuplicateSpend(..) | Self::PaidPayout(..) => "duplicate-spend",
            Self::AddressIndex(_) => "address-index",
            Self::BatchSize => "batch-size",
            Self::FeeRate => "fee-rate",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Address | Self::Dust(_) | Self::Metadata => ErrorKind::InvalidData,
            Self::Undecided => ErrorKind::Unsent,
            Self::NotFound(_) => ErrorKind::NotFound,
            Self::AddressIndex(_) | Self::BatchSize | Self::FeeRate | Self::Date => {
                ErrorKind::Usage
            }
            Self::Batched(_)
            | Self::NotFailed(_)
            | Self::NotHeld(_)
            | Self::OverLimit(..)
            | Self::PartlyPaid(_)
            | Self::StepOpen(_)
            | Self::NotNewest(_)
            | Self::NotRestored => ErrorKind::Conflict,
            Self::QueueFull
            | Self::ChainFull
            | Self::TooLarge(_)
            | Self::Reference(_)
            | Self::Foreign(_)
            | Self::DuplicateSpend(..)
            | Self::PaidPayout(..) => ErrorKind::Refused,
        }
    }
}

/// What the callers in one process share.
#[derive(Debug, Default)]
pub(super) struct Shared {
    intake: intake::Intake,
    /// Held from the selection of a batch to its result, and taken before the turn. It only avoids wasted work: the database
    /// refuses a batch whose payouts have changed.
    pub(super) batching: Mutex<()>,
}

/// The payouts of a wallet, and their queue.
#[derive(Debug, Clone, Copy)]
pub struct Payouts<'w> {
    pub(super) hot: &'w HotWallet,
    pub(super) shared: &'w Shared,
}

impl HotWallet {
    /// Returns its payouts.
    pub fn payouts(&self) -> Payouts<'_> {
        Payouts {
            hot: self,
            shared: &self.payouts,
        }
    }
}

/// # Errors
/// Each operation fails with a [`PayoutError`], or when the database fails.
impl Payouts<'_> {
    /// Returns the length and the settings of the payout queue.
    pub async fn queue(self) -> Result<PayoutQueue, HotError> {
        let mut queue = self.hot.store.payout_queue().await?;
        if queue.restored {
            (queue.due_at, queue.error) = (None, Some(Hold::Queue.to_string()));
        }
        Ok(queue)
    }

    /// As [`Self::queue`]; the queue's `error` also reports problems of batches that are already signed.
    pub async fn describe_queue(
        self,
        explorer: Option<&Explorer>,
    ) -> Result<PayoutQueue, HotError> {
        let unexplained = self.review_holds().await?;
        let mut queue = self.queue().await?;
        queue.unexplained_spends = unexplained.iter().map(|it| txid_hex(it.txid)).collect();
        queue.unclaimed_outputs = unclaimed_outputs(&unexplained);
        queue.ticker = self.hot.ticker().map(|it| it.to_string());
        queue.shortfall_sat = self.shortfall(&queue, explorer).await?;
        if queue.error.is_none() {
            queue.error = self
                .hot
                .store
                .held_payouts(false)
                .await?
                .pop()
                .and_then(|it| it.error);
        }
        if queue.error.is_none() {
            queue.error = self.batch_at_limit().await?;
        }
        if queue.error.is_none() {
            queue.error = self.batch_refusal().await?;
        }
        if let (None, Some(explorer)) = (&queue.error, explorer) {
            queue.error = self.batch_below_estimate(explorer, queue.settings).await?;
        }
        Ok(queue)
    }

    /// Returns why nodes refuse a signed batch, if they refuse any.
    async fn batch_refusal(self) -> Result<Option<String>, HotError> {
        let undelivered = self.hot.read_recent(RecentWallet::undelivered).await?;
        let txids = Vec::from_iter(undelivered.iter().map(|it| it.compute_txid()));
        let locked = self.hot.lock_about(&txids).await?;
        let wallet = locked.wallet();
        for txid in txids {
            let stored = self.hot.newest_row(txid).await?.and_then(|row| row.error);
            if let Some(reason) = wallet.refusal(txid).or(stored.as_deref())
                && self
                    .is_batch(self.hot.payment_id(wallet, txid).await?)
                    .await?
            {
                return Ok(Some(format!(
                    "the network does not accept batch {txid} yet: {reason}"
                )));
            }
        }
        Ok(None)
    }

    /// Changes the given settings of the payout queue.
    pub async fn configure(self, settings: ConfigurePayouts) -> Result<(), HotError> {
        if let Some(size) = settings.batch_size
            && !(1..=MAX_RECIPIENTS).contains(&(size as usize))
        {
            return Err(PayoutError::BatchSize.into());
        }
        configured_fee_rate(settings.fee_rate_sat_vb.flatten())?;
        configured_fee_rate(settings.max_fee_rate_sat_vb.flatten())?;
        Ok(self.hot.store.update_payout_settings(settings).await?)
    }

    /// Records why a due batch was not paid. The next batch clears it.
    pub async fn explain_delay(self, reason: &str) -> Result<(), HotError> {
        Ok(self.hot.store.set_payout_error(Some(reason)).await?)
    }

    /// Returns whether a payout is in a batch or in a restored queue. It may then have been paid, so cancelling it needs a sync.
    pub async fn may_be_paid(self, id: i64) -> Result<bool, HotError> {
        Ok(self.row(id).await?.attempt.is_some() || self.hot.store.restore().await?.is_open())
    }

    /// Cancels a payout that is queued, or whose batch can no longer confirm. For any other payout this prevents further
    /// attempts, but returns an error until a refund is safe.
    pub async fn cancel(
        self,
        id: i64,
        caller: &Caller,
        explorer: Option<&Explorer>,
    ) -> Result<Payout, HotError> {
        let _batching = self.shared.batching.lock().await;
        if explorer.is_none() && self.hot.store.restore().await?.is_open() {
            return Err(ExplorerError::Offline.into());
        }
        let row = self.recovered_row(id).await?;
        if caller.limits().is_some() && row.request.token != caller.token() {
            return Err(PayoutError::Foreign(id).into());
        }
        let permit = self
            .hot
            .permits()
            .cancel(row.is_cancelled, explorer)
            .await?;
        self.hot.store.cancel(permit, &row.request).await?;
        let payout = self.find(id, explorer).await?;
        if payout.state != PayoutState::Cancelled {
            let mut attempts = Vec::new();
            if let (Some(attempt), PayoutState::Failed) = (row.attempt, payout.state) {
                attempts = self.batch_status(attempt).await?.attempts;
            }
            if matches!(payout.state, PayoutState::Queued | PayoutState::Failed) {
                self.check_unpaid(&[row], &attempts).await?;
            }
            return Err(PayoutError::Batched(id).into());
        }
        if self.queue().await?.queued == 0 {
            self.hot.store.set_payout_error(None).await?;
        }
        Ok(payout)
    }

    pub(super) async fn row(self, id: i64) -> Result<PayoutRow, HotError> {
        Ok(self
            .hot
            .store
            .find_payouts(&[id])
            .await?
            .pop()
            .ok_or(PayoutError::NotFound(id))?)
    }
}

impl Payouts<'_> {
    /// Returns the fee rate of a queue's new transactions.
    ///
    /// # Errors
    /// When the explorer or the database fails.
    pub async fn fee_rate(
        self,
        settings: PayoutSettings,
        explorer: Option<&Explorer>,
    ) -> Result<FeeRate, HotError> {
        let cap = configured_fee_rate(settings.max_fee_rate_sat_vb)?.unwrap_or(FeeRate::MAX);
        let rate = match configured_fee_rate(settings.fee_rate_sat_vb)? {
            Some(rate) => rate,
            None => self.hot.default_fee_rate(explorer).await?,
        };
        Ok(rate.min(cap))
    }
}

/// Returns the rate up to which the queue may raise a transaction. One without a fee is never raised.
fn raised_rate(fee_rate: FeeRate, cap: Option<FeeRate>) -> FeeRate {
    match cap {
        Some(cap) if fee_rate > FeeRate::ZERO => cap.max(fee_rate),
        _ => fee_rate,
    }
}

fn configured_fee_rate(sat_vb: Option<f64>) -> Result<Option<FeeRate>, PayoutError> {
    sat_vb
        .map(|rate| parse_fee_rate(&format!("{rate:.3}")).map_err(|_| PayoutError::FeeRate))
        .transpose()
}
