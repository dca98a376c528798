//! Responses to requests with an idempotency key. Each is stored in one commit with what its request creates, so that a crash
//! cannot leave one without the other.

use serde_json::json;
use synod_api::wallet::{AddressBody, PayoutBatch};
use synod_wallet_core::{bitcoin::Transaction, psbt::Review, wallet::Wallet};

use crate::{
    explorer::ExplorerError,
    hot::{HotError, HotWallet, Order, Paid},
    recovery::gap_warning,
    request::Request,
    responses::{address_body, payment_body, psbt_body, txid_hex},
    store::{Envelope, RequestKey, StoredResponse},
};

impl HotWallet {
    /// Reveals a new receiving address, in one commit with its label and its idempotency key. The first address
    /// stands for the wallet's name, so it is skipped unless `may_be_first`.
    ///
    /// # Errors
    /// When a restore holds addresses back, or the database fails.
    pub async fn issue_address(
        &self,
        label: Option<&str>,
        key: Option<&RequestKey>,
        may_be_first: bool,
    ) -> Result<AddressBody, HotError> {
        let mut locked = self.lock_recent().await?;
        let permit = self.permits().issue_address(&locked).await?;
        let mut issued = self.reveal_address(&permit, &mut locked).await?;
        if issued.index == 0 && !may_be_first {
            self.store.mark_first_address_reserved().await?;
            issued = self.reveal_address(&permit, &mut locked).await?;
        }
        let address = issued.address.to_string();
        let body = AddressBody {
            warning: gap_warning(locked.wallet()),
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

impl RequestKey {
    /// Returns the key of an order whose response is a list `psbts`: its own PSBT, then the `others`.
    #[must_use]
    pub fn before_psbts(&self, others: &[Review]) -> Self {
        let mut psbts =
            vec![json!({"psbt": null, "txid": null, "fee_sat": null, "is_complete": null})];
        psbts.extend(others.iter().map(|review| json!(psbt_body(review).ok())));
        self.within(Envelope {
            status: 201,
            body: json!({"psbts": psbts}),
            slot: "/psbts/0".to_owned(),
        })
    }
}

/// Returns the response to the request for a PSBT, if that has a key.
pub(in crate::hot) fn draft_response(order: &Order, review: &Review) -> Option<StoredResponse> {
    let key = order.response_key.as_ref()?;
    let draft = psbt_body(review).ok()?;
    if key.envelope.is_some() {
        let mut fields = json!(draft);
        fields["coins"] = review.inputs.len().into();
        return key.enveloped(&fields);
    }
    let Some(request) = order.request.purpose.batch().cloned() else {
        return Some(key.created(&draft));
    };
    let mut batch = PayoutBatch::default();
    (batch.payouts, batch.draft) = (request.payouts, Some(draft));
    Some(key.ok(&batch))
}

/// Returns the response that is stored with a signed batch or consolidation, before its broadcast.
pub(in crate::hot) fn batch_response(
    key: &RequestKey,
    request: &Request,
    wallet: &Wallet,
    transaction: &Transaction,
) -> Option<StoredResponse> {
    let txid = transaction.compute_txid();
    let fee_sat = wallet.progress(txid, transaction).fee_sat;
    if key.envelope.is_some() {
        let coins = transaction.input.len();
        return key.enveloped(&json!({"txid": txid_hex(txid), "fee_sat": fee_sat, "coins": coins}));
    }
    let request = request.purpose.batch()?.clone();
    let paid = Paid {
        payment: 0,
        payment_id: request.earlier.first().map_or(txid, |(_, first)| *first),
        txid,
        transaction: transaction.clone(),
        fee_sat,
        is_repeat: true,
        is_confirmed: Some(false),
        unsent: Some(ExplorerError::Offline),
    };
    let mut batch = PayoutBatch::default();
    (batch.payouts, batch.payment) = (request.payouts, Some(payment_body(&paid)));
    Some(key.ok(&batch))
}
