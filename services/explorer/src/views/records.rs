//! Key-value stores.

use synod_api::records::Consistency;
use synod_explorer_index::explore::{ExploreError, OpenStore, ReadPoint};
use synod_explorer_index::snapshot::Snapshot;

use crate::state::Explorer;

/// Returns which writes a read includes unless it says so. Members decide a block as soon as there is a write, so one that stays
/// pending may be on a member that is cut off, and never take effect.
pub(crate) fn default_consistency(explorer: &Explorer) -> Consistency {
    let has_members = explorer
        .follower
        .network()
        .is_some_and(|it| it.has_members());
    if has_members && !explorer.follower.is_manual() {
        Consistency::Confirmed
    } else {
        Consistency::Latest
    }
}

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
