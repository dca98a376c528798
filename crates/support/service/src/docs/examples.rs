//! Puts examples where Swagger UI reads them. One that the code states has priority over a recorded one.

use serde::Deserialize;
use serde_json::Value;

/// A request and its response, recorded from a running network.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Recorded {
    /// By name.
    parameters: Value,
    /// By media type.
    request: Value,
    /// By status, then by media type.
    responses: Value,
}

/// Gives an example to the required parameters, the body and the responses of an operation.
pub(super) fn add(operation: &mut Value, recorded: &Recorded, document: &Value) {
    if let Some(Value::Array(parameters)) = operation.get_mut("parameters") {
        for parameter in parameters {
            if parameter["required"] != true {
                leave_empty(parameter);
                continue;
            }
            let name = parameter["name"].as_str().unwrap_or_default();
            let example = of_schema(&parameter["schema"]).or(recorded.parameters.get(name));
            let example = example.cloned();
            fill(parameter, example);
        }
    }
    if let Some(Value::Object(contents)) = operation.pointer_mut("/requestBody/content") {
        for (media_type, content) in contents {
            let schema = super::unions::resolve(&content["schema"], document);
            let example = of_schema(schema).or(recorded.request.get(media_type));
            let example = example.cloned();
            fill(content, example);
        }
    }
    for (status, response) in operation["responses"].as_object_mut().into_iter().flatten() {
        if let Some(Value::Object(contents)) = response.get_mut("content") {
            for (media_type, content) in contents {
                fill(content, recorded.responses[status].get(media_type).cloned());
            }
        }
    }
}

/// Swagger UI sends the example or the default of an optional parameter unasked, but not the `examples` of its schema.
fn leave_empty(parameter: &mut Value) {
    let take = |from: &mut Value, name: &str| from.as_object_mut()?.remove(name);
    let stated = take(parameter, "example");
    let Some(schema) = parameter.get_mut("schema") else {
        return;
    };
    take(schema, "default");
    if let Some(example) = stated.or(take(schema, "example")) {
        schema["examples"] = Value::Array(vec![example]);
    }
}

fn of_schema(schema: &Value) -> Option<&Value> {
    schema.get("example").or(schema["examples"].get(0))
}

/// Sets an example that is missing, or is an empty list.
fn fill(target: &mut Value, example: Option<Value>) {
    let stated = target.get("example").or(target.get("examples"));
    let is_missing = stated.is_none_or(|it| it.as_array().is_some_and(Vec::is_empty));
    if is_missing && let Some(example) = example {
        target["example"] = example;
    }
}
