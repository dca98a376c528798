//! The steps before a wallet is renamed or deleted.

use synod_wallet_core::{amount::format_btc, dates::utc, text::counted};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    home::{Home, WalletKind, WalletLock, WalletName, in_use},
};

use crate::{
    explorer::Explorer, failure::failure, holdings::Holdings, hot::HotWallet, store::Store,
};

/// Lists what a wallet controls, and what its database has that cannot be had again.
pub async fn data_lost_with(
    home: &Home,
    wallet: &HotWallet,
    wallet_kind: WalletKind,
    explorer: Option<&Explorer>,
) -> Result<Vec<String>, Failure> {
    let mut lost = Vec::new();
    let balance = wallet.balance().await.map_err(failure)?;
    if balance.total_sat > 0 {
        let amount = format_btc(balance.total_sat);
        let when = wallet.synced_at().await.map_err(failure)?;
        let when = when.map_or(String::new(), |at| format!(" at {}", utc(at)));
        lost.push(match wallet_kind {
            WalletKind::Keys => format!("{amount}, which it held{when}"),
            WalletKind::WatchOnly => {
                format!("the view of {amount}; the coins remain spendable with their keys")
            }
        });
    }
    let holdings = match Holdings::of(home, wallet, explorer).await {
        Ok(holdings) => holdings,
        // Without the explorer they are named without their amounts.
        Err(_) => Holdings::of(home, wallet, None).await?,
    };
    let view = if wallet_kind == WalletKind::Keys {
        ""
    } else {
        "the view of "
    };
    lost.extend(holdings.rows().map(|(name, sat)| match sat {
        Some(sat) => format!("{view}{} in {name}", format_btc(sat)),
        None => {
            format!("{view}what it may have in {name}, which was not looked up in the explorer")
        }
    }));
    let labels = wallet.labels().await.map_err(failure)?.len();
    if labels > 0 {
        let labels = counted(labels, "label");
        lost.push(format!("{labels}, which seed words do not restore"));
    }
    if balance.frozen_sat > 0 {
        lost.push("which coins are frozen, which seed words do not restore".to_owned());
    }
    let unsent = wallet.unsent().await.map_err(failure)?.len();
    if unsent > 0 {
        lost.push(format!(
            "{} signed and not sent yet",
            counted(unsent, "payment")
        ));
    }
    let others = home.databases(&WalletName::parse(wallet.name())?)?.len() - 1;
    if others > 0 {
        lost.push(format!(
            "its coins and history on {}",
            counted(others, "other network")
        ));
    }
    Ok(lost)
}

/// Keeps other programs off a wallet and makes its files fit to be moved.
pub async fn hold(home: &Home, name: &WalletName) -> Result<WalletLock, Failure> {
    let (files, held) = (home.clone(), name.clone());
    let held = tokio::task::spawn_blocking(move || files.hold(&held)).await;
    let held = held.map_err(|error| Failure::new(Exit::Internal, "wallet-lock", error))??;
    for database in home.databases(name)? {
        // A file that is no database can be moved as it is.
        if matches!(Store::merge_wal(&database).await, Ok(false)) {
            return Err(in_use(name));
        }
    }
    Ok(held)
}
