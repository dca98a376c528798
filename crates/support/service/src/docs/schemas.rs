//! Corrects the derived schemas of numbers, maps and bytes, so that generated clients can hold every
//! value.

use synod_api::problem::MEDIA_TYPE;
use utoipa::Number;
use utoipa::openapi::path::Operation;
use utoipa::openapi::schema::{AdditionalProperties, ArrayItems, SchemaType};
use utoipa::openapi::{
    Components, Content, KnownFormat, Object, OpenApi, PathItem, RefOr, Schema, SchemaFormat, Type,
};

/// The media type of raw bytes.
const BYTES: &str = "application/octet-stream";
/// The key pattern of a map with numeric keys; JSON keys are always strings.
const NUMBER_KEYS: &str = "^[0-9]+$";

/// Corrects all schemas of a document.
pub(super) fn correct(document: &mut OpenApi) {
    let components = document.components.iter_mut();
    let schemas = components.flat_map(|it| it.schemas.values_mut());
    schemas.for_each(correct_schema);
    let paths = document.paths.paths.values_mut();
    paths.flat_map(operations).for_each(correct_operation);
    if let Some(components) = &mut document.components {
        open_extended(components);
    }
}

/// Allows other fields in the schemas that `allOf` extends; otherwise the extension's own fields would be invalid.
fn open_extended(components: &mut Components) {
    let mut extended = Vec::new();
    for schema in components.schemas.values() {
        if let RefOr::T(Schema::AllOf(all)) = schema {
            extended.extend(all.items.iter().filter_map(|part| match part {
                RefOr::Ref(it) => it.ref_location.rsplit('/').next().map(str::to_owned),
                RefOr::T(_) => None,
            }));
        }
    }
    for name in extended {
        if let Some(RefOr::T(Schema::Object(object))) = components.schemas.get_mut(&name) {
            let others = &mut object.additional_properties;
            others.take_if(|it| matches!(**it, AdditionalProperties::FreeForm(false)));
        }
    }
}

pub(super) fn operations(item: &mut PathItem) -> impl Iterator<Item = &mut Operation> {
    let methods = [
        &mut item.get,
        &mut item.post,
        &mut item.put,
        &mut item.patch,
        &mut item.delete,
    ];
    methods.into_iter().flatten()
}

fn correct_operation(operation: &mut Operation) {
    for parameter in operation.parameters.iter_mut().flatten() {
        if let RefOr::T(parameter) = parameter {
            parameter.schema.iter_mut().for_each(correct_schema);
        }
    }
    if let Some(RefOr::T(body)) = &mut operation.request_body {
        body.content.iter_mut().for_each(correct_content);
    }
    for response in operation.responses.responses.values_mut() {
        if let RefOr::T(response) = response {
            response.content.iter_mut().for_each(correct_content);
        }
    }
}

fn correct_content((media_type, content): (&String, &mut RefOr<Content>)) {
    let RefOr::T(content) = content else {
        return;
    };
    if media_type == BYTES {
        let mut bytes = Object::with_type(Type::String);
        bytes.format = Some(SchemaFormat::KnownFormat(KnownFormat::Binary));
        content.schema = Some(bytes.into());
    } else if media_type != MEDIA_TYPE {
        content.schema.iter_mut().for_each(correct_schema);
    }
}

fn correct_schema(schema: &mut RefOr<Schema>) {
    let RefOr::T(schema) = schema else {
        return;
    };
    match schema {
        Schema::Array(array) => {
            if let ArrayItems::RefOrSchema(items) = &mut array.items {
                correct_schema(items);
            }
        }
        Schema::Object(object) => correct_object(object),
        Schema::OneOf(one) => one.items.iter_mut().for_each(correct_schema),
        Schema::AllOf(all) => all.items.iter_mut().for_each(correct_schema),
        Schema::AnyOf(any) => any.items.iter_mut().for_each(correct_schema),
        _ => {}
    }
}

fn correct_object(object: &mut Object) {
    widen(object);
    object.properties.values_mut().for_each(correct_schema);
    if let Some(AdditionalProperties::RefOr(values)) = object.additional_properties.as_deref_mut() {
        correct_schema(values);
    }
    if let Some(Schema::Object(names)) = object.property_names.as_deref_mut()
        && names.schema_type == SchemaType::Type(Type::Integer)
    {
        *names = Object::with_type(Type::String);
        names.pattern = Some(NUMBER_KEYS.to_owned());
    }
}

/// Unsigned 32-bit numbers, such as the output index of a coinbase input, do not fit `int32`.
fn widen(object: &mut Object) {
    let int32 = SchemaFormat::KnownFormat(KnownFormat::Int32);
    let is_unsigned = object.minimum.as_ref().is_some_and(|it| match it {
        Number::Int(least) => *least >= 0,
        Number::UInt(_) => true,
        Number::Float(least) => *least >= 0.0,
    });
    if object.format == Some(int32) && is_unsigned {
        object.format = Some(SchemaFormat::KnownFormat(KnownFormat::Int64));
        let greatest = || Number::UInt(u32::MAX as usize);
        object.maximum.get_or_insert_with(greatest);
    }
}
