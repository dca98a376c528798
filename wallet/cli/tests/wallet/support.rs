//! Keys, addresses and funded wallets for the tests of the wallet library.

use std::{path::Path, time::Duration};

use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{Address, address::NetworkUnchecked},
    keys::{AccountKeys, ScriptKind},
};
use synod_wallet_hot::{clock::Clock, explorer::Explorer, hot::HotWallet, store::PaymentState};

use crate::mock_explorer::MockExplorer;

/// The usual recipient of payments.
pub(crate) const ELSEWHERE: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

pub(crate) fn address(text: &str) -> Address {
    let address = text.parse::<Address<NetworkUnchecked>>();
    address.expect("an address").assume_checked()
}

/// Returns the keys of a seed; the wallet under test has seed 1.
pub(crate) fn keys(seed: u8) -> AccountKeys {
    AccountKeys::from_seed(&[seed; 32], ScriptKind::Wpkh, 0).expect("keys")
}

/// Returns the first address of another seed.
pub(crate) fn foreign(seed: u8) -> Address {
    let descriptors = keys(seed).descriptors();
    let address = descriptors.address_at(KeychainKind::External, 0);
    address.expect("an address")
}

pub(crate) async fn open(directory: &Path) -> HotWallet {
    let wallet = HotWallet::open(
        directory,
        "shop",
        &keys(1).descriptors(),
        0,
        Clock::system(),
    )
    .await;
    wallet.expect("opens")
}

pub(crate) fn explorer(mock: &MockExplorer) -> Explorer {
    Explorer::new(mock.url(), Duration::from_secs(20)).expect("a URL")
}

/// Opens a wallet with confirmed coins of these amounts.
pub(crate) async fn funded(mock: &MockExplorer, directory: &Path, amounts: &[u64]) -> HotWallet {
    let wallet = open(directory).await;
    let address = wallet.new_address().await.expect("an address").address;
    mock.fund(&address, amounts);
    wallet.refresh(&explorer(mock)).await.expect("syncs");
    wallet
}

/// A funded wallet with its own directory and explorer.
pub(crate) struct TestWallet {
    pub(crate) mock: MockExplorer,
    pub(crate) directory: tempfile::TempDir,
    pub(crate) explorer: Explorer,
    pub(crate) wallet: HotWallet,
}

impl TestWallet {
    pub(crate) async fn new(amounts: &[u64]) -> Self {
        let mock = MockExplorer::start();
        let directory = tempfile::tempdir().expect("a directory");
        Self {
            wallet: funded(&mock, directory.path(), amounts).await,
            explorer: explorer(&mock),
            mock,
            directory,
        }
    }

    pub(crate) async fn sync(&self) {
        self.wallet.refresh(&self.explorer).await.expect("syncs");
    }

    pub(crate) async fn states(&self) -> Vec<PaymentState> {
        let payments = self.wallet.payments(None, 100).await.expect("payments");
        payments.iter().map(|payment| payment.state).collect()
    }

    pub(crate) async fn spendable(&self) -> u64 {
        self.wallet.balance().await.expect("balance").spendable_sat
    }
}
