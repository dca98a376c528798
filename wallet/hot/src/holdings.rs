//! What a wallet controls beside the coins on its addresses: stake and contracts. Their amounts are not stored.

use synod_wallet_core::bitcoin::{Address, ScriptBuf, address::NetworkUnchecked};
use synod_wallet_offline::{
    exit::Failure,
    home::{Home, WalletName},
};

use crate::{
    explorer::Explorer,
    failure::{explorer_failure, failure},
    hot::{HotWallet, stake_sat},
};

/// Amounts in satoshis; `None` where the wallet may have some and no explorer was queried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Holdings {
    /// Bonded and unbonding stake.
    pub stake_sat: Option<u64>,
    /// Coins in the recorded contracts, whichever party may spend them.
    pub contracts_sat: Option<u64>,
}

impl Holdings {
    /// Looks up a wallet's stake and contracts; no request is made for a wallet that never had either.
    pub async fn of(
        home: &Home,
        wallet: &HotWallet,
        explorer: Option<&Explorer>,
    ) -> Result<Self, Failure> {
        let stake_sat = match (wallet.stake_scripts().await.map_err(failure)?, explorer) {
            (None, _) => Some(0),
            (_, None) => None,
            (Some((owner, scripts)), Some(explorer)) => Some(
                stake_sat(explorer, &owner, scripts)
                    .await
                    .map_err(failure)?,
            ),
        };
        let scripts = contract_scripts(home, wallet)?;
        let contracts_sat = match explorer {
            _ if scripts.is_empty() => Some(0),
            None => None,
            Some(explorer) => {
                let history = explorer.history_of(&scripts).await;
                let history = history.map_err(|error| explorer_failure(&error))?;
                let coins = history
                    .unspent()
                    .filter(|(_, it)| scripts.contains(&it.script_pubkey));
                Some(
                    coins
                        .map(|(_, it)| it.value.to_sat())
                        .fold(0, u64::saturating_add),
                )
            }
        };
        Ok(Self {
            stake_sat,
            contracts_sat,
        })
    }

    /// Returns the kinds that are not known to be empty, each with its name.
    pub fn rows(self) -> impl Iterator<Item = (&'static str, Option<u64>)> {
        let rows = [("stake", self.stake_sat), ("contracts", self.contracts_sat)];
        rows.into_iter().filter(|(_, sat)| *sat != Some(0))
    }
}

fn contract_scripts(home: &Home, wallet: &HotWallet) -> Result<Vec<ScriptBuf>, Failure> {
    let contracts = home.contracts(&WalletName::parse(wallet.name())?)?;
    let addresses = contracts.iter().filter_map(|file| {
        file["address"]
            .as_str()?
            .parse::<Address<NetworkUnchecked>>()
            .ok()
    });
    Ok(addresses
        .map(|it| it.assume_checked().script_pubkey())
        .collect())
}
