//! Creating, loading, unloading and listing wallets.

use serde_json::{Value, json};
use synod_api::wallet::raw::SelectTestWallet;

use super::{
    WALLET_ALREADY_LOADED, WALLET_ERROR, WALLET_NOT_FOUND, client, directory, not_loaded, refusal,
    refuse_if,
};
use crate::call::Call;
use crate::error::{Code, Result};

pub(super) async fn createwallet(call: Call) -> Result<Value> {
    for option in [
        "disable_private_keys",
        "blank",
        "avoid_reuse",
        "external_signer",
    ] {
        refuse_if(call.get_or(option, false)?, option)?;
    }
    refuse_if(!call.get_or("descriptors", true)?, "descriptors=false")?;
    let passphrase: String = call.get_or("passphrase", String::new())?;
    refuse_if(!passphrase.is_empty(), "a passphrase")?;
    let wallet = SelectTestWallet {
        kind: Some(call.context.wallet_settings.address_type.kind().to_owned()),
        ..select(&call, call.get("wallet_name")?, true)?
    };
    match client(&call).create_test_wallet(&wallet).await {
        Ok(created) => Ok(json!({"name": created.alias})),
        Err(error) if error.code() == Some("wallet-exists") => Err(WALLET_ERROR.error(format!(
            "Wallet file verification failed. Failed to create database path '{}'. Database already exists.",
            wallet.alias
        ))),
        Err(error) => Err(refusal(WALLET_ERROR, error)),
    }
}

pub(super) async fn loadwallet(call: Call) -> Result<Value> {
    let wallet = select(&call, call.get("filename")?, true)?;
    let loaded = client(&call).set_test_wallet_loaded(&wallet, true).await;
    let alias = wallet.alias;
    loaded.map_err(|error| match error.code() {
        Some("wallet-loaded") => WALLET_ALREADY_LOADED.error(format!("Wallet \"{alias}\" is already loaded.")),
        Some("wallet-not-found") => WALLET_NOT_FOUND.error(format!(
            "Wallet file verification failed. Failed to load database path '{alias}'. Path does not exist."
        )),
        _ => refusal(WALLET_ERROR, error),
    })?;
    Ok(json!({"name": alias}))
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
    let unloaded = client(&call).set_test_wallet_loaded(&wallet, false).await;
    unloaded.map_err(|error| match error.code() {
        Some("wallet-not-loaded" | "wallet-not-found") => not_loaded(),
        _ => refusal(WALLET_ERROR, error),
    })?;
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

fn select(call: &Call, alias: String, is_loaded: bool) -> Result<SelectTestWallet> {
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
