//! The steps before a wallet is renamed or deleted.

use std::path::PathBuf;

use serde_json::Value;
use synod_wallet_core::{amount::format_btc, dates::utc, text::counted};
use synod_wallet_offline::home::WalletKind;

use crate::{
    explorer::Explorer,
    holdings::Holdings,
    hot::{HotError, HotWallet},
    store::Store,
};

/// Lists what a wallet controls, and what its database has that cannot be had again.
pub async fn data_lost_with(
    wallet: &HotWallet,
    wallet_kind: WalletKind,
    contracts: &[Value],
    databases: &[PathBuf],
    explorer: Option<&Explorer>,
) -> Result<Vec<String>, HotError> {
    let mut lost = Vec::new();
    let balance = wallet.balance().await?;
    if balance.total_sat > 0 {
        let amount = format_btc(balance.total_sat);
        let when = wallet.synced_at().await?;
        let when = when.map_or(String::new(), |at| format!(" at {}", utc(at)));
        lost.push(match wallet_kind {
            WalletKind::Keys => format!("{amount}, its balance{when}"),
            WalletKind::WatchOnly => {
                format!("the view of {amount}; the coins remain spendable with their keys")
            }
        });
    }
    let holdings = match Holdings::of(wallet, contracts, explorer).await {
        Ok(holdings) => holdings,
        // Without the explorer they are named without their amounts.
        Err(_) => Holdings::of(wallet, contracts, None).await?,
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
    let labels = wallet.labels().await?.len();
    if labels > 0 {
        let labels = counted(labels, "label");
        lost.push(format!("{labels}, which seed words do not restore"));
    }
    if balance.frozen_sat > 0 {
        lost.push("which coins are frozen, which seed words do not restore".to_owned());
    }
    let unsent = wallet.unsent().await?.len();
    if unsent > 0 {
        lost.push(format!(
            "{} signed and not sent yet",
            counted(unsent, "payment")
        ));
    }
    let others = databases.len().saturating_sub(1);
    if others > 0 {
        lost.push(format!(
            "its coins and history on {}",
            counted(others, "other network")
        ));
    }
    Ok(lost)
}

/// Makes the databases of a locked wallet fit to be moved; returns `false` if another program has one open.
pub async fn merge_wals(databases: &[PathBuf]) -> bool {
    for database in databases {
        // A file that is no database can be moved as it is.
        if matches!(Store::merge_wal(database).await, Ok(false)) {
            return false;
        }
    }
    true
}
