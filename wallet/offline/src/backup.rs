//! The backup of a wallet: all its files as one stream, which `sealed` encrypts. `wallet/FORMATS.md` has the layout.
//!
//! The stream is one line of JSON (the manifest), followed by the files that the manifest lists.

mod progress;
mod sealed;

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, BufRead as _, BufReader, Cursor, ErrorKind, Read, Write},
    time::{SystemTime, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize};
use synod_keyfile::{CHUNK_BYTES, read_private_file};

pub use self::{
    progress::{Progress, interrupt},
    sealed::{BackupFile, MAX_VERSION_1_BYTES, SealedBackup},
};
use crate::{
    exit::{Exit, Failure},
    home::{
        CONTRACTS_ENDING, DATABASE_ENDING, Home, KEYSTORE_ENDING, Scratch, WATCH_ONLY_ENDING,
        WalletName, is_network_key,
    },
    io::read_input,
};

/// The files beside the databases. The one that makes a wallet visible in its directory is last.
const SMALL_FILES: [&str; 3] = [CONTRACTS_ENDING, WATCH_ONLY_ENDING, KEYSTORE_ENDING];
/// The most that is read of one of those, in bytes; far more than their own limits allow.
const MAX_SMALL_FILE_BYTES: usize = 1024 * 1024 * 1024;
/// The longest manifest, in bytes. It has room for the databases of 20,000 networks.
const MAX_MANIFEST_BYTES: u64 = 1024 * 1024;

#[derive(Serialize, Deserialize)]
struct Manifest {
    name: String,
    created_at: u64,
    /// The ending and the size in bytes of each file.
    files: Vec<(String, u64)>,
}

/// A backup without its encryption. Its files are read once, as they are needed.
pub struct Backup {
    /// The wallet's name when the backup was made.
    pub name: WalletName,
    /// When it was made (Unix seconds).
    pub created_at: u64,
    files: Vec<(String, u64)>,
    contents: Box<dyn Read + Send>,
}

impl Backup {
    /// Collects a wallet's files; `databases` has consistent copies of its databases, if it has any.
    ///
    /// # Errors
    /// When a file cannot be read, or the wallet no longer exists.
    pub fn collect(
        home: &Home,
        name: &WalletName,
        databases: Option<Scratch>,
    ) -> Result<Self, Failure> {
        let sizes = databases.as_ref().map(Scratch::sizes).transpose();
        let mut files = sizes.map_err(|it| home.broken(&it))?.unwrap_or_default();
        let mut small = Vec::new();
        for ending in SMALL_FILES {
            let path = home.file(name, ending);
            if !path.exists() {
                continue;
            }
            // A watch-only file has no secret, and may have been copied here with any permissions.
            let bytes = match ending {
                WATCH_ONLY_ENDING => read_input(&path.to_string_lossy(), MAX_SMALL_FILE_BYTES)?,
                _ => read_private_file(&path, MAX_SMALL_FILE_BYTES as u64)?,
            };
            files.push((ending.to_owned(), bytes.len() as u64));
            small.extend(bytes);
        }
        // Correctness: a backup of a wallet that was renamed or deleted meanwhile would lack its keys.
        home.find(Some(name.as_str()))?;
        check_files(&files)?;
        let small = Cursor::new(small);
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        Ok(Self {
            name: name.clone(),
            created_at: now.map_or(0, |since| since.as_secs()),
            files,
            contents: match databases {
                Some(databases) => Box::new(databases.into_reader().chain(small)),
                None => Box::new(small),
            },
        })
    }

    /// Reads the manifest of a decrypted backup.
    ///
    /// # Errors
    /// When it is damaged, or lists other files than those of one wallet.
    pub fn from_payload(payload: Box<dyn Read + Send>) -> Result<Self, Failure> {
        let (mut contents, mut line) = (BufReader::new(payload), Vec::new());
        let mut start = (&mut contents).take(MAX_MANIFEST_BYTES);
        let read = start.read_until(b'\n', &mut line);
        read.map_err(|error| unreadable(&error))?;
        let manifest: Manifest = serde_json::from_slice(&line).map_err(malformed)?;
        check_files(&manifest.files)?;
        Ok(Self {
            name: WalletName::parse(&manifest.name)?,
            created_at: manifest.created_at,
            files: manifest.files,
            contents: Box::new(contents),
        })
    }

