//! Checks the names in a request's query against its OpenAPI operation (docs/api.md, "Query parameters").

mod dry_run;
mod rules;
mod spend;

use axum::body::{Bytes, HttpBody as _};
use axum::extract::{Query, Request};
use axum::http::{HeaderMap, HeaderValue, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use serde_json::Value;

pub use self::dry_run::refuse_dry_run;
use self::dry_run::{DRY_RUN, is_dry_run};
use self::rules::Handling;
pub use self::rules::QueryRules;
use crate::ApiError;
use crate::extract::{or_empty_object, read_body};

/// The response header that names the parameters without effect.
const IGNORED: &str = "ignored-parameters";
/// The most names in that header; further ones are left out.
const MAX_IGNORED: usize = 16;
/// The most bytes of a name in that header; a longer one is cut.
const MAX_NAME_BYTES: usize = 64;

/// One parameter of a query.
struct Parameter<'a> {
    /// As it was sent: `NAME=VALUE`, percent-encoded.
    raw: &'a str,
    name: String,
    value: String,
}

/// Middleware for a route outside the OpenAPI document: reports the parameters that are not `known`, or refuses them under
/// `Prefer: handling=strict`.
pub async fn report_ignored(known: &[&str], request: Request, next: Next) -> Response {
    QueryRules::lenient(known)
        .run(request, |request| next.run(request))
        .await
}

impl QueryRules {
    /// Calls the handler unless the query is refused, and names the ignored parameters in its response.
    pub(crate) async fn run<F: Future<Output = Response>>(
        &self,
        request: Request,
        handler: impl FnOnce(Request) -> F,
    ) -> Response {
        let (request, ignored) = match self.check(request).await {
            Ok(checked) => checked,
            Err(refusal) => return refusal.into_response(),
        };
        let mut response = handler(request).await;
        if let Some(names) = ignored {
            response.headers_mut().insert(IGNORED, names);
        }
        response
    }

    /// Returns the request with the operation's own spelling of each filter, and the value of [`IGNORED`].
    async fn check(
        &self,
        mut request: Request,
    ) -> Result<(Request, Option<HeaderValue>), ApiError> {
        if self.handling == Handling::Unchecked {
            return Ok((request, None));
        }
        if self.ignores_dry_run && !request.method().is_safe() && !request.body().is_end_stream() {
            let bytes;
            (request, bytes) = buffer(request).await?;
            refuse_dry_run(&bytes, "This route has no dry run.")?;
        }
        let uri = request.uri().clone();
        let mut given = parse(&uri)?;
        if let Some(query) = self.respell(&mut given) {
            let target = format!("{}?{query}", uri.path());
            *request.uri_mut() = target.parse().map_err(ApiError::internal)?;
        }
        given.retain(|it| !self.parameters.contains_key(&it.name));
        let Some(first) = given.first() else {
            return Ok((request, None));
        };
        if !request.method().is_safe() {
            request = self.compare_with_body(request, &given).await?;
        }
        if self.handling == Handling::Strict || prefers_strict(request.headers()) {
            return Err(self.unknown(&first.name));
        }
        Ok((request, ignored_header(&given)))
    }

