//! The conventions of docs/api.md on running networks: one token, `synod env`, origins, idempotency, lists.

use std::collections::BTreeMap;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use reqwest::{Client, Method, RequestBuilder};
use serde_json::{Value, json};
use synod_service::Token;

use crate::support::Network;
use crate::support::cli::ask;

const FRONT_END: &str = "http://localhost:5173";
const ADDRESS: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

/// The variables of a shell after `eval "$(synod env)"`.
struct Shell {
    variables: BTreeMap<String, String>,
    client: Client,
}

impl Shell {
    fn new(here: &Path) -> Self {
        let mut shell = Command::new("sh");
        shell.args([
            "-c",
            r#"eval "$("$0" env)" && env"#,
            env!("CARGO_BIN_EXE_synod"),
        ]);
        shell
            .env_clear()
            .env("SYNOD_URL_LIGHTNING", "of another network");
        let output = shell.current_dir(here).output().expect("a shell");
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8(output.stdout).expect("text");
        let own = text.lines().filter(|it| it.starts_with("SYNOD_"));
        let pairs = own.filter_map(|it| it.split_once('='));
        Self {
            variables: pairs
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
            client: synod_service_testing::http_client(),
        }
    }

    /// Prepares a request without a token, such as `GET NODE/v1/chain`.
    fn anonymous(&self, line: &str) -> RequestBuilder {
        let (method, target) = line.split_once(' ').expect("a method");
        let (service, path) = target.split_once('/').expect("a path");
        let root = &self.variables[&format!("SYNOD_URL_{service}")];
        let method: Method = method.parse().expect("a method");
        self.client.request(method, format!("{root}/{path}"))
    }

    fn request(&self, line: &str) -> RequestBuilder {
        self.anonymous(line)
            .bearer_auth(&self.variables["SYNOD_TOKEN"])
    }

    /// Checks that a page of the front end may use each route, and one of another origin may not.
    async fn assert_open_to_front_end(&self, lines: &[&str]) {
        for line in lines {
            let target = line.split_once(' ').expect("a method").1;
            for (origin, expected) in [(FRONT_END, 204), ("http://localhost:5174", 403)] {
                let preflight = self
                    .anonymous(&format!("OPTIONS {target}"))
                    .header("origin", origin);
                let preflight = preflight.header("access-control-request-method", "POST");
                assert_eq!(status(preflight).await, expected, "{line} from {origin}");
            }
            let response = self
                .request(line)
                .header("origin", FRONT_END)
                .send()
                .await
                .expect(line);
            assert!(response.status().is_success(), "{line}: {response:?}");
            assert_eq!(
                response.headers()["access-control-allow-origin"],
                FRONT_END,
                "{line}"
            );
        }
    }

    /// Checks that pages of one item add up to the list, which has at least two.
    async fn assert_pages(&self, line: &str, field: &str) {
        let items = |page: Value| {
            page.get(field)
                .unwrap_or(&page)
                .as_array()
                .expect(line)
                .clone()
        };
        let count = items(ok(self.request(&format!("{line}?limit=100"))).await).len();
        assert!(count >= 2, "{line}");
        let (mut read, mut query) = (Vec::new(), String::new());
        for _ in 0..count {
            let response = self
                .request(&format!("{line}?limit=1{query}"))
                .send()
                .await
                .expect(line);
            let header = response
                .headers()
                .get("next-cursor")
                .map(|it| it.to_str().expect("text").to_owned());
            let page: Value = response.json().await.expect(line);
            let cursor = header.or(page["next_cursor"].as_str().map(str::to_owned));
            query = cursor.map(|it| format!("&cursor={it}")).unwrap_or_default();
            let [item] = items(page).try_into().expect("one item");
            assert!(!read.contains(&item), "{line}");
            read.push(item);
        }
        assert_eq!(query.is_empty(), count < 100, "{line}");
    }
}

async fn status(request: RequestBuilder) -> u16 {
    request.send().await.expect("a response").status().as_u16()
}

async fn ok(request: RequestBuilder) -> Value {
    let response = request.send().await.expect("a response");
    let (status, url) = (response.status(), response.url().clone());
    let body: Value = response.json().await.expect("JSON");
    assert!(status.is_success(), "{url}: {body}");
    body
}

#[tokio::test]
async fn the_network_token_works_alongside_existing_per_service_tokens() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path().join("it's $HOME `id`");
    let data = here.join(".synod");
    let older = [
        ("nodes/1/token", "GET NODE/v1/peers"),
        ("wallet/wallet.token", "GET WALLET/v1/wallets"),
        ("validators/1/token", "POST VALIDATOR/v1/start"),
        ("control.token", "DELETE CONTROL/control/v1/partition"),
    ];
    let tokens = older.map(|(file, _)| {
        let file = data.join(file);
        std::fs::create_dir_all(file.parent().expect("a folder")).expect("created");
        Token::load_or_create(&file).expect("a token")
    });
    let options = [
        "--engine=pos",
        "--validators=1",
        "--nodes=2",
        "--allowed-origin",
        FRONT_END,
    ];
    let network = Network::start(&data, &options);
    let shell = Shell::new(&here);
    assert_eq!(json!(shell.variables), ask(&here, "env"));
    let exported = Path::new(&shell.variables["SYNOD_DATA"]).canonicalize();
    assert_eq!(exported.ok(), data.canonicalize().ok());
    assert_eq!(
        shell.variables["SYNOD_EXPLORER"],
        network.endpoints.explorer.api
    );
    for ((_, line), token) in older.iter().zip(&tokens) {
        ok(shell.anonymous(line).bearer_auth(token.reveal())).await;
        assert_eq!(status(shell.anonymous(line)).await, 401, "{line}");
    }
    // The token of one service does not become valid for others.
    let borrowed = shell
        .anonymous("GET WALLET/v1/wallets")
        .bearer_auth(tokens[0].reveal());
    assert_eq!(status(borrowed).await, 401);
    shell.assert_open_to_front_end(&older.map(|it| it.1)).await;
    ok(shell.request("GET NODE_2/v1/peers")).await;
    network.stop();
}

