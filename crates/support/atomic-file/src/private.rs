//! Directories and files that only their owner can access, and directory locks.

use std::fs::{
    DirBuilder, File, Metadata, OpenOptions, Permissions, TryLockError, set_permissions,
};
use std::io;
use std::os::unix::fs::{
    DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _,
};
use std::path::Path;

use rustix::fs::{Access, StatVfsMountFlags, access, statvfs};
use rustix::io::Errno;
use rustix::process::geteuid;

/// The file whose lock indicates that its directory is in use.
pub const LOCK_FILE: &str = "lock";

/// Creates a directory and its missing parents with mode 0700, and syncs their entries. Otherwise a power failure could remove
/// a synced file together with its new directory.
///
/// # Errors
/// The directory is missing and cannot be created.
pub fn create_directory(path: &Path) -> io::Result<()> {
    let is_missing = |it: &&Path| !it.as_os_str().is_empty() && !it.exists();
    let missing = Vec::from_iter(path.ancestors().take_while(is_missing));
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    for directory in missing {
        match crate::sync_parent(directory) {
            // A user may be allowed to create a directory in one that they cannot read.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
            synced => synced?,
        }
    }
    Ok(())
}

/// Returns options with which a new file gets mode 0600.
#[must_use]
pub fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o600);
    options
}

/// Opens a file for appending. A missing file is created with mode 0600.
///
/// # Errors
/// The file cannot be opened or created.
pub fn append(path: &Path) -> io::Result<File> {
    options().create(true).append(true).open(path)
}

/// Opens a file for writing without truncating it. A missing file is created with mode 0600.
///
/// # Errors
/// The file cannot be opened or created.
pub fn open_or_create(path: &Path) -> io::Result<File> {
    options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
}

/// Gives mode 0600 to an SQLite database with secrets, and to its logs, if every user has access to them, as after a copy.
/// Access of a group is left, because an administrator or a platform has granted it.
pub fn restrict_database(path: &Path) {
    for suffix in ["", "-wal", "-shm", "-journal"] {
        let file = crate::with_suffix(path, suffix);
        // Correctness: closing a descriptor of the file would release this process's locks on it.
        if file
            .metadata()
            .is_ok_and(|it| it.is_file() && is_public(&it))
        {
            // Only the owner may do this, and not on every file system. The database must open all the same.
            let _ = set_permissions(&file, Permissions::from_mode(0o600));
        }
    }
}

/// Returns whether other users have access to a secret file, except in the ways that platforms deliver secrets.
///
/// | platform | file |
/// |---|---|
/// | Docker secret | mode 0444, or the host's file on a read-only mount |
/// | systemd credential | owned by root, with an ACL that shows as mode 0440 |
/// | Kubernetes Secret | mode 0644 on a read-only mount |
/// | Kubernetes volume with `fsGroup` | each mount lets that group read and write all files and directories |
#[must_use]
pub fn is_exposed(path: &Path, metadata: &Metadata) -> bool {
    let mode = metadata.mode();
    let is_read_only = || {
        mode & 0o222 == 0
            || statvfs(path).is_ok_and(|it| it.f_flag.contains(StatVfsMountFlags::RDONLY))
    };
    let is_in_group_volume = || {
        let directory = path.with_file_name(".").metadata();
        mode & 0o060 == 0o060
            && directory.is_ok_and(|it| it.gid() == metadata.gid() && it.mode() & 0o070 == 0o070)
    };
    // The group is how a service reads a file of another owner.
    let needs_group = || metadata.uid() != geteuid().as_raw() || is_in_group_volume();
    mode & 0o077 != 0 && !is_read_only() && (is_public(metadata) || !needs_group())
}

/// Returns whether a file's mode gives access to every user.
#[must_use]
pub fn is_public(metadata: &Metadata) -> bool {
    metadata.mode() & 0o007 != 0
}

/// Returns whether permissions or a read-only mount keep this process from creating a file.
#[must_use]
pub fn is_creation_denied(path: &Path) -> bool {
    matches!(
        access(path.with_file_name("."), Access::WRITE_OK),
        Err(Errno::ACCESS | Errno::ROFS)
    )
}

/// An exclusive lock on a directory. It is released on drop, and when the process exits for any reason.
#[derive(Debug)]
pub struct DirectoryLock(File);

impl DirectoryLock {
    /// Locks an existing directory without waiting.
    ///
    /// # Errors
    /// The directory is locked already, or its lock file cannot be opened.
    pub fn acquire(directory: &Path) -> Result<Self, TryLockError> {
        let file = open_or_create(&directory.join(LOCK_FILE)).map_err(TryLockError::Error)?;
        file.try_lock()?;
        Ok(Self(file))
    }
}

impl Drop for DirectoryLock {
    /// Correctness: a forked child holds a copy of every descriptor until it calls exec, so closing
    /// ours would not release the lock.
    fn drop(&mut self) {
        // If this fails, the lock is still released with the last descriptor.
        let _ = self.0.unlock();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_modes_of_platforms_may_give_access_to_others() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("secret");
        let file = append(&path).expect("created");
        for (directory, mode, expected) in [
            (0o755, 0o600, false),
            (0o755, 0o440, false),
            (0o755, 0o444, false),
            (0o775, 0o660, false),
            (0o755, 0o660, true),
            (0o775, 0o640, true),
            (0o775, 0o664, true),
            (0o755, 0o644, true),
            (0o755, 0o442, true),
        ] {
            set_permissions(folder.path(), Permissions::from_mode(directory)).expect("set");
            set_permissions(&path, Permissions::from_mode(mode)).expect("set");
            let metadata = file.metadata().expect("a file");
            assert_eq!(
                is_exposed(&path, &metadata),
                expected,
                "{mode:o} in {directory:o}"
            );
        }
    }

    #[test]
    fn a_copy_of_the_descriptor_in_a_child_does_not_keep_the_lock() {
        let folder = tempfile::tempdir().expect("a folder");
        let first = DirectoryLock::acquire(folder.path()).expect("locks");
        let _inherited = first.0.try_clone().expect("a copy");
        drop(first);
        DirectoryLock::acquire(folder.path()).expect("locks again");
    }
}
