//! Asking the explorer of this project what is new on all scripts at once. Explorers that have only the Esplora API do
//! not know these routes.

use std::{
    io::Read,
    sync::{Arc, OnceLock},
    time::Duration,
};

use bdk_esplora::esplora_client;
use serde::{Serialize, de::DeserializeOwned};
use synod_api::client::RequestContext;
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
    wallet::{ScriptNews, ScriptQuery},
};

use super::{Explorer, ExplorerError, explain};

/// Longest answer that is read, in bytes. The explorer ends an answer after 4 MiB of transactions and the block that it
/// is at, in hex.
const MAX_ANSWER_BYTES: u64 = 64 * 1024 * 1024;
/// Longest head of an answer, in bytes.
const MAX_HEAD_BYTES: usize = 64 * 1024;
/// Statuses by which an explorer says that it has no such route.
const NO_ROUTE: [i32; 2] = [404, 405];

/// What is remembered of an explorer.
#[derive(Debug, Clone, Default)]
pub(super) struct Routes {
    /// Set once it has answered whether it knows these routes.
    has_news: Arc<OnceLock<bool>>,
}

impl Explorer {
    /// Returns what the explorer shows at the moment, to be compared with what it showed before; `None` when it has
    /// only the Esplora API. With `after` and `wait` the answer comes when that state is over, or after the wait.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn state(
        &self,
        after: Option<&str>,
        wait: Duration,
    ) -> Result<Option<String>, ExplorerError> {
        let path = match after {
            Some(after) => format!(
                "/state?wait_ms={}&after={}",
                wait.as_millis(),
                escape(after)
            ),
            None => "/state".to_owned(),
        };
        let state: Option<ExplorerState> = self.ask(path, None::<()>).await?;
        Ok(state.map(|answer| answer.state))
    }

    /// Asks what is new on some scripts; `None` when the explorer has only the Esplora API. The text is the state that
    /// the answer shows.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn news(
        &self,
        query: &ScriptQuery,
    ) -> Result<Option<(ScriptNews, String)>, ExplorerError> {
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
        let path = "/scripthashes/sync".to_owned();
        let answer: Option<SyncAnswer> = self.ask(path, Some(request)).await?;
        answer
            .map(|answer| Ok((read(&answer)?, answer.state)))
            .transpose()
    }

    async fn ask<Q: Serialize + Send + 'static, A: DeserializeOwned + Send + 'static>(
        &self,
        path: String,
        body: Option<Q>,
    ) -> Result<Option<A>, ExplorerError> {
        let has_news = &self.routes.has_news;
        if has_news.get() == Some(&false) {
            return Ok(None);
        }
        let root = self.root.clone();
        let timeout = self.timeout.as_secs().max(1);
        let context = RequestContext::current();
        let asked = tokio::task::spawn_blocking(move || {
            let address = format!("{}{path}", root.client().url());
            let request = match body {
                Some(body) => minreq::post(address).with_json(&body)?,
                None => minreq::get(address),
            };
            let headers = context.into_iter().flat_map(RequestContext::into_headers);
            read_limited(request.with_headers(headers).with_timeout(timeout))
        });
        let (status, answer) = asked
            .await
            .map_err(|error| ExplorerError::Invalid(error.to_string()))?
            .map_err(|error| explain(self.root.url(), error.into()))?;
        if answer.len() as u64 > MAX_ANSWER_BYTES {
            let message = format!("it has more than {MAX_ANSWER_BYTES} bytes");
            return Err(ExplorerError::Invalid(message));
        }
        if NO_ROUTE.contains(&status) {
            let _ = has_news.set(false);
            return Ok(None);
        }
        if status != 200 {
            let error = esplora_client::Error::HttpResponse {
                status: u16::try_from(status).unwrap_or_default(),
                message: String::from_utf8(answer).unwrap_or_default(),
            };
            return Err(explain(self.root.url(), error));
        }
        let _ = has_news.set(true);
        let read = serde_json::from_slice(&answer);
        read.map(Some)
            .map_err(|error| ExplorerError::Invalid(error.to_string()))
    }
}

/// Sends a request; returns the status, and of the answer one byte more than [`MAX_ANSWER_BYTES`] at most.
fn read_limited(request: minreq::Request) -> Result<(i32, Vec<u8>), minreq::Error> {
    let request = request
        .with_max_headers_size(MAX_HEAD_BYTES)
        .with_max_status_line_length(MAX_HEAD_BYTES);
    let answer = request.send_lazy()?;
    let (status, mut bytes) = (answer.status_code, Vec::new());
    Read::take(answer, MAX_ANSWER_BYTES + 1).read_to_end(&mut bytes)?;
    Ok((status, bytes))
}

/// Writes a text so that it can stand in an address.
fn escape(text: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.~".contains(&byte);
    let escaped = text.bytes().map(|byte| {
        if plain(byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    });
    escaped.collect()
}

fn script_hash(script: &ScriptBuf) -> HashHex {
    HashHex::from_bytes(sha256::Hash::hash(script.as_bytes()).to_byte_array())
}

fn read(answer: &SyncAnswer) -> Result<ScriptNews, ExplorerError> {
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
    let confirmed = answer.confirmed.iter();
    let confirmed = confirmed.map(|it| Ok((transaction(&it.raw)?, anchor(it.block))));
    let pending = answer.pending.iter().map(|it| {
        let txid = Txid::from_byte_array(it.txid.to_internal());
        Ok((txid, it.raw.as_ref().map(transaction).transpose()?))
    });
    Ok(ScriptNews {
        common: answer.common.map(|block| id(block.height, block.hash)),
        confirmed: confirmed.collect::<Result<_, ExplorerError>>()?,
        covered: anchor(answer.covered).block_id,
        tip: anchor(answer.tip).block_id,
        coinbase_maturity: answer.coinbase_maturity,
        pending: pending.collect::<Result<_, ExplorerError>>()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_may_hold_any_character() {
        assert_eq!(escape("3-ab:7/x y&é"), "3-ab%3A7%2Fx%20y%26%C3%A9");
    }
}