    /// Returns the manifest and the files as one stream, and its length in bytes.
    fn into_payload(self) -> (Box<dyn Read + Send>, u64) {
        let contents_bytes = self.contents_bytes();
        let manifest = Manifest {
            name: self.name.as_str().to_owned(),
            created_at: self.created_at,
            files: self.files,
        };
        let mut line = serde_json::to_vec(&manifest).expect("texts and numbers are JSON");
        line.push(b'\n');
        let size = line.len() as u64 + contents_bytes;
        (Box::new(Cursor::new(line).chain(self.contents)), size)
    }

    /// Writes the files beside the wallets of a directory, for [`Home::insert`].
    ///
    /// # Errors
    /// When the backup is damaged, or the system refuses; nothing is left behind then.
    pub fn unpack(self, home: &Home, progress: &mut Progress) -> Result<Scratch, Failure> {
        home.make()?;
        let broken = |error: io::Error| home.broken(&error);
        let mut scratch = Scratch::create(home.dir()).map_err(broken)?;
        progress.begin("decrypting", self.contents_bytes());
        self.read_files(&mut |ending, contents| {
            let mut file: File = scratch.add(ending).map_err(broken)?;
            copy(contents, &mut file, progress, &broken)?;
            file.sync_all().map_err(broken)
        })?;
        Ok(scratch)
    }

    /// Reads the backup to its end, and keeps nothing.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn verify(self) -> Result<(), Failure> {
        self.read_files(&mut |_, contents| {
            let read = io::copy(contents, &mut io::sink());
            read.map(drop).map_err(|error| unreadable(&error))
        })
    }

    /// Passes each file's ending and contents to `take`, which reads them to their end. They are valid only if this succeeds.
    ///
    /// # Errors
    /// When the backup is damaged, or `take` fails.
    pub fn read_files(mut self, take: &mut TakeFile<'_>) -> Result<(), Failure> {
        for (ending, size) in &self.files {
            let mut contents = (&mut self.contents).take(*size);
            take(ending, &mut contents)?;
            if contents.limit() > 0 {
                return Err(malformed("it is shorter than its list of files"));
            }
        }
        // Security: only the end of the stream proves that the last chunk is there.
        match self.contents.read(&mut [0]) {
            Ok(0) => Ok(()),
            Ok(_) => Err(malformed("it is longer than its list of files")),
            Err(error) => Err(unreadable(&error)),
        }
    }

    fn contents_bytes(&self) -> u64 {
        let sizes = self.files.iter().map(|(_, size)| *size);
        sizes.fold(0, u64::saturating_add)
    }
}

/// See [`Backup::read_files`].
pub type TakeFile<'a> = dyn FnMut(&str, &mut dyn Read) -> Result<(), Failure> + 'a;

/// Security: an ending becomes part of a path.
fn check_files(files: &[(String, u64)]) -> Result<(), Failure> {
    let endings = BTreeSet::from_iter(files.iter().map(|(ending, _)| ending.as_str()));
    let is_known = |ending: &&str| match ending.strip_suffix(DATABASE_ENDING) {
        Some(key) => key.is_empty() || key.strip_prefix('.').is_some_and(is_network_key),
        None => SMALL_FILES.contains(ending),
    };
    let is_wallet = endings.contains(KEYSTORE_ENDING) || endings.contains(WATCH_ONLY_ENDING);
    if is_wallet && endings.len() == files.len() && endings.iter().all(is_known) {
        return Ok(());
    }
    Err(malformed("its list of files"))
}

/// Copies a backup or a part of it. `unwritable` describes a failure to write.
pub(crate) fn copy(
    from: &mut dyn Read,
    to: &mut dyn Write,
    progress: &mut Progress,
    unwritable: &dyn Fn(io::Error) -> Failure,
) -> Result<(), Failure> {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let count = from.read(&mut buffer).map_err(|it| unreadable(&it))?;
        if count == 0 {
            return Ok(());
        }
        to.write_all(&buffer[..count]).map_err(unwritable)?;
        progress.advance(count as u64)?;
    }
}

fn unreadable(error: &io::Error) -> Failure {
    if error.kind() == ErrorKind::InvalidData {
        return malformed(error).hint("copy the file again, or restore another backup");
    }
    let message = format!("cannot read the backup: {error}");
    Failure::new(Exit::Internal, "file-io", message)
}

fn malformed(reason: impl std::fmt::Display) -> Failure {
    let message = format!("not a Synod wallet backup, or a damaged one: {reason}");
    Failure::new(Exit::InvalidData, "backup-malformed", message)
}
