//! The steps that all spending routes share. A route calls [`Spend::repeat_or_sync`], makes its order from the synced wallet, and
//! passes that to [`Spend::respond`].

use axum::response::{IntoResponse, Response};
use futures_util::future::BoxFuture;
use synod_service::ApiError;
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{Order, Paid},
    request::Request,
};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{
    AppState, OpenWallet, WalletsError,
    block_wait::BlockWait,
    bodies::{broadcast_deadline, paid_body},
    dry_run::preview,
    error::{of_hot, of_hot_without_blocks},
};

/// A request to spend from a wallet.
pub(crate) struct Spend<'a> {
    wallet: &'a OpenWallet,
    explorer: &'a Explorer,
    request: Request,
    pub(crate) deadline: Instant,
    wait: Option<BlockWait<'a>>,
    /// Whether the network makes blocks only on request.
    is_manual: bool,
}

impl<'a> Spend<'a> {
    pub(crate) fn new(state: &'a AppState, wallet: &'a OpenWallet, request: Request) -> Self {
        Self {
            wallet,
            explorer: state.wallets.explorer(),
            request,
            deadline: broadcast_deadline(state).deadline(),
            wait: None,
            is_manual: state.wallets.local_network.is_manual,
        }
    }

    /// Syncs and pays through another client, such as that of [`Explorer::expecting_fee_rate`].
    pub(crate) fn with_explorer(self, explorer: &'a Explorer) -> Self {
        Self { explorer, ..self }
    }

    /// Lets the payment wait for a block.
    pub(crate) fn with_wait(self, wait: Option<BlockWait<'a>>) -> Self {
        Self { wait, ..self }
    }

    /// The first step: returns the payment of a repeated request, or else syncs the wallet. A dry run repeats nothing.
    pub(crate) fn repeat_or_sync(
        &self,
        is_dry_run: bool,
    ) -> BoxFuture<'_, Result<Option<Paid>, ApiError>> {
        Box::pin(async move {
            if !is_dry_run && let Some(paid) = self.repeat().await? {
                return Ok(Some(paid));
            }
            self.wallet.refresh(self.explorer).await?;
            Ok(None)
        })
    }

    /// The last step: responds with the payment of the order that the route has made, or in a dry run with its preview.
    pub(crate) fn respond(
        self,
        order: Result<Order, ApiError>,
        is_dry_run: bool,
    ) -> BoxFuture<'a, Result<Response, ApiError>> {
        Box::pin(async move {
            if is_dry_run {
                return preview(self.wallet, self.explorer, &order?).await;
            }
            Ok(paid_body(&self.pay(order).await?).into_response())
        })
    }

    /// Pays an order as the request that was looked up.
    pub(crate) fn pay(
        self,
        order: Result<Order, ApiError>,
    ) -> BoxFuture<'a, Result<Paid, ApiError>> {
        Box::pin(async move {
            let order = match order {
                Ok(order) => order.with_request(self.request),
                // A concurrent copy of this request may have spent what the order needs.
                Err(error) => return self.repeat().await?.ok_or(error),
            };
            let (wallet, explorer, deadline) = (self.wallet, self.explorer, self.deadline);
            let paid = match self.wait {
                Some(wait) => Box::pin(wait.pay(wallet, explorer, order, deadline)).await,
                None => wallet.pay(explorer, &order, sleep_until(deadline)).await,
            };
            paid.map_err(|error| match error {
                WalletsError::Hot(error) if self.is_manual => of_hot_without_blocks(error),
                error => error.into(),
            })
        })
    }

    /// Returns the payment of a repeated request, also if the wallet is locked or cannot be synced.
    pub(crate) fn repeat(&self) -> BoxFuture<'_, Result<Option<Paid>, ApiError>> {
        Box::pin(async move {
            let hot = self.wallet.hot();
            if hot
                .find_request(&self.request)
                .await
                .map_err(of_hot)?
                .is_none()
            {
                return Ok(None);
            }
            let synced = match timeout_at(self.deadline, self.wallet.refresh(self.explorer)).await {
                Ok(synced) => synced.map_err(ApiError::from),
                Err(_) => Err(of_hot(self.explorer.timed_out().into())),
            };
            match hot
                .repeat(self.explorer, &self.request, sleep_until(self.deadline))
                .await
            {
                Ok(Some(paid)) => Ok(Some(self.wallet.announce_payment(paid).await)),
                // Only a synced wallet can tell that nothing was paid.
                unpaid => synced.and(unpaid.map_err(of_hot)),
            }
        })
    }
}
