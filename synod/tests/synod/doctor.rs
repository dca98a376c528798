//! `synod doctor` against this project's explorer, and against a server that lacks something.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use serde_json::Value;

use crate::support::Network;
use crate::support::cli::{REFUSED, ask, refused, type_in};

/// The exit code for an unreachable service.
const UNREACHABLE: i32 = 7;

#[test]
fn doctor_passes_the_explorer_and_reports_a_service_without_the_esplora_api() {
    let folder = tempfile::tempdir().expect("a folder");
    let here = folder.path();
    let arguments = ["--nodes=1", "--preset=regtest", "--block-time=86400s"];
    let network = Network::start(&here.join(".synod"), &arguments);
    let explorer = &network.endpoints.explorer;
    for url in [&explorer.url, &explorer.api] {
        let found = ask(here, &format!("doctor {url}"));
        assert_eq!(found["network"], "regtest");
        let clients = found["clients"].as_array().expect("a list");
        assert!(clients.len() >= 5);
        for client in clients {
            assert_eq!(client["works"], true, "{url}: {client}");
        }
    }
    assert_eq!(ask(here, "doctor")["api"], explorer.api);
    // If the API is served at the root, clients that expect it under /api fail.
    let (code, text) = refused(here, &format!("doctor {}", explorer.esplora_root));
    assert!(
        code == REFUSED && text.contains("mempool.js will not work"),
        "{text}"
    );
    let node = &network.endpoints.nodes[0].url;
    let (code, text) = refused(here, &format!("doctor {node}"));
    assert!(
        code == UNREACHABLE && text.contains("no Esplora API"),
        "{text}"
    );
    let line = format!("doctor {}", explorer.url);
    network.stop();
    let (code, _) = refused(here, &line);
    assert_eq!(code, UNREACHABLE);
    let (_, text) = refused(here, "doctor");
    assert!(text.contains("no network is running"), "{text}");
}

/// A mock Esplora API with one block and only the basic routes.
fn answer(path: &str) -> Option<String> {
    let hash = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206";
    let payment = serde_json::json!([{"txid": "ab".repeat(32), "vout": [
        {"scriptpubkey": "0014", "scriptpubkey_address": "bcrt1q"},
    ]}]);
    let path = path.strip_prefix("/api").unwrap_or(path);
    Some(match path {
        "/blocks/tip/height" => "0".to_owned(),
        "/block-height/0" | "/blocks/tip/hash" => hash.to_owned(),
        "/fee-estimates" => "{}".to_owned(),
        "/address/bcrt1q" => r#"{"chain_stats": {}}"#.to_owned(),
        "/address/bcrt1q/utxo" => "[]".to_owned(),
        path if path.ends_with("/txs") => payment.to_string(),
        _ => return None,
    })
}

#[test]
fn doctor_reports_incompatible_clients_with_the_reason() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.expect("a connection");
            let lines = BufReader::new(stream.try_clone().expect("a copy")).lines();
            let mut lines = lines.map_while(Result::ok);
            let first = lines.next().unwrap_or_default();
            lines.find(String::is_empty);
            let mut words = first.split(' ');
            let (status, body) = match (words.next(), words.next().and_then(answer)) {
                (Some("GET"), Some(body)) => ("200 OK", body),
                (Some("POST"), _) => ("400 Bad Request", String::new()),
                _ => ("404 Not Found", String::new()),
            };
            let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\n");
            let length = body.len();
            let _ = write!(stream, "{head}content-length: {length}\r\n\r\n{body}");
        }
    });
    let folder = tempfile::tempdir().expect("a folder");
    let line = format!("doctor {url}");
    let (code, text) = refused(folder.path(), &line);
    assert_eq!(code, REFUSED, "{text}");
    assert!(text.contains("BDK, LDK Node will not work"), "{text}");
    let output = type_in(folder.path(), &format!("{line} --json"));
    let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
    let clients = answer["data"]["clients"].as_array().expect("a list");
    for (name, works) in [("BDK", false), ("bitcoinlib", true), ("mempool.js", true)] {
        let client = clients.iter().find(|it| it["name"] == name);
        assert_eq!(client.expect(name)["works"], works, "{answer}");
    }
    let ldk = clients[1]["reasons"].to_string();
    assert!(ldk.contains("merkleblock-proof: status 404"), "{ldk}");
}
