//! The command line's hints for the wallet library's errors. An error's kind decides its exit code.

pub(crate) mod operations;

use serde_json::json;
use synod_wallet_hot::{
    decide::{Refusal, Repeat},
    explorer::ExplorerError,
    hot::{Holds, HotError, PayoutError},
    responses::OutOfRange,
};
use synod_wallet_offline::exit::Failure;

pub(crate) use self::operations::{proof_failure, undecided_write};

/// The hint when nothing responds at the explorer's URL.
pub(crate) const NO_EXPLORER: &str =
    "start a network with `synod up`, or set the URL with --explorer or SYNOD_EXPLORER";

/// An error of the wallet library. `From` cannot convert these, because neither type is defined here.
pub trait IntoFailure {
    /// Adds the exit code and the hint.
    fn into_failure(self) -> Failure;
}

/// Gives an error of the wallet library its exit code and hint.
pub fn failure(error: impl IntoFailure) -> Failure {
    error.into_failure()
}

impl IntoFailure for HotError {
    fn into_failure(self) -> Failure {
        let plain = Failure::of_kind(self.kind(), self.code(), &self);
        match self {
            Self::Build(e) => e.into(),
            Self::Held(cause, holds) => held_failure(&cause.into(), &holds),
            Self::Psbt(e) => e.into(),
            Self::Wallet(e) => e.into(),
            Self::Explorer(e) => explorer_failure(&e),
            Self::ExplorerBehind(_) => plain.hint(
                "try again when the explorer has caught up; only if the network was restored or recovered without that block, run `synod-wallet sync --full`",
            ),
            Self::Payout(PayoutError::NotRestored) => plain
                .hint("on the command line, that is `synod-wallet payout queue --restored`; a new request needs no --restored"),
            Self::MaybeStored(txid, _) => plain
                .hint("do not pay again unless it is missing from `synod-wallet tx list` once the disk works; retrying with the same --request-id is always safe")
                .with_output(json!({"txid": txid}), txid.to_string()),
            Self::Refused(Refusal::Repeats(repeat)) => plain.hint(match repeat {
                Repeat::Unsent(_) => "`synod-wallet sync` sends that transaction; to pay a second time, add --allow-repeat",
                Repeat::Draft(_) => "sign and send that PSBT; to pay the file again, give a new --request-id",
                Repeat::Payouts(_) => "`synod-wallet payout list` shows whether they are paid; to pay the file again, give a new --request-id",
                Repeat::Pending(_) | Repeat::Confirmed(..) | Repeat::Spent(_) => "to pay the file again, give a new --request-id",
            }),
            Self::Refused(Refusal::MaybePaid(txid)) => plain.hint(format!(
                "repeat the `send` that it has paid with --restored, or, if it lacks that request's references, with --paid-by {txid} once it is final (under pow: has 6 confirmations); for other requests follow docs/wallet-restore.md; if it has paid no request, run `synod-wallet reconcile --dismiss {txid}`"
            )),
            error if error.is_held() => plain.hint(
                "continue or end the other process that uses this wallet, such as a suspended command, and try again",
            ),
            _ => plain,
        }
    }
}

impl IntoFailure for OutOfRange {
    fn into_failure(self) -> Failure {
        failure(HotError::from(self))
    }
}

/// Adds to a lack of funds what is held, and the commands that release it.
fn held_failure(cause: &Failure, holds: &Holds) -> Failure {
    let hints = [
        holds.drafts.first().map(|number| format!("`synod-wallet utxo release {number}` abandons that PSBT")),
        holds.unsent.first().map(|txid| format!("`synod-wallet sync` sends unsent payments, and `synod-wallet tx drop {txid}` abandons that one")),
        (holds.frozen_sat > 0).then(|| "`synod-wallet utxo unfreeze TXID:VOUT` releases a frozen coin".to_owned()),
        cause.hint_text().map(str::to_owned),
    ];
    Failure::new(
        cause.exit(),
        cause.code(),
        format!("{}; {holds}", cause.message()),
    )
    .hint(Vec::from_iter(hints.into_iter().flatten()).join("; "))
}

/// Gives an explorer error its exit code and hint.
pub fn explorer_failure(error: &ExplorerError) -> Failure {
    let plain = Failure::of_kind(error.kind(), error.code(), error);
    match error {
        ExplorerError::Unreachable { status, .. } => plain.hint(match status {
            None => NO_EXPLORER,
            Some(401) => "it wants a login; put a valid user name and password into the URL of --explorer or SYNOD_EXPLORER",
            Some(404) => "--explorer and SYNOD_EXPLORER take the URL of the Esplora API, which usually ends in /api",
            Some(421) => "start the explorer, or `synod up`, with --allowed-host for the host of this URL",
            Some(_) => "try again later, or set another URL with --explorer or SYNOD_EXPLORER",
        }),
        _ => plain,
    }
}
