//! The batch sync routes of Synod's explorer, which plain Esplora servers lack.

use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use synod_api::{
    HashHex,
    node::BlockRef,
    sync::{ExplorerState, SyncAnswer, SyncBlock, SyncRequest},
};
use synod_wallet_core::{
    bdk_wallet::chain::{BlockId, ConfirmationBlockTime},
    bitcoin::{
        BlockHash, ScriptBuf, Transaction, Txid,
        consensus::deserialize,
        hashes::{Hash as _, sha256},
    },
    wallet::{ScriptQuery, ScriptUpdate},
};

use super::{Explorer, ExplorerError, http::Post};

impl Explorer {
    /// Returns whether the server is known to have only the Esplora API.
    pub fn is_plain(&self) -> bool {
        self.http.0.current().has_batch_sync.get() == Some(&false)
    }

    /// Returns whether the server has the batch sync routes, and asks it if that is not known yet.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn has_batch_sync(&self) -> Result<bool, ExplorerError> {
        let known = self.http.0.current().has_batch_sync.get().copied();
        match known {
            Some(known) => Ok(known),
            None => Ok(self.state(None, Duration::ZERO).await?.is_some()),
        }
    }

    /// Returns a token for the explorer's current state; `None` for a plain Esplora server. With `after` it waits up to
    /// `wait` for a different state.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn state(
        &self,
        after: Option<&str>,
        wait: Duration,
    ) -> Result<Option<String>, ExplorerError> {
        Ok(self.condition(after, wait).await?.0)
    }

    /// As [`Self::state`], with the reason if the explorer reports that it is not ready.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn condition(
        &self,
        after: Option<&str>,
        wait: Duration,
    ) -> Result<(Option<String>, Option<String>), ExplorerError> {
        let path = match after {
            Some(after) => format!(
                "/state?wait_ms={}&after={}",
                wait.as_millis(),
                escape(after)
            ),
            None => "/state".to_owned(),
        };
        let response = self.request::<ExplorerState>(&path, None).await?;
        Ok(response.map_or((None, None), |(body, problem)| (Some(body.state), problem)))
    }

    /// Refuses an explorer that may lack recent blocks, because it has lost its node or is still indexing.
    pub(crate) async fn require_current(&self) -> Result<(), ExplorerError> {
        let (_, problem) = self.condition(None, Duration::ZERO).await?;
        problem.map_or(Ok(()), |reason| {
            Err(ExplorerError::Unreachable {
                url: self.http.url(),
                reason,
                status: None,
            })
        })
    }

    /// Fetches the new transactions of some scripts, with the state token of the response; `None` for a plain Esplora server.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn script_update(
        &self,
        query: &ScriptQuery,
    ) -> Result<Option<(ScriptUpdate, String)>, ExplorerError> {
        let block = |block: &BlockId| BlockRef {
            height: block.height,
            hash: HashHex::from_internal(block.hash.to_byte_array()),
        };
        let txid = |txid: &Txid| HashHex::from_internal(txid.to_byte_array());
        let request = SyncRequest {
            scripthashes: query.scripts.iter().map(script_hash).collect(),
            known_blocks: query.known_blocks.iter().map(block).collect(),
            known_txids: query.known_txids.iter().map(txid).collect(),
        };
        let body = ("application/json", serde_json::json!(request).to_string());
        let response = self
            .request::<SyncAnswer>("/scripthashes/sync", Some(body))
            .await?;
        response
            .map(|(response, _)| Ok((read(&response)?, response.state)))
            .transpose()
    }

    /// Returns the hash of block 1; `None` if the request fails.
    pub(crate) async fn first_block(&self) -> Option<BlockHash> {
        let response = self.http.send("/block-height/1", None).await.ok()?;
        response.parse().ok()
    }

    /// Returns the body and the problem that the explorer reports; `None` when it lacks these routes.
    async fn request<T: DeserializeOwned>(
        &self,
        path: &str,
        post: Option<Post>,
    ) -> Result<Option<(T, Option<String>)>, ExplorerError> {
        if self.is_plain() {
            return Ok(None);
        }
        let response = self.http.send(path, post).await?;
        if matches!(response.status, 404 | 405) {
            let _ = response.source.has_batch_sync.set(false);
            return Ok(None);
        }
        let body = response.json()?;
        let _ = response.source.has_batch_sync.set(true);
        Ok(Some((body, response.degraded)))
    }
}

/// Percent-encodes a query value.
pub(super) fn escape(text: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    utf8_percent_encode(text, ESCAPED).to_string()
}

fn script_hash(script: &ScriptBuf) -> HashHex {
    HashHex::from_bytes(sha256::Hash::hash(script.as_bytes()).to_byte_array())
}

fn read(response: &SyncAnswer) -> Result<ScriptUpdate, ExplorerError> {
    let id = |height, hash: HashHex| BlockId {
        height,
        hash: BlockHash::from_byte_array(hash.to_internal()),
    };
    let transaction = |raw: &synod_api::HexBytes| {
        deserialize::<Transaction>(raw.as_bytes())
            .map_err(|error| ExplorerError::Invalid(format!("a transaction: {error}")))
    };
    let anchor = |block: SyncBlock| ConfirmationBlockTime {
        block_id: id(block.height, block.hash),
        confirmation_time: u64::from(block.time),
    };
    let confirmed = response.confirmed.iter();
    let confirmed = confirmed.map(|it| Ok((transaction(&it.raw)?, anchor(it.block))));
    let pending = response.pending.iter().map(|it| {
        let txid = Txid::from_byte_array(it.txid.to_internal());
        Ok((txid, it.raw.as_ref().map(transaction).transpose()?))
    });
    Ok(ScriptUpdate {
        common: response.common.map(|block| id(block.height, block.hash)),
        confirmed: confirmed.collect::<Result<_, ExplorerError>>()?,
        covered: anchor(response.covered).block_id,
        tip: anchor(response.tip).block_id,
        coinbase_maturity: response.coinbase_maturity,
        pending: pending.collect::<Result<_, ExplorerError>>()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_in_a_sync_state_are_percent_encoded() {
        assert_eq!(escape("3-ab:7/x y&é"), "3-ab%3A7%2Fx%20y%26%C3%A9");
    }
}
