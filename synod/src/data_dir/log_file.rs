//! The log of a network in the background: `synod.log` in its data directory, a line for each event, with the
//! service that it is from.
//!
//! A file that has grown large becomes `synod.log.1`, in the place of the one before it.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use clap::ValueEnum;
use serde::Deserialize;
use synod_service::atomic_file::private;
use synod_service::logging::Redacted;
use tokio::sync::watch;
use tracing::Metadata;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::MakeWriter;
use utoipa::ToSchema;

use super::layout::{LOG_FILE, OLD_LOG_FILE};

/// The size in bytes at which the log is rotated.
const MAX_LOG_BYTES: u64 = 16 * 1024 * 1024;

/// A service whose events are in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LoggedService {
    /// All nodes.
    Node,
    /// The miner.
    Miner,
    /// All validators.
    Validator,
    /// The explorer.
    Explorer,
    /// The wallet service.
    Wallet,
    /// What all services share, and the network as a whole.
    Synod,
}

impl LoggedService {
    /// Returns the name at the start of a line.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Miner => "miner",
            Self::Validator => "validator",
            Self::Explorer => "explorer",
            Self::Wallet => "wallet",
            Self::Synod => "synod",
        }
    }

    /// Returns the service whose code an event is from.
    fn of_target(target: &str) -> Self {
        match target.split("::").next().unwrap_or_default() {
            "synod_miner" => Self::Miner,
            "synod_validator" => Self::Validator,
            "synod_explorer" | "synod_explorer_index" => Self::Explorer,
            name if name.starts_with("synod_wallet") => Self::Wallet,
            "synod_service" | "synod_api" => Self::Synod,
            name if name.starts_with("synod_") => Self::Node,
            _ => Self::Synod,
        }
    }
}

/// Writes the log of this process to a data directory from now on; `logged` changes with each event.
///
/// # Errors
/// The filter is invalid, the file cannot be opened, or the process logs already.
pub(crate) fn init(data: &Path, filter: &str, logged: watch::Sender<()>) -> anyhow::Result<()> {
    let filter = EnvFilter::try_new(filter)
        .map_err(|_| anyhow::anyhow!("the log filter {filter:?} is not valid; write a level or a list, such as debug or info,synod_node=debug"))?;
    let log = LogFile {
        open: Mutex::new(OpenFile::open(data, MAX_LOG_BYTES)?),
        logged,
    };
    tracing_subscriber::fmt()
        // An event that cannot be written is lost; there is nowhere else to report it.
        .log_internal_errors(false)
        .with_ansi(false)
        .with_env_filter(filter)
        .with_writer(Redacted(log))
        .try_init()
        .map_err(|_| anyhow::anyhow!("logging is set up already"))
}

struct LogFile {
    open: Mutex<OpenFile>,
    logged: watch::Sender<()>,
}

struct OpenFile {
    folder: PathBuf,
    file: File,
    size: u64,
    max_size: u64,
}

impl OpenFile {
    fn open(folder: &Path, max_size: u64) -> io::Result<Self> {
        let file = private::append(&folder.join(LOG_FILE))?;
        Ok(Self {
            folder: folder.to_owned(),
            size: file.metadata()?.len(),
            file,
            max_size,
        })
    }

    fn append(&mut self, text: &[u8]) -> io::Result<()> {
        if self.size >= self.max_size {
            let folder = &self.folder;
            fs::rename(folder.join(LOG_FILE), folder.join(OLD_LOG_FILE))?;
            *self = Self::open(folder, self.max_size)?;
        }
        self.size += text.len() as u64;
        self.file.write_all(text)
    }
}

/// Writes one event.
struct EventWriter<'a> {
    log: &'a LogFile,
    service: LoggedService,
}

impl Write for EventWriter<'_> {
    /// Takes an event, which the formatter hands over whole.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let mut line = format!("{:<9} ", self.service.name()).into_bytes();
        line.extend_from_slice(event);
        let open = self.log.open.lock();
        open.unwrap_or_else(PoisonError::into_inner).append(&line)?;
        self.log.logged.send_replace(());
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for LogFile {
    type Writer = EventWriter<'a>;

    fn make_writer(&'a self) -> Self::Writer {
        EventWriter {
            log: self,
            service: LoggedService::Synod,
        }
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> Self::Writer {
        EventWriter {
            log: self,
            service: LoggedService::of_target(event.target()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_log_is_rotated_and_one_old_file_is_kept() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut log = OpenFile::open(folder.path(), 8).expect("opened");
        for line in ["one 1\n", "two 2\n", "three\n"] {
            log.append(line.as_bytes()).expect("written");
        }
        let read = |name| fs::read_to_string(folder.path().join(name)).expect("there");
        assert_eq!(
            (&*read(OLD_LOG_FILE), &*read(LOG_FILE)),
            ("one 1\ntwo 2\n", "three\n")
        );
        drop(log);
        let again = OpenFile::open(folder.path(), 8).expect("opened");
        assert_eq!(again.size, 6, "a restart goes on with the file");
    }

    #[test]
    fn log_targets_map_to_their_service() {
        for (target, service) in [
            ("synod_node::chain::thread", LoggedService::Node),
            ("synod_gossip::greet", LoggedService::Node),
            ("synod_miner::miner", LoggedService::Miner),
            ("synod_wallet_core::wallet", LoggedService::Wallet),
            ("synod_service::stack", LoggedService::Synod),
            ("synod::up", LoggedService::Synod),
            ("hyper", LoggedService::Synod),
        ] {
            assert_eq!(LoggedService::of_target(target), service, "{target}");
        }
    }
}
