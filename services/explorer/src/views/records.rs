//! Key-value stores.

use synod_explorer_index::explore::{ExploreError, OpenStore, ReadPoint};
use synod_explorer_index::snapshot::Snapshot;

/// Finds a store, including a pending one.
pub(crate) async fn find(
    snapshot: &mut Snapshot,
    name: &str,
) -> Result<Option<OpenStore>, ExploreError> {
    if synod_records::check_name(name).is_err() {
        return Ok(None);
    }
    Ok(snapshot.kv_store(name, ReadPoint::Latest).await?)
}
