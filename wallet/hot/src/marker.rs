//! The marker `FILE-mark`, by which a file notices that it was copied (ADR 47).
//!
//! A marker contains its own inode and birth time, and is replaced by a new file whenever its subject changes. So a copy of
//! it describes another file, even if it was written into a later marker in place.
//!
//! Correctness: every marker is true by itself and is written through its own descriptor, so neither a crash nor a concurrent
//! writer leaves a false one. It is not synced: a power cut leaves an earlier marker or a torn one. The *spare* marker
//! `FILE-mark.synced` is read instead of a torn one. It is synced, and replaced only when its subject is opened.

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
pub use synod_wallet_rules::witness::Marking;
use synod_wallet_rules::witness::Version;

/// The most that is read of a marker, in bytes.
const MAX_BYTES: u64 = 256;

/// The marker of a file.
#[derive(Debug, Clone)]
pub struct Marker {
    subject: PathBuf,
    ending: &'static str,
}

impl Marker {
    /// Names the marker of the file `subject`.
    pub fn of(subject: &Path) -> Self {
        Self {
            subject: subject.to_owned(),
            ending: "-mark",
        }
    }

    /// Names the spare marker of the same file.
    pub(crate) fn spare(&self) -> Self {
        Self {
            ending: "-mark.synced",
            ..self.clone()
        }
    }

    /// Reads the marker.
    ///
    /// # Errors
    /// When it exists and cannot be read.
    pub fn read(&self) -> io::Result<Marking> {
        let file = match File::open(self.path()) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Marking::Missing),
            opened => opened?,
        };
        let mut bytes = Vec::new();
        (&file).take(MAX_BYTES).read_to_end(&mut bytes)?;
        let present = self.identify(&file)?;
        Ok(match decode(&bytes) {
            Some((written, version)) if written.is(present) => Marking::Original(version),
            Some(_) => Marking::Copied,
            None => Marking::Torn,
        })
    }

    /// Replaces the marker with one that fits any version of its subject, and makes the new file's name durable.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn create(&self) -> io::Result<()> {
        self.write(Version::default(), false)?;
        File::open(self.directory())?.sync_all()
    }

    /// As [`Self::create`], and makes the contents durable instead of the name.
    pub(crate) fn write_synced(&self) -> io::Result<()> {
        self.write(Version::default(), true)
    }

    /// Replaces a marker that is not copied. The subject must have `version` on disk. A failure is only logged, because the earlier
    /// marker stays true.
    pub(crate) fn replace(&self, version: Version) {
        match self.write(version, false) {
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
        if let Ok(Marking::Original(version)) = self.read() {
            self.replace(version);
        }
    }

    /// Writes a marker if there is none. The subject must never have had one.
    pub(crate) fn begin(&self) {
        if matches!(self.read(), Ok(Marking::Missing)) {
            self.replace(Version::default());
        }
    }

    fn write(&self, version: Version, is_synced: bool) -> io::Result<()> {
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
        let text = encode(self.identify(&file)?, version);
        file.write_all(text.as_bytes())?;
        if is_synced {
            file.sync_all()?;
        }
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
        with_suffix(&self.subject, self.ending)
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
            let marker = Marker::of(&entry.path());
            // The next opening writes another, so that this syncs no file.
            if marker.spare().read()? == Marking::Copied {
                fs::remove_file(marker.spare().path())?;
            }
            marker.write(Version::default(), false)?;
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

fn encode(identity: Identity, version: Version) -> String {
    let Identity {
        inode,
        born,
        directory_born,
    } = identity;
    let mut fields = format!("{inode} {born} {directory_born} {}", version.generation);
    if version.database != 0 {
        fields = format!("{fields} {}", version.database);
    }
    format!("{fields} {}\n", sha256::Hash::hash(fields.as_bytes()))
}

fn decode(bytes: &[u8]) -> Option<(Identity, Version)> {
    let text = std::str::from_utf8(bytes).ok()?;
    let mut fields = text.rsplit_once(' ')?.0.split(' ');
    let identity = Identity {
        inode: fields.next()?.parse().ok()?,
        born: fields.next()?.parse().ok()?,
        directory_born: fields.next()?.parse().ok()?,
    };
    let version = Version {
        generation: fields.next()?.parse().ok()?,
        database: fields.next().map_or(Ok(0), str::parse).ok()?,
    };
    (encode(identity, version) == text).then_some((identity, version))
}
