//! Building, signing and broadcasting a contract spend.

use synod_wallet_core::{
    bitcoin::{Address, FeeRate, Psbt, Transaction},
    contract::{Branch, ContractCoin, MAX_CONTRACT_INPUTS, SpendPlan},
    descriptors::Descriptors,
    keys::AccountKeys,
    payment_text::PaymentText,
    psbt::{self, Context, Horizon, Permitted, Review},
};
use synod_wallet_offline::exit::{Exit, Failure};

use super::ContractSpender;
use crate::{
    explorer::{ContractState, Explorer, ExplorerError},
    failure::{explorer_failure, failure},
    hot::HotWallet,
};

/// An unsigned contract spend.
#[derive(Debug)]
pub struct UnsignedSpend {
    /// The unsigned transaction.
    pub psbt: Psbt,
    /// How many coins stay in the contract for now.
    pub rest: usize,
    /// The chain state for reviewing its timelocks.
    pub horizon: Horizon,
}

impl ContractSpender<'_, '_> {
    /// Builds the spend of a branch. An output to the wallet itself is marked as such for the review.
    pub async fn draft(
        &self,
        branch: &Branch,
        (to, fee_rate): (&Address, FeeRate),
        (wallet, explorer): (&HotWallet, &Explorer),
    ) -> Result<UnsignedSpend, Failure> {
        let (coins, rest) = free_coins(self.state, branch);
        let unconfirmed = coins.iter().filter(|coin| coin.height.is_none());
        let parents: Vec<_> = unconfirmed.map(|coin| coin.outpoint().txid).collect();
        wallet
            .fetch_ancestors(Some(explorer), parents.clone(), false)
            .await
            .map_err(failure)?;
        let ancestor_fee = wallet
            .read(|wallet| wallet.ancestor_fee(parents, fee_rate))
            .await
            .map_err(failure)?;
        let mut psbt = self.party.contract.spend(&SpendPlan {
            branch,
            coins: &coins,
            to,
            fee_rate,
            ancestor_fee,
            secrets: self.secrets,
            height: self.state.clock.height,
        })?;
        let registered = wallet.register_spend(&mut psbt, self.party.contract, branch);
        registered.await.map_err(failure)?;
        UnsignedSpend::again((psbt, rest), wallet).await
    }
}

impl UnsignedSpend {
    /// Takes one that was built before.
    pub async fn again((psbt, rest): (Psbt, usize), wallet: &HotWallet) -> Result<Self, Failure> {
        let mut horizon = wallet.horizon(None, &psbt).await.map_err(failure)?;
        // It was built here, so its lock is the tip or that of its branch.
        horizon.height = Some(psbt.unsigned_tx.lock_time.to_consensus_u32());
        Ok(Self {
            psbt,
            rest,
            horizon,
        })
    }

    /// Reviews the transaction for the wallet of these descriptors.
    pub fn review(&self, descriptors: &Descriptors) -> Review {
        let context = Context {
            descriptors: Some(descriptors),
            signed: &[],
            revealed: self.horizon.revealed,
        };
        let mut review = psbt::review(self.psbt.clone(), context);
        review.set_horizon(self.horizon);
        review
    }
}

/// Reads the address that all coins go to.
pub fn read_address(text: &str) -> Result<Address, Failure> {
    let payment = PaymentText::parse(text)?;
    if payment.amount.is_some() {
        let message = "a contract spend sends all coins to one address; remove the amount";
        return Err(Failure::new(Exit::Usage, "recipient-malformed", message));
    }
    Ok(payment.address)
}

/// Signs as the last one and makes the transaction.
pub fn sign(permitted: Permitted, keys: &AccountKeys) -> Result<Transaction, Failure> {
    let signed = permitted.sign(keys)?;
    Ok(psbt::finalize(signed.psbt)?.1)
}

/// Stores and sends a spend. One with secrets is not stored; a repetition spends the same coins, so none is paid twice.
pub async fn send(
    (wallet, explorer): (&HotWallet, &Explorer),
    transaction: &Transaction,
    has_secrets: bool,
    deadline: impl Future<Output = ()>,
) -> Result<(), Failure> {
    let (error, remedy) = if has_secrets {
        let error = explorer.deliver(transaction, deadline).await.err();
        (
            error,
            "may have arrived; run this again: the same coins cannot be paid twice",
        )
    } else {
        let paid = wallet
            .pay_signed(explorer, transaction.clone(), deadline)
            .await
            .map_err(failure)?;
        (paid.unsent, "is stored, and `synod-wallet sync` sends it")
    };
    match error {
        None => Ok(()),
        Some(error @ ExplorerError::Rejected(_)) => Err(explorer_failure(&error)),
        Some(error) => Err(explorer_failure(&error).hint(format!(
            "transaction {} {remedy}",
            transaction.compute_txid()
        ))),
    }
}

/// Returns the coins that a branch lets out now, the oldest first and as many as fit, and how many are left.
fn free_coins(state: &ContractState, branch: &Branch) -> (Vec<ContractCoin>, usize) {
    let coins = state.coins.iter();
    let free = coins.filter(|coin| branch.waits(coin, state.clock).is_empty());
    let free: Vec<ContractCoin> = free.take(MAX_CONTRACT_INPUTS).cloned().collect();
    let rest = state.coins.len() - free.len();
    (free, rest)
}
