//! What all commands print in the same way: lines of output, the JSON document of `--json`, the short help, exit codes, and URLs without passwords.
//!
//! It is a crate of its own because the cold wallet may not depend on `synod-api`.

mod exit;
pub mod help;
mod paths;
mod redact;
mod values;
mod wrap;

use std::{
    fmt::Arguments,
    io::{self, ErrorKind, Write as _},
};

pub use exit::Exit;
pub use redact::{error_text, redact_passwords, report_failure};
use serde_json::{Value, json};
pub use wrap::{UNBROKEN_SPACE, wrap};

const SCHEMA_VERSION: u32 = 1;

/// Returns the document of a command's result. A failed command may still have `data`.
#[must_use]
pub fn envelope(data: Option<&Value>, warnings: &[String], error: Option<&Value>) -> Value {
    json!({
        "schema_version": SCHEMA_VERSION,
        "ok": error.is_none(),
        "data": data,
        "warnings": warnings,
        "error": error,
    })
}

/// As `println!`, but a closed pipe, as with `head`, is not a failure of the command.
#[macro_export]
macro_rules! outln {
    ($($text:tt)+) => {
        $crate::print_line(format_args!($($text)+))
    };
}

/// Prints a line for [`outln!`]. If it cannot be written, as on a full disk, the process ends with exit code 1.
pub fn print_line(line: Arguments<'_>) {
    if let Err(error) = writeln!(io::stdout(), "{line}")
        && error.kind() != ErrorKind::BrokenPipe
    {
        report_failure(format_args!("cannot write to standard output: {error}"));
        std::process::exit(1);
    }
}

/// As `eprintln!`, which panics if standard error is closed. Here the line is lost, and the command goes on.
#[macro_export]
macro_rules! errln {
    ($($text:tt)+) => {
        $crate::print_note(format_args!($($text)+))
    };
}

/// Prints a line for [`errln!`].
pub fn print_note(line: Arguments<'_>) {
    let _ = writeln!(io::stderr(), "{line}");
}
