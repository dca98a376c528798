//! How far a long run of settled transactions has been added to the account index.

use synod_wallet_core::bitcoin::Txid;

use super::{StoreError, accounts::AccountStore, row::hash};

/// The next transactions of a backlog.
#[derive(Debug)]
pub(crate) struct BacklogStep {
    /// In the order of `payment_list`, each with whether a payment that is not indexed has it.
    pub(crate) transactions: Vec<(Txid, bool)>,
    /// The positions that they cover.
    pub(crate) positions: std::ops::Range<i64>,
    /// The last position of the list.
    pub(crate) end: i64,
    /// The position of the newest entry of the account index.
    pub(crate) last_entry: i64,
}

impl AccountStore<'_> {
    /// Returns up to `limit` transactions of the backlog. One begins when more than that many have settled since the last update.
    pub(crate) async fn backlog_step(self, limit: u32) -> Result<Option<BacklogStep>, StoreError> {
        let Some((start, end, last_entry)) = self.find_backlog(limit).await? else {
            return Ok(None);
        };
        let query = "SELECT listed.position, txid, \
             EXISTS (SELECT 1 FROM payments WHERE txid = listed.txid AND +id > (SELECT payment FROM account_progress)) \
             FROM account_backlog CROSS JOIN payment_list AS listed CROSS JOIN checkpoint_transactions USING (txid) \
             WHERE account_backlog.id = 1 AND listed.position > ? AND sequence BETWEEN first_sequence AND last_sequence \
             ORDER BY listed.position LIMIT ?";
        let query = sqlx::query_as(query).bind(start).bind(limit);
        let rows: Vec<(i64, Vec<u8>, bool)> =
            query.fetch_all(&mut *self.0.connection().await?).await?;
        let Some(&(last, ..)) = rows.last() else {
            let finish = "UPDATE account_progress SET settled = max(settled, (SELECT last_sequence FROM account_backlog))";
            return self.0.execute(finish).await.map(|()| None);
        };
        let transactions = rows
            .iter()
            .map(|(_, txid, is_new)| Ok((hash("payment_list", "txid", txid)?, *is_new)));
        Ok(Some(BacklogStep {
            transactions: transactions.collect::<Result<_, StoreError>>()?,
            positions: start..last,
            end,
            last_entry,
        }))
    }

    /// Returns the position of the backlog, the last one of the list, and that of the newest entry; `None` without a backlog.
    async fn find_backlog(self, limit: u32) -> Result<Option<(i64, i64, i64)>, StoreError> {
        macro_rules! new_backlog {
            () => {
                "SELECT 1, settled + 1, last, (SELECT coalesce(max(id), 0) FROM payments), \
                 (SELECT coalesce(min(position), 1) - 1 FROM checkpoint_transactions CROSS JOIN payment_list USING (txid) WHERE sequence > settled) \
                 FROM account_progress, (SELECT max(sequence) AS last FROM checkpoint_transactions) \
                 WHERE last - settled > ? AND NOT EXISTS (SELECT 1 FROM account_backlog WHERE last_sequence > settled)"
            };
        }
        // Speed: there is rarely one, and a write would take the database's lock.
        let new = sqlx::query(new_backlog!()).bind(limit);
        let new = new.fetch_optional(&mut *self.0.connection().await?).await?;
        if new.is_some() {
            let replace = sqlx::query(concat!("REPLACE INTO account_backlog ", new_backlog!()));
            self.0.run(replace.bind(limit)).await?;
        }
        let query = "SELECT position, (SELECT coalesce(max(position), 0) FROM payment_list), (SELECT coalesce(max(position), 0) FROM account_entries) \
             FROM account_backlog WHERE last_sequence > (SELECT settled FROM account_progress)";
        Ok(sqlx::query_as(query)
            .fetch_optional(&mut *self.0.connection().await?)
            .await?)
    }

    /// Records that the transactions of a step are indexed.
    pub(crate) async fn advance_backlog(self, step: &BacklogStep) -> Result<(), StoreError> {
        let query = sqlx::query("UPDATE account_backlog SET position = ?").bind(step.positions.end);
        self.0.run(query).await?;
        Ok(())
    }

    /// Moves past the payments of the last backlog, once [`Self::new_payments`] has returned all others.
    pub(crate) async fn skip_backlog_payments(self) -> Result<(), StoreError> {
        let update = "UPDATE account_progress SET payment = last_payment FROM account_backlog WHERE payment < last_payment";
        self.0.execute(update).await
    }
}
