//! Properties of the request parser, over generated and damaged requests.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use serde_json::json;

use super::*;
use crate::call::Arguments;
use crate::table;

fn any_json() -> impl Strategy<Value = Value> {
    let names = || {
        select(
            &[
                "args",
                "blockhash",
                "verbose",
                "verbosity",
                "txid",
                "options",
                "",
            ][..],
        )
    };
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<String>().prop_map(Value::from),
    ];
    leaf.prop_recursive(3, 12, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::vec((names(), inner), 0..4).prop_map(Value::from_iter),
        ]
    })
}

fn any_request() -> impl Strategy<Value = Value> {
    let member =
        |usual: Vec<Value>| prop::option::of(prop_oneof![4 => select(usual), 1 => any_json()]);
    let methods = table::categories(true)
        .flat_map(|it| it.1)
        .map(|it| json!(it.name));
    let members = (
        member(vec![json!("1.0"), json!("2.0")]),
        member(methods.collect()),
        prop::option::of(any_json()),
        prop::option::of(any_json()),
    );
    members.prop_map(|(version, method, params, id)| {
        let members = [
            ("jsonrpc", version),
            ("method", method),
            ("params", params),
            ("id", id),
        ];
        members
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)))
            .collect()
    })
}

/// Parses a body, binds each call's arguments, and returns the responses.
fn responses(bytes: &[u8]) -> Vec<Value> {
    let requests = match Body::parse(bytes) {
        Body::Single(request) => vec![request],
        Body::Batch(requests) => requests,
    };
    let respond = |request: &Request<'_>| {
        let result = request.call.clone().and_then(|(name, params)| {
            let method = table::find_method(&name).ok_or(Code::METHOD_NOT_FOUND.error(""))?;
            Arguments::bind(method, params).map(|_| json!("bound"))
        });
        assert_ne!(
            result.as_ref().err().map(|it| it.code),
            Some(Code::INTERNAL)
        );
        let mut output = Vec::new();
        request.write_response(&result, &mut output);
        // A damaged id may be a number or a string that only a lenient reader accepts.
        serde_json::from_slice::<&RawValue>(&output).expect("a response is JSON");
        serde_json::from_slice(&output).unwrap_or_default()
    };
    requests.iter().map(respond).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_response_has_the_id_and_the_dialect_of_its_request(
        requests in prop::collection::vec(any_request(), 1..4),
    ) {
        let responses = responses(json!(requests).to_string().as_bytes());
        prop_assert_eq!(responses.len(), requests.len());
        for (request, response) in requests.iter().zip(&responses) {
            prop_assert_eq!(response.get("id"), request.get("id"));
            let is_version_2 = request["jsonrpc"] == "2.0";
            prop_assert_eq!(response["jsonrpc"] == "2.0", is_version_2);
            let has_both = response.get("result").is_some() && response.get("error").is_some();
            prop_assert_eq!(has_both, !is_version_2);
            prop_assert_ne!(response["result"].is_null(), response["error"].is_null());
        }
    }

    #[test]
    fn a_damaged_request_gets_a_response(
        request in any_request(),
        changes in prop::collection::vec((any::<Index>(), any::<u8>()), 1..4),
    ) {
        let mut bytes = request.to_string().into_bytes();
        for (index, byte) in changes {
            *index.get_mut(&mut bytes) = byte;
        }
        prop_assert_eq!(responses(&bytes).len(), 1);
    }
}

#[test]
fn deep_nesting_does_not_overflow_the_stack() {
    let nested = "[".repeat(100_000) + &"]".repeat(100_000);
    let body = format!(r#"{{"method":"help","params":{nested}}}"#);
    assert_eq!(responses(body.as_bytes())[0]["result"], "bound");
}

#[test]
fn a_read_that_has_waited_too_long_gets_503_in_both_dialects() {
    let refusal = Err(synod_service::ApiError::overloaded("Too many.").into());
    for text in [
        r#"{"method":"getblock"}"#,
        r#"{"jsonrpc":"2.0","id":1,"method":"getblock"}"#,
    ] {
        let Body::Single(request) = Body::parse(text.as_bytes()) else {
            panic!("{text}");
        };
        assert_eq!(request.status(&refusal), 503);
    }
}
