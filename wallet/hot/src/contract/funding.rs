//! Refuses to fund a contract whose timelocks do not protect the coins.

use synod_wallet_core::{
    contract::{AccountKey, Branch, Contract, ContractError, ContractFile, Present},
    dates::utc,
};
use synod_wallet_offline::home::{Home, Unpublished, WalletName};

use super::{ContractParty, SpendError};
use crate::{explorer::Explorer, hot::HotWallet, request::ParsedPayment};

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
    /// The payment.
    pub payment: &'a ParsedPayment,
}

impl FundingCheck<'_> {
    /// Checks the recorded contracts among the recipients of the payment.
    pub async fn check_recipients(&self) -> Result<(), SpendError> {
        let addresses = self.payment.recipients.iter().map(|it| &it.address);
        let addresses = addresses.filter(|it| it.script_pubkey().is_p2wsh());
        let addresses = Vec::from_iter(addresses.map(ToString::to_string));
        if addresses.is_empty() {
            return Ok(());
        }
        for contract in self.recorded("address", |text| addresses.iter().any(|it| it == text)) {
            self.check(&contract).await?;
        }
        Ok(())
    }

    /// Checks one contract.
    pub async fn check(&self, contract: &Contract) -> Result<(), SpendError> {
        // Correctness: a repeated request must get its payment, although the timelock has run on since.
        if self
            .wallet
            .find_request(&self.payment.request)
            .await?
            .is_some()
        {
            return Ok(());
        }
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
        let own = contract
            .branches()
            .iter()
            .filter(|it| it.is_refund() && party.is_alone(it));
        let own = own.filter_map(Branch::deadline).min()?;
        let others = self.recorded("descriptor", |text| text.contains(&hash.to_string()));
        let deadlines = others.iter().filter_map(|other| {
            let party = ContractParty::new(other, &account);
            let mut claims = other.branches().iter().filter(|it| party.has_part(it));
            claims.find(|it| it.sha256() == Some(hash))?;
            party.foreign_refunds().filter_map(Branch::deadline).min()
        });
        let theirs = deadlines.max().filter(|it| *it <= own)?;
        Some(format!(
            "your refund opens at {}, and that of the other party's contract at {}: with the secret, that party can take its refund and still claim these coins",
            utc(own),
            utc(theirs)
        ))
    }

    /// Returns the wallet's recorded contracts whose files have a wanted text in a field.
    fn recorded(&self, field: &str, is_wanted: impl Fn(&str) -> bool) -> Vec<Contract> {
        let files = WalletName::parse(self.wallet.name()).and_then(|it| self.home.contracts(&it));
        let files = files.unwrap_or_default().into_iter();
        let files = files.filter(|it| it[field].as_str().is_some_and(&is_wanted));
        let files = files.filter_map(|it| ContractFile::parse(&it.to_string()).ok());
        files.map(|it| it.contract).collect()
    }
}
