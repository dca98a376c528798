//! The one token that all services of a network accept.

use std::path::Path;

use anyhow::{Context as _, Result};
use synod_primitives::{hex, tagged_hash};
use synod_service::Token;

use super::layout::CONTROL_TOKEN_FILE;
use super::secrets::write_private;
use super::service_files::service_entries;
use super::snapshots::{self, FOLDERS};

/// Makes a token that of the network in a data directory.
///
/// Security: the services and the snapshots have copies of the previous token, which would stay valid or come back with
/// a revert. The network's own file is written last, so that the next start completes an interrupted replacement.
///
/// # Errors
/// A file cannot be used.
pub(crate) fn replace(data: &Path, token: &Token) -> Result<()> {
    let own = data.join(CONTROL_TOKEN_FILE);
    if own.exists() {
        let previous = of_network(data)?;
        if previous.reveal() == token.reveal() {
            return Ok(());
        }
        let snapshots = snapshots::folders(data)?.into_iter();
        for root in snapshots.map(|it| data.join(it)).chain([data.to_owned()]) {
            for folder in FOLDERS {
                for file in service_entries(&root, folder)? {
                    replace_copy(&root.join(file), &previous, token)?;
                }
            }
        }
    }
    write_private(&own, token.reveal())
}

fn replace_copy(file: &Path, previous: &Token, token: &Token) -> Result<()> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    if !name.trim_end_matches(".shared").ends_with("token") {
        return Ok(());
    }
    let text =
        synod_input::read_text(file).with_context(|| format!("reading {}", file.display()))?;
    if text.trim() == previous.reveal() {
        write_private(file, token.reveal())?;
    }
    Ok(())
}

/// Returns the key that the nodes require of a handshake under `--listen` (ADR 42). It does not reveal the token.
///
/// # Errors
/// The token's file cannot be used.
pub(crate) fn peer_key(data: &Path) -> Result<Token> {
    let token = of_network(data)?;
    let key = tagged_hash("synod/up/peers", &[token.reveal().as_bytes()]);
    Token::from_text(&hex::encode(key)).context("a hash is a valid token")
}

/// Reads the token of the network in a data directory, or makes it. It is the control API's own token.
///
/// # Errors
/// Its file cannot be used.
pub(crate) fn of_network(data: &Path) -> Result<Token> {
    Ok(Token::load_or_create(&data.join(CONTROL_TOKEN_FILE))?)
}

/// Makes the service with this token file accept the network's token, and returns the service's token.
///
/// The two differ only where the service had a token before, which stays valid.
///
/// # Errors
/// One of the files cannot be used.
pub(crate) fn of_service(data: &Path, token_file: &Path) -> Result<Token> {
    let folder = token_file.parent().unwrap_or(data);
    let created = synod_service::atomic_file::private::create_directory(folder);
    created.with_context(|| format!("creating {}", folder.display()))?;
    Ok(of_network(data)?.share(token_file)?)
}
