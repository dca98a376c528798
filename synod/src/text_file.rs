//! Reading user-edited text files.

use std::fs::File;
use std::path::Path;

use crate::failure::{Exit, Failure};

/// The most bytes of such a file.
const MAX_BYTES: u64 = 4 * 1024 * 1024;

/// Reads a file as editors save it: UTF-8 or UTF-16, with any line ends.
///
/// # Errors
/// It cannot be read, is too large, or has another encoding.
pub(crate) fn read(path: &Path) -> Result<String, Failure> {
    let text = File::open(path).and_then(|it| synod_input::read_text_up_to(it, MAX_BYTES));
    text.map_err(|error| {
        let message = format!("{} cannot be read: {error}", path.display());
        Failure::new(Exit::Usage, "unreadable", message)
    })
}
