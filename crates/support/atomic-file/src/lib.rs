//! Atomic file writes: the content goes into a temporary file that is then renamed, so a reader or
//! a crash sees the old file or the new one, never a part.
//!
//! Temporary names are fixed unless writers may race, so repeated crashes leave one stale file at
//! most.
//!
//! Must never know: what the files contain, any of our crates.

pub mod data_directory;
pub mod lock;
pub mod private;

use std::fs::{self, File, OpenOptions};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use tempfile::TempPath;

/// Who may read and write a new file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Only its owner (0600), from the moment it is created.
    Private,
    /// The permissions that the umask allows.
    Default,
}

/// Replaces a file, through `<path>.new`; the new content is durable when this returns.
///
/// # Errors
/// The disk is full or fails. The file then has its old or its new content.
pub fn replace(path: &Path, bytes: &[u8], mode: Mode) -> io::Result<()> {
    let mut file = AtomicFile::create(path, ".new", mode)?;
    file.write_all(bytes)?;
    file.commit().map(drop)
}

/// A file under its temporary name. It is deleted if it is dropped without a commit.
#[derive(Debug)]
pub struct AtomicFile {
    file: File,
    temporary: TempPath,
    path: PathBuf,
}

impl AtomicFile {
    /// Starts to write `path` under the name `<path><suffix>`. Concurrent writers need different
    /// suffixes.
    ///
    /// # Errors
    /// The temporary file cannot be created.
    pub fn create(path: &Path, suffix: &str, mode: Mode) -> io::Result<Self> {
        let temporary = with_suffix(path, suffix);
        // Security: a stale file is not reused, since it may be a link or readable by others. If it
        // cannot be removed, `create_new` reports that.
        let _ = fs::remove_file(&temporary);
        Ok(Self {
            file: open_new(&temporary, mode)?,
            temporary: TempPath::try_from_path(temporary)?,
            path: path.to_owned(),
        })
    }

    /// Writes a private file under the name `<path>.<random>.tmp`, for a path that several writers may race for.
    ///
    /// # Errors
    /// The temporary file cannot be created or written.
    pub fn private_with(path: &Path, bytes: &[u8]) -> io::Result<Self> {
        let name = Path::new(path.file_name().unwrap_or_default());
        let (mut file, temporary) = tempfile::Builder::new()
            .prefix(&with_suffix(name, "."))
            .suffix(".tmp")
            .make_in(parent(path), |it| open_new(it, Mode::Private))?
            .into_parts();
        file.write_all(bytes)?;
        Ok(Self {
            file,
            temporary,
            path: path.to_owned(),
        })
    }

    /// Syncs the file, renames it over any existing one and syncs the directory. Returns the open file.
    ///
    /// # Errors
    /// The disk is full or fails.
    pub fn commit(self) -> io::Result<File> {
        self.file.sync_all()?;
        let path = self.path.clone();
        let file = self.commit_without_sync()?;
        sync_parent(&path)?;
        Ok(file)
    }

    /// Renames the file without syncing, for content that a power cut may lose.
    ///
    /// # Errors
    /// The rename fails.
    pub fn commit_without_sync(self) -> io::Result<File> {
        self.temporary.persist(&self.path)?;
        Ok(self.file)
    }

    /// Like [`AtomicFile::commit`], but never replaces a file.
    ///
    /// # Errors
    /// [`io::ErrorKind::AlreadyExists`] if the name is taken; the disk is full or fails.
    pub fn commit_new(self) -> io::Result<()> {
        self.file.sync_all()?;
        self.temporary.persist_noclobber(&self.path)?;
        sync_parent(&self.path)
    }
}

/// Appends text to a path's last component, as in `node.sqlite-wal`.
#[must_use]
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

fn open_new(path: &Path, mode: Mode) -> io::Result<File> {
    let mut options = match mode {
        Mode::Private => private::options(),
        Mode::Default => OpenOptions::new(),
    };
    options.read(true).write(true).create_new(true).open(path)
}

/// Makes a file's name durable; otherwise a power cut can bring the old file back.
fn sync_parent(path: &Path) -> io::Result<()> {
    File::open(parent(path))?.sync_all()
}

fn parent(path: &Path) -> &Path {
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}

impl Write for AtomicFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Seek for AtomicFile {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.file.seek(position)
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn a_private_file_does_not_reuse_a_stale_temporary_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let [path, other] = ["a", "other"].map(|name| directory.path().join(name));
        fs::write(&other, "other").expect("written");
        symlink(&other, directory.path().join("a.new")).expect("a link");
        replace(&path, b"secret", Mode::Private).expect("replaced");
        assert_eq!(fs::read(&path).expect("a file"), b"secret");
        assert_eq!(fs::read(&other).expect("a file"), b"other");
        let metadata = fs::symlink_metadata(&path).expect("a file");
        assert_eq!(metadata.permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn the_first_commit_wins_a_race_for_a_private_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a");
        let [first, second] =
            [b"1", b"2"].map(|it| AtomicFile::private_with(&path, it).expect("written"));
        first.commit_new().expect("committed");
        let refused = second.commit_new().map_err(|it| it.kind());
        assert_eq!(refused, Err(io::ErrorKind::AlreadyExists));
        assert_eq!(fs::read(&path).expect("a file"), b"1");
        assert_eq!(fs::read_dir(directory.path()).expect("listed").count(), 1);
    }

    #[test]
    fn an_abandoned_or_refused_write_leaves_only_the_old_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a");
        let write = |bytes: &[u8]| {
            let mut file = AtomicFile::create(&path, ".part", Mode::Default).expect("created");
            file.write_all(bytes).expect("written");
            file
        };
        write(b"old").commit_new().expect("committed");
        let refused = write(b"refused").commit_new().map_err(|it| it.kind());
        assert_eq!(refused, Err(io::ErrorKind::AlreadyExists));
        drop(write(b"abandoned"));
        assert_eq!(fs::read(&path).expect("a file"), b"old");
        assert_eq!(fs::read_dir(directory.path()).expect("listed").count(), 1);
    }
}
