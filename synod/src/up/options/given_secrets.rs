//! The token and the JSON-RPC password that the user can give in place of generated ones.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use synod_service::{Token, warn_if_public};

use super::args::UpArgs;
use crate::text_file;

/// The variable with the token. `synod env` never exports it, so one network's token does not become that of the next.
const TOKEN_VARIABLE: &str = "SYNOD_UP_TOKEN";
/// The variable with the JSON-RPC password.
const RPC_PASSWORD_VARIABLE: &str = "SYNOD_UP_RPC_PASSWORD";
/// The longest JSON-RPC password.
const MAX_PASSWORD_BYTES: usize = 256;

/// The secrets that the user has given for a start.
pub(in crate::up) struct GivenSecrets {
    pub(in crate::up) token: Option<Token>,
    pub(in crate::up) rpc_password: Option<String>,
}

impl GivenSecrets {
    /// Reads them from the files that the options name, or else from their variables.
    ///
    /// # Errors
    /// A file cannot be read, or a secret is invalid.
    pub(in crate::up) fn read(args: &UpArgs) -> Result<Self> {
        let token = given(args.token_file.as_deref(), TOKEN_VARIABLE)?.map(|(source, text)| {
            Token::from_text(&text).with_context(|| {
                format!(
                    "the token in {source} must have 32 to 256 ASCII characters and no space; `openssl rand -hex 32` makes one"
                )
            })
        });
        let password = given(args.rpc_password_file.as_deref(), RPC_PASSWORD_VARIABLE)?;
        if let Some((source, text)) = &password {
            // In `bitcoin.conf`, `#` begins a comment.
            let is_plain = text.bytes().all(|it| it.is_ascii_graphic() && it != b'#');
            ensure!(
                is_plain && (1..=MAX_PASSWORD_BYTES).contains(&text.len()),
                "the JSON-RPC password in {source} must have 1 to {MAX_PASSWORD_BYTES} ASCII characters, and no space or #"
            );
        }
        Ok(Self {
            token: token.transpose()?,
            rpc_password: password.map(|(_, text)| text),
        })
    }
}

/// Returns where a secret comes from, and its text. An empty variable counts as unset, as Compose passes a missing one.
fn given(file: Option<&Path>, variable: &str) -> Result<Option<(String, String)>> {
    if let Some(file) = file {
        warn_if_public(file);
        let text = text_file::read(file).map_err(|it| anyhow::anyhow!("{it}"))?;
        ensure!(!text.trim().is_empty(), "{} is empty", file.display());
        // The file may be the one that Compose reads the variable from.
        let text = text.trim().trim_start_matches(&format!("{variable}="));
        return Ok(Some((file.display().to_string(), text.to_owned())));
    }
    let text = std::env::var_os(variable).unwrap_or_default();
    let text = text.to_string_lossy().trim().to_owned();
    Ok((!text.is_empty()).then(|| (variable.to_owned(), text)))
}
