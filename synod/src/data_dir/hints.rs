//! How messages name a data directory.

use std::path::Path;

/// Returns ` --data DIR`, quoted for a shell.
pub(crate) fn data_option(data: &Path) -> String {
    let path = data.to_string_lossy();
    format!(" --data {}", shlex::try_quote(&path).unwrap_or_default())
}

/// Returns the ways to get a new network when a directory holds another.
pub(crate) fn start_afresh(data: &Path) -> String {
    format!(
        "choose another directory with --data, or erase that network and its wallets with `synod down --delete{}`",
        data_option(data)
    )
}
