use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::ConnectInfo;
use axum::http::HeaderMap;
use axum::routing::{any, get, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use synod_api::client::{ClientOptions, Method, call_in_memory};
use synod_api::{ClientError, NodeClient};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinHandle;
use utoipa::openapi::OpenApi;

use crate::{App, Limits, RequestFault, RequestFaults, Shutdown, bind, serve};

struct Served {
    client: NodeClient,
    faults: RequestFaults,
    shutdown: Shutdown,
    task: JoinHandle<std::io::Result<()>>,
    /// Lets one request to `/slow` go on.
    release: Arc<Notify>,
    /// What the requests to `/slow` have done.
    progress: mpsc::UnboundedReceiver<&'static str>,
}

struct Ending(mpsc::UnboundedSender<&'static str>, &'static str);

impl Drop for Ending {
    fn drop(&mut self) {
        let _ = self.0.send(self.1);
    }
}

async fn start(limits: Limits) -> Served {
    call_in_memory();
    let (release, (report, progress)) = (Arc::new(Notify::new()), mpsc::unbounded_channel());
    let released = Arc::clone(&release);
    let slow = move || {
        let (report, released) = (report.clone(), Arc::clone(&released));
        async move {
            let _ = report.send("begun");
            let ending = &mut Ending(report, "dropped");
            released.notified().await;
            ending.1 = "completed";
        }
    };
    let caller = async |ConnectInfo(from): ConnectInfo<SocketAddr>, headers: HeaderMap| {
        let token = headers.get("authorization").and_then(|it| it.to_str().ok());
        Json(json!({"in_memory": from.port() == 0, "token": token}))
    };
    let routes = Router::new()
        .route("/caller", get(caller))
        .route("/echo", post(crate::extract::read_body))
        .route("/slow", any(slow));
    let (faults, shutdown) = (RequestFaults::default(), Shutdown::new());
    let app = App::new(OpenApi::default(), &limits).check_statuses(false);
    let router = app.pages(routes).faults(Some(&faults)).build();
    let listener = bind(([127, 0, 0, 1], 0).into()).await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let task = tokio::spawn(serve(listener, router, shutdown.clone(), limits));
    // The server registers itself when it first runs.
    tokio::task::yield_now().await;
    Served {
        client: NodeClient::new(&url).expect("a URL"),
        faults,
        shutdown,
        task,
        release,
        progress,
    }
}

async fn call(client: &NodeClient, method: Method, target: &str) -> Result<Value, ClientError> {
    client.call(method, target, None, None).await
}

impl Served {
    /// Begins a request to `/slow`, and returns when it is being handled.
    async fn begin(&mut self, method: Method) -> JoinHandle<Result<Value, ClientError>> {
        let client = self.client.clone();
        let caller = tokio::spawn(async move { call(&client, method, "/slow").await });
        assert_eq!(self.progress.recv().await, Some("begun"));
        caller
    }
}

#[tokio::test]
async fn a_request_passes_the_middleware_with_its_token() {
    let limits = Limits {
        max_body_bytes: 4,
        ..Limits::default()
    };
    let client = start(limits)
        .await
        .client
        .with_token("secret")
        .expect("a token");
    let caller = call(&client, Method::GET, "/caller")
        .await
        .expect("a response");
    assert_eq!(caller, json!({"in_memory": true, "token": "Bearer secret"}));
    let echo = async |text: &str| {
        client
            .call(Method::POST, "/echo", Some(&text.into()), None)
            .await
    };
    assert_eq!(echo("four").await.expect("a response"), "four");
    assert_eq!(
        echo("five!").await.expect_err("too long").status(),
        Some(413)
    );
    let unknown = call(&client, Method::GET, "/unknown")
        .await
        .expect_err("no route");
    assert_eq!(unknown.code(), Some("not-found"));
    let long = format!("/caller?{}", "a".repeat(60_000));
    assert!(call(&client, Method::GET, &long).await.is_err());
}

#[tokio::test]
async fn the_limits_of_the_client_apply() {
    let served = start(Limits::default()).await;
    let options = ClientOptions {
        max_response_bytes: 4,
        ..ClientOptions::default()
    };
    let client = NodeClient::with_options(served.client.root(), options).expect("a URL");
    let large = call(&client, Method::GET, "/caller").await;
    assert!(matches!(large, Err(ClientError::TooLarge { limit: 4 })));
    let plain = synod_api::client::http_builder().build().expect("a client");
    let request = plain.get(format!("{}/slow", client.root()));
    let late = synod_api::client::send(request.timeout(Duration::from_millis(1)), 0).await;
    assert!(matches!(late, Err(ClientError::Timeout)));
}

#[tokio::test]
async fn a_busy_service_refuses() {
    let limits = Limits {
        max_requests: 1,
        ..Limits::default()
    };
    let mut served = start(limits).await;
    let _waiting = served.begin(Method::GET).await;
    let refused = call(&served.client, Method::GET, "/caller").await;
    assert_eq!(refused.expect_err("no slot").code(), Some("overloaded"));
}

#[tokio::test]
async fn injected_faults_apply() {
    let mut served = start(Limits::default()).await;
    for fault in [RequestFault::Refuse, RequestFault::LoseResponse] {
        assert!(served.faults.add(None, "/slow", fault));
    }
    let refused = call(&served.client, Method::POST, "/slow").await;
    assert_eq!(refused.expect_err("a fault").status(), Some(503));
    let lost = served.begin(Method::POST).await;
    served.release.notify_one();
    assert!(matches!(lost.await, Ok(Err(ClientError::Transport(_)))));
    assert_eq!(served.progress.recv().await, Some("completed"));
}

#[tokio::test]
async fn a_write_completes_if_its_caller_gives_up_and_a_read_ends() {
    let mut served = start(Limits::default()).await;
    served.begin(Method::GET).await.abort();
    assert_eq!(served.progress.recv().await, Some("dropped"));
    let caller = served.begin(Method::POST).await;
    caller.abort();
    assert!(caller.await.is_err());
    served.release.notify_one();
    assert_eq!(served.progress.recv().await, Some("completed"));
}

#[tokio::test]
async fn a_stopping_service_finishes_its_requests_and_refuses_new_ones() {
    let mut served = start(Limits::default()).await;
    let open = served.begin(Method::GET).await;
    served.shutdown.begin();
    assert!(call(&served.client, Method::GET, "/caller").await.is_err());
    assert!(!served.task.is_finished());
    served.release.notify_one();
    open.await.expect("no panic").expect("a response");
    served.task.await.expect("no panic").expect("a clean end");
    let refused = call(&served.client, Method::GET, "/caller").await;
    assert!(matches!(refused, Err(ClientError::Connect(_))));
}

#[tokio::test]
async fn a_forced_stop_interrupts_requests() {
    let mut served = start(Limits::default()).await;
    let open = [
        served.begin(Method::GET).await,
        served.begin(Method::POST).await,
    ];
    served.shutdown.force();
    served.task.await.expect("no panic").expect("a clean end");
    for caller in open {
        assert!(matches!(caller.await, Ok(Err(ClientError::Transport(_)))));
    }
}
