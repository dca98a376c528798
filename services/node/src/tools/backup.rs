//! `synod-node backup`: copies the database, even while the node runs.

use std::path::Path;

use anyhow::{Context as _, Result, bail};
use synod_sqlite::ReadOnlyStore;

use crate::app::identity_of;
use crate::config::NodeConfig;
use crate::damage;

/// Copies the database into a directory without one, which can then be used as a data directory.
///
/// The copy is consistent. A running node continues, but its write-ahead log grows until the copy
/// is finished. The operator's token is not copied.
///
/// # Errors
/// There is no database of this network; the directory has one already; the disk is full; the copy
/// is damaged, and is kept because the rest of it may be needed.
pub async fn run(config: &NodeConfig, to: &Path, verifies: bool) -> Result<()> {
    let spec = config.spec()?;
    synod_sqlite::backup(&config.data, &identity_of(&spec), to)
        .await
        .with_context(|| format!("cannot back up into {}", to.display()))?;
    if !verifies && damage::load_list(&config.data).is_empty() {
        return Ok(());
    }
    let mut copy = ReadOnlyStore::open(to).await?;
    let report = copy.verify().await?;
    copy.close().await?;
    if let Some(fault) = report.listed.first() {
        bail!(
            "the copy in {} failed verification ({fault}); keep your older backups, and run `synod-node verify` on {}",
            to.display(),
            config.data.display()
        );
    }
    Ok(())
}
