//! Owner-only files, and the seed of a network's keys.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use synod_primitives::{hex, tagged_hash};
use synod_service::atomic_file::{self, Mode, private};

use super::layout::SEED_FILE;

/// Bytes of a wallet's seed (BIP32 takes 16 to 64).
const SEED_BYTES: usize = 32;

/// Writes a file that only its owner may read; an older one is replaced whole.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn write_private(path: &Path, text: &str) -> Result<()> {
    atomic_file::replace(path, format!("{text}\n").as_bytes(), Mode::Private)
        .with_context(|| format!("writing {}", path.display()))
}

/// Reads the seed of a network's faucet, or makes it: from the text that `--seed` gives, else
/// at random.
///
/// # Errors
/// The file cannot be read or written, is readable by others, is invalid, or holds another seed than `--seed` gives.
pub(crate) fn faucet_seed(data: &Path, text: Option<&str>) -> Result<[u8; SEED_BYTES]> {
    let path = data.join(SEED_FILE);
    let given = text.map(|text| tagged_hash("synod/up/seed", &[text.as_bytes()]));
    if path.exists() {
        ensure!(
            !private::is_exposed(&path, &fs::metadata(&path)?),
            "{} is readable by others; run chmod 600 on it",
            path.display()
        );
        let found = synod_input::read_text(&path)?;
        let found = hex::decode_array(found.trim())
            .map_err(|error| anyhow!("{} does not hold a seed: {error}", path.display()))?;
        ensure!(
            given.is_none_or(|it| it == found),
            "--seed is fixed when a network is made, and the one in {} has another value; choose another directory with --data",
            data.display()
        );
        if !super::ownership::has_network(data) {
            super::ownership::record_users_files(data)?;
        }
        return Ok(found);
    }
    let mut seed = [0; SEED_BYTES];
    match given {
        Some(given) => seed = given,
        None => getrandom::fill(&mut seed)
            .map_err(|error| anyhow!("cannot get random bytes: {error}"))?,
    }
    super::ownership::record_users_files(data)?;
    write_private(&path, &hex::encode(seed))?;
    Ok(seed)
}
