//! What a session has subscribed to, and the notifications that are due.
//!
//! A script's status is the SHA-256 of its history. The hash state after the confirmed part is kept, so a new block
//! costs a lookup of its own rows, and a change of the mempool no query at all. A reorganization starts again at height 0.

use std::collections::{BTreeSet, HashMap};

use bitcoin::hashes::{Hash as _, HashEngine as _, sha256};
use serde_json::{Value, json};
use synod_explorer_index::explore::{HistoryEntry, hash_history};
use synod_explorer_index::pool::PoolView;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::Tip;
use synod_primitives::{Header, hex};

use super::message::{RpcError, RpcResult, format_hash, notification_line};

/// Scripts whose histories are read at once.
const STRIDE: usize = 256;

/// The hash of a history; `None` for an empty one.
type Status = Option<[u8; 32]>;

/// The state of one script.
#[derive(Default)]
struct Watched {
    /// The hash state after its confirmed transactions.
    confirmed: sha256::HashEngine,
    status: Status,
}

impl Watched {
    fn status_with(&self, unconfirmed: &[HistoryEntry]) -> Status {
        let mut engine = self.confirmed.clone();
        hash_history(&mut engine, unconfirmed);
        (engine.n_bytes_hashed() > 0).then(|| sha256::Hash::from_engine(engine).to_byte_array())
    }
}

/// The subscriptions of a session.
#[derive(Default)]
pub(super) struct Subscriptions {
    scripts: HashMap<[u8; 32], Watched>,
    /// The scripts that have transactions in the mempool, or whose confirmed part has just changed.
    unsettled: BTreeSet<[u8; 32]>,
    /// The scripts whose status has changed since the last notification.
    changed: BTreeSet<[u8; 32]>,
    /// The tip of a subscription to headers.
    header: Option<(u32, Header)>,
    is_header_due: bool,
    /// The block up to which the confirmed parts are hashed; `None` if they have to be read again.
    tip: Option<Tip>,
    /// The sequence number of the mempool view that the statuses belong to.
    sequence: Option<u64>,
    max_history: usize,
}

