//! Adds what a reader needs to a written document: a walkthrough, sections, notes, error codes and examples.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::Error as _;
use serde_json::{Value, json};
use utoipa::Modify;
use utoipa::openapi::OpenApi;

use super::examples::{self, Recorded};

/// The extension that carries a guide until its document is written, so that startup parses nothing.
const EXTENSION: &str = "x-guide";

/// The guide to a service's API, for `modifiers(...)` of its `#[openapi]`. `openapi/README.md` describes the files.
#[derive(Clone, Copy, Debug)]
pub struct Guide {
    text: &'static str,
    examples: &'static str,
}

impl Guide {
    /// Takes the contents of `openapi/guides/NAME.toml` and `openapi/examples/NAME.json`.
    #[must_use]
    pub const fn new(text: &'static str, examples: &'static str) -> Self {
        Self { text, examples }
    }
}

impl Modify for Guide {
    fn modify(&self, document: &mut OpenApi) {
        let extensions = document.extensions.get_or_insert_default();
        extensions.insert(EXTENSION.to_owned(), json!([self.text, self.examples]));
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GuideFile {
    walkthrough: String,
    /// The page groups operations by these. Tags cannot change, because they name the modules of generated clients.
    sections: Value,
    #[serde(default)]
    notes: Vec<Note>,
}

/// Additions to the documentation of some operations.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Note {
    /// Operation ids, tags, names of headers, or parts of paths that start with a slash.
    operations: Vec<String>,
    description: Option<String>,
    /// Sentences that name error codes, by status.
    errors: BTreeMap<String, String>,
    /// The handler ignores the media type of its text body. Some generated clients can only send it as bytes.
    accepts_bytes: bool,
}

/// Returns the operation ids of the guide's first section, "Start here"; `None` if the document has no valid guide.
pub(crate) fn start_here(document: &OpenApi) -> Option<Vec<String>> {
    let text = document.extensions.as_ref()?.get(EXTENSION)?[0].as_str()?;
    let guide: GuideFile = toml::from_str(text).ok()?;
    Vec::deserialize(&guide.sections[0]["operations"]).ok()
}

/// Applies the guide of a document, if it has one.
pub(super) fn apply(document: &mut Value) -> Result<(), serde_json::Error> {
    let Some(files) = document.as_object_mut().and_then(|it| it.remove(EXTENSION)) else {
        return Ok(());
    };
    let [text, recorded]: [String; 2] = serde_json::from_value(files)?;
    let guide: GuideFile = toml::from_str(&text).map_err(serde_json::Error::custom)?;
    let mut recorded: BTreeMap<String, Recorded> = serde_json::from_str(&recorded)?;
    add_paragraph(&mut document["info"], &guide.walkthrough);
    document["x-sections"] = guide.sections;
    let mut paths = document["paths"].take();
    for (path, methods) in paths.as_object_mut().into_iter().flatten() {
        for (_, operation) in methods.as_object_mut().into_iter().flatten() {
            let id = operation["operationId"].as_str().unwrap_or_default();
            let example = recorded.remove(id).unwrap_or_default();
            examples::add(operation, &example, document);
            for note in &guide.notes {
                if note.selects(path, operation) {
                    note.add_to(operation);
                }
            }
        }
    }
    document["paths"] = paths;
    Ok(())
}

impl Note {
    fn selects(&self, path: &str, operation: &Value) -> bool {
        self.operations.iter().map(String::as_str).any(|it| {
            let is_in_path = it.starts_with('/') && path.contains(it);
            let mut parameters = operation["parameters"].as_array().into_iter().flatten();
            let is_header = parameters.any(|one| one["in"] == "header" && one["name"] == it);
            is_in_path || is_header || operation["operationId"] == it || operation["tags"][0] == it
        })
    }

    fn add_to(&self, operation: &mut Value) {
        if let Some(text) = &self.description {
            add_paragraph(operation, text);
        }
        for (status, text) in &self.errors {
            if let Some(response) = operation["responses"].get_mut(status) {
                add_paragraph(response, text);
            }
        }
        if self.accepts_bytes {
            operation["requestBody"]["content"]["application/octet-stream"] =
                json!({"schema": {"type": "string", "format": "binary"}});
        }
    }
}

fn add_paragraph(described: &mut Value, text: &str) {
    let before = described["description"].as_str().unwrap_or_default();
    let joined = format!("{before}\n\n{text}");
    described["description"] = joined.trim().into();
}
