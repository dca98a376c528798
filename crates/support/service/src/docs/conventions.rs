//! Documents what follows from the API's conventions: optional bodies, the names of a period, and the next cursor of lists.

use std::collections::BTreeMap;

use utoipa::openapi::path::{Operation, ParameterIn};
use utoipa::openapi::schema::SchemaType;
use utoipa::openapi::{Content, Header, Object, OpenApi, RefOr, Required, Schema, Type};

use crate::page::NEXT_CURSOR;

type Schemas = BTreeMap<String, RefOr<Schema>>;

/// Completes all operations of a document.
pub(super) fn complete(document: &mut OpenApi) {
    let schemas = &mut document.components.get_or_insert_default().schemas;
    let paths = document.paths.paths.values_mut();
    for operation in paths.flat_map(super::schemas::operations) {
        mark_optional_body(operation, schemas);
        add_since_and_until(operation);
        add_next_cursor(operation, schemas);
    }
}

/// Returns the schema of a JSON body, following a reference.
fn json_schema<'a>(
    content: Option<&'a mut RefOr<Content>>,
    schemas: &'a mut Schemas,
) -> Option<&'a mut Schema> {
    let RefOr::T(content) = content? else {
        return None;
    };
    let schema = match content.schema.as_mut()? {
        RefOr::Ref(it) => schemas.get_mut(it.ref_location.rsplit('/').next()?)?,
        inline => inline,
    };
    match schema {
        RefOr::T(schema) => Some(schema),
        RefOr::Ref(_) => None,
    }
}

/// A missing body is `{}`, so a body without required fields is optional.
fn mark_optional_body(operation: &mut Operation, schemas: &mut Schemas) {
    let Some(RefOr::T(body)) = &mut operation.request_body else {
        return;
    };
    let schema = json_schema(body.content.get_mut("application/json"), schemas).cloned();
    if schema.is_some_and(|it| accepts_empty_object(&RefOr::T(it), schemas)) {
        body.required = Some(Required::False);
    }
}

fn accepts_empty_object(schema: &RefOr<Schema>, schemas: &Schemas) -> bool {
    match schema {
        RefOr::T(Schema::Object(it)) => {
            it.schema_type == SchemaType::Type(Type::Object) && it.required.is_empty()
        }
        RefOr::T(Schema::AllOf(all)) => {
            let mut parts = all.items.iter();
            parts.all(|it| accepts_empty_object(it, schemas))
        }
        RefOr::T(_) => false,
        RefOr::Ref(it) => {
            let named = it.ref_location.rsplit('/').next();
            let named = named.and_then(|name| schemas.get(name));
            named.is_some_and(|it| accepts_empty_object(it, schemas))
        }
    }
}

/// Lists `since` and `until` in an operation that has only `from` and `to`, because the query check accepts both pairs.
fn add_since_and_until(operation: &mut Operation) {
    let Some(parameters) = &mut operation.parameters else {
        return;
    };
    let find = |name: &str| {
        parameters.iter().find_map(|it| match it {
            RefOr::T(it) if it.name == name && it.parameter_in == ParameterIn::Query => {
                Some(it.clone())
            }
            _ => None,
        })
    };
    let (Some(from), Some(to), None) = (find("from"), find("to"), find("since")) else {
        return;
    };
    for (mut synonym, name) in [(from, "since"), (to, "until")] {
        let own = &synonym.name;
        synonym.description = Some(format!("Another name of `{own}`; send only one of them."));
        name.clone_into(&mut synonym.name);
        parameters.push(RefOr::T(synonym));
    }
}

/// Documents the next page's cursor in the response of an operation that has the parameter `cursor`.
fn add_next_cursor(operation: &mut Operation, schemas: &mut Schemas) {
    let mut parameters = operation.parameters.iter().flatten();
    if !parameters.any(|it| matches!(it, RefOr::T(it) if it.name == "cursor")) {
        return;
    }
    let Some(RefOr::T(response)) = operation.responses.responses.get_mut("200") else {
        return;
    };
    match json_schema(response.content.get_mut("application/json"), schemas) {
        Some(Schema::Object(body)) if !body.properties.contains_key("next_cursor") => {
            let mut cursor = Object::with_type(SchemaType::from_iter([Type::String, Type::Null]));
            cursor.description = Some("The `cursor` of the next page; null on the last.".into());
            body.properties.insert("next_cursor".into(), cursor.into());
        }
        Some(Schema::Array(_)) => {
            let mut header = Header::new(Object::with_type(Type::String));
            header.description = Some("The `cursor` of the next page; absent on the last.".into());
            response.headers.insert(NEXT_CURSOR.into(), header.into());
        }
        _ => {}
    }
}
