//! Slashing protection: a record of what was signed, synced to disk before a signature is released.
//!
//! Invariant: a signature is returned only when the database and the high-water file
//! ([`high_water`](self)) both record it on disk. A repeated request gets the stored signature. So
//! a key signs at most one digest per slot and round, and one per target epoch.
//!
//! The database is SQLite with a write-ahead log, `synchronous = FULL`, one connection, and an
//! exclusive lock for as long as it is open. Each row has a checksum.
//!
//! This does not protect against a disk that ignores syncs, or a second machine with the same keys.
//! To detect the latter, the service watches the chain before it signs.

mod error;
mod head;
mod high_water;
mod interchange;
mod open;
mod rows;
pub(crate) mod rules;

use std::path::{Path, PathBuf};

pub use error::ProtectionError;
pub use interchange::{
    ImportReport, Interchange, InterchangeError, KeyHistory, MAX_INTERCHANGE_BYTES, Metadata,
    SignedBlock, SignedVote,
};
pub use rules::{Marks, Refusal, SealRecord, VoteRecord};

use sqlx::{Connection as _, SqliteConnection};
use synod_api::HashHex;
use synod_seal::SealKey;
use tokio::sync::Mutex;

use crate::data_files::{HIGH_WATER_SUFFIX, PROTECTION_FILE};
use head::Head;
use high_water::{HighWater, HighWaterFile};
use rules::{Decision, Digest, Signature, check_seal, check_vote};

/// The maximum number of keys in one database.
pub const MAX_KEYS: usize = 64;
/// The number of seals, and of votes, that pruning keeps per key. The watermarks cover older ones.
const MAX_HISTORY: u32 = 256;
/// The history is pruned on every database change whose number is a multiple of this.
const PRUNE_INTERVAL: u64 = 64;

/// The paths of the slashing protection's files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProtectionPaths {
    /// The database.
    pub database: PathBuf,
    /// The high-water file. It belongs outside the data directory, so that restoring a backup does
    /// not roll it back.
    pub high_water: PathBuf,
}

/// Options for opening the protection database.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ProtectionOptions {
    /// Continue even if the database and the high-water file disagree or one is missing, with the
    /// higher of each remaining watermark. Dangerous: a message that neither file records can be
    /// signed again, which is slashable.
    pub accept_loss: bool,
}

/// An open protection database.
#[derive(Debug)]
pub struct Protection {
    chain_id: [u8; 32],
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    db: SqliteConnection,
    high_water: HighWaterFile,
    head: Head,
    /// Whether the high-water file was written after the database's last change.
    is_high_water_current: bool,
}

impl ProtectionPaths {
    /// Returns the default paths: the database in the data directory, and the high-water file next
    /// to that directory. If it cannot be created there, as next to a container's volume, it goes
    /// inside too.
    #[must_use]
    pub fn of_data(data: &Path) -> Self {
        let mut name = data.file_name().unwrap_or_default().to_owned();
        name.push(HIGH_WATER_SUFFIX);
        let beside = data.with_file_name(name);
        let inside = data.join("high-water");
        let is_inside = !beside.exists()
            && (inside.exists()
                || synod_service::atomic_file::private::is_creation_denied(&beside));
        Self {
            database: data.join(PROTECTION_FILE),
            high_water: if is_inside { inside } else { beside },
        }
    }

    /// Returns the path of the marker file that exists while a restore is incomplete.
    pub(crate) fn restore_marker(&self) -> PathBuf {
        self.database.with_file_name("restoring")
    }

    /// Fails if a restore has started but not completed.
    ///
    /// Correctness: a backup of both files looks consistent, so only the marker shows that its
    /// watermarks are outdated.
    pub(crate) fn check_not_restoring(&self) -> Result<(), ProtectionError> {
        let marker = self.restore_marker();
        if marker.try_exists().map_err(sqlx::Error::Io)? {
            return Err(ProtectionError::Restoring(marker));
        }
        Ok(())
    }
}

impl Protection {
    /// Opens or creates the protection database for a chain.
    ///
    /// # Errors
    /// The database belongs to another chain, or is in use, damaged, being restored, or behind the
    /// high-water file.
    pub async fn open(
        paths: &ProtectionPaths,
        chain_id: [u8; 32],
        options: ProtectionOptions,
    ) -> Result<Self, ProtectionError> {
        paths.check_not_restoring()?;
        let state = open::open(paths, chain_id, options, None).await?;
        Ok(Self {
            chain_id,
            state: Mutex::new(state),
        })
    }

    /// Rebuilds the protection from whichever of its files remain, and raises the watermarks of
    /// `keys` and of all known keys to at least `floor`. Returns the highest resulting watermarks
    /// of `keys`.
    pub(crate) async fn restore(
        paths: &ProtectionPaths,
        chain_id: [u8; 32],
        keys: &[SealKey],
        floor: Marks,
    ) -> Result<Marks, ProtectionError> {
        let options = ProtectionOptions { accept_loss: true };
        let mut state = open::open(paths, chain_id, options, Some((keys, floor))).await?;
        let mut marks = floor;
        for key in keys {
            marks = marks.merged(&marks_of(&mut state.db, key).await?);
        }
        state.db.close().await?;
        Ok(marks)
    }

