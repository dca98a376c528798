//! What a service of wallets keeps beside payments, over HTTP.

use synod_api::wallet::{CreateWallet, SetLabel, WalletEvent, WalletEventKind as Kind};
use synod_wallet_core::{
    keys::ScriptKind,
    keystore::{KdfParams, Keystore, NewKeystore},
    mnemonic::SeedWords,
};

use crate::running::{Running, code};
use crate::support::address;

const WORDS: &str =
    "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

fn wanted(name: &str) -> CreateWallet {
    CreateWallet {
        name: name.to_owned(),
        passphrase: Some("correct horse".to_owned()),
        ..CreateWallet::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn seed_words_are_shown_once_and_recover_the_wallet() {
    let running = Running::start().await;
    let client = running.client();
    let made = client
        .create_with_words(&wanted("shop"))
        .await
        .expect("made");
    let words = made.seed_words.clone().expect("new words");
    assert!(!format!("{made:?}").contains(&words));
    let paid = client
        .new_address("shop", None)
        .await
        .expect("address")
        .address;
    running.mock.fund(&address(&paid), &[70_000]);
    let known = CreateWallet {
        seed_words: Some(words.to_uppercase()),
        ..wanted("again")
    };
    let again = client.create_with_words(&known).await.expect("recovered");
    assert_eq!(
        (again.seed_words, again.accounts[0].total_sat.to_sat()),
        (None, 70_000)
    );
    assert_eq!(
        again.wallet.external_descriptor,
        made.wallet.external_descriptor
    );
    let chosen = CreateWallet {
        seed_words: Some(WORDS.to_owned()),
        kind: Some("tr".to_owned()),
        account: Some(7),
        ..wanted("chosen")
    };
    let chosen = client.create_with_words(&chosen).await.expect("made");
    assert!(chosen.wallet.external_descriptor.contains("/86'/1'/7'"));
    let mistyped = CreateWallet {
        seed_words: Some(WORDS.replace("about", "zoo")),
        ..wanted("mistyped")
    };
    assert_eq!(code(client.create_with_words(&mistyped).await).0, 422);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn labels_are_set_listed_moved_and_shown() {
    let running = Running::start().await;
    running.faucet(&[100_000]).await;
    let client = running.client();
    let entry = client.history("faucet", &[]).await.expect("history").items[0].clone();
    assert_eq!(entry.date.as_deref(), Some("2023-11-14T22:13:21Z"));
    let mut label = SetLabel {
        reference: entry.txid.to_string(),
        label: "first".to_owned(),
    };
    client.set_label("faucet", &label).await.expect("set");
    let file = client.export_labels("faucet").await.expect("exported");
    label.label.clear();
    client.set_label("faucet", &label).await.expect("removed");
    assert!(
        client
            .labels("faucet", None)
            .await
            .expect("list")
            .items
            .is_empty()
    );
    let foreign = [
        &file[..],
        b"{\"type\":\"tx\",\"ref\":\"00\",\"label\":\"x\"}\n",
    ]
    .concat();
    let done = client
        .import_labels("faucet", foreign)
        .await
        .expect("imported");
    assert_eq!((done.imported, done.foreign), (1, 1));
    let history = client.history("faucet", &[]).await.expect("history");
    assert_eq!(history.items[0].label.as_deref(), Some("first"));
    let coins = client.coins("faucet", None).await.expect("coins");
    assert_eq!(coins.items[0].label.as_deref(), Some("first"));
    label.label = "x".repeat(256);
    assert_eq!(
        code(client.set_label("faucet", &label).await),
        (422, "label-too-long".to_owned())
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_21st_address_in_a_row_without_a_payment_has_a_warning() {
    let running = Running::start().await;
    running.faucet(&[100_000]).await;
    let client = running.client();
    for unpaid in 1..=21 {
        let given = client.new_address("faucet", None).await.expect("address");
        assert_eq!(given.warning.is_some(), unpaid > 20, "{unpaid}");
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn history_is_exported_as_csv_with_formulas_escaped() {
    let running = Running::start().await;
    running.faucet(&[100_000]).await;
    running.faucet(&[200_000]).await;
    let client = running.client();
    let history = client.history("faucet", &[]).await.expect("history").items;
    let label = SetLabel {
        reference: history[0].txid.to_string(),
        label: "=HYPERLINK(\"é\")".to_owned(),
    };
    client.set_label("faucet", &label).await.expect("set");
    let newest = client.export_history("faucet", &[]).await.expect("a table");
    let newest = String::from_utf8(newest).expect("text");
    let lines: Vec<&str> = newest.lines().collect();
    // Spreadsheets read other letters than English ones only after a byte-order mark.
    assert_eq!(
        lines[0],
        "\u{feff}date,txid,state,height,confirmations,amount_sat,fee_sat,label"
    );
    let first = &history[0];
    let (date, txid) = (first.date.as_deref().expect("a date"), first.txid);
    assert_eq!(
        lines[1],
        format!("{date},{txid},confirmed,2,1,200000,,\"'=HYPERLINK(\"\"é\"\")\"")
    );
    assert_eq!(lines.len(), 3);
    let query = [("order", "oldest"), ("since", "2023-11"), ("until", "2023")];
    let oldest = client.export_history("faucet", &query).await;
    let oldest = String::from_utf8(oldest.expect("a table")).expect("text");
    assert_eq!(oldest.lines().nth(2), Some(lines[1]));
    let none = client.export_history("faucet", &[("until", "2022")]).await;
    assert_eq!(none.expect("a header").split(|it| *it == b'\n').count(), 2);
    let wrong = client.export_history("faucet", &[("since", "21.12.2026")]);
    assert_eq!(code(wrong.await), (422, "date-malformed".to_owned()));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renamed_wallet_stays_unlocked_and_a_deleted_one_is_gone() {
    let running = Running::start().await;
    let client = running.client();
    client.create(&wanted("shop")).await.expect("made");
    client.create(&wanted("other")).await.expect("made");
    assert_eq!(
        code(client.rename("shop", "other").await),
        (409, "wallet-exists".to_owned())
    );
    assert_eq!(
        client.rename("shop", "till").await.expect("renamed").name,
        "till"
    );
    assert_eq!(code(client.wallet("shop").await).0, 404);
    let till = running.wallets.find("till").await.expect("open");
    let payment = synod_api::wallet::PaymentRequest {
        recipients: vec![synod_api::wallet::Recipient {
            address: client
                .new_address("till", None)
                .await
                .expect("address")
                .address,
            amount_sat: synod_api::AmountSat::new(5000).expect("amount"),
        }],
        fee_rate_sat_vb: Some(2.0),
        label: None,
        ..Default::default()
    };
    let unlocked = code(client.send_payment("till", &payment, None).await);
    assert_eq!(
        unlocked,
        (422, "insufficient-funds".to_owned()),
        "not locked"
    );
    drop(till);
    let refused = code(client.delete("till", false).await);
    assert_eq!(refused, (409, "not-confirmed".to_owned()));
    client.delete("till", true).await.expect("deleted");
    let left = client.wallets().await.expect("list").wallets;
    assert_eq!(
        left.iter().map(|it| it.name.as_str()).collect::<Vec<_>>(),
        ["other"]
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_that_need_no_private_key_work_while_the_wallet_is_locked() {
    let running = Running::start().await;
    let directory = running.directory.path().join("wallets");
    std::fs::create_dir_all(&directory).expect("directory");
    let new = NewKeystore {
        words: SeedWords::parse(WORDS).expect("words"),
        kind: ScriptKind::Wpkh,
        account: 0,
        birthday: 0,
        kdf: KdfParams::default(),
    };
    Keystore::create(&directory.join("shop.wallet"), &new, "unknown here").expect("made");
    let client = running.client();
    let paid = client
        .new_address("shop", Some("till"))
        .await
        .expect("address")
        .address;
    running.mock.fund(&address(&paid), &[50_000]);
    assert_eq!(
        client
            .balance("shop")
            .await
            .expect("balance")
            .total_sat
            .to_sat(),
        50_000
    );
    let history = client.history("shop", &[]).await.expect("history");
    assert_eq!(history.items[0].label.as_deref(), Some("till"));
    let file = client.export_labels("shop").await.expect("exported");
    assert_eq!(
        client
            .import_labels("shop", file)
            .await
            .expect("imported")
            .imported,
        1
    );
    Stream::open(&running, "shop", None).await.next().await;
    client.rename("shop", "till").await.expect("renamed");
    client.delete("till", true).await.expect("deleted");
    running.stop().await;
}

/// Reads one stream of events.
struct Stream {
    response: reqwest::Response,
    text: String,
}

impl Stream {
    async fn open(running: &Running, wallet: &str, after: Option<u64>) -> Self {
        let url = format!("{}/v1/wallets/{wallet}/events", running.url);
        let mut request = synod_service_testing::http_client()
            .get(url)
            .bearer_auth(running.token());
        if let Some(id) = after {
            request = request.header("last-event-id", id);
        }
        let response = request.send().await.expect("answered");
        assert_eq!(response.status(), 200);
        let text = String::new();
        Self { response, text }
    }

    async fn next(&mut self) -> WalletEvent {
        loop {
            if let Some((message, rest)) = self.text.split_once("\n\n") {
                let data = message.lines().find_map(|line| line.strip_prefix("data: "));
                let event = data.map(|data| serde_json::from_str(data).expect("an event"));
                self.text = rest.to_owned();
                match event {
                    Some(event) => return event,
                    None => continue,
                }
            }
            let chunk = self.response.chunk().await.expect("read").expect("more");
            self.text += std::str::from_utf8(&chunk).expect("text");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_event_stream_reports_payments_and_resumes_from_an_event_id() {
    let running = Running::start().await;
    running.faucet(&[100_000]).await;
    let client = running.client();
    let mut stream = Stream::open(&running, "faucet", None).await;
    let first = stream.next().await;
    assert!(
        matches!(first.kind, Kind::State { balance, .. } if balance.total_sat.to_sat() == 100_000)
    );
    let paid = client
        .new_address("faucet", None)
        .await
        .expect("address")
        .address;
    let txid = running.mock.pay(&address(&paid), &[7000]).to_string();
    client.balance("faucet").await.expect("synced");
    let seen = stream.next().await;
    assert!(
        matches!(&seen.kind, Kind::Payment { txid: it, height: None, .. } if it.to_string() == txid)
    );
    assert!(matches!(stream.next().await.kind, Kind::Balance { .. }));
    running.mock.mine();
    client.balance("faucet").await.expect("synced");
    let confirmed = stream.next().await;
    assert!(
        matches!(&confirmed.kind, Kind::Confirmed { txid: it, height: 2 } if it.to_string() == txid)
    );
    let mut again = Stream::open(&running, "faucet", Some(seen.id)).await;
    assert!(matches!(again.next().await.kind, Kind::Balance { .. }));
    assert_eq!(again.next().await, confirmed);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payment_that_is_first_seen_in_a_block_is_also_confirmed() {
    let running = Running::start().await;
    running.faucet(&[100_000]).await;
    let client = running.client();
    let paid = client.new_address("faucet", None).await.expect("address");
    let mut events = client.events("faucet", None);
    events.next().await.expect("the state");
    running.mock.pay(&address(&paid.address), &[7000]);
    running.mock.mine();
    client.balance("faucet").await.expect("synced");
    let mut names = Vec::new();
    loop {
        let event = events.next().await.expect("an event");
        match event.kind {
            Kind::Balance { balance } if balance.confirmed_sat.to_sat() == 107_000 => break,
            Kind::Balance { .. } => {}
            kind => names.push((kind.name(), event.payment.is_some())),
        }
    }
    assert_eq!(names, [("payment", true), ("confirmed", true)]);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_event_stream_reports_a_payment_without_a_request_or_a_periodic_sync() {
    let running =
        Running::start_with(|config| config.sync_interval = std::time::Duration::from_hours(1))
            .await;
    running.faucet(&[100_000]).await;
    let client = running.client();
    let paid = client.new_address("faucet", None).await.expect("address");
    let mut stream = Stream::open(&running, "faucet", None).await;
    assert!(matches!(stream.next().await.kind, Kind::State { .. }));
    for sat in [7000, 8000] {
        running.mock.pay(&address(&paid.address), &[sat]);
        let seen = stream.next().await.kind;
        assert!(
            matches!(seen, Kind::Payment { received_sat, .. } if received_sat.to_sat() == sat),
            "{seen:?}"
        );
        assert!(matches!(stream.next().await.kind, Kind::Balance { .. }));
    }
    running.stop().await;
}
