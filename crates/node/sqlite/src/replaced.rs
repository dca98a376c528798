//! Keeps the files that a repair would discard, in a directory that only the operator deletes.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use sqlx::SqliteConnection;
use synod_atomic_file::{AtomicFile, Mode, private, replace};

use crate::directory::DATABASE_FILE;
use crate::error::OpenError;
use crate::mark::{self, MarkFile};
use crate::state::ChainState;

/// Where they are kept, inside of the data directory.
pub(crate) const REPLACED_DIRECTORY: &str = "replaced";
/// A file beside a rebuilt database, with the number of the directory that takes the old one.
const KEEP_FILE: &str = "keep";

/// Makes [`crate::install_rebuilt`] move the old database aside instead of deleting it; returns its future data
/// directory.
///
/// # Errors
/// `built` cannot be written.
pub fn keep_replaced(directory: &Path, built: &Path) -> Result<PathBuf, OpenError> {
    let path_of = |number: u64| directory.join(format!("{REPLACED_DIRECTORY}/{number}"));
    let mut number = 1;
    while path_of(number).exists() {
        number += 1;
    }
    let file = built.join(KEEP_FILE);
    replace(&file, number.to_string().as_bytes(), Mode::Private)
        .map_err(|error| OpenError::of_file(&file, error))?;
    Ok(path_of(number))
}

/// Moves the old database aside if that was requested. It can be repeated until the new database is in place.
pub(crate) fn move_aside(directory: &Path, built: &Path) -> io::Result<()> {
    let number = match synod_input::read_text(built.join(KEEP_FILE)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        read => read?,
    };
    let parent = directory.join(REPLACED_DIRECTORY);
    let kept = parent.join(number);
    private::create_directory(&kept)?;
    // Correctness: the database moves last. Once it is gone, a mark in its place is the new one's.
    if directory.join(DATABASE_FILE).exists() {
        for name in [mark::FILE, &format!("{DATABASE_FILE}-wal"), DATABASE_FILE] {
            if directory.join(name).exists() {
                fs::rename(directory.join(name), kept.join(name))?;
            }
        }
    }
    [kept.as_path(), &parent, directory]
        .iter()
        .try_for_each(|path| File::open(path)?.sync_all())
}

/// Copies a write-ahead log in which SQLite does not find the last acknowledged commit, once.
///
/// SQLite ignores all frames after a damaged one, and the next write or close destroys them.
pub(crate) async fn keep_damaged_log(
    connection: &mut SqliteConnection,
    directory: &Path,
) -> Result<(), OpenError> {
    let log = directory.join(format!("{DATABASE_FILE}-wal"));
    let has_log = log.metadata().is_ok_and(|it| it.len() > 0);
    let (true, Ok(Some((mark, _)))) = (has_log, MarkFile::read(directory)) else {
        return Ok(());
    };
    let found = ChainState::load(connection)
        .await
        .map_or(0, |state| state.commits);
    let parent = directory.join(REPLACED_DIRECTORY);
    let kept = parent.join(format!("commit-{}.wal", mark.commits));
    if found >= mark.commits || kept.exists() {
        return Ok(());
    }
    let copy = || {
        private::create_directory(&parent)?;
        let mut file = AtomicFile::create(&kept, ".new", Mode::Private)?;
        io::copy(&mut File::open(&log)?, &mut file)?;
        file.commit()
    };
    copy().map_err(|error| OpenError::of_file(&kept, error))?;
    tracing::warn!(copy = %kept.display(), "the write-ahead log lacks acknowledged commits");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_repeated_move_nor_a_later_rebuild_overwrites_what_is_kept() {
        let directory = tempfile::tempdir().expect("a directory");
        let (data, built) = (directory.path(), directory.path().join("built"));
        fs::create_dir(&built).expect("created");
        let kept = ["first", "second"].map(|content| {
            for name in [DATABASE_FILE, mark::FILE] {
                fs::write(data.join(name), content).expect("written");
            }
            let kept = keep_replaced(data, &built).expect("requested");
            move_aside(data, &built).expect("moved");
            // A crash after the new mark was installed.
            fs::write(data.join(mark::FILE), "new").expect("written");
            move_aside(data, &built).expect("repeated");
            (kept, content)
        });
        for (kept, content) in kept {
            for name in [DATABASE_FILE, mark::FILE] {
                assert_eq!(fs::read_to_string(kept.join(name)).expect("kept"), content);
            }
        }
    }
}
