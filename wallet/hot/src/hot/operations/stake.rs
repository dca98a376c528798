//! Stake of a hot or watch-only wallet: finding it, and making transactions that move it.

mod earnings;
mod find;

use synod_wallet_core::{psbt::Overrides, wallet::StakePlan};

pub(in crate::hot) use self::find::SLASH_TAG;
pub use self::find::{MAX_STAKE_TRANSACTIONS, SlashedStake, Stake, StakeEntry, stake_sat};
use crate::{
    hot::{Order, Plan},
    request::{Purpose, Request},
};

impl Order {
    /// Returns the order that builds a stake transaction.
    pub fn of_stake(plan: StakePlan, overrides: Overrides) -> Self {
        let request = Request::new(None, Purpose::Stake(String::new()));
        Self::new(request, Plan::Stake(Box::new(plan)), overrides)
    }
}
