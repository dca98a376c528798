//! Exit codes and command failures.

use std::fmt;

use serde_json::{Value, json};
use synod_api::ClientError;
use synod_api::problem::code::STORAGE_FULL;
pub use synod_cli_output::Exit;

use crate::output::CommandOutput;

/// Why a command failed.
#[derive(Debug)]
pub struct Failure {
    exit: Exit,
    code: String,
    message: String,
    hint: Option<String>,
    output: Option<Box<CommandOutput>>,
}

impl Failure {
    /// Makes a failure with its stable code and a sentence without its full stop.
    pub fn new(exit: Exit, code: &str, message: impl fmt::Display) -> Self {
        Self {
            exit,
            code: code.to_owned(),
            message: synod_cli_output::error_text(message),
            hint: None,
            output: None,
        }
    }

    /// Describes what went wrong with a request; `what` names the operation that failed.
    pub fn of_request(what: &str, error: &ClientError) -> Self {
        let message = format!("{what}: {error}");
        match error {
            ClientError::Problem(problem) if !error.is_transient() => {
                let failure = Self::new(Exit::Refused, &problem.code, message);
                match &problem.hint {
                    Some(hint) => failure.hint(hint.trim_end_matches('.')),
                    None => failure,
                }
            }
            ClientError::Problem(problem) if problem.code == "stopped" => {
                Self::new(Exit::NotFound, "stopped", message)
            }
            ClientError::Problem(problem) if problem.code == STORAGE_FULL => {
                Self::new(Exit::Unreachable, STORAGE_FULL, message)
            }
            ClientError::Problem(problem) => Self {
                hint: problem
                    .hint
                    .as_deref()
                    .map(|it| it.trim_end_matches('.').to_owned()),
                ..Self::new(Exit::Unreachable, "unreachable", message)
            },
            _ => Self::new(Exit::Unreachable, "unreachable", message),
        }
    }

    /// Sets another exit code.
    #[must_use]
    pub(crate) fn with_exit(mut self, exit: Exit) -> Self {
        self.exit = exit;
        self
    }

    /// Adds what the user can do about it.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(synod_cli_output::redact_passwords(&hint.into()));
        self
    }

    /// Attaches output that is printed despite the failure.
    #[must_use]
    pub fn with_output(mut self, output: CommandOutput) -> Self {
        self.output = Some(Box::new(output));
        self
    }

    /// Returns the stable code.
    pub(crate) fn code(&self) -> &str {
        &self.code
    }

    /// Returns the sentence, without its full stop.
    pub(crate) fn message(&self) -> &str {
        &self.message
    }

    /// Returns what the user can do about it.
    pub(crate) fn own_hint(&self) -> Option<&str> {
        self.hint.as_deref()
    }

    /// Returns the exit code.
    pub fn exit(&self) -> Exit {
        self.exit
    }

    /// Returns the output that is printed despite the failure.
    pub(crate) fn output(&self) -> Option<&CommandOutput> {
        self.output.as_deref()
    }

    /// Returns the member `error` of the JSON output.
    pub(crate) fn to_json(&self) -> Value {
        json!({"code": self.code, "message": self.message, "hint": self.hint})
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        match &self.hint {
            Some(hint) => write!(f, "; {hint}"),
            None => Ok(()),
        }
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::new(Exit::Internal, "failed", format!("{error:#}"))
    }
}
