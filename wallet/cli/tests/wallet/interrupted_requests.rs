//! Requests for several transactions store their idempotency key in the commit of the first.

use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};

use crate::{consolidation::call, running::Running};

async fn post(running: &Running, path: &str, body: &Value) -> (u16, Value) {
    let url = format!("{}/v1/wallets/faucet/{path}", running.url);
    let request = synod_service_testing::http_client().post(url).json(body);
    let response = request
        .bearer_auth(running.token())
        .header("Idempotency-Key", "once")
        .send()
        .await
        .expect("a response");
    (
        response.status().as_u16(),
        response.json().await.expect("JSON"),
    )
}

async fn execute(running: &Running, statements: &'static str) {
    let path = running.directory.path().join("wallets/faucet.sqlite");
    let options = SqliteConnectOptions::new().filename(path);
    let mut database = SqliteConnection::connect_with(&options)
        .await
        .expect("connected");
    sqlx::raw_sql(statements)
        .execute(&mut database)
        .await
        .expect("executed");
    database.close().await.expect("closed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_is_stored_with_the_effect_of_its_request() {
    let bond = json!({"bond": {"amount_sat": 2_000_000, "delegate": "07".repeat(20), "anchor": "ab".repeat(32)}});
    for (path, body, status) in [
        ("coins/consolidate", json!({}), 202),
        ("coins/consolidate", json!({"psbt": true}), 200),
        ("stake/psbts", bond, 201),
    ] {
        let running = Running::start().await;
        running.faucet(&[9_000_000; 2]).await;
        running.mock.chain().has_stake = true;
        let before = call(&running, "balance", None).await;
        execute(&running, "CREATE TRIGGER refused BEFORE INSERT ON responses BEGIN SELECT RAISE(ABORT, 'refused'); END").await;
        assert_eq!(post(&running, path, &body).await.0, 500, "{body}");
        assert_eq!(call(&running, "balance", None).await, before, "{body}");
        // As after a crash, only the first write of the response remains.
        execute(&running, "DROP TRIGGER refused; CREATE TRIGGER lost BEFORE UPDATE ON responses BEGIN SELECT RAISE(IGNORE); END").await;
        let (_, first) = post(&running, path, &body).await;
        assert_eq!(post(&running, path, &body).await, (status, first));
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_consolidation_does_not_use_up_its_key() {
    let running = Running::start().await;
    running.faucet(&[900_000; 4]).await;
    let (path, body) = ("coins/consolidate", json!({"max_inputs": 2}));
    running.mock.chain().rejects = Some("insufficient fee");
    assert_eq!(post(&running, path, &body).await.0, 422);
    running.mock.chain().rejects = None;
    let (status, report) = post(&running, path, &body).await;
    assert_eq!((status, &report["remaining_coins"]), (200, &json!(0)));
    assert_eq!(post(&running, path, &body).await, (200, report));
    running.stop().await;
}
