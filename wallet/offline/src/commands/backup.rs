//! `backup` and `restore`.

use std::{
    fs::File,
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
};

use clap::Args;
use serde_json::json;
use synod_atomic_file::{AtomicFile, Mode};
use synod_keyfile::random_bytes;
use synod_wallet_core::{dates::utc, keystore::KeystoreError};
use zeroize::Zeroizing;

use super::{PublicWallet, RECOVER_AGAIN, Session, read_public_wallet, shared::shared_with};
use crate::{
    backup::{Backup, Progress, SealedBackup, copy},
    exit::{Exit, Failure},
    hints::quote,
    home::{Home, Scratch, WalletKind, WalletName},
    io::{file_exists, input_failure},
    output::Output,
};

/// Options of `backup`.
#[derive(Debug, Clone, Args)]
pub struct BackupArgs {
    /// Output file, encrypted with the wallet's password, or with a new one for a watch-only wallet
    #[arg(long, short = 'o', value_name = "FILE")]
    pub output: PathBuf,
    /// Overwrite the file if it exists
    #[arg(long)]
    pub force: bool,
}

/// Options of `restore`.
#[derive(Debug, Clone, Args)]
pub struct RestoreArgs {
    /// The backup file
    pub file: String,
    /// Name of the restored wallet [default: its original name]
    #[arg(long, value_name = "NAME")]
    pub name: Option<String>,
}

/// A wallet that was restored.
#[derive(Debug)]
pub struct Restored {
    /// Its public data.
    pub public: PublicWallet,
    /// When its backup was made (Unix seconds).
    pub created_at: u64,
}

/// Runs `backup` in the cold wallet.
///
/// # Errors
/// When the wallet has a database, which this program cannot copy consistently; as [`PendingBackup`].
pub fn run(session: &Session, args: &BackupArgs) -> Result<Output, Failure> {
    let name = session.public_wallet()?.name;
    if session.home.database(&name).exists() {
        let message = format!(
            "wallet '{}' has a database, which the cold wallet cannot back up",
            name.as_str()
        );
        let file = quote(&args.output.to_string_lossy());
        let force = if args.force { " --force" } else { "" };
        let hint = format!("run `synod-wallet(hot) backup -o {file}{force}`");
        return Err(Failure::new(Exit::Refused, "backup-database", message).hint(hint));
    }
    PendingBackup::begin(session, args)?.write(None)
}

/// A backup that has its password and its temporary file.
pub struct PendingBackup<'a> {
    session: &'a Session,
    args: &'a BackupArgs,
    password: Zeroizing<String>,
    file: AtomicFile,
}

impl<'a> PendingBackup<'a> {
    /// Checks what can be checked before a large database is copied.
    ///
    /// # Errors
    /// When the file exists or cannot be written, or the password is missing or wrong.
    pub fn begin(session: &'a Session, args: &'a BackupArgs) -> Result<Self, Failure> {
        let password = password(session, &session.public_wallet()?)?;
        if !args.force && args.output.symlink_metadata().is_ok() {
            return Err(unwritable(&args.output, &ErrorKind::AlreadyExists.into()));
        }
        let id = u64::from_le_bytes(random_bytes().map_err(KeystoreError::from)?);
        let file = AtomicFile::create(&args.output, &format!(".{id:016x}.tmp"), Mode::Private);
        Ok(Self {
            session,
            args,
            password,
            file: file.map_err(|error| unwritable(&args.output, &error))?,
        })
    }

    /// Writes the backup of the session's wallet, with the copies of its databases if it has any.
    ///
    /// # Errors
    /// When the file exists or cannot be written.
    pub fn write(mut self, databases: Option<Scratch>) -> Result<Output, Failure> {
        let (home, path) = (&self.session.home, &self.args.output);
        let public = self.session.public_wallet()?;
        let mut backup = Backup::collect(home, &public.name, databases)?.encrypt(&self.password)?;
        let failed = |error: io::Error| unwritable(path, &error);
        let mut progress = Progress::on_stderr();
        progress.begin("encrypting", backup.size_bytes);
        copy(&mut backup, &mut self.file, &mut progress, &failed)?;
        let committed = if self.args.force {
            self.file.commit().map(drop)
        } else {
            self.file.commit_new()
        };
        committed.map_err(failed)?;
        let name = public.name.as_str();
        let data =
            json!({"name": name, "file": path.to_string_lossy(), "size_bytes": backup.size_bytes});
        let text = format!("Wallet '{name}' backed up to {}", path.display());
        Ok(Output::new(data, text).warn_all(left_out(home, &public)))
    }
}

