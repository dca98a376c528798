//! Prints the result of a check, as text or as JSON, and chooses the exit code.

use std::process::ExitCode;

use serde_json::{Value, json};
use synod_service::{envelope, errln, error_text, outln, report_failure};

/// Why the exit code is not 0.
pub(super) struct Failure {
    pub(super) exit: Exit,
    /// The cause, for scripts.
    pub(super) code: &'static str,
    pub(super) message: String,
}

/// The exit codes of failures.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Exit {
    Failed = 1,
    /// Anyone could have made up the block.
    Unproven = 3,
    /// The payment is proven, but a reorganization can still remove it.
    TooEarly = 4,
}

impl Failure {
    /// Returns the conversion of an error into a failed check.
    pub(super) fn of(code: &'static str) -> impl Fn(anyhow::Error) -> Self {
        move |error| Self {
            exit: Exit::Failed,
            code,
            message: error_text(format_args!("{error:#}")),
        }
    }
}

/// All that a check prints.
#[derive(Default)]
pub(super) struct Outcome {
    /// The lines of standard output. Scripts read them, so they stay the same between releases.
    pub(super) lines: Vec<String>,
    /// Further lines, for standard error.
    pub(super) notes: Vec<String>,
    /// What `--json` prints instead of both.
    pub(super) data: Option<Value>,
    pub(super) warnings: Vec<String>,
    pub(super) failure: Option<Failure>,
}

impl Outcome {
    pub(super) fn print(self, as_json: bool) -> ExitCode {
        if as_json {
            let failure = self.failure.as_ref();
            let error =
                failure.map(|it| json!({"code": it.code, "message": it.message, "hint": null}));
            outln!(
                "{}",
                envelope(self.data.as_ref(), &self.warnings, error.as_ref())
            );
        } else {
            self.print_text();
        }
        ExitCode::from(self.failure.map_or(0, |it| it.exit as u8))
    }

    fn print_text(&self) {
        if !self.lines.is_empty() {
            outln!("{}", self.lines.join("\n"));
        }
        for note in &self.notes {
            errln!("{note}");
        }
        for warning in &self.warnings {
            errln!("warning: {warning}");
        }
        // The first line has already said why a block is unproven.
        if let Some(failure) = self.failure.as_ref().filter(|it| it.exit != Exit::Unproven) {
            report_failure(format_args!("synod-node: {}", failure.message));
        }
    }
}
