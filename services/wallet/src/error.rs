//! Wallet errors as problem documents: one exhaustive match.

use std::time::Duration;

use axum::http::StatusCode;
use synod_service::ApiError;
use synod_wallet_core::{
    descriptors::DescriptorError,
    keystore::{KeystoreError, PrivateFileError},
    wallet::BuildError,
};
use synod_wallet_hot::{
    explorer::ExplorerError,
    failure::failure,
    hot::{HotError, PayoutError},
    store::StoreError,
};
use synod_wallet_offline::exit::{Exit, Failure};

use super::WalletsError;
use crate::problems::{
    AddressProblem, CreateProblem, DismissalProblem, PayoutProblem, RestoredPaymentProblem,
    ScopeProblem, UnlockProblem,
};

/// How a wallet of several signers pays.
const SHARED_PAYMENT: &str = "A multisig wallet pays with a PSBT: POST /v1/wallets/{name}/psbts creates it, .../psbts/sign signs it with each signer's wallet, /v1/psbts/combine combines the copies, and /v1/psbts/finalize sends it.";

const RESTORED: &str = "If it has, repeat a payment with `?restored=true`, after DELETE .../psbts/{payment} if it is a draft; for payouts, begin with PUT /v1/wallets/{name}/payout-queue?restored=true. If not, add `?restored=false` to POST .../payments, or send PUT /v1/wallets/{name}/payout-queue?dismiss=TXID.";

const LIST_WALLETS: &str = "GET /v1/wallets lists the wallets, and POST /v1/wallets creates one. The wallets of `synod wallet create` are in another directory, which `synod wallet serve --listen ADDRESS` serves.";

impl From<WalletsError> for ApiError {
    fn from(error: WalletsError) -> Self {
        match error {
            WalletsError::Home(failure) => of_failure(&failure),
            WalletsError::NotFound(_) => {
                Self::new(StatusCode::NOT_FOUND, "wallet-not-found", error.to_string())
                    .with_hint(LIST_WALLETS)
            }
            WalletsError::Seeded(_) => {
                Self::new(StatusCode::NOT_FOUND, "wallet-not-found", error.to_string())
                    .with_hint("POST /v1/wallets creates a wallet with files of its own.")
            }
            WalletsError::NoKeystore(_) => {
                Self::new(StatusCode::NOT_FOUND, "wallet-not-found", error.to_string())
                    .with_hint("POST /v1/wallets/{name}/psbts creates a PSBT to sign where its keys are.")
            }
            WalletsError::NameTaken(_)
            | WalletsError::Keystore(KeystoreError::File(PrivateFileError::Exists(_))) => {
                CreateProblem::Exists.error("A wallet with this name already exists.")
            }
            WalletsError::Keystore(error) => of_failure(&error.into()),
            WalletsError::Mnemonic(error) => Self::internal(error),
            WalletsError::Descriptor(error @ DescriptorError::SeveralSigners) => {
                Self::unprocessable(error.code(), error.to_string()).with_hint(SHARED_PAYMENT)
            }
            WalletsError::Descriptor(error) => Self::unprocessable(error.code(), error.to_string()),
            WalletsError::Hot(error) => of_hot(error),
            WalletsError::Locked => Self::conflict("wallet-locked", error.to_string()).with_hint(
                "POST /v1/wallets/{name}/unlock with its passphrase unlocks it; POST /v1/wallets/{name}/psbts creates a PSBT to sign elsewhere.",
            ),
            WalletsError::Unconfirmed(_) => Self::conflict("not-confirmed", error.to_string())
                .with_hint("POST /v1/wallets/{name}/backup saves all of this; ?confirmed=true deletes the wallet."),
            WalletsError::TooManyAttempts(wait) => {
                // The header counts whole seconds.
                let wait = Duration::from_secs(wait.as_secs() + 1);
                UnlockProblem::TooManyAttempts
                    .error(error.to_string())
                    .with_retry_after(wait)
                    .with_hint("Retry after the time in Retry-After. The command line is not rate-limited.")
            }
            WalletsError::TooMany => Self::overloaded("Too many wallets are in use at once."),
            WalletsError::Background(reason) => Self::internal(reason),
        }
    }
}

