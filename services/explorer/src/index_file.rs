//! Opens the index, and keeps a copy of a file that `--reindex` is about to clear.
//!
//! Only the index has stale blocks and the mempool's history, and the blocks that a node has pruned or lost in a reset.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use synod_explorer_index::store::{IndexLocation, Store, Writer};
use synod_service::DataDir;
use synod_service::atomic_file::private;

use crate::error::ExplorerError;
use crate::state::config::ExplorerConfig;

/// The file of the index in the data directory.
const INDEX: &str = "explorer.sqlite";
/// The folder with a numbered data directory for each copy.
const REPLACED: &str = "replaced";

/// Returns whether a file or folder in the data directory is the explorer's. Snapshots of `synod up` copy only these,
/// and `synod down --delete` deletes only these.
/// The copies in `replaced` are left to the operator.
pub fn is_data_file(name: &str) -> bool {
    [private::LOCK_FILE, crate::TOKEN_FILE, INDEX].contains(&name)
}

/// Opens the index that the configuration names.
///
/// # Errors
/// It cannot be opened, or not be copied before a rebuild.
pub(crate) async fn open(
    config: &ExplorerConfig,
    data: &DataDir,
) -> Result<(Store, Writer), ExplorerError> {
    if let Some(url) = &config.database {
        return Ok(Store::open(IndexLocation::Server(url)).await?);
    }
    let file = data.join(INDEX);
    if config.reindex && file.exists() {
        let directory = data.path().to_owned();
        let kept = tokio::task::spawn_blocking(move || keep_copy(&directory)).await?;
        let kept = kept.map_err(|error| {
            ExplorerError::Index(format!(
                "--reindex cannot keep a copy of the index in {} ({error}); free disk space or fix that directory",
                data.join(REPLACED).display()
            ))
        })?;
        tracing::warn!(path = %kept.display(), "the old index is kept; delete it when it is no longer needed");
    }
    let place = IndexLocation::File(&file);
    Ok(if config.has_small_pages {
        Store::open_with_small_pages(place).await?
    } else {
        Store::open(place).await?
    })
}

/// Copies the closed index byte for byte, since it may be damaged; returns the directory of the copy.
fn keep_copy(data: &Path) -> io::Result<PathBuf> {
    let replaced = data.join(REPLACED);
    let mut number = 1_u32;
    while replaced.join(number.to_string()).exists() {
        number += 1;
    }
    let kept = replaced.join(number.to_string());
    private::create_directory(&kept)?;
    for name in [INDEX, &format!("{INDEX}-wal")] {
        let (from, to) = (data.join(name), kept.join(name));
        if from.exists()
            && let Err(error) = fs::copy(from, &to).and_then(|_| File::open(&to)?.sync_all())
        {
            // The original is intact, and the copy may have filled the disk.
            let _ = fs::remove_dir_all(&kept);
            return Err(error);
        }
    }
    for directory in [kept.as_path(), replaced.as_path(), data] {
        File::open(directory)?.sync_all()?;
    }
    Ok(kept)
}
