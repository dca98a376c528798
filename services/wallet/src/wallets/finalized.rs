//! The idempotency keys of `POST /v1/psbts/finalize`, which belong to no wallet.
//!
//! Each is a file `.finalized/PERIOD/HASH` in the wallet directory, so a revert to a snapshot undoes it with its transaction.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use synod_service::{ApiError, atomic_file::private::create_directory};
use synod_wallet_core::{
    bitcoin::hashes::{Hash as _, sha256},
    keystore::replace_private_file,
};
use tokio::{sync::OwnedMutexGuard, task::spawn_blocking};

use super::Wallets;
use crate::idempotency::key_taken;

/// A key is kept until the end of the next period of this many seconds (30 days).
const PERIOD: u64 = 30 * 24 * 3600;
/// Follows the request in the file once it has succeeded.
const DONE: &str = " done";

/// The exclusive right to run the request of one key.
pub(crate) struct Finalization {
    /// Whether an earlier copy of the request has succeeded.
    pub(crate) is_done: bool,
    path: PathBuf,
    request: String,
    _running: OwnedMutexGuard<()>,
}

impl Wallets {
    /// Stores a key before its request has any effect; fails if it belongs to another request.
    pub(crate) async fn begin_finalization(
        &self,
        key: &str,
        request: String,
    ) -> Result<Finalization, ApiError> {
        let name = sha256::Hash::hash(key.as_bytes()).to_string();
        let running = self.name_locks.lock(&format!("/{name}")).await;
        let directory = self.home.dir().join(".finalized");
        let now = self.clock.now().machine;
        let begun = spawn_blocking(move || {
            let (path, stored) =
                find_or_insert(&directory, &name, &request, now).map_err(ApiError::internal)?;
            if stored.trim_end_matches(DONE) != request {
                return Err(key_taken());
            }
            Ok(Finalization {
                is_done: stored != request,
                path,
                request,
                _running: running,
            })
        });
        begun.await.map_err(ApiError::internal)?
    }
}

impl Finalization {
    /// Records that the request has succeeded.
    pub(crate) async fn finish(self) -> Result<(), ApiError> {
        let (path, text) = (self.path.clone(), format!("{}{DONE}", self.request));
        let written = spawn_blocking(move || replace_private_file(&path, text.as_bytes()));
        written
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::internal)
    }
}

/// Returns the file of a key with its content. A new key deletes the expired ones.
fn find_or_insert(
    directory: &Path,
    name: &str,
    request: &str,
    now: u64,
) -> io::Result<(PathBuf, String)> {
    let current = now / PERIOD;
    let periods =
        [current, current.saturating_sub(1)].map(|period| directory.join(period.to_string()));
    for path in periods.iter().map(|period| period.join(name)) {
        match synod_input::read_text(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            stored => return Ok((path, stored?)),
        }
    }
    create_directory(&periods[0])?;
    for entry in fs::read_dir(directory)? {
        let period = entry?.path();
        if !periods.contains(&period)
            && let Err(error) = fs::remove_dir_all(period)
        {
            tracing::debug!(%error, "expired idempotency keys were not deleted");
        }
    }
    let path = periods[0].join(name);
    replace_private_file(&path, request.as_bytes()).map_err(io::Error::other)?;
    Ok((path, request.to_owned()))
}
