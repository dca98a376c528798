//! Listing the payments that pass a filter.

use std::{cmp::Reverse, collections::BTreeSet};

use synod_api::wallet::{FullWalletPayment, PaymentDirection, WalletPaymentState as State};
use synod_wallet_core::{
    bitcoin::{ScriptBuf, Txid},
    stake::StakeOwner,
    wallet::Wallet,
};

use super::payments::direction_body;
use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, ListPage, LockedWallet, PageRange},
    responses::txid_hex,
    store::{Listed, PaymentRow},
};

/// Which payments are listed.
#[derive(Debug, Clone, Default)]
pub struct PaymentFilter {
    /// Only incoming or only outgoing payments.
    pub direction: Option<PaymentDirection>,
    /// The script of one of the recipients.
    pub recipient: Option<ScriptBuf>,
    /// Their state.
    pub state: Option<State>,
    /// Their idempotency key.
    pub request_id: Option<String>,
    /// Their stable id.
    pub payment_id: Option<Txid>,
    /// Only payments that this wallet has created.
    pub is_own: bool,
}

impl PaymentFilter {
    /// Applies the parts of the filter that need only the wallet in memory, so that most other payments cost no database query.
    fn preselect(
        &self,
        wallet: &Wallet,
        listed: Listed,
        owner: Option<&StakeOwner>,
    ) -> Option<Txid> {
        let txid = listed.txid;
        if self.state.is_some_and(|state| state != State::Confirmed)
            && wallet.is_followed(txid)
            && wallet.is_in_block(txid)
        {
            return None;
        }
        let transaction = wallet.transaction(txid).or(listed.draft)?;
        let (direction, paid) = wallet.recipients(&transaction, owner);
        let is_paid = |script: &ScriptBuf| {
            paid.iter()
                .any(|(_, output)| output.script_pubkey == *script)
        };
        let passes = self
            .direction
            .is_none_or(|wanted| wanted == direction_body(direction))
            && self.recipient.as_ref().is_none_or(is_paid);
        passes.then_some(txid)
    }

    /// Applies the rest of the filter. `requested` are the attempts that were stored under its request id. They pass by their
    /// numbers, because a fee bump shows the request id of the payment that it replaces.
    fn passes(&self, full: &FullWalletPayment, requested: &[PaymentRow]) -> bool {
        let is_requested = requested
            .iter()
            .any(|row| Some(row.id) == full.payment.payment);
        self.state.is_none_or(|state| state == full.state)
            && (self.request_id.is_none() || self.request_id == full.request_id || is_requested)
            && self
                .payment_id
                .is_none_or(|id| txid_hex(id) == full.payment_id)
            && (!self.is_own || full.payment.payment.is_some())
    }
}

impl HotWallet {
    /// Returns a page of the payments that pass a filter.
    ///
    /// # Errors
    /// When the explorer or the database fails.
    pub async fn list_payments(
        &self,
        filter: &PaymentFilter,
        mut range: PageRange,
        explorer: Option<&Explorer>,
    ) -> Result<ListPage<FullWalletPayment>, HotError> {
        let mut items = Vec::new();
        let requested = match &filter.request_id {
            Some(id) => self.store.attempts_by_key(id).await?,
            None => Vec::new(),
        };
        loop {
            let ListPage { items: txids, next } = self.filter_candidates(filter, range).await?;
            let mut payments = self.describe_payments(&txids, explorer).await?;
            payments.retain(|payment| filter.passes(payment, &requested));
            range = PageRange {
                from: next,
                limit: range.limit - payments.len(),
            };
            items.extend(payments);
            if range.limit == 0 || next.is_none() {
                return Ok(ListPage { items, next });
            }
        }
    }

    /// Returns a page of the transactions that may pass a filter. A filter by id, address or an unconfirmed state does not scan the history.
    async fn filter_candidates(
        &self,
        filter: &PaymentFilter,
        range: PageRange,
    ) -> Result<ListPage<Txid>, HotError> {
        let owner = self.descriptors.stake_owner().ok();
        let select = |wallet: &Wallet, listed| filter.preselect(wallet, listed, owner.as_ref());
        if filter.request_id.is_none() && filter.payment_id.is_none() {
            let positions = if filter.state.is_some_and(|state| state != State::Confirmed) {
                Some(self.store.unsettled_positions().await?)
            } else if let Some(script) = &filter.recipient {
                Some(self.store.positions_paying(script).await?)
            } else {
                None
            };
            return self.page(range, positions, select).await;
        }
        let locked = self.lock_attempts(filter).await?;
        let wallet = locked.wallet();
        let mut related = self.related(wallet, filter).await?;
        related.retain(|listed| range.from.is_none_or(|from| listed.position <= from));
        related.sort_by_key(|listed| Reverse(listed.position));
        Ok(ListPage {
            next: related.get(range.limit).map(|listed| listed.position),
            items: related
                .into_iter()
                .take(range.limit)
                .filter_map(|listed| select(wallet, listed))
                .collect(),
        })
    }

    /// Locks the wallet with the attempts that a filter names.
    async fn lock_attempts(&self, filter: &PaymentFilter) -> Result<LockedWallet<'_>, HotError> {
        let locked = self.lock_about(&[]).await?;
        if locked.wallet().checkpoint_height().is_none() {
            return Ok(locked);
        }
        drop(locked);
        self.lock_about(&self.named_attempts(filter).await?).await
    }

    async fn named_attempts(&self, filter: &PaymentFilter) -> Result<Vec<Txid>, HotError> {
        let (mut txids, mut request_id) = (Vec::new(), filter.request_id.clone());
        if let Some(first) = filter.payment_id {
            let batch = self.store.newest_batch(first).await?;
            txids.extend(
                batch
                    .iter()
                    .flat_map(PaymentRow::lineage)
                    .map(|(_, txid)| txid),
            );
            txids.push(first);
            request_id = self
                .newest_row(first)
                .await?
                .and_then(|row| row.request.key);
        }
        if let Some(request_id) = request_id {
            let attempts = self.store.attempts_by_key(&request_id).await?;
            txids.extend(attempts.iter().map(|row| row.txid));
        }
        Ok(txids)
    }

    /// Returns the stored attempts that a filter names, and all that may be their fee bumps.
    async fn related(
        &self,
        wallet: &Wallet,
        filter: &PaymentFilter,
    ) -> Result<Vec<Listed>, HotError> {
        let mut waiting = self.named_attempts(filter).await?;
        let (mut visited, mut related) = (BTreeSet::new(), Vec::new());
        while let Some(txid) = waiting.pop() {
            if visited.insert(txid)
                && let Some(listed) = self.store.find_listed(txid).await?
            {
                if let Some(attempt) = self.attempt(wallet, txid).await? {
                    waiting.extend(self.possible_bumps(wallet, &attempt).await?);
                }
                related.push(listed);
            }
        }
        Ok(related)
    }
}
