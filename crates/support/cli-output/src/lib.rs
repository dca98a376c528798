//! What all commands print in the same way: the JSON document of `--json`, the short help, and URLs without passwords.
//!
//! It is a crate of its own because the cold wallet may not depend on `synod-api`.

pub mod help;
mod redact;
mod wrap;

pub use redact::{redact_passwords, report_failure};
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
