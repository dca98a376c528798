//! Creating, loading, unloading and listing wallets.

use serde_json::{Value, json};
use synod_api::wallet::journal::BLANK;
use synod_api::wallet::raw::{SelectTestWallet, TestWallet};

use super::entry::Flags;
use super::{
    OpenWallets, WALLET_ALREADY_LOADED, WALLET_ERROR, WALLET_NOT_FOUND, Wallet, client, directory,
    invalid, not_loaded, refusal, update_wallets,
};
use crate::call::Call;
use crate::error::{Code, Result};

pub(super) async fn createwallet(call: Call) -> Result<Value> {
    let flags = read_flags(&call)?;
    let kind = if flags.has_account {
        call.context.wallet_settings.address_type.kind()
    } else {
        BLANK
    };
    let request = SelectTestWallet {
        kind: Some(kind.to_owned()),
        ..select(&call, call.get("wallet_name")?, true)?
    };
    let mut open = call.context.open_wallets.lock().await;
    open.catch_up(&call.context.node).await?;
    let created = client(&call).create_test_wallet(&request).await.map_err(|error| match error.code() {
        Some("wallet-exists") => WALLET_ERROR.error(format!(
            "Wallet file verification failed. Failed to create database path '{}'. Database already exists.",
            request.alias
        )),
        _ => refusal(error),
    })?;
    let mut wallet = Wallet::new(&call.context.node, client(&call), &created);
    wallet
        .create(flags, call.context.wallet_settings.keypool)
        .await?;
    open.by_name.insert(created.name, wallet);
    Ok(json!({"name": created.alias}))
}

fn read_flags(call: &Call) -> Result<Flags> {
    for (is_set, option) in [
        (call.get_or("avoid_reuse", false)?, "avoid_reuse"),
        (call.get_or("external_signer", false)?, "external_signer"),
        (!call.get_or("descriptors", true)?, "descriptors=false"),
        (
            !call.get_or("passphrase", String::new())?.is_empty(),
            "a passphrase",
        ),
    ] {
        if is_set {
            return Err(invalid(format!("Synod's wallet does not support {option}")));
        }
    }
    let (watch_only, blank) = (
        call.get_or("disable_private_keys", false)?,
        call.get_or("blank", false)?,
    );
    Ok(Flags {
        watch_only,
        blank,
        has_account: !watch_only && !blank,
    })
}

pub(super) async fn loadwallet(call: Call) -> Result<Value> {
    let wallet = select(&call, call.get("filename")?, true)?;
    let mut open = call.context.open_wallets.lock().await;
    let loaded = client(&call).set_test_wallet_loaded(&wallet, true).await;
    let alias = wallet.alias;
    let listed = loaded.map_err(|error| match error.code() {
        Some("wallet-loaded") => WALLET_ALREADY_LOADED.error(format!("Wallet \"{alias}\" is already loaded.")),
        Some("wallet-not-found") => WALLET_NOT_FOUND.error(format!(
            "Wallet file verification failed. Failed to load database path '{alias}'. Path does not exist."
        )),
        _ => refusal(error),
    })?;
    open_or_unload(&call, &mut open, &listed).await
}

/// Opens a wallet that was just loaded, and returns the result of the call.
pub(super) async fn open_or_unload(
    call: &Call,
    open: &mut OpenWallets,
    listed: &TestWallet,
) -> Result<Value> {
    if let Err(error) = open.open(&call.context.node, client(call), listed).await {
        let mut wallet = select(call, listed.alias.clone(), false)?;
        wallet.load_on_startup = wallet.load_on_startup.and(Some(false));
        client(call).set_test_wallet_loaded(&wallet, false).await?;
        return Err(error);
    }
    Ok(json!({"name": listed.alias}))
}

pub(super) async fn unloadwallet(call: Call) -> Result<Value> {
    let alias = match (
        call.get::<Option<String>>("wallet_name")?,
        call.wallet.clone(),
    ) {
        (Some(given), Some(path)) if given != path => {
            let message = "RPC endpoint wallet and wallet_name parameter specify different wallets";
            return Err(Code::INVALID_PARAMETER.error(message));
        }
        (None, Some(path)) => path,
        _ => call.get("wallet_name")?,
    };
    let wallet = select(&call, alias, false)?;
    update_wallets(&call.context).await;
    let mut open = call.context.open_wallets.lock().await;
    let unloaded = client(&call).set_test_wallet_loaded(&wallet, false).await;
    let listed = unloaded.map_err(|error| match error.code() {
        Some("wallet-not-loaded" | "wallet-not-found") => not_loaded(),
        _ => refusal(error),
    })?;
    open.by_name.remove(&listed.name);
    call.context.fixed_fee_rates.lock().remove(&listed.name);
    Ok(json!({}))
}

pub(super) async fn listwallets(call: Call) -> Result<Value> {
    let wallets = directory(client(&call)).await?.into_iter();
    Ok(wallets.filter(|it| it.loaded).map(|it| it.alias).collect())
}

pub(super) async fn listwalletdir(call: Call) -> Result<Value> {
    let wallets = directory(client(&call)).await?.into_iter();
    let wallets: Value = wallets.map(|it| json!({"name": it.alias})).collect();
    Ok(json!({"wallets": wallets}))
}

pub(super) fn select(call: &Call, alias: String, is_loaded: bool) -> Result<SelectTestWallet> {
    let default = call
        .context
        .wallet_settings
        .keeps_loaded
        .then_some(is_loaded);
    Ok(SelectTestWallet {
        alias,
        load_on_startup: call.get::<Option<bool>>("load_on_startup")?.or(default),
        kind: None,
    })
}
