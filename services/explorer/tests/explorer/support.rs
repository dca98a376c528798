//! An explorer in front of a fake node: a real regtest chain behind the node's REST.

mod chain;
pub(crate) mod channels;
mod crawl;
mod database;
mod fake_node;
mod fake_slots;
mod fake_template;
mod sql;

pub(crate) use chain::{Chain, p2wpkh, pay};
pub(crate) use crawl::crawl;
pub(crate) use database::database_for;
pub(crate) use fake_node::{FakeNode, FakeStake};
pub(crate) use sql::{WEBHOOKS_BEFORE_OUTBOX, execute};

use std::path::{Path, PathBuf};
use std::time::Duration;

use reqwest::header::{AUTHORIZATION, HeaderMap};
use reqwest::{Client, Response};
use serde_json::Value;
use synod_explorer::{ExplorerConfig, ExplorerError, Listeners, TOKEN_FILE, run};
use synod_service::Shutdown;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// How long anything in these tests may take.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

/// A running explorer.
pub(crate) struct Running {
    pub(crate) url: String,
    pub(crate) root_url: String,
    pub(crate) electrum: std::net::SocketAddr,
    pub(crate) client: Client,
    token_file: PathBuf,
    shutdown: Shutdown,
    task: JoinHandle<Result<(), ExplorerError>>,
    /// Its data directory, where nothing else needs it.
    data: Option<TempDir>,
}

/// Runs an explorer without an index, and waits until it has one up to the node's tip.
pub(crate) async fn start(node: &FakeNode) -> Running {
    let data = tempfile::tempdir().expect("a folder");
    let mut running = start_in(node, data.path()).await;
    running.data = Some(data);
    running
}

/// Runs an explorer in a directory, and waits until its index is at the node's tip.
pub(crate) async fn start_in(node: &FakeNode, data: &Path) -> Running {
    let running = start_with(ExplorerConfig::new(node.url(), data)).await;
    running.wait_ready().await;
    running
}

/// Runs an explorer without waiting.
pub(crate) async fn start_with(mut config: ExplorerConfig) -> Running {
    if config.database.is_none() {
        config.database = database_for(&config.data).await;
    }
    let bind = || async { TcpListener::bind("127.0.0.1:0").await.expect("a port") };
    let (main, root) = (bind().await, bind().await);
    let url = format!("http://{}", main.local_addr().expect("an address"));
    let root_url = format!("http://{}", root.local_addr().expect("an address"));
    let electrum_listener = bind().await;
    let electrum = electrum_listener.local_addr().expect("an address");
    let shutdown = Shutdown::new();
    let listeners = Listeners {
        main,
        esplora_root: Some(root),
        electrum: Some(electrum_listener),
    };
    let token_file = config.data.join(TOKEN_FILE);
    let task = tokio::spawn(run(config, listeners, shutdown.clone()));
    let client = synod_api::client::http_builder()
        .redirect(reqwest::redirect::Policy::none())
        .build()
        .expect("a client");
    Running {
        url,
        root_url,
        electrum,
        client,
        token_file,
        shutdown,
        task,
        data: None,
    }
}

impl Running {
    /// Keeps a data directory for as long as the explorer.
    pub(crate) fn keep(&mut self, data: TempDir) {
        self.data = Some(data);
    }

    pub(crate) async fn wait_ready(&self) {
        self.wait_until("the explorer is ready", |running| async move {
            let sent = running
                .client
                .get(format!("{}/health/ready", running.url))
                .send()
                .await;
            sent.is_ok_and(|response| response.status() == 200)
        })
        .await;
    }

    /// Asks again and again until a fact holds.
    pub(crate) async fn wait_until<'r, F, T>(&'r self, what: &str, fact: F)
    where
        F: Fn(&'r Self) -> T,
        T: Future<Output = bool>,
    {
        let wait = async {
            while !fact(self).await {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(TIMEOUT, wait)
            .await
            .unwrap_or_else(|_| panic!("waiting: {what}"));
    }

    /// Its token.
    pub(crate) fn token(&self) -> String {
        let text = std::fs::read_to_string(&self.token_file).expect("a token");
        text.trim().to_owned()
    }

    /// A client that sends its token.
    pub(crate) fn operator(&self) -> Client {
        let bearer = format!("Bearer {}", self.token());
        let headers = HeaderMap::from_iter([(AUTHORIZATION, bearer.parse().expect("a header"))]);
        let builder = synod_api::client::http_builder().default_headers(headers);
        let builder = builder.redirect(reqwest::redirect::Policy::none());
        builder.build().expect("a client")
    }

    /// The client for a path: only webhooks get the token.
    fn client_for(&self, path: &str) -> Client {
        match path.contains("/webhooks") {
            true => self.operator(),
            false => self.client.clone(),
        }
    }

    /// A typed client of its own routes.
    pub(crate) fn typed(&self) -> synod_api::ExplorerClient {
        synod_api::ExplorerClient::new(&self.url).expect("a client")
    }

    /// Waits until the last block is `hash`.
    pub(crate) async fn wait_tip(&self, hash: &str) {
        self.wait_until("the tip", |running| async move {
            running.text("/api/blocks/tip/hash").await == hash
        })
        .await;
    }

    pub(crate) async fn get(&self, path: &str) -> Response {
        self.client_for(path)
            .get(format!("{}{path}", self.url))
            .send()
            .await
            .expect("an answer")
    }

    pub(crate) async fn text(&self, path: &str) -> String {
        self.get(path).await.text().await.expect("text")
    }

    pub(crate) async fn json(&self, path: &str) -> Value {
        let response = self.get(path).await;
        assert_eq!(response.status(), 200, "{path}");
        assert_eq!(
            response.headers()["content-type"],
            "application/json",
            "{path}"
        );
        response.json().await.expect("json")
    }

    /// Status and text.
    pub(crate) async fn refusal(&self, path: &str) -> (u16, String) {
        let response = self.get(path).await;
        (
            response.status().as_u16(),
            response.text().await.expect("text"),
        )
    }

    pub(crate) async fn post(&self, path: &str, body: impl Into<reqwest::Body>) -> (u16, String) {
        let sent = self
            .client_for(path)
            .post(format!("{}{path}", self.url))
            .body(body)
            .send()
            .await;
        let response = sent.expect("an answer");
        (
            response.status().as_u16(),
            response.text().await.expect("text"),
        )
    }

    pub(crate) async fn stop(self) -> Result<(), ExplorerError> {
        self.shutdown.begin();
        self.ended().await
    }

    /// Waits for the service to end by itself.
    pub(crate) async fn ended(self) -> Result<(), ExplorerError> {
        tokio::time::timeout(TIMEOUT, self.task)
            .await
            .expect("in time")
            .expect("no panic")
    }
}
