//! Fee bumping of stake transactions and contract spends. Their inputs are not coins of the wallet, so the explorer supplies
//! them and the transaction is built again.

use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Amount, OutPoint, Psbt, Transaction, TxOut, Txid},
    contract::{Contract, ContractCoin, Secret, SpendPlan},
    stake::StakeCoin,
    wallet::{
        BuildError, Replacement, StakeReplacement, TransactionCost, Wallet, check_replacement_fee,
        is_stake_transaction, stake_tag,
    },
};

use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{HotError, HotWallet},
};

/// Most fee bumps in a row that are followed back to a contract spend.
const MAX_BUMPS: usize = 100;

/// What is needed to build a transaction again.
pub(in crate::hot) enum Rebuild {
    /// The network does not have it any more.
    Gone,
    /// It is confirmed.
    Confirmed,
    Stake(Box<StakeReplacement>, TransactionCost),
    Contract(Box<ContractReplacement>, TransactionCost),
}

/// An unconfirmed spend of a contract.
pub(in crate::hot) struct ContractReplacement {
    contract: Contract,
    branch: String,
    coins: Vec<ContractCoin>,
    to: Address,
    /// The outputs with given amounts, which a higher fee leaves as they are.
    shares: Vec<TxOut>,
    /// The secrets that the spend has revealed.
    secrets: Vec<Secret>,
}

impl Rebuild {
    pub(in crate::hot) fn build(
        &self,
        wallet: &Wallet,
        wanted: &Replacement,
    ) -> Result<Psbt, BuildError> {
        let (txid, rate) = (wanted.txid, wanted.fee_rate);
        let (built, cost) = match self {
            Self::Gone => return Err(BuildError::UnknownTransaction(txid)),
            Self::Confirmed => return Err(BuildError::Confirmed(txid)),
            Self::Stake(replaced, cost) => (wallet.build_stake_bump(replaced, rate), cost),
            Self::Contract(replaced, cost) => (replaced.build(wallet, wanted), cost),
        };
        let later = wallet.dependent_payments(txid);
        if !later.is_empty() && !wanted.cancels_later {
            return Err(BuildError::LaterPayments { txid, later });
        }
        let mut cost = cost.clone();
        let later = later.into_iter().filter_map(|txid| wallet.cost(txid));
        cost.fee_sat += later.map(|later| later.fee_sat).sum::<u64>();
        check_replacement_fee(built?, rate, &cost)
    }
}

impl ContractReplacement {
    fn build(&self, wallet: &Wallet, wanted: &Replacement) -> Result<Psbt, BuildError> {
        let built = self.contract.branch(&self.branch).and_then(|branch| {
            self.contract.spend(&SpendPlan {
                branch,
                coins: &self.coins,
                to: &self.to,
                shares: &self.shares,
                fee_rate: wanted.fee_rate,
                // The caller has raised the rate for the ancestors.
                ancestor_fee: Amount::ZERO,
                secrets: &self.secrets,
                height: wallet.height(),
            })
        });
        let mut psbt = built.map_err(|error| BuildError::Other(error.to_string()))?;
        wallet.describe_own_outputs(&mut psbt)?;
        Ok(psbt)
    }
}

impl HotWallet {
    /// Finds what a fee bump of a stake transaction or a contract spend needs; `None` for any other transaction.
    pub(in crate::hot) async fn find_rebuild(
        &self,
        explorer: Option<&Explorer>,
        txid: Txid,
    ) -> Result<Option<Rebuild>, HotError> {
        let contract = self.find_contract(txid).await?;
        let known = self.read_about(&[txid], |it| it.transaction(txid)).await?;
        let is_stake = known.as_ref().map(is_stake_transaction);
        if contract.is_none() && !is_stake.unwrap_or(explorer.is_some()) {
            return Ok(None);
        }
        let explorer = explorer.ok_or(ExplorerError::Offline)?;
        let found = (
            explorer.transaction(txid).await?,
            explorer.cost(txid).await?,
        );
        let (Some(transaction), Some(cost)) = found else {
            return Ok(Some(Rebuild::Gone));
        };
        if contract.is_none() && !is_stake_transaction(&transaction) {
            return Ok(None);
        }
        if cost.is_confirmed {
            return Ok(Some(Rebuild::Confirmed));
        }
        Ok(Some(match contract {
            Some((contract, branch)) => {
                let replaced = contract_replacement(explorer, &transaction, contract, branch);
                Rebuild::Contract(Box::new(replaced.await?), cost)
            }
            None => {
                let replaced = self.stake_replacement(explorer, transaction);
                Rebuild::Stake(Box::new(replaced.await?), cost)
            }
        }))
    }

    /// Finds the contract and branch of a spend that this wallet has built, or that is a fee bump of one.
    pub(in crate::hot) async fn find_contract(
        &self,
        mut txid: Txid,
    ) -> Result<Option<(Contract, String)>, HotError> {
        for _ in 0..MAX_BUMPS {
            if let Some(found) = self.store.find_contract_transaction(txid).await? {
                return Ok(Some(found));
            }
            let payments = self.store.payments_of(txid).await?;
            match payments.iter().find_map(|it| it.request.purpose.replaced()) {
                Some(replaced) => txid = replaced,
                None => break,
            }
        }
        Ok(None)
    }

    async fn stake_replacement(
        &self,
        explorer: &Explorer,
        transaction: Transaction,
    ) -> Result<StakeReplacement, HotError> {
        let txid = transaction.compute_txid();
        let refused = || BuildError::NotReplaceable(txid);
        let mut coins = Vec::new();
        for input in &transaction.input {
            if stake_tag(input).is_some() {
                let spent = input.previous_output;
                let previous = explorer.transaction(spent.txid).await?;
                let coin = previous.and_then(|previous| StakeCoin::of(&previous, spent.vout));
                coins.push(coin.ok_or_else(refused)?);
            }
        }
        Ok(StakeReplacement {
            transaction,
            coins,
            owner: self.descriptors.stake_owner().map_err(|_| refused())?,
            terms: explorer.stake_terms().await?.ok_or_else(refused)?,
        })
    }
}

async fn contract_replacement(
    explorer: &Explorer,
    transaction: &Transaction,
    contract: Contract,
    branch: String,
) -> Result<ContractReplacement, HotError> {
    let txid = transaction.compute_txid();
    let mut state = explorer
        .contract_before(&contract, |spend| spend == txid)
        .await?;
    let inputs = transaction.input.iter().map(|input| input.previous_output);
    let inputs: Vec<OutPoint> = inputs.collect();
    state.coins.retain(|coin| inputs.contains(&coin.outpoint()));
    let output = transaction
        .output
        .first()
        .filter(|_| state.coins.len() == inputs.len());
    let to = output.and_then(|it| Address::from_script(&it.script_pubkey, NETWORK).ok());
    let spend = state.spent.into_iter().find(|spend| spend.txid == txid);
    Ok(ContractReplacement {
        contract,
        branch,
        coins: state.coins,
        to: to.ok_or(BuildError::NotReplaceable(txid))?,
        shares: transaction.output.iter().skip(1).cloned().collect(),
        secrets: spend.map(|spend| spend.secrets).unwrap_or_default(),
    })
}
