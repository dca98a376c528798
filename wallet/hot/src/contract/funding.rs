//! Refuses to fund a contract whose timelocks do not protect the coins.

use serde_json::Value;
use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Transaction},
    contract::{AccountKey, Branch, Contract, ContractError, ContractFile, Present},
    dates::utc,
};
use synod_wallet_offline::home::{Home, Unpublished, WalletName};

use super::{ContractParty, Destination, SpendError};
use crate::{
    explorer::Explorer,
    hot::HotWallet,
    request::{Caller, ParsedPayment},
    store::{NewPayout, PayoutRow},
};

/// Checks the contracts that a wallet is about to pay.
pub struct FundingCheck<'a> {
    /// The wallet that pays.
    pub wallet: &'a HotWallet,
    /// The explorer; without one, only the wallet's clock is known.
    pub explorer: Option<&'a Explorer>,
    /// The directory with the wallet's contracts.
    pub home: &'a Home,
    /// The secrets that were made here.
    pub unpublished: Unpublished,
}

impl FundingCheck<'_> {
    /// Checks the recorded contracts among the recipients of a payment.
    pub async fn check_recipients(&self, payment: &ParsedPayment) -> Result<(), SpendError> {
        let addresses = Vec::from_iter(payment.recipients.iter().map(|it| &it.address));
        for contract in self.recorded_at(&addresses) {
            self.check_payment(payment, &contract).await?;
        }
        Ok(())
    }

    /// Checks one contract that a payment funds.
    pub async fn check_payment(
        &self,
        payment: &ParsedPayment,
        contract: &Contract,
    ) -> Result<(), SpendError> {
        // Correctness: a repeated request must get its payment, although the timelock has run on since.
        if self.wallet.find_request(&payment.request).await?.is_some() {
            return Ok(());
        }
        self.check(contract).await
    }

    /// Checks the other recorded contracts that a spend of a contract pays.
    ///
    /// A swap's claim and refund race each other, and a spend back into the same contract restarts its delay. A refusal of those
    /// could cost the coins, so they pass.
    pub async fn check_spend(
        &self,
        source: &Contract,
        destination: &Destination,
    ) -> Result<(), SpendError> {
        if source.branches().iter().any(|it| !it.hashes().is_empty()) {
            return Ok(());
        }
        let mut addresses = Vec::from_iter(destination.shares.iter().map(|it| &it.0));
        addresses.push(&destination.to);
        addresses.retain(|it| **it != source.address());
        for contract in self.recorded_at(&addresses) {
            self.check(&contract).await?;
        }
        Ok(())
    }

    /// Refuses new payouts to recorded contracts that have a timelock. The queue may pay them at any later time.
    pub async fn check_payouts(
        &self,
        payouts: &[NewPayout],
        caller: &Caller,
    ) -> Result<(), SpendError> {
        let mut timed = self.recorded_at(&Vec::from_iter(payouts.iter().map(|it| &it.address)));
        timed.retain(|it| it.branches().iter().any(Branch::is_refund));
        for payout in payouts {
            if !timed.iter().any(|it| it.address() == payout.address) {
                continue;
            }
            let request = PayoutRow::new(payout.clone(), caller, 0).request;
            if self.wallet.find_request(&request).await?.is_none() {
                let reason = format!(
                    "{} is a contract with a timelock, which can open while a payout is queued; pay it directly",
                    payout.address
                );
                return Err(ContractError::WeakTimelock(reason).into());
            }
        }
        Ok(())
    }

    /// Checks the recorded contracts that a signed transaction funds. Their timelocks have run on since it was built.
    pub async fn check_broadcast(&self, transaction: &Transaction) -> Result<(), SpendError> {
        let funded = funded_contracts(self.home, self.wallet.name(), transaction);
        if funded.is_empty() || !self.is_payer(transaction).await? {
            return Ok(());
        }
        for contract in &funded {
            if !self.is_funded_already(transaction, contract).await? {
                self.check(contract).await?;
            }
        }
        Ok(())
    }

    /// Returns whether a transaction spends the wallet's coins, or those of a recorded contract without a lock.
    ///
    /// Correctness: the branches of any other contract race each other, so a refusal of its signed spend could cost the coins.
    async fn is_payer(&self, transaction: &Transaction) -> Result<bool, SpendError> {
        let sources = self.spent_contracts(transaction);
        if sources.is_empty() {
            let spends = self
                .wallet
                .read_about(&[], |it| it.spends_own_coins(transaction))
                .await?;
            return Ok(spends);
        }
        let mut branches = sources.iter().flat_map(Contract::branches);
        Ok(branches.all(|it| !it.is_refund() && it.hashes().is_empty()))
    }

    /// Returns the recorded contracts whose coins a signed transaction spends.
    fn spent_contracts(&self, transaction: &Transaction) -> Vec<Contract> {
        let inputs = transaction.input.iter();
        let scripts = inputs.filter_map(|it| it.witness.witness_script());
        let addresses = Vec::from_iter(scripts.map(|it| Address::p2wsh(it, NETWORK)));
        self.recorded_at(&Vec::from_iter(&addresses))
    }

    /// Returns whether the wallet or the network has this transaction, or one that it replaces and that pays a contract as much.
    async fn is_funded_already(
        &self,
        transaction: &Transaction,
        contract: &Contract,
    ) -> Result<bool, SpendError> {
        let (txid, amount) = (transaction.compute_txid(), paid_to(contract, transaction));
        let txids = [txid];
        let is_stored = self
            .wallet
            .read_about(&txids, |wallet| {
                let attempts = wallet.conflicts(transaction).into_iter().chain([txid]);
                attempts
                    .filter(|it| wallet.is_canonical(*it))
                    .filter_map(|it| wallet.transaction(it))
                    .any(|it| paid_to(contract, &it) >= amount)
            })
            .await?;
        let Some(explorer) = self.explorer.filter(|_| !is_stored) else {
            return Ok(is_stored);
        };
        for input in &transaction.input {
            if let Some(spender) = explorer.spender(input.previous_output).await?
                && let Some(known) = explorer.transaction(spender).await?
                && paid_to(contract, &known) >= amount
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn check(&self, contract: &Contract) -> Result<(), SpendError> {
        let now = self.present(contract).await?;
        let mut branches = contract.branches().iter();
        let reason = contract
            .misread_delay()
            .or_else(|| branches.find_map(|it| it.funding_note(now)))
            .or_else(|| self.late_refund(contract));
        reason.map_or(Ok(()), |it| Err(ContractError::WeakTimelock(it).into()))
    }

    async fn present(&self, contract: &Contract) -> Result<Present, SpendError> {
        let own = self.wallet.now();
        Ok(match self.explorer {
            Some(explorer) => explorer.unfunded_contract(contract).await?.present(own),
            None => Present {
                chain: None,
                network: own.network,
                machine: own.machine,
                lag_s: 0,
            },
        })
    }

    /// Describes a swap in which this wallet's refund does not precede that of the party with the secret, who could take its own
    /// refund and then still claim these coins.
    fn late_refund(&self, contract: &Contract) -> Option<String> {
        let account = AccountKey::of(self.wallet.descriptors())?;
        let party = ContractParty::new(contract, &account);
        let mut claims = contract.branches().iter().filter(|it| !party.has_part(it));
        let hash = claims
            .find_map(Branch::sha256)
            .filter(|it| !self.unpublished.is_kept_by(self.wallet.name(), *it))?;
        let refunds = contract.branches().iter();
        let refunds = refunds.filter(|it| it.is_refund() && party.is_alone(it));
        let own = refunds
            .map(Branch::deadline)
            .reduce(|a, b| a.into_iter().chain(b).min())?;
        // For each other contract of the swap, the time before which no other party has a refund, if that is fixed.
        let openings = |files: Vec<Value>| {
            let has_hash = |text: &str| text.contains(&hash.to_string());
            let others = parse_with(files, "descriptor", has_hash).into_iter();
            let others = others.filter(|it| it.address() != contract.address());
            Vec::from_iter(others.filter_map(|other| {
                let party = ContractParty::new(&other, &account);
                party.foreign_refunds().map(Branch::deadline).min()
            }))
        };
        // The party may claim with another wallet. What those have recorded never overrules this wallet's own records.
        let mut theirs = openings(self.recorded());
        if theirs.is_empty() {
            theirs = openings(self.unpublished.contracts().collect());
        }
        let order = match (own, theirs.into_iter().max()?) {
            (Some(own), Some(theirs)) if own < theirs => return None,
            (Some(own), Some(theirs)) => format!(
                "your refund opens at {}, and that of the other party's contract at {}",
                utc(own),
                utc(theirs)
            ),
            _ => "unless both contracts of a swap have deadlines, the other party's refund can open before yours".to_owned(),
        };
        Some(format!(
            "{order}: with the secret, that party can take its refund and still claim these coins"
        ))
    }

    /// Returns the wallet's recorded contracts that have one of some addresses.
    fn recorded_at(&self, addresses: &[&Address]) -> Vec<Contract> {
        contracts_at(self.home, self.wallet.name(), addresses)
    }

    /// Returns the wallet's contract files.
    fn recorded(&self) -> Vec<Value> {
        contract_files(self.home, self.wallet.name())
    }
}

/// Returns the recorded contracts of a wallet that a transaction pays. The wallet need not be open.
pub fn funded_contracts(home: &Home, wallet: &str, transaction: &Transaction) -> Vec<Contract> {
    let outputs = transaction.output.iter();
    let addresses = outputs.filter_map(|it| Address::from_script(&it.script_pubkey, NETWORK).ok());
    let addresses = Vec::from_iter(addresses);
    contracts_at(home, wallet, &Vec::from_iter(&addresses))
}

fn contracts_at(home: &Home, wallet: &str, addresses: &[&Address]) -> Vec<Contract> {
    let addresses = addresses.iter().filter(|it| it.script_pubkey().is_p2wsh());
    let addresses = Vec::from_iter(addresses.map(ToString::to_string));
    if addresses.is_empty() {
        return Vec::new();
    }
    let is_paid = |text: &str| addresses.iter().any(|it| it == text);
    parse_with(contract_files(home, wallet), "address", is_paid)
}

fn contract_files(home: &Home, wallet: &str) -> Vec<Value> {
    let files = WalletName::parse(wallet).and_then(|it| home.contracts(&it));
    files.unwrap_or_default()
}

fn paid_to(contract: &Contract, transaction: &Transaction) -> u64 {
    let (script, outputs) = (contract.script_pubkey(), transaction.output.iter());
    let outputs = outputs.filter(|it| it.script_pubkey == script);
    // The amounts of a transaction that no node has seen may be invalid.
    outputs.fold(0, |sum: u64, it| sum.saturating_add(it.value.to_sat()))
}

/// Parses the contract files that have a wanted text in a field.
fn parse_with(files: Vec<Value>, field: &str, is_wanted: impl Fn(&str) -> bool) -> Vec<Contract> {
    let files = files.into_iter();
    let files = files.filter(|it| it[field].as_str().is_some_and(&is_wanted));
    let files = files.filter_map(|it| ContractFile::parse(&it.to_string()).ok());
    files.map(|it| it.contract).collect()
}
