//! Child pays for parent (CPFP).

use bdk_wallet::bitcoin::{Amount, FeeRate, Psbt, Txid};

use super::{
    BuildError, Funding, Package, Wallet,
    ancestry::Ancestry,
    funding::{fee_of, output},
    view::Coin,
};

/// Most coins that a child spends.
pub const MAX_CHILD_COINS: usize = 100;

impl Wallet {
    /// Builds a child of an unconfirmed transaction that pays to this wallet, so that both together with all that they
    /// build on (`package`, without the child) reach a fee rate.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_child(
        &self,
        txid: Txid,
        fee_rate: FeeRate,
        package: &Package,
    ) -> Result<Psbt, BuildError> {
        let known = self.view().get(txid);
        let known = known.ok_or(BuildError::UnknownTransaction(txid))?;
        if known.height.is_some() {
            return Err(BuildError::Confirmed(txid));
        }
        let coins = self.child_coins(txid)?;
        let cost = package.get(&txid).ok_or(BuildError::Confirmed(txid))?;
        let ancestry = Ancestry(package.clone());
        if ancestry.fee([txid], fee_rate) == Amount::ZERO {
            let rate = ancestry.lowered_rate(cost).unwrap_or(cost.sat_per_kvb());
            return Err(BuildError::RateReached { txid, rate });
        }
        let (_, script) = self.change_address()?;
        let least = script.minimal_non_dust();
        let change = [output(least, script)];
        let (mut available, mut needed) = (Amount::ZERO, Amount::ZERO);
        for count in 1..=coins.len().min(MAX_CHILD_COINS) {
            let size = self.signed_size(count, &change)?;
            let fee = ancestry
                .total_fee([txid], fee_rate, size)
                .max(fee_of(FeeRate::BROADCAST_MIN, size));
            available += coins[count - 1].output.value;
            needed = fee + least;
            if available >= needed {
                let funding = Funding::default();
                return self.build_with_exact_fee(&coins[..count], Vec::new(), fee, &funding);
            }
        }
        Err(BuildError::InsufficientFunds {
            needed_sat: needed.to_sat(),
            available_sat: available.to_sat(),
        })
    }

    /// Returns what a child may spend: the transaction's outputs to this wallet, then confirmed coins.
    fn child_coins(&self, txid: Txid) -> Result<Vec<&Coin>, BuildError> {
        let usable = self.usable_coins(&[], true);
        let (mut coins, others): (Vec<&Coin>, Vec<&Coin>) = usable
            .into_iter()
            .partition(|coin| coin.outpoint.txid == txid);
        if coins.is_empty() {
            return Err(BuildError::NothingToRaise(txid));
        }
        // What is unconfirmed would bring ancestors of its own.
        coins.extend(others.into_iter().filter(|coin| coin.height.is_some()));
        Ok(coins)
    }
}
