//! The responses that are stored in one commit with what their request creates, so that no crash can separate the two.

use synod_api::wallet::{AddressBody, PayoutBatch, PsbtBody};
use synod_wallet_core::{
    bitcoin::Transaction,
    psbt::{Review, encode_base64},
    wallet::Wallet,
};

use super::{HotError, HotWallet, Intent, Order, Paid};
use crate::{
    explorer::ExplorerError,
    recovery::gap_warning,
    responses::{address_body, amount, payment_body, txid_hex},
    store::{BatchRequest, RequestKey, StoredResponse},
};

impl HotWallet {
    /// Reveals a new receiving address, in one commit with its label and its idempotency key.
    ///
    /// # Errors
    /// When there are too many labels, or the database fails.
    pub async fn issue_address(
        &self,
        label: Option<&str>,
        key: Option<&RequestKey>,
    ) -> Result<AddressBody, HotError> {
        let mut locked = self.lock_recent().await?;
        let issued = self.reveal_address(&mut locked).await?;
        let address = issued.address.to_string();
        let body = AddressBody {
            warning: gap_warning(&locked.state.wallet),
            ..address_body(&issued, label)
        };
        let response = key.map(|key| key.created(&body));
        let changes = self.take_changes(&mut locked).await?;
        let revision = self
            .store
            .save_address(changes.as_ref(), &address, label, response.as_ref())
            .await?;
        locked.committed(Some(revision));
        Ok(body)
    }
}

/// Returns the response to the request for a PSBT, if that has a key.
pub(super) fn draft_response(order: &Order, review: &Review) -> Option<StoredResponse> {
    let key = order.response_key.as_ref()?;
    let draft = PsbtBody {
        psbt: encode_base64(review.psbt()),
        txid: txid_hex(review.txid),
        fee_sat: amount(review.fee_sat.unwrap_or(0)).ok()?,
        is_complete: false,
    };
    let Some(request) = BatchRequest::parse(&order.request) else {
        return Some(key.created(&draft));
    };
    let mut batch = PayoutBatch::default();
    (batch.payouts, batch.draft) = (request.payouts, Some(draft));
    Some(key.ok(&batch))
}

/// Returns the response to the request for a signed batch as it is before the broadcast, if that request has a key.
pub(super) fn batch_response(
    intent: &Intent,
    wallet: &Wallet,
    transaction: &Transaction,
) -> Option<StoredResponse> {
    let key = intent.response_key.as_ref()?;
    let (request, txid) = (
        BatchRequest::parse(&intent.request)?,
        transaction.compute_txid(),
    );
    let paid = Paid {
        payment: 0,
        payment_id: request.earlier.first().map_or(txid, |(_, first)| *first),
        txid,
        transaction: transaction.clone(),
        fee_sat: wallet.progress(txid, transaction).fee_sat,
        is_repeat: true,
        unsent: Some(ExplorerError::Offline),
    };
    let mut batch = PayoutBatch::default();
    (batch.payouts, batch.payment) = (request.payouts, Some(payment_body(&paid)));
    Some(key.ok(&batch))
}
