//! What the query check needs to know about one OpenAPI operation.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use utoipa::__dev::SchemaReferences;
use utoipa::openapi::path::Operation;
use utoipa::openapi::{RefOr, Schema};

use super::{DRY_RUN, is_dry_run, normalize};

/// The operations that are not strict.
const EXEMPTIONS: &str = include_str!("../../../../../openapi/query-exemptions.txt");
/// Filters with two spellings. An operation that has all names of one accepts the other, so a lone `from`, which is a
/// height, has no synonym.
const SPELLINGS: [[&[&str]; 2]; 2] = [
    [&["since", "until"], &["from", "to"]],
    [&["state"], &["status"]],
];
/// The two names of the state before a block.
const PENDING: [&str; 2] = ["pending", "unconfirmed"];
/// A parameter about the connection, which is not an option of the operation itself.
const CONNECTION_OPTION: &str = "cancel_on_disconnect";
/// How many levels of a body are searched for fields, as in `recipients[0].address`.
const MAX_DEPTH: usize = 3;

/// What an operation does with an unknown parameter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Handling {
    /// It refuses the request.
    Strict,
    /// It names the parameter in a header.
    Lenient,
    /// Nothing, because another protocol defines the route.
    Unchecked,
}

impl Handling {
    fn of(package: &str, id: &str) -> Self {
        if is_listed("lenient", package, id) {
            Self::Lenient
        } else if is_listed("unchecked", package, id) {
            Self::Unchecked
        } else {
            Self::Strict
        }
    }
}

fn is_listed(kind: &str, package: &str, id: &str) -> bool {
    EXEMPTIONS.lines().any(|line| {
        let mut words = line.split(' ');
        words.next() == Some(kind) && words.next() == Some(package) && words.any(|it| it == id)
    })
}

/// For `routes!`: the names that an operation accepts.
#[doc(hidden)]
#[derive(Debug)]
pub struct QueryRules {
    pub(super) handling: Handling,
    /// Whether it moves money although it is lenient.
    pub(super) is_spend: bool,
    /// Its query parameters, with the values of those that are enumerations.
    pub(super) parameters: BTreeMap<String, Vec<Value>>,
    /// Other names of its parameters, each with the operation's own.
    pub(super) synonyms: Vec<(&'static str, &'static str)>,
    /// Whether its handler would neither honor nor refuse `dry_run` in a body.
    pub(super) ignores_dry_run: bool,
    /// The paths of the fields of its body, by normalized name, the outermost first. `*` selects all items of an array.
    fields: BTreeMap<String, Vec<String>>,
}

impl QueryRules {
    /// Reads the description of a handler of a Cargo package.
    pub fn of<P: utoipa::Path + SchemaReferences>(_operation: &P, package: &str) -> Self {
        Self::new(&P::operation(), P::schemas, package)
    }

    /// Returns the rules of a route that reads these parameters and no body.
    pub(super) fn lenient(names: &[&str]) -> Self {
        Self {
            handling: Handling::Lenient,
            is_spend: false,
            parameters: names
                .iter()
                .map(|&it| (it.to_owned(), Vec::new()))
                .collect(),
            synonyms: Vec::new(),
            ignores_dry_run: false,
            fields: BTreeMap::new(),
        }
    }

    fn new(operation: &Operation, add_schemas: fn(&mut Schemas), package: &str) -> Self {
        let mut schemas = Vec::new();
        add_schemas(&mut schemas);
        let id = operation.operation_id.as_deref().unwrap_or_default();
        let mut rules = Self {
            handling: Handling::of(package, id),
            is_spend: is_listed("spend", package, id),
            ignores_dry_run: operation.request_body.is_none(),
            ..Self::lenient(&[])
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
            rules
                .fields
                .insert(normalize(DRY_RUN), vec![format!("/{DRY_RUN}")]);
            rules.ignores_dry_run = !parts(&body["schema"], &schemas).iter().any(|it| {
                it["additionalProperties"] == false || it["properties"].get(DRY_RUN).is_some()
            });
            rules.add_fields(&body["schema"], &schemas);
        }
        rules
    }

    fn add_fields(&mut self, body: &Value, schemas: &Schemas) {
        let mut level = vec![(String::new(), body.clone())];
        for _ in 0..MAX_DEPTH {
            for (path, schema) in std::mem::take(&mut level) {
                for part in parts(&schema, schemas) {
                    level.extend(
                        part.get("items")
                            .map(|it| (format!("{path}/*"), it.clone())),
                    );
                    for (name, field) in part["properties"].as_object().into_iter().flatten() {
                        let path = format!("{path}/{name}");
                        self.fields
                            .entry(normalize(name))
                            .or_default()
                            .push(path.clone());
                        level.push((path, field.clone()));
                    }
                }
            }
        }
    }

    /// Returns whether the operation has options besides `dry_run`, and all of them are in its body.
    pub(super) fn takes_only_fields(&self) -> bool {
        self.parameters.keys().all(|it| it == CONNECTION_OPTION)
            && self.fields.keys().any(|it| !is_dry_run(it))
    }

    pub(super) fn has_field(&self, name: &str) -> bool {
        self.fields.contains_key(&normalize(name))
    }

    /// Returns, by normalized name, the values of the outermost such field that a body has. Equal neighbors count once.
    pub(super) fn field_values<'a>(&self, body: &'a Value) -> BTreeMap<&str, Vec<&'a Value>> {
        let fields = self.fields.iter().filter_map(|(name, paths)| {
            let mut selections = paths.iter().map(|it| select(body, it));
            let mut values = selections.find(|it| !it.is_empty())?;
            values.dedup();
            Some((name.as_str(), values))
        });
        fields.collect()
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

fn select<'a>(body: &'a Value, path: &str) -> Vec<&'a Value> {
    path.split('/')
        .skip(1)
        .fold(vec![body], |values, step| match step {
            "*" => values.into_iter().flat_map(items).collect(),
            name => values.into_iter().filter_map(|it| it.get(name)).collect(),
        })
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
