//! A command's output: human-readable text, or one JSON document with `--json`.

use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use std::process::ExitCode;

use serde_json::Value;
use synod_wallet_core::amount::in_coins;

use crate::failure::{Exit, Failure};

/// A result in its two forms.
#[derive(Debug)]
pub struct CommandOutput {
    data: Value,
    text: String,
    /// Warnings for the user.
    warnings: Vec<String>,
}

impl CommandOutput {
    /// Creates an output from its JSON data and its human-readable text.
    pub fn new(data: Value, text: impl Into<String>) -> Self {
        Self {
            data,
            text: text.into(),
            warnings: Vec::new(),
        }
    }

    /// Adds warnings, which are shown on standard error, or under `warnings` in JSON.
    #[must_use]
    pub fn warn(mut self, warning: impl IntoIterator<Item = String>) -> Self {
        self.warnings.extend(warning);
        self
    }

    /// Rewrites the text if it goes to a terminal; scripts rely on the original.
    #[must_use]
    pub(crate) fn on_terminal(mut self, rewrite: impl FnOnce(&str) -> String) -> Self {
        if io::stdout().is_terminal() {
            self.text = rewrite(&self.text);
        }
        self
    }

    /// Returns what `--json` shows.
    pub(crate) fn into_data(self) -> Value {
        self.data
    }

    /// Returns the empty output of a command that has already printed its result.
    pub fn printed() -> Self {
        Self::new(Value::Null, "")
    }
}

/// Prints how a command ended and returns its exit code.
pub fn print(outcome: &Result<CommandOutput, Failure>, as_json: bool) -> ExitCode {
    let exit = match outcome {
        Ok(_) => Exit::Ok,
        Err(failure) => failure.exit(),
    };
    let printed = if as_json {
        print_json(outcome)
    } else {
        print_text(outcome)
    };
    match printed {
        // A closed pipe, as with `head`, is not a failure of the command.
        Err(error) if error.kind() != ErrorKind::BrokenPipe => ExitCode::FAILURE,
        _ => ExitCode::from(exit as u8),
    }
}

fn print_json(outcome: &Result<CommandOutput, Failure>) -> io::Result<()> {
    let (output, error) = match outcome {
        Ok(output) if output.data.is_null() => return Ok(()),
        Ok(output) => (Some(output), None),
        Err(failure) => (failure.output(), Some(failure.to_json())),
    };
    writeln!(io::stdout(), "{}", document(output, error.as_ref()))
}

/// Returns what `--json` prints.
pub(crate) fn document(output: Option<&CommandOutput>, error: Option<&Value>) -> Value {
    let warnings = output.map_or(&[][..], |output| &output.warnings);
    synod_cli_output::envelope(output.map(|output| &output.data), warnings, error)
}

fn print_text(outcome: &Result<CommandOutput, Failure>) -> io::Result<()> {
    let output = match outcome {
        Ok(output) => Some(output),
        Err(failure) => failure.output(),
    };
    let printed = match output.filter(|it| !it.text.is_empty()) {
        Some(output) => writeln!(io::stdout(), "{}", output.text.trim_end()),
        None => Ok(()),
    };
    for warning in output.iter().flat_map(|it| &it.warnings) {
        writeln!(io::stderr(), "note: {warning}")?;
    }
    printed.and(match outcome {
        Ok(_) => Ok(()),
        Err(failure) if io::stderr().is_terminal() => {
            writeln!(io::stderr(), "synod: {}", in_coins(&failure.to_string()))
        }
        Err(failure) => writeln!(io::stderr(), "synod: {failure}"),
    })
}
