//! Where each webhook is in the change feed. Like the feed, this lasts for one run.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use synod_explorer_index::store::Webhook;

/// By webhook id: a revision of the webhook, and the state of the explorer that it reflects.
#[derive(Clone, Default)]
pub(crate) struct FeedPositions(Arc<Mutex<HashMap<i64, (i64, String)>>>);

impl FeedPositions {
    /// Records the state that a revision reflects, unless a later revision is known.
    pub(crate) fn set(&self, id: i64, revision: i64, state: String) {
        let mut positions = self.lock();
        if positions
            .get(&id)
            .is_none_or(|(known, _)| *known <= revision)
        {
            positions.insert(id, (revision, state));
        }
    }

    /// Returns the state that a webhook reflects; `None` also if another explorer has scanned for it since.
    pub(crate) fn get(&self, webhook: &Webhook) -> Option<String> {
        let (revision, state) = self.lock().get(&webhook.id).cloned()?;
        (revision == webhook.revision).then_some(state)
    }

    /// Forgets removed webhooks, and revisions that a failover has lost. Higher ids than those listed may have been added meanwhile.
    pub(crate) fn retain(&self, webhooks: &[Webhook]) {
        self.lock().retain(|id, (revision, _)| {
            webhooks
                .iter()
                .any(|webhook| webhook.id == *id && webhook.revision >= *revision)
                || webhooks.iter().all(|webhook| webhook.id < *id)
        });
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<i64, (i64, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
