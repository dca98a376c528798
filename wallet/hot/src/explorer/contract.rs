//! Looks up a contract's coins and spends, and the chain's height and time.

use std::collections::{BTreeMap, BTreeSet};

use bdk_esplora::esplora_client::BlockInfo;
use synod_wallet_core::{
    USUAL_COINBASE_MATURITY,
    bitcoin::{BlockHash, OutPoint, Transaction, Txid},
    contract::{Branch, Clock, Contract, ContractCoin, MAX_CONTRACT_INPUTS, Present, Secret},
    wallet::ScriptQuery,
};

use super::{Explorer, ExplorerError};
use crate::clock::Times;

/// Most transactions of one contract that are looked at.
pub const MAX_CONTRACT_TRANSACTIONS: usize = 10_000;

/// Bitcoin's block interval. A chain with longer gaps is idle, and can make its next blocks at any time.
const MAX_BLOCK_INTERVAL_S: u64 = 600;

/// A contract on the chain.
#[derive(Debug, Clone)]
pub struct ContractState {
    /// The height of the chain, and its time where the contract counts in time.
    pub clock: Clock,
    /// The unspent coins, oldest first.
    pub coins: Vec<ContractCoin>,
    /// What was taken out, oldest first.
    pub spent: Vec<ContractSpend>,
    /// The times of the blocks that have its transactions, by height.
    pub block_times: BTreeMap<u32, u64>,
    /// The time of the network's clock, where the contract counts in time and the explorer reports it.
    pub network_time: Option<u64>,
    /// The time of the last block, where the contract counts in time.
    pub tip_time: u64,
    /// The seconds that six blocks take, where the contract counts in time.
    pub lag_s: u64,
}

impl ContractState {
    /// Returns the secrets that its spends have revealed.
    pub fn revealed(&self) -> impl Iterator<Item = &Secret> {
        self.spent.iter().flat_map(|it| &it.secrets)
    }

    /// Returns the present for checks of timelocks; `own` is a reading of the wallet's clock.
    pub fn present(&self, own: Times) -> Present {
        Present {
            chain: Some(self.clock),
            network: self.network_time.unwrap_or(own.network).max(self.tip_time),
            machine: own.machine,
            lag_s: self.lag_s,
        }
    }

    /// Returns the coins that a branch can spend now, oldest first.
    pub fn free_coins<'a>(&'a self, branch: &'a Branch) -> impl Iterator<Item = &'a ContractCoin> {
        let coins = self.coins.iter();
        coins.filter(move |coin| branch.waits(coin, self.clock).is_empty())
    }

    /// Returns as many of [`Self::free_coins`] as one transaction takes.
    pub(crate) fn next_inputs(&self, branch: &Branch) -> Vec<ContractCoin> {
        self.free_coins(branch)
            .take(MAX_CONTRACT_INPUTS)
            .cloned()
            .collect()
    }
}

/// A transaction that took coins out of a contract.
#[derive(Debug, Clone)]
pub struct ContractSpend {
    /// Its id.
    pub txid: Txid,
    /// The height of its block; `None` in the mempool.
    pub height: Option<u32>,
    /// What it took out, in satoshis.
    pub amount_sat: u64,
    /// The secrets of the contract that it shows to everybody.
    pub secrets: Vec<Secret>,
}

impl Explorer {
    /// Looks a contract up.
    ///
    /// # Errors
    /// When a request to the explorer fails, or the contract has more than [`MAX_CONTRACT_TRANSACTIONS`].
    pub async fn contract(&self, contract: &Contract) -> Result<ContractState, ExplorerError> {
        self.contract_before(contract, |_| false).await
    }

    /// Looks a contract up as it would be without the unconfirmed spends that `is_replaced` names: their coins count as unspent.
    /// They stay in [`ContractState::spent`], with the secrets that they revealed.
    ///
    /// # Errors
    /// As [`Explorer::contract`].
    pub async fn contract_before(
        &self,
        contract: &Contract,
        is_replaced: impl Fn(Txid) -> bool,
    ) -> Result<ContractState, ExplorerError> {
        let mut state = self.unfunded_contract(contract).await?;
        let script = contract.script_pubkey();
        let mut known = Known::new();
        for found in self
            .script_history(&script, MAX_CONTRACT_TRANSACTIONS)
            .await?
        {
            let height = found.status.block_height.filter(|_| found.status.confirmed);
            state
                .block_times
                .extend(height.zip(found.status.block_time));
            let transaction = found.to_tx();
            known.insert(transaction.compute_txid(), (transaction, height));
        }
        let spent = spent(contract, &known);
        for spend in &spent {
            if spend.height.is_none() && is_replaced(spend.txid) {
                known.remove(&spend.txid);
            }
        }
        (state.coins, state.spent) = (coins(contract, &known), spent);
        let mut coins = state.coins.iter();
        if coins.any(|coin| coin.previous.is_coinbase()) {
            state.clock.coinbase_maturity = self.coinbase_maturity().await?;
        }
        if contract.branches().iter().any(Branch::counts_time) {
            self.add_times(&mut state).await?;
        }
        Ok(state)
    }

