//! The address of a network's control socket. Socket addresses are short, and the path of a data directory may be long.

use std::{
    fs::{File, Permissions},
    io,
    os::{
        fd::AsRawFd as _,
        unix::fs::{PermissionsExt as _, symlink},
    },
    path::{Path, PathBuf},
};

use super::SOCKET_FILE;

/// The maximum portable length of a Unix socket path.
const MAX_SOCKET_PATH: usize = 103;

/// A short path to the socket, which is valid while this value lives.
pub struct SocketPath {
    path: PathBuf,
    /// The open directory or the temporary link that the path goes through.
    _guard: Box<dyn Send + Sync>,
}

impl AsRef<Path> for SocketPath {
    fn as_ref(&self) -> &Path {
        &self.path
    }
}

/// Returns a path by which the socket of a data directory can be bound or connected.
///
/// # Errors
/// The directory cannot be opened, or a temporary link cannot be created.
pub fn socket_path(data: &Path) -> io::Result<SocketPath> {
    let folder = File::open(data)?;
    let mut path = data.join(SOCKET_FILE);
    if path.as_os_str().len() > MAX_SOCKET_PATH {
        // Linux has a short path for each open directory, which needs no writable /tmp.
        let opened = PathBuf::from(format!("/proc/self/fd/{}", folder.as_raw_fd()));
        if !opened.is_dir() {
            return through_link(data);
        }
        path = opened.join(SOCKET_FILE);
    }
    Ok(SocketPath {
        path,
        _guard: Box::new(folder),
    })
}

/// Links to the directory from /tmp, since `TMPDIR` may be long too.
fn through_link(data: &Path) -> io::Result<SocketPath> {
    let folder = tempfile::Builder::new()
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in("/tmp")?;
    let link = folder.path().join("data");
    symlink(data.canonicalize()?, &link)?;
    Ok(SocketPath {
        path: link.join(SOCKET_FILE),
        _guard: Box::new(folder),
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::{UnixListener, UnixStream};

    use super::*;

    #[test]
    fn a_socket_with_a_long_path_is_reached_without_proc() {
        let root = tempfile::tempdir().expect("a folder");
        let data = root.path().join("d".repeat(200));
        std::fs::create_dir(&data).expect("created");
        assert!(UnixListener::bind(data.join(SOCKET_FILE)).is_err());
        let short = through_link(&data).expect("a link");
        let temporary = short.path.clone();
        let _listener = UnixListener::bind(short).expect("bound");
        assert!(data.join(SOCKET_FILE).exists() && !temporary.exists());
        UnixStream::connect(through_link(&data).expect("a link")).expect("connected");
    }
}
