//! Every request that Swagger UI offers under "Try it out" runs as given. The wallet has its own test of this.

use std::net::TcpListener;

use reqwest::{Client, Method, Url};
use serde_json::{Value, json};
use synod_api::endpoints::{EndpointsFile, TokenEndpoint};

use crate::documents::{Operation, operations};
use crate::support::TIMEOUT;
use crate::support::cli::{StopAtEnd, ask};

/// Routes that no fixed request can satisfy: they need something signed, or a block, payment, key or peer of the
/// caller's own network. One that ends in a slash stands for all routes below it.
const NEED_OWN_DATA: &[&str] = &[
    "post /v1/blocks",
    "post /v1/transactions",
    "post /v1/mining/submit",
    "post /v1/votes",
    "post /v1/evidence",
    "post /v1/peers",
    "post /v1/peers/connections",
    "post /v1/members/changes",
    "get /v1/duties",
    "post /dev/v1/chain/",
    "post /api/tx",
    "post /control/v1/members/changes",
    "post /control/v1/transactions/",
    "post /p2p/",
    "get /p2p/",
    "get /api/v1/ws",
    // They need a network of --test, and the id of its lease; `test_shared_port.py` has both.
    "post /control/v1/lease",
    "put /control/v1/lease/",
    "delete /control/v1/lease/",
    // It needs a network of --test too; `test_service_faults.py` has one.
    "post /control/v1/faults",
    // It would end the network.
    "post /control/v1/stop",
];
/// The prefixes of paths whose objects need another engine, a Lightning node, a peer's id or a stored message.
/// `test_api_responses.py` creates all but the Lightning node.
const ABSENT: &[&str] = &[
    "/v1/evidence",
    "/v1/finality",
    "/v1/blocks/{hash}/finality",
    "/v1/members",
    "/v1/validators",
    "/v1/owners/",
    "/api/v1/lightning/channels/{id}",
    "/api/v1/lightning/nodes/{public_key}",
    "/v1/peers/",
    "/v1/webhooks/{id}/deliveries/{sequence}",
];

/// A network with the store and the record that the examples name, and the objects whose ids they cannot know.
struct Objects {
    client: Client,
    control: TokenEndpoint,
    /// The transaction that wrote the record, and its block.
    write: Value,
    block: Value,
}

impl Objects {
    async fn create(control: TokenEndpoint, wallet_url: &str) -> Self {
        let client = synod_api::client::http_builder().timeout(TIMEOUT * 3);
        let mut objects = Self {
            client: client.build().expect("a client"),
            control,
            write: Value::Null,
            block: Value::Null,
        };
        let mine = format!("{}/control/v1/mine", objects.control.url);
        let store = json!({"store": "registry", "wait": "pending"});
        let record = json!({"put": [{"key": "acme", "value": "Acme Ltd"}], "wait": "pending"});
        for (path, body) in [("stores", store), ("stores/registry/records", record)] {
            let url = format!("{wallet_url}/v1/wallets/faucet/{path}");
            objects.write = objects.post(&url, &body).await["version"].take();
            objects.block = objects.post(&mine, &json!({})).await["blocks"][0].take();
        }
        objects
    }

    async fn post(&self, url: &str, body: &Value) -> Value {
        let request = self.client.post(url).bearer_auth(&self.control.token);
        let response = request.json(body).send().await.expect(url);
        let response = response.error_for_status().expect(url);
        response.json().await.expect("JSON")
    }

    /// Puts a real id into a path for which block 0 and its transaction, the examples, do not qualify.
    async fn fill(&self, path: &str) -> String {
        let is_pending = path.contains("/mempool/") || path.starts_with("/control/");
        let (name, id) = if path.contains("/audit") {
            ("{hash}", self.block.clone())
        } else if path.starts_with("/v1/writes/") {
            ("{txid}", self.write.clone())
        } else if is_pending && path.contains("{txid}") {
            let faucet = format!("{}/control/v1/faucet", self.control.url);
            let address = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
            let payment = json!({"address": address, "amount_sat": 100_000});
            ("{txid}", self.post(&faucet, &payment).await["txid"].take())
        } else {
            return path.to_owned();
        };
        path.replace(name, id.as_str().expect("an id"))
    }
}

/// Returns the example that a schema, parameter or media type states.
fn stated(value: &Value) -> Option<&Value> {
    value.get("example").or(value["examples"].get(0))
}

/// Makes up a value as Swagger UI does: the stated example, or else one with all fields.
fn sample<'a>(operation: &Operation<'a>, schema: &'a Value) -> Value {
    let schema = operation.resolve(schema);
    if let Some(given) = stated(schema)
        .or(schema.get("default"))
        .or(schema["enum"].get(0))
    {
        return given.clone();
    }
    let is = |kind: &str| schema["type"] == kind || schema["type"][0] == kind;
    if let Some(fields) = schema["properties"].as_object() {
        let fields = fields
            .iter()
            .map(|(name, it)| (name.clone(), sample(operation, it)));
        Value::Object(fields.collect())
    } else if is("array") {
        json!([sample(operation, &schema["items"])])
    } else if is("integer") || is("number") {
        schema.get("minimum").cloned().unwrap_or(json!(0))
    } else if is("boolean") {
        json!(true)
    } else {
        json!("string")
    }
}

