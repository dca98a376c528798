//! The marker `FILE-mark`, by which a file notices that it was copied (ADR 47).
//!
//! A marker contains its own inode and birth time, and is replaced by a new file whenever its subject changes. So a copy of
//! it describes another file, even if it was written into a later marker in place.
//!
//! Correctness: every marker is true by itself and is written through its own descriptor, so neither a crash nor a concurrent
//! writer leaves a false one. It is not synced: a power cut leaves an earlier marker or a torn one, which proves nothing.

#[cfg(test)]
mod tests;

use std::{
    fs::{self, File, Metadata},
    io::{self, ErrorKind, Read as _, Write as _},
    os::unix::fs::{MetadataExt as _, fchown},
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

use synod_service::atomic_file::{private, with_suffix};
use synod_wallet_core::bitcoin::hashes::{Hash as _, sha256};
use synod_wallet_offline::home::DATABASE_ENDING;

/// The most that is read of a marker, in bytes.
const MAX_BYTES: u64 = 256;

/// What a marker shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    /// It is the file that was written, when its subject had at least this revision.
    Original(i64),
    /// It describes another file.
    Copied,
    /// There is no marker.
    Missing,
    /// It is incomplete, as after a power cut.
    Torn,
}

/// The marker of a file.
#[derive(Debug, Clone)]
pub struct Marker {
    subject: PathBuf,
}

impl Marker {
    /// Names the marker of the file `subject`.
    pub fn of(subject: &Path) -> Self {
        Self {
            subject: subject.to_owned(),
        }
    }

    /// Reads the marker.
    ///
    /// # Errors
    /// When it exists and cannot be read.
    pub fn read(&self) -> io::Result<Evidence> {
        let file = match File::open(self.path()) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Evidence::Missing),
            opened => opened?,
        };
        let mut bytes = Vec::new();
        (&file).take(MAX_BYTES).read_to_end(&mut bytes)?;
        let present = self.identify(&file)?;
        Ok(match decode(&bytes) {
            Some((written, revision)) if written.is(present) => Evidence::Original(revision),
            Some(_) => Evidence::Copied,
            None => Evidence::Torn,
        })
    }

    /// Replaces the marker, and makes the new file's name durable. The subject must have `revision` on disk.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn create(&self, revision: i64) -> io::Result<()> {
        self.write(revision)?;
        File::open(self.directory())?.sync_all()
    }

    /// Replaces a marker that is not copied. A failure is only logged, because the earlier marker stays true.
    pub(crate) fn replace(&self, revision: i64) {
        match self.write(revision) {
            Ok(()) => {}
            // Another writer has taken the temporary name, and replaces the marker.
            Err(error)
                if [ErrorKind::NotFound, ErrorKind::AlreadyExists].contains(&error.kind()) => {}
            Err(error) => {
                tracing::warn!(file = %self.path().display(), %error, "the marker was not replaced");
            }
        }
    }

    /// Makes all earlier copies recognizable, unless this is one of them.
    pub fn renew(&self) {
        if let Ok(Evidence::Original(revision)) = self.read() {
            self.replace(revision);
        }
    }

    /// Writes a marker if there is none. The subject must never have had one.
    pub(crate) fn begin(&self) {
        if matches!(self.read(), Ok(Evidence::Missing)) {
            self.replace(0);
        }
    }

    fn write(&self, revision: i64) -> io::Result<()> {
        let (path, subject) = (self.path(), fs::metadata(&self.subject)?);
        let temporary = with_suffix(&path, ".new");
        // A crash can leave it behind. If it cannot be removed, creating it reports that.
        let _ = fs::remove_file(&temporary);
        let mut file = private::options()
            .write(true)
            .create_new(true)
            .open(&temporary)?;
        // Root may use another user's wallet, who must still be able to read the marker. Nobody else can change an owner.
        let _ = fchown(&file, Some(subject.uid()), Some(subject.gid()));
        let text = encode(self.identify(&file)?, revision);
        file.write_all(text.as_bytes())?;
        fs::rename(temporary, path)
    }

    fn identify(&self, file: &File) -> io::Result<Identity> {
        let metadata = file.metadata()?;
        Ok(Identity {
            inode: metadata.ino(),
            born: birth_time(&metadata),
            directory_born: birth_time(&fs::metadata(self.directory())?),
        })
    }

    fn path(&self) -> PathBuf {
        with_suffix(&self.subject, "-mark")
    }

    fn directory(&self) -> PathBuf {
        self.subject.with_file_name(".")
    }
}

/// Declares that the databases in a directory are no copies, because their chain has gone back with them. None may be open.
///
/// # Errors
/// When the system refuses.
pub fn accept_databases(directory: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        listed => listed?.collect::<io::Result<Vec<_>>>()?,
    };
    for entry in entries {
        if entry
            .file_name()
            .to_string_lossy()
            .ends_with(DATABASE_ENDING)
        {
            Marker::of(&entry.path()).write(0)?;
        }
    }
    File::open(directory)?.sync_all()
}

/// What a copy of a file cannot keep. Birth times are in Unix nanoseconds, and 0 where the file system reports none.
///
/// Correctness: the device number can change with a reboot or a failover, and the change time with `chown`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Identity {
    inode: u64,
    born: u64,
    directory_born: u64,
}

impl Identity {
    fn is(self, other: Self) -> bool {
        if self.born == 0 || other.born == 0 {
            return self.inode == other.inode;
        }
        // Sandboxes and FUSE may number inodes anew at each mount, and on Linux no program can set a birth time. The
        // directory's is compared too, because a copy can be made within one tick of the clock.
        let is_renumbered =
            cfg!(target_os = "linux") && self.directory_born == other.directory_born;
        self.born == other.born && (self.inode == other.inode || is_renumbered)
    }
}

fn birth_time(metadata: &Metadata) -> u64 {
    let born = metadata.created().ok();
    let since = born.and_then(|it| it.duration_since(UNIX_EPOCH).ok());
    since.map_or(0, |it| it.as_nanos().try_into().unwrap_or(0))
}

fn encode(identity: Identity, revision: i64) -> String {
    let Identity {
        inode,
        born,
        directory_born,
    } = identity;
    let fields = format!("{inode} {born} {directory_born} {revision}");
    format!("{fields} {}\n", sha256::Hash::hash(fields.as_bytes()))
}

fn decode(bytes: &[u8]) -> Option<(Identity, i64)> {
    let text = std::str::from_utf8(bytes).ok()?;
    let mut fields = text.split(' ');
    let identity = Identity {
        inode: fields.next()?.parse().ok()?,
        born: fields.next()?.parse().ok()?,
        directory_born: fields.next()?.parse().ok()?,
    };
    let revision = fields.next()?.parse().ok()?;
    (encode(identity, revision) == text).then_some((identity, revision))
}
