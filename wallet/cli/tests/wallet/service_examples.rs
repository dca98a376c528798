//! The request examples of the OpenAPI document run as given.

use serde_json::{Value, json};

use crate::{running::Running, support::address};

/// Operations that need the caller's own device, receiver, transaction, backup, cold wallet or taproot coins, or never end. Those on stores need a real
/// explorer, and run in the tests of `synod`.
const NEED_OWN_DATA: [&str; 12] = [
    "/payout-queue/sweep",
    "/webhooks",
    "{token_id}",
    "{name}/reserves/private",
    "{txid}",
    "{payment}",
    "{payout}",
    "{deposit}",
    "/signers",
    "/restore",
    "/events",
    "/stores",
];
/// The operations that depend on each other, in order; all others follow `createWallet`.
const LAST: [&str; 14] = [
    "unloadTestWallet",
    "loadTestWallet",
    "sweepKeys",
    "bondStake",
    "delegateStake",
    "redelegateStake",
    "renewStake",
    "createStakePsbts",
    "unbondStake",
    "withdrawStake",
    "lockWallet",
    "unlockWallet",
    "renameWallet",
    "deleteWallet",
];

/// Returns the path with the examples of its parameters.
fn path_of(path: &str, operation: &Value) -> String {
    let mut path = format!("{path}?");
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        let name = parameter["name"].as_str().expect("a name");
        match &parameter["example"] {
            Value::Null => assert_ne!(parameter["required"], true, "{path}: {name}"),
            Value::String(text) => path = path.replace(&format!("{{{name}}}"), text),
            value => path += &format!("{name}={value}"),
        }
    }
    path
}

#[tokio::test(flavor = "multi_thread")]
async fn every_example_succeeds_and_takes_effect_once_per_key() {
    let running = Running::start().await;
    running.faucet(&[5_000_000_000; 3]).await;
    running.mock.chain().has_stake = true;
    running.mock.chain().has_votes = true;
    let document = json!(synod_wallet_service::openapi());
    let mut operations = Vec::new();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        let methods = methods.as_object().expect("methods").iter();
        operations.extend(methods.map(|(method, operation)| (path, method, operation)));
    }
    operations.retain(|(path, ..)| {
        path.starts_with("/v1/") && !NEED_OWN_DATA.iter().any(|part| path.contains(part))
    });
    operations.sort_by_key(|(_, _, it)| {
        let id = &it["operationId"];
        (
            id != "createWallet",
            LAST.iter().position(|last| id == last),
        )
    });
    assert!(operations.len() >= 40, "{}", operations.len());
    let client = synod_service_testing::http_client();
    for (path, method, operation) in operations {
        let url = format!("{}{}", running.url, path_of(path, operation));
        let method = method.to_uppercase().parse().expect("a method");
        let mut request = client.request(method, url).bearer_auth(running.token());
        for (kind, content) in operation["requestBody"]["content"]
            .as_object()
            .into_iter()
            .flatten()
        {
            let example = &content["example"];
            let body = example
                .as_str()
                .map_or_else(|| example.to_string(), str::to_owned);
            request = request.header("content-type", kind).body(body);
            if let Some(contract) = example["contract"]["address"].as_str() {
                running.mock.fund(&address(contract), &[100_000]);
            }
        }
        let is_keyed = operation["parameters"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|it| it["name"] == "Idempotency-Key");
        let request = request.header("idempotency-key", operation["operationId"].to_string());
        let repeat = request.try_clone().filter(|_| is_keyed);
        let response = request.send().await.expect("a response");
        assert!(
            response.status().is_success(),
            "{path}: {:?}",
            response.text().await
        );
        if let Some(repeat) = repeat {
            let repeated = repeat.send().await.expect("a response").text().await;
            assert_eq!(repeated.ok(), response.text().await.ok(), "{path}");
        }
        // Time for an unbonding to end.
        for _ in 0..5 {
            running.mock.mine();
        }
    }
    running.stop().await;
}
