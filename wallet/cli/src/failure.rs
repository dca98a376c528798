//! The exit codes and hints of the wallet library's errors. Each match is exhaustive, so that a new error needs a decision.

mod operations;

use serde_json::json;
use synod_wallet_core::bitcoin::Txid;
use synod_wallet_hot::{
    explorer::ExplorerError,
    hot::{Holds, HotError, PayoutError},
    responses::OutOfRange,
    store::StoreError,
};
use synod_wallet_offline::exit::{Exit, Failure};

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
        let code = self.code();
        match self {
            Self::Build(e) => e.into(),
            Self::Held(cause, holds) => held_failure(&cause.into(), &holds),
            Self::Payout(e @ PayoutError::NotRestored) => Failure::new(payout_exit(&e), code, e)
                .hint("on the command line, that is `synod-wallet payout queue --restored`; a new request needs no --restored"),
            Self::Payout(e) => Failure::new(payout_exit(&e), code, e),
            Self::Psbt(e) => e.into(),
            Self::Wallet(e) => e.into(),
            Self::Keystore(e) => e.into(),
            Self::Explorer(e) => explorer_failure(&e),
            Self::Store(e) => Failure::new(store_exit(&e), code, e),
            Self::Busy | Self::ChainFull => Failure::new(Exit::Timeout, code, self),
            Self::Lock(_) => Failure::new(Exit::Internal, code, self),
            Self::MaybeStored(txid, _) => uncertain(txid, &self),
            Self::NotFound(_) => Failure::new(Exit::NotFound, code, self),
            Self::MaybePaid(txid) => Failure::new(Exit::Refused, code, self).hint(format!(
                "repeat the `send` that it has paid with --restored, or, if it lacks that request's references, with --paid-by {txid} once it is final or has 6 confirmations; for other requests follow docs/wallet-restore.md; if it has paid no request, run `synod-wallet payout queue --dismiss {txid}`"
            )),
            Self::AlreadySent(_) | Self::RetryUnsafe(_) | Self::RequestMismatch | Self::RequestInUse(_) | Self::RequestFailed(_) => Failure::new(Exit::Refused, code, self),
        }
    }
}

impl IntoFailure for OutOfRange {
    fn into_failure(self) -> Failure {
        failure(HotError::from(self))
    }
}

fn store_exit(error: &StoreError) -> Exit {
    use StoreError as E;
    match error {
        E::Sql(_) | E::Schema(_) => Exit::Internal,
        E::InUse | E::Reserved | E::PayoutsChanged | E::RequestIdTaken => Exit::Refused,
        E::Broken { .. } | E::OtherWallet | E::TooManyLabels | E::Wallet(_) => Exit::InvalidData,
    }
}

fn payout_exit(error: &PayoutError) -> Exit {
    use PayoutError as E;
    match error {
        E::Address | E::Dust(_) | E::Metadata => Exit::InvalidData,
        E::Undecided => Exit::Unsent,
        E::NotFound(_) => Exit::NotFound,
        E::AddressIndex(_) | E::BatchSize | E::FeeRate => Exit::Usage,
        E::QueueFull
        | E::ChainFull
        | E::TooLarge(_)
        | E::Batched(_)
        | E::Reference(_)
        | E::NotFailed(_)
        | E::PartlyPaid(_)
        | E::NotHeld(_)
        | E::OverLimit(..)
        | E::Foreign(_)
        | E::Restored
        | E::NotRestored
        | E::DuplicateSpend(..)
        | E::AddressesRestored => Exit::Refused,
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

/// Gives an explorer error its exit code.
pub fn explorer_failure(error: &ExplorerError) -> Failure {
    let new = |exit| Failure::new(exit, error.code(), error);
    match error {
        ExplorerError::Unreachable { status, .. } => new(Exit::Unreachable).hint(match status {
            None => NO_EXPLORER,
            Some(401) => "it wants a login; put a valid user name and password into the URL of --explorer or SYNOD_EXPLORER",
            Some(404) => "--explorer and SYNOD_EXPLORER take the URL of the Esplora API, which usually ends in /api",
            Some(421) => "start the explorer, or `synod up`, with --allowed-host for the host of this URL",
            Some(_) => "try again later, or set another URL with --explorer or SYNOD_EXPLORER",
        }),
        ExplorerError::Offline => new(Exit::Unreachable),
        ExplorerError::Timeout(_) => new(Exit::Timeout),
        ExplorerError::Rejected(_) => new(Exit::Refused),
        ExplorerError::Deferred(_) => new(Exit::Unsent),
        ExplorerError::Invalid(_) => new(Exit::InvalidData),
        ExplorerError::Url(_) => new(Exit::Usage),
    }
}

/// Reports a payment that may or may not be stored.
fn uncertain(txid: Txid, error: &HotError) -> Failure {
    Failure::new(Exit::Unsent, error.code(), error)
        .hint("do not pay again unless it is missing from `synod-wallet tx list` once the disk works; retrying with the same --request-id is always safe")
        .with_output(json!({"txid": txid}), txid.to_string())
}
