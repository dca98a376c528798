//! Operations that the programs make in several steps.

use std::future::pending;

use synod_wallet_core::{
    bitcoin::FeeRate,
    keys::AccountKeys,
    psbt::{Overrides, Review},
    wallet::{Funding, Recipient, StakePlan},
};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{AmendRequest, HotError, HotWallet, Order, Paid, Preview},
    request::ParsedPayment,
    store::PaymentRow,
};

/// The input of a payment, which a test can change before it pays.
#[derive(Debug, Clone)]
pub(crate) struct TestPayment {
    pub(crate) recipients: Vec<Recipient>,
    pub(crate) fee_rate: FeeRate,
    pub(crate) funding: Funding,
    pub(crate) request_id: Option<String>,
    pub(crate) overrides: Overrides,
}

impl TestPayment {
    fn order(&self) -> Order {
        let it = self.clone();
        let mut parsed = ParsedPayment::new(it.request_id, it.recipients, it.funding, None);
        // As with `--retry`.
        parsed.request.is_single = false;
        Order::of_payment(parsed, it.fee_rate, it.overrides)
    }
}

/// The steps of a command in one call.
pub(crate) trait Shortcuts {
    async fn pay(
        &self,
        keys: &AccountKeys,
        explorer: Option<&Explorer>,
        payment: &TestPayment,
    ) -> Result<Paid, HotError>;
    async fn preview(&self, payment: &TestPayment) -> Result<Preview, HotError>;
    async fn draft(&self, payment: &TestPayment) -> Result<(Review, PaymentRow), HotError>;
    async fn amend(
        &self,
        keys: &AccountKeys,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<Paid, HotError>;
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
    async fn pay(
        &self,
        keys: &AccountKeys,
        explorer: Option<&Explorer>,
        payment: &TestPayment,
    ) -> Result<Paid, HotError> {
        self.pay_order(keys, explorer, &payment.order(), pending())
            .await
    }

    async fn preview(&self, payment: &TestPayment) -> Result<Preview, HotError> {
        self.preview_order(None, &payment.order()).await
    }

    async fn draft(&self, payment: &TestPayment) -> Result<(Review, PaymentRow), HotError> {
        let (preview, row) = self.draft_order(None, &payment.order()).await?;
        Ok((preview.review, row))
    }

    async fn amend(
        &self,
        keys: &AccountKeys,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<Paid, HotError> {
        let order = self.amendment(explorer, request).await?;
        self.pay_order(keys, explorer, &order, pending()).await
    }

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
            .send(keys, overrides, explorer, pending())
            .await
            .map(Some)
    }

    async fn preview_amendment(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<Preview, HotError> {
        self.preview_order(None, &self.amendment(explorer, request).await?)
            .await
    }

    async fn draft_amendment(
        &self,
        explorer: Option<&Explorer>,
        request: &AmendRequest,
    ) -> Result<(Review, PaymentRow), HotError> {
        let (preview, payment) = self
            .draft_order(None, &self.amendment(explorer, request).await?)
            .await?;
        Ok((preview.review, payment))
    }

    async fn draft_stake(
        &self,
        plan: &StakePlan,
        overrides: Overrides,
    ) -> Result<(Review, PaymentRow), HotError> {
        let (preview, payment) = self
            .draft_order(None, &Order::of_stake(plan.clone(), overrides))
            .await?;
        Ok((preview.review, payment))
    }
}
