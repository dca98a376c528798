//! Stake of a hot or watch-only wallet: finding it, and making transactions that move it.

mod find;

use std::future::pending;

use serde_json::json;
use synod_wallet_core::{
    bitcoin::OutPoint,
    keys::AccountKeys,
    psbt::{Overrides, Review},
    stake::StakeCoin,
    wallet::StakePlan,
};

pub use self::find::{MAX_STAKE_TRANSACTIONS, SlashedStake, Stake, StakeEntry, stake_sat};
use super::{HotError, HotWallet, Order, Paid};
use crate::{explorer::Explorer, store::PaymentRow};

impl Order {
    /// Returns the order that builds a stake transaction.
    pub fn of_stake(plan: StakePlan, overrides: Overrides) -> Self {
        Self::new(
            request(&plan),
            overrides,
            move |wallet, rejected| match rejected {
                Some(rejected) => wallet.build_stake_retry(&plan, rejected),
                None => wallet.build_stake(&plan),
            },
        )
    }
}

impl HotWallet {
    /// Makes, signs and sends a stake transaction; as with a payment it is durable before it is sent.
    ///
    /// # Errors
    /// As [`HotWallet::pay`].
    pub async fn pay_stake(
        &self,
        keys: &AccountKeys,
        explorer: Option<&Explorer>,
        plan: &StakePlan,
        overrides: Overrides,
    ) -> Result<Paid, HotError> {
        let order = Order::of_stake(plan.clone(), overrides);
        self.pay_order(keys, explorer, &order, pending()).await
    }

    /// Makes a PSBT of a stake transaction to be signed elsewhere; the wallet's coins in it are
    /// held for a day.
    ///
    /// # Errors
    /// When it cannot be built.
    pub async fn draft_stake(
        &self,
        plan: &StakePlan,
        overrides: Overrides,
    ) -> Result<(Review, PaymentRow), HotError> {
        let order = Order::of_stake(plan.clone(), overrides);
        let (preview, payment) = self.draft_order(&order).await?;
        Ok((preview.review, payment))
    }
}

/// The request as text, as payments have it.
fn request(plan: &StakePlan) -> String {
    let coins: Vec<OutPoint> = plan
        .action
        .coins()
        .iter()
        .map(StakeCoin::outpoint)
        .collect();
    json!({"stake": plan.action.tag(), "coins": coins}).to_string()
}