    /// Reads the chain id from the high-water file, or else from the database; `None` if both are
    /// missing or damaged.
    pub(crate) async fn chain_after_loss(
        paths: &ProtectionPaths,
    ) -> Result<Option<[u8; 32]>, ProtectionError> {
        let unless_damaged = |read: Result<_, ProtectionError>| match read {
            Err(error) if error.is_damage() => Ok(None),
            read => read,
        };
        match unless_damaged(Self::chain_of(paths))? {
            None => unless_damaged(open::verify(&paths.database).await),
            known => Ok(known),
        }
    }

    /// Returns the chain that the database belongs to.
    #[must_use]
    pub fn chain_id(&self) -> &[u8; 32] {
        &self.chain_id
    }

    /// Reads the chain id from the high-water file; `None` if that file does not exist.
    ///
    /// # Errors
    /// The high-water file is damaged or cannot be read.
    pub fn chain_of(paths: &ProtectionPaths) -> Result<Option<[u8; 32]>, ProtectionError> {
        let recorded = HighWaterFile::new(&paths.high_water).read()?;
        Ok(recorded.map(|it| it.head.chain_id))
    }

    /// Adds a key that has never signed anything.
    ///
    /// # Errors
    /// The key is known, there are too many, or the disk fails.
    pub async fn register(&self, key: &SealKey) -> Result<(), ProtectionError> {
        self.change(async |tx| {
            if rows::load_marks(tx, &key.0).await?.is_some() {
                return Err(ProtectionError::KnownKey(key.to_string()));
            }
            if rows::all_marks(tx).await?.len() >= MAX_KEYS {
                return Err(ProtectionError::Full(MAX_KEYS));
            }
            rows::save_marks(tx, &key.0, &Marks::default()).await?;
            let head = advance(tx, &[b"register", &key.0]).await?;
            Ok(((), Some(head)))
        })
        .await
    }

    /// Returns a key's watermarks.
    ///
    /// # Errors
    /// The key is unknown or its row damaged.
    pub async fn marks(&self, key: &SealKey) -> Result<Marks, ProtectionError> {
        let mut state = self.state.lock().await;
        let marks = rows::load_marks(&mut state.db, &key.0).await?;
        marks.ok_or_else(|| ProtectionError::UnknownKey(key.to_string()))
    }

    /// Returns all keys with their watermarks.
    ///
    /// # Errors
    /// A row is damaged.
    pub async fn keys(&self) -> Result<Vec<(SealKey, Marks)>, ProtectionError> {
        let mut state = self.state.lock().await;
        let marks = rows::all_marks(&mut state.db).await?;
        Ok(marks.into_iter().map(|(k, it)| (SealKey(k), it)).collect())
    }

    /// Signs a seal with `sign`, and returns the signature once it is synced to disk. A repeated
    /// request returns the stored signature.
    ///
    /// # Errors
    /// The seal could be slashable, the key is unknown, or the disk fails. No signature is released
    /// then.
    pub async fn seal(
        &self,
        key: &SealKey,
        seal: &SealRecord,
        sign: impl FnOnce(&Digest) -> Signature,
    ) -> Result<Signature, ProtectionError> {
        self.change(async |tx| {
            let marks = marks_of(tx, key).await?;
            let at_slot = rows::seal_at(tx, &key.0, seal.slot, seal.round).await?;
            if let Decision::Repeat(signature) = check_seal(&marks, at_slot.as_ref(), seal)? {
                return Ok((signature, None));
            }
            let signature = sign(&seal.digest);
            let mut marks = marks.after_seal(seal);
            rows::insert_seal(tx, &key.0, seal, &signature).await?;
            let head = advance(tx, &[b"seal", &key.0, &seal.digest, &signature]).await?;
            if head.sequence.is_multiple_of(PRUNE_INTERVAL) {
                let cut = rows::prune_seals(tx, &key.0, MAX_HISTORY).await?;
                marks.low_slot = marks.low_slot.max(cut);
            }
            rows::save_marks(tx, &key.0, &marks).await?;
            Ok((signature, Some(head)))
        })
        .await
    }

