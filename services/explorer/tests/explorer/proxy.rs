//! The explorer behind a reverse proxy.

use std::path::Path;
use std::process::Command;

use reqwest::{Client, Version, redirect};
use serde_json::{Value, json};
use synod_explorer::ExplorerConfig;
use synod_harness::Process;
use tempfile::TempDir;
use tokio::net::UnixStream;

use crate::support::{Chain, FakeNode, Running, TIMEOUT, crawl, p2wpkh, start, start_with};

const MANUAL: &str = include_str!("../../../../docs/access.md");

/// An nginx on a Unix socket, and a client that sends every request to it.
struct Nginx {
    _process: Process,
    client: Client,
    folder: TempDir,
}

impl Nginx {
    /// Starts it with the directives of a `server` block; `None` if it is not installed.
    async fn start(directives: &str, explorer: &Running) -> Option<Self> {
        let is_installed = |it: &&str| Command::new(it).arg("-v").output().is_ok();
        let Some(program) = ["nginx", "/usr/sbin/nginx"].into_iter().find(is_installed) else {
            synod_prerequisites::skip("nginx is not installed");
            return None;
        };
        let folder = tempfile::tempdir().expect("a folder");
        let socket = Self::socket(folder.path());
        let directives = directives.replace("http://127.0.0.1:9332", &explorer.url);
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let temporary = temporary.map(|it| format!("{it}_temp_path {it};")).concat();
        let config = format!(
            "daemon off; master_process off; pid pid; error_log stderr; events {{}}
            http {{ access_log off; {temporary} server {{ listen unix:{socket}; {directives} }} }}"
        );
        std::fs::write(folder.path().join("nginx.conf"), config).expect("written");
        let mut command = Command::new(program);
        command
            .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
            .arg(folder.path());
        let client = synod_api::client::http_builder()
            .unix_socket(socket.clone())
            .timeout(TIMEOUT);
        let nginx = Self {
            _process: Process::spawn(&mut command).expect("nginx starts"),
            client: client
                .redirect(redirect::Policy::none())
                .build()
                .expect("a client"),
            folder,
        };
        let listens = async || UnixStream::connect(&socket).await.is_ok();
        explorer.wait_until("nginx listens", |_| listens()).await;
        Some(nginx)
    }

    fn socket(folder: &Path) -> String {
        folder.join("socket").display().to_string()
    }
}

#[tokio::test]
async fn the_documented_nginx_set_up_serves_the_whole_site_under_a_sub_path() {
    const ROOT: &str = "http://example.test/explorer/";
    let node = FakeNode::serve(Chain::genesis()).await;
    let data = tempfile::tempdir().expect("a folder");
    let mut config = ExplorerConfig::new(node.url(), data.path());
    config.access.allowed_hosts = vec!["example.test".to_owned()];
    let explorer = start_with(config).await;
    explorer.wait_ready().await;
    let (_, block) = MANUAL.split_once("```nginx\n").expect("the example");
    let (block, _) = block.split_once("```").expect("its end");
    let Some(nginx) = Nginx::start(block, &explorer).await else {
        return;
    };
    let paths = crawl(&nginx.client, ROOT, &["search?q=0", "docs"]).await;
    assert!(paths.iter().any(|it| it.starts_with("assets/events-")));
    let get = async |path: &str| {
        let request = nginx.client.get(format!("{ROOT}{path}"));
        request.send().await.expect("a response")
    };
    let document: Value = get("openapi.json").await.json().await.expect("JSON");
    assert_eq!(document["servers"][0]["url"], "/explorer/");
    let script = get("docs/swagger-initializer.js").await.text().await;
    assert!(script.expect("text").contains("\"/explorer/openapi.json\""));

    let post = async |path: &str, form: &'static str| {
        let request = nginx.client.post(format!("{ROOT}{path}")).body(form);
        let sent = request.header("origin", "http://example.test").send();
        sent.await.expect("a response")
    };
    let page = post("developer/transaction", "raw=&action=decode").await;
    assert_eq!(page.status(), 200, "forms pass the origin check");
    let html = page.text().await.expect("a page");
    assert!(html.contains("action=\"/explorer/search\""));
    let refusal = post("names", "ref=00ff&name=Rent").await.text().await;
    assert!(refusal.expect("a page").contains("read-only for visitors"));

    let stream = UnixStream::connect(Nginx::socket(nginx.folder.path())).await;
    let url = "ws://example.test/explorer/api/v1/ws";
    let upgraded = tokio_tungstenite::client_async(url, stream.expect("connected")).await;
    drop(upgraded.expect("a WebSocket"));

    let mut events = get("v1/events").await;
    node.extend(|chain| chain.mine_many(1, &p2wpkh(1)));
    let mut received = String::new();
    while !received.contains("event: tip") {
        let chunk = events.chunk().await.expect("not buffered").expect("more");
        received.push_str(&String::from_utf8_lossy(&chunk));
    }
    drop(nginx);
    explorer.stop().await.expect("a clean stop");
}

