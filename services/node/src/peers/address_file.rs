//! `peers.json`: the addresses of peers.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow};
use synod_gossip::{AddressBook, SavedAddressBook};
use synod_service::atomic_file::{AtomicFile, Mode};

/// The file's name.
pub(crate) const FILE: &str = "peers.json";
/// The longest file that is read, in bytes: that of a full address book.
const MAX_BYTES: u64 = 64 << 20;

/// The file in a data directory that has the addresses of peers between two runs.
#[derive(Clone, Debug)]
pub(crate) struct AddressFile {
    path: PathBuf,
}

impl AddressFile {
    pub(crate) fn new(data: &Path) -> Self {
        Self {
            path: data.join(FILE),
        }
    }

    /// Reads the address book. It is empty if the file is missing, damaged or of another version,
    /// since addresses can be learnt again.
    ///
    /// # Errors
    /// There is no randomness for the book's key.
    pub(crate) fn load(&self) -> Result<AddressBook> {
        let fits = fs::metadata(&self.path).is_ok_and(|it| it.len() <= MAX_BYTES);
        let text = fits.then(|| synod_input::read(&self.path).ok()).flatten();
        if let Some(text) = text {
            let saved: Option<SavedAddressBook> = serde_json::from_slice(&text).ok();
            match saved.as_ref().and_then(AddressBook::restore) {
                Some(book) => return Ok(book),
                None => {
                    tracing::warn!(path = %self.path.display(), "the file of peer addresses is damaged and ignored");
                }
            }
        }
        let mut key = [0; 16];
        getrandom::fill(&mut key).map_err(|error| anyhow!("no randomness: {error}"))?;
        let number = u128::from_le_bytes(key);
        Ok(AddressBook::new(((number >> 64) as u64, number as u64)))
    }

    /// Replaces the file atomically.
    pub(crate) fn save(&self, book: &SavedAddressBook) {
        let written = serde_json::to_vec(book)
            .map_err(std::io::Error::from)
            .and_then(|text| {
                let mut file = AtomicFile::create(&self.path, ".new", Mode::Default)?;
                file.write_all(&text)?;
                file.commit_without_sync()
            });
        if let Err(error) = written {
            tracing::warn!(%error, "the peer addresses were not saved");
        }
    }
}

#[cfg(test)]
mod tests {
    use synod_gossip::{PeerUrl, UrlPolicy};

    use super::*;

    #[test]
    fn addresses_come_back_and_a_damaged_file_is_no_obstacle() {
        let data = tempfile::tempdir().expect("a directory");
        let file = AddressFile::new(data.path());
        let mut book = file.load().expect("an empty book");
        assert!(book.is_empty());
        let url = PeerUrl::parse("http://8.8.8.8:9330", UrlPolicy::Announced).expect("a URL");
        assert!(book.add(&url, None, 1, 1));
        file.save(&book.save());
        assert_eq!(file.load().expect("the book").save(), book.save());
        fs::write(data.path().join(FILE), b"{").expect("written");
        assert!(file.load().expect("an empty book").is_empty());
    }
}
