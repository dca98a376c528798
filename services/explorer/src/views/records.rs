//! Key-value stores.

use synod_api::ClientError;
use synod_api::records::{
    Consistency, Record, RecordChanges, RecordPage, RecordProof, RecordStorePage, RecordWrite,
};
use synod_explorer_index::explore::{ExploreError, OpenStore, ReadPoint, WatchPosition};
use synod_explorer_index::snapshot::{Snapshot, SnapshotError};
use synod_explorer_index::store::Tip;
use synod_primitives::Txid;
use tokio::time::{Instant, timeout_at};

use super::Views;

type Read<T> = Result<T, ExploreError>;

/// Returns which writes a read includes unless it says so.
pub(crate) fn default_consistency(explorer: &Views) -> Consistency {
    explorer.state.record_consistency()
}

/// The stores in one state of the chain and the mempool.
pub(crate) struct Records(Snapshot);

impl Records {
    /// Opens a state with everything that the node has acknowledged.
    pub(crate) async fn current(explorer: &Views) -> Result<Self, SnapshotError> {
        explorer.snapshot().await.map(Self)
    }

    /// Opens the state that the index has, without asking the node.
    pub(crate) async fn indexed(explorer: &Views) -> Result<Self, SnapshotError> {
        explorer.state.snapshots.take().await.map(Self)
    }

    pub(crate) fn tip(&self) -> Tip {
        self.0.tip
    }

    pub(crate) fn final_height(&self) -> Option<u32> {
        self.0.pool.final_height
    }

    pub(crate) async fn has_block(&mut self, block: Tip) -> Read<bool> {
        Ok(self.0.tip == block
            || self
                .0
                .reader
                .block_at(block.height)
                .await?
                .is_some_and(|it| it.hash == block.hash))
    }

    /// Finds a store, including a pending one.
    pub(crate) async fn find(&mut self, name: &str) -> Read<Option<OpenStore>> {
        find(&mut self.0, name).await
    }

    pub(crate) async fn store(&mut self, name: &str, point: ReadPoint) -> Read<Option<OpenStore>> {
        Ok(self.0.kv_store(name, point).await?)
    }

    pub(crate) async fn stores(&mut self, after: &str, limit: usize) -> Read<RecordStorePage> {
        Ok(self.0.kv_stores(after, limit).await?)
    }

    pub(crate) async fn record(&mut self, store: &OpenStore, key: &str) -> Read<Option<Record>> {
        Ok(self.0.kv_record(store, key).await?)
    }

    pub(crate) async fn records(
        &mut self,
        store: &OpenStore,
        prefix: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Read<RecordPage> {
        Ok(self.0.kv_records(store, prefix, after, limit).await?)
    }

    pub(crate) async fn deleted_keys(
        &mut self,
        store: &OpenStore,
        limit: usize,
    ) -> Read<Vec<String>> {
        Ok(self.0.kv_deleted_keys(store, limit).await?)
    }

    pub(crate) async fn history(
        &mut self,
        store: &OpenStore,
        key: &str,
        before: Option<Txid>,
        limit: usize,
    ) -> Read<Option<RecordPage>> {
        Ok(self.0.kv_history(store, key, before, limit).await?)
    }

    pub(crate) async fn position(&mut self, store: &OpenStore) -> Read<WatchPosition> {
        Ok(self.0.kv_position(store).await?)
    }

    pub(crate) async fn changes(
        &mut self,
        store: &str,
        prefix: &str,
        after: WatchPosition,
    ) -> Read<Option<RecordChanges>> {
        Ok(self.0.kv_changes(store, prefix, after).await?)
    }

    pub(crate) async fn proof(&mut self, record: &Record) -> Read<Option<RecordProof>> {
        self.0.kv_proof(record).await
    }

    pub(crate) async fn write(&mut self, txid: Txid) -> Read<Option<RecordWrite>> {
        Ok(self.0.kv_write(txid).await?)
    }
}

pub(super) async fn find(snapshot: &mut Snapshot, name: &str) -> Read<Option<OpenStore>> {
    if synod_records::check_name(name).is_err() {
        return Ok(None);
    }
    Ok(snapshot.kv_store(name, ReadPoint::Latest).await?)
}

/// How far the index is, and a write in it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Progress {
    pub(crate) tip: Option<Tip>,
    final_height: Option<u32>,
    /// Whether the write is in the mempool.
    pub(crate) is_pending: bool,
}

/// Reads neither the database nor the node.
pub(crate) fn progress(explorer: &Views, write: Option<Txid>) -> Progress {
    let pool = explorer.state.snapshots.pool();
    Progress {
        tip: pool.tip,
        final_height: pool.final_height,
        is_pending: write.is_some_and(|txid| pool.get(&txid).is_some()),
    }
}

/// Waits until the index has made some progress; returns false at the deadline or at shutdown.
///
/// Hold no [`Records`] meanwhile: they occupy a database connection.
pub(crate) async fn wait_for(
    explorer: &Views,
    write: Option<Txid>,
    deadline: Instant,
    is_reached: impl Fn(Progress) -> bool,
) -> bool {
    let mut changes = explorer.state.snapshots.changes();
    let reached = changes.wait_for(|_| is_reached(progress(explorer, write)));
    Instant::now() < deadline
        && tokio::select! {
            biased;
            () = explorer.state.shutdown.stopping() => false,
            reached = timeout_at(deadline, reached) => matches!(reached, Ok(Ok(_))),
        }
}

/// Returns the last block that the members have committed.
pub(crate) async fn committed_block(explorer: &Views) -> Result<Tip, ClientError> {
    explorer.state.node.committed().await
}
