//! A client that keeps the notifications it receives.

use std::collections::HashMap;

use serde_json::{Value, json};
use synod_primitives::{Script, hex, sha256};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{Running, TIMEOUT};

pub(super) struct Client {
    stream: BufReader<TcpStream>,
    /// The last status of each script hash that was notified.
    pub(super) statuses: HashMap<String, Value>,
    /// The headers that were notified.
    pub(super) headers: Vec<Value>,
}

pub(super) fn script_hash(script: &Script) -> String {
    let mut hash = sha256(script.as_bytes());
    hash.reverse();
    hex::encode(hash)
}

/// Computes the status of a history as the specification defines it.
pub(super) fn status_of(history: &Value) -> Value {
    let entries = history.as_array().expect("a list").iter();
    let text = entries.fold(String::new(), |text, entry| {
        let txid = entry["tx_hash"].as_str().expect("an id");
        format!("{text}{txid}:{}:", entry["height"])
    });
    json!((!text.is_empty()).then(|| hex::encode(sha256(text.as_bytes()))))
}

pub(super) fn request(id: usize, method: &str, params: &Value) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": params })
}

impl Client {
    pub(super) async fn connect(explorer: &Running) -> Self {
        let stream = TcpStream::connect(explorer.electrum).await;
        Self {
            stream: BufReader::new(stream.expect("connected")),
            statuses: HashMap::new(),
            headers: Vec::new(),
        }
    }

    pub(super) async fn send(&mut self, line: impl std::fmt::Display) {
        let line = format!("{line}\n");
        self.stream.write_all(line.as_bytes()).await.expect("sent");
    }

    /// Reads one message; `None` when the server has closed the connection.
    pub(super) async fn read(&mut self) -> Option<Value> {
        let mut line = String::new();
        let read = timeout(TIMEOUT, self.stream.read_line(&mut line)).await;
        if read.expect("a message in time").expect("read") == 0 {
            return None;
        }
        let message: Value = serde_json::from_str(&line).expect("JSON");
        let params = &message["params"];
        if message["method"] == "blockchain.headers.subscribe" {
            self.headers.push(params[0].clone());
        } else if message["method"] == "blockchain.scripthash.subscribe" {
            let script = params[0].as_str().expect("a script hash").to_owned();
            self.statuses.insert(script, params[1].clone());
        }
        Some(message)
    }

    /// Reads the next message that is not a notification.
    pub(super) async fn response(&mut self) -> Value {
        loop {
            let message = self.read().await.expect("an open connection");
            if message.get("method").is_none() {
                return message;
            }
        }
    }

    pub(super) async fn call(&mut self, method: &str, params: Value) -> Value {
        self.send(request(7, method, &params)).await;
        let response = self.response().await;
        assert_eq!(response["id"], 7, "{response}");
        let result = response.get("result").cloned();
        result.unwrap_or_else(|| panic!("{method}: {response}"))
    }

    /// Calls a method of `blockchain.scripthash`.
    pub(super) async fn of_script(&mut self, method: &str, script: &Script) -> Value {
        let method = format!("blockchain.scripthash.{method}");
        self.call(&method, json!([script_hash(script)])).await
    }

    /// Returns the error of a call that must fail.
    pub(super) async fn error(&mut self, method: &str, params: Value) -> Value {
        self.send(request(7, method, &params)).await;
        let response = self.response().await;
        let error = response.get("error").cloned();
        error.unwrap_or_else(|| panic!("{method}: {response}"))
    }

    /// Waits, without sending anything, to be notified of a tip.
    pub(super) async fn expect_tip(&mut self, tip: Value) {
        while self.headers.last() != Some(&tip) {
            self.read().await.expect("an open connection");
        }
    }

    /// Waits, without sending anything, to be notified of a history; then the server must return that history.
    pub(super) async fn expect(&mut self, script: &Script, history: Value) {
        let (hash, status) = (script_hash(script), status_of(&history));
        while self.statuses.get(&hash) != Some(&status) {
            self.read().await.expect("an open connection");
        }
        assert_eq!(self.of_script("get_history", script).await, history);
        assert_eq!(self.statuses.remove(&hash), Some(status));
    }
}
