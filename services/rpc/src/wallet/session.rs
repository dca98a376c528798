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
use crate::error::Result;

/// How often a payment is built because payments over REST spend its coins first.
const MAX_ATTEMPTS: usize = 50;

type Handler = for<'a> fn(&'a Call, &'a mut Wallet) -> BoxFuture<'a, Result<Value>>;

/// Runs a handler. A client that disconnects cannot interrupt a payment, because the server completes every POST.
pub(super) async fn with_wallet(call: Call, handler: Handler) -> Result<Value> {
    let mut open = call.context.open_wallets.lock().await;
    for _ in 0..MAX_ATTEMPTS {
        match open.run(&call, handler).await {
            Err(error) if error == account::coins_taken() => {}
            result => return result,
        }
    }
    Err(account::coins_taken())
}

impl OpenWallets {
    async fn run(&mut self, call: &Call, handler: Handler) -> Result<Value> {
        let name = if let Some(name) = self.find_current(call).await {
            self.catch_up(&call.context.node).await?;
            name
        } else {
            let wallets = directory(client(call)).await?;
            let listed = select(call, &wallets)?;
            self.open(&call.context.node, client(call), listed).await?;
            listed.name.clone()
        };
        // Correctness: a wallet that is not saved is not put back, so the next call reads its journal again.
        let mut wallet = self.by_name.remove(&name).ok_or_else(not_loaded)?;
        wallet.release_ended_locks().await?;
        wallet.note_account_bumps().await?;
        wallet.settle_missing(false).await?;
        let result = handler(call, &mut wallet).await;
        wallet.save().await?;
        self.by_name.insert(name, wallet);
        result
    }

    /// Returns the name of a call's wallet if memory has all of its journal. One request tells that, and whether it is still loaded.
    async fn find_current(&mut self, call: &Call) -> Option<String> {
        let mut open = self.by_name.values_mut();
        let wallet = open.find(|wallet| may_mean(call, &wallet.alias))?;
        let is_current = wallet.sync_account().await.ok()?;
        let listed = select(call, &wallet.shared.loaded_wallets).ok()?;
        (is_current && listed.name == wallet.name).then(|| wallet.name.clone())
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

fn may_mean(call: &Call, alias: &str) -> bool {
    call.wallet.as_deref().is_none_or(|named| named == alias)
}

/// Finds the wallet of the path `/wallet/NAME`, or else the only loaded one.
fn select<'a>(call: &Call, wallets: &'a [TestWallet]) -> Result<&'a TestWallet> {
    let mut loaded = wallets
        .iter()
        .filter(|wallet| wallet.loaded && may_mean(call, &wallet.alias));
    match (loaded.next(), loaded.next().is_none()) {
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
