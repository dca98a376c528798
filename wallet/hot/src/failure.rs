//! Wallet and explorer errors with their exit codes and hints.

use serde_json::json;
use synod_wallet_core::bitcoin::Txid;
use synod_wallet_offline::exit::{Exit, Failure};

use crate::{
    explorer::ExplorerError,
    hot::{Holds, HotError},
    store::StoreError,
};

/// Gives a wallet error its exit code.
pub fn failure(error: HotError) -> Failure {
    let code = error.code();
    match error {
        HotError::Build(e) => e.into(),
        HotError::Held(cause, holds) => held_failure(&cause.into(), &holds),
        e @ (HotError::Busy | HotError::ChainFull) => Failure::new(Exit::Timeout, code, e),
        HotError::Payout(e) => Failure::new(e.codes().0, code, e),
        HotError::Psbt(e) => e.into(),
        HotError::Wallet(e) => e.into(),
        HotError::Keystore(e) => e.into(),
        HotError::Explorer(e) => explorer_failure(&e),
        HotError::Store(e @ (StoreError::Sql(_) | StoreError::Schema(_))) => {
            Failure::new(Exit::Internal, code, e)
        }
        HotError::Store(
            e @ (StoreError::InUse | StoreError::Reserved | StoreError::PayoutsChanged | StoreError::RequestIdTaken),
        ) => Failure::new(Exit::Refused, code, e),
        HotError::Store(e) => Failure::new(Exit::InvalidData, code, e),
        e @ HotError::Lock(_) => Failure::new(Exit::Internal, code, e),
        e @ HotError::MaybeStored(txid, _) => uncertain(txid, &e),
        e @ HotError::NotFound(_) => Failure::new(Exit::NotFound, code, e),
        e @ (HotError::AlreadySent(_) | HotError::RetryUnsafe(_)) => {
            Failure::new(Exit::Refused, code, e)
        }
        e @ HotError::MaybePaid(txid) => Failure::new(Exit::Refused, code, e).hint(format!(
            "if it has, repeat `send` with --restored, or for payouts and PSBTs follow docs/wallet-restore.md; if not, run `synod-wallet payout queue --dismiss {txid}`"
        )),
        e @ (HotError::RequestMismatch | HotError::RequestInUse(_) | HotError::RequestFailed(_)) => {
            Failure::new(Exit::Refused, code, e)
        }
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
    let exit = match error {
        ExplorerError::Unreachable { .. } | ExplorerError::Offline => Exit::Unreachable,
        ExplorerError::Timeout(_) => Exit::Timeout,
        ExplorerError::Rejected(_) => Exit::Refused,
        ExplorerError::Deferred(_) => Exit::Unsent,
        ExplorerError::Invalid(_) => Exit::InvalidData,
        ExplorerError::Url(_) => Exit::Usage,
    };
    let failure = Failure::new(exit, error.code(), error);
    match error {
        ExplorerError::Unreachable { .. } => failure.hint(
            "start a network with `synod up`, set the URL with --explorer or SYNOD_EXPLORER, or use stored data with --offline",
        ),
        _ => failure,
    }
}

/// Reports a payment that may or may not be stored.
fn uncertain(txid: Txid, error: &HotError) -> Failure {
    Failure::new(Exit::Unsent, error.code(), error)
        .hint("do not pay again unless it is missing from `synod-wallet tx list` once the disk works; retrying with the same --request-id is always safe")
        .with_output(json!({"txid": txid}), txid.to_string())
}
