//! The conventions of docs/api.md, checked in all committed OpenAPI documents.

use serde_json::Value;

/// The prefixes of routes that follow other specifications: Esplora, mempool.space and the peer protocol.
const FOREIGN: [&str; 2] = ["/api/", "/p2p/"];
/// The last path segments of POST routes that move money or mine.
const SPENDING: [&str; 23] = [
    "mine",
    "reorg",
    "faucet",
    "scenario",
    "double-spend",
    "fill",
    "advance",
    "slot",
    "decide",
    "payments",
    "{mending}",
    "spend",
    "sweep",
    "bond",
    "delegate",
    "redelegate",
    "renew",
    "unbond",
    "withdraw",
    "channels",
    "close",
    "force-close",
    "settle",
];
/// Those whose last segment is also that of a route that needs no key.
const SPENDING_PATHS: [&str; 3] = [
    "/control/v1/load",
    "/dev/v1/blocks",
    "/v1/wallets/{name}/transactions",
];
/// Responses that describe one thing and contain an array named like their route.
const NOT_LISTS: [&str; 3] = ["members", "accounts", "stake"];

/// An operation of an OpenAPI document.
pub(crate) struct Operation<'a> {
    document: &'a Value,
    pub(crate) method: &'a str,
    pub(crate) path: &'a str,
    pub(crate) spec: &'a Value,
}

/// Lists the operations of a document.
pub(crate) fn operations(document: &Value) -> Vec<Operation<'_>> {
    let mut all = Vec::new();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        let methods = methods.as_object().expect("methods").iter();
        all.extend(methods.map(|(method, spec)| Operation {
            document,
            method,
            path,
            spec,
        }));
    }
    all
}

impl<'a> Operation<'a> {
    /// Follows a reference.
    pub(crate) fn resolve(&self, value: &'a Value) -> &'a Value {
        let pointer = value["$ref"].as_str().map(|it| it.trim_start_matches('#'));
        pointer.map_or(value, |it| self.document.pointer(it).expect(it))
    }

    pub(crate) fn parameters(&self) -> impl Iterator<Item = &'a Value> + use<'a> {
        self.spec["parameters"].as_array().into_iter().flatten()
    }

    fn has_parameter(&self, name: &str) -> bool {
        self.parameters().any(|it| it["name"] == name)
    }

    fn json_schema(&self, body: &'a Value) -> &'a Value {
        self.resolve(&body["content"]["application/json"]["schema"])
    }

    /// Returns a property of a schema or of the schemas that it extends; null if there is none.
    fn property(&self, schema: &'a Value, name: &str) -> &'a Value {
        let parts = schema["allOf"].as_array().into_iter().flatten();
        parts
            .map(|part| self.property(self.resolve(part), name))
            .find(|property| !property.is_null())
            .unwrap_or(&schema["properties"][name])
    }

    fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    fn is_paginated_if_list(&self) -> bool {
        let response = &self.spec["responses"]["200"];
        let schema = self.json_schema(response);
        let is_array = schema["type"] == "array";
        let has_list = ["items", self.name()]
            .iter()
            .any(|name| self.property(schema, name)["type"] == "array");
        let is_list = is_array || has_list || self.has_parameter("cursor");
        if self.method != "get" || !is_list || NOT_LISTS.contains(&self.name()) {
            return true;
        }
        let next = if is_array {
            &response["headers"]["Next-Cursor"]
        } else {
            self.property(schema, "next_cursor")
        };
        self.has_parameter("limit") && self.has_parameter("cursor") && next.is_object()
    }

    fn is_idempotent_if_spending(&self) -> bool {
        let is_spending = self.method == "post"
            && (SPENDING.contains(&self.name()) || SPENDING_PATHS.contains(&self.path));
        !is_spending
            || (self.has_parameter("Idempotency-Key") && self.spec["responses"]["409"].is_object())
    }

    fn needs_body_only_for_required_fields(&self) -> bool {
        let body = &self.spec["requestBody"];
        let schema = self.json_schema(body);
        schema["type"] != "object" || body["required"] == schema["required"].is_array()
    }

    fn has_problem_documents(&self) -> bool {
        let mut responses = self.spec["responses"].as_object().into_iter().flatten();
        // The health routes respond with their checks under any status.
        self.path.starts_with("/health/")
            || responses.all(|(status, response)| {
                let content = &self.resolve(response)["content"];
                status.as_str() < "400" || content["application/problem+json"].is_object()
            })
    }
}

#[test]
fn every_openapi_document_follows_the_rest_conventions() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../openapi");
    let (mut checked, mut violations) = (0, Vec::new());
    for file in std::fs::read_dir(folder).expect("the documents") {
        let path = file.expect("a file").path();
        if path.extension().is_none_or(|it| it != "json") {
            continue;
        }
        let text = std::fs::read_to_string(path).expect("text");
        let document: Value = serde_json::from_str(&text).expect("JSON");
        let mut own = operations(&document);
        own.retain(|it| !FOREIGN.iter().any(|prefix| it.path.starts_with(prefix)));
        checked += own.len();
        for it in own {
            let rules = [
                (
                    it.is_paginated_if_list(),
                    "lacks limit, cursor or the next cursor",
                ),
                (it.is_idempotent_if_spending(), "lacks Idempotency-Key"),
                (
                    it.needs_body_only_for_required_fields(),
                    "is wrong about whether it needs a body",
                ),
                (
                    it.has_problem_documents(),
                    "has an error that is not a problem document",
                ),
            ];
            let service = &document["info"]["title"];
            let broken = rules.iter().filter(|(holds, _)| !holds);
            violations.extend(
                broken.map(|(_, what)| format!("{service}: {} {} {what}", it.method, it.path)),
            );
        }
    }
    assert!(checked > 100, "only {checked} operations");
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}
