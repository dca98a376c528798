//! Finds the process that listens on a port, and its network. Linux shows both in `/proc`, for the user's own processes.

use std::path::{Path, PathBuf};
use std::{fmt, fs};

use crate::data_dir::ephemeral::is_ephemeral;
use crate::data_dir::hints::data_option;
use crate::data_dir::layout::{LOCK_FILE, SEED_FILE};

/// The state of a listening socket in `/proc/net/tcp`.
const LISTENING: &str = "0A";
/// The addresses there that conflict with 127.0.0.1: itself in either byte order, and the wildcard.
const LOOPBACK: [&str; 3] = ["0100007F", "7F000001", "00000000"];
/// What `/proc` appends to the path of an open file that was deleted.
const DELETED: &str = " (deleted)";

/// What listens on a port, with its process id.
pub(in crate::up) enum PortHolder {
    /// The network of a data directory.
    Network(u32, PathBuf),
    /// A process whose data directory was deleted.
    Deleted(u32, PathBuf),
    /// Another program, with its name.
    Program(u32, String),
    Unknown,
}

impl PortHolder {
    pub(in crate::up) fn find(port: u16) -> Self {
        let Some((id, files)) = listening_socket(port).and_then(|it| process_with(&it)) else {
            return Self::Unknown;
        };
        let locked = |name: &str| {
            let locks = files.iter().filter(|file| file.ends_with(name));
            Vec::from_iter(locks.filter_map(|lock| lock.parent().map(Path::to_owned)))
        };
        // The services of a network lock directories inside its own.
        let deleted = locked(&format!("{LOCK_FILE}{DELETED}")).into_iter().min();
        let mut directories = locked(LOCK_FILE).into_iter();
        let network = directories.find(|it| it.join(SEED_FILE).exists() && !is_ephemeral(it));
        match (network, deleted) {
            (Some(data), _) => Self::Network(id, data),
            (None, Some(data)) => Self::Deleted(id, data),
            (None, None) => {
                let name = synod_input::read_text(format!("/proc/{id}/comm")).unwrap_or_default();
                Self::Program(id, name.trim().escape_debug().to_string())
            }
        }
    }

    /// Returns whether the port may be free in a moment. An exiting process has no open files to find.
    pub(in crate::up) fn may_be_exiting(&self) -> bool {
        matches!(self, Self::Deleted(..) | Self::Unknown)
    }
}

/// Names the holder, and how to stop it.
impl fmt::Display for PortHolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Network(id, data) => {
                let (place, flag) = (data.display(), data_option(data));
                write!(
                    f,
                    "the network in {place} (process {id}); stop it with `synod down{flag}`"
                )
            }
            // A graceful stop would write to the path, where another network may be by now.
            Self::Deleted(id, data) => {
                let place = data.display();
                write!(
                    f,
                    "process {id}, whose directory {place} was deleted; stop it with `kill -9 {id}`"
                )
            }
            Self::Program(id, name) => write!(f, "{name} (process {id}); stop that program"),
            Self::Unknown => f.write_str(
                "another process; if that is a network, run `synod down` in its directory",
            ),
        }
    }
}

/// Returns the socket that listens on a port, as the links in `/proc/ID/fd` name it.
fn listening_socket(port: u16) -> Option<PathBuf> {
    let addresses = LOOPBACK.map(|address| format!("{address}:{port:04X}"));
    let table = synod_input::read_text("/proc/net/tcp").ok()?;
    table.lines().find_map(|line| {
        let columns = Vec::from_iter(line.split_whitespace());
        let (local, state, inode) = (columns.get(1)?, columns.get(3)?, columns.get(9)?);
        (*state == LISTENING && addresses.iter().any(|address| address == local))
            .then(|| format!("socket:[{inode}]").into())
    })
}

/// Returns the id and the open files of a process that has a socket open.
fn process_with(socket: &Path) -> Option<(u32, Vec<PathBuf>)> {
    fs::read_dir("/proc").ok()?.flatten().find_map(|process| {
        let id = process.file_name().to_str()?.parse().ok()?;
        let links = fs::read_dir(process.path().join("fd")).ok()?.flatten();
        let files = Vec::from_iter(links.filter_map(|link| fs::read_link(link.path()).ok()));
        files
            .iter()
            .any(|file| file == socket)
            .then_some((id, files))
    })
}
