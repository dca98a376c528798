//! What the query check needs to know about one OpenAPI operation.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use utoipa::__dev::{SchemaReferences, Tags};
use utoipa::openapi::path::Operation;
use utoipa::openapi::{RefOr, Schema};

/// The tags of the routes that ignore unknown names. Those of Esplora and mempool.space, with its Lightning explorer, do
/// as their originals. Those of peers are called by newer releases during a rolling upgrade.
const TOLERANT_TAGS: [&str; 4] = ["esplora", "mempool-v1", "lightning", "p2p"];
/// Filters with two spellings. An operation that has all names of one accepts the other, so a lone `from`, which is a
/// height, has no synonym.
const SPELLINGS: [[&[&str]; 2]; 2] = [
    [&["since", "until"], &["from", "to"]],
    [&["state"], &["status"]],
];
/// The two names of the state before a block.
const PENDING: [&str; 2] = ["pending", "unconfirmed"];
/// How many levels of a body are searched for fields, as in `recipients[0].address`.
const MAX_DEPTH: usize = 3;

/// For `routes!`: the names that an operation accepts.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct QueryRules {
    /// Whether it ignores unknown names.
    pub(super) is_tolerant: bool,
    /// Its query parameters, with the values of those that are enumerations.
    pub(super) parameters: BTreeMap<String, Vec<Value>>,
    /// Other names of its parameters, each with the operation's own.
    pub(super) synonyms: Vec<(&'static str, &'static str)>,
    pub(super) takes_body: bool,
    /// The names of the fields of its JSON body, for hints.
    pub(super) fields: BTreeSet<String>,
}

impl QueryRules {
    /// Reads the description of a handler.
    pub fn of<P: utoipa::Path + SchemaReferences + Tags<'static>>(_operation: &P) -> Self {
        Self {
            is_tolerant: P::tags().iter().any(|it| TOLERANT_TAGS.contains(it)),
            ..Self::new(&P::operation(), P::schemas)
        }
    }

    /// Returns the rules of a route that reads these parameters and no body.
    pub(super) fn of_parameters(names: &[&str]) -> Self {
        let parameters = names.iter().map(|&it| (it.to_owned(), Vec::new()));
        Self {
            parameters: parameters.collect(),
            ..Self::default()
        }
    }

    fn new(operation: &Operation, add_schemas: fn(&mut Schemas)) -> Self {
        let mut schemas = Vec::new();
        add_schemas(&mut schemas);
        let mut rules = Self {
            takes_body: operation.request_body.is_some(),
            ..Self::default()
        };
        for parameter in items(&json!(operation.parameters)).filter(|it| it["in"] == "query") {
            let parts = parts(&parameter["schema"], &schemas);
            let values = parts.iter().flat_map(|it| items(&it["enum"])).cloned();
            let name = parameter["name"].as_str().unwrap_or_default();
            rules.parameters.insert(name.to_owned(), values.collect());
        }
        let has = |name: &&str| rules.parameters.contains_key(*name);
        for (own, other) in SPELLINGS.into_iter().flat_map(|[a, b]| [(a, b), (b, a)]) {
            if own.iter().all(has) && !other.iter().any(has) {
                rules
                    .synonyms
                    .extend(other.iter().copied().zip(own.iter().copied()));
            }
        }
        if let Some(body) = json!(operation.request_body)["content"].get("application/json") {
            // The wallet service adds it to the descriptions of spends later. Any other body refuses it.
            rules.fields.insert("dry_run".to_owned());
            rules.add_fields(&body["schema"], &schemas);
        }
        rules
    }

    fn add_fields(&mut self, body: &Value, schemas: &Schemas) {
        let mut level = vec![body.clone()];
        for _ in 0..MAX_DEPTH {
            let outer = std::mem::take(&mut level);
            for part in outer.iter().flat_map(|it| parts(it, schemas)) {
                level.extend(part.get("items").cloned());
                for (name, field) in part["properties"].as_object().into_iter().flatten() {
                    self.fields.insert(name.clone());
                    level.push(field.clone());
                }
            }
        }
    }

    /// Returns the operation's spelling of a filter's value.
    pub(super) fn own_value<'a>(&self, name: &str, value: &'a str) -> &'a str {
        let has = |value: &&str| self.parameters[name].iter().any(|it| it == value);
        if has(&value) || !PENDING.contains(&value) {
            return value;
        }
        PENDING.into_iter().find(has).unwrap_or(value)
    }
}

type Schemas = Vec<(String, RefOr<Schema>)>;

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// Returns a schema and those that it is composed of, with references resolved.
fn parts(schema: &Value, schemas: &Schemas) -> Vec<Value> {
    if let Some((_, name)) = schema["$ref"].as_str().and_then(|it| it.rsplit_once('/')) {
        let named = schemas.iter().find(|it| it.0 == name);
        return named.map_or_else(Vec::new, |it| parts(&json!(it.1), schemas));
    }
    let inner = ["allOf", "oneOf", "anyOf"]
        .into_iter()
        .flat_map(|it| items(&schema[it]));
    inner
        .flat_map(|it| parts(it, schemas))
        .chain([schema.clone()])
        .collect()
}
