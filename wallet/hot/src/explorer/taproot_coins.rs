//! The chain queries of private proofs of reserves.

use std::collections::BTreeMap;

use bdk_esplora::esplora_client::{BlockStatus, OutputStatus, TxStatus};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use synod_api::taproot_coins::TaprootCoinPage;
use synod_wallet_core::{
    bitcoin::{Amount, BlockHash, OutPoint, Txid, hashes::Hash as _, hex::FromHex},
    message::private_reserves::{Claim, TaprootCoin},
};

use super::{Explorer, ExplorerError, PARALLEL_REQUESTS, http::invalid};

/// How often the listing restarts after a reorganization.
const MAX_ATTEMPTS: usize = 5;
/// The most pages that are read; each covers 1,000 unspent outputs.
const MAX_PAGES: usize = 10_000;
/// The most candidates that are kept in memory.
const MAX_CANDIDATES: usize = 2_000_000;

/// Taproot coins that were all unspent at one block.
pub(crate) struct CoinsAtBlock {
    pub(crate) block: BlockHash,
    pub(crate) height: u32,
    pub(crate) coins: Vec<TaprootCoin>,
}

/// What the chain shows of a coin of a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CoinState {
    /// As claimed, and still unspent.
    Unspent,
    /// As claimed, but spent after the block or in the mempool.
    SpentSince,
    /// Not unspent at the block with the claimed key and amount.
    Lost,
}

/// The coins of a claim whose block is on the active chain.
pub(crate) struct ClaimState {
    pub(crate) height: u32,
    pub(crate) coins: Vec<(OutPoint, CoinState)>,
}

impl Explorer {
    /// Lists all taproot coins of at least an amount at the tip.
    ///
    /// Security: the requests depend on the amount alone, so they do not single out the caller's coins.
    pub(crate) async fn taproot_coins(&self, min: Amount) -> Result<CoinsAtBlock, ExplorerError> {
        for _ in 0..MAX_ATTEMPTS {
            let height = self.height().await?;
            let response = self.http.get(&format!("/block-height/{height}")).await?;
            if response.status == 404 {
                continue;
            }
            let block = response.parse()?;
            // Correctness: a coin that was confirmed up to this block and is unspent later was unspent at this block.
            let coins = self.list_taproot_coins(min, height).await?;
            if self.active_height(block).await? == Some(height) {
                return Ok(CoinsAtBlock {
                    block,
                    height,
                    coins,
                });
            }
        }
        let message = "the chain was reorganized during every attempt";
        Err(ExplorerError::Invalid(message.to_owned()))
    }

    async fn list_taproot_coins(
        &self,
        min: Amount,
        height: u32,
    ) -> Result<Vec<TaprootCoin>, ExplorerError> {
        let first = format!("/taproot-coins?min_sat={}", min.to_sat());
        let (mut coins, mut path) = (Vec::new(), first.clone());
        for _ in 0..MAX_PAGES {
            let response = self.http.get(&path).await?;
            if response.status == 404 {
                let message = "it has no route /taproot-coins; use a current synod-explorer";
                return Err(ExplorerError::Invalid(message.to_owned()));
            }
            let page: TaprootCoinPage = response.json()?;
            for coin in page.items.iter().filter(|coin| coin.height <= height) {
                let txid = Txid::from_byte_array(coin.txid.to_internal());
                coins.push(TaprootCoin {
                    key: FromHex::from_hex(&coin.key).map_err(|error| invalid(&error))?,
                    outpoint: OutPoint::new(txid, coin.vout),
                });
            }
            match page.next_cursor {
                _ if coins.len() > MAX_CANDIDATES => break,
                Some(cursor) => path = format!("{first}&cursor={cursor}"),
                None => return Ok(coins),
            }
        }
        let message = "it lists too many coins of this amount; choose a higher amount";
        Err(ExplorerError::Invalid(message.to_owned()))
    }

    /// Looks up the coins of a claim with standard Esplora routes; `None` unless its block is on the active chain.
    pub(crate) async fn claim_state(
        &self,
        claim: &Claim,
    ) -> Result<Option<ClaimState>, ExplorerError> {
        let Some(height) = self.active_height(claim.block).await? else {
            return Ok(None);
        };
        let mut by_txid: BTreeMap<Txid, Vec<TaprootCoin>> = BTreeMap::new();
        for coin in &claim.coins {
            by_txid.entry(coin.outpoint.txid).or_default().push(*coin);
        }
        let lookups = stream::iter(by_txid)
            .map(|(txid, coins)| self.coin_states(txid, coins, claim.amount, height));
        let coins = lookups.buffered(PARALLEL_REQUESTS).try_concat().await?;
        // Correctness: the heights in those responses refer to this block's chain only if it is still active.
        let is_active = self.active_height(claim.block).await? == Some(height);
        Ok(is_active.then_some(ClaimState { height, coins }))
    }

    async fn coin_states(
        &self,
        txid: Txid,
        coins: Vec<TaprootCoin>,
        min: Amount,
        height: u32,
    ) -> Result<Vec<(OutPoint, CoinState)>, ExplorerError> {
        let is_included = |status: &TxStatus| {
            status.confirmed && status.block_height.is_some_and(|at| at <= height)
        };
        let transaction = self.find(txid).await?.filter(|it| is_included(&it.status));
        let outputs = transaction.map(|it| it.vout).unwrap_or_default();
        let spends: Vec<OutputStatus> = if outputs.is_empty() {
            Vec::new()
        } else {
            let path = format!("/tx/{txid}/outspends");
            self.http.get(&path).await?.json()?
        };
        let state = |coin: &TaprootCoin| {
            let vout = coin.outpoint.vout as usize;
            let (output, spend) = (outputs.get(vout)?, spends.get(vout)?);
            // Security: the key and amount that the proof claims count only if they match the chain.
            if output.scriptpubkey != coin.script() || output.value < min.to_sat() {
                return None;
            }
            if !spend.spent {
                return Some(CoinState::Unspent);
            }
            (!is_included(spend.status.as_ref()?)).then_some(CoinState::SpentSince)
        };
        let states = coins.iter();
        let states = states.map(|coin| (coin.outpoint, state(coin).unwrap_or(CoinState::Lost)));
        Ok(states.collect())
    }

    /// Returns the height of a block; `None` unless it is on the active chain.
    async fn active_height(&self, block: BlockHash) -> Result<Option<u32>, ExplorerError> {
        let response = self.http.get(&format!("/block/{block}/status")).await?;
        let status: BlockStatus = response.json()?;
        Ok(status.height.filter(|_| status.in_best_chain))
    }
}
