//! Gives the addresses of each demo wallet its name. The descriptors come from the wallet service.

use std::time::Duration;

use synod_api::WalletClient;
use synod_explorer_index::explore::NamedWallet;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::Explorer;

/// Their names, on pages as in the wallet service.
pub(crate) const DEMO_WALLETS: [&str; 3] = ["demo-alice", "demo-bob", "demo-carol"];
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
    for wallet in DEMO_WALLETS {
        let body = match client.wallet(wallet).await {
            Err(error) if error.status() == Some(404) => return Ok(()),
            response => response?,
        };
        let descriptors = [body.external_descriptor, body.internal_descriptor];
        let derived = spawn_blocking(move || NamedWallet::derive(wallet, &descriptors)).await?;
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
    for wallet in DEMO_WALLETS {
        match client.stake(wallet).await {
            Ok(report) => {
                if let Some(owner) = report.owner {
                    explorer.names.add_stake_owner(&owner.to_string(), wallet);
                }
            }
            Err(error) => tracing::debug!(%error, wallet, "cannot read the stake of a demo wallet"),
        }
    }
}

/// Returns whether a name is that of a demo wallet.
pub(crate) fn is_demo_wallet(name: &str) -> bool {
    DEMO_WALLETS.contains(&name)
}
