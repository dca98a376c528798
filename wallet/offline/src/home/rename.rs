//! Crash-safe renaming, restoring and deleting of all files of a wallet.
//!
//! Correctness: the intent is recorded first, as `.OLD.rename` with the new name in it or as `.NAME.delete`. Every later
//! process completes the intents that it finds, so after a crash a wallet is complete under one name, or deleted.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use synod_atomic_file::{lock, private};
use synod_wallet_core::keystore::create_private_file;

use super::{
    CONTRACTS_ENDING, DATABASE_ENDING, Home, KEYSTORE_ENDING, Scratch, TOKENS_ENDING,
    WATCH_ONLY_ENDING, WalletName, is_network_key, scratch::remove_abandoned,
};
use crate::exit::{Exit, Failure};

/// What the names of a wallet's files end in.
const ENDINGS: [&str; 12] = [
    TOKENS_ENDING,
    KEYSTORE_ENDING,
    WATCH_ONLY_ENDING,
    CONTRACTS_ENDING,
    DATABASE_ENDING,
    ".sqlite-wal",
    ".sqlite-shm",
    ".sqlite-journal",
    ".sqlite-mark",
    ".sqlite-mark.new",
    ".sqlite-mark.synced",
    ".sqlite-mark.synced.new",
];
/// Files by which programs keep off each other.
const LOCKS: [&str; 4] = [
    ".wallet.lock",
    ".records.lock",
    ".sqlite.lock",
    ".contracts.lock",
];
const RENAME: &str = ".rename";
const DELETE: &str = ".delete";
/// Endings of the hidden files beside a wallet: its locks, and the notes of an interrupted rename or deletion.
pub const HIDDEN_ENDINGS: [&str; 3] = [".lock", RENAME, DELETE];

/// The exclusive right to a wallet's files: no other program opens them.
#[derive(Debug)]
pub struct WalletLock {
    name: WalletName,
    _locks: Vec<File>,
}

fn left_over(path: &Path) -> Failure {
    let message = format!("{} is left over from an earlier wallet", path.display());
    Failure::new(Exit::Refused, "wallet-exists", message)
        .hint("choose another name, or move that file away")
}

impl Home {
    /// Keeps other programs off a wallet's files, or off a name.
    ///
    /// # Errors
    /// [`Exit::Refused`] when another program works on it for more than ten seconds.
    pub fn hold(&self, name: &WalletName) -> Result<WalletLock, Failure> {
        let locks = LOCKS.iter().map(|ending| self.lock(name, ending));
        Ok(WalletLock {
            name: name.clone(),
            _locks: locks.collect::<Result<_, _>>()?,
        })
    }

    /// Gives a wallet another name; all its files go along.
    ///
    /// # Errors
    /// When there are files of that name, or the system refuses.
    pub fn rename(&self, wallet: &WalletLock, new: &WalletLock) -> Result<(), Failure> {
        self.check_unused(&new.name)?;
        let note = self.hidden(&wallet.name, RENAME);
        create_private_file(&note, new.name.as_str().as_bytes())?;
        self.finish_rename(&wallet.name, &new.name)
    }

    /// Makes a new wallet of files that are on disk: all of them or, also after a crash, none.
    ///
    /// # Errors
    /// When the name is taken, or the system refuses.
    pub fn insert(&self, name: &WalletName, files: Scratch) -> Result<(), Failure> {
        let _held = self.hold(name)?;
        self.check_unused(name)?;
        let note = self.hidden(name, DELETE);
        create_private_file(&note, b"")?;
        let mut endings = files.endings().to_vec();
        // The file that makes the wallet visible comes last.
        endings.sort_by_key(|it| [KEYSTORE_ENDING, WATCH_ONLY_ENDING].contains(&it.as_str()));
        let link = |it: &String| fs::hard_link(files.path(it), self.file(name, it));
        let linked = endings.iter().try_for_each(link);
        drop(files);
        let sync = || File::open(&self.dir)?.sync_all();
        if let Err(error) = linked.and_then(|()| sync()) {
            self.finish_delete(name)?;
            return Err(self.broken(&error));
        }
        let done = remove(&note).and_then(|()| sync());
        done.map_err(|error| self.broken(&error))
    }

    /// Returns whether an unfinished restore, rename or deletion will remove the files of this name.
    pub fn is_being_removed(&self, name: &WalletName) -> bool {
        [DELETE, RENAME]
            .iter()
            .any(|note| self.hidden(name, note).exists())
    }

