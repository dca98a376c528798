//! What an order would do, for callers of the service.

use futures_util::future::BoxFuture;
use synod_api::wallet::{PreviewOutput, SpendPreview};
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Txid},
    psbt::PsbtError,
    references,
};

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Order},
};

impl HotWallet {
    /// Describes the transaction of an order without storing or signing anything.
    ///
    /// # Errors
    /// When it cannot be built, or a safety rule refuses.
    pub fn dry_run<'w>(
        &'w self,
        explorer: &'w Explorer,
        order: &'w Order,
    ) -> BoxFuture<'w, Result<SpendPreview, HotError>> {
        Box::pin(async move {
            let review = self.preview_order(Some(explorer), order).await?.review;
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

    /// Describes the transaction that has already paid a repeated request, which a dry run shows in place of a new one.
    ///
    /// # Errors
    /// When the wallet does not know the transaction, or the database fails.
    pub fn preview_paid(&self, txid: Txid) -> BoxFuture<'_, Result<SpendPreview, HotError>> {
        Box::pin(async move {
            let txids = [txid];
            let locked = self.lock_about(&txids).await?;
            let wallet = locked.wallet();
            let attempt = self.attempt(wallet, txid).await?;
            let missing = || HotError::NotFound(format!("transaction {txid}"));
            let transaction = attempt.ok_or_else(missing)?.transaction;
            let references = references::by_output(&transaction);
            let (inputs, outputs) = (transaction.input.iter(), transaction.output.iter());
            let mut preview = SpendPreview::default();
            preview.fee_sat = wallet.progress(txid, &transaction).fee_sat.unwrap_or(0);
            preview.vsize = transaction.weight().to_vbytes_ceil();
            preview.inputs = inputs.map(|it| it.previous_output.to_string()).collect();
            for (vout, it) in outputs.enumerate() {
                let address = Address::from_script(&it.script_pubkey, NETWORK).ok();
                let address = address.as_ref().map(ToString::to_string);
                let mut output = PreviewOutput::new(address, it.value.to_sat());
                output.reference = references.get(&vout).map(ToString::to_string);
                preview.outputs.push(output);
            }
            preview.notes = vec![format!(
                "Nothing new would be paid: the request matches the existing transaction {txid}."
            )];
            Ok(preview)
        })
    }
}
