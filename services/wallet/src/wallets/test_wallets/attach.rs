//! Attaches the account of a test wallet when REST first asks for it (ADR 24).

use std::sync::Arc;

use synod_api::wallet::{
    journal::{Handover, TestWalletKeys},
    raw::TestWallet,
};
use synod_service::ApiError;
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Transaction, Txid, bip32::Xpriv, consensus::deserialize, hashes::Hash as _},
    keystore::Revealed,
    labels::clean,
    mnemonic::SeedWords,
};
use synod_wallet_hot::hot::{HotError, HotWallet};
use tokio::sync::oneshot;

use super::{WalletFile, Wallets, WalletsError, read_json, write_json};

impl Wallets {
    pub(crate) async fn is_detached(&self, name: &str) -> bool {
        self.test_wallets.lock().await.detached.contains(name)
    }

    /// Reads the keys of a wallet whose account is detached.
    pub(crate) async fn detached_keys(
        &self,
        name: &str,
    ) -> Result<Option<TestWalletKeys>, WalletsError> {
        if !self.is_detached(name).await {
            return Ok(None);
        }
        let file: WalletFile = read_json(&self.test_file(name))?;
        let seed = SeedWords::parse(file.seed_words.as_deref().unwrap_or_default())?.seed();
        let mut keys = TestWalletKeys::default();
        keys.kind = Some(file.kind.to_string());
        keys.master_key = Xpriv::new_master(NETWORK, seed.as_slice())
            .ok()
            .map(|it| it.to_string());
        Ok(Some(keys))
    }

    /// Attaches the account of a wallet if it is detached, or without a name those of all loaded wallets.
    pub(crate) async fn attach_accounts(
        self: &Arc<Self>,
        name: Option<&str>,
    ) -> Result<(), ApiError> {
        let wallets = self.test_wallets.lock().await;
        let mut wanted = self.list_test_wallets(&wallets).await;
        wanted.retain(|it| {
            wallets.detached.contains(&it.name) && name.is_none_or(|name| name == it.name)
        });
        drop(wallets);
        for wallet in wanted {
            // A read ends when its client disconnects, which would leave half an account open.
            let attaching = tokio::spawn(Arc::clone(self).attach(wallet));
            attaching.await.map_err(ApiError::internal)??;
        }
        Ok(())
    }

    /// Correctness: JSON-RPC makes no payment from the handover on until the account is attached, and REST none before that.
    /// The file is changed last, so after a crash the next request attaches the account again.
    async fn attach(self: Arc<Self>, wallet: TestWallet) -> Result<(), ApiError> {
        let (name, (reply, replied)) = (wallet.name.clone(), oneshot::channel());
        if let Some(handovers) = &self.handovers {
            // A failure drops `reply`.
            let _ = handovers.send((wallet, reply)).await;
        }
        let handover = replied
            .await
            .unwrap_or_else(|_| Err("it has stopped".to_owned()));
        let handover = handover.map_err(|reason| {
            ApiError::unavailable(format!(
                "The JSON-RPC service cannot hand over the wallet: {reason}"
            ))
        })?;
        let mut wallets = self.test_wallets.lock().await;
        if !wallets.detached.contains(&name) {
            return Ok(());
        }
        if let Err(error) = Box::pin(self.take_over(&name, &handover)).await {
            let _name = self.name_locks.lock(&name).await;
            self.registry.lock().await.remove(&name).await;
            return Err(error.into());
        }
        wallets.detached.remove(&name);
        Ok(())
    }

    async fn take_over(&self, name: &str, handover: &Handover) -> Result<(), WalletsError> {
        let mut file: WalletFile = read_json(&self.test_file(name))?;
        self.open_test_account(name, &file).await?;
        let account = self.find(name).await?;
        let before_first_sync = account.begin_scan().await;
        describe_past(account.hot(), handover).await?;
        drop(before_first_sync);
        account.refresh(self.explorer()).await?;
        let locked = Vec::from_iter(handover.locked.iter().filter_map(|it| it.parse().ok()));
        account.hot().freeze_outputs(&locked).await?;
        for raw in &handover.unsent {
            if let Ok(transaction) = deserialize::<Transaction>(raw.as_bytes()) {
                account.hot().hold_raw(&transaction).await?;
            }
        }
        file.detached = false;
        write_json(self.test_file(name), &file).await
    }
}

/// Stores what a sync needs to find the account's transactions, and to describe them correctly.
async fn describe_past(account: &HotWallet, handover: &Handover) -> Result<(), HotError> {
    let wanted = Revealed {
        external: handover.issued.receiving,
        internal: handover.issued.change,
    };
    // One call reveals a limited number.
    loop {
        let revealed = account.reveal_up_to(wanted).await?;
        if revealed.external >= wanted.external && revealed.internal >= wanted.internal {
            break;
        }
    }
    let siblings = handover.siblings.iter().filter_map(|it| it.parse().ok());
    account.add_siblings(siblings.collect()).await?;
    for txid in &handover.funded {
        account
            .expect_spend(Txid::from_byte_array(txid.to_internal()))
            .await?;
    }
    // A label that REST would refuse or change stays with JSON-RPC.
    for (reference, label) in handover
        .labels
        .iter()
        .filter(|(_, label)| clean(label).0 == **label)
    {
        account.set_label(reference, label).await?;
    }
    Ok(())
}