    /// Lists a wallet's main database, and those of its further networks.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn databases(&self, name: &WalletName) -> Result<Vec<PathBuf>, Failure> {
        let mut endings = self.endings(name)?;
        endings.retain(|ending| ending.ends_with(DATABASE_ENDING));
        Ok(endings
            .iter()
            .map(|ending| self.file(name, ending))
            .collect())
    }

    /// Returns [`ENDINGS`], and the endings of the files of a wallet's further networks.
    fn endings(&self, name: &WalletName) -> Result<Vec<String>, Failure> {
        let mut endings = Vec::from(ENDINGS.map(str::to_owned));
        for entry in fs::read_dir(&self.dir).map_err(|error| self.broken(&error))? {
            let file = entry.map_err(|error| self.broken(&error))?.file_name();
            if let [wallet, key, extension] =
                Vec::from_iter(file.to_string_lossy().splitn(3, '.'))[..]
                && wallet == name.as_str()
                && is_network_key(key)
                && extension.starts_with("sqlite")
                && ENDINGS.contains(&format!(".{extension}").as_str())
            {
                endings.push(format!(".{key}.{extension}"));
            }
        }
        Ok(endings)
    }

    /// Refuses a name for which a new database could not be created, because the WAL of a missing one is in the way.
    ///
    /// # Errors
    /// [`Exit::Refused`] then.
    pub fn check_no_wal(&self, name: &WalletName) -> Result<(), Failure> {
        let wal = self.file(name, ".sqlite-wal");
        if wal.exists() && !self.file(name, DATABASE_ENDING).exists() {
            return Err(left_over(&wal));
        }
        Ok(())
    }

    fn check_unused(&self, name: &WalletName) -> Result<(), Failure> {
        self.free_name(name.as_str())?;
        for ending in self.endings(name)? {
            let path = self.file(name, &ending);
            if path.exists() {
                return Err(left_over(&path));
            }
        }
        Ok(())
    }

    /// Deletes a wallet's files.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn delete(&self, wallet: &WalletLock) -> Result<(), Failure> {
        create_private_file(&self.hidden(&wallet.name, DELETE), b"")?;
        self.finish_delete(&wallet.name)
    }

    /// Finishes what a program was at when it ended in the middle.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn finish_moves(&self) -> Result<(), Failure> {
        remove_abandoned(&self.dir);
        let Ok(entries) = fs::read_dir(&self.dir) else {
            return Ok(());
        };
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        for file in names {
            let of = |ending| WalletName::parse(file.strip_prefix('.')?.strip_suffix(ending)?).ok();
            if let Some(name) = of(DELETE) {
                let hold = self.hold(&name)?;
                // Another program may have finished it while this one waited.
                if self.dir.join(&file).exists() {
                    self.finish_delete(&hold.name)?;
                }
            } else if let Some(name) = of(RENAME) {
                let hold = self.hold(&name)?;
                if let Ok(new) = synod_input::read_text(self.dir.join(&file)) {
                    self.finish_rename(&hold.name, &WalletName::parse(new.trim())?)?;
                }
            }
        }
        Ok(())
    }

    fn finish_rename(&self, old: &WalletName, new: &WalletName) -> Result<(), Failure> {
        let moved = self.endings(old)?.iter().try_for_each(|ending| {
            let (from, to) = (self.file(old, ending), self.file(new, ending));
            // A link fails where the name is taken; a rename would replace what is there.
            match fs::hard_link(&from, &to) {
                Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                    if fs::metadata(&from)?.ino() != fs::metadata(&to)?.ino() {
                        return Err(error);
                    }
                }
                linked => linked?,
            }
            fs::remove_file(from)
        });
        moved.map_err(|error| self.broken(&error))?;
        self.clean_up(old, RENAME)
    }

    fn finish_delete(&self, name: &WalletName) -> Result<(), Failure> {
        let endings = self.endings(name)?;
        let removed = endings
            .iter()
            .try_for_each(|ending| remove(&self.file(name, ending)));
        removed.map_err(|error| self.broken(&error))?;
        self.clean_up(name, DELETE)
    }

    /// Removes what is left of a name, the note last. Who waits for one of its locks sees that the file is gone.
    fn clean_up(&self, name: &WalletName, note: &str) -> Result<(), Failure> {
        let sync = || File::open(&self.dir)?.sync_all();
        let locks = LOCKS.map(|ending| self.hidden(name, ending));
        let cleaned = sync()
            .and_then(|()| locks.iter().try_for_each(remove))
            .and_then(|()| remove(&self.hidden(name, note)))
            .and_then(|()| sync());
        cleaned.map_err(|error| self.broken(&error))
    }

    fn lock(&self, name: &WalletName, ending: &str) -> Result<File, Failure> {
        let path = self.hidden(name, ending);
        let file = private::open_or_create(&path).map_err(|error| self.broken(&error))?;
        lock::take(file, &path).map_err(|error| match error.kind() {
            ErrorKind::TimedOut => in_use(name),
            _ => self.broken(&error),
        })
    }

    fn hidden(&self, name: &WalletName, ending: &str) -> PathBuf {
        self.dir.join(format!(".{}{ending}", name.as_str()))
    }

    /// Describes a failure of the directory or its disk.
    pub fn broken(&self, error: &io::Error) -> Failure {
        let message = format!("{}: {error}", self.dir.display());
        Failure::new(Exit::Internal, "wallet-dir", message)
    }
}

