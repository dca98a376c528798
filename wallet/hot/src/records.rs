//! Writing key-value records, for the command line and the service: check, send, wait for the outcome.

mod check;
mod error;
mod order;
mod request;
mod writers;

use synod_api::{
    records::{RecordState, RecordStore, RecordWrite, WriteOutcome},
    wallet::SpendPreview,
};
use synod_records::Payload;
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{Address, FeeRate, ScriptBuf},
    psbt::{Overrides, Signer},
};
use tokio::time::{Instant, timeout_at};

use self::check::Step;
pub use self::{
    error::RecordError,
    request::{batch, check_key, scripts},
    writers::WritersEdit,
};
use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Paid, RecordOrder},
    request::Request,
    responses::txid_hex,
};

/// How often a write is checked again because of other writes; then the wallet counts as busy.
const MAX_ROUNDS: usize = 1000;

/// A write, and how it is made.
#[derive(Debug, Clone)]
pub struct WriteRequest {
    /// The operations to write.
    pub payload: Payload,
    /// How a change of writers relates to the current list.
    pub edit: WritersEdit,
    /// The state to wait for; by default the one in which reads see the write, or `confirmed` if it has conditions.
    pub wait: Option<RecordState>,
    /// The fee rate.
    pub fee_rate: FeeRate,
    /// The fee rate unless it is an estimate; it is compared when the request id is reused.
    pub given_fee_rate: Option<FeeRate>,
    /// The safety rules that are waived.
    pub overrides: Overrides,
    /// The idempotency key.
    pub request_id: Option<String>,
}

/// A write in progress.
pub struct Writing<'a> {
    wallet: &'a HotWallet,
    explorer: &'a Explorer,
    payload: Payload,
    edit: WritersEdit,
    order: RecordOrder,
    wait: RecordState,
    /// The result of [`Self::prefetch`].
    prefetched: Option<Result<Option<RecordStore>, RecordError>>,
}

/// Returns the address as which a wallet writes.
pub fn writer(wallet: &HotWallet) -> Result<Address, RecordError> {
    Ok(wallet.descriptors().address_at(KeychainKind::External, 0)?)
}

impl<'a> Writing<'a> {
    /// Checks a request against the limits of the format.
    pub async fn new(
        wallet: &'a HotWallet,
        explorer: &'a Explorer,
        request: WriteRequest,
    ) -> Result<Self, RecordError> {
        let payload = request.payload;
        let edit = request.edit;
        let script = ScriptBuf::from(payload.to_script()?);
        let purpose = RecordOrder::purpose(&script, &edit.request());
        let order = RecordOrder {
            script,
            fee_rate: request.fee_rate,
            overrides: request.overrides,
            request: Request::new(request.request_id, purpose)
                .with_fee_rate(request.given_fee_rate),
            writers_read_at: None,
        };
        let wait = match (request.wait, payload.conditions()) {
            (Some(wait), _) => wait,
            (None, []) => Box::pin(explorer.visible_state()).await,
            (None, _) => RecordState::Confirmed,
        };
        Ok(Self {
            wallet,
            explorer,
            payload,
            edit,
            order,
            wait,
            prefetched: None,
        })
    }

    /// Returns what identifies this request when it is repeated.
    pub fn request(&self) -> Request {
        self.order.request.clone()
    }

    /// Replaces the fee rate.
    pub fn set_fee_rate(&mut self, fee_rate: FeeRate) {
        self.order.fee_rate = fee_rate;
    }

    /// Reads the store ahead of [`Self::send`], so that the caller can sync the wallet meanwhile.
    pub async fn prefetch(&mut self) {
        if !self.edit.is_conditional() {
            self.prefetched = Some(self.read_store().await);
        }
    }