#[tokio::test]
async fn all_services_follow_the_same_rest_conventions() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let file = here.join("network.toml");
    std::fs::write(&file, format!("allowed_origin = [\"{FRONT_END}\"]")).expect("written");
    let config = format!("--config={}", file.display());
    let options = ["--test", "--nodes=2", &config];
    let network = Network::start(&here.join(".synod"), &options);
    let shell = Shell::new(here);
    assert!(shell.variables["SYNOD_DATA"].ends_with("/.synod"));
    let lines = [
        "POST MINER/v1/start",
        "GET EXPLORER/v1/webhooks",
        "GET WALLET/v1/wallets/faucet/events",
    ];
    shell.assert_open_to_front_end(&lines).await;
    assert_indexes(&shell).await;
    assert_interfaces(&shell).await;
    assert_idempotent(&shell).await;
    let names = ["a", "b"].map(|it| json!({"type": "tx", "ref": it.repeat(64), "label": it}));
    ok(shell.request("POST EXPLORER/v1/names").json(&names)).await;
    for _ in 0..2 {
        ok(shell
            .request("POST CONTROL/control/v1/reorg")
            .json(&json!({"depth": 1})))
        .await;
    }
    for _ in 0..2 {
        let payment = json!({"address": ADDRESS, "amount": 1000});
        ok(shell.request("POST EXPLORER/faucet").json(&payment)).await;
    }
    for (line, field) in [
        ("GET NODE/v1/chain/tips", "tips"),
        ("GET NODE/v1/chain/headers", "items"),
        ("GET EXPLORER/v1/names", ""),
        ("GET EXPLORER/v1/reorgs", "items"),
        ("GET NODE/v1/mempool/txids", "txids"),
        ("GET CONTROL/control/v1/nodes", "nodes"),
    ] {
        shell.assert_pages(line, field).await;
    }
    network.stop();
}

async fn assert_interfaces(shell: &Shell) {
    let all = &shell.variables;
    let call = shell
        .anonymous("POST RPC/")
        .json(&json!({"method": "getzmqnotifications", "id": 1}));
    let call = call.basic_auth(&all["SYNOD_RPC_USER"], Some(&all["SYNOD_RPC_PASSWORD"]));
    let topics = ok(call).await.to_string();
    assert!(topics.contains(&all["SYNOD_URL_ZMQ_RAWBLOCK"]), "{topics}");
    let electrum = all["SYNOD_URL_ELECTRUM"].strip_prefix("tcp://");
    TcpStream::connect(electrum.expect("a TCP address")).expect("it listens");
}

async fn assert_indexes(shell: &Shell) {
    for (service, resource) in [
        ("NODE", "/v1/chain"),
        ("MINER", "/v1/status"),
        ("WALLET", "/v1/wallets"),
        ("EXPLORER", "/faucet"),
        ("CONTROL", "/control/v1/mine"),
    ] {
        let root = shell.anonymous(&format!("GET {service}/"));
        let index = ok(root.header("accept", "application/json")).await;
        let links = index["resources"].as_array().expect("links");
        assert!(links.iter().any(|it| it["url"] == resource), "{index}");
    }
    let root = shell
        .anonymous("GET EXPLORER/")
        .header("accept", "application/json");
    let behind_proxy = ok(root.header("x-forwarded-prefix", "/explorer")).await;
    assert_eq!(behind_proxy["documentation"][0]["url"], "/explorer/docs/");
}

async fn assert_idempotent(shell: &Shell) {
    let height = async || {
        ok(shell.request("GET NODE/v1/chain")).await["height"]
            .as_u64()
            .expect("a height")
    };
    let send = |line: &str, body: &Value| {
        shell
            .request(line)
            .header("idempotency-key", line)
            .json(body)
    };
    let mine = "POST CONTROL/control/v1/mine";
    ok(shell
        .request("POST CONTROL/control/v1/snapshots")
        .json(&json!({"name": "start"})))
    .await;
    let start = height().await;
    for (line, body) in [
        (
            "POST EXPLORER/faucet",
            json!({"address": ADDRESS, "amount": 1000}),
        ),
        (
            "POST CONTROL/control/v1/faucet",
            json!({"address": ADDRESS, "amount_sat": 2000}),
        ),
        (mine, json!({})),
        ("POST MINER/v1/mine", json!({"blocks": 1})),
        (
            "POST NODE/dev/v1/mine",
            json!({"blocks": 1, "payout": ADDRESS}),
        ),
    ] {
        let (first, second) = tokio::join!(ok(send(line, &body)), ok(send(line, &body)));
        assert_eq!(first, second, "{line}");
        assert_eq!(
            status(send(line, &json!({"other": 1}))).await,
            409,
            "{line}"
        );
    }
    assert_eq!(height().await, start + 3);
    // After a revert the same test runs again, with the same keys.
    ok(shell.request("POST CONTROL/control/v1/snapshots/start/revert")).await;
    ok(send(mine, &json!({}))).await;
    ok(send("POST MINER/v1/mine", &json!({"blocks": 1}))).await;
    assert_eq!(height().await, start + 2);
}
