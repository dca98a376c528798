//! Gives the addresses of each demo wallet its name. The descriptors come from the wallet service.

use std::time::Duration;

use synod_api::WalletClient;
use synod_explorer_index::explore::NamedWallet;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::wallets::ACCOUNTS;
use crate::http::state::Explorer;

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
pub(super) async fn load(explorer: &Explorer, client: &WalletClient) -> anyhow::Result<()> {
    let mut wallets = Vec::new();
    for (wallet, name) in ACCOUNTS {
        let body = match client.wallet(wallet).await {
            Err(error) if error.status() == Some(404) => return Ok(()),
            response => response?,
        };
        let descriptors = [body.external_descriptor, body.internal_descriptor];
        let derived = spawn_blocking(move || NamedWallet::derive(name, &descriptors)).await?;
        wallets.push(derived.map_err(anyhow::Error::msg)?);
    }
    explorer.names.set_wallets(wallets);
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
    let mut owners = Vec::new();
    for (wallet, name) in ACCOUNTS {
        match client.stake_report(wallet).await {
            Ok(report) => owners.extend(
                report
                    .owner
                    .map(|owner| (owner.to_string(), name.to_owned())),
            ),
            Err(error) => tracing::debug!(%error, wallet, "cannot read the stake of a demo wallet"),
        }
    }
    explorer
        .names
        .set_stake_owners(owners.into_iter().collect());
}
