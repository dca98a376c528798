//! Clients that disconnect before the response.

use axum::Router;
use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::routing::{any, post};
use synod_service::{App, Limits};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use utoipa::openapi::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::support::{Server, TIMEOUT, start};

/// Closes a connection, and waits until the server has closed its end.
async fn disconnect(mut stream: TcpStream) {
    stream.shutdown().await.expect("closed");
    let _ = timeout(TIMEOUT, stream.read_to_end(&mut Vec::new()))
        .await
        .expect("the server closes");
}

/// Disconnects while the handler waits. The sender releases the handler, and is closed when that is dropped.
async fn abandon(line: &str) -> (Server, oneshot::Sender<()>) {
    let (entered, mut handlers) = mpsc::channel(1);
    let handler = any(move || async move {
        let (release, released) = oneshot::channel();
        entered.send(release).await.expect("the test waits");
        let _ = released.await;
    });
    let limits = Limits {
        max_requests: 1,
        grace: TIMEOUT * 2,
        ..Limits::default()
    };
    let app = App::new(OpenApi::default(), &limits)
        .pages(Router::new().route("/request", handler.clone()))
        .streams(OpenApiRouter::new().route("/poll", handler));
    let server = start(app.build(), limits).await;
    let mut stream = server.connect().await;
    let request = format!("{line} HTTP/1.1\r\nHost: localhost\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("sent");
    let release = handlers.recv().await.expect("entered");
    disconnect(stream).await;
    (server, release)
}

async fn wait_stopped(server: Server) {
    let stopped = timeout(TIMEOUT, server.task).await.expect("stops");
    stopped.expect("no panic").expect("no error");
}

#[tokio::test]
async fn a_mutating_request_keeps_running_and_holds_its_slot_after_a_disconnect() {
    for method in ["POST", "PUT", "PATCH", "DELETE"] {
        let (server, release) = abandon(&format!("{method} /request")).await;
        assert_eq!(server.get("/request").await.status, 503, "{method}");
        release.send(()).expect("the handler still runs");
    }
}

#[tokio::test]
async fn reads_and_long_polls_are_cancelled() {
    for line in ["GET /request", "GET /poll", "POST /poll"] {
        let (_server, mut release) = abandon(line).await;
        timeout(TIMEOUT, release.closed()).await.expect(line);
    }
}

#[tokio::test]
async fn a_shutdown_waits_for_an_abandoned_mutating_request() {
    let (server, release) = abandon("POST /request").await;
    server.shutdown.begin();
    // The runtime has one thread, so the server runs as far as it can.
    tokio::task::yield_now().await;
    assert!(!server.task.is_finished());
    release.send(()).expect("the handler still runs");
    wait_stopped(server).await;
}

#[tokio::test]
async fn a_shutdown_answers_the_first_request_of_an_accepted_connection() {
    let router = Router::new().route("/", any(|| async { "done" }));
    let limits = Limits {
        first_request_grace: TIMEOUT,
        ..Limits::default()
    };
    let server = start(router, limits).await;
    let mut stream = server.connect().await;
    // Connections are accepted in order.
    assert_eq!(server.get("/").await.status, 200);
    server.shutdown.begin();
    tokio::task::yield_now().await;
    let request = b"POST / HTTP/1.1\r\nHost: localhost\r\n\r\n";
    stream.write_all(request).await.expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("read");
    assert!(response.ends_with("done"), "{response}");
    wait_stopped(server).await;
}

#[tokio::test]
async fn a_forced_shutdown_cancels_an_abandoned_mutating_request() {
    let (server, release) = abandon("POST /request").await;
    server.shutdown.force();
    wait_stopped(server).await;
    assert!(release.is_closed());
}

#[tokio::test]
async fn a_truncated_body_is_not_taken_for_a_complete_one() {
    let (sender, mut bodies) = mpsc::channel(1);
    let handler = post(move |body: Result<Bytes, BytesRejection>| async move {
        sender.send(body.ok()).await.expect("the test waits");
    });
    let server = start(Router::new().route("/", handler), Limits::default()).await;
    let mut stream = server.connect().await;
    let request = b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 11\r\n\r\namount=10";
    stream.write_all(request).await.expect("sent");
    disconnect(stream).await;
    assert_eq!(timeout(TIMEOUT, bodies.recv()).await, Ok(Some(None)));
}
