//! Dialects, batches, parameters, authentication and limits.

use serde_json::{Value, json};
use synod_harness::{in_time, until};
use synod_rpc::Credential;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::support::{GENESIS, Rpc};

#[tokio::test]
async fn json_rpc_1_and_2_responses_match_the_status_codes_and_fields_of_core() {
    let rpc = Rpc::start().await;
    let error = |code, message| format!(r#""error":{{"code":{code},"message":"{message}"}}"#);
    let old =
        |code, message, id| format!(r#"{{"result":null,{},"id":{id}}}"#, error(code, message));
    let new = |code, message| format!(r#"{{"jsonrpc":"2.0",{},"id":1}}"#, error(code, message));
    let range = "Block height out of range";
    #[rustfmt::skip]
    let cases = [
        (r#"{"method":"getblockcount"}"#, 200, r#"{"result":0,"error":null}"#.to_owned()),
        (r#" {"jsonrpc":"1.0","id":[1.50],"method":"getblockcount","params":null}"#, 200, r#"{"result":0,"error":null,"id":[1.50]}"#.to_owned()),
        (r#"{"version":"1.1","id":1,"method":"getblockhash","params":[1]}"#, 500, old(-8, range, "1")),
        (r#"{"id":"a","method":"getinfo"}"#, 404, old(-32601, "Method not found", "\"a\"")),
        (r#"{"id":1,"method":"getbalance"}"#, 404, old(-32601, "Method not found", "1")),
        (r#"{"id":1}"#, 400, old(-32600, "Missing method", "1")),
        (r#"{"id":1,"method":"help","params":3}"#, 400, old(-32600, "Params must be an array or object", "1")),
        (r#"{"jsonrpc":"3.0","id":1,"method":"help"}"#, 400, old(-32600, "JSON-RPC version not supported", "1")),
        ("{", 500, old(-32700, "Parse error", "null")),
        ("7", 500, old(-32700, "Top-level object parse error", "null")),
        (r#"{"jsonrpc":"2.0","id":null,"method":"getblockcount"}"#, 200, r#"{"jsonrpc":"2.0","result":0,"id":null}"#.to_owned()),
        (r#"{"jsonrpc":"2.0","id":1,"method":"getblockhash","params":[1]}"#, 200, new(-8, range)),
        (r#"{"jsonrpc":"2.0","id":1,"method":"getinfo"}"#, 200, new(-32601, "Method not found")),
        (r#"{"jsonrpc":"2.0","method":"getinfo"}"#, 204, String::new()),
        ("[]", 200, "[]".to_owned()),
        (r#"[{"jsonrpc":"2.0","method":"uptime"}]"#, 204, String::new()),
        (
            r#"[{"id":1,"method":"x"},{"jsonrpc":"2.0","method":"uptime"},5,{"id":2,"method":"getblockcount"}]"#,
            200,
            format!(r#"[{},{},{{"result":0,"error":null,"id":2}}]"#, old(-32601, "Method not found", "1"), old(-32600, "Invalid Request object", "null")),
        ),
    ];
    for (body, status, expected) in cases {
        let (actual_status, text) = rpc.post("/", body).await;
        assert_eq!(
            (actual_status, text.trim_end()),
            (status, &*expected),
            "{body}"
        );
    }
    for path in ["/wallet/", "/wallet/default", "/wallet/a%2Fb/c"] {
        assert_eq!(
            rpc.post(path, r#"{"method":"uptime"}"#).await.0,
            200,
            "{path}"
        );
    }
    let (_, text) = rpc.post("/", r#"{"method":"getmempoolinfo"}"#).await;
    assert!(text.contains(r#""minrelaytxfee":0.00001000,"#), "{text}");
    assert!(text.contains(r#""total_fee":0.00000000,"#), "{text}");
}

#[tokio::test]
async fn parameters_are_bound_by_position_and_by_name() {
    let rpc = Rpc::start().await;
    let raw = rpc.call("getblock", json!([GENESIS, 0])).await;
    for params in [
        json!([GENESIS.to_uppercase(), false]),
        json!({ "verbosity": 0, "blockhash": GENESIS }),
        json!({ "verbose": false, "args": [GENESIS] }),
    ] {
        assert_eq!(rpc.call("getblock", params).await, raw);
    }
    assert_eq!(
        rpc.call("getblock", json!([GENESIS, null])).await["height"],
        0
    );
    #[rustfmt::skip]
    let cases = [
        (json!([]), -1, r#"getblock "blockhash" ( verbosity )"#),
        (json!([GENESIS, 1, 2]), -1, "getblock "),
        (json!([5]), -3, "blockhash: JSON value of type number is not of expected type string"),
        (json!(["abcd"]), -8, "blockhash must be of length 64 (not 4, for 'abcd')"),
        (json!(["z".repeat(64)]), -8, "blockhash must be hexadecimal string"),
        (json!({ "blockhash": GENESIS, "x": 1 }), -8, "Unknown named parameter x"),
        (json!({ "blockhash": GENESIS, "args": [GENESIS] }), -8, "Parameter blockhash specified twice"),
    ];
    for (params, code, message) in cases {
        rpc.fails("getblock", params, code, message).await;
    }
}

/// A handler that reads a parameter which its table entry lacks would fail here.
#[tokio::test]
async fn every_method_that_help_lists_responds() {
    let rpc = Rpc::start().await;
    let help = rpc.call("help", json!([])).await;
    let lines = help.as_str().expect("text").lines();
    let usages: Vec<_> = lines
        .filter(|it| it.starts_with(char::is_lowercase))
        .collect();
    assert!(usages.len() > 40, "{help}");
    for usage in usages.into_iter().filter(|it| !it.starts_with("stop")) {
        let mut words = usage.split(' ').filter(|it| !["(", ")"].contains(it));
        let method = words.next().expect("a name");
        let mut params: Vec<_> = words.map(|_| Value::Null).collect();
        if method == "disconnectnode" {
            // Without an address or id, Core responds with -32602 too.
            params[1] = json!(0);
        }
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let (status, text) = rpc.post("/", request).await;
        assert!(
            status == 200 && !text.contains(":-3260"),
            "{method}: {text}"
        );
    }
}

#[tokio::test]
async fn a_user_needs_the_cookie_a_password_or_an_rpcauth_entry() {
    let directory = tempfile::tempdir().expect("a directory");
    let cookie_file = directory.path().join(".cookie");
    // From Core's test/functional/rpc_users.py.
    let rpcauth = "rt:93648e835a54c573682c2eb19f882535$7681e9c5b74bdd85e78166031d2058e1069b3ed7ed967c93fc63abba06f31144";
    let password = "cA773lm788buwYe4g4WT+05pKyNruVKjQ25x3n0DQcM=";
    let rpc = Rpc::start_with(|config| {
        config.cookie_file = Some(cookie_file.clone());
        config
            .credentials
            .push(Credential::from_rpcauth(rpcauth).expect("well-formed"));
    });
    let rpc = rpc.await;
    let request = || {
        rpc.http
            .post(&rpc.service.url)
            .body(r#"{"method":"uptime"}"#)
    };
    let anonymous = request().send().await.expect("a response");
    assert_eq!(anonymous.status(), 401);
    assert_eq!(
        anonymous.headers()["www-authenticate"],
        r#"Basic realm="jsonrpc""#
    );
    let cookie = std::fs::read_to_string(&cookie_file).expect("a cookie");
    let secret = cookie.strip_prefix("__cookie__:").expect("the user");
    for (user, password, status) in [
        ("__cookie__", secret, 200),
        ("rt", password, 200),
        ("__cookie__", "", 401),
        ("user", password, 401),
    ] {
        let response = request().basic_auth(user, Some(password)).send().await;
        let response = response.expect("a response");
        assert_eq!(response.status(), status, "{user}");
        if status == 200 {
            assert_eq!(response.headers()["content-type"], "application/json");
            assert!(response.headers().contains_key("content-length"));
        }
    }
    #[cfg(unix)]
    {
        let permissions = std::fs::metadata(&cookie_file)
            .expect("a file")
            .permissions();
        assert_eq!(
            std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o777,
            0o600
        );
    }
    assert_eq!(rpc.call("stop", json!([])).await, "Synod stopping");
    rpc.service.ended().await.expect("a clean stop");
    assert!(!cookie_file.exists());
}

#[tokio::test]
async fn oversized_batches_and_bodies_are_refused() {
    let rpc = Rpc::start().await;
    let batch = |count| json!(vec![json!({ "method": "uptime" }); count]);
    let (status, text) = rpc.post("/", batch(10_000)).await;
    assert_eq!((status, text.matches("result").count()), (200, 10_000));
    let (status, text) = rpc.post("/", batch(10_001)).await;
    assert!(
        status == 400 && text.contains("more than 10000 requests"),
        "{text}"
    );

    // The response comes although no byte of the body is sent.
    let mut stream = TcpStream::connect(rpc.service.address)
        .await
        .expect("a connection");
    let head = "POST / HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic dXNlcjpwYXNzOndvcmQ=\r\nContent-Length: 33554433\r\n\r\n";
    stream.write_all(head.as_bytes()).await.expect("sent");
    let mut status = [0; 12];
    in_time(stream.read_exact(&mut status))
        .await
        .expect("a response");
    assert_eq!(&status, b"HTTP/1.1 413");
}

#[tokio::test]
async fn health_metrics_and_calls_reflect_whether_the_node_is_running() {
    let rpc = Rpc::start().await;
    let (http, url) = (&rpc.http, &rpc.service.url);
    let get = |path| http.get(format!("{url}{path}")).send();
    let is_ready = || async { get("/health/ready").await.expect("a response").status() == 200 };
    until("the service is ready", is_ready).await;
    rpc.call("getblockcount", json!([])).await;
    let metrics = get("/metrics").await.expect("a response").text().await;
    let series = r#"rpc_calls_total{method="getblockcount",code="0"} 1"#;
    assert!(metrics.expect("text").contains(series));

    rpc.node_service.stop().await;
    until("the service is not ready", || async { !is_ready().await }).await;
    let request = http.post(url).basic_auth("user", Some("pass:word"));
    let response = request.body(r#"{"method":"getblockcount"}"#).send().await;
    let response: Value = response.expect("a response").json().await.expect("JSON");
    assert_eq!(response["error"]["code"], -28, "{response}");
}
