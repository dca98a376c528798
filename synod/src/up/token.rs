//! The one token that all services of a network accept.

use std::path::Path;

use anyhow::{Context as _, Result};
use synod_service::Token;

use crate::layout::CONTROL_TOKEN_FILE;

/// Reads the token of the network in a data directory, or makes it. It is the control API's own token.
///
/// # Errors
/// Its file cannot be used.
pub(super) fn of_network(data: &Path) -> Result<Token> {
    Ok(Token::load_or_create(&data.join(CONTROL_TOKEN_FILE))?)
}

/// Makes the service with this token file accept the network's token, and returns the service's token.
///
/// The two differ only where the service had a token before, which stays valid.
///
/// # Errors
/// One of the files cannot be used.
pub(super) fn of_service(data: &Path, token_file: &Path) -> Result<Token> {
    let folder = token_file.parent().unwrap_or(data);
    let created = synod_service::atomic_file::private::create_directory(folder);
    created.with_context(|| format!("creating {}", folder.display()))?;
    Ok(of_network(data)?.share(token_file)?)
}
