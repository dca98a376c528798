//! The status of a contract: coins, branches and past spends.

use serde::Serialize;
use synod_api::wallet::{
    ContractBranch, ContractCoinBody, ContractSpendBody, ContractStatus, ContractWait,
};
use synod_wallet_core::{
    bitcoin::{Amount, FeeRate},
    contract::{Branch, Contract, ContractCoin, ContractFile, Present, SpendPlan, Wait},
};
use utoipa::ToSchema;

use crate::{
    clock::Times,
    explorer::{ContractSpend, ContractState},
    hot::HotError,
    responses::{amount, txid_hex},
};

/// The state of a contract, and how certain its coins are. The three amounts add up to `amount_sat`.
#[derive(Debug, Serialize, ToSchema)]
pub struct FullContractStatus {
    /// The state.
    #[serde(flatten)]
    pub status: ContractStatus,
    /// The coins in the mempool, which their sender can still take back.
    pub unconfirmed_sat: u64,
    /// The coins in blocks that are not final.
    pub confirmed_sat: u64,
    /// The coins in blocks that members or validators have made final.
    pub final_sat: u64,
    /// What can be spent now, by branch. A branch with a hash lock also needs its secret.
    pub spendable: Vec<SpendableCoins>,
    /// Notes on timed branches that are already open, or can open much sooner than their terms suggest.
    pub warnings: Vec<String>,
}

/// The coins that one branch can spend now.
#[derive(Debug, Serialize, ToSchema)]
pub struct SpendableCoins {
    /// The branch's name.
    pub branch: String,
    /// The required signers.
    pub signers: Vec<String>,
    /// The amount of the coins, from which the fee is paid.
    pub amount_sat: u64,
    /// The number of coins.
    pub coins: usize,
}

/// Returns why branches of a contract are open, or can open earlier than their terms suggest.
fn notes(contract: &Contract, state: &ContractState, now: Present) -> Vec<String> {
    if state.coins.is_empty() && state.spent.is_empty() {
        let note = |branch: &Branch| branch.funding_note(now).or_else(|| branch.delay_note());
        return contract.branches().iter().filter_map(note).collect();
    }
    let note = |branch: &Branch| {
        state.coins.iter().find_map(|coin| {
            let block_time = coin.height.and_then(|it| state.block_times.get(&it));
            branch.coin_note(coin, block_time.copied(), now)
        })
    };
    contract.branches().iter().filter_map(note).collect()
}

/// Returns what a branch can spend now, unless that is too little for a transaction at this fee rate.
fn spendable(
    contract: &Contract,
    branch: &Branch,
    state: &ContractState,
    fee_rate: FeeRate,
) -> Option<SpendableCoins> {
    let plan = SpendPlan {
        branch,
        coins: &state.next_inputs(branch),
        to: &contract.address(),
        shares: &[],
        fee_rate,
        ancestor_fee: Amount::ZERO,
        secrets: &[],
        height: state.clock.height,
    };
    contract.transaction(&plan).ok()?;
    let amounts = Vec::from_iter(state.free_coins(branch).map(|it| it.amount().to_sat()));
    Some(SpendableCoins {
        branch: branch.name().to_owned(),
        signers: branch.signers().to_vec(),
        amount_sat: amounts.iter().sum(),
        coins: amounts.len(),
    })
}

/// Returns the status of a contract. The final height was fetched before the state, so that it is on the same chain.
/// `fee_rate` is the one that a spend would pay by default, if it is known.
pub fn status_body(
    file: &ContractFile,
    state: &ContractState,
    (final_height, fee_rate): (Option<u32>, Option<FeeRate>),
    now: Times,
) -> Result<FullContractStatus, HotError> {
    let (contract, fee_rate) = (&file.contract, fee_rate.unwrap_or(FeeRate::ZERO));
    let branches = contract.branches().iter();
    let open = Vec::from_iter(branches.filter_map(|it| spendable(contract, it, state, fee_rate)));
    let mut warnings = notes(contract, state, state.present(now));
    warnings.extend(contract.misread_delay());
    let mut body = FullContractStatus {
        status: status(file, state, &open)?,
        unconfirmed_sat: 0,
        confirmed_sat: 0,
        final_sat: 0,
        spendable: open,
        warnings,
    };
    for coin in &state.coins {
        let part = match coin.height {
            None => &mut body.unconfirmed_sat,
            height if height <= final_height => &mut body.final_sat,
            Some(_) => &mut body.confirmed_sat,
        };
        *part += coin.amount().to_sat();
    }
    Ok(body)
}

fn status(
    file: &ContractFile,
    state: &ContractState,
    open: &[SpendableCoins],
) -> Result<ContractStatus, HotError> {
    let branches = file.contract.branches().iter();
    let sum = state.coins.iter().map(|coin| coin.amount().to_sat()).sum();
    Ok(ContractStatus {
        address: file.contract.address().to_string(),
        template: file.template.map(|it| it.to_string()),
        height: state.clock.height,
        amount_sat: amount(sum)?,
        coins: state.coins.iter().map(coin).collect::<Result<_, _>>()?,
        branches: branches.map(|it| branch(it, state, open)).collect(),
        spent: state.spent.iter().map(spend).collect::<Result<_, _>>()?,
    })
}

fn coin(coin: &ContractCoin) -> Result<ContractCoinBody, HotError> {
    Ok(ContractCoinBody {
        outpoint: coin.outpoint().to_string(),
        amount_sat: amount(coin.amount().to_sat())?,
        height: coin.height,
    })
}

fn branch(branch: &Branch, state: &ContractState, open: &[SpendableCoins]) -> ContractBranch {
    // A block reward can be older than a free coin, and still immature.
    let coin = state.free_coins(branch).next().or(state.coins.first());
    let waits = coin.map(|coin| branch.waits(coin, state.clock));
    ContractBranch {
        name: branch.name().to_owned(),
        needs: branch.needs(),
        signers: branch.signers().to_vec(),
        hashes: branch.hashes(),
        is_open: open.iter().any(|it| it.branch == branch.name()),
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

fn spend(spend: &ContractSpend) -> Result<ContractSpendBody, HotError> {
    let secrets = spend.secrets.iter();
    Ok(ContractSpendBody {
        txid: txid_hex(spend.txid),
        amount_sat: amount(spend.amount_sat)?,
        height: spend.height,
        secrets: secrets.map(|it| it.to_hex().to_string()).collect(),
    })
}
