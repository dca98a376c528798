//! Recovery from a power cut during the creation of the database.
//!
//! Later pages may reach the disk before the first one. The file then begins with zeros, unlike any
//! other program's file. If no commit was acknowledged, creation starts over; otherwise data was
//! lost, and the database is rejected.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use synod_atomic_file::with_suffix;

use crate::directory::{DATABASE_FILE, DataDirectory};
use crate::error::OpenError;
use crate::mark::MarkFile;
use crate::rebuild::remove;

/// The size of an atomic disk write, in bytes.
const SECTOR: usize = 512;

/// Removes what an interrupted creation left.
///
/// # Errors
/// The first page is lost although a commit was acknowledged, or may have been; the directory
/// cannot be changed.
pub(crate) fn discard(directory: &DataDirectory) -> Result<(), OpenError> {
    let path = directory.path().join(DATABASE_FILE);
    let failed = |source| OpenError::Directory {
        path: path.clone(),
        source,
    };
    if !lacks_first_page(&path).map_err(failed)? {
        return Ok(());
    }
    let marked = MarkFile::read(directory.path());
    let marked = marked.map_err(|error| OpenError::of_file(&path, error))?;
    let commits = marked.map_or(0, |(mark, _)| mark.commits);
    // Correctness: the log is used only after the first page is on disk, so a non-empty log means
    // that the page existed and was lost.
    let has_log = with_suffix(&path, "-wal")
        .metadata()
        .is_ok_and(|it| it.len() > 0);
    if commits > 0 || has_log {
        return Err(OpenError::LostBeginning { path, commits });
    }
    tracing::warn!(path = %path.display(), "database creation was interrupted, starting over");
    for file in auxiliary_files(&path) {
        remove(&file).map_err(failed)?;
    }
    remove(&path).map_err(failed)?;
    File::open(directory.path())
        .and_then(|it| it.sync_all())
        .map_err(failed)
}

/// Returns whether the file has a first sector that is all zeros.
fn lacks_first_page(path: &Path) -> io::Result<bool> {
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(error),
    };
    if !file.metadata()?.is_file() {
        return Ok(false);
    }
    let mut sector = Vec::new();
    file.take(SECTOR as u64).read_to_end(&mut sector)?;
    Ok(sector.len() == SECTOR && sector.iter().all(|byte| *byte == 0))
}

/// Returns the paths of the files that SQLite keeps beside a database.
pub(crate) fn auxiliary_files(database: &Path) -> [std::path::PathBuf; 3] {
    ["-journal", "-wal", "-shm"].map(|suffix| with_suffix(database, suffix))
}
