//! The status of a contract: coins, branches and past spends.

use synod_api::wallet::{
    ContractBranch, ContractCoinBody, ContractSpendBody, ContractStatus, ContractWait,
};
use synod_wallet_core::contract::{Branch, ContractCoin, ContractFile, Wait};
use synod_wallet_offline::exit::Failure;

use crate::{
    explorer::{ContractSpend, ContractState},
    responses::{amount, txid_hex},
};

/// Returns the status of a contract.
pub fn status_body(file: &ContractFile, state: &ContractState) -> Result<ContractStatus, Failure> {
    let branches = file.contract.branches().iter();
    let sum = state.coins.iter().map(|coin| coin.amount().to_sat()).sum();
    Ok(ContractStatus {
        address: file.contract.address().to_string(),
        template: file.template.map(|it| it.to_string()),
        height: state.clock.height,
        amount_sat: amount(sum)?,
        coins: state.coins.iter().map(coin).collect::<Result<_, _>>()?,
        branches: branches.map(|it| branch(it, state)).collect(),
        spent: state.spent.iter().map(spend).collect::<Result<_, _>>()?,
    })
}

fn coin(coin: &ContractCoin) -> Result<ContractCoinBody, Failure> {
    Ok(ContractCoinBody {
        outpoint: coin.outpoint().to_string(),
        amount_sat: amount(coin.amount().to_sat())?,
        height: coin.height,
    })
}

fn branch(branch: &Branch, state: &ContractState) -> ContractBranch {
    // The oldest coin is the first that is free.
    let coin = state.coins.first();
    let waits = coin.map(|coin| branch.waits(coin, state.clock));
    ContractBranch {
        name: branch.name().to_owned(),
        needs: branch.needs(),
        signers: branch.signers().to_vec(),
        hashes: branch.hashes(),
        is_open: waits.as_ref().is_some_and(Vec::is_empty),
        waits: waits.unwrap_or_default().into_iter().map(wait).collect(),
    }
}

fn wait(wait: Wait) -> ContractWait {
    match wait {
        Wait::Confirmation => ContractWait::Confirmation,
        Wait::Block(height) => ContractWait::Block(height),
        Wait::Time(time) => ContractWait::Time(time),
    }
}

fn spend(spend: &ContractSpend) -> Result<ContractSpendBody, Failure> {
    let secrets = spend.secrets.iter();
    Ok(ContractSpendBody {
        txid: txid_hex(spend.txid),
        amount_sat: amount(spend.amount_sat)?,
        height: spend.height,
        secrets: secrets.map(|it| it.to_hex().to_string()).collect(),
    })
}
