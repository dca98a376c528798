//! `--json` prints the response types of the REST service, with some further fields.

use serde::de::DeserializeOwned;
use serde_json::Value;
use synod_api::wallet::PaymentBody;

use crate::{hot_program::HotProgram, served::Served, support::ELSEWHERE};

/// Reads the output of a command as a REST type, after checking that it has these fields too.
fn read<T: DeserializeOwned>(data: &Value, further: &[&str]) -> T {
    for field in further {
        assert!(!data[field].is_null(), "{field} is missing: {data}");
    }
    serde_json::from_value(data.clone()).expect("a REST type")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_line_and_the_service_describe_a_wallet_alike() {
    let program = HotProgram::funded(&[500_000, 400_000]);
    let paid = program.ok(&["send", "--to", &format!("{ELSEWHERE}:50000")]);
    let paid: PaymentBody = read(&paid, &["payment", "size_vb", "is_repeat"]);
    let mut service = Served::start(&program, &[]);
    let client = service.client(&program).await.expect("it serves");

    let balance = client.balance("shop").await.expect("a balance");
    let further = ["height", "synced_at"];
    assert_eq!(balance, read(&program.ok(&["balance"]), &further));
    let history = client.history("shop", &[]).await.expect("a page").items;
    assert_eq!(history[0], read(&program.ok(&["history"])[0], &["net_sat"]));
    assert_eq!(history[0].txid, paid.txid);
    let coins = client.coins("shop", None).await.expect("a page").items;
    let further = ["is_change"];
    assert_eq!(coins[0], read(&program.ok(&["utxo", "list"])[0], &further));
    let addresses = client.addresses("shop", None).await.expect("a page").items;
    assert_eq!(
        addresses[0],
        read(&program.ok(&["address", "list"])[0], &[])
    );
    service.stop();
}
