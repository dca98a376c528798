//! JSON-RPC messages: parses a line into requests, and formats responses and notifications.

use axum::http::StatusCode;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::SnapshotError;
use synod_explorer_index::store::StoreError;
use synod_primitives::hex;

use crate::state::refusal::Refusal;

/// The error codes of JSON-RPC and of ElectrumX.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Code {
    BadRequest = 1,
    /// Bitcoin Core would have reported it to ElectrumX.
    Daemon = 2,
    Limit = -101,
    Busy = -102,
    InvalidRequest = -32600,
    UnknownMethod = -32601,
    InvalidParams = -32602,
    Internal = -32603,
    Parse = -32700,
}

/// The error of a response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct RpcError {
    pub(super) code: Code,
    message: String,
}

/// The outcome of a method.
pub(super) type RpcResult<T = Value> = Result<T, RpcError>;

impl RpcError {
    pub(super) fn new(code: Code, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { code, message }
    }

    pub(super) fn bad(message: impl Into<String>) -> Self {
        Self::new(Code::BadRequest, message)
    }

    pub(super) fn limit(what: &str, limit: usize) -> Self {
        Self::new(Code::Limit, format!("too many {what} (limit {limit})"))
    }
}

impl From<Refusal> for RpcError {
    fn from(refusal: Refusal) -> Self {
        let code = match refusal.status {
            StatusCode::SERVICE_UNAVAILABLE => Code::Busy,
            StatusCode::INTERNAL_SERVER_ERROR => Code::Internal,
            _ => Code::BadRequest,
        };
        Self::new(code, refusal.text)
    }
}

impl From<SnapshotError> for RpcError {
    fn from(error: SnapshotError) -> Self {
        Refusal::from(error).into()
    }
}

impl From<StoreError> for RpcError {
    fn from(error: StoreError) -> Self {
        Refusal::from(error).into()
    }
}

impl From<ExploreError> for RpcError {
    fn from(error: ExploreError) -> Self {
        Refusal::from(error).into()
    }
}

/// The parameters of a request, by position or by name. Surplus ones are ignored.
#[derive(PartialEq, Debug)]
pub(super) struct Params(Value);

impl Params {
    /// Reads a parameter that may be missing or null.
    pub(super) fn optional<T: DeserializeOwned>(
        &self,
        position: usize,
        name: &str,
    ) -> RpcResult<Option<T>> {
        let value = self.0.get(position).or_else(|| self.0.get(name));
        let value = value.filter(|value| !value.is_null());
        value.map(T::deserialize).transpose().map_err(|error| {
            // The library's message may quote the whole value.
            let message = format!("invalid parameter {name}: {:.100}", error.to_string());
            RpcError::new(Code::InvalidParams, message)
        })
    }

    pub(super) fn required<T: DeserializeOwned>(
        &self,
        position: usize,
        name: &str,
    ) -> RpcResult<T> {
        let missing = || RpcError::new(Code::InvalidParams, format!("missing parameter {name}"));
        self.optional(position, name)?.ok_or_else(missing)
    }

    /// Reads the first parameter as a hash, which the protocol writes in reverse byte order.
    pub(super) fn hash(&self, name: &str) -> RpcResult<[u8; 32]> {
        let text: String = self.required(0, name)?;
        let mut hash: [u8; 32] = hex::decode_array(&text)
            .map_err(|_| RpcError::bad(format!("invalid {name}: expected 64 hex digits")))?;
        hash.reverse();
        Ok(hash)
    }
}

/// Writes a hash in reverse byte order.
pub(super) fn format_hash(mut hash: [u8; 32]) -> String {
    hash.reverse();
    hex::encode(hash)
}

/// A method with its parameters.
#[derive(PartialEq, Debug)]
pub(super) struct Call {
    pub(super) method: String,
    pub(super) params: Params,
}

/// One element of a line.
#[derive(PartialEq, Debug)]
pub(super) struct Request {
    /// `None` for a notification, which gets no response.
    pub(super) id: Option<Value>,
    pub(super) call: RpcResult<Call>,
}

/// What a line holds.
#[derive(PartialEq, Debug)]
pub(super) enum Message {
    Single(Request),
    Batch(Vec<Request>),
}

/// Parses a line.
///
/// # Errors
/// It is not JSON, or a batch that is empty or has more than `max_batch` requests.
pub(super) fn parse(line: &[u8], max_batch: usize) -> RpcResult<Message> {
    let value = serde_json::from_slice(line)
        .map_err(|error| RpcError::new(Code::Parse, format!("invalid JSON: {error}")))?;
    match value {
        Value::Array(all) if all.is_empty() => {
            Err(RpcError::new(Code::InvalidRequest, "the batch is empty"))
        }
        Value::Array(all) if all.len() > max_batch => {
            Err(RpcError::limit("requests in a batch", max_batch))
        }
        Value::Array(all) => Ok(Message::Batch(all.into_iter().map(request).collect())),
        value => Ok(Message::Single(request(value))),
    }
}

fn request(value: Value) -> Request {
    let invalid = |id: Option<Value>, message| Request {
        id: Some(id.unwrap_or_default()),
        call: Err(RpcError::new(Code::InvalidRequest, message)),
    };
    let Value::Object(mut fields) = value else {
        return invalid(None, "a request must be an object");
    };
    let id = fields.remove("id");
    let Some(Value::String(method)) = fields.remove("method") else {
        return invalid(id, "method must be a string");
    };
    let params = fields.remove("params").unwrap_or_default();
    if !(params.is_array() || params.is_object() || params.is_null()) {
        return invalid(id, "params must be an array or an object");
    }
    let params = Params(params);
    let call = Ok(Call { method, params });
    Request { id, call }
}

/// Formats a response, without the line break.
pub(super) fn response(id: &Value, result: Result<&Value, &RpcError>) -> String {
    match result {
        Ok(result) => format!(r#"{{"jsonrpc":"2.0","id":{id},"result":{result}}}"#),
        Err(RpcError { code, message }) => {
            let error = json!({ "code": *code as i32, "message": message });
            format!(r#"{{"jsonrpc":"2.0","id":{id},"error":{error}}}"#)
        }
    }
}

/// Formats an error that belongs to no request, as a line.
pub(super) fn error_line(error: &RpcError) -> String {
    response(&Value::Null, Err(error)) + "\n"
}

/// Formats a notification as a line.
pub(super) fn notification_line(method: &str, params: &Value) -> String {
    json!({ "jsonrpc": "2.0", "method": method, "params": params }).to_string() + "\n"
}

#[cfg(test)]
mod tests;
