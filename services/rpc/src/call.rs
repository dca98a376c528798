//! One call of a method: its arguments, bound to the method's parameters by position or by name.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::value::RawValue;

use crate::context::Context;
use crate::error::{Code, Result};
use crate::json::{FromJson, Json, Object};
use crate::table::Method;

/// What a handler gets.
pub(crate) struct Call {
    pub(crate) context: Arc<Context>,
    /// The decoded `NAME` of the path `/wallet/NAME`, which may be empty.
    pub(crate) wallet: Option<String>,
    pub(crate) arguments: Arguments,
}

impl Call {
    /// Reads a parameter by its first name in the method table; `Option<T>` for an optional one.
    pub(crate) fn get<'a, T: FromJson<'a>>(&'a self, name: &'static str) -> Result<T> {
        self.arguments.get(name)
    }

    /// Reads an optional parameter that has a default.
    pub(crate) fn get_or<'a, T: FromJson<'a>>(
        &'a self,
        name: &'static str,
        default: T,
    ) -> Result<T> {
        Ok(self.get::<Option<T>>(name)?.unwrap_or(default))
    }
}

/// Runs a long computation, such as key derivation or signing, without stalling other calls.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| Code::INTERNAL.error(error.to_string()))?
}

/// The arguments of a call by position.
pub(crate) struct Arguments {
    method: &'static Method,
    pub(crate) values: Vec<Option<Box<RawValue>>>,
}

impl Arguments {
    /// Binds the `params` of a request: an array, an object or `null`.
    pub(crate) fn bind(method: &'static Method, params: Json<'_>) -> Result<Self> {
        let values = match params.kind() {
            "object" => by_name(method, &params.get()?)?,
            _ => by_position(params)?,
        };
        let required = method.params.iter().rposition(|it| it.is_required);
        if values.len() > method.params.len() || required.is_some_and(|it| values.len() <= it) {
            return Err(Code::MISC.error(method.help()));
        }
        Ok(Self { method, values })
    }

    fn get<'a, T: FromJson<'a>>(&'a self, name: &'static str) -> Result<T> {
        let position = self.method.position_of(name);
        let position = position.expect("a handler reads only parameters of its table entry");
        Json::new(name, self.values.get(position).and_then(Option::as_deref)).get()
    }
}

fn by_position(params: Json<'_>) -> Result<Vec<Option<Box<RawValue>>>> {
    let values = params.get::<Option<Vec<Json>>>()?.unwrap_or_default();
    values.iter().map(|it| owned(it.text()).map(Some)).collect()
}

/// The member `args` holds leading arguments by position. The members of an options object may be given
/// as if they were parameters.
fn by_name(method: &Method, named: &Object<'_>) -> Result<Vec<Option<Box<RawValue>>>> {
    let invalid = |message: String| Err(Code::INVALID_PARAMETER.error(message));
    let mut values = by_position(named.get("args")?)?;
    let leading = values.len();
    let mut place = |position: usize, name: &str, value| {
        values.resize(values.len().max(position + 1), None);
        match values[position].replace(value) {
            None => Ok(()),
            Some(_) if position < leading => invalid(format!(
                "Parameter {name} specified twice both as positional and named argument"
            )),
            Some(_) => invalid(format!("Parameter {name} specified multiple times")),
        }
    };
    let (mut seen, mut options) = (BTreeSet::new(), Vec::new());
    for (name, value) in named.members() {
        if !seen.insert(name) {
            invalid(format!("Parameter {name} specified multiple times"))?;
        } else if let Some(position) = method.position_of(name) {
            place(position, name, owned(value.text())?)?;
        } else if method.params.iter().any(|it| it.options.contains(&name)) {
            options.push(format!("\"{name}\":{}", value.text()));
        } else if name != "args" {
            invalid(format!("Unknown named parameter {name}"))?;
        }
    }
    let position = method.params.iter().position(|it| !it.options.is_empty());
    if let Some(position) = position.filter(|_| !options.is_empty()) {
        let object = owned(&format!("{{{}}}", options.join(",")))?;
        place(position, "options", object)?;
    }
    Ok(values)
}

fn owned(json: &str) -> Result<Box<RawValue>> {
    RawValue::from_string(json.to_owned()).map_err(|error| Code::INTERNAL.error(error.to_string()))
}
