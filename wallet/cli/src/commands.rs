//! The commands that need a database or the explorer.

pub(crate) mod address;
pub(crate) mod amend;
pub(crate) mod backup;
pub(crate) mod contract;
pub(crate) mod create;
pub(crate) mod history;
pub(crate) mod label;
pub(crate) mod manage;
pub(crate) mod money;
pub(crate) mod payees;
pub(crate) mod psbt;
pub(crate) mod record;
pub(crate) mod recover;
pub(crate) mod reserves;
pub(crate) mod send;
pub(crate) mod serve;
pub(crate) mod stake;
pub(crate) mod stamp;
pub(crate) mod submit;
pub(crate) mod sweep;
pub(crate) mod tx;

use synod_wallet_offline::{
    commands::Session,
    exit::{Exit, Failure},
    hints::Invocation,
};

use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{Holds, HotError, HotWallet},
    store::StoreError,
};

/// What a hot command runs in.
#[derive(Debug, Clone)]
pub(crate) struct HotSession {
    pub(crate) session: Session,
    pub(crate) explorer: Explorer,
    pub(crate) offline: bool,
    pub(crate) as_json: bool,
    pub(crate) invocation: Invocation,
}

impl HotSession {
    /// Opens the selected wallet.
    pub(crate) async fn wallet(&self) -> Result<HotWallet, Failure> {
        let public = self.session.public_wallet()?;
        let opened = HotWallet::open(
            self.session.home.dir(),
            public.name.as_str(),
            &public.descriptors,
            public.birthday,
        )
        .await;
        opened.map_err(failure)
    }

    /// Opens the selected wallet and syncs it, unless `--offline` is given.
    pub(crate) async fn fresh_wallet(&self) -> Result<HotWallet, Failure> {
        let wallet = self.wallet().await?;
        if !self.offline {
            wallet.refresh(&self.explorer).await.map_err(failure)?;
            self.show_notices(&wallet).await;
        }
        Ok(wallet)
    }

    /// The explorer that payments are sent to; none with `--offline`.
    pub(crate) fn network(&self) -> Option<&Explorer> {
        (!self.offline).then_some(&self.explorer)
    }

    /// Prints the warnings that syncs have collected.
    pub(crate) async fn show_notices(&self, wallet: &HotWallet) {
        for notice in wallet.take_notices().await {
            eprintln!("warning: {}", self.invocation.complete_text(&notice));
        }
    }
}

/// Gives a wallet error its exit code.
pub(crate) fn failure(error: HotError) -> Failure {
    let code = error.code();
    match error {
        HotError::Build(e) => e.into(),
        HotError::Held(cause, holds) => held_failure(&cause.into(), &holds),
        e @ HotError::Busy => Failure::new(Exit::Timeout, code, e),
        HotError::Psbt(e) => e.into(),
        HotError::Wallet(e) => e.into(),
        HotError::Keystore(e) => e.into(),
        HotError::Explorer(e) => explorer_failure(&e),
        HotError::Store(e @ (StoreError::Sql(_) | StoreError::Schema(_))) => {
            Failure::new(Exit::Internal, code, e)
        }
        HotError::Store(e @ (StoreError::Reserved | StoreError::RequestIdTaken)) => {
            Failure::new(Exit::Refused, code, e)
        }
        HotError::Store(e) => Failure::new(Exit::InvalidData, code, e),
        e @ HotError::Lock(_) => Failure::new(Exit::Internal, code, e),
        e @ HotError::MaybeStored(txid, _) => submit::uncertain(txid, &e),
        e @ HotError::NotFound(_) => Failure::new(Exit::NotFound, code, e),
        e @ (HotError::AlreadySent(_) | HotError::RetryUnsafe(_)) => {
            Failure::new(Exit::Refused, code, e)
        }
        e @ (HotError::RequestMismatch | HotError::RequestFailed(_)) => {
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
pub(crate) fn explorer_failure(error: &ExplorerError) -> Failure {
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
            "set the URL with --explorer or SYNOD_EXPLORER, or use stored data with --offline",
        ),
        _ => failure,
    }
}