/// The request is what nginx sends with only `proxy_pass`.
#[tokio::test]
async fn a_request_of_http_1_0_is_not_local() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    for (version, is_allowed) in [(Version::HTTP_11, true), (Version::HTTP_10, false)] {
        let request = explorer.client.post(format!("{}/v1/names", explorer.url));
        let request =
            request.json(&json!([{ "type": "tx", "ref": "0f".repeat(32), "label": "Rent" }]));
        let response = request.version(version).send().await.expect("a response");
        assert_eq!(response.status().is_success(), is_allowed, "{version:?}");
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn a_prefix_is_a_plain_path_of_limited_length() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let longest = format!("/{}", "a".repeat(199));
    for (prefix, location) in [
        ("/", Some("/developer".to_owned())),
        ("/a/b/", Some("/a/b/developer".to_owned())),
        (longest.as_str(), Some(format!("{longest}/developer"))),
        (format!("{longest}a").as_str(), None),
        ("explorer", None),
        ("//example.test", None),
        ("/\\example.test", None),
        ("/\"><b>", None),
    ] {
        let request = explorer
            .client
            .get(format!("{}/developer/mine", explorer.url));
        let sent = request.header("x-forwarded-prefix", prefix).send();
        let response = sent.await.expect("a response");
        match location {
            Some(location) => assert_eq!(response.headers()["location"], location),
            None => assert_eq!(response.status(), 400, "{prefix}"),
        }
    }
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn event_streams_ask_not_to_be_buffered() {
    let node = FakeNode::serve(Chain::genesis()).await;
    let explorer = start(&node).await;
    let stream = explorer.get("/v1/events").await;
    assert_eq!(stream.headers()["x-accel-buffering"], "no");
    explorer.stop().await.expect("a clean stop");
}

#[tokio::test]
async fn proxied_requests_to_operator_routes_are_refused_unless_editing_is_enabled() {
    let node = FakeNode::serve(Chain::genesis()).await;
    for is_editable in [None, Some(true)] {
        let data = tempfile::tempdir().expect("a folder");
        let mut config = ExplorerConfig::new(node.url(), data.path());
        config.is_editable = is_editable;
        let explorer = start_with(config).await;
        explorer.wait_ready().await;
        let url = |path: &str| format!("{}{path}", explorer.url);
        let name = json!([{ "type": "tx", "ref": "0f".repeat(32), "label": "Rent" }]);
        for request in [
            explorer.client.post(url("/v1/names")).json(&name),
            explorer
                .client
                .post(url("/names"))
                .body(format!("ref={}&name=Rent", "0f".repeat(32))),
            explorer.client.get(url("/api/block-template")),
        ] {
            let sent = request.header("x-forwarded-for", "192.0.2.7").send();
            let response = sent.await.expect("a response");
            let is_refused = response.status().is_client_error();
            assert_eq!(is_refused, is_editable.is_none(), "{}", response.url());
        }
        explorer.stop().await.expect("a clean stop");
    }
}
