//! The names in a node's data directory.

use synod_service::EVENT_LOG_FILES;
use synod_sqlite::STORE_FILES;

use crate::peers::{address_file, admission, followers, member_key};
use crate::tasks::validate_snapshot;
use crate::{app, coin_stats, damage, mempool_store};

/// The sockets in `tls` are left out: they exist only while the node runs.
const FILES: [&str; 10] = [
    app::TOKEN_FILE,
    mempool_store::MEMPOOL_FILE,
    mempool_store::JOURNAL_FILE,
    address_file::FILE,
    member_key::KEY_FILE,
    followers::FILE,
    admission::CLOSING_FILE,
    coin_stats::COIN_STATS_FILE,
    damage::LIST_FILE,
    validate_snapshot::DIRECTORY,
];

/// Returns whether a file or folder in the data directory is the node's. Snapshots of `synod up` copy only these,
/// and `synod down --delete` deletes only these.
pub fn is_data_file(name: &str) -> bool {
    FILES.contains(&name) || STORE_FILES.contains(&name) || EVENT_LOG_FILES.contains(&name)
}
