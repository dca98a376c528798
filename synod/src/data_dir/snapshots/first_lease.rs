//! The snapshot that each lease reverts to, and the mark that all changes since then are those of tests.
//!
//! Correctness: the first lease of a start writes the mark, and the next start removes it. Only the mark permits that start
//! to revert. The snapshot alone does not: a user may have set up more since, and releases up to 0.9.0 write no mark.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow};
use serde::{Deserialize, Serialize};

use super::SNAPSHOTS;
use crate::data_dir::layout::{NODES, count_folders};
use crate::data_dir::saved_options;
use crate::data_dir::secrets::write_private;
use crate::failure::Failure;

/// The snapshot's name.
pub(crate) const SNAPSHOT: &str = "before-first-lease";
/// The mark's file in its folder.
const MARK_FILE: &str = "leased.json";

/// The mark of a network that has been leased since its start.
#[derive(Serialize, Deserialize)]
pub(crate) struct Leased {
    /// The other snapshots that are not those of a test.
    pub(crate) snapshots: BTreeSet<String>,
}

impl Leased {
    /// Reads the mark, if there is one.
    ///
    /// # Errors
    /// It cannot be read.
    pub(crate) fn load(data: &Path) -> Result<Option<Self>> {
        let path = mark(data);
        let reading = || format!("reading {}", path.display());
        match synod_input::read(&path) {
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                Ok(None)
            }
            bytes => serde_json::from_slice(&bytes.with_context(reading)?).with_context(reading),
        }
    }

    /// Writes the mark into the saved snapshot.
    ///
    /// # Errors
    /// It cannot be written.
    pub(crate) fn store(&self, data: &Path) -> Result<()> {
        write_private(&mark(data), &serde_json::to_string(self)?)
    }

    /// Deletes the snapshots that tests have saved.
    ///
    /// # Errors
    /// One cannot be read or deleted.
    pub(crate) fn delete_other_snapshots(&self, data: &Path) -> Result<(), Failure> {
        for snapshot in super::list(data)?.snapshots {
            if snapshot.name != SNAPSHOT && !self.snapshots.contains(&snapshot.name) {
                super::delete(data, &snapshot.name)?;
            }
        }
        Ok(())
    }
}

/// Undoes the tests of the last start, if there were any, before a test network starts. Any other network keeps its state.
///
/// # Errors
/// Files cannot be replaced; the next start tries again.
pub(crate) fn undo_tests(data: &Path, is_test: bool) -> Result<()> {
    let Some(leased) = Leased::load(data)? else {
        return Ok(());
    };
    if is_test {
        let mut options = saved_options::read(data)?;
        super::finish_revert(data)?;
        // No lease is given while an outside node could have seen the signatures.
        super::revert(data, SNAPSHOT, true)?;
        leased
            .delete_other_snapshots(data)
            .map_err(|failure| anyhow!("{failure}"))?;
        // A test may have added nodes.
        options.nodes = Some(count_folders(&data.join(NODES))?);
        saved_options::write(data, &options)?;
    }
    fs::remove_file(mark(data))?;
    // Correctness: a mark that returned after a power cut would undo what the user sets up next.
    Ok(fs::File::open(data.join(SNAPSHOTS).join(SNAPSHOT))?.sync_all()?)
}

fn mark(data: &Path) -> PathBuf {
    data.join(SNAPSHOTS).join(SNAPSHOT).join(MARK_FILE)
}
