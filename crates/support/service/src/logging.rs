//! Logging to standard error, as text or JSON.

mod lossy;

use std::io::{self, IsTerminal, Write};

use serde::{Deserialize, Serialize};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::MakeWriter;

pub use self::lossy::Lossy;
use crate::redact_passwords;

/// The log format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// For people.
    #[default]
    Text,
    /// For machines: one JSON object a line.
    Json,
}

impl std::str::FromStr for LogFormat {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "text" => Ok(Self::Text),
            "json" => Ok(Self::Json),
            _ => Err("expected text or json".to_owned()),
        }
    }
}

/// Why logging could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum LoggingError {
    /// The filter is invalid.
    #[error(
        "the log filter {0:?} is not valid; write a level or a list, such as debug or info,synod_node=debug"
    )]
    Filter(String),
    /// Logging is already initialized.
    #[error("logging is already initialized")]
    Twice,
}

/// Sets up the process's log; for `main` alone. Standard output stays for results.
///
/// `filter` is a level or a list such as `info,synod_node=debug`.
///
/// # Errors
/// The filter is invalid, or logging is already initialized.
pub fn init(format: LogFormat, filter: &str) -> Result<(), LoggingError> {
    let filter = EnvFilter::try_new(filter).map_err(|_| LoggingError::Filter(filter.to_owned()))?;
    let builder = tracing_subscriber::fmt()
        // A line that cannot be written is lost. Reporting that on standard error, which is what
        // cannot be written to, would panic whichever task happened to log.
        .log_internal_errors(false)
        .with_env_filter(filter)
        .with_writer(Redacted(|| Lossy(io::stderr())));
    let result = match format {
        LogFormat::Text => builder.with_ansi(io::stderr().is_terminal()).try_init(),
        LogFormat::Json => builder.json().flatten_event(true).try_init(),
    };
    result.map_err(|_| LoggingError::Twice)
}

/// A log's destination that hides the passwords of URLs, also in the events of libraries.
#[derive(Debug)]
pub struct Redacted<W>(pub W);

impl<'a, M: MakeWriter<'a>> MakeWriter<'a> for Redacted<M> {
    type Writer = Redacted<M::Writer>;

    fn make_writer(&'a self) -> Self::Writer {
        Redacted(self.0.make_writer())
    }

    fn make_writer_for(&'a self, event: &tracing::Metadata<'_>) -> Self::Writer {
        Redacted(self.0.make_writer_for(event))
    }
}

impl<W: Write> Write for Redacted<W> {
    /// Correctness: the formatter writes each event in one call, so no URL is split.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = redact_passwords(&String::from_utf8_lossy(event));
        self.0.write_all(text.as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
