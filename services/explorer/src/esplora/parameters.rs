//! Path parameters for the OpenAPI document: the pattern of each, and an example that exists on every chain.

use utoipa::openapi::path::{Operation, Parameter, ParameterIn};
use utoipa::openapi::{Object, RefOr, Schema, Type};

/// A hash of 32 bytes.
const HASH: &str = "^[0-9a-fA-F]{64}$";
/// Block 0, which is the same on all chains.
const BLOCK: &str = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206";
/// Its only transaction.
const TRANSACTION: &str = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b";
/// The hash of the script that it pays to.
const SCRIPT: &str = "3318537dfb3135df9f3d950dbdf8a7ae68dd7c7dfef61ed17963ff80f3850474";
const ADDRESS: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
/// A public key of 33 bytes, and one of them.
const KEY_FORM: &str = "^[0-9a-fA-F]{66}$";
const KEY: &str = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";

/// Says of each value in an operation's path what it looks like.
pub(super) fn describe(path: &str, operation: &mut Operation) {
    for parameter in operation.parameters.iter_mut().flatten() {
        if let RefOr::T(parameter) = parameter
            && parameter.parameter_in == ParameterIn::Path
        {
            describe_value(path, parameter);
        }
    }
}

fn describe_value(path: &str, parameter: &mut Parameter) {
    let (pattern, example) = match parameter.name.as_str() {
        "txid" => (Some(HASH), TRANSACTION),
        "hash" if path.starts_with("/scripthash") => (Some(HASH), SCRIPT),
        "hash" => (Some(HASH), BLOCK),
        "last" => (None, TRANSACTION),
        "address" => (None, ADDRESS),
        "public_key" => (Some(KEY_FORM), KEY),
        "start" => (None, "0"),
        _ => return show_zero(parameter),
    };
    let mut text = Object::with_type(Type::String);
    text.pattern = pattern.map(str::to_owned);
    text.examples = vec![example.into()];
    parameter.schema = Some(RefOr::T(Schema::Object(text)));
}

/// Every block has a first transaction, and every transaction a first output.
fn show_zero(parameter: &mut Parameter) {
    let is_index = ["height", "index", "start_index", "vout"].contains(&parameter.name.as_str());
    if let Some(RefOr::T(Schema::Object(number))) = &mut parameter.schema
        && is_index
    {
        number.examples = vec![0.into()];
    }
}
