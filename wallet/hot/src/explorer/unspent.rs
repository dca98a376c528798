//! Looks up the unspent coins of scripts.

use std::collections::{HashMap, HashSet};

use bdk_esplora::esplora_client::Utxo;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use synod_wallet_core::{
    bitcoin::{OutPoint, ScriptBuf, Transaction, TxOut},
    wallet::ScriptQuery,
};

use super::{Explorer, ExplorerError, PARALLEL_REQUESTS, script_path};

/// How often the lookup restarts after a reorganization between two responses.
const MAX_ATTEMPTS: usize = 5;

/// Coins with their scripts and amounts in satoshis.
pub(crate) type Coins = HashMap<OutPoint, (ScriptBuf, u64)>;

impl Explorer {
    /// Returns the confirmed unspent coins of some scripts, and the height at which all of them were there together.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn unspent(&self, scripts: Vec<ScriptBuf>) -> Result<(u32, Coins), ExplorerError> {
        for _ in 0..MAX_ATTEMPTS {
            match self.unspent_at_once(&scripts).await? {
                Lookup::Coins(height, coins) => return Ok((height, coins)),
                Lookup::Reorganized => {}
                Lookup::NoRoute => return self.unspent_by_script(scripts).await,
            }
        }
        let message = "the chain was reorganized during every attempt";
        Err(ExplorerError::Invalid(message.to_owned()))
    }

    /// Fetches the transactions of all scripts with the batch sync route.
    async fn unspent_at_once(&self, scripts: &[ScriptBuf]) -> Result<Lookup, ExplorerError> {
        let wanted: HashSet<&ScriptBuf> = scripts.iter().collect();
        let (mut coins, mut spent) = (Coins::new(), HashSet::new());
        let mut query = ScriptQuery {
            scripts: scripts.to_vec(),
            known_blocks: Vec::new(),
            known_txids: Vec::new(),
        };
        loop {
            let Some((news, _)) = self.script_update(&query).await? else {
                return Ok(Lookup::NoRoute);
            };
            if news.common != query.known_blocks.first().copied() {
                return Ok(Lookup::Reorganized);
            }
            for (transaction, _) in &news.confirmed {
                coins.extend(paid_to(transaction, &wanted));
            }
            let confirmed = news.confirmed.iter().map(|(transaction, _)| transaction);
            let pending = news.pending.iter().filter_map(|(_, raw)| raw.as_ref());
            let inputs = confirmed.chain(pending).flat_map(|it| &it.input);
            spent.extend(inputs.map(|input| input.previous_output));
            if news.covered == news.tip {
                coins.retain(|coin, _| !spent.contains(coin));
                return Ok(Lookup::Coins(news.tip.height, coins));
            }
            query.known_blocks = vec![news.covered];
        }
    }

    /// Sends one request per script, which every Esplora server supports.
    async fn unspent_by_script(
        &self,
        scripts: Vec<ScriptBuf>,
    ) -> Result<(u32, Coins), ExplorerError> {
        // Correctness: a coin that is confirmed up to this height and unspent later was unspent at this height. So no coin is
        // counted together with another that it was spent into between these requests.
        let height = self.height().await?;
        let requests = stream::iter(scripts).map(|script| self.coins_of(script, height));
        let coins = requests.buffer_unordered(PARALLEL_REQUESTS).try_concat();
        Ok((height, coins.await?))
    }

    async fn coins_of(&self, script: ScriptBuf, height: u32) -> Result<Coins, ExplorerError> {
        let path = format!("{}/utxo", script_path(&script));
        let found: Vec<Utxo> = self.http.get(&path).await?.json()?;
        let confirmed = found.into_iter().filter(|coin| {
            let block = coin.status.block_height.filter(|_| coin.status.confirmed);
            block.is_some_and(|block| block <= height)
        });
        let coins = confirmed.map(|coin| {
            let outpoint = OutPoint::new(coin.txid, coin.vout);
            (outpoint, (script.clone(), coin.value.to_sat()))
        });
        Ok(coins.collect())
    }
}

enum Lookup {
    Coins(u32, Coins),
    Reorganized,
    NoRoute,
}

fn paid_to(transaction: &Transaction, wanted: &HashSet<&ScriptBuf>) -> Coins {
    let txid = transaction.compute_txid();
    let outputs = (0..).zip(&transaction.output);
    let own = outputs.filter(|(_, output)| wanted.contains(&output.script_pubkey));
    let coin = |(vout, output): (u32, &TxOut)| {
        let described = (output.script_pubkey.clone(), output.value.to_sat());
        (OutPoint::new(txid, vout), described)
    };
    own.map(coin).collect()
}
