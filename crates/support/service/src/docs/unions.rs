//! Rewrites a union with common fields, which `#[serde(flatten)]` of an enum produces, as a union of plain objects.
//! Python client generators drop a schema that has `oneOf` inside `allOf`, and everything that refers to it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

/// Rewrites all such schemas of a document.
pub(super) fn inline(document: &mut Value) {
    let mut unions = Vec::new();
    let schemas = document["components"]["schemas"].as_object();
    for (name, schema) in schemas.into_iter().flatten() {
        if schema["allOf"].is_array() {
            unions.push((name.clone(), variants(schema, document)));
        }
    }
    for (name, all) in unions {
        let is_union = all.len() > 1 && all.iter().all(|it| it["type"] == "object");
        if is_union && let Value::Object(schema) = &mut document["components"]["schemas"][name] {
            schema.remove("allOf");
            schema.insert("oneOf".to_owned(), all.into());
        }
    }
}

/// Follows a reference within a document.
pub(super) fn resolve<'a>(schema: &'a Value, document: &'a Value) -> &'a Value {
    let pointer = schema["$ref"].as_str().and_then(|it| it.strip_prefix('#'));
    let target = pointer.and_then(|it| document.pointer(it));
    target.unwrap_or(schema)
}

/// Lists the alternatives that a schema allows, each with all its fields.
fn variants(schema: &Value, document: &Value) -> Vec<Value> {
    let schema = resolve(schema, document);
    if let Some(choices) = schema["oneOf"].as_array() {
        let nested = choices.iter().flat_map(|it| variants(it, document));
        return nested.collect();
    }
    let parts = schema["allOf"].as_array().into_iter().flatten();
    let merged = parts
        .map(|it| variants(it, document))
        .reduce(|left, right| {
            let mut pairs = Vec::new();
            for first in &left {
                pairs.extend(right.iter().map(|second| merge(first, second)));
            }
            pairs
        });
    merged.unwrap_or_else(|| vec![schema.clone()])
}

/// Returns an object with the fields of both, preferring those of the first; null unless both are objects.
fn merge(first: &Value, second: &Value) -> Value {
    if first["type"] != "object" || second["type"] != "object" {
        return Value::Null;
    }
    let mut merged = first.clone();
    for (name, field) in second["properties"].as_object().into_iter().flatten() {
        if first["properties"].get(name).is_none() {
            merged["properties"][name] = field.clone();
        }
    }
    let lists = [first["required"].as_array(), second["required"].as_array()];
    let names = lists.into_iter().flatten().flatten();
    let required: BTreeSet<&str> = names.filter_map(Value::as_str).collect();
    merged["required"] = json!(required);
    merged
}
