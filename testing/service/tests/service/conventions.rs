//! The conventions of the API: the index, optional bodies, named fields, lists, idempotency keys, CORS.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use synod_service::docs::Guide;
use synod_service::page::{self, CursorGone, PageQuery, Paged};
use synod_service::{AccessPolicy, ApiError, App, Json, Limits, Query, idempotent, routes};
use tokio::io::AsyncWriteExt;
use tokio::sync::{Notify, Semaphore};
use utoipa::openapi::OpenApi;
use utoipa::{Modify as _, ToSchema};
use utoipa_axum::router::OpenApiRouter;

use crate::support::{Answer, Server, start};

const FRONT_END: &str = "http://localhost:5173";
const GUIDE: &str =
    "walkthrough = ''\nsections = [{ operations = ['pay', 'array'] }, { operations = ['object'] }]";

/// Counts payments, each of which waits for a permit.
struct Till {
    started: Notify,
    permits: Semaphore,
    paid: AtomicU32,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Order {
    #[serde(default)]
    outputs: Vec<Output>,
    #[serde(default)]
    fails: bool,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Output {
    amount: u32,
}

#[derive(Serialize, ToSchema)]
struct Numbers {
    numbers: Vec<u32>,
}

#[utoipa::path(post, path = "/v1/pay", request_body = Order, responses((status = 200, description = "Paid.")))]
async fn pay(State(till): State<Arc<Till>>, Json(order): Json<Order>) -> Result<String, ApiError> {
    till.started.notify_one();
    till.permits.acquire().await.expect("open").forget();
    let number = till.paid.fetch_add(1, Ordering::SeqCst) + 1;
    if order.fails {
        return Err(ApiError::unavailable(format!(
            "Payment {number} is in doubt."
        )));
    }
    let sum: u32 = order.outputs.iter().map(|it| it.amount).sum();
    Ok(format!("payment {number} of {sum}"))
}

#[utoipa::path(post, path = "/v1/pay/one", request_body = Output, responses((status = 200, description = "Paid.")))]
async fn pay_one(Json(output): Json<Output>) -> String {
    output.amount.to_string()
}

#[utoipa::path(get, path = "/v1/object", params(PageQuery), responses((status = 200, description = "A page.", body = Numbers), CursorGone))]
async fn object(Query(query): Query<PageQuery>) -> Result<Json<Paged<Numbers>>, ApiError> {
    let page = query.select(1..=3, page::ALL, |it| *it)?;
    Ok(Json(page.into_body(|numbers| Numbers { numbers })))
}

#[utoipa::path(get, path = "/v1/array", params(PageQuery), responses((status = 200, description = "A page.", body = Vec<u32>), CursorGone))]
async fn array(Query(query): Query<PageQuery>) -> Result<Response, ApiError> {
    Ok(query.select(1..=3, page::ALL, |it| *it)?.into_array())
}

async fn server(permits: usize) -> (Server, Arc<Till>) {
    let till = Arc::new(Till {
        started: Notify::new(),
        permits: Semaphore::new(permits),
        paid: AtomicU32::new(0),
    });
    let routes = OpenApiRouter::new()
        .routes(idempotent(routes!(pay)))
        .routes(idempotent(routes!(pay_one)))
        .routes(routes!(object))
        .routes(routes!(array));
    let access = AccessPolicy {
        allowed_origins: vec![FRONT_END.parse().expect("an origin")],
        is_publicly_readable: false,
        ..AccessPolicy::default()
    };
    let limits = Limits::default();
    let mut document = OpenApi::default();
    Guide::new(GUIDE, "{}").modify(&mut document);
    let app = App::new(document, &limits).access(access);
    let router = app.routes(routes.with_state(Arc::clone(&till))).build();
    (start(router, limits).await, till)
}

fn json_of(answer: &Answer) -> Value {
    serde_json::from_slice(&answer.body).expect("JSON")
}

async fn post(server: &Server, path: &str, key: &str, body: &str) -> Answer {
    let headers = [
        "Content-Type: application/json",
        &format!("Idempotency-Key: {key}"),
    ];
    let line = format!("POST {path}");
    server.send(&line, &headers, body.as_bytes()).await
}

#[tokio::test]
async fn the_root_links_to_the_documentation_and_the_first_section_of_the_guide() {
    let (server, _) = server(0).await;
    let index = json_of(&server.get("/").await);
    let urls = |name: &str| -> Vec<&str> {
        let links = index[name].as_array().expect("links").iter();
        links.filter_map(|it| it["url"].as_str()).collect()
    };
    assert_eq!(urls("documentation"), ["/docs/", "/openapi.json"]);
    assert_eq!(urls("resources"), ["/v1/pay", "/v1/array"]);
}

#[tokio::test]
async fn a_home_page_stays_unless_json_is_requested() {
    let limits = Limits::default();
    let home = Router::new().route("/", get(async || "home"));
    let app = App::new(OpenApi::default(), &limits).pages(home);
    let server = start(app.build(), limits).await;
    let page = server.send("GET /", &["Accept: */*"], b"").await;
    assert_eq!(
        (page.text().as_str(), page.header("vary")),
        ("home", Some("accept"))
    );
    let index = server
        .send("GET /", &["Accept: application/json"], b"")
        .await;
    assert!(json_of(&index)["resources"].is_array());
}

#[tokio::test]
async fn a_body_may_be_left_out_or_sent_as_curl_does() {
    let (server, _) = server(9).await;
    let form = ["Content-Type: application/x-www-form-urlencoded"];
    assert_eq!(server.send("POST /v1/pay", &[], b"").await.status, 200);
    assert_eq!(server.post_json("/v1/pay", b"").await.status, 200);
    let sent = server
        .send("POST /v1/pay/one", &form, br#"{"amount":7}"#)
        .await;
    assert_eq!(sent.text(), "7");
    let refused = server.send("POST /v1/pay/one", &form, b"amount=7").await;
    assert_eq!(refused.status, 415);
    assert!(refused.problem().hint.is_some());
    let document = json_of(&server.get("/openapi.json").await);
    let required = |path: &str| &document["paths"][path]["post"]["requestBody"]["required"];
    assert_eq!(required("/v1/pay"), false);
    assert_eq!(required("/v1/pay/one"), true);
}

#[tokio::test]
async fn validation_errors_name_the_field() {
    let (server, _) = server(0).await;
    let assert_names = |answer: Answer, status: u16, field: &str| {
        let problem = answer.problem();
        assert_eq!(
            (problem.status, &problem.more["field"]),
            (status, &json!(field))
        );
        assert!(problem.detail.contains(field), "{problem:?}");
    };
    for (path, body, field) in [
        ("/v1/pay", r#"{"fails":1}"#, "fails"),
        ("/v1/pay", r#"{"typo":1}"#, "typo"),
        (
            "/v1/pay",
            r#"{"outputs":[{"amount":1},{"amount":"2"}]}"#,
            "outputs[1].amount",
        ),
        ("/v1/pay", r#"{"outputs":[{}]}"#, "outputs[0].amount"),
        ("/v1/pay/one", "", "amount"),
    ] {
        assert_names(server.post_json(path, body.as_bytes()).await, 422, field);
    }
    assert_eq!(server.get("/v1/array?limit=1000").await.status, 200);
    for query in [
        "limit=0",
        "limit=1001",
        "limit=x",
        "limit=1&limit=2",
        "cursor=x",
    ] {
        let field = query.split('=').next().expect("a name");
        assert_names(server.get(&format!("/v1/array?{query}")).await, 400, field);
    }
}

#[tokio::test]
async fn lists_return_the_next_cursor_as_their_document_says() {
    let (server, _) = server(0).await;
    let first = json_of(&server.get("/v1/object?limit=2").await);
    assert_eq!(first["numbers"], json!([1, 2]));
    let cursor = first["next_cursor"].as_str().expect("a cursor");
    let last = json_of(&server.get(&format!("/v1/object?cursor={cursor}")).await);
    assert_eq!(last, json!({"numbers": [3], "next_cursor": null}));
    let first = server.get("/v1/array?limit=2").await;
    let cursor = first.header("next-cursor").expect("a cursor");
    let last = server.get(&format!("/v1/array?cursor={cursor}")).await;
    assert_eq!(
        (json_of(&last), last.header("next-cursor")),
        (json!([3]), None)
    );
    let document = json_of(&server.get("/openapi.json").await);
    let response = &document["paths"]["/v1/array"]["get"]["responses"]["200"];
    assert!(response["headers"]["Next-Cursor"].is_object());
    assert!(document["components"]["schemas"]["Numbers"]["properties"]["next_cursor"].is_object());
}

#[tokio::test]
async fn a_key_belongs_to_one_request_which_is_executed_once() {
    let (server, till) = server(9).await;
    let order = r#"{"outputs":[{"amount":5}],"fails":false}"#;
    // A malformed request does not use up its key.
    assert_eq!(
        post(&server, "/v1/pay", "a", r#"{"typo":1}"#).await.status,
        422
    );
    let first = post(&server, "/v1/pay", "a", order).await;
    assert_eq!(first.text(), "payment 1 of 5");
    assert_eq!(first.header("idempotent-replayed"), None);
    let reordered = r#"{"fails": false, "outputs": [{"amount": 5}]}"#;
    let again = post(&server, "/v1/pay", "a", reordered).await;
    assert_eq!(again.text(), "payment 1 of 5");
    assert_eq!(again.header("idempotent-replayed"), Some("true"));
    for (path, body) in [
        ("/v1/pay", "{}"),
        ("/v1/pay?x", order),
        ("/v1/pay/one", order),
    ] {
        let other = post(&server, path, "a", body).await;
        assert_eq!(other.verdict(), (409, "request-id-taken".to_owned()));
    }
    // An error may follow an effect, so it is repeated and the request is not.
    for _ in 0..2 {
        let failed = post(&server, "/v1/pay", "b", r#"{"fails":true}"#).await;
        assert_eq!(failed.problem().detail, "Payment 2 is in doubt.");
        assert_eq!(failed.header("retry-after"), None);
    }
    assert_eq!(
        post(&server, "/v1/pay", &"k".repeat(129), "").await.status,
        400
    );
    assert_eq!(till.paid.load(Ordering::SeqCst), 2);
    assert_eq!(
        post(&server, "/v1/pay", &"k".repeat(128), "").await.status,
        200
    );
}

#[tokio::test]
async fn retries_wait_for_a_request_whose_client_has_disconnected() {
    let (server, till) = server(0).await;
    let mut first = server.connect().await;
    let request = "POST /v1/pay HTTP/1.1\r\nHost: localhost\r\nIdempotency-Key: a\r\n\r\n";
    first.write_all(request.as_bytes()).await.expect("sent");
    till.started.notified().await;
    drop(first);
    let retry = || post(&server, "/v1/pay", "a", "{}");
    let release = async {
        // A round trip, during which the retries arrive.
        server.get("/health/live").await;
        till.permits.add_permits(9);
    };
    let (second, third, ()) = tokio::join!(retry(), retry(), release);
    for answer in [second, third] {
        assert_eq!(answer.text(), "payment 1 of 0");
        assert_eq!(answer.header("idempotent-replayed"), Some("true"));
    }
    assert_eq!(till.paid.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn only_an_allowed_origin_may_send_a_token_and_read_the_response() {
    let (server, _) = server(9).await;
    for (origin, is_allowed) in [(FRONT_END, true), ("http://localhost:5174", false)] {
        let from = format!("Origin: {origin}");
        let wanted = [
            &from,
            "Access-Control-Request-Method: POST",
            "Access-Control-Request-Headers: authorization,idempotency-key",
        ];
        let preflight = server.send("OPTIONS /v1/pay", &wanted, b"").await;
        let headers = is_allowed.then_some("authorization,idempotency-key");
        assert_eq!(preflight.header("access-control-allow-headers"), headers);
        let write = server.send("POST /v1/pay", &[&from], b"").await;
        let statuses = if is_allowed { (204, 200) } else { (403, 403) };
        assert_eq!((preflight.status, write.status), statuses);
        let error = server.send("GET /v1/array?limit=0", &[&from], b"").await;
        for answer in [preflight, write, error] {
            let reader = answer.header("access-control-allow-origin");
            assert_eq!(reader, is_allowed.then_some(origin));
            assert_eq!(answer.header("vary"), Some("origin"));
        }
    }
}
