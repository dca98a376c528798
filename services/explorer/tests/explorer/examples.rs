//! The answers in the OpenAPI document are those that the explorer gives.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;
use synod_script::{Address, Network};

use crate::support::channels::Channels;
use crate::support::{Chain, FakeNode, Running, p2wpkh, pay, start};

/// The address in the document.
const ADDRESS: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

/// The value that a document shows for a parameter.
fn shown(parameter: &Value) -> Option<String> {
    let schema = &parameter["schema"];
    let values = [
        &parameter["example"],
        &schema["example"],
        &schema["examples"][0],
    ];
    let value = values.into_iter().find(|value| !value.is_null())?;
    // Of a list the first item is asked for.
    let value = value.get(0).unwrap_or(value);
    Some(
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned),
    )
}

/// Puts values into a path; `None` where the document shows none.
fn fill(path: &str, operation: &Value) -> Option<String> {
    let mut path = path.to_owned();
    let parameters = operation["parameters"].as_array().into_iter().flatten();
    for parameter in parameters.filter(|it| it["required"] == true) {
        let (name, value) = (parameter["name"].as_str()?, shown(parameter)?);
        if parameter["in"] == "path" {
            path = path.replace(&format!("{{{name}}}"), &value);
        } else {
            let mark = if path.contains('?') { '&' } else { '?' };
            path = format!("{path}{mark}{name}={value}");
        }
    }
    Some(path)
}

/// Puts one moment in the place of those at which the explorer saw a block or the mempool.
fn settle(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(settle),
        Value::Object(fields) => {
            for (name, field) in fields {
                if name == "firstSeen" || name == "added" {
                    *field = 1_797_917_786.into();
                }
                settle(field);
            }
        }
        _ => {}
    }
}

/// An explorer of three blocks, of which two pay to the address.
async fn explorer() -> (FakeNode, Running) {
    let address = Address::parse(ADDRESS, Network::Regtest).expect("an address");
    let mut chain = Chain::genesis();
    chain.mine(p2wpkh(1), Vec::new());
    let payment = pay(
        &[chain.coin(1)],
        &[(address.script_pubkey(), 4_999_998_590)],
    );
    chain.mine(address.script_pubkey(), vec![payment]);
    let node = FakeNode::serve(chain).await;
    let explorer = start(&node).await;
    (node, explorer)
}

/// Asks for the example of an operation that reads JSON or text; `None` where the chain has no such thing.
async fn example(explorer: &Running, path: &str, operation: &Value) -> Option<Value> {
    let kinds = &operation["responses"]["200"]["content"];
    kinds.get("application/json").or(kinds.get("text/plain"))?;
    let path = fill(path, operation)?;
    let response = explorer.get(&path).await;
    let status = response.status().as_u16();
    assert!([200, 404].contains(&status), "{path} {status}");
    let text = response.text().await.expect("text");
    let value = serde_json::from_str(&text)
        .ok()
        .filter(|_| kinds.get("text/plain").is_none());
    (status == 200).then(|| value.unwrap_or(Value::String(text)))
}

#[tokio::test]
async fn the_openapi_examples_match_actual_responses() {
    let (_node, explorer) = explorer().await;
    let channels = Channels::start().await;
    let document = serde_json::to_value(synod_explorer::openapi()).expect("json");
    let mut examples = BTreeMap::new();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        let operation = &methods["get"];
        let value = if path.starts_with("/api/v1/lightning/") {
            example(&channels.explorer, path, operation).await
        } else if path.starts_with("/api/") && path != "/api/state" && path != "/api/changes" {
            let mut value = example(&explorer, path, operation).await;
            value.iter_mut().for_each(settle);
            value
        } else {
            None
        };
        let name = operation["operationId"].as_str().map(str::to_owned);
        examples.extend(name.zip(value));
    }
    assert!(examples.len() > 40, "{}", examples.len());
    let text = serde_json::to_string_pretty(&examples).expect("json") + "\n";
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/esplora/examples.json");
    if std::env::var_os("SYNOD_UPDATE_OPENAPI").is_some() {
        std::fs::write(&file, &text).expect("written");
    }
    let committed = std::fs::read_to_string(&file).unwrap_or_default();
    assert!(
        committed == text,
        "src/esplora/examples.json is out of date; run the tests with SYNOD_UPDATE_OPENAPI=1, twice"
    );
    channels.explorer.stop().await.expect("a clean stop");
    explorer.stop().await.expect("a clean stop");
}
