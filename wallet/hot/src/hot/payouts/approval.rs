//! Deciding on the payouts that exceed the limits of their tokens (ADR 33).

use synod_api::wallet::{Payout, PayoutDecision};

use super::{PayoutError, Payouts};
use crate::{
    explorer::Explorer,
    hot::HotError,
    request::{Caller, Instruction},
};

/// # Errors
/// When the database fails.
impl Payouts<'_> {
    /// Approves a payout, which exempts it from its token's limits and releases it in a copy, or rejects and cancels a held one. Repeating a decision has
    /// no effect; a decision that is no longer possible fails.
    pub async fn decide(
        self,
        id: i64,
        approved: bool,
        caller: &Caller,
        explorer: &Explorer,
    ) -> Result<Payout, HotError> {
        let mut decision = PayoutDecision::default();
        (decision.approved, decision.decided_at) = (approved, self.hot.now().network);
        decision.decided_by = caller.token();
        if approved {
            self.hot.store.limit_revoked(id).await?;
            self.hot
                .release_stored(&self.row(id).await?.request)
                .await?;
            self.hot.store.withdraw_approvals(&[id]).await?;
        }
        self.hot.store.decide(id, &decision).await?;
        let row = self.row(id).await?;
        let is_ending = row.request.instruction == Instruction::Cancel
            || row.decision.is_some_and(|it| !it.approved);
        match (approved, is_ending) {
            (true, false) if row.hold.is_none() => self.find(id, Some(explorer)).await,
            (false, true) => self.cancel(id, caller, Some(explorer)).await,
            _ => Err(PayoutError::NotHeld(id).into()),
        }
    }

    /// Returns the held payouts that are due to be cancelled. Sync first: a restored copy lacks later approvals.
    pub async fn ended_holds(self) -> Result<Vec<i64>, HotError> {
        Ok(self.hot.store.ended_holds().await?)
    }

    /// Holds the queued payouts of all tokens but some.
    pub async fn hold_tokens_except(self, valid: &[String]) -> Result<(), HotError> {
        for token in self.hot.store.paying_tokens().await? {
            if !valid.contains(&token) {
                self.hold_token(&token).await?;
            }
        }
        Ok(())
    }

    /// Holds the queued payouts of a token that is being revoked.
    pub async fn hold_token(self, id: &str) -> Result<(), HotError> {
        Ok(self.hot.store.hold_token(id).await?)
    }
}
