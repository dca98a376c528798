//! What the wallet still owes. A sweep keeps that much, and a shortfall is what the coins lack for it.

use synod_wallet_core::bitcoin::{Amount, FeeRate};

use super::{Instruction, state::State};

/// The size of the largest output of a payout.
const OUTPUT_VB: u64 = 43;
/// The size of a batch without payouts and inputs, with its change and the later input that spends it.
const BATCH_VB: u64 = 200;
/// The size of a data output with the longest reference.
const REFERENCE_VB: u64 = 60;

/// Payouts that are alike, and are all queued or all in one batch.
#[derive(Debug, Clone, Copy)]
pub struct PayoutGroup {
    /// That of their batch, or `Queued`.
    pub state: State,
    /// What their owners want.
    pub instruction: Instruction,
    /// Whether they exceed the limits of their tokens.
    pub awaits_approval: bool,
    /// Their number.
    pub count: u64,
    /// How many of them have a reference.
    pub referenced: u64,
    /// The sum of their amounts.
    pub sum: Amount,
}

impl PayoutGroup {
    /// Returns whether the spendable coins have yet to pay them. A batch that has not failed has its coins already.
    pub fn is_owed(&self) -> bool {
        self.instruction == Instruction::Pay
            && !self.awaits_approval
            && self.state <= State::Suspended
    }

    /// Returns whether their batch has failed, and they can be neither counted as paid nor refunded.
    pub fn has_failed(&self) -> bool {
        self.state == State::Suspended || (self.state == State::Cancelled && self.is_owed())
    }
}

/// Returns the effective balance that pays what is owed, with the fees. A payout with a reference counts with a batch of its own,
/// which it needs if its address repeats or the network relays little data.
pub fn owed(groups: &[PayoutGroup], batch_size: u32, fee_rate: FeeRate) -> Amount {
    let costs = groups.iter().filter(|it| it.is_owed()).map(|it| {
        let batches = it.referenced + (it.count - it.referenced).div_ceil(batch_size.max(1).into());
        let size = it.count * OUTPUT_VB + it.referenced * REFERENCE_VB + batches * BATCH_VB;
        it.sum + fee_rate.fee_vb(size).unwrap_or(Amount::MAX_MONEY)
    });
    Amount::from_sat(costs.map(Amount::to_sat).fold(0, u64::saturating_add)).min(Amount::MAX_MONEY)
}

#[cfg(test)]
mod tests {
    use super::{Instruction::*, State::*, *};

    fn group(state: State, count: u64) -> PayoutGroup {
        PayoutGroup {
            state,
            instruction: Pay,
            awaits_approval: false,
            count,
            referenced: 0,
            sum: Amount::from_sat(10_000),
        }
    }

    #[test]
    fn queued_and_failed_payouts_are_owed_unless_they_are_held_or_cancelled() {
        for (state, instruction, awaits_approval, is_owed, has_failed) in [
            (Queued, Pay, false, true, false),
            (Queued, Pay, true, false, false),
            (Queued, Hold, false, false, false),
            (Queued, Cancel, false, false, false),
            (Suspended, Pay, false, true, true),
            (Suspended, Cancel, false, false, true),
            (Cancelled, Pay, false, true, true),
            (Cancelled, Cancel, false, false, false),
            (Draft, Pay, false, false, false),
            (Unsent, Pay, false, false, false),
            (Pending, Pay, false, false, false),
            (Confirmed, Pay, false, false, false),
        ] {
            let group = PayoutGroup {
                instruction,
                awaits_approval,
                ..group(state, 1)
            };
            assert_eq!(
                (group.is_owed(), group.has_failed()),
                (is_owed, has_failed),
                "{group:?}"
            );
        }
    }

    #[test]
    fn each_batch_and_each_retry_has_its_own_fee() {
        for (groups, expected) in [
            (vec![group(Pending, 1)], 0),
            (vec![group(Queued, 2)], 10_000 + 2 * 43 + 200),
            (vec![group(Queued, 3)], 10_000 + 3 * 43 + 400),
            (
                vec![PayoutGroup {
                    referenced: 2,
                    ..group(Queued, 4)
                }],
                10_000 + 4 * 43 + 2 * 60 + 600,
            ),
            (
                vec![group(Queued, 1), group(Suspended, 1)],
                20_000 + 2 * 43 + 400,
            ),
        ] {
            assert_eq!(
                owed(&groups, 2, FeeRate::BROADCAST_MIN).to_sat(),
                expected,
                "{groups:?}"
            );
        }
    }
}
