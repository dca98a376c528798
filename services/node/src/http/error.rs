//! Converts errors of the node into problem documents, for all routes.

use std::time::Duration;

use axum::http::StatusCode;
use synod_api::HashHex;
use synod_mempool::Rejected;
use synod_node_core::{BLOCK_IS_FINAL, Blame, NodeError, Refusal, StorageError};
use synod_service::ApiError;
use synod_sqlite::StoreError;

use crate::chain::Unavailable;

/// When a client may retry after a full queue, or while the node is behind.
pub(super) const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Converts the rejection of a block.
#[must_use]
pub fn refused(refusal: Refusal) -> ApiError {
    let status = match refusal.blame {
        Blame::Malformed => StatusCode::BAD_REQUEST,
        Blame::Nobody if refusal.code == BLOCK_IS_FINAL => StatusCode::CONFLICT,
        Blame::Invalid | Blame::Mutated | Blame::Nobody => StatusCode::UNPROCESSABLE_ENTITY,
    };
    let mut error = ApiError::new(status, &refusal.code, refusal.detail);
    if let Some(name) = refusal.script_error {
        error = with_script_error(error, &name);
    }
    if let Some(at) = refusal.at {
        error = error.at(HashHex::from_internal(at.to_bytes()));
    }
    if refusal.known { error.known() } else { error }
}

/// Converts the rejection of a transaction.
#[must_use]
pub fn rejected(rejected: &Rejected) -> ApiError {
    let error = ApiError::unprocessable(rejected.code(), rejected.to_string());
    match rejected.script_error() {
        Some(script) => with_script_error(error, script.name()),
        None if matches!(rejected, Rejected::MaxFeeExceeded { .. }) => error.with_hint(
            "Check that the transaction has its change output. If the fee is intended, raise `max_fee_sat_kvb`.",
        ),
        None => error,
    }
}

/// Names a script error, and explains it in plain words if it can concern a signature.
fn with_script_error(error: ApiError, name: &str) -> ApiError {
    let error = error.with_script_error(name);
    let hint = match name {
        "NULLFAIL" | "SCHNORR_SIG" | "CHECKSIGVERIFY" | "CHECKMULTISIGVERIFY" => {
            "A signature does not match: the transaction was changed after signing, or was signed with another key."
        }
        // Without the policy's flags, a failed signature check only leaves false on the stack.
        "EVAL_FALSE" => {
            "An input does not unlock its coin. Usually its signature does not match: the transaction was changed \
             after signing, or was signed with another key."
        }
        "SIG_DER" | "SIG_HASHTYPE" | "SIG_HIGH_S" | "SCHNORR_SIG_SIZE" | "SCHNORR_SIG_HASHTYPE" => {
            "A signature is damaged, or is not in the standard encoding; sign the transaction again."
        }
        "EQUALVERIFY" | "WITNESS_PROGRAM_MISMATCH" | "WITNESS_PROGRAM_WITNESS_EMPTY" => {
            "An input lacks its signature, or has a public key, script or secret that does not belong to its coin."
        }
        _ => return error,
    };
    error.with_hint(hint)
}

/// Converts the rejection of an orphan, which is not in the mempool but held until its parents
/// come.
#[must_use]
pub fn held(missing: &Rejected) -> ApiError {
    let hint = "It is kept in memory for up to 20 minutes and accepted when its parents come; it is lost when the node stops.";
    rejected(missing).with("orphan", true).with_hint(hint)
}

/// Converts an error of the node core.
#[must_use]
pub fn node(error: NodeError) -> ApiError {
    match error {
        NodeError::Refused(refusal) => refused(refusal),
        NodeError::Storage(StorageError::Full(_)) => storage_full(),
        NodeError::Storage(error) => ApiError::internal(error),
    }
}

/// Converts an error of the store.
#[must_use]
pub fn store(error: StoreError) -> ApiError {
    if !error.is_transient() {
        return ApiError::internal(error);
    }
    let detail = match error {
        StoreError::DiskFull => return storage_full(),
        StoreError::OutOfResources(_) => "The node cannot allocate memory or start a thread.",
        _ => "The database is busy.",
    };
    ApiError::unavailable(detail).with_retry_after(RETRY_AFTER)
}

/// Converts a refusal of the chain thread.
#[must_use]
pub fn unavailable(error: Unavailable) -> ApiError {
    match error {
        Unavailable::Busy => {
            ApiError::overloaded("The chain's request queue is full.").with_retry_after(RETRY_AFTER)
        }
        Unavailable::Stopped => ApiError::unavailable("The node is stopping."),
        Unavailable::StorageFull => storage_full(),
    }
}

fn storage_full() -> ApiError {
    ApiError::storage_full("The node's disk is full: only reads work until there is space.")
}
