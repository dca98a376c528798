//! The one query that precedes each use of the wallet in memory.

use super::{Store, StoreError};

/// The revision, and which of the usually empty sets of rows are worth reading.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Status {
    pub(crate) revision: i64,
    pub(crate) checkpoint_height: Option<u32>,
    pub(crate) has_reservations: bool,
    /// Whether a payment is a draft, unsent, tracked or conflicted.
    pub(crate) has_open_payments: bool,
    /// Whether the oldest draft, which expires first, has expired.
    pub(crate) has_expired_draft: bool,
}

impl Store {
    pub(crate) async fn status(&self) -> Result<Status, StoreError> {
        let query = "SELECT revision, (SELECT height FROM checkpoint), EXISTS (SELECT 1 FROM reservations), \
             EXISTS (SELECT 1 FROM payments WHERE state = 'draft') \
             OR EXISTS (SELECT 1 FROM payments WHERE state = 'signed') \
             OR EXISTS (SELECT 1 FROM payments INDEXED BY tracked_payments WHERE is_tracked = 1 AND state = 'broadcast') \
             OR EXISTS (SELECT 1 FROM payments WHERE end_reason = 'conflicted'), \
             (SELECT expires_at <= ? FROM payments WHERE state = 'draft' ORDER BY id LIMIT 1) IS TRUE \
             FROM wallet WHERE id = 1";
        let (revision, checkpoint_height, has_reservations, has_open_payments, has_expired_draft) =
            sqlx::query_as(query)
                .bind(self.now(|it| it.business))
                .fetch_one(&mut *self.connection().await?)
                .await?;
        Ok(Status {
            revision,
            checkpoint_height,
            has_reservations,
            has_open_payments,
            has_expired_draft,
        })
    }
}
