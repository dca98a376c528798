//! Files, standard input and output, and prompts.

use std::{
    fs::{File, OpenOptions},
    io::{self, BufRead, IsTerminal, Read, Write},
    path::Path,
};

use synod_atomic_file::{AtomicFile, private};
use synod_wallet_core::{
    psbt::{self, MAX_PSBT_BYTES, PsbtError},
    text,
};
use zeroize::Zeroizing;

pub use crate::secret_prompt::restore_terminal;
use crate::{
    exit::{Exit, Failure},
    secret_prompt,
};

/// The controlling terminal of the process.
pub(crate) const TERMINAL: &str = "/dev/tty";

/// Reads a file, or standard input for `-`, up to a limit in bytes.
///
/// # Errors
/// When it does not exist, cannot be read or is longer.
pub fn read_input(name: &str, limit: usize) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let most = limit as u64 + 1;
    let read = if name == "-" {
        io::stdin().lock().take(most).read_to_end(&mut bytes)
    } else {
        File::open(name).and_then(|file| file.take(most).read_to_end(&mut bytes))
    };
    read.map_err(|e| input_failure(name, &e))?;
    if bytes.len() > limit {
        return Err(Failure::new(
            Exit::InvalidData,
            "file-too-large",
            format!("{name} is larger than {limit} bytes"),
        ));
    }
    Ok(bytes)
}

/// As [`read_input`], for a PSBT or transaction. On a terminal it prompts, because line editing would truncate a long paste.
///
/// # Errors
/// As [`read_input`], and on Ctrl-C.
pub fn read_or_paste(name: &str, limit: usize) -> Result<Vec<u8>, Failure> {
    if name != "-" || !is_interactive() || File::open(TERMINAL).is_err() {
        return read_input(name, limit);
    }
    let is_partial = |text: &str| {
        !matches!(
            psbt::decode(text.as_bytes()),
            Ok(_) | Err(PsbtError::NoMagic)
        )
    };
    let prompt = "Paste, then press Enter (the text is not shown): ";
    let text = secret_prompt::read(prompt, limit.min(MAX_PSBT_BYTES), is_partial)?;
    Ok(text.as_bytes().to_vec())
}

/// Reads a text file, or standard input for `-`.
///
/// # Errors
/// As [`read_input`], and when it is neither UTF-8 nor UTF-16.
pub fn read_text(name: &str, limit: usize) -> Result<String, Failure> {
    let bytes = Zeroizing::new(read_input(name, limit)?);
    text::decode(&bytes)
        .map_err(|e| Failure::new(Exit::InvalidData, "not-text", format!("{name}: {e}")))
}

/// Reads a secret text from a file, or without one from a hidden prompt.
///
/// Security: no message repeats the file's name, which may be the secret given by mistake.
///
/// # Errors
/// When the file cannot be read, or there is no terminal.
pub fn read_secret_text(
    file: Option<&str>,
    prompt: &str,
    limit: usize,
) -> Result<Zeroizing<String>, Failure> {
    match file {
        Some(file) => read_text(file, limit)
            .map(Zeroizing::new)
            .map_err(|failure| {
                let message =
                    failure
                        .message()
                        .replacen(&text::displayable(file), "the key file", 1);
                Failure::new(failure.exit(), failure.code(), message)
            }),
        None if is_interactive() => secret_prompt::read(prompt, limit, |_| false),
        None => {
            let message = "cannot prompt for the key: there is no terminal";
            Err(Failure::new(Exit::Usage, "key-needed", message))
        }
    }
}

/// Writes a result file that only its owner can read; it must not exist unless `force` is set.
///
/// Security: any PSBT or transaction may hold the secret of a swap. An existing file is replaced instead of rewritten, because
/// others may be able to read it, or have it open.
///
/// # Errors
/// When it exists or cannot be written.
pub fn write_output(path: &Path, bytes: &[u8], force: bool) -> Result<(), Failure> {
    let written = match path.canonicalize() {
        Ok(old) if force && old.is_file() => {
            AtomicFile::private_with(&old, bytes).and_then(|file| file.commit().map(drop))
        }
        _ => write_in_place(private::options(), path, bytes, force),
    };
    written.map_err(|error| output_failure(path, &error))
}

/// As [`write_output`], for content that can never be secret: the umask decides who can read the file.
///
/// # Errors
/// When the file exists or cannot be written.
pub fn write_public(path: &Path, source: impl Read, force: bool) -> Result<(), Failure> {
    write_in_place(File::options(), path, source, force)
        .map_err(|error| output_failure(path, &error))
}

fn write_in_place(
    mut options: OpenOptions,
    path: &Path,
    mut source: impl Read,
    force: bool,
) -> io::Result<()> {
    options
        .write(true)
        .create(true)
        .create_new(!force)
        .truncate(force);
    let mut file = options.open(path)?;
    io::copy(&mut source, &mut file)?;
    // A pipe or a terminal cannot be synced.
    if file.metadata()?.is_file() {
        file.sync_all()?;
    }
    Ok(())
}

fn output_failure(path: &Path, error: &io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::AlreadyExists => file_exists(path),
        _ => Failure::new(
            Exit::Internal,
            "file-io",
            format!("{}: {error}", path.display()),
        ),
    }
}

/// Refuses a file that [`write_output`] would refuse, before the user is asked for anything.
///
/// # Errors
/// When the file exists and may not be overwritten.
pub fn check_output(path: Option<&Path>, force: bool) -> Result<(), Failure> {
    let taken = path.filter(|it| !force && it.symlink_metadata().is_ok());
    taken.map_or(Ok(()), |path| Err(file_exists(path)))
}

/// Returns the refusal to overwrite an output file.
pub(crate) fn file_exists(path: &Path) -> Failure {
    let message = format!("{} already exists", path.display());
    Failure::new(Exit::Refused, "file-exists", message)
        .hint("choose another name with -o, or overwrite the file with --force")
}

/// Returns whether standard input is a terminal.
pub fn is_interactive() -> bool {
    io::stdin().is_terminal()
}

/// Returns whether the user can be prompted: on standard input, or on the controlling terminal where standard input
/// carries data, such as a PSBT or the password.
pub fn can_prompt(is_stdin_taken: bool) -> bool {
    is_interactive()
        || (is_stdin_taken && io::stderr().is_terminal() && File::open(TERMINAL).is_ok())
}

/// Prompts for confirmation on the terminal; the prompt goes to standard error.
///
/// # Errors
/// When the user does not confirm.
pub fn confirm(question: &str) -> Result<(), Failure> {
    // An answer to a question that was not shown confirms nothing.
    let asked = write!(io::stderr(), "{question} [y/N] ");
    let mut line = String::new();
    let read = if let Err(error) = asked {
        Err(error)
    } else if is_interactive() {
        io::stdin().lock().take(64).read_line(&mut line)
    } else {
        File::open(TERMINAL).and_then(|it| io::BufReader::new(it).take(64).read_line(&mut line))
    };
    if read.is_ok() && matches!(line.trim().to_ascii_lowercase().as_str(), "y" | "yes") {
        return Ok(());
    }
    Err(Failure::new(
        Exit::Refused,
        "not-confirmed",
        "not confirmed; nothing was done",
    ))
}

pub(crate) fn input_failure(name: &str, error: &io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::NotFound => Failure::new(
            Exit::NotFound,
            "file-not-found",
            format!("{name} does not exist"),
        ),
        _ => Failure::new(Exit::Internal, "file-io", format!("{name}: {error}")),
    }
}