    /// Replaces synonyms; returns the new query if there were any.
    fn respell(&self, given: &mut [Parameter<'_>]) -> Option<String> {
        let mut query = None;
        for (synonym, name) in &self.synonyms {
            let position = |name: &str| given.iter().position(|it| it.name == name);
            let Some(index) = position(name).or_else(|| position(synonym)) else {
                continue;
            };
            let value = given[index].raw.split_once('=').map_or("", |it| it.1);
            let pair = format!("{name}={}", self.own_value(name, value));
            if pair != given[index].raw {
                query.get_or_insert_with(|| {
                    Vec::from_iter(given.iter().map(|it| it.raw.to_owned()))
                })[index] = pair;
                given[index].name = (*name).to_owned();
            }
        }
        query.map(|pairs| pairs.join("&"))
    }

    /// Refuses a parameter that is meant as a field of the body, unless the body has the same value.
    async fn compare_with_body(
        &self,
        request: Request,
        unknown: &[Parameter<'_>],
    ) -> Result<Request, ApiError> {
        let is_field = |it: &&Parameter<'_>| is_dry_run(&it.name) || self.has_field(&it.name);
        let fields = Vec::from_iter(unknown.iter().filter(is_field));
        if fields.is_empty() && !self.is_spend && !self.takes_only_fields() {
            return Ok(request);
        }
        let (request, bytes) = buffer(request).await?;
        let body: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let sent = self.field_values(&body);
        for Parameter { name, value, .. } in fields {
            let agrees = match sent.get(normalize(name).as_str()) {
                Some(values) => matches!(values[..], [only] if is_same(only, value)),
                None => is_dry_run(name) && is_same(&Value::Bool(false), value),
            };
            if !agrees {
                return Err(match self.has_field(name) {
                    true => misplaced(name),
                    false => self.unknown(name),
                });
            }
        }
        if self.is_spend {
            self.check_spend(unknown, request.headers(), &body)?;
        }
        // Otherwise `POST /mine?count=5` would succeed with the defaults.
        if let Some(first) = unknown.first()
            && self.takes_only_fields()
            && or_empty_object(bytes.trim_ascii()) == b"{}"
        {
            return Err(misplaced(&first.name));
        }
        Ok(request)
    }

    fn unknown(&self, name: &str) -> ApiError {
        let known = Vec::from_iter(self.parameters.keys().map(String::as_str));
        let hint = match known.as_slice() {
            [] => "This route takes no query parameters.".to_owned(),
            known => format!("This route takes `{}`.", known.join("`, `")),
        };
        ApiError::bad_request(format!("The query parameter `{name}` is unknown."))
            .with("field", name)
            .with_hint(hint)
    }
}

/// Returns what the spellings of a name have in common: `amountsat` for `amount_sat`, `amountSat` and `recipients[0][amount-sat]`.
fn normalize(name: &str) -> String {
    let mut parts = name.rsplit(['[', ']']);
    let name = parts
        .find(|it| it.contains(char::is_alphabetic))
        .unwrap_or(name);
    name.replace(['_', '-', ' '], "").to_ascii_lowercase()
}

/// Reads the body, and leaves it in the request.
async fn buffer(request: Request) -> Result<(Request, Bytes), ApiError> {
    let (parts, body) = request.into_parts();
    let bytes = read_body(Request::from_parts(parts.clone(), body)).await?;
    Ok((Request::from_parts(parts, bytes.clone().into()), bytes))
}

fn misplaced(name: &str) -> ApiError {
    let detail = format!(
        "This route takes no query parameters in place of its body, which lacks this value of `{name}`."
    );
    ApiError::bad_request(detail)
        .with("field", name)
        .with_hint("Send the values as fields of a JSON body.")
}

fn parse(uri: &Uri) -> Result<Vec<Parameter<'_>>, ApiError> {
    let Query(decoded) = Query::<Vec<(String, String)>>::try_from_uri(uri)
        .map_err(|it| ApiError::bad_request(it.body_text()))?;
    let raw = uri.query().unwrap_or_default().split('&');
    let pairs = raw.filter(|it| !it.is_empty()).zip(decoded);
    Ok(pairs
        .map(|(raw, (name, value))| Parameter { raw, name, value })
        .collect())
}

fn is_same(field: &Value, text: &str) -> bool {
    match field {
        Value::String(field) => field == text,
        Value::Number(field) => text.parse().ok() == field.as_f64(),
        Value::Array(items) if items.len() == 1 && is_same(&items[0], text) => true,
        _ => serde_json::from_str::<Value>(text).is_ok_and(|it| it == *field),
    }
}

/// Returns whether the request has `Prefer: handling=strict` (RFC 7240).
fn prefers_strict(headers: &HeaderMap) -> bool {
    preference(headers, "handling") == Some("strict")
}

/// Returns the first value that the `Prefer` headers of a request give a preference (RFC 7240).
pub fn preference<'a>(headers: &'a HeaderMap, wanted: &str) -> Option<&'a str> {
    let lines = headers
        .get_all("prefer")
        .iter()
        .filter_map(|it| it.to_str().ok());
    lines
        .flat_map(|it| it.split(','))
        .filter_map(|it| it.split(';').next()?.split_once('='))
        .find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted))
        .map(|(_, value)| value.trim().trim_matches('"'))
}

/// Lists the names, percent-encoded.
fn ignored_header(ignored: &[Parameter<'_>]) -> Option<HeaderValue> {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    let mut names: Vec<String> = Vec::new();
    for parameter in ignored {
        let name = parameter.name.as_bytes();
        let name = percent_encode(&name[..name.len().min(MAX_NAME_BYTES)], ESCAPED).to_string();
        if names.len() < MAX_IGNORED && !names.contains(&name) {
            names.push(name);
        }
    }
    names.join(", ").try_into().ok()
}
