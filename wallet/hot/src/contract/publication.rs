//! Guards the first publication of a swap's secret by the party that made it (ADR 46).

use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Amount, Psbt, Transaction},
    contract::{Branch, Contract, ContractCoin, Secret, shown_secrets},
};
use synod_wallet_offline::home::Unpublished;

use super::{ContractParty, SpendError};
use crate::{clock::Times, explorer::Explorer};

/// Unconfirmed coins are dust if the confirmed ones are worth this many times more.
const DUST_RATIO: u64 = 100;

/// Decides whether a transaction may reveal secrets.
pub struct Publication<'a> {
    /// The secrets to guard.
    pub unpublished: Unpublished,
    /// The explorer.
    pub explorer: &'a Explorer,
    /// A reading of the wallet's clock.
    pub now: Times,
}

impl Publication<'_> {
    /// Checks a party's claim. Only one with an unpublished secret can fail, or causes a request.
    pub async fn check_claim(
        &self,
        party: &ContractParty<'_>,
        claim: &Psbt,
    ) -> Result<(), SpendError> {
        let refunds = Vec::from_iter(party.foreign_refunds());
        self.check(
            party.contract,
            &refunds,
            &shown_secrets(claim),
            &claim.unsigned_tx,
        )
        .await
    }

    /// Checks a signed transaction that is about to be broadcast, and then deletes the records of its secrets.
    pub async fn release(&self, transaction: &Transaction) -> Result<(), SpendError> {
        for input in &transaction.input {
            let items = input.witness.iter().filter_map(|it| Secret::read(it).ok());
            let secrets = Vec::from_iter(items.filter(|it| self.unpublished.contains(it.sha256())));
            let Some(script) = input
                .witness
                .witness_script()
                .filter(|_| !secrets.is_empty())
            else {
                continue;
            };
            let address = Address::p2wsh(script, NETWORK).to_string();
            if let Some(file) = self.unpublished.find_contract(&address) {
                let branches = file.contract.branches().iter();
                let refunds = Vec::from_iter(branches.filter(|it| it.is_refund()));
                self.check(&file.contract, &refunds, &secrets, transaction)
                    .await?;
            }
            self.unpublished.forget(&secrets);
        }
        Ok(())
    }

    async fn check(
        &self,
        contract: &Contract,
        refunds: &[&Branch],
        secrets: &[Secret],
        claim: &Transaction,
    ) -> Result<(), SpendError> {
        let is_first = || {
            secrets
                .iter()
                .any(|it| self.unpublished.contains(it.sha256()))
        };
        if !is_first() {
            return Ok(());
        }
        let state = self.explorer.contract_before(contract, |_| true).await?;
        self.unpublished.forget(state.revealed());
        if !is_first() {
            return Ok(());
        }
        let is_claimed = |coin: &&ContractCoin| {
            let outpoint = coin.outpoint();
            claim.input.iter().any(|it| it.previous_output == outpoint)
        };
        let coins = Vec::from_iter(state.coins.iter().filter(is_claimed).cloned());
        let now = state.present(self.now);
        let reason = if coins.len() < claim.input.len() {
            Some("the contract no longer has all of its coins".to_owned())
        } else if coins.iter().any(|it| it.height.is_none()) || !is_unconfirmed_dust(&state.coins) {
            Some("coins of the contract are unconfirmed, so their sender can still take them back; wait for a block".to_owned())
        } else {
            refunds.iter().find_map(|it| it.refund_note(&coins, now))
        };
        reason.map_or(Ok(()), |it| Err(SpendError::UnsafeClaim(it)))
    }
}

/// Returns whether a first claim can do without the unconfirmed ones among a contract's coins.
///
/// Security: the other party must neither block the claim with a small payment, nor get the secret for one.
pub(super) fn is_unconfirmed_dust(coins: &[ContractCoin]) -> bool {
    let sum = |is_confirmed: bool| {
        let part = coins
            .iter()
            .filter(|it| it.height.is_some() == is_confirmed);
        part.map(ContractCoin::amount).sum::<Amount>()
    };
    sum(false) <= sum(true) / DUST_RATIO
}
