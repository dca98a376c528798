//! What is written down beside the chain: names and webhooks that people ask for.

use std::sync::{Mutex, PoisonError, Weak};

use crate::store::{NamedRef, StoreError, Webhook, Writer};

/// Writes what people ask for; clones share the index's one writer, and end with it.
#[derive(Clone, Debug)]
pub struct Records {
    pub(super) writer: Weak<Mutex<Writer>>,
}

/// # Errors
/// The database failed, or the explorer stops.
impl Records {
    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Writer) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let writer = self.writer.upgrade().ok_or(StoreError::Busy)?;
        let done = tokio::task::spawn_blocking(move || {
            // Correctness: a panic rolls back what was not committed.
            let mut writer = writer.lock().unwrap_or_else(PoisonError::into_inner);
            work(&mut writer)
        });
        match done.await {
            Ok(result) => result,
            Err(error) => std::panic::resume_unwind(error.into_panic()),
        }
    }

    /// Reads all names that people gave.
    pub async fn names(&self) -> Result<Vec<NamedRef>, StoreError> {
        self.write(Writer::names).await
    }

    /// Gives names; an empty one takes a name away.
    pub async fn give_names(&self, names: Vec<NamedRef>) -> Result<(), StoreError> {
        self.write(move |writer| writer.give_names(&names)).await
    }

    /// Lists the webhooks.
    pub async fn webhooks(&self) -> Result<Vec<Webhook>, StoreError> {
        self.write(Writer::webhooks).await
    }

    /// Adds a webhook; gives its id.
    pub async fn add_webhook(&self, webhook: Webhook) -> Result<i64, StoreError> {
        self.write(move |writer| writer.add_webhook(&webhook)).await
    }

    /// Removes a webhook; false when there is none.
    pub async fn remove_webhook(&self, id: i64) -> Result<bool, StoreError> {
        self.write(move |writer| writer.remove_webhook(id)).await
    }
}
