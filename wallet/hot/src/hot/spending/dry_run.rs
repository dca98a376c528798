//! What an order would do, for callers of the service.

use futures_util::future::BoxFuture;
use synod_api::wallet::{PreviewOutput, SpendPreview};
use synod_wallet_core::psbt::PsbtError;

use crate::hot::{HotError, HotWallet, Order};

impl HotWallet {
    /// Describes the transaction of an order without storing or signing anything.
    ///
    /// # Errors
    /// When it cannot be built, or a safety rule refuses.
    pub fn dry_run<'w>(
        &'w self,
        order: &'w Order,
    ) -> BoxFuture<'w, Result<SpendPreview, HotError>> {
        Box::pin(async move {
            let review = self.preview_order(order).await?.review;
            let refused = review.refusals(order.overrides);
            if !refused.is_empty() {
                return Err(PsbtError::Refused(refused).into());
            }
            let (inputs, outputs) = (review.inputs.iter(), review.outputs.into_iter());
            let mut preview = SpendPreview::default();
            preview.fee_sat = review.fee_sat.unwrap_or(0);
            preview.vsize = review.size_vb;
            preview.inputs = inputs.map(|it| it.outpoint.to_string()).collect();
            preview.outputs = outputs
                .map(|it| {
                    let mut output = PreviewOutput::new(it.address, it.amount_sat);
                    output.reference = it.reference;
                    output
                })
                .collect();
            preview.notes = review.notes;
            Ok(preview)
        })
    }
}
