//! No write ignores a request for a dry run, however it is spelled.

use serde_json::Value;

use super::normalize;
use crate::ApiError;

pub(super) const DRY_RUN: &str = "dry_run";

pub(super) fn is_dry_run(name: &str) -> bool {
    normalize(name) == "dryrun"
}

fn asks_for_dry_run(body: &Value) -> bool {
    if let Value::Array(items) = body {
        return items.iter().any(asks_for_dry_run);
    }
    let mut fields = body.as_object().into_iter().flatten();
    fields.any(|(name, value)| {
        (is_dry_run(name) && value.as_bool() != Some(false)) || asks_for_dry_run(value)
    })
}

/// Checks a body whose unknown fields are otherwise ignored.
///
/// # Errors
/// 400 with `detail` if it asks for a dry run, as JSON or as other text.
pub fn refuse_dry_run(body: &[u8], detail: &str) -> Result<(), ApiError> {
    let is_requested = match serde_json::from_slice(body) {
        Ok(body @ (Value::Object(_) | Value::Array(_))) => asks_for_dry_run(&body),
        // Without its zero bytes, a name in UTF-16 is ASCII. Windows PowerShell saves files in that encoding.
        _ => String::from_utf8_lossy(body)
            .replace('\0', "")
            .split(|it: char| !it.is_alphanumeric() && !"_-".contains(it))
            .any(is_dry_run),
    };
    if is_requested {
        return Err(ApiError::bad_request(detail).with("field", DRY_RUN));
    }
    Ok(())
}
