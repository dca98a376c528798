//! Example responses for the OpenAPI document, recorded from a running explorer.
//!
//! `examples.json` holds them by operation id. A test repeats each request, and rewrites the file when the document is
//! regenerated.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::Value;
use utoipa::openapi::RefOr;
use utoipa::openapi::path::Operation;

static EXAMPLES: LazyLock<BTreeMap<String, Value>> = LazyLock::new(|| {
    // A test reads the same text, so it is an object.
    serde_json::from_str(include_str!("examples.json")).unwrap_or_default()
});

/// Adds the example response of an operation in its description.
pub(super) fn show(operation: &mut Operation) {
    let name = operation.operation_id.as_deref().unwrap_or_default();
    let Some(RefOr::T(response)) = operation.responses.responses.get_mut("200") else {
        return;
    };
    if let Some(RefOr::T(content)) = response.content.values_mut().next() {
        content.example = EXAMPLES.get(name).cloned();
    }
}
