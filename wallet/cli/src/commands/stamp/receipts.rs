//! Receipts on disk. A receipt is replaced only by its own completed form.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
};

use synod_atomic_file::{AtomicFile, Mode, with_suffix};
use synod_wallet_core::{
    stamp::{MAX_RECEIPT_BYTES, Receipt},
    text::counted,
};
use synod_wallet_offline::exit::{Exit, Failure};

use super::files::{self, Document, io_failure};

/// The most old receipts of one file.
const MAX_OLD_RECEIPTS: usize = 10_000;
/// Threads that write receipts. They wait for the disk, which commits concurrent syncs together.
const WRITERS: usize = 32;

/// The receipts of a transaction that is about to be signed.
#[derive(Debug, Default)]
pub(super) struct NewReceipts(Vec<Change>);

/// What was done for one receipt.
#[derive(Debug)]
struct Change {
    path: PathBuf,
    is_created: bool,
    /// The name that the old receipt was moved to.
    old: Option<PathBuf>,
}

impl NewReceipts {
    /// Writes the receipt of each document durably; `encode` is given its position.
    pub(super) fn write(
        &mut self,
        documents: &[Document],
        again: bool,
        encode: impl Fn(usize) -> Vec<u8> + Sync,
    ) -> Result<(), Failure> {
        let written = in_parallel(documents, |at, document| {
            let mut change = Change {
                path: document.receipt.clone(),
                is_created: false,
                old: None,
            };
            let written = change.write(&encode(at), again);
            (
                change,
                written.map_err(|error| io_failure("write", &document.receipt, &error)),
            )
        });
        let results: Vec<_>;
        (self.0, results) = written.into_iter().unzip();
        results.into_iter().collect::<Result<(), _>>()?;
        let directories: BTreeSet<&Path> =
            self.0.iter().map(|it| files::directory(&it.path)).collect();
        directories.into_iter().try_for_each(|directory| {
            let synced = File::open(directory).and_then(|it| it.sync_all());
            synced.map_err(|error| io_failure("sync", directory, &error))
        })
    }

    /// Removes the receipts of a transaction that will not be sent, and moves the old ones back.
    pub(super) fn undo(self) {
        for change in self.0 {
            // The error that led here is the one to report, and an old receipt that cannot be moved back still exists.
            if change.is_created {
                let _ = fs::remove_file(&change.path);
            }
            if let Some(old) = change.old {
                let _ = fs::rename(old, &change.path);
            }
        }
    }

    /// Returns what the user has to do next, if receipts were written.
    pub(super) fn notice(&self) -> Option<String> {
        (!self.0.is_empty()).then(|| {
            format!(
                "wrote {} (FILE.ots); once the transaction is in a block, complete each with `synod-wallet stamp verify FILE`",
                counted(self.0.len(), "pending receipt")
            )
        })
    }
}

impl Change {
    fn write(&mut self, bytes: &[u8], again: bool) -> io::Result<()> {
        if again && exists(&self.path)? {
            let old = free_name(&self.path)?;
            fs::rename(&self.path, &old)?;
            self.old = Some(old);
        }
        let mut file = File::create_new(&self.path)?;
        self.is_created = true;
        file.write_all(bytes)?;
        file.sync_all()
    }
}

fn free_name(receipt: &Path) -> io::Result<PathBuf> {
    for number in 1..=MAX_OLD_RECEIPTS {
        let name = with_suffix(receipt, &format!(".{number}"));
        if !exists(&name)? {
            return Ok(name);
        }
    }
    Err(io::Error::other(format!(
        "it has {MAX_OLD_RECEIPTS} old receipts"
    )))
}

/// Returns whether a name is taken, also by a broken link.
fn exists(path: &Path) -> io::Result<bool> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        found => found.map(|_| true),
    }
}

/// Refuses a receipt's name that is taken, unless the old receipt may be moved.
pub(super) fn check_free(receipt: &Path, again: bool) -> Result<(), Failure> {
    if !exists(receipt).map_err(|error| io_failure("write", receipt, &error))? {
        return Ok(());
    }
    if again {
        return files::check_regular(receipt);
    }
    let message = format!("{} already exists; nothing was stamped", receipt.display());
    Err(Failure::new(Exit::Refused, "receipt-exists", message).hint(
        "`synod-wallet stamp verify FILE` checks it; --again stamps the file again and keeps the old receipt",
    ))
}

pub(super) fn read(path: &Path) -> Result<Receipt, Failure> {
    files::check_regular(path)?;
    let mut bytes = Vec::new();
    let file = File::open(path).map(|file| file.take(MAX_RECEIPT_BYTES as u64 + 1));
    let read = file.and_then(|mut file| file.read_to_end(&mut bytes));
    read.map_err(|error| io_failure("read", path, &error))?;
    Receipt::decode(&bytes).map_err(|error| {
        Failure::new(
            Exit::InvalidData,
            "receipt-invalid",
            format!("{}: {error}", path.display()),
        )
    })
}

/// Replaces a receipt by its completed form, atomically and with the same permissions.
pub(super) fn replace(path: &Path, completed: &Receipt) -> io::Result<()> {
    let path = fs::canonicalize(path)?;
    let permissions = fs::metadata(&path)?.permissions();
    let mut file = AtomicFile::create(&path, &format!(".{}~", std::process::id()), Mode::Private)?;
    file.write_all(&completed.encode())?;
    // The file may have been stamped again while this command waited.
    if !read(&path).is_ok_and(|it| it.stamp() == completed.stamp()) {
        return Err(io::Error::other("it has changed meanwhile"));
    }
    file.commit()?.set_permissions(permissions)
}

/// Applies a function to each item with its position, on several threads; the results are in order.
pub(super) fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    work: impl Fn(usize, &T) -> R + Sync,
) -> Vec<R> {
    let (size, work) = (items.len().div_ceil(WRITERS).max(1), &work);
    std::thread::scope(|scope| {
        let threads = items.chunks(size).enumerate().map(|(number, chunk)| {
            let items = (number * size..).zip(chunk);
            scope.spawn(move || items.map(|(at, item)| work(at, item)).collect::<Vec<_>>())
        });
        let threads: Vec<_> = threads.collect();
        let results = threads.into_iter().map(std::thread::ScopedJoinHandle::join);
        results
            .flat_map(|it| it.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    })
}