    /// Signs a vote with `sign`, and returns the signature once it is synced to disk. A repeated
    /// request returns the stored signature.
    ///
    /// # Errors
    /// The vote could be slashable, the key is unknown, or the disk fails. No signature is released
    /// then.
    pub async fn vote(
        &self,
        key: &SealKey,
        vote: &VoteRecord,
        sign: impl FnOnce(&Digest) -> Signature,
    ) -> Result<Signature, ProtectionError> {
        self.change(async |tx| {
            let marks = marks_of(tx, key).await?;
            let at_target = rows::vote_for(tx, &key.0, vote.target).await?;
            let surround = rows::find_surround_vote(tx, &key.0, vote).await?;
            if let Decision::Repeat(signature) =
                check_vote(&marks, at_target.as_ref(), surround, vote)?
            {
                return Ok((signature, None));
            }
            let signature = sign(&vote.digest);
            let mut marks = marks.after_vote(vote);
            rows::insert_vote(tx, &key.0, vote, &signature).await?;
            let head = advance(tx, &[b"vote", &key.0, &vote.digest, &signature]).await?;
            if head.sequence.is_multiple_of(PRUNE_INTERVAL) {
                let cut = rows::prune_votes(tx, &key.0, MAX_HISTORY).await?;
                marks.low_target = marks.low_target.max(cut);
            }
            rows::save_marks(tx, &key.0, &marks).await?;
            Ok((signature, Some(head)))
        })
        .await
    }

    /// Exports the signing history and watermarks, to move the keys to another signer.
    ///
    /// # Errors
    /// A row is damaged.
    pub async fn export(&self) -> Result<Interchange, ProtectionError> {
        let mut state = self.state.lock().await;
        interchange::export(&mut state.db, &self.chain_id).await
    }

    /// Raises the watermarks to those of an export; unknown keys are added.
    ///
    /// # Errors
    /// The export is of another chain, or holds too many keys; then nothing is changed.
    pub async fn import(&self, document: &Interchange) -> Result<ImportReport, ProtectionError> {
        let keys = interchange::minified(document, &self.chain_id)?;
        self.change(async |tx| {
            let mut report = ImportReport::default();
            for (key, imported) in &keys {
                let known = rows::load_marks(tx, &key.0).await?;
                report.count(known.as_ref(), imported);
                let marks = known.unwrap_or_default().merged(imported);
                rows::save_marks(tx, &key.0, &marks).await?;
            }
            if rows::all_marks(tx).await?.len() > MAX_KEYS {
                return Err(ProtectionError::Full(MAX_KEYS));
            }
            let head = advance(tx, &[b"import"]).await?;
            Ok((report, Some(head)))
        })
        .await
    }

    /// Closes the database. All changes are already on disk.
    ///
    /// # Errors
    /// SQLite fails to close the connection.
    pub async fn close(self) -> Result<(), ProtectionError> {
        Ok(self.state.into_inner().db.close().await?)
    }

    /// Runs `apply` in a transaction, and returns its result once the database and the high-water
    /// file both have the change on disk.
    ///
    /// `apply` also returns the head from [`advance`], or `None` if there is nothing to commit.
    async fn change<T>(
        &self,
        apply: impl AsyncFnOnce(&mut SqliteConnection) -> Result<(T, Option<Head>), ProtectionError>,
    ) -> Result<T, ProtectionError> {
        let mut state = self.state.lock().await;
        let state = &mut *state;
        state.recover().await?;
        let mut tx = state.db.begin_with("BEGIN IMMEDIATE").await?;
        let (result, head) = apply(&mut tx).await?;
        let Some(head) = head else {
            return Ok(result);
        };
        // Correctness: whether or not the commit succeeds, the high-water file must be updated
        // before the next change.
        state.is_high_water_current = false;
        tx.commit().await?;
        state.write_high_water(head).await?;
        Ok(result)
    }
}

async fn marks_of(db: &mut SqliteConnection, key: &SealKey) -> Result<Marks, ProtectionError> {
    let marks = rows::load_marks(db, &key.0).await?;
    marks.ok_or_else(|| ProtectionError::UnknownKey(key.to_string()))
}

/// Advances the database's change counter and running hash. Call this within the change's
/// transaction.
async fn advance(db: &mut SqliteConnection, change: &[&[u8]]) -> Result<Head, ProtectionError> {
    let head = rows::load_head(db).await?;
    let head = head.ok_or(ProtectionError::Damaged { table: "head" })?;
    let head = head.after(change);
    rows::save_head(db, &head).await?;
    Ok(head)
}

impl State {
    /// After a failed change, recovers the connection and brings the high-water file up to date.
    ///
    /// Correctness: otherwise the database could get more than one change ahead of the file, and
    /// the next start would take that for an old copy of the file.
    async fn recover(&mut self) -> Result<(), ProtectionError> {
        synod_schema::recover(&mut self.db).await?;
        if self.is_high_water_current {
            return Ok(());
        }
        let head = rows::load_head(&mut self.db).await?;
        let head = head.ok_or(ProtectionError::Damaged { table: "head" })?;
        self.write_high_water(head).await
    }

    /// Writes the high-water file, once a database change is on disk.
    async fn write_high_water(&mut self, head: Head) -> Result<(), ProtectionError> {
        let marks = rows::all_marks(&mut self.db).await?;
        let marks = marks
            .into_iter()
            .map(|(k, it)| (HashHex::from_bytes(k), it));
        self.high_water.write(&HighWater {
            head,
            marks: marks.collect(),
        })?;
        self.head = head;
        self.is_high_water_current = true;
        Ok(())
    }
}
