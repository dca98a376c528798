//! The request examples of the OpenAPI document, from `examples.json`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use utoipa::openapi::{
    RefOr,
    path::{Operation, ParameterBuilder},
};
use utoipa_axum::router::OpenApiRouter;

use super::AppState;

/// The wallet of an example that names none: `synod up` funds and unlocks it.
const DEFAULT_WALLET: &str = "faucet";

/// The example of one operation.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Example {
    wallet: Option<String>,
    parameters: BTreeMap<String, Value>,
    body: Option<Value>,
}

/// Adds the examples to the documentation of some routes.
pub(super) fn add(mut routes: OpenApiRouter<AppState>) -> OpenApiRouter<AppState> {
    let mut examples: BTreeMap<String, Example> =
        serde_json::from_str(include_str!("examples.json"))
            .expect("every test of the service parses this file");
    for item in routes.get_openapi_mut().paths.paths.values_mut() {
        let operations = [
            &mut item.get,
            &mut item.post,
            &mut item.put,
            &mut item.delete,
        ];
        for operation in operations.into_iter().flatten() {
            let example = operation
                .operation_id
                .as_ref()
                .and_then(|id| examples.remove(id));
            example.unwrap_or_default().add_to(operation);
        }
    }
    routes
}

impl Example {
    fn add_to(mut self, operation: &mut Operation) {
        let wallet = self.wallet.as_deref().unwrap_or(DEFAULT_WALLET);
        self.parameters.insert("name".to_owned(), wallet.into());
        for parameter in operation.parameters.iter_mut().flatten() {
            if let RefOr::T(parameter) = parameter
                && let Some(value) = self.parameters.remove(&parameter.name)
            {
                *parameter = ParameterBuilder::from(parameter.clone())
                    .example(Some(value))
                    .build();
            }
        }
        if let Some(RefOr::T(body)) = &mut operation.request_body
            && let Some(RefOr::T(content)) = body.content.values_mut().next()
        {
            content.example = self.body.or(content.example.take());
        }
    }
}
