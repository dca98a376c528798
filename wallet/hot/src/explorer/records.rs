//! The explorer's record, proof and search routes, which are beside its Esplora API.

use std::time::Duration;

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use synod_api::{
    HashHex, Problem,
    proof::PaymentProof,
    records::{
        Consistency, MAX_WAIT_MS, Record, RecordQuery, RecordState, RecordStorePage, RecordWrite,
        WriteQuery,
    },
};
use synod_records::{LimitError, check_name};
use synod_wallet_core::{ErrorKind, bitcoin::Txid};

use super::{
    Explorer, ExplorerError, batch_sync::escape, http::Response, identity::BACKEND_INFO, pool::Base,
};

/// Why a read of records, proofs or search results failed.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The store's name is invalid, so no request was made.
    #[error(transparent)]
    StoreName(#[from] LimitError),
    /// No valid response arrived.
    #[error(transparent)]
    Transport(#[from] ExplorerError),
    /// The explorer has responded with a problem document.
    #[error("{}", .1.detail)]
    Problem(ProblemKind, Box<Problem>),
}

/// What the status of the explorer's problem document means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProblemKind {
    /// Status 404.
    NotFound,
    /// Status 400 or 422.
    Invalid,
    /// Status 429, or a server error.
    Unavailable,
    /// Any other status.
    Refused,
}

impl ReadError {
    /// Returns the stable code of the error, which may be the explorer's.
    pub fn code(&self) -> &str {
        match self {
            Self::StoreName(_) => "store-name",
            Self::Transport(e) => e.code(),
            Self::Problem(_, problem) => &problem.code,
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::StoreName(_) | Self::Problem(ProblemKind::Invalid, _) => ErrorKind::InvalidData,
            Self::Transport(e) => e.kind(),
            Self::Problem(ProblemKind::NotFound, _) => ErrorKind::NotFound,
            Self::Problem(ProblemKind::Unavailable, _) => ErrorKind::ExplorerUnreachable,
            Self::Problem(ProblemKind::Refused, _) => ErrorKind::Refused,
        }
    }

    /// Returns whether the explorer is unreachable or unavailable.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Problem(ProblemKind::Unavailable, _)
                | Self::Transport(
                    ExplorerError::Unreachable { .. }
                        | ExplorerError::Offline
                        | ExplorerError::Timeout(_)
                )
        )
    }
}

impl Explorer {
    /// Reads a page of stores.
    pub async fn stores(&self, cursor: Option<String>) -> Result<RecordStorePage, ReadError> {
        decode(&self.get_native("stores", json!({"cursor": cursor})).await?)
    }

    /// Reads a route of a store, such as `/history`, or with an empty `route` the store itself.
    pub async fn read_store<T: DeserializeOwned>(
        &self,
        store: &str,
        route: &str,
        query: &impl Serialize,
    ) -> Result<T, ReadError> {
        check_name(store)?;
        let path = format!("stores/{store}{route}");
        decode(&self.get_native(&path, json!(query)).await?)
    }

    /// Reads the current version of a key.
    pub async fn record(&self, store: &str, query: &RecordQuery) -> Result<Record, ReadError> {
        self.read_store(store, "/record", query).await
    }

    /// Reads the proof of a confirmed transaction.
    pub async fn payment_proof(&self, txid: Txid) -> Result<PaymentProof, ReadError> {
        let path = format!("transactions/{txid}/proof");
        decode(&self.get_native(&path, Value::Null).await?)
    }

    /// Reads a write once it has reached a state, or after `wait_ms`.
    pub(crate) async fn record_write(
        &self,
        version: HashHex,
        state: RecordState,
        wait_ms: u64,
    ) -> Result<RecordWrite, ReadError> {
        let query = WriteQuery {
            wait: Some(state),
            wait_ms: Some(wait_ms),
        };
        let path = format!("writes/{version}");
        decode(&self.get_native(&path, json!(query)).await?)
    }

    /// Returns the state in which a write is seen by a read without options. If that is unknown, only a block makes sure.
    pub(crate) async fn visible_state(&self) -> RecordState {
        #[derive(serde::Deserialize)]
        struct Defaults {
            record_consistency: Option<Consistency>,
        }
        let response = self.http.get(BACKEND_INFO).await;
        match response
            .and_then(|it| it.json::<Defaults>())
            .map(|it| it.record_consistency)
        {
            Ok(None | Some(Consistency::Latest)) => RecordState::Pending,
            _ => RecordState::Confirmed,
        }
    }

    /// Returns the `wait_ms` of a long poll that ends well before the request's timeout.
    pub fn long_poll_ms(&self) -> u64 {
        self.timeout
            .as_secs()
            .saturating_mul(500)
            .clamp(500, MAX_WAIT_MS)
    }

    /// Returns the txids that begin with some digits; none from a plain Esplora server, which has no search.
    pub async fn search_txids(&self, prefix: &str) -> Result<Vec<Txid>, ReadError> {
        let response = self.get_native("search", json!({"q": prefix})).await?;
        let found: Value = match response.status {
            429 | 500.. => decode(&response)?,
            _ => response.json().unwrap_or_default(),
        };
        let hits = found["items"].as_array().into_iter().flatten();
        let hits = hits.filter(|hit| hit["kind"] == "transaction");
        Ok(hits
            .filter_map(|hit| hit["id"].as_str()?.parse().ok())
            .collect())
    }

    /// Requests a path below `/v1`, with the fields of `query` that are set as its parameters.
    async fn get_native(&self, path: &str, query: Value) -> Result<Response, ReadError> {
        let mut separator = '?';
        let mut path = format!("/v1/{path}");
        for (name, value) in query.as_object().into_iter().flatten() {
            let text = match value {
                Value::Null => continue,
                Value::String(text) => text.clone(),
                other => other.to_string(),
            };
            path = format!("{path}{separator}{name}={}", escape(&text));
            separator = '&';
        }
        self.http
            .send_to(Base::Origin, &path, None)
            .await
            .map_err(ReadError::Transport)
    }

    /// Waits until a transaction is no longer in the mempool.
    pub(crate) async fn left_mempool(&self, txid: Txid) -> Result<(), ExplorerError> {
        let mut state = self.state(None, Duration::ZERO).await?;
        while state.is_some() && self.status(txid).await?.is_some_and(|it| !it.confirmed) {
            state = self.state(state.as_deref(), self.timeout / 2).await?;
        }
        Ok(())
    }
}

fn decode<T: DeserializeOwned>(response: &Response) -> Result<T, ReadError> {
    let status = response.status;
    if status >= 400
        && let Ok(problem) = serde_json::from_slice::<Problem>(&response.body)
    {
        let kind = match status {
            404 => ProblemKind::NotFound,
            400 | 422 => ProblemKind::Invalid,
            429 | 500.. => ProblemKind::Unavailable,
            _ => ProblemKind::Refused,
        };
        return Err(ReadError::Problem(kind, Box::new(problem)));
    }
    match status {
        200 | 429 | 500.. => response.json(),
        _ => Err(ExplorerError::Invalid(format!(
            "it serves no records or proofs (status {status})"
        ))),
    }
    .map_err(ReadError::Transport)
}
