//! Finds what pays the same as an order without a key.

use synod_api::wallet::WalletPaymentState as State;
use synod_wallet_core::bitcoin::{Txid, hashes::Hash as _};
use synod_wallet_rules::{
    decide::{Refusal, Repeat},
    matching::match_file,
};

use super::{
    claims::describe,
    permits::{Asked, Permits},
};
use crate::{
    finality::Finality,
    hot::{HotError, PageRange, PaymentFilter},
    request::{Request, lost_spend::wanted},
    store::PaymentState,
};

/// The attempts of a payment that are read, newest first.
const ATTEMPTS: PageRange = PageRange {
    from: None,
    limit: 100,
};

impl Permits<'_> {
    /// Refuses the repeat of a payment that is not known to have been sent, which is what a retry after an error looks like.
    ///
    /// Correctness: call it before the sync, which would send that payment and so let the next retry pass.
    ///
    /// # Errors
    /// [`HotError::Refused`] then; when the database fails.
    pub async fn check_unsent(self, request: &Request) -> Result<(), HotError> {
        // With the turn, no payment is being submitted.
        let _turn = self.hot.turn().await?;
        let unsent = self.hot.store.payments_in(PaymentState::Signed).await?;
        match unsent.iter().find(|it| request.repeats(&it.request)) {
            Some(row) => Err(Refusal::from(Repeat::Unsent(row.txid)).into()),
            None => Ok(()),
        }
    }

    /// Returns the drafts, the payments, the payouts and the spends of other copies that have the payees of a file.
    pub(super) async fn find_repeats(self, asked: &Asked) -> Result<Vec<Repeat>, HotError> {
        let (hot, request, mut found) = (self.hot, &asked.request, Vec::new());
        let payees = request.purpose.payees();
        let Some((first, _)) = payees.first() else {
            return Ok(found);
        };
        for row in hot.store.payments_naming(first).await? {
            if !request.repeats(&row.request) {
                continue;
            }
            found.extend((row.state == PaymentState::Draft).then_some(Repeat::Draft(row.txid)));
            if let Some(paid) = self.current_attempt(row.txid).await? {
                found.insert(0, paid);
                return Ok(found);
            }
        }
        let ids = hot.store.payouts_to(payees).await?;
        let mut payouts = hot
            .payouts()
            .describe_all(&ids, Finality::default(), None)
            .await?;
        let payouts = Vec::from_iter(ids.iter().filter_map(|id| payouts.remove(id)));
        found.extend(request.find_queued(&payouts).map(Repeat::Payouts));
        found.extend(self.find_spent(asked).await?.map(Repeat::Spent));
        Ok(found)
    }

    /// Returns the attempt of a transaction's payment that is confirmed or on its way.
    async fn current_attempt(self, txid: Txid) -> Result<Option<Repeat>, HotError> {
        let Some(payment) = self.hot.describe_payments(&[txid], None).await?.pop() else {
            return Ok(None);
        };
        let filter = PaymentFilter {
            payment_id: Some(Txid::from_byte_array(payment.payment_id.to_internal())),
            ..PaymentFilter::default()
        };
        let attempts = self.hot.list_payments(&filter, ATTEMPTS, None).await?.items;
        Ok(attempts.iter().find_map(|attempt| {
            let txid = Txid::from_byte_array(attempt.txid.to_internal());
            match (attempt.state, attempt.height) {
                (State::Confirmed, Some(height)) => Some(Repeat::Confirmed(txid, height)),
                (State::Unsent | State::Pending | State::Confirmed, _) => {
                    Some(Repeat::Pending(txid))
                }
                _ => None,
            }
        }))
    }

    /// A dismissed spend counts too, because an operator dismisses each payment without a key.
    async fn find_spent(self, asked: &Asked) -> Result<Option<Txid>, HotError> {
        let wanted = wanted(asked.request.purpose.payees());
        let scripts = Vec::from_iter(wanted.iter().map(|(script, _)| script.as_script()));
        let txids = self.hot.store.foreign_spends_paying(&scripts).await?;
        let locked = self.hot.lock_about(&txids).await?;
        let wallet = locked.wallet();
        let spends = Vec::from_iter(txids.iter().filter_map(|&txid| {
            let transaction = wallet
                .transaction(txid)
                .filter(|it| !wallet.is_displaced(it))?;
            Some(describe(wallet, txid, transaction))
        }));
        Ok(match_file(&spends, &asked.request, asked.fee_from_amount))
    }
}