/// Refuses work on files that another program has open.
pub fn in_use(name: &WalletName) -> Failure {
    let message = format!("another program is using the wallet '{}'", name.as_str());
    Failure::new(Exit::Refused, "wallet-in-use", message)
        .hint("stop that program first; if it is the wallet service, rename or delete the wallet over REST")
}

fn remove(path: &PathBuf) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn home_with(files: &[&str]) -> (tempfile::TempDir, Home) {
        let directory = tempfile::tempdir().expect("temporary directory");
        for file in files {
            fs::write(directory.path().join(file), file).expect("file");
        }
        let home = Home::new(directory.path().to_owned());
        (directory, home)
    }

    fn files(home: &Home) -> Vec<String> {
        let entries = fs::read_dir(home.dir()).expect("directory");
        let name = |entry: io::Result<fs::DirEntry>| entry.expect("entry").file_name();
        let mut names: Vec<String> = entries
            .map(|entry| name(entry).into_string().expect("text"))
            .collect();
        names.sort();
        names
    }

    fn name(text: &str) -> WalletName {
        WalletName::parse(text).expect("a name")
    }

    const FILES: [&str; 4] = ["shop.csv", "shop.sqlite", "shop.sqlite-wal", "shop.wallet"];

    #[test]
    fn all_files_of_a_wallet_move_and_nothing_else() {
        let (_directory, home) =
            home_with(&[&FILES[..], &["shop-2.wallet", "wallet.token"]].concat());
        let (old, new) = (home.hold(&name("shop")), home.hold(&name("till")));
        let (old, new) = (old.expect("held"), new.expect("held"));
        home.rename(&old, &new).expect("renamed");
        drop(new);
        let moved = [
            "shop-2.wallet",
            "shop.csv",
            "till.sqlite",
            "till.sqlite-wal",
            "till.wallet",
            "wallet.token",
        ];
        let mut left = files(&home);
        left.retain(|file| !file.ends_with(".lock"));
        assert_eq!(left, moved);
        let till = home.hold(&name("till")).expect("held");
        let taken = home.hold(&name("shop-2")).expect("held");
        assert_eq!(
            home.rename(&till, &taken).map_err(|f| f.code().to_owned()),
            Err("wallet-exists".to_owned())
        );
        home.delete(&till).expect("deleted");
        assert!(files(&home).iter().all(|file| !file.contains("till")));
    }

    #[test]
    fn a_rename_or_deletion_interrupted_by_a_crash_is_completed() {
        for done in 0..=3 {
            let (_directory, home) = home_with(&FILES);
            fs::write(home.dir().join(".shop.rename"), "till").expect("note");
            for file in FILES.iter().skip(1).take(done) {
                let to = file.replace("shop", "till");
                fs::hard_link(home.dir().join(file), home.dir().join(to)).expect("linked");
                if done > 1 {
                    fs::remove_file(home.dir().join(file)).expect("removed");
                }
            }
            home.finish_moves().expect("finished");
            assert_eq!(
                files(&home),
                ["shop.csv", "till.sqlite", "till.sqlite-wal", "till.wallet"],
                "{done}"
            );
            fs::write(home.dir().join(".till.delete"), "").expect("note");
            fs::remove_file(home.dir().join("till.wallet")).expect("removed");
            home.finish_moves().expect("finished");
            assert_eq!(files(&home), ["shop.csv"]);
        }
    }

    #[test]
    fn a_wallet_name_is_locked_until_its_guard_is_dropped() {
        let (_directory, home) = home_with(&FILES);
        let held = home.hold(&name("shop")).expect("held");
        let path = home.dir().join(".shop.wallet.lock");
        let other = File::open(&path).expect("a lock file");
        assert!(matches!(
            other.try_lock(),
            Err(fs::TryLockError::WouldBlock)
        ));
        drop(held);
        assert!(other.try_lock().is_ok());
    }
}
