//! Reads a passphrase from a file or the terminal, never from the command line, which
//! other users can see.

use std::io::{self, IsTerminal as _};
use std::path::Path;

use synod_keyfile::{Passphrase, PrivateFileError, first_line, read_private_file};
use zeroize::Zeroizing;

use super::key_file::MAX_FILE_BYTES;

/// The reason why a passphrase could not be read.
#[derive(Debug, thiserror::Error)]
pub enum PassphraseError {
    /// The file cannot be used.
    #[error(transparent)]
    File(#[from] PrivateFileError),
    /// There is no terminal to prompt on.
    #[error(
        "cannot prompt for the passphrase: there is no terminal; specify a file with --passphrase-file"
    )]
    NoTerminal,
    /// The terminal failed.
    #[error("cannot read from the terminal: {0}")]
    Terminal(io::Error),
    /// The passphrase is empty, too long, or not valid text.
    #[error(transparent)]
    Text(#[from] synod_keyfile::PassphraseError),
    /// The confirmation does not match the passphrase.
    #[error("the two passphrases differ")]
    Differ,
}

/// Reads the passphrase of existing keys from `file`, or else prompts for it.
///
/// # Errors
/// The file is readable by other users or holds no passphrase, or there is no terminal.
pub fn read(file: Option<&Path>) -> Result<Passphrase, PassphraseError> {
    match file {
        Some(path) => {
            // Kubernetes mounts each file of a Secret as a symbolic link.
            let target = path.canonicalize().ok().filter(|_| path.is_symlink());
            let path = target.as_deref().unwrap_or(path);
            let file = Zeroizing::new(read_private_file(path, MAX_FILE_BYTES)?);
            synod_service::warn_if_public(path);
            Ok(first_line(file.as_slice())?)
        }
        None => ask("Passphrase: "),
    }
}

/// Reads the passphrase of a new key; on a terminal it prompts twice.
///
/// # Errors
/// As [`read`]; also when the two differ.
pub fn read_new(file: Option<&Path>) -> Result<Passphrase, PassphraseError> {
    if file.is_some() {
        let passphrase = read(file)?;
        synod_keyfile::refuse_nul(&passphrase)?;
        return Ok(passphrase);
    }
    let first = ask("New passphrase: ")?;
    if ask("Repeat to confirm: ")? == first {
        Ok(first)
    } else {
        Err(PassphraseError::Differ)
    }
}

fn ask(question: &str) -> Result<Passphrase, PassphraseError> {
    if !io::stdin().is_terminal() {
        return Err(PassphraseError::NoTerminal);
    }
    let text = rpassword::prompt_password(question).map_err(PassphraseError::Terminal)?;
    Ok(first_line(Zeroizing::new(text).as_bytes())?)
}
