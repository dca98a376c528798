//! Gives a call exclusive use of its wallet, up to date, and saves what the call has changed.

use futures_util::future::BoxFuture;
use serde_json::Value;
use synod_api::wallet::raw::TestWallet;
use synod_api::{NodeClient, WalletClient};

use super::{
    OpenWallets, WALLET_NOT_FOUND, WALLET_NOT_SPECIFIED, Wallet, account, client, directory,
    not_loaded,
};
use crate::call::Call;
use crate::error::{Code, Result};

/// How often a payment is built because payments over REST spend its coins first.
const MAX_ATTEMPTS: usize = 50;

type Handler = for<'a> fn(&'a Call, &'a mut Wallet) -> BoxFuture<'a, Result<Value>>;

/// Runs a handler in a task of its own, so that a client that disconnects cannot interrupt a payment.
pub(super) async fn with_wallet(call: Call, handler: Handler) -> Result<Value> {
    let mut open = std::sync::Arc::clone(&call.context.open_wallets)
        .lock_owned()
        .await;
    let task = tokio::spawn(async move {
        for _ in 0..MAX_ATTEMPTS {
            match open.run(&call, handler).await {
                Err(error) if error == account::coins_taken() => {}
                result => return result,
            }
        }
        Err(account::coins_taken())
    });
    task.await
        .map_err(|_| Code::INTERNAL.error("The wallet call was aborted"))?
}

impl OpenWallets {
    async fn run(&mut self, call: &Call, handler: Handler) -> Result<Value> {
        let listed = select(call).await?;
        self.open(&call.context.node, client(call), &listed).await?;
        // Correctness: a wallet that is not saved is not put back, so the next call reads its journal again.
        let mut wallet = self.by_name.remove(&listed.name).ok_or_else(not_loaded)?;
        wallet.release_ended_locks().await?;
        wallet.note_account_bumps().await?;
        wallet.settle_missing(false).await?;
        let result = handler(call, &mut wallet).await;
        wallet.save().await?;
        self.by_name.insert(listed.name, wallet);
        result
    }

    /// Reads a wallet unless memory has all of its journal, and brings it up to date.
    pub(super) async fn open(
        &mut self,
        node: &NodeClient,
        client: &WalletClient,
        listed: &TestWallet,
    ) -> Result<()> {
        let is_current = match self.by_name.get_mut(&listed.name) {
            Some(wallet) => wallet.sync_account().await?,
            None => false,
        };
        if !is_current {
            self.by_name.remove(&listed.name);
            // Correctness: the events must continue from before the wallet's scan.
            self.catch_up(node).await?;
            let mut wallet = Wallet::new(node, client, listed);
            wallet.load().await?;
            self.by_name.insert(listed.name.clone(), wallet);
        }
        self.catch_up(node).await
    }
}

/// Finds the wallet of the path `/wallet/NAME`, or else the only loaded one.
async fn select(call: &Call) -> Result<TestWallet> {
    let mut loaded = directory(client(call)).await?;
    loaded.retain(|wallet| {
        wallet.loaded
            && call
                .wallet
                .as_ref()
                .is_none_or(|alias| *alias == wallet.alias)
    });
    match (loaded.pop(), loaded.is_empty()) {
        (Some(wallet), true) => Ok(wallet),
        (Some(_), false) => Err(WALLET_NOT_SPECIFIED.error(
            "Wallet file not specified (must request wallet RPC through /wallet/<filename> uri-path).",
        )),
        (None, _) if call.wallet.is_some() => Err(not_loaded()),
        (None, _) => Err(WALLET_NOT_FOUND.error(
            "No wallet is loaded. Load a wallet using loadwallet or create a new one with createwallet. \
             (Note: A default wallet is no longer automatically created)",
        )),
    }
}
