//! Private temporary directories beside the wallets, for the unencrypted files of a backup or restore.
//!
//! Correctness: a directory is locked while it is in use, so every later process can remove those that a crash has left.

use std::{
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
};

use synod_atomic_file::private::{self, DirectoryLock};
use synod_keyfile::random_bytes;

/// Ending of such a directory, whose name begins with a dot.
pub const SCRATCH_ENDING: &str = ".copy";
/// How often a directory is created if other processes remove it before it is locked.
const MAX_ATTEMPTS: usize = 5;

/// Files of one wallet by their endings, in a directory of mode 0700 that is removed on drop.
#[derive(Debug)]
pub struct Scratch {
    dir: PathBuf,
    endings: Vec<String>,
    _lock: DirectoryLock,
}

impl Scratch {
    /// Creates one in a wallet directory.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn create(wallets: &Path) -> io::Result<Self> {
        remove_abandoned(wallets);
        let mut created = Self::try_create(wallets);
        for _ in 1..MAX_ATTEMPTS {
            created = created.or_else(|_| Self::try_create(wallets));
        }
        created
    }

    fn try_create(wallets: &Path) -> io::Result<Self> {
        let id = u64::from_le_bytes(random_bytes().map_err(io::Error::other)?);
        let dir = wallets.join(format!(".{id:016x}{SCRATCH_ENDING}"));
        private::create_directory(&dir)?;
        let lock = DirectoryLock::acquire(&dir)?;
        // Another process may have had the lock first, and removed the directory.
        fs::metadata(dir.join(private::LOCK_FILE))?;
        Ok(Self {
            dir,
            endings: Vec::new(),
            _lock: lock,
        })
    }

    /// Creates the file with this ending, with mode 0600.
    ///
    /// # Errors
    /// When it exists, or the system refuses.
    pub fn add(&mut self, ending: &str) -> io::Result<File> {
        let mut options = private::options();
        let file = options
            .write(true)
            .create_new(true)
            .open(self.path(ending))?;
        self.endings.push(ending.to_owned());
        Ok(file)
    }

    /// Returns the path of the file with this ending.
    pub fn path(&self, ending: &str) -> PathBuf {
        self.dir.join(format!("wallet{ending}"))
    }

    /// Returns the ending and the size in bytes of each file, in the order in which they were added.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn sizes(&self) -> io::Result<Vec<(String, u64)>> {
        let size = |it: &String| Ok((it.clone(), fs::metadata(self.path(it))?.len()));
        self.endings.iter().map(size).collect()
    }

    pub(super) fn endings(&self) -> &[String] {
        &self.endings
    }

    /// Returns the contents of all files in that order. The directory is removed when their end is read.
    pub(crate) fn into_reader(self) -> impl Read + Send {
        Contents {
            scratch: Some(self),
            next: 0,
            file: None,
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // If this fails, `remove_abandoned` tries again.
        let _ = fs::remove_dir_all(&self.dir);
    }
}

/// Removes the directories that no process uses. A failure only leaves them for the next call.
pub(super) fn remove_abandoned(wallets: &Path) {
    for entry in fs::read_dir(wallets).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let id = name.to_str().and_then(|it| it.strip_prefix('.'));
        let id = id.and_then(|it| it.strip_suffix(SCRATCH_ENDING));
        if id.is_some_and(|it| it.len() == 16 && u64::from_str_radix(it, 16).is_ok())
            && let Ok(_lock) = DirectoryLock::acquire(&entry.path())
        {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Opens one file at a time, because a wallet may have more networks than a process has descriptors.
struct Contents {
    scratch: Option<Scratch>,
    next: usize,
    file: Option<File>,
}

impl Read for Contents {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(scratch) = &self.scratch {
            if let Some(file) = &mut self.file {
                let count = file.read(buffer)?;
                if count > 0 || buffer.is_empty() {
                    return Ok(count);
                }
            }
            match scratch.endings.get(self.next) {
                Some(ending) => self.file = Some(File::open(scratch.path(ending))?),
                None => (self.file, self.scratch) = (None, None),
            }
            self.next += 1;
        }
        Ok(0)
    }
}
