//! The rows of many payments, read at once for work that asks for them one by one.
//!
//! Speed: a query is a round trip to the database's thread, and the state of one payment takes about twenty.

use std::collections::HashMap;

use synod_wallet_core::bitcoin::Txid;

use super::{Listed, PaymentRow, Store, StoreError};

tokio::task_local! {
    static PRELOADED: Preloaded;
}

/// The results of some queries, by their arguments.
#[derive(Default)]
pub(super) struct Preloaded {
    /// Of [`Store::payments_of`].
    pub(super) payments: HashMap<Txid, Vec<PaymentRow>>,
    /// Of [`Store::attempts`].
    pub(super) attempts: HashMap<Option<i64>, Vec<PaymentRow>>,
    /// Of [`Store::find_listed`].
    pub(super) listed: HashMap<Txid, Listed>,
}

/// Returns the result of a query if it was preloaded.
pub(super) fn find<T: Clone>(select: impl FnOnce(&Preloaded) -> Option<&T>) -> Option<T> {
    PRELOADED.try_with(|it| select(it).cloned()).ok().flatten()
}

impl Store {
    /// Runs work with the rows of some transactions in memory. The caller has locked the wallet, and the work changes no payment.
    pub(crate) async fn with_rows<T>(
        &self,
        txids: &[Txid],
        work: impl Future<Output = T>,
    ) -> Result<T, StoreError> {
        let mut rows = Preloaded::default();
        if txids.len() > 1 {
            rows.payments
                .extend(txids.iter().map(|txid| (*txid, Vec::new())));
            for row in self.attempts_beside(txids).await? {
                rows.payments
                    .entry(row.txid)
                    .and_modify(|it| it.insert(0, row.clone()));
                rows.attempts
                    .entry(row.request.number)
                    .or_default()
                    .push(row);
            }
            let listed = self.find_all_listed(txids).await?;
            rows.listed
                .extend(listed.into_iter().map(|it| (it.txid, it)));
        }
        Ok(PRELOADED.scope(rows, work).await)
    }
}
