//! The payout address of a network's blocks.
//!
//! The faucet's wallet is paid as long as it needs coins; each further block would only make it
//! slower. Then another account of the same seed takes over, which no wallet follows.

use anyhow::Result;
use synod_api::{LaterPayout, Payout};
use synod_wallet_core::bdk_wallet::KeychainKind;
use synod_wallet_core::keys::{AccountKeys, ScriptKind};

use crate::defaults::FAUCET_BLOCKS;

/// The account that later blocks pay; the faucet has account 0.
const RESERVE_ACCOUNT: u32 = 1;
/// The most addresses of earlier starts that get the miner's name.
const MAX_EARLIER_STARTS: u32 = 20;

/// Pays an address of the faucet first, and then the reserve of the network's seed.
///
/// # Errors
/// The seed makes no keys.
pub(in crate::up) fn of_network(faucet: &str, seed: &[u8; 32]) -> Result<Payout> {
    Ok(Payout {
        later: Some(LaterPayout {
            height: FAUCET_BLOCKS + 1,
            address: reserve_address(seed, 0)?,
        }),
        ..Payout::to(faucet)
    })
}

/// Returns the payout of a miner, counted from 0. Each further miner has an address of the reserve, by which the explorer
/// tells its blocks from those of the others.
///
/// # Errors
/// The seed makes no keys.
pub(in crate::up) fn of_miner(index: u16, network: &Payout, seed: &[u8; 32]) -> Result<Payout> {
    match index {
        0 => Ok(network.clone()),
        _ => Ok(Payout::to(&reserve_address(seed, index.into())?)),
    }
}

/// Lists the faucet's addresses that earlier starts of the network paid: each start takes the next unused one.
///
/// # Errors
/// The seed makes no keys.
pub(in crate::up) fn of_earlier_starts(network: &Payout, seed: &[u8; 32]) -> Result<Vec<String>> {
    let faucet = AccountKeys::from_seed(seed, ScriptKind::Wpkh, 0)?;
    let descriptors = faucet.descriptors();
    let mut earlier = Vec::new();
    for index in 0..MAX_EARLIER_STARTS {
        let address = descriptors
            .address_at(KeychainKind::External, index)?
            .to_string();
        if address == network.address {
            break;
        }
        earlier.push(address);
    }
    Ok(earlier)
}

fn reserve_address(seed: &[u8; 32], index: u32) -> Result<String> {
    let reserve = AccountKeys::from_seed(seed, ScriptKind::Wpkh, RESERVE_ACCOUNT)?;
    let descriptors = reserve.descriptors();
    Ok(descriptors
        .address_at(KeychainKind::External, index)?
        .to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_faucet_is_paid_by_the_first_blocks_and_then_its_seeds_reserve() {
        let seed = [7; 32];
        let faucet = AccountKeys::from_seed(&seed, ScriptKind::Wpkh, 0).expect("keys");
        let faucet = faucet.descriptors();
        let address = faucet.address_at(KeychainKind::External, 0);
        let address = address.expect("an address").to_string();
        let payout = of_network(&address, &seed).expect("keys");
        assert_eq!(payout.at(FAUCET_BLOCKS), address);
        let reserve = payout.at(FAUCET_BLOCKS + 1);
        assert!(reserve.starts_with("bcrt1q") && reserve != address);
        let again = of_network("another", &seed).expect("keys");
        assert_eq!(again.at(u32::MAX), reserve, "the same after each start");
    }
}
