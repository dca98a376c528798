//! `backup` and `restore`.

use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use synod_keyfile::{PrivateFileError, create_private_file, replace_private_file};
use synod_wallet_core::dates::utc;

use super::{PublicWallet, Session, read_public_wallet, shared::shared_with};
use crate::{
    backup::{Backup, MAX_BACKUP_BYTES},
    exit::{Exit, Failure},
    hints::quote,
    home::{Home, WalletKind, WalletName},
    io::read_input,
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
/// When the wallet has a database, which this program cannot copy consistently; as [`write()`].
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
    let password = password(session)?;
    write(session, args, None, &password)
}

/// Reads the password of a backup: that of the wallet's keystore, which is verified, or a new one where it has none.
///
/// # Errors
/// When it is missing or wrong.
pub fn password(session: &Session) -> Result<zeroize::Zeroizing<String>, Failure> {
    let public = session.public_wallet()?;
    if public.wallet_kind == WalletKind::WatchOnly {
        return session.password.read_new();
    }
    session.password.retrying(|| {
        let password = session.password.read()?;
        session.open(&public.name, &password)?;
        Ok(password)
    })
}

/// Writes the backup of the session's wallet, with a copy of its database if it has one.
///
/// # Errors
/// When the file exists or cannot be written.
pub fn write(
    session: &Session,
    args: &BackupArgs,
    database: Option<Vec<u8>>,
    password: &str,
) -> Result<Output, Failure> {
    let public = session.public_wallet()?;
    let bytes = Backup::collect(&session.home, &public.name, database)?.encrypt(password)?;
    let (name, path) = (public.name.as_str(), args.output.display());
    let written = if args.force {
        replace_private_file(&args.output, &bytes)
    } else {
        create_private_file(&args.output, &bytes)
    };
    written.map_err(|error| match error {
        PrivateFileError::Exists(_) => {
            let message = format!("{path} already exists");
            Failure::new(Exit::Refused, "file-exists", message).hint("--force overwrites it")
        }
        other => Failure::new(
            Exit::Internal,
            "file-io",
            format!("cannot write {path}: {other}"),
        ),
    })?;
    let data =
        json!({"name": name, "file": args.output.to_string_lossy(), "size_bytes": bytes.len()});
    let output = Output::new(data, format!("Wallet '{name}' backed up to {path}"));
    Ok(output.warn_all(left_out(&session.home, &public)))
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
    let bytes = read_input(&args.file, MAX_BACKUP_BYTES).map_err(|failure| {
        if failure.exit() != Exit::NotFound || WalletName::parse(&args.file).is_err() {
            return failure;
        }
        failure.hint(format!(
            "restore reads a backup file; for seed words, use `synod-wallet create {} --recover`",
            args.file
        ))
    })?;
    let backup = session
        .password
        .retrying(|| Backup::decrypt(&bytes, || session.password.read()))?;
    let name = args.name.as_deref().unwrap_or(backup.name.as_str());
    let name = session.home.free_name(name);
    let name =
        name.map_err(|failure| failure.hint("--name NAME restores it under another name"))?;
    restore_as(&session.home, &backup, &name)
}

/// Restores a backup under a name.
///
/// # Errors
/// As [`Backup::restore`].
pub fn restore_as(home: &Home, backup: &Backup, name: &WalletName) -> Result<Restored, Failure> {
    backup.restore(home, name)?;
    let (name, wallet_kind) = home.find(Some(name.as_str()))?;
    Ok(Restored {
        public: read_public_wallet(home, name, wallet_kind)?,
        created_at: backup.created_at,
    })
}

impl Restored {
    /// Returns what the wallet does not know, as a warning.
    pub fn age_note(&self) -> String {
        format!(
            "the wallet is restored as of {}: it lacks later request ids, labels and contracts, and may generate later addresses again",
            utc(self.created_at)
        )
    }
}

/// Returns the output for a restored wallet.
pub fn restored_output(restored: &Restored) -> Output {
    let public = &restored.public;
    let data = json!({
        "name": public.name.as_str(), "type": public.descriptors.kind(),
        "watch_only": public.wallet_kind == WalletKind::WatchOnly, "backup_created_at": restored.created_at,
    });
    let text = format!("Wallet '{}' restored.", public.name.as_str());
    Output::new(data, text).warn(restored.age_note())
}
