//! The endpoints of a network's last start, whose ports the next one prefers.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, Result};
use synod_api::endpoints::AllEndpoints;
use synod_api::file::FileError;

use super::layout::ENDPOINTS_FILE;

/// Reads where the services listened after the last start.
pub(crate) fn last_endpoints(data: &Path) -> Result<Option<AllEndpoints>> {
    let path = data.join(ENDPOINTS_FILE);
    let text = match synod_input::read_text(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.with_context(|| path.display().to_string())?,
    };
    match AllEndpoints::parse(&path.display().to_string(), &text) {
        Ok(endpoints) => Ok(Some(endpoints)),
        // The file is rewritten once the network is ready; only the previous ports are lost.
        Err(FileError::Damaged { .. }) => Ok(None),
        Err(error @ FileError::Newer { .. }) => Err(error.into()),
    }
}
