//! Password sources. A password is never a command line argument, which other users can see.

use std::{
    fs::File,
    io::{self, BufRead},
    path::{Path, PathBuf},
};

use clap::Args;
use synod_cli_output::errln;
use synod_keyfile::PassphraseError;
use zeroize::Zeroizing;

use crate::{
    exit::{Exit, Failure},
    io::is_interactive,
    secret_prompt,
};

/// How often a password is prompted for before a command fails.
const MAX_PROMPTS: usize = 3;

/// The sources of a password; without any it is prompted for.
#[derive(Debug, Clone, Default, Args)]
#[group(id = "password", multiple = false)]
pub struct PasswordArgs {
    /// Read the password from the first line of this file
    #[arg(long, value_name = "FILE", global = true, env = "SYNOD_WALLET_PASSWORD_FILE", conflicts_with_all = ["password_fd", "password_stdin"])]
    pub password_file: Option<PathBuf>,
    /// Read the password from the first line of this open file descriptor
    #[arg(
        long,
        value_name = "N",
        global = true,
        conflicts_with = "password_stdin"
    )]
    pub password_fd: Option<u32>,
    /// Read the password from the first line of standard input
    #[arg(long, global = true)]
    pub password_stdin: bool,
}

impl PasswordArgs {
    /// Reads the password of an existing wallet.
    ///
    /// # Errors
    /// [`Exit::Locked`] when there is no source, at once and without waiting.
    pub fn read(&self) -> Result<Zeroizing<String>, Failure> {
        match self.source()? {
            Some(password) => Ok(password),
            None => prompt("Password: "),
        }
    }

    /// Reads the password of one of several wallets; on a terminal it is named.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_for(&self, wallet: &str) -> Result<Zeroizing<String>, Failure> {
        match self.source()? {
            Some(password) => Ok(password),
            None => prompt(&format!("Password for '{wallet}': ")),
        }
    }

    /// Returns whether passwords are prompted for on the terminal.
    pub fn is_prompted(&self) -> bool {
        !self.password_stdin && self.password_fd.is_none() && self.password_file.is_none()
    }

    /// Runs something that prompts for a password, and again if that was mistyped.
    pub(crate) fn retrying<T>(
        &self,
        mut attempt: impl FnMut() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let is_mistyped =
            |failure: &Failure| matches!(failure.code(), "bad-password" | "passwords-differ");
        for _ in 1..MAX_PROMPTS {
            match attempt() {
                Err(failure) if self.is_prompted() && is_mistyped(&failure) => {
                    errln!("{failure}; try again");
                }
                outcome => return outcome,
            }
        }
        attempt()
    }

    /// Reads the password for a new wallet; on a terminal it prompts twice.
    ///
    /// # Errors
    /// As [`Self::read`], and when the two differ.
    pub fn read_new(&self) -> Result<Zeroizing<String>, Failure> {
        if let Some(password) = self.source()? {
            return check_new(password);
        }
        self.retrying(|| {
            let password = prompt("New password: ")?;
            if *prompt("Repeat to confirm: ")? == *password {
                return Ok(password);
            }
            Err(Failure::new(
                Exit::Locked,
                "passwords-differ",
                "the two passwords differ",
            ))
        })
    }

    fn source(&self) -> Result<Option<Zeroizing<String>>, Failure> {
        if self.password_stdin {
            return first_line(io::stdin().lock()).map(Some);
        }
        if let Some(fd) = self.password_fd {
            return from_file(&PathBuf::from(format!("/dev/fd/{fd}"))).map(Some);
        }
        self.password_file.as_deref().map(from_file).transpose()
    }
}

/// Reads a password from the first line of a file.
///
/// # Errors
/// [`Exit::Locked`] when it cannot be read or is empty.
pub fn from_file(path: &Path) -> Result<Zeroizing<String>, Failure> {
    let file = File::open(path)
        .map_err(|e| locked("password-file", format!("{}: {e}", path.display())))?;
    first_line(io::BufReader::new(file))
}

fn first_line(reader: impl BufRead) -> Result<Zeroizing<String>, Failure> {
    synod_keyfile::first_line(reader).map_err(invalid)
}

/// Refuses a password or passphrase that must not protect a new key.
pub(crate) fn check_new(password: Zeroizing<String>) -> Result<Zeroizing<String>, Failure> {
    synod_keyfile::refuse_nul(&password).map_err(invalid)?;
    Ok(password)
}

fn invalid(error: PassphraseError) -> Failure {
    let code = match error {
        PassphraseError::NotText | PassphraseError::Nul => "password-text",
        PassphraseError::Length => "password-length",
        PassphraseError::Unreadable(_) => "password-source",
    };
    locked(code, error.to_string().replace("passphrase", "password"))
}

/// Prompts for a secret on the terminal.
///
/// # Errors
/// [`Exit::Locked`] when there is no terminal, or nothing was typed.
pub(crate) fn prompt(question: &str) -> Result<Zeroizing<String>, Failure> {
    if !is_interactive() {
        return Err(locked(
            "password-needed",
            "cannot prompt for the wallet's password: there is no terminal",
        )
        .hint(
            "use --password-file, --password-fd, --password-stdin or SYNOD_WALLET_PASSWORD_FILE",
        ));
    }
    let password = secret_prompt::read_line(question).map_err(|error| match error.kind() {
        io::ErrorKind::Interrupted => Failure::interrupted(),
        _ => locked(
            "password-source",
            format!("cannot read from the terminal: {error}"),
        ),
    })?;
    if password.is_empty() {
        return Err(locked("empty-password", "the password must not be empty"));
    }
    Ok(password)
}

fn locked(code: &str, message: impl std::fmt::Display) -> Failure {
    Failure::new(Exit::Locked, code, message)
}

#[cfg(test)]
mod tests {
    use synod_keyfile::MAX_PASSPHRASE_BYTES;

    use super::*;

    #[test]
    fn only_the_line_end_is_cut_off() {
        let read = |bytes: &[u8]| {
            first_line(bytes)
                .map(|p| p.to_string())
                .map_err(|f| f.code().to_owned())
        };
        assert_eq!(read(b" pass word \r\nsecond"), Ok(" pass word ".to_owned()));
        assert_eq!(read(b"x"), Ok("x".to_owned()));
        assert_eq!(read(b"\n"), Err("password-length".to_owned()));
        assert_eq!(read(&[0xff, b'\n']), Err("password-text".to_owned()));
        let utf16 = "\u{feff}pass \u{10a}word\r\nsecond\r\n".encode_utf16();
        let utf16: Vec<u8> = utf16.flat_map(u16::to_le_bytes).collect();
        assert_eq!(read(&utf16), Ok("pass \u{10a}word".to_owned()));
        assert!(read(&[b'x'; MAX_PASSPHRASE_BYTES]).is_ok());
        assert_eq!(
            read(&[b'x'; MAX_PASSPHRASE_BYTES + 1]),
            Err("password-length".to_owned())
        );
    }
}