impl Subscriptions {
    pub(super) fn new(max_history: usize) -> Self {
        Self {
            max_history,
            ..Self::default()
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.scripts.is_empty() && self.header.is_none()
    }

    /// Subscribes to a script and returns its status. The subscriptions have been updated to the snapshot.
    pub(super) async fn add(
        &mut self,
        script: [u8; 32],
        snapshot: &mut Snapshot,
        limit: usize,
    ) -> RpcResult {
        if let Some(watched) = self.scripts.get(&script) {
            return Ok(json!(watched.status.map(hex::encode)));
        }
        if self.scripts.len() >= limit {
            return Err(RpcError::limit("subscriptions", limit));
        }
        let confirmed = snapshot.hashed_history(&script, self.max_history).await?;
        let mut watched = Watched {
            confirmed: confirmed.ok_or_else(|| self.too_long())?,
            status: None,
        };
        let status = watched.status_with(&snapshot.pool.history(&script));
        watched.status = status;
        self.scripts.insert(script, watched);
        self.unsettled.insert(script);
        Ok(json!(status.map(hex::encode)))
    }

    /// Ends a subscription; returns whether there was one.
    pub(super) fn remove(&mut self, script: &[u8; 32]) -> bool {
        self.changed.remove(script);
        self.unsettled.remove(script);
        self.scripts.remove(script).is_some()
    }

    /// Subscribes to headers and returns the tip. The subscriptions have been updated to the snapshot.
    pub(super) async fn add_headers(&mut self, snapshot: &mut Snapshot) -> RpcResult {
        self.header = tip_header(snapshot).await?;
        Ok(json!(self.header.map(format_header)))
    }

    /// Makes a notification of the tip due, although it has not changed.
    pub(super) fn repeat_tip(&mut self) {
        self.is_header_due = true;
    }

    /// Reads the confirmed histories of scripts from a height on.
    pub(super) async fn confirmed(
        &self,
        snapshot: &mut Snapshot,
        scripts: &[[u8; 32]],
        height: u32,
    ) -> RpcResult<Vec<Vec<HistoryEntry>>> {
        let histories = snapshot.confirmed_histories(scripts, height, self.max_history);
        histories.await?.ok_or_else(|| self.too_long())
    }

    fn too_long(&self) -> RpcError {
        RpcError::limit("transactions in the history", self.max_history)
    }

    /// Updates everything to a snapshot.
    pub(super) async fn update(&mut self, snapshot: &mut Snapshot) -> RpcResult<()> {
        if self.tip != Some(snapshot.tip) {
            // Correctness: after a failure half way the tip is unknown, and the next update starts again.
            let last = self.tip.take();
            if !self.scripts.is_empty() {
                self.update_confirmed(snapshot, last).await?;
            }
            if self.header.is_some() {
                let header = tip_header(snapshot).await?;
                self.is_header_due |= header != self.header;
                self.header = header;
            }
            (self.tip, self.sequence) = (Some(snapshot.tip), None);
        }
        self.update_mempool(&snapshot.pool);
        Ok(())
    }

    async fn update_confirmed(
        &mut self,
        snapshot: &mut Snapshot,
        last: Option<Tip>,
    ) -> RpcResult<()> {
        let last = last.iter().map(|tip| (tip.height, tip.hash)).collect();
        let kept = snapshot.highest_common(last).await?;
        let height = kept.map_or(0, |tip| tip.height + 1);
        let scripts: Vec<[u8; 32]> = self.scripts.keys().copied().collect();
        for some in scripts.chunks(STRIDE) {
            let histories = self.confirmed(snapshot, some, height).await?;
            for (script, history) in some.iter().zip(histories) {
                let watched = self.scripts.entry(*script).or_default();
                if kept.is_none() {
                    watched.confirmed = sha256::HashEngine::default();
                } else if history.is_empty() {
                    continue;
                }
                hash_history(&mut watched.confirmed, &history);
                self.unsettled.insert(*script);
            }
        }
        Ok(())
    }

    /// Updates the statuses to a view of the mempool. Returns false, and does nothing, if it belongs to another tip.
    pub(super) fn update_mempool(&mut self, pool: &PoolView) -> bool {
        if pool.tip != self.tip {
            return false;
        }
        if self.sequence.replace(pool.sequence) == Some(pool.sequence) {
            return true;
        }
        let unsettled = std::mem::take(&mut self.unsettled);
        for (script, watched) in &mut self.scripts {
            let history = pool.history(script);
            if !history.is_empty() {
                self.unsettled.insert(*script);
            } else if !unsettled.contains(script) {
                continue;
            }
            let status = watched.status_with(&history);
            if std::mem::replace(&mut watched.status, status) != status {
                self.changed.insert(*script);
            }
        }
        true
    }

    /// Returns the notifications that are due, as lines. The header comes first: a wallet needs it to verify proofs.
    pub(super) fn take_notifications(&mut self) -> String {
        let mut lines = String::new();
        if std::mem::take(&mut self.is_header_due)
            && let Some(header) = self.header
        {
            let params = json!([format_header(header)]);
            lines += &notification_line("blockchain.headers.subscribe", &params);
        }
        for script in std::mem::take(&mut self.changed) {
            let status = self.scripts.get(&script).and_then(|it| it.status);
            let params = json!([format_hash(script), status.map(hex::encode)]);
            lines += &notification_line("blockchain.scripthash.subscribe", &params);
        }
        lines
    }
}

async fn tip_header(snapshot: &mut Snapshot) -> RpcResult<Option<(u32, Header)>> {
    let block = snapshot.reader.block_at(snapshot.tip.height).await?;
    Ok(block.map(|block| (block.height, block.header)))
}

fn format_header((height, header): (u32, Header)) -> Value {
    json!({ "height": height, "hex": hex::encode(header.encode()) })
}
