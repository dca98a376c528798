//! The status of each kind of error, and the hints that depend only on an error's code.

use std::{fmt::Display, time::Duration};

use axum::http::StatusCode;
use synod_service::{ApiError, redact_passwords};
use synod_wallet_core::{ErrorKind, text::displayable};
use synod_wallet_offline::exit::{Exit, Failure};

use crate::problems::RestoredPaymentProblem;

pub(super) const RESTORED: &str = "If it has, repeat a payment with `?restored=true`, after DELETE .../psbts/{payment} if it is a draft, or with `?paid_by=TXID` if the transaction lacks its references and is final (under pow: has 6 confirmations); for payouts, begin with PUT /v1/wallets/{name}/payout-queue?restored=true. If not, add `?restored=false` to POST .../payments, or send PUT /v1/wallets/{name}/payout-queue?dismiss=TXID.";

pub(super) const LIST_WALLETS: &str = "GET /v1/wallets lists the wallets, and POST /v1/wallets creates one. The wallets of `synod wallet create` are in another directory, which `synod wallet serve --listen ADDRESS` serves.";

/// The code of a wallet that another process holds.
pub(crate) const HELD: &str = "wallet-held";

/// An error with its kind.
pub(super) struct Refusal {
    pub(super) kind: ErrorKind,
    pub(super) code: String,
    pub(super) detail: String,
}

impl Refusal {
    pub(super) fn new(kind: ErrorKind, code: &str, error: &dyn Display) -> Self {
        Self {
            kind,
            code: code.to_owned(),
            detail: detail(error),
        }
    }
}

/// Returns an error's message without passwords and control characters; it may quote the explorer.
pub(super) fn detail(error: &dyn Display) -> String {
    let text = redact_passwords(&error.to_string());
    Vec::from_iter(text.lines().map(displayable)).join("\n")
}

/// The code that the service shares with the offline commands reports only an exit code, from which the kind is derived.
impl From<&Failure> for Refusal {
    fn from(failure: &Failure) -> Self {
        let kind = match failure.exit() {
            Exit::Usage => ErrorKind::Usage,
            Exit::InvalidData => ErrorKind::InvalidData,
            Exit::Refused => ErrorKind::Refused,
            Exit::InsufficientFunds => ErrorKind::InsufficientFunds,
            Exit::Incomplete => ErrorKind::Incomplete,
            Exit::Locked => ErrorKind::Locked,
            Exit::NotFound if failure.code() == "wallet-not-found" => ErrorKind::FileMissing,
            Exit::NotFound => ErrorKind::NotFound,
            Exit::Unsent => ErrorKind::Unsent,
            Exit::Unreachable => ErrorKind::ExplorerUnreachable,
            Exit::Timeout if failure.code() == HELD => ErrorKind::Busy,
            Exit::Timeout => ErrorKind::ExplorerTimeout,
            Exit::Ok | Exit::Internal | Exit::Interrupted => ErrorKind::Internal,
        };
        Self {
            kind,
            code: failure.code().to_owned(),
            detail: failure.message().to_owned(),
        }
    }
}

/// Security: causes inside the service (paths, statements) stay in its log.
impl From<Refusal> for ApiError {
    fn from(Refusal { kind, code, detail }: Refusal) -> Self {
        use ErrorKind as K;
        let error = match kind {
            // `of_hot` responds to a conflict with 409. As the cause of another error it has 422, as released.
            K::Usage
            | K::InvalidData
            | K::Refused
            | K::Conflict
            | K::InsufficientFunds
            | K::Incomplete => Self::unprocessable(&code, detail),
            K::Locked => Self::conflict(&code, detail),
            K::NotFound => Self::new(StatusCode::NOT_FOUND, &code, detail),
            // The error's message has the path of the file.
            K::FileMissing => Self::new(
                StatusCode::NOT_FOUND,
                &code,
                "The wallet's file was not found; it may have been renamed or deleted.",
            ),
            // The error's message may have the path of the lock file.
            K::Busy if code == HELD => {
                let detail = "Another process holds the wallet, such as a command that is suspended or waits at a prompt.";
                Self::new(StatusCode::SERVICE_UNAVAILABLE, &code, detail)
                    .with_retry_after(Duration::from_secs(1))
            }
            K::Busy | K::Unsent => Self::unavailable(detail),
            K::Closed => Self::unavailable(
                "The wallet was renamed, deleted or closed during the request, which may have taken effect.",
            ),
            K::Undecided => Self::new(StatusCode::SERVICE_UNAVAILABLE, &code, detail)
                .with_retry_after(Duration::from_secs(1)),
            K::MaybePaid => RestoredPaymentProblem::MaybePaid
                .error(detail)
                .with_hint(RESTORED),
            K::ExplorerUnreachable | K::ExplorerTimeout => {
                tracing::warn!(reason = detail, "the explorer is unreachable");
                Self::unavailable("The explorer is unreachable.")
            }
            K::Internal => Self::internal(detail),
        };
        remedy(&code).into_iter().fold(error, Self::with_hint)
    }
}

/// Returns what a client can do about an error; the command line's hints name options that REST does not have.
fn remedy(code: &str) -> Option<&'static str> {
    Some(match code {
        "wallet-not-found" => LIST_WALLETS,
        HELD => "Continue or end that process on the service's machine, and repeat the request.",
        "bad-password" => {
            "A wallet and its new backups take the wallet's passphrase, and a restore the one that the backup was made with. If it is lost, POST /v1/wallets with `seed_words` recovers the coins under a new name."
        }
        "coin-unknown" => "GET /v1/wallets/{name}/coins lists the wallet's coins.",
        "coin-held" => {
            "A PSBT or an unsent payment, such as the previous record write, has reserved it; GET /v1/wallets/{name}/payments lists them. Retry once that is sent or abandoned."
        }
        "address-not-found" => "GET /v1/wallets/{name}/addresses lists the wallet's addresses.",
        "tx-unknown" => "GET /v1/wallets/{name}/history lists the wallet's transactions.",
        "not-found" => "GET /v1/wallets/{name}/payments lists the wallet's payments.",
        "insufficient-funds" | "nothing-to-spend" => {
            "GET /v1/wallets/{name}/balance shows what is unconfirmed, immature, reserved or frozen."
        }
        "fee-too-high" | "fee-rate-too-high" | "fee-share-too-high" => {
            "Set a lower `fee_rate_sat_vb` (for payouts, in the queue's settings), or pay more per transaction. Only the command line can override this check, with `--allow-high-fee`."
        }
        "unknown-script" | "unspendable-output" => {
            "Pay a P2PKH, P2SH, P2WPKH, P2WSH or P2TR address. Only the command line can override this check, with `--allow-unspendable`."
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
