//! The problem types and hints of `HotError`.

use std::time::Duration;

use axum::http::StatusCode;
use synod_service::ApiError;
use synod_wallet_core::{ErrorKind, wallet::BuildError};
use synod_wallet_hot::{
    decide::{self, Hold},
    explorer::ExplorerError,
    hot::{HotError, PayoutError},
    store::StoreError,
};

use super::refusal::{RESTORED, Refusal};
use crate::problems::{
    AddressProblem, DismissalProblem, PayoutProblem, RestoredPaymentProblem, ScopeProblem,
};

/// Converts the error of a wallet operation. Its kind decides the status, unless it has a problem type of its own.
#[expect(clippy::needless_pass_by_value, reason = "an argument of `map_err`")]
pub fn of_hot(error: HotError) -> ApiError {
    let refusal = Refusal::new(error.kind(), error.code(), &error);
    let code = error.code();
    let text = error.to_string();
    let hint = match &error {
        HotError::Refused(decide::Refusal::MaybePaid(txid)) => {
            return RestoredPaymentProblem::MaybePaid
                .error(text)
                .with("txid", txid.to_string())
                .with_hint(RESTORED);
        }
        HotError::RequestMismatch | HotError::Store(StoreError::RequestIdTaken) => {
            return crate::idempotency::key_taken();
        }
        _ if refusal.kind == ErrorKind::Conflict => return ApiError::conflict(code, text),
        HotError::MaybeStored(txid, _) => {
            return ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, code, text)
                .with("txid", txid.to_string())
                .with_hint("Do not pay again unless it is missing from GET /v1/wallets/{name}/payments after a restart; retrying with the same `Idempotency-Key` is always safe.");
        }
        HotError::ExplorerBehind(_) => {
            return ApiError::new(StatusCode::SERVICE_UNAVAILABLE, code, text)
                .with_retry_after(Duration::from_secs(1))
                .with_hint("Retry when the explorer has caught up. Only if the network was restored or recovered without that block, POST /v1/wallets/{name}/rescan.");
        }
        HotError::NotPayer(..) => {
            "Nothing was sent. GET /v1/wallets/{name}/payout-queue lists the transactions that no request has claimed, in `unclaimed_outputs`."
        }
        HotError::Payout(PayoutError::Foreign(_)) => return ScopeProblem::Insufficient.error(text),
        HotError::Retired(..) => return AddressProblem::Retired.error(text),
        HotError::Refused(decide::Refusal::Held(Hold::History | Hold::Addresses)) => {
            return AddressProblem::Restored.error(text);
        }
        HotError::Refused(decide::Refusal::Held(Hold::Token)) => {
            let hint = "With the operator's token, GET /v1/wallets/{name}/reconciliation lists the open steps.";
            return ScopeProblem::Unconfirmed.error(text).with_hint(hint);
        }
        HotError::Refused(decide::Refusal::Revoked) => return crate::auth::unknown_token(),
        HotError::Payout(PayoutError::DuplicateSpend(..) | PayoutError::PaidPayout(..)) => {
            return DismissalProblem::Duplicate.error(text);
        }
        HotError::Payout(PayoutError::AddressIndex(_)) => {
            return AddressProblem::BadIndex.error(text);
        }
        HotError::Payout(PayoutError::QueueFull) => {
            return PayoutProblem::QueueFull
                .error(text)
                .with_retry_after(Duration::from_secs(1))
                .with_hint("GET /v1/wallets/{name}/payout-queue shows why it is delayed.");
        }
        _ if is_chain_too_long(&error) => {
            "With the header `Prefer: wait=30`, POST /v1/wallets/{name}/payments waits up to 30 seconds for that block. For many recipients, use POST /v1/wallets/{name}/payouts."
        }
        HotError::Held(..) => {
            "DELETE /v1/wallets/{name}/psbts/{payment} abandons a PSBT, DELETE .../payments/{txid} an unsent payment, and POST .../coins/unfreeze releases frozen coins."
        }
        HotError::Build(BuildError::Unconfirmed { .. }) => {
            "Wait for the next block. A payment, but no stake operation, can also spend unconfirmed coins with `\"unconfirmed\": true`."
        }
        HotError::Build(BuildError::Replaced(..)) => {
            "A bump, a cancellation or a conflict has replaced it; GET /v1/wallets/{name}/payments/{txid} shows the payment's state."
        }
        HotError::Build(BuildError::TooLarge { .. } | BuildError::PsbtTooLarge { .. }) => {
            "Select at most that many coins with `from`, and send their sum with `fee_from_amount`: to the recipient, or to this wallet to consolidate them first."
        }
        _ => return refusal.into(),
    };
    ApiError::from(refusal).with_hint(hint)
}

/// As [`of_hot`], on a network that makes blocks only on request. A payment would wait for one in vain.
pub(crate) fn of_hot_without_blocks(error: HotError) -> ApiError {
    if !is_chain_too_long(&error) {
        return of_hot(error);
    }
    of_hot(error).with_hint(
        "This network mines only on request, so no block comes by itself. Mine one (`synod mine`, or `mine()` in a client), give the wallet more coins, each good for 25 payments per block, or start the network with `--mine auto` and send the header `Prefer: wait=30`.",
    )
}

fn is_chain_too_long(error: &HotError) -> bool {
    match error {
        HotError::Explorer(ExplorerError::Rejected(reason)) => {
            reason.contains("too-long-mempool-chain")
        }
        error => matches!(error, HotError::Build(BuildError::ChainTooLong)),
    }
}
