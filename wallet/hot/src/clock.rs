//! The only source of wall-clock time in the wallet and its service. Clippy forbids the others.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

/// The clock that expiries, daily limits and stored times follow.
#[derive(Debug, Clone)]
pub struct Clock {
    offset_file: Option<Arc<Path>>,
}

impl Clock {
    /// Returns the machine's clock.
    pub fn system() -> Self {
        Self { offset_file: None }
    }

    /// Returns a clock that a test moves, also from another process: each reading adds the seconds in a file to the machine's
    /// time. They may be negative, and are 0 while the file has no number.
    pub fn with_offset_file(path: PathBuf) -> Self {
        Self {
            offset_file: Some(path.into()),
        }
    }

    /// Returns the time in Unix seconds.
    pub fn now(&self) -> u64 {
        self.since_epoch().as_secs()
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "this is the clock that is passed in"
    )]
    pub(crate) fn since_epoch(&self) -> Duration {
        let time = UNIX_EPOCH.elapsed().unwrap_or_default();
        let seconds = time
            .as_secs()
            .saturating_add_signed(self.offset_s().unwrap_or(0));
        Duration::new(seconds, time.subsec_nanos())
    }

    fn offset_s(&self) -> Option<i64> {
        let text = std::fs::read_to_string(self.offset_file.as_ref()?).ok()?;
        text.trim().parse().ok()
    }
}

#[cfg(test)]
mod tests {
    /// Clippy does not read SQL.
    #[test]
    fn no_statement_reads_the_clock_of_sqlite() {
        let mut paths = vec![std::path::PathBuf::from("src/store"), "src/store.rs".into()];
        while let Some(path) = paths.pop() {
            if path.is_dir() {
                paths.extend(path.read_dir().unwrap().map(|it| it.unwrap().path()));
                continue;
            }
            let source = std::fs::read_to_string(&path).unwrap();
            for reading in ["unixepoch()", "'now'", "'subsec'", "CURRENT_"] {
                assert!(!source.contains(reading), "{}: {reading}", path.display());
            }
        }
    }
}
