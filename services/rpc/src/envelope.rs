//! Requests and responses in the two dialects of Bitcoin Core 28: JSON-RPC 2.0, and the older one.

use std::fmt;

use axum::http::StatusCode;
use serde::Serialize;
use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;
use synod_service::off_runtime;

use crate::amount::{is_large, write_json};
use crate::error::{Code, Result, RpcError};
use crate::json::{Json, Object};

/// The most requests of one batch.
pub(crate) const MAX_BATCH: usize = 10_000;

/// A request body.
pub(crate) enum Body<'a> {
    Single(Request<'a>),
    Batch(Vec<Request<'a>>),
}

/// A request. If it is invalid, as much is known as its response needs.
pub(crate) struct Request<'a> {
    id: Option<&'a RawValue>,
    is_version_2: bool,
    /// The method's name and the parameters.
    pub(crate) call: Result<(String, Json<'a>)>,
}

impl<'a> Body<'a> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Self {
        let refuse = |error| Self::Single(Request::invalid(error));
        let Ok(value) = serde_json::from_slice::<&RawValue>(bytes) else {
            return refuse(Code::PARSE_ERROR.error("Parse error"));
        };
        match Json::new("request", Some(value)).kind() {
            "object" => Self::Single(Request::parse(value)),
            "array" => match value.deserialize_seq(BoundedBatch) {
                Ok(items) => Self::Batch(items.into_iter().map(Request::parse).collect()),
                Err(_) => refuse(Code::INVALID_REQUEST.error(format!(
                    "The batch has more than {MAX_BATCH} requests; split it"
                ))),
            },
            _ => refuse(Code::PARSE_ERROR.error("Top-level object parse error")),
        }
    }
}

/// Reads an array, and fails at the first item past [`MAX_BATCH`].
struct BoundedBatch;

impl<'a> Visitor<'a> for BoundedBatch {
    type Value = Vec<&'a RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a batch")
    }

    fn visit_seq<S: SeqAccess<'a>>(self, mut sequence: S) -> Result<Self::Value, S::Error> {
        let mut items = Vec::new();
        while items.len() < MAX_BATCH {
            match sequence.next_element()? {
                Some(item) => items.push(item),
                None => return Ok(items),
            }
        }
        match sequence.next_element::<IgnoredAny>()? {
            Some(_) => Err(serde::de::Error::invalid_length(MAX_BATCH + 1, &self)),
            None => Ok(items),
        }
    }
}

#[derive(Serialize)]
struct Response<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    jsonrpc: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<&'a Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Option<&'a RpcError>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<&'a RawValue>,
}

impl<'a> Request<'a> {
    pub(crate) fn invalid(error: RpcError) -> Self {
        Self {
            id: Some(RawValue::NULL),
            is_version_2: false,
            call: Err(error),
        }
    }

    fn parse(value: &'a RawValue) -> Self {
        let Ok(object) = Json::new("request", Some(value)).get::<Object>() else {
            return Self::invalid(Code::INVALID_REQUEST.error("Invalid Request object"));
        };
        let is_version_2 = is_version_2(&object);
        Self {
            id: object.raw("id"),
            is_version_2: is_version_2 == Ok(true),
            call: is_version_2.and_then(|_| method_and_params(&object)),
        }
    }

    /// Returns whether the sender expects no response.
    pub(crate) fn is_notification(&self) -> bool {
        self.is_version_2 && self.id.is_none()
    }

    /// Returns the HTTP status of the response, outside a batch.
    pub(crate) fn status(&self, result: &Result<Value>) -> StatusCode {
        let is_in_body = self.is_version_2 && self.call.is_ok();
        match result.as_ref().map_err(|it| it.code) {
            _ if is_in_body && self.is_notification() => StatusCode::NO_CONTENT,
            Ok(_) => StatusCode::OK,
            // As when Core's work queue is full.
            Err(_) if result.as_ref().is_err_and(|it| it.is_overload) => {
                StatusCode::SERVICE_UNAVAILABLE
            }
            Err(_) if is_in_body => StatusCode::OK,
            Err(Code::INVALID_REQUEST) => StatusCode::BAD_REQUEST,
            Err(Code::METHOD_NOT_FOUND) => StatusCode::NOT_FOUND,
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    /// Appends the response: `result` or `error` in version 2.0, both in the older dialect.
    pub(crate) fn write_response(&self, result: &Result<Value>, output: &mut Vec<u8>) {
        write_response(self.id, self.is_version_2, result, output);
    }

    /// Like [`Self::write_response`], but writes a large result on another thread.
    pub(crate) async fn append_response(
        &self,
        result: Result<Value>,
        mut output: Vec<u8>,
    ) -> Vec<u8> {
        if !result.as_ref().is_ok_and(is_large) {
            self.write_response(&result, &mut output);
            return output;
        }
        let (id, is_version_2) = (self.id.map(ToOwned::to_owned), self.is_version_2);
        let write = async move {
            write_response(id.as_deref(), is_version_2, &result, &mut output);
            output
        };
        off_runtime(write).await
    }
}

fn write_response(
    id: Option<&RawValue>,
    is_version_2: bool,
    result: &Result<Value>,
    output: &mut Vec<u8>,
) {
    let has_both = !is_version_2;
    let response = Response {
        jsonrpc: is_version_2.then_some("2.0"),
        result: result.as_ref().ok().or(has_both.then_some(&Value::Null)),
        error: (has_both || result.is_err()).then(|| result.as_ref().err()),
        id,
    };
    write_json(output, &response);
}

fn is_version_2(request: &Object<'_>) -> Result<bool> {
    match request.get::<Option<String>>("jsonrpc") {
        Ok(version) => match version.as_deref() {
            None | Some("1.0") => Ok(false),
            Some("2.0") => Ok(true),
            Some(_) => Err(Code::INVALID_REQUEST.error("JSON-RPC version not supported")),
        },
        Err(_) => Err(Code::INVALID_REQUEST.error("jsonrpc field must be a string")),
    }
}

fn method_and_params<'a>(request: &Object<'a>) -> Result<(String, Json<'a>)> {
    let invalid = |message| Code::INVALID_REQUEST.error(message);
    let method = request.get::<Option<String>>("method");
    let method = method.map_err(|_| invalid("Method must be a string"))?;
    let method = method.ok_or_else(|| invalid("Missing method"))?;
    let params: Json = request.get("params")?;
    match params.kind() {
        "null" | "array" | "object" => Ok((method, params)),
        _ => Err(invalid("Params must be an array or object")),
    }
}

#[cfg(test)]
mod tests;
