//! The idempotency keys of requests that spend on-chain coins. A key is on the disk before the library is asked to spend,
//! so no crash lets it spend twice. Like the library's record of a payment, it is kept for good.

use std::sync::Arc;

use axum::Extension;
use ldk_node::bitcoin::hashes::{Hash as _, sha256};
use lightning::io::ErrorKind;
use lightning::util::persist::KVStoreSync;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synod_service::{ApiError, IdempotencyKey};

use crate::http::problems::interrupted;
use crate::saved::Saved;
use crate::state::State;
use crate::store::{NOTES, WitnessedStore};

/// The notes of requests within the store's namespace of notes, by the SHA-256 of their key.
const REQUESTS: &str = "requests";

/// What is stored under a key.
#[derive(Serialize, Deserialize)]
struct Note {
    /// The request's body.
    body: Value,
    /// The txid or the channel's id; none until the library has returned it.
    result: Option<String>,
}

/// A request that spends. Without a key it stores nothing.
pub(crate) struct SpendRequest {
    store: Arc<WitnessedStore>,
    saved: Saved,
    name: Option<String>,
    body: Value,
}

/// # Errors
/// The store cannot be used.
impl SpendRequest {
    pub(crate) fn new(
        state: &State,
        key: Option<Extension<IdempotencyKey>>,
        body: &impl Serialize,
    ) -> Self {
        let name = |Extension(IdempotencyKey(key))| sha256::Hash::hash(String::as_bytes(&key));
        Self {
            store: Arc::clone(&state.store),
            saved: state.saved.clone(),
            name: key.map(|it| name(it).to_string()),
            body: json!(body),
        }
    }

    /// Returns the result of an earlier request with this key. Refuses a key that belongs to another request, or whose
    /// result was lost.
    pub(crate) fn earlier_result(&self) -> Result<Option<String>, ApiError> {
        let Some(name) = &self.name else {
            return Ok(None);
        };
        let bytes = match self.store.read(NOTES, REQUESTS, name) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(ApiError::internal)?,
        };
        let note: Note = serde_json::from_slice(&bytes).map_err(ApiError::internal)?;
        if note.body != self.body {
            return Err(IdempotencyKey::taken());
        }
        let lost = || interrupted("The node stopped during the first request with this key.");
        note.result.map(Some).ok_or_else(lost)
    }

    /// Uses up the key; call it before anything is spent.
    pub(crate) async fn begin(&self) -> Result<(), ApiError> {
        self.write(None)?;
        // The write may be part of a batch that waits.
        self.saved.wait().await;
        Ok(())
    }

    /// Stores the txid or the channel's id.
    pub(crate) fn record(&self, result: String) -> Result<(), ApiError> {
        self.write(Some(result))
    }

    /// Frees the key of a request that has spent nothing.
    pub(crate) fn release(&self) -> Result<(), ApiError> {
        let Some(name) = &self.name else {
            return Ok(());
        };
        let removed = self.store.remove(NOTES, REQUESTS, name, false);
        removed.map_err(ApiError::internal)
    }

    fn write(&self, result: Option<String>) -> Result<(), ApiError> {
        let Some(name) = &self.name else {
            return Ok(());
        };
        let body = self.body.clone();
        let note = json!(Note { body, result }).to_string();
        let written = self.store.write(NOTES, REQUESTS, name, note.into_bytes());
        written.map_err(ApiError::internal)
    }
}
