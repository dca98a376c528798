//! What a wallet's name and a transaction's id stand for. The commands of `synod` share the rules.

mod transaction;
mod wallet;

use std::{path::Path, time::Duration};

use futures_util::future::BoxFuture;
use synod_wallet_core::bitcoin::{Address, Txid};
use synod_wallet_offline::exit::Exit;
pub use synod_wallet_offline::exit::Failure;
use synod_wallet_offline::{cli::CommonArgs, hints::Invocation};

pub use self::{transaction::TxidPrefix, wallet::is_name};
use crate::{
    commands::{HotSession, tx::track},
    network::{Network, no_network},
};

const EXPLORER_TIMEOUT: Duration = Duration::from_secs(30);

/// The user's wallets and those of one network.
#[derive(Debug)]
pub struct Wallets(HotSession);

impl Wallets {
    /// Selects the wallet directory as `synod wallet` does without options.
    ///
    /// # Errors
    /// The data directory has no network.
    pub fn of_network(data: &Path) -> Result<Self, Failure> {
        Self::new(Network::of_directory(data).map_err(|reason| no_network(&reason))?)
    }

    /// Returns whether the user or the network has a wallet of this name.
    pub fn exists(data: Option<&Path>, name: &str) -> bool {
        // The user's wallets exist without the network too.
        let network = data.and_then(|it| Network::of_directory(it).ok());
        Self::new(network.unwrap_or_else(Network::from_environment))
            .is_ok_and(|it| it.0.find_wallet(name).is_some())
    }

    fn new(network: Network) -> Result<Self, Failure> {
        let mut args = CommonArgs::default();
        args.home.dir = synod_input::path_variable("SYNOD_WALLET_DIR")
            .map_err(|error| Failure::new(Exit::Usage, "usage", error))?;
        let invocation = Invocation::new("synod wallet", &args);
        HotSession::new(&args, network, EXPLORER_TIMEOUT, invocation).map(Self)
    }

    /// Returns the address that a wallet's name stands for, and warnings for the payer.
    ///
    /// # Errors
    /// There is no such wallet.
    pub fn address<'a>(
        &'a self,
        name: &'a str,
    ) -> BoxFuture<'a, Result<(Address, Vec<String>), Failure>> {
        Box::pin(self.0.address_of(name))
    }

    /// Returns the transactions of all wallets that begin with some digits.
    pub fn txids<'a>(&'a self, prefix: &'a TxidPrefix) -> BoxFuture<'a, Vec<Txid>> {
        Box::pin(prefix.search(&self.0))
    }

    /// Returns the fee bump or retry that the network has in place of a transaction.
    pub fn other_attempt(&self, txid: Txid) -> BoxFuture<'_, Option<Txid>> {
        Box::pin(track::other_attempt(&self.0, txid))
    }
}
