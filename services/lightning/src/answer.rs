//! How a command ends: text for people, or one JSON document with `--json`, and the exit code.
//!
//! The document and the codes are those of `synod` and `synod-wallet`.

use std::fmt;
use std::io::{self, ErrorKind, Write as _};
use std::process::ExitCode;

use serde::Serialize;
use serde_json::{Value, json};
use synod_api::ClientError;
pub(crate) use synod_cli_output::Exit;

/// Why a command did not do what was asked.
#[derive(Debug)]
pub(crate) struct Failure {
    exit: Exit,
    code: String,
    message: String,
    hint: Option<String>,
}

impl Failure {
    /// Makes a failure with its stable code and a sentence without its full stop.
    pub(crate) fn new(exit: Exit, code: &str, message: impl fmt::Display) -> Self {
        Self {
            exit,
            code: code.to_owned(),
            message: synod_cli_output::error_text(message),
            hint: None,
        }
    }

    /// Adds what the user can do about it.
    pub(crate) fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Problem(problem) if problem.status < 500 => {
                let message = problem.detail.trim_end_matches('.');
                let exit = match problem.code.as_str() {
                    "broadcast-pending" => Exit::Timeout,
                    _ => Exit::Refused,
                };
                let mut failure = Self::new(exit, &problem.code, message);
                failure.hint = problem.hint.map(|it| it.trim_end_matches('.').to_owned());
                failure
            }
            ClientError::Connect(_) => Self::new(Exit::Unreachable, "unreachable", error).hint(
                "the node does not run; start it with `synod-lightning run`, or in a network with `synod node start`",
            ),
            other => Self::new(Exit::Unreachable, "unreachable", other),
        }
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::new(Exit::Internal, "internal", format!("{error:#}"))
    }
}

/// A result in its two forms.
pub(crate) struct Answer {
    data: Value,
    text: String,
}

impl Answer {
    /// Makes an answer of what `--json` shows and what people see.
    pub(crate) fn new(data: impl Serialize, text: impl Into<String>) -> Result<Self, Failure> {
        let data = serde_json::to_value(data).map_err(anyhow::Error::from)?;
        Ok(Self {
            data,
            text: text.into(),
        })
    }
}

/// Prints how a command ended and returns its exit code.
pub(crate) fn print(outcome: &Result<Option<Answer>, Failure>, as_json: bool) -> ExitCode {
    let printed = match outcome {
        Ok(None) => Ok(()),
        Ok(Some(answer)) if as_json => print_json(Some(&answer.data), None),
        Ok(Some(answer)) => writeln!(io::stdout(), "{}", answer.text.trim_end()),
        Err(failure) if as_json => print_json(None, Some(failure)),
        Err(failure) => {
            // Hints of the service are sentences of their own.
            let hint = failure.hint.as_ref().map(|it| {
                let is_sentence = it.starts_with(char::is_uppercase);
                let mark = if is_sentence { '.' } else { ';' };
                format!("{mark} {it}")
            });
            let hint = hint.unwrap_or_default();
            writeln!(io::stderr(), "synod-lightning: {}{hint}", failure.message)
        }
    };
    match (printed, outcome) {
        // A reader that has seen enough, such as `head`, is no failure of the command.
        (Err(error), _) if error.kind() != ErrorKind::BrokenPipe => ExitCode::FAILURE,
        (_, Err(failure)) => ExitCode::from(failure.exit as u8),
        _ => ExitCode::SUCCESS,
    }
}

fn print_json(data: Option<&Value>, failure: Option<&Failure>) -> io::Result<()> {
    let error = failure.map(|it| json!({"code": it.code, "message": it.message, "hint": it.hint}));
    let document = synod_cli_output::envelope(data, &[], error.as_ref());
    writeln!(io::stdout(), "{document}")
}
