//! Operations that the programs make in several steps.

use synod_wallet_core::{
    keys::AccountKeys,
    psbt::{Overrides, Review},
    wallet::StakePlan,
};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{AmendRequest, HotError, HotWallet, Order, Paid, Preview},
    store::PaymentRow,
};

/// The steps of a command in one call.
pub(crate) trait Shortcuts {
    async fn pay_as_shown(
        &self,
        keys: &AccountKeys,
        explorer: Option<&Explorer>,
        shown: (Preview, Overrides),
    ) -> Result<Option<Paid>, HotError>;
    async fn preview_amendment(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<Preview, HotError>;
    async fn draft_amendment(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<(Review, PaymentRow), HotError>;
    async fn draft_stake(
        &self,
        plan: &StakePlan,
        overrides: Overrides,
    ) -> Result<(Review, PaymentRow), HotError>;
}

impl Shortcuts for HotWallet {
    async fn pay_as_shown(
        &self,
        keys: &AccountKeys,
        explorer: Option<&Explorer>,
        (shown, overrides): (Preview, Overrides),
    ) -> Result<Option<Paid>, HotError> {
        let Some(ready) = self.resume(shown).await? else {
            return Ok(None);
        };
        ready
            .send(keys, overrides, explorer, std::future::pending())
            .await
            .map(Some)
    }

    async fn preview_amendment(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<Preview, HotError> {
        self.preview_order(&self.amendment(explorer, request).await?)
            .await
    }

    async fn draft_amendment(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<(Review, PaymentRow), HotError> {
        let (preview, payment) = self
            .draft_order(&self.amendment(explorer, request).await?)
            .await?;
        Ok((preview.review, payment))
    }

    async fn draft_stake(
        &self,
        plan: &StakePlan,
        overrides: Overrides,
    ) -> Result<(Review, PaymentRow), HotError> {
        let (preview, payment) = self
            .draft_order(&Order::of_stake(plan.clone(), overrides))
            .await?;
        Ok((preview.review, payment))
    }
}
