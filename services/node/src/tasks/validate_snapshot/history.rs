//! The second chain, which starts from the genesis block.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use bytes::Bytes;
use synod_chainspec::{ChainSpec, Trust};
use synod_engine::{Input, Millis};
use synod_node_core::{Blame, Durability, Node, StorageError};
use synod_primitives::Height;
use synod_sqlite::{Maintenance, Reader};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::DIRECTORY;
use crate::app::open_node;
use crate::clock;
use crate::coin_stats::CoinStatsIndex;
use crate::config::NodeConfig;
use crate::state::AppState;
use crate::tools::snapshot::Record;

/// The second chain gets this fraction of the memory for coins.
const CACHE_DIVISOR: usize = 4;

pub(super) struct HistoryChain {
    directory: PathBuf,
    /// `None` only while a thread works on it.
    node: Option<Node>,
    pub(super) reader: Reader,
    maintenance: Maintenance,
}

impl HistoryChain {
    pub(super) async fn open(config: NodeConfig, state: &AppState) -> Result<Self> {
        let inner = NodeConfig {
            data: config.data.join(DIRECTORY),
            coins_cache_bytes: config.coins_cache_bytes / CACHE_DIVISOR,
            accept_older: false,
            ..config
        };
        let directory = inner.data.clone();
        // Only blocks of the chain that the node follows are requested, so what to trust was
        // decided there.
        let spec = ChainSpec {
            trust: Trust::default(),
            ..state.spec.clone()
        };
        let runtime = Handle::current();
        let opened = spawn_blocking(move || {
            let (mut node, reader, maintenance) = runtime.block_on(open_node(&inner, &spec))?;
            node.chain_mut().trust_stored_chain();
            // The certificate of the snapshot's block is in the next block, which this chain never gets.
            node.notify_engine(Millis(clock::now_ms()), Input::TrustBlocks)?;
            anyhow::Ok((node, reader, maintenance))
        });
        let (node, reader, maintenance) = opened.await?.context("opening the second chain")?;
        Ok(Self {
            directory,
            node: Some(node),
            reader,
            maintenance,
        })
    }

    pub(super) fn height(&self) -> Height {
        self.node
            .as_ref()
            .map_or(Height::GENESIS, |it| it.view().height)
    }

    /// Works on the node on a thread that may block.
    pub(super) async fn with_node<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Node) -> T + Send + 'static,
    ) -> Result<T> {
        let mut node = self.node.take().context("the second chain is closed")?;
        let worked = spawn_blocking(move || (work(&mut node), node));
        let (result, node) = worked.await.context("verifying the second chain")?;
        self.node = Some(node);
        Ok(result)
    }

    /// Submits blocks; returns whether the chain got longer.
    ///
    /// # Errors
    /// A block of the chain is invalid, or storage failed.
    pub(super) async fn submit(&mut self, blocks: Vec<Bytes>) -> Result<bool> {
        let before = self.height();
        let verdicts = self.with_node(move |node| {
            let verdicts = node.submit_blocks(&blocks, clock::now(), Durability::Deferred);
            drop(node.take_events());
            verdicts
        });
        for refusal in verdicts.await??.into_iter().filter_map(Result::err) {
            // Wrong bytes under the right hash are the peer's fault; another peer has the right
            // ones.
            if refusal.blame == Blame::Invalid {
                bail!(
                    "the snapshot is invalid: a block below it breaks a consensus rule \
                     ({refusal}); delete the data directory and do not trust that snapshot"
                );
            }
        }
        Ok(self.height() > before)
    }

    /// Writes everything and closes the chain, to continue after the next start.
    pub(super) async fn close(mut self) -> Result<()> {
        self.flush(None).await?;
        self.reader.close().await;
        Ok(self.maintenance.close().await?)
    }

    /// Compares coins and engine state with those of the snapshot; afterwards the chain can only be read.
    ///
    /// # Errors
    /// They differ, or storage failed.
    pub(super) async fn compare(
        &mut self,
        record: Record,
        engine_state: Option<Bytes>,
    ) -> Result<()> {
        let has_same_state = self.flush(engine_state).await?;
        if has_same_state {
            compare_coins(&self.reader, &self.directory, &record).await
        } else {
            Err(invalid(&record, "the stake and its votes"))
        }
    }

    /// Writes everything; returns whether the engine confirms a state.
    pub(super) async fn flush(&mut self, engine_state: Option<Bytes>) -> Result<bool> {
        let Some(mut node) = self.node.take() else {
            return Ok(true);
        };
        let flushed = spawn_blocking(move || {
            let engine = node.chain().engine();
            let has_same_state = engine_state.is_none_or(|it| engine.confirms_state(&it));
            node.flush()?;
            node.sync()?;
            Ok::<_, StorageError>(has_same_state)
        });
        Ok(flushed.await.context("writing the second chain")??)
    }
}

async fn compare_coins(reader: &Reader, directory: &Path, record: &Record) -> Result<()> {
    let index = CoinStatsIndex::new(reader.clone(), directory);
    let stats = index.at_tip((record.height, record.hash)).await?;
    if (stats.hash, stats.muhash) != (record.hash, record.muhash) {
        return Err(invalid(record, "the coins"));
    }
    Ok(())
}

fn invalid(record: &Record, what: &str) -> anyhow::Error {
    anyhow!(
        "the snapshot is invalid: at block {} (height {}) {what} differ from the snapshot's; \
         delete the data directory and do not trust that snapshot",
        record.hash,
        record.height
    )
}