/// Reads the password of a backup: that of the wallet's keystore, which is verified, or a new one where it has none.
fn password(session: &Session, public: &PublicWallet) -> Result<Zeroizing<String>, Failure> {
    if public.wallet_kind == WalletKind::WatchOnly {
        return session.password.read_new();
    }
    session.password.retrying(|| {
        let password = session.password.read()?;
        match session.open(&public.name, &password) {
            Ok(_) => Ok(password),
            Err(error @ KeystoreError::BadPassword) => Err(Failure::from(error).hint(format!(
                "a backup takes the password of wallet '{}', not a new one; if you have forgotten it, {RECOVER_AGAIN}",
                public.name.as_str()
            ))),
            Err(error) => Err(error.into()),
        }
    })
}

fn unwritable(path: &Path, error: &io::Error) -> Failure {
    if error.kind() == ErrorKind::AlreadyExists {
        return file_exists(path);
    }
    let message = format!("cannot write {}: {error}", path.display());
    Failure::new(Exit::Internal, "file-io", message)
}

/// Returns a warning for each shared wallet that this one signs for: it needs a backup of its own.
pub fn left_out(home: &Home, public: &PublicWallet) -> Vec<String> {
    let shared = shared_with(home, public).into_iter();
    let warnings = shared.map(|shared| {
        format!(
            "this wallet signs for the shared wallet '{}', which needs a backup of its own",
            shared.as_str()
        )
    });
    warnings.collect()
}

/// Runs `restore`.
///
/// # Errors
/// When the file is no backup, the password is wrong, or the name is taken.
pub fn restore(session: &Session, args: &RestoreArgs) -> Result<Restored, Failure> {
    let sealed = SealedBackup::read(open_input(&args.file)?)?;
    let password = &session.password;
    let secret = password.retrying(|| sealed.unlock(&password.read()?))?;
    let (backup, home) = (sealed.open(secret)?, &session.home);
    let name = home.free_name(args.name.as_deref().unwrap_or(backup.name.as_str()));
    let name =
        name.map_err(|failure| failure.hint("--name NAME restores it under another name"))?;
    let created_at = backup.created_at;
    home.insert(&name, backup.unpack(home, &mut Progress::on_stderr())?)?;
    let (name, wallet_kind) = home.find(Some(name.as_str()))?;
    Ok(Restored {
        public: read_public_wallet(home, name, wallet_kind)?,
        created_at,
    })
}

/// Opens a file, or standard input for `-`.
fn open_input(name: &str) -> Result<Box<dyn Read + Send>, Failure> {
    if name == "-" {
        return Ok(Box::new(io::stdin()));
    }
    let file = File::open(name).map_err(|error| {
        let failure = input_failure(name, &error);
        if failure.exit() != Exit::NotFound || WalletName::parse(name).is_err() {
            return failure;
        }
        failure.hint(format!(
            "restore reads a backup file; for seed words, use `synod-wallet create {name} --recover`"
        ))
    })?;
    Ok(Box::new(file))
}

/// Returns what a wallet from a backup of this time (Unix seconds) does not know, as a warning.
pub fn age_note(created_at: u64) -> String {
    format!(
        "the wallet is restored as of {}: it lacks later request ids, labels and contracts, and may generate later addresses again",
        utc(created_at)
    )
}

/// Returns the output for a restored wallet.
pub fn restored_output(restored: &Restored) -> Output {
    let public = &restored.public;
    let data = json!({
        "name": public.name.as_str(), "type": public.descriptors.kind(),
        "watch_only": public.wallet_kind == WalletKind::WatchOnly, "backup_created_at": restored.created_at,
    });
    let text = format!("Wallet '{}' restored.", public.name.as_str());
    Output::new(data, text).warn(age_note(restored.created_at))
}
