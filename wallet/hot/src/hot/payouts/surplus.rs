//! What a wallet has beyond the needs of its queue, or lacks for them.

use synod_api::{
    AmountSat,
    wallet::{PayoutQueue, PayoutSettings, SurplusSweep},
};
use synod_wallet_core::{
    bitcoin::{Address, Amount, FeeRate},
    descriptors::Descriptors,
    psbt::Overrides,
    wallet::{BuildError, Funding, Payment, Recipient},
};

use super::{Payouts, capped_fee_rate};
use crate::{
    explorer::Explorer,
    hot::{HotError, Order},
    request::Purpose,
};

/// The size of the largest output of a payout.
const OUTPUT_VB: u64 = 43;
/// The size of a batch without payouts and inputs, with its change and the later input that spends it.
const BATCH_VB: u64 = 200;

/// A surplus that is worth a transaction.
#[derive(Debug, Clone, Copy)]
pub struct Surplus {
    kept: Amount,
    /// The queue's fee rate.
    pub fee_rate: FeeRate,
}

impl Surplus {
    /// Returns the order that moves as much of it as fits into one transaction. The coins are selected in the order's turn.
    pub fn order(self, address: Address, label: String) -> Order {
        let mut order = Order::new(Purpose::Surplus, Overrides::default(), move |wallet, _| {
            let (from, amount) = wallet
                .surplus(self.kept, self.fee_rate)?
                .ok_or(BuildError::NothingToSpend)?;
            wallet.build_payment(&Payment {
                recipients: vec![Recipient {
                    address: address.clone(),
                    amount: Some(amount),
                }],
                fee_rate: self.fee_rate,
                reserved: Vec::new(),
                funding: Funding {
                    from,
                    fee_from_amount: true,
                    ..Funding::default()
                },
            })
        });
        (order.request.label, order.request.raises_fee) = (Some(label), true);
        order.without_history()
    }
}

/// # Errors
/// When the database or a request to the explorer fails.
impl Payouts<'_> {
    /// Sets where the surplus goes, with the descriptors that this wallet has now.
    pub async fn set_sweep(
        self,
        sweep: &SurplusSweep,
        target: &Descriptors,
    ) -> Result<(), HotError> {
        Ok(self
            .hot
            .store
            .set_sweep(Some((sweep, &target.checksum())))
            .await?)
    }

    /// Keeps the surplus from now on.
    pub async fn remove_sweep(self) -> Result<(), HotError> {
        Ok(self.hot.store.set_sweep(None).await?)
    }

    /// Returns whether the sweep was set for a wallet with these descriptors.
    pub async fn sweeps_to(self, target: &Descriptors) -> Result<bool, HotError> {
        Ok(self.hot.store.is_sweep_target(&target.checksum()).await?)
    }

    /// Records why the surplus was not moved, or clears that.
    pub async fn explain_sweep(self, reason: Option<&str>) -> Result<(), HotError> {
        Ok(self.hot.store.set_sweep_error(reason).await?)
    }

    /// Returns the sweep and its surplus, if there is one and the queue is running.
    pub async fn surplus(
        self,
        explorer: &Explorer,
    ) -> Result<Option<(SurplusSweep, Surplus)>, HotError> {
        let queue = self.queue().await?;
        let Some(sweep) = queue
            .sweep
            .filter(|_| !queue.restored && !queue.settings.paused)
        else {
            return Ok(None);
        };
        let fee_rate = capped_fee_rate(queue.settings, Some(explorer)).await?;
        let kept = Amount::from_sat(sweep.above_sat.to_sat())
            + self.needed(queue.settings, fee_rate).await?;
        let found = self
            .hot
            .read_recent(|it| it.surplus(kept, fee_rate))
            .await??;
        Ok(found.map(|_| (sweep, Surplus { kept, fee_rate })))
    }

    /// Returns what the spendable coins lack for the payouts that are not held.
    pub(super) async fn shortfall(
        self,
        queue: &PayoutQueue,
        explorer: Option<&Explorer>,
    ) -> Result<Option<AmountSat>, HotError> {
        if queue.queued == 0 {
            return Ok(None);
        }
        // A queue that is being paid is read without a request to the explorer.
        let explorer = explorer.filter(|_| queue.set_aside > 0);
        let fee_rate = capped_fee_rate(queue.settings, explorer)
            .await
            .unwrap_or(FeeRate::BROADCAST_MIN);
        let available = self
            .hot
            .read_recent(|it| it.effective_balance(fee_rate))
            .await??;
        let missing = self
            .needed(queue.settings, fee_rate)
            .await?
            .to_sat()
            .saturating_sub(available.to_sat());
        Ok((missing > 0).then(|| AmountSat::new(missing).unwrap_or(AmountSat::MAX)))
    }

    /// Returns the effective balance that pays the payouts that are not held.
    async fn needed(self, settings: PayoutSettings, fee_rate: FeeRate) -> Result<Amount, HotError> {
        let (count, sum) = self.hot.store.payable().await?;
        let size = count * OUTPUT_VB + count.div_ceil(settings.batch_size.max(1).into()) * BATCH_VB;
        Ok(Amount::from_sat(sum) + fee_rate.fee_vb(size).unwrap_or(Amount::MAX_MONEY))
    }
}