pub(crate) fn of_hot(error: HotError) -> ApiError {
    let conflict = matches!(
        error,
        HotError::RequestFailed(_)
            | HotError::RequestInUse(_)
            | HotError::Store(StoreError::PayoutsChanged | StoreError::InUse)
            | HotError::Payout(
                PayoutError::Batched(_)
                    | PayoutError::NotFailed(_)
                    | PayoutError::NotHeld(_)
                    | PayoutError::OverLimit(..)
                    | PayoutError::PartlyPaid(_)
                    | PayoutError::Restored
                    | PayoutError::NotRestored
            )
    );
    let (code, text) = (error.code(), error.to_string());
    let hint = match &error {
        HotError::MaybePaid(txid) => {
            return RestoredPaymentProblem::MaybePaid
                .error(text)
                .with("txid", txid.to_string())
                .with_hint(RESTORED);
        }
        HotError::RequestMismatch | HotError::Store(StoreError::RequestIdTaken) => {
            return crate::idempotency::key_taken();
        }
        _ if conflict => return ApiError::conflict(code, text),
        HotError::MaybeStored(txid, _) => {
            return ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, code, text)
                .with("txid", txid.to_string())
                .with_hint("Do not pay again unless it is missing from GET /v1/wallets/{name}/payments after a restart; retrying with the same `Idempotency-Key` is always safe.");
        }
        HotError::Payout(PayoutError::Foreign(_)) => return ScopeProblem::Insufficient.error(text),
        HotError::Payout(PayoutError::AddressesRestored) => {
            return AddressProblem::Restored.error(text);
        }
        HotError::Payout(PayoutError::DuplicateSpend(..)) => {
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
        HotError::Explorer(ExplorerError::Rejected(reason))
            if reason.contains("too-long-mempool-chain") =>
        {
            "With the header `Prefer: wait=30`, POST /v1/wallets/{name}/payments waits up to 30 seconds for that block. For many recipients, use POST /v1/wallets/{name}/payouts."
        }
        HotError::Held(..) => {
            "DELETE /v1/wallets/{name}/psbts/{payment} abandons a PSBT, DELETE .../payments/{txid} an unsent payment, and POST .../coins/unfreeze releases frozen coins."
        }
        HotError::Build(BuildError::Unconfirmed { .. }) => {
            "Wait for the next block, or spend unconfirmed coins with `\"unconfirmed\": true`."
        }
        HotError::Build(BuildError::Replaced(..)) => {
            "A bump, a cancellation or a conflict has replaced it; GET /v1/wallets/{name}/payments/{txid} shows the payment's state."
        }
        HotError::Build(BuildError::TooLarge { .. } | BuildError::PsbtTooLarge { .. }) => {
            "Select at most that many coins with `from`, and send their sum with `fee_from_amount`: to the recipient, or to this wallet to consolidate them first."
        }
        _ => return of_failure(&failure(error)),
    };
    of_failure(&failure(error)).with_hint(hint)
}

/// Security: causes inside the service (paths, statements) stay in its log.
pub(crate) fn of_failure(failure: &Failure) -> ApiError {
    let detail = failure.message();
    let error = match failure.exit() {
        // These say nothing about the payment's outcome, so the client must retry.
        _ if failure.code() == "wallet-busy" => ApiError::unavailable(detail),
        _ if failure.code() == "wallet-closed" => ApiError::unavailable(
            "The wallet was renamed, deleted or closed during the request, which may have taken effect.",
        ),
        _ if failure.code() == "payment-undecided" => {
            ApiError::new(StatusCode::SERVICE_UNAVAILABLE, failure.code(), detail)
                .with_retry_after(Duration::from_secs(1))
        }
        _ if failure.code() == "payment-restored" => RestoredPaymentProblem::MaybePaid
            .error(detail)
            .with_hint(RESTORED),
        Exit::Unsent => ApiError::unavailable(detail),
        // This message has the path of the wallet's file.
        Exit::NotFound if failure.code() == "wallet-not-found" => ApiError::new(
            StatusCode::NOT_FOUND,
            failure.code(),
            "The wallet's file was not found; it may have been renamed or deleted.",
        ),
        Exit::NotFound => ApiError::new(StatusCode::NOT_FOUND, failure.code(), detail),
        Exit::Usage
        | Exit::InvalidData
        | Exit::Refused
        | Exit::InsufficientFunds
        | Exit::Incomplete => ApiError::unprocessable(failure.code(), detail),
        Exit::Locked => ApiError::conflict(failure.code(), detail),
        Exit::Unreachable | Exit::Timeout => {
            tracing::warn!(reason = detail, "the explorer is unreachable");
            ApiError::unavailable("The explorer is unreachable.")
        }
        Exit::Ok | Exit::Internal | Exit::Interrupted => ApiError::internal(detail),
    };
    remedy(failure.code())
        .into_iter()
        .fold(error, ApiError::with_hint)
}

/// Returns what a client can do about an error; the command line's hints name options that REST does not have.
fn remedy(code: &str) -> Option<&'static str> {
    Some(match code {
        "wallet-not-found" => LIST_WALLETS,
        "coin-unknown" => "GET /v1/wallets/{name}/coins lists the wallet's coins.",
        "coin-held" => {
            "A PSBT or an unsent payment, such as the previous record write, holds it; GET /v1/wallets/{name}/payments lists them. Retry once that is sent or abandoned."
        }
        "address-not-found" => "GET /v1/wallets/{name}/addresses lists the wallet's addresses.",
        "tx-unknown" => "GET /v1/wallets/{name}/history lists the wallet's transactions.",
        "not-found" => "GET /v1/wallets/{name}/payments lists the wallet's payments.",
        "insufficient-funds" | "nothing-to-spend" => {
            "GET /v1/wallets/{name}/balance shows what is unconfirmed, immature, held or frozen."
        }
        "fee-too-high" | "fee-rate-too-high" | "fee-share-too-high" => {
            "Set a lower `fee_rate_sat_vb` (for payouts, in the queue's settings), or pay more per transaction. Only the command line can override this check, with `--allow-high-fee`."
        }
        "dust" => "The limit is 294 to 546 satoshis, by address type.",
        "proof-is-private" => "POST /v1/reserves/private/verify verifies it.",
        "too-few-keys" => "Lower `amount_sat` or `anonymity_set`.",
        "chain-does-not-connect" => {
            "If the network was restored or recovered, POST /v1/wallets/{name}/rescan. If it was recreated, restart the service. If the error remains, run `synod-wallet sync --new-network -w NAME --dir WALLET_DIR --explorer URL` with the settings of the service."
        }
        _ => return None,
    })
}
