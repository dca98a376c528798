//! The files that a `stamp` command names.

use std::{
    collections::HashSet,
    ffi::OsStr,
    fs::{self, File},
    io::{self, BufReader},
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use clap::Args;
use synod_atomic_file::with_suffix;
use synod_wallet_core::bitcoin::hashes::{Hash as _, sha256};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    io::read_input,
};

/// The largest list of files, in bytes.
const MAX_LIST_BYTES: usize = 64 * 1024 * 1024;
const READ_BUFFER_BYTES: usize = 256 * 1024;
const RECEIPT_SUFFIX: &str = ".ots";

/// Which files.
#[derive(Debug, Clone, Args)]
pub(super) struct FileArgs {
    /// The files; the receipt of each is FILE.ots
    #[arg(value_name = "FILE", required_unless_present = "files_from")]
    files: Vec<PathBuf>,
    /// Read file names from LIST, one per line or separated by NUL; - for standard input
    #[arg(long, value_name = "LIST", value_hint = clap::ValueHint::FilePath)]
    files_from: Option<String>,
}

impl FileArgs {
    pub(super) fn is_empty(&self) -> bool {
        self.files.is_empty() && self.files_from.is_none()
    }

    pub(super) fn is_stdin_taken(&self) -> bool {
        self.files_from.as_deref() == Some("-")
    }

    /// Returns the named files, at least one.
    pub(super) fn paths(&self) -> Result<Vec<PathBuf>, Failure> {
        let mut paths = self.files.clone();
        if let Some(list) = &self.files_from {
            paths.extend(parse_list(&read_input(list, MAX_LIST_BYTES)?));
        }
        if paths.is_empty() {
            return Err(Failure::new(
                Exit::Usage,
                "no-files",
                "the list of files is empty",
            ));
        }
        Ok(paths)
    }
}

/// Splits a list of names. File names need not be text, so a list that is not is taken byte for byte.
fn parse_list(list: &[u8]) -> Vec<PathBuf> {
    let text = synod_input::decode_verbatim(list);
    let list = text.as_ref().map_or(list, String::as_bytes);
    let separator = if list.contains(&0) { 0 } else { b'\n' };
    list.split(|byte| *byte == separator)
        .map(|name| match name {
            [line @ .., b'\r'] if separator != 0 => line,
            _ => name,
        })
        .filter(|name| !name.is_empty())
        .map(|name| PathBuf::from(OsStr::from_bytes(name)))
        .collect()
}

/// Returns `FILE.ots` for `FILE.ots.N`, the name under which `--again` keeps an old receipt.
fn superseded_by(path: &Path) -> Option<PathBuf> {
    let _number: usize = path.extension()?.to_str()?.parse().ok()?;
    Some(path.with_extension(""))
}

/// A file and its receipt.
#[derive(Debug, Clone)]
pub(super) struct Document {
    pub(super) file: PathBuf,
    pub(super) receipt: PathBuf,
}

impl Document {
    pub(super) fn new(file: PathBuf) -> Self {
        let receipt = with_suffix(&file, RECEIPT_SUFFIX);
        Self { file, receipt }
    }

    /// Takes a path as the name of a receipt if it looks like one and has no receipt itself, else as that of a file.
    pub(super) fn of_either(path: PathBuf) -> Self {
        let document = Self::new(path);
        let name = document.file.as_os_str().as_bytes();
        match name.strip_suffix(RECEIPT_SUFFIX.as_bytes()) {
            Some(file) if !document.receipt.exists() => Self::new(OsStr::from_bytes(file).into()),
            _ => document,
        }
    }
}

/// Returns the directory that contains a path.
pub(super) fn directory(path: &Path) -> &Path {
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}

/// Returns one spelling for all that name the same directory entry.
fn entry(path: &Path) -> PathBuf {
    match (fs::canonicalize(directory(path)), path.file_name()) {
        (Ok(directory), Some(name)) => directory.join(name),
        _ => path.to_owned(),
    }
}

/// Leaves out files that are named twice.
fn distinct(documents: impl Iterator<Item = Document>) -> Vec<Document> {
    let mut seen = HashSet::new();
    documents
        .filter(|it| seen.insert(entry(&it.file)))
        .collect()
}

/// Returns the documents to verify. Old receipts of named files are left out: they may be for earlier contents.
pub(super) fn to_verify(paths: Vec<PathBuf>) -> Vec<Document> {
    let mut documents = distinct(paths.into_iter().map(Document::of_either));
    let receipts: HashSet<PathBuf> = documents
        .iter()
        .map(|document| entry(&document.receipt))
        .collect();
    documents
        .retain(|document| !is_old_receipt(&document.file, &receipts) || document.receipt.exists());
    documents
}

fn is_old_receipt(path: &Path, receipts: &HashSet<PathBuf>) -> bool {
    superseded_by(path).is_some_and(|current| receipts.contains(&entry(&current)))
}

/// Returns the documents to stamp, without the current and old receipts of the others, which a wildcard includes.
pub(super) fn without_receipts(documents: impl Iterator<Item = Document>) -> Vec<Document> {
    let mut documents = distinct(documents);
    let receipts: HashSet<PathBuf> = documents.iter().map(|it| entry(&it.receipt)).collect();
    documents
        .retain(|it| !receipts.contains(&entry(&it.file)) && !is_old_receipt(&it.file, &receipts));
    documents
}

/// Refuses directories, and pipes and devices, which may block or never end.
pub(super) fn check_regular(path: &Path) -> Result<(), Failure> {
    let metadata = fs::metadata(path).map_err(|error| io_failure("read", path, &error))?;
    if metadata.is_file() {
        return Ok(());
    }
    let hint = "for a directory, pipe `find DIR -type f` into --files-from -";
    let message = format!("{} is not a regular file", path.display());
    Err(Failure::new(Exit::InvalidData, "not-a-file", message)
        .maybe_hint(metadata.is_dir().then_some(hint)))
}

/// Returns the SHA-256 of a file of any size.
pub(super) fn hash(path: &Path) -> Result<sha256::Hash, Failure> {
    let mut engine = sha256::Hash::engine();
    let file = File::open(path).map(|file| BufReader::with_capacity(READ_BUFFER_BYTES, file));
    let copied = file.and_then(|mut file| io::copy(&mut file, &mut engine));
    copied.map_err(|error| io_failure("read", path, &error))?;
    Ok(sha256::Hash::from_engine(engine))
}

pub(super) fn io_failure(verb: &str, path: &Path, error: &io::Error) -> Failure {
    let path = path.display();
    match error.kind() {
        io::ErrorKind::NotFound => Failure::new(
            Exit::NotFound,
            "file-not-found",
            format!("{path} does not exist"),
        ),
        _ => Failure::new(
            Exit::Internal,
            "file-io",
            format!("cannot {verb} {path}: {error}"),
        ),
    }
}