/// Fills in the required parameters, and the optional ones that have an example.
fn url(root: &str, mut path: String, operation: &Operation<'_>) -> Url {
    let mut query = Vec::new();
    let text = |value: &Value| value.as_str().map_or(value.to_string(), str::to_owned);
    for parameter in operation.parameters() {
        let name = text(&parameter["name"]);
        let given = stated(parameter).or(stated(&parameter["schema"])).cloned();
        let made_up =
            || (parameter["required"] == true).then(|| sample(operation, &parameter["schema"]));
        match (given.or_else(made_up), parameter["in"].as_str()) {
            (Some(value), Some("path")) => {
                path = path.replace(&format!("{{{name}}}"), &text(&value));
            }
            (Some(Value::Array(all)), Some("query")) => {
                query.extend(all.iter().map(|it| (name.clone(), text(it))));
            }
            (Some(value), Some("query")) => query.push((name, text(&value))),
            _ => {}
        }
    }
    Url::parse_with_params(&format!("{root}{path}"), query).expect("a URL")
}

fn body(operation: &Operation<'_>) -> Option<Value> {
    let json = operation.spec["requestBody"]["content"].get("application/json")?;
    Some(
        stated(json)
            .cloned()
            .unwrap_or_else(|| sample(operation, &json["schema"])),
    )
}

/// Returns whether a valid request failed only because its resource does not exist in this network.
fn is_absent(operation: &Operation<'_>, status: u16, text: &str) -> bool {
    let is_listed = ABSENT.iter().any(|it| operation.path.starts_with(it));
    (status == 404 && is_listed) || (status == 409 && text.contains("\"engine-without-"))
}

/// Sends the examples of a service in the order of a reader who creates things, looks at them and removes
/// them. Returns those that failed.
async fn try_out(root: &str, objects: &Objects, receiver: &str) -> Vec<String> {
    let (client, token) = (&objects.client, &objects.control.token);
    let document = client.get(format!("{root}/openapi.json")).send().await;
    let document: Value = document.expect("a response").json().await.expect("JSON");
    let mut all = operations(&document);
    all.sort_by_key(|it| {
        ["post", "put", "get", "delete"]
            .iter()
            .position(|method| *method == it.method)
    });
    let mut failed = Vec::new();
    for operation in all {
        let name = format!("{} {}", operation.method, operation.path);
        let covers = |it: &&str| name == *it || (it.ends_with('/') && name.starts_with(it));
        if NEED_OWN_DATA.iter().any(covers) {
            continue;
        }
        let method = Method::from_bytes(operation.method.to_uppercase().as_bytes());
        let url = url(root, objects.fill(operation.path).await, &operation);
        let mut request = client.request(method.expect("a method"), url);
        if let Some(mut body) = body(&operation) {
            // A webhook must not call whatever listens on the example's port.
            if let Some(url) = body.get_mut("url") {
                *url = json!(receiver);
            }
            request = request.json(&body);
        } else if let Some(Value::String(text)) =
            stated(&operation.spec["requestBody"]["content"]["text/plain"])
        {
            request = request
                .header("content-type", "text/plain")
                .body(text.clone());
        }
        let response = request.bearer_auth(token).send().await.expect(&name);
        let status = response.status();
        if !status.is_success() {
            let text = response.text().await.expect(&name);
            if !is_absent(&operation, status.as_u16(), &text) {
                failed.push(format!("{name}: {status} {text}"));
            }
        }
    }
    failed
}

#[tokio::test]
async fn every_example_runs_as_given() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().join(".synod");
    let _stop = StopAtEnd(folder.path());
    ask(
        folder.path(),
        "up --detach --ports auto --preset regtest --nodes 2 --mine manual --max-data-bytes 100000",
    );
    let all = std::fs::read_to_string(data.join("endpoints.json")).expect("the endpoints");
    let all = EndpointsFile::parse("endpoints.json", &all).expect("the endpoints");
    let receiver = TcpListener::bind("127.0.0.1:0").expect("a port");
    let receiver_url = format!("http://{}", receiver.local_addr().expect("an address"));
    let (control, miner) = (all.control.expect("control"), all.miner.expect("a miner"));
    let objects = Objects::create(control, &all.wallet.url).await;
    let mut failed = Vec::new();
    // The examples of the miner stop it, so they come last.
    for root in [
        &all.nodes[0].url,
        &all.explorer.url,
        &objects.control.url,
        &miner.url,
    ] {
        failed.extend(try_out(root, &objects, &receiver_url).await);
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}
