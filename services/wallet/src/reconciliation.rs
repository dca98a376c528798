//! What the steps of a restore need from the service: fresh syncs, the target of the sweep, and the tokens.

use std::sync::Arc;

use synod_api::wallet::{Reconcile, Reconciliation, TokenName};
use synod_service::ApiError;
use synod_wallet_hot::{explorer::Explorer, hot::Surroundings};

use crate::{AppState, OpenWallet, error::of_hot};

/// A synced wallet with what its restore depends on.
pub(crate) struct Restoring<'a> {
    wallet: &'a OpenWallet,
    explorer: &'a Explorer,
    sweep_target: Option<Arc<OpenWallet>>,
    tokens: Vec<TokenName>,
}

impl<'a> Restoring<'a> {
    pub(crate) async fn load(
        state: &'a AppState,
        wallet: &'a OpenWallet,
    ) -> Result<Self, ApiError> {
        let (hot, explorer) = (wallet.hot(), state.wallets.explorer());
        wallet.refresh(explorer).await?;
        let queue = hot.payouts().queue().await.map_err(of_hot)?;
        if queue.restored {
            hot.review_stake(explorer).await;
        }
        let sweep_target = match queue.sweep {
            // Without the target, its sweeps stay unexplained.
            Some(sweep) => state.wallets.find(&sweep.to).await.ok(),
            None => None,
        };
        if let Some(target) = &sweep_target {
            target.refresh(explorer).await?;
        }
        let tokens = state.wallets.tokens(hot.name()).await?.into_iter();
        Ok(Self {
            wallet,
            explorer,
            sweep_target,
            tokens: tokens.map(|it| TokenName::new(it.id, it.label)).collect(),
        })
    }

    pub(crate) async fn list(&self) -> Result<Reconciliation, ApiError> {
        let listed = self.wallet.hot().payouts().reconciliation(self.around());
        listed.await.map_err(of_hot)
    }

    pub(crate) async fn answer(&self, answers: &Reconcile) -> Result<(), ApiError> {
        let answered = self.wallet.hot().reconcile(answers, &self.tokens);
        Box::pin(answered).await.map_err(of_hot)
    }

    pub(crate) async fn end(&self) -> Result<(), ApiError> {
        let payouts = self.wallet.hot().payouts();
        let ended = payouts.finish_reconciliation(self.around());
        Box::pin(ended).await.map_err(of_hot)
    }

    fn around(&self) -> Surroundings<'_> {
        Surroundings {
            explorer: self.explorer,
            sweep_target: self.sweep_target.as_deref().map(OpenWallet::hot),
            tokens: &self.tokens,
        }
    }
}
