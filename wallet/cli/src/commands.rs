//! The commands that need a database or the explorer.

pub(crate) mod address;
pub(crate) mod amend;
mod attempts;
pub(crate) mod backup;
pub(crate) mod consolidate;
pub(crate) mod contract;
pub(crate) mod create;
pub(crate) mod history;
pub(crate) mod label;
pub(crate) mod manage;
pub(crate) mod money;
pub(crate) mod payees;
pub(crate) mod payout;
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

use synod_wallet_core::descriptors::Descriptors;
use synod_wallet_hot::{
    explorer::{Explorer, identity::NetworkIdentity},
    failure::{explorer_failure, failure},
    hot::{HotWallet, NetworkSource},
};
use synod_wallet_offline::{commands::Session, exit::Failure, hints::Invocation, home::WalletName};

/// What a hot command runs in.
#[derive(Debug, Clone)]
pub(crate) struct HotSession {
    pub(crate) session: Session,
    pub(crate) explorer: Explorer,
    /// The network according to its data directory.
    pub(crate) local_network: Option<NetworkIdentity>,
    /// The wallets of `synod up --wallet` that `tx` commands search for a transaction.
    pub(crate) seeded_wallets: Vec<Session>,
    pub(crate) offline: bool,
    pub(crate) as_json: bool,
    pub(crate) invocation: Invocation,
}

impl HotSession {
    /// Opens the selected wallet.
    pub(crate) async fn wallet(&self) -> Result<HotWallet, Failure> {
        let public = self.session.public_wallet()?;
        self.open(&public.name, &public.descriptors, public.birthday)
            .await
    }

    /// Opens a wallet on the selected network.
    pub(crate) async fn open(
        &self,
        name: &WalletName,
        descriptors: &Descriptors,
        birthday: u32,
    ) -> Result<HotWallet, Failure> {
        let (directory, name) = (self.session.home.dir(), name.as_str());
        let source = NetworkSource {
            explorer: &self.explorer,
            is_offline: self.offline,
            local: self.local_network.as_ref(),
        };
        // The database of a seeded wallet is reverted and deleted with its network.
        let opened = match self.session.seeded {
            Some(_) => HotWallet::open(directory, name, descriptors, birthday).await,
            None => HotWallet::open_on(directory, name, descriptors, birthday, source).await,
        };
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
