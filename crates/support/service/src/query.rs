//! Refuses the query parameters and the body that a request's OpenAPI operation does not list (docs/api.md, "Unknown names").

mod rules;

use axum::body::{Body, HttpBody as _};
use axum::extract::{Query, Request};
use axum::http::{HeaderMap, Uri};
use axum::response::{IntoResponse as _, Response};
use serde_json::Value;

pub use self::rules::QueryRules;
use crate::ApiError;
use crate::extract::read_body;
use crate::nearest_name::{nearest_name, short_name};

const NO_BODY: &str = "This route takes no body.";
const IDEMPOTENCY_KEY: &str = "Idempotency-Key";

/// One parameter of a query.
struct Parameter<'a> {
    /// As it was sent: `NAME=VALUE`, percent-encoded.
    raw: &'a str,
    name: String,
}

/// Checks the query of a route outside the OpenAPI document.
///
/// # Errors
/// 400 for a parameter that is not `known`.
pub fn check_query(uri: &Uri, known: &[&str]) -> Result<(), ApiError> {
    QueryRules::of_parameters(known).refuse_unknown(&parse(uri)?)
}

impl QueryRules {
    /// Calls the handler unless the request is refused.
    pub(crate) async fn run<F: Future<Output = Response>>(
        &self,
        request: Request,
        handler: impl FnOnce(Request) -> F,
    ) -> Response {
        match self.check(request).await {
            Ok(request) => handler(request).await,
            Err(refusal) => refusal.into_response(),
        }
    }

    /// Returns the request with the operation's own spelling of each filter.
    async fn check(&self, mut request: Request) -> Result<Request, ApiError> {
        if self.is_tolerant {
            return Ok(request);
        }
        let uri = request.uri().clone();
        let mut given = parse(&uri)?;
        if let Some(query) = self.respell(&mut given) {
            let target = format!("{}?{query}", uri.path());
            *request.uri_mut() = target.parse().map_err(ApiError::internal)?;
        }
        self.refuse_unknown(&given)?;
        if self.takes_body || request.body().is_end_stream() {
            return Ok(request);
        }
        let (parts, body) = request.into_parts();
        let body = read_body(Request::from_parts(parts.clone(), body)).await;
        refuse_content(&body.map_err(|_| ApiError::bad_request(NO_BODY))?)?;
        Ok(Request::from_parts(parts, Body::empty()))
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

    fn refuse_unknown(&self, given: &[Parameter<'_>]) -> Result<(), ApiError> {
        let mut names = given.iter().map(|it| it.name.as_str());
        let Some(name) = names.find(|it| !self.parameters.contains_key(*it)) else {
            return Ok(());
        };
        let short = short_name(name);
        let error = ApiError::bad_request(format!("The query parameter `{short}` is unknown."));
        Err(error.with("field", short).with_hint(self.hint(name)))
    }

    /// Says which field, header or parameter an unknown parameter resembles.
    fn hint(&self, name: &str) -> String {
        let parameters = Vec::from_iter(self.parameters.keys().map(String::as_str));
        let fields = self.fields.iter().map(String::as_str);
        let header = self.takes_body.then_some(IDEMPOTENCY_KEY);
        // Of equally similar names the last is chosen.
        let known = fields.chain(header).chain(parameters.iter().copied());
        match nearest_name(name, known) {
            Some(it) if parameters.contains(&it) => format!("Did you mean `{it}`?"),
            Some(IDEMPOTENCY_KEY) => format!("Did you mean the header `{IDEMPOTENCY_KEY}`?"),
            Some(it) => format!("Did you mean the field `{it}` of the JSON body?"),
            None if parameters.is_empty() => "This route takes no query parameters.".to_owned(),
            None => format!("This route takes `{}`.", parameters.join("`, `")),
        }
    }
}

/// Checks the body of a route that takes none. Clients send `{}` or `null` for nothing.
fn refuse_content(body: &[u8]) -> Result<(), ApiError> {
    let error = ApiError::bad_request(NO_BODY);
    match serde_json::from_slice(body) {
        Ok(Value::Null) => Ok(()),
        Ok(Value::Object(fields)) => match fields.keys().next() {
            Some(name) => Err(error.with("field", short_name(name))),
            None => Ok(()),
        },
        _ if body.trim_ascii().is_empty() => Ok(()),
        _ => Err(error),
    }
}

fn parse(uri: &Uri) -> Result<Vec<Parameter<'_>>, ApiError> {
    let Query(decoded) = Query::<Vec<(String, String)>>::try_from_uri(uri)
        .map_err(|it| ApiError::bad_request(it.body_text()))?;
    let raw = uri.query().unwrap_or_default().split('&');
    let pairs = raw.filter(|it| !it.is_empty()).zip(decoded);
    Ok(pairs
        .map(|(raw, (name, _))| Parameter { raw, name })
        .collect())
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
