//! `Prefer: wait=N`: a payment that nodes would refuse until the next block waits for that block before it is signed.

use std::time::Duration;

use axum::http::HeaderMap;
use synod_service::preference;
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{HotError, Order, Paid},
};
use tokio::time::{Instant, sleep, sleep_until};

use crate::{AppState, OpenWallet, WalletsError};

/// The pause between two syncs of a wallet whose payments wait.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The time for which a request lets its payment wait.
#[derive(Clone, Copy)]
pub(crate) struct BlockWait<'a> {
    state: &'a AppState,
    until: Instant,
}

impl<'a> BlockWait<'a> {
    /// Reads the header. A malformed preference is ignored, as RFC 7240 requires.
    pub(crate) fn of(state: &'a AppState, headers: &HeaderMap) -> Option<Self> {
        let wanted = Duration::from_secs(preference(headers, "wait")?.parse().ok()?);
        // This leaves time to sign and send before the `broadcast_deadline`.
        let until = Instant::now() + wanted.min(state.request_timeout * 2 / 3);
        Some(Self { state, until })
    }

    /// As [`OpenWallet::pay`]. When the time is over, the payment is submitted like one that cannot wait.
    pub(crate) async fn pay(
        self,
        wallet: &OpenWallet,
        explorer: &Explorer,
        mut order: Order,
        deadline: Instant,
    ) -> Result<Paid, WalletsError> {
        loop {
            let height = wallet.unless_closed(wallet.hot().height().await.map_err(Into::into))?;
            order.can_wait = Instant::now() < self.until;
            let error = match wallet.pay(explorer, &order, sleep_until(deadline)).await {
                Err(error @ WalletsError::Hot(HotError::ChainFull)) => error,
                result => return result,
            };
            let Ok(_slot) = self.state.waiting_payments.try_acquire() else {
                return Err(error);
            };
            tokio::select! {
                biased;
                () = wallet.closed().stopping() => return Err(WalletsError::NotFound(wallet.hot().name().to_owned())),
                result = next_block(wallet, explorer, height) => wallet.unless_closed(result)?,
                () = sleep_until(self.until) => {}
                () = self.state.shutdown.stopping() => return Err(error),
            }
        }
    }
}

/// Waits until the wallet has left a height. One payment polls, and the others follow it in the order of their arrival.
async fn next_block(
    wallet: &OpenWallet,
    explorer: &Explorer,
    height: u32,
) -> Result<(), WalletsError> {
    let _polling = wallet.block_poll.lock().await;
    while wallet.hot().height().await? == height {
        sleep(POLL_INTERVAL).await;
        wallet.refresh(explorer).await?;
    }
    Ok(())
}
