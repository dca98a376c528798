//! Gives the addresses of each demo wallet its name. The descriptors come from the wallet service.

use std::time::Duration;

use synod_api::WalletClient;
use synod_explorer_index::explore::NamedWallet;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::Explorer;

const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Names the demo wallets of an earlier run, as soon as the wallet service responds.
pub(crate) async fn restore_wallet_names(explorer: Explorer) {
    let Some(console) = &explorer.console else {
        return;
    };
    let retrying = async {
        while let Err(error) = load(&explorer, &console.wallets).await {
            tracing::debug!(%error, "cannot read the demo wallets");
            sleep(RETRY_DELAY).await;
        }
    };
    tokio::select! {
        () = explorer.shutdown.stopping() => {}
        () = retrying => {}
    }
}

/// Names the demo wallets, if all of them exist.
pub(crate) async fn load(explorer: &Explorer, client: &WalletClient) -> anyhow::Result<()> {
    let mut wallets = Vec::new();
    for (wallet, name) in shown_accounts(explorer) {
        let body = match client.wallet(wallet).await {
            Err(error) if error.status() == Some(404) => return Ok(()),
            response => response?,
        };
        let descriptors = [body.external_descriptor, body.internal_descriptor];
        let derived = spawn_blocking(move || NamedWallet::derive(name, &descriptors)).await?;
        wallets.push(derived.map_err(anyhow::Error::msg)?);
    }
    for wallet in wallets {
        explorer.names.add_wallet(wallet);
    }
    name_stake_owners(explorer, client).await;
    Ok(())
}

async fn name_stake_owners(explorer: &Explorer, client: &WalletClient) {
    explorer.first_catch_up().await;
    if !explorer
        .follower
        .network()
        .is_some_and(|network| network.has_validators())
    {
        return;
    }
    for (wallet, name) in shown_accounts(explorer) {
        match client.stake(wallet).await {
            Ok(report) => {
                if let Some(owner) = report.owner {
                    explorer.names.add_stake_owner(&owner.to_string(), name);
                }
            }
            Err(error) => tracing::debug!(%error, wallet, "cannot read the stake of a demo wallet"),
        }
    }
}

/// The names in the wallet service and on the page. No other wallet is shown or used.
pub(crate) const ACCOUNTS: [(&str, &str); 3] = [
    ("demo-alice", "Alice"),
    ("demo-bob", "Bob"),
    ("demo-carol", "Carol"),
];

/// Returns [`ACCOUNTS`] as they are shown. Beside a user's `alice`, the demo's Alice is `demo-alice`.
pub(crate) fn shown_accounts(explorer: &Explorer) -> [(&'static str, &'static str); 3] {
    match explorer.names.has_user_wallets() {
        true => ACCOUNTS.map(|(wallet, _)| (wallet, wallet)),
        false => ACCOUNTS,
    }
}

/// Returns whether a shown name is that of a demo wallet.
pub(crate) fn is_demo_wallet(explorer: &Explorer, name: &str) -> bool {
    shown_accounts(explorer)
        .iter()
        .any(|(_, shown)| *shown == name)
}

/// Replaces `Alice` with `demo-alice` in a text, and likewise the others.
pub(crate) fn with_wallet_names(text: &str) -> String {
    ACCOUNTS
        .into_iter()
        .fold(text.to_owned(), |text, (wallet, name)| {
            text.replace(name, wallet)
        })
}