    /// Returns the state of the chain as a contract without any coins has it.
    ///
    /// # Errors
    /// When a request to the explorer fails.
    pub async fn unfunded_contract(
        &self,
        contract: &Contract,
    ) -> Result<ContractState, ExplorerError> {
        let height = self.height().await?;
        let (mut median_time, mut network_time, mut tip_time, mut lag_s) = (None, None, 0, 0);
        if contract.branches().iter().any(Branch::counts_time) {
            median_time = Some(self.median_time(height).await?);
            (tip_time, lag_s) = self.pace().await?;
            network_time = self.network_time().await;
        }
        Ok(ContractState {
            clock: Clock {
                height,
                median_time,
                coinbase_maturity: USUAL_COINBASE_MATURITY,
            },
            coins: Vec::new(),
            spent: Vec::new(),
            block_times: BTreeMap::new(),
            network_time,
            tip_time,
            lag_s,
        })
    }

    /// Returns the confirmations that a coinbase output needs; the default if the explorer does not report it.
    pub(crate) async fn coinbase_maturity(&self) -> Result<u32, ExplorerError> {
        let news = self.script_update(&ScriptQuery::default()).await?;
        let said = news.and_then(|(news, _)| news.coinbase_maturity);
        Ok(said.unwrap_or(USUAL_COINBASE_MATURITY))
    }

    /// Adds the chain's time before each coin's block.
    async fn add_times(&self, state: &mut ContractState) -> Result<(), ExplorerError> {
        let heights = state.coins.iter().filter_map(|coin| coin.height);
        let heights: BTreeSet<u32> = heights.collect();
        let mut times = BTreeMap::new();
        for height in heights {
            times.insert(height, self.median_time(height.saturating_sub(1)).await?);
        }
        for coin in &mut state.coins {
            let time = coin.height.and_then(|height| times.get(&height));
            coin.median_time_before = time.copied();
        }
        Ok(())
    }

    /// Returns the time of the last block, and the seconds that six blocks take. That is measured by the median gap between the
    /// last ten, which one idle period does not change.
    async fn pace(&self) -> Result<(u64, u64), ExplorerError> {
        let blocks: Vec<BlockInfo> = self.http.get("/blocks").await?.json()?;
        let pairs = blocks.windows(2);
        let mut gaps =
            Vec::from_iter(pairs.map(|it| it[0].timestamp.saturating_sub(it[1].timestamp)));
        gaps.sort_unstable();
        let gap = gaps
            .get(gaps.len() / 2)
            .map_or(0, |it| MAX_BLOCK_INTERVAL_S.min(*it));
        Ok((blocks.first().map_or(0, |it| it.timestamp), 6 * gap))
    }

    /// Returns the median time of a block and the ten before it (Unix seconds).
    async fn median_time(&self, height: u32) -> Result<u64, ExplorerError> {
        let response = self.http.get(&format!("/block-height/{height}")).await?;
        let hash: BlockHash = response.parse()?;
        let block: BlockInfo = self.http.get(&format!("/block/{hash}")).await?.json()?;
        Ok(block.mediantime)
    }
}

type Known = BTreeMap<Txid, (Transaction, Option<u32>)>;

/// Returns the outputs of a transaction that are the contract's.
fn outputs<'t>(
    contract: &Contract,
    transaction: &'t Transaction,
) -> impl Iterator<Item = (u32, u64)> + 't {
    let script = contract.script_pubkey();
    let outputs = (0..).zip(&transaction.output);
    let own = outputs.filter(move |(_, output)| output.script_pubkey == script);
    own.map(|(vout, output)| (vout, output.value.to_sat()))
}

fn coins(contract: &Contract, known: &Known) -> Vec<ContractCoin> {
    let inputs = known
        .values()
        .flat_map(|(transaction, _)| &transaction.input);
    let spent: BTreeSet<OutPoint> = inputs.map(|input| input.previous_output).collect();
    let mut coins = Vec::new();
    for (txid, (transaction, height)) in known {
        let own = outputs(contract, transaction);
        let left = own.filter(|(vout, _)| !spent.contains(&OutPoint::new(*txid, *vout)));
        coins.extend(left.map(|(vout, _)| ContractCoin {
            previous: transaction.clone(),
            vout,
            height: *height,
            median_time_before: None,
        }));
    }
    coins.sort_by_key(|coin| coin.height.unwrap_or(u32::MAX));
    coins
}

fn spent(contract: &Contract, known: &Known) -> Vec<ContractSpend> {
    let amount = |outpoint: &OutPoint| {
        let (previous, _) = known.get(&outpoint.txid)?;
        let mut own = outputs(contract, previous);
        own.find(|(vout, _)| *vout == outpoint.vout)
            .map(|(_, sat)| sat)
    };
    let mut spends = Vec::new();
    for (txid, (transaction, height)) in known {
        let inputs = transaction.input.iter();
        let own = inputs.filter_map(|input| Some((input, amount(&input.previous_output)?)));
        let own: Vec<_> = own.collect();
        let shown = own
            .first()
            .into_iter()
            .flat_map(|(input, _)| input.witness.iter());
        let secrets = shown.filter_map(|item| Secret::read(item).ok());
        let is_ours = |secret: &Secret| contract.branches().iter().any(|it| it.takes(secret));
        let spend = ContractSpend {
            txid: *txid,
            height: *height,
            amount_sat: own.iter().map(|(_, sat)| sat).sum(),
            secrets: secrets.filter(is_ours).collect(),
        };
        spends.extend((!own.is_empty()).then_some(spend));
    }
    spends.sort_by_key(|spend| spend.height.unwrap_or(u32::MAX));
    spends
}
