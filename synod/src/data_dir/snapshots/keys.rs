//! Keeps the keys that a revert removes. Unlike the abandoned chain, they may have a use on any other.

use std::path::Path;
use std::{fs, io};

use synod_primitives::{hex, sha256};
use synod_service::atomic_file::{self, Mode, private};

/// Their folder among the snapshots.
pub(super) const FOLDER: &str = ".replaced-keys";
/// How the names of files with keys or descriptors end.
const ENDINGS: [&str; 6] = [
    ".wallet",
    ".watch.json",
    ".test.json",
    ".contracts",
    ".key",
    "seed",
];
/// The bytes of a file's hash that precede its name, so that each version is kept once.
const PREFIX_BYTES: usize = 8;
/// The size limit of a key file: twice the longest list of contracts.
const MAX_BYTES: u64 = 512 << 20;

fn read(path: &Path) -> io::Result<Vec<u8>> {
    synod_input::read_all(fs::File::open(path)?, MAX_BYTES)
}

/// Copies the key files under `replaced` that differ from those under `restored`, to the same place under `kept`.
pub(super) fn keep(replaced: &Path, restored: &Path, kept: &Path) -> io::Result<()> {
    for entry in fs::read_dir(replaced)? {
        let name = entry?.file_name();
        let (path, text) = (replaced.join(&name), name.to_string_lossy());
        if path.is_dir() {
            keep(&path, &restored.join(&name), &kept.join(&name))?;
        } else if ENDINGS.iter().any(|ending| text.ends_with(ending)) {
            let bytes = read(&path)?;
            if !read(&restored.join(&name)).is_ok_and(|other| other == bytes) {
                let prefix = hex::encode(&sha256(&bytes)[..PREFIX_BYTES]);
                private::create_directory(kept)?;
                atomic_file::replace(
                    &kept.join(format!("{prefix}-{text}")),
                    &bytes,
                    Mode::Private,
                )?;
            }
        }
    }
    Ok(())
}
