//! The journal that the JSON-RPC service keeps with a test wallet: `NAME.test.log`, with mode 0600.
//!
//! Each line is the JSON array of one append, and a position is a byte offset. A last line without its end is what a crash
//! left of an append, and does not count.

use std::{
    fs::File,
    io::{self, BufRead as _, BufReader, Seek as _, SeekFrom},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use serde_json::Value;
use synod_api::wallet::journal::{AppendJournal, JournalPart};
use synod_service::atomic_file::{lock, private};
use synod_wallet_offline::exit::{Exit, Failure};

use super::{Wallets, WalletsError, blocking};

/// Ending of a journal's file.
pub(super) const ENDING: &str = ".test.log";

/// The bytes after which a read ends with the current line.
const PART_BYTES: u64 = 1 << 20;

impl Wallets {
    /// Reads the entries that follow a position.
    pub(crate) async fn read_journal(
        &self,
        name: &str,
        from: u64,
    ) -> Result<JournalPart, WalletsError> {
        self.with_journal(name, move |file| read(file, from)).await
    }

    /// Appends entries durably, and returns the new end.
    pub(crate) async fn append_journal(
        &self,
        name: &str,
        request: AppendJournal,
    ) -> Result<u64, WalletsError> {
        self.with_journal(name, move |file| {
            append(file, request.position, request.entries)
        })
        .await
    }

    pub(crate) async fn journal_end(&self, name: &str) -> Result<u64, WalletsError> {
        self.test_account(name).await?;
        // Speed: every wallet call asks this, and the length needs neither the lock nor another thread.
        match self.journal_file(name).metadata() {
            Ok(metadata) => Ok(metadata.len()),
            Err(_) => self.append_journal(name, AppendJournal::default()).await,
        }
    }

    pub(super) fn journal_file(&self, name: &str) -> PathBuf {
        self.home.dir().join(format!("{name}{ENDING}"))
    }

    /// Runs an operation on the locked file. It returns `None` for a wrong position.
    async fn with_journal<T: Send + 'static>(
        &self,
        name: &str,
        operation: impl FnOnce(&File) -> io::Result<Option<T>> + Send + 'static,
    ) -> Result<T, WalletsError> {
        // Security: only a known name becomes a path.
        self.test_account(name).await?;
        let path = self.journal_file(name);
        blocking(
            move || match open(&path).and_then(|file| operation(&file)) {
                Ok(Some(result)) => Ok(result),
                Ok(None) => {
                    let message = "the position does not match the journal; read it again";
                    Err(Failure::new(Exit::Locked, "journal-changed", message).into())
                }
                Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                    Err(Failure::new(Exit::Timeout, crate::error::HELD, error).into())
                }
                Err(error) => {
                    let message = format!("cannot use {}: {error}", path.display());
                    Err(Failure::new(Exit::Internal, "test-wallet-damaged", message).into())
                }
            },
        )
        .await
    }
}

fn open(path: &Path) -> io::Result<File> {
    let is_new = !path.exists();
    let file = private::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    if is_new && let Some(directory) = path.parent() {
        File::open(directory)?.sync_all()?;
    }
    lock::take(file, path)
}

fn starts_line(file: &File, position: u64) -> io::Result<bool> {
    if position == 0 || position > file.metadata()?.len() {
        return Ok(position == 0);
    }
    let mut previous = [0];
    file.read_exact_at(&mut previous, position - 1)?;
    Ok(previous == *b"\n")
}

fn read(file: &File, from: u64) -> io::Result<Option<JournalPart>> {
    if !starts_line(file, from)? {
        return Ok(None);
    }
    let (mut reader, mut part) = (BufReader::new(file), JournalPart::default());
    part.end = reader.seek(SeekFrom::Start(from))?;
    while part.end - from < PART_BYTES {
        let mut line = Vec::new();
        reader.read_until(b'\n', &mut line)?;
        if !line.ends_with(b"\n") {
            break;
        }
        // Security: the parser's message may quote a key.
        let entries: Vec<Value> = serde_json::from_slice(&line)
            .map_err(|_| io::Error::other(format!("the line at byte {} is damaged", part.end)))?;
        part.entries.extend(entries);
        part.end += line.len() as u64;
    }
    Ok(Some(part))
}

fn append(file: &File, position: u64, entries: Vec<Value>) -> io::Result<Option<u64>> {
    if entries.is_empty() {
        return Ok(Some(file.metadata()?.len()));
    }
    if read(file, position)?.is_none_or(|rest| rest.end != position) {
        return Ok(None);
    }
    let line = format!("{}\n", Value::Array(entries));
    file.set_len(position)?;
    file.write_all_at(line.as_bytes(), position)?;
    file.sync_data()?;
    Ok(Some(position + line.len() as u64))
}