    /// Sends the write, unless it would be ignored or was sent before under its request id. It waits for earlier writes and
    /// for the network until a future of `deadline` ends.
    pub async fn send<D: Future<Output = ()>>(
        &mut self,
        keys: &impl Signer,
        deadline: impl Fn() -> D,
    ) -> Result<Paid, RecordError> {
        let (wallet, explorer) = (self.wallet, self.explorer);
        let mut has_waited = false;
        for _ in 0..MAX_ROUNDS {
            let step = self.next_step(has_waited).await;
            if let Ok(Step::Send) = step {
                let sent = wallet
                    .send_record(keys, explorer, &self.order, &deadline)
                    .await;
                if matches!(sent, Err(HotError::Build(_) | HotError::Held(..)))
                    && wallet
                        .read_recent(|state| {
                            self.order
                                .is_outdated(|store, since| state.has_changed_writers(store, since))
                        })
                        .await?
                {
                    continue;
                }
                return Ok(sent?);
            }
            // Correctness: the check may have failed because this very request has taken effect.
            if let Some(earlier) = wallet
                .repeat(explorer, &self.order.request, deadline())
                .await?
            {
                return Ok(earlier);
            }
            if let Step::Wait(earlier) = step? {
                has_waited |= self.wait_for(&earlier, deadline()).await?;
            }
        }
        Err(HotError::Busy.into())
    }

    /// Checks the write and describes its transaction, without waiting for earlier writes.
    pub async fn dry_run(&mut self) -> Result<SpendPreview, RecordError> {
        self.next_step(false).await?;
        Ok(self
            .wallet
            .dry_run_record(self.explorer, &self.order)
            .await?)
    }

    /// Like [`Self::send`] for a write without a request id, but returns `None` instead of waiting for earlier writes.
    pub async fn try_send<D: Future<Output = ()>>(
        &mut self,
        keys: &impl Signer,
        deadline: impl Fn() -> D,
    ) -> Result<Option<Paid>, RecordError> {
        match self.next_step(false).await? {
            Step::Send => self
                .wallet
                .send_record(keys, self.explorer, &self.order, deadline)
                .await
                .map(Some)
                .map_err(RecordError::Wallet),
            Step::Wait(_) => Ok(None),
        }
    }

    /// Waits until a sent write has been applied in the requested state.
    pub async fn outcome(
        &self,
        paid: &Paid,
        deadline: Instant,
    ) -> Result<RecordWrite, RecordError> {
        let version = txid_hex(paid.txid);
        if let Some(reason) = &paid.unsent {
            return Err(RecordError::Unsent(paid.txid, reason.to_string()));
        }
        let undecided = |reason: &str| RecordError::Undecided(paid.txid, reason.to_owned());
        let wait_ms = self.explorer.long_poll_ms();
        loop {
            let asked = timeout_at(
                deadline,
                self.explorer.record_write(version, self.wait, wait_ms),
            );
            let write = match asked.await {
                Ok(Ok(write)) => write,
                Ok(Err(error)) => return Err(undecided(&error.to_string())),
                Err(_) => return Err(undecided(&Box::pin(self.missing_with_cause()).await)),
            };
            match (write.outcome, write.state) {
                (_, state) if state < self.wait => {}
                (WriteOutcome::Applied, _) => return Ok(write),
                (_, RecordState::Pending) => {
                    let reason =
                        "it lost against another pending write, and the next block decides";
                    return Err(undecided(reason));
                }
                (outcome, _) => return Err(self.refusal(outcome)),
            }
        }
    }

    /// Adds what the explorer knows of a network that makes no progress.
    async fn missing_with_cause(&self) -> String {
        const LIMIT: std::time::Duration = std::time::Duration::from_millis(250);
        match tokio::time::timeout(LIMIT, self.explorer.notice()).await {
            Ok(Some(cause)) => format!("{} ({})", self.missing(), cause.trim_end_matches('.')),
            _ => self.missing().to_owned(),
        }
    }

    fn missing(&self) -> &'static str {
        match self.wait {
            RecordState::Pending => "the explorer did not respond in time",
            RecordState::Confirmed => "no block has included it yet",
            RecordState::Final => "no final block has included it yet",
        }
    }

    fn store(&self) -> &str {
        self.payload.store().unwrap_or_default()
    }
}
