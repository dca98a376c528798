//! The states of deposits and withdrawals, and their events.

use serde_json::json;
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_api::{
    HashHex,
    wallet::{Withdrawal, WithdrawalState as State},
};
use synod_wallet_core::bitcoin::{Amount, Txid};

use crate::{
    mock_explorer::MockExplorer,
    paying::payment,
    replacing::call,
    running::{Running, code},
    support::{ELSEWHERE, address, explorer, foreign},
};

/// An application that follows the events of a funded wallet.
struct Reader {
    running: Running,
    cursor: Option<String>,
}

impl Reader {
    async fn start() -> Self {
        let running = Running::start().await;
        running.faucet(&[2_000_000]).await;
        let mut reader = Self {
            running,
            cursor: None,
        };
        reader.mine(5);
        assert_eq!(reader.events().await, "deposit.settled");
        reader
    }

    fn mine(&self, blocks: usize) {
        for _ in 0..blocks {
            self.running.mock.mine();
        }
    }

    /// Returns the types of the new events, read in pages of one.
    async fn events(&mut self) -> String {
        let mut kinds = Vec::new();
        loop {
            let mut query = vec![("limit", "1")];
            query.extend(self.cursor.as_deref().map(|cursor| ("cursor", cursor)));
            let page = self
                .running
                .client()
                .account_events("faucet", &query)
                .await
                .expect("a page");
            for event in page.items {
                self.cursor = Some(event.id);
                kinds.push(event.kind);
            }
            if page.next_cursor.is_none() {
                return kinds.join(" ");
            }
        }
    }

    async fn pay(&self) -> HashHex {
        self.running
            .client()
            .send_payment("faucet", &payment(300_000), Some("order"))
            .await
            .expect("paid")
            .txid
    }

    async fn withdrawal(&self, txid: HashHex) -> Withdrawal {
        self.running
            .client()
            .withdrawal("faucet", txid)
            .await
            .expect("a withdrawal")
    }

    async fn amend(&self, txid: HashHex, verb: &str, rate: u32) -> u16 {
        let (path, body) = (
            format!("faucet/payments/{txid}/{verb}"),
            json!({"fee_rate_sat_vb": rate}),
        );
        call(&self.running, &path, &format!("{verb}-{rate}"), Some(body))
            .await
            .0
    }
}

fn typed(txid: HashHex) -> Txid {
    txid.to_string().parse().expect("a txid")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_withdrawal_keeps_its_identity_through_refused_and_accepted_bumps() {
    let mut reader = Reader::start().await;
    let client = reader.running.client();
    let url = format!("{}/receiver", reader.running.url);
    let webhook = client
        .add_webhook("faucet", &url, &["payment"], Some(1))
        .await
        .expect("added");
    let mut body = json!(payment(300_000));
    (body["label"], body["metadata"]) = (json!("rent"), json!({"customer": "alice"}));
    let (_, paid) = call(
        &reader.running,
        "faucet/payments",
        "order",
        Some(body.clone()),
    )
    .await;
    body["metadata"]["customer"] = json!("bob");
    assert_eq!(
        call(&reader.running, "faucet/payments", "order", Some(body))
            .await
            .0,
        409
    );
    let id: HashHex = serde_json::from_value(paid["txid"].clone()).expect("a txid");
    assert_eq!(reader.events().await, "withdrawal.pending");
    reader.running.mock.chain().rejects = Some("insufficient fee");
    assert_eq!(reader.amend(id, "bump", 5).await, 422);
    reader.running.mock.chain().rejects = None;
    assert_eq!(reader.events().await, "");
    assert_eq!(reader.amend(id, "bump", 9).await, 201);
    reader.mine(1);
    assert_eq!(reader.events().await, "withdrawal.confirmed");

    let listed = client
        .withdrawals("faucet", &[("request_id", "order")])
        .await;
    let [withdrawal] = &listed.expect("a page").items[..] else {
        panic!("not one withdrawal")
    };
    assert_eq!(
        (&withdrawal.id, withdrawal.confirmations),
        (&id.to_string(), 1)
    );
    assert_eq!(withdrawal.label.as_deref(), Some("rent"));
    assert_eq!(withdrawal.metadata["customer"], "alice");
    assert_eq!(withdrawal.txid, Some(withdrawal.attempts[2].txid));
    for attempt in &withdrawal.attempts {
        assert_eq!(reader.withdrawal(attempt.txid).await, *withdrawal);
    }
    for key in ["order", "bump-9"] {
        let found = client.payments("faucet", &[("request_id", key)]).await;
        assert_eq!(Some(found.expect("a page").items[0].txid), withdrawal.txid);
    }
    let log = client
        .deliveries("faucet", webhook.id, None)
        .await
        .expect("a page");
    let posted = Vec::from_iter(log.items.iter().rev().map(|it| &it.payload["type"]));
    assert_eq!(
        posted,
        [
            "payment.seen",
            "payment.replaced",
            "payment.seen",
            "payment.confirmed"
        ]
    );
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_withdrawal_is_cancelled_only_by_a_deep_conflict_and_returns_when_that_disappears() {
    let mut reader = Reader::start().await;
    let id = reader.pay().await;
    let original = reader.running.mock.transaction(typed(id));
    assert_eq!(reader.amend(id, "cancel", 9).await, 201);
    reader.mine(5);
    assert_eq!(reader.events().await, "withdrawal.suspended");
    reader.mine(1);
    assert_eq!(reader.events().await, "withdrawal.cancelled");
    reader.running.mock.reorganize(6);
    assert_eq!(reader.events().await, "withdrawal.suspended");
    reader.running.mock.mine_instead_of_mempool(original);
    assert_eq!(reader.events().await, "withdrawal.confirmed");
    reader.running.mock.reorganize(1);
    assert_eq!(reader.events().await, "withdrawal.pending");
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_evicted_payment_that_the_node_refuses_is_unsent_and_stays_abandoned() {
    let mut reader = Reader::start().await;
    let (client, id) = (reader.running.client(), reader.pay().await);
    assert_eq!(code(client.drop_payment("faucet", id).await).0, 404);
    reader.running.mock.chain().rejects = Some("min relay fee not met");
    reader.running.mock.lose_mempool();
    assert_eq!(reader.events().await, "withdrawal.unsent");
    let shown = json!(client.payment("faucet", id).await.expect("a payment"));
    assert_eq!(shown["state"], "unsent");
    assert!(shown["error"].to_string().contains("min relay fee"));
    client.drop_payment("faucet", id).await.expect("abandoned");
    reader.running.mock.chain().rejects = None;
    reader.mine(10);
    // Another node may still have it.
    assert_eq!(reader.events().await, "withdrawal.suspended");
    assert!(!reader.running.mock.chain().has(typed(id)));
    assert_eq!(reader.amend(id, "cancel", 2).await, 201);
    reader.mine(5);
    assert_eq!(reader.events().await, "");
    reader.mine(1);
    assert_eq!(reader.events().await, "withdrawal.cancelled");
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_withdrawal_that_another_program_has_partly_paid_is_never_safe_to_refund() {
    let reader = Reader::start().await;
    let mut both = payment(300_000);
    both.recipients.extend(payment(200_000).recipients);
    both.recipients[1].address = foreign(7).to_string();
    let id = reader
        .running
        .client()
        .send_payment("faucet", &both, None)
        .await
        .expect("paid")
        .txid;
    let mut reduced = reader.running.mock.transaction(typed(id));
    reduced
        .output
        .retain(|output| output.value != Amount::from_sat(200_000));
    reader.running.mock.mine_instead_of_mempool(reduced);
    reader.mine(6);
    assert_eq!(reader.withdrawal(id).await.state, State::Suspended);
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deposit_follows_the_chain_in_both_directions() {
    let mut reader = Reader::start().await;
    let own = reader
        .running
        .client()
        .new_address("faucet", None)
        .await
        .expect("an address");
    let txid = reader.running.mock.pay(&address(&own.address), &[7_000]);
    assert_eq!(reader.events().await, "deposit.pending");
    reader.mine(5);
    assert_eq!(reader.events().await, "deposit.confirmed");
    reader.mine(1);
    assert_eq!(reader.events().await, "deposit.settled");
    reader.running.mock.reorganize(6);
    let original = reader.running.mock.transaction(txid);
    reader.running.mock.take_back(txid);
    assert_eq!(reader.events().await, "deposit.dropped");
    let height = reader.running.mock.mine_instead_of_mempool(original);
    reader.running.mock.chain().final_height = Some(height);
    assert_eq!(reader.events().await, "deposit.settled");
    reader.running.mock.chain().final_height = None;
    assert_eq!(reader.events().await, "");
    reader.running.stop().await;
}

impl Reader {
    /// Starts on a `pos` network, where the funds are final.
    async fn with_finality() -> Self {
        let reader = Self::start().await;
        reader.running.mock.chain().has_stake = true;
        reader.finalize();
        reader
    }

    fn finalize(&self) {
        let mut chain = self.running.mock.chain();
        chain.final_height = Some(chain.tip());
    }

    /// Confirms a deposit and the cancellation of a withdrawal in the next block.
    async fn deposit_and_cancel(&mut self) -> HashHex {
        let (client, id) = (self.running.client(), self.pay().await);
        assert_eq!(self.amend(id, "cancel", 9).await, 201);
        let own = client.new_address("faucet", None).await.expect("issued");
        self.running.mock.pay(&address(&own.address), &[7_000]);
        self.mine(1);
        assert_eq!(
            self.events().await,
            "withdrawal.suspended deposit.confirmed"
        );
        id
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn under_an_engine_with_finality_no_number_of_blocks_settles_or_cancels() {
    let mut reader = Reader::with_finality().await;
    reader.deposit_and_cancel().await;
    let known = reader.running.mock.chain().final_height;
    for final_height in [known, None] {
        reader.running.mock.chain().final_height = final_height;
        reader.mine(10);
        assert_eq!(reader.events().await, "");
    }
    reader.finalize();
    assert_eq!(
        reader.events().await,
        "withdrawal.cancelled deposit.settled"
    );
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn outgoing_money_settles_with_a_deposit_of_its_block_and_stays_confirmed() {
    const SETTLED: &str = "withdrawal.settled deposit.settled payout.settled";
    for has_finality in [false, true] {
        let mut reader = match has_finality {
            true => Reader::with_finality().await,
            false => Reader::start().await,
        };
        let (client, id) = (reader.running.client(), reader.pay().await);
        let own = client.new_address("faucet", None).await.expect("issued");
        let body = json!({"address": own.address, "amount_sat": 50_000});
        call(&reader.running, "faucet/payouts", "payout", Some(body)).await;
        client.flush_payouts("faucet").await.expect("a batch");
        reader.mine(1);
        assert_eq!(
            reader.events().await,
            SETTLED.replace("settled", "confirmed")
        );
        reader.mine(if has_finality { 10 } else { 4 });
        assert_eq!(reader.events().await, "");
        assert!(!reader.withdrawal(id).await.is_settled);
        match has_finality {
            true => reader.finalize(),
            false => reader.mine(1),
        }
        assert_eq!(reader.events().await, SETTLED);
        let withdrawal = reader.withdrawal(id).await;
        assert_eq!(
            (withdrawal.state, withdrawal.is_settled),
            (State::Confirmed, true)
        );
        reader.mine(1);
        assert_eq!(reader.events().await, "");
        if !has_finality {
            reader.running.mock.reorganize(7);
            assert_eq!(reader.events().await, SETTLED.replace("settled", "pending"));
            reader.mine(6);
            assert_eq!(
                reader.events().await,
                "withdrawal.confirmed withdrawal.settled deposit.settled payout.confirmed payout.settled"
            );
        }
        reader.running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_working_esplora_server_that_names_no_engine_makes_blocks_count() {
    for (is_plain, broken, expected) in [
        (true, None, Some(false)),
        (true, Some(404), None),
        (false, Some(404), None),
    ] {
        let mock = MockExplorer::start();
        mock.chain().is_plain = is_plain;
        let explorer = explorer(&mock);
        assert_eq!(explorer.has_batch_sync().await, Ok(!is_plain));
        mock.chain().hides_engine = true;
        mock.chain().broken = broken;
        assert_eq!(explorer.finality().await.is_supported, expected);
    }
}

/// The mock names `pow` at first, so that the database holds what a release that counted blocks under `pos` has left in it.
#[tokio::test(flavor = "multi_thread")]
async fn what_was_reported_by_a_count_of_blocks_stays_while_those_blocks_do() {
    let mut reader = Reader::start().await;
    let id = reader.deposit_and_cancel().await;
    reader.mine(5);
    assert_eq!(
        reader.events().await,
        "withdrawal.cancelled deposit.settled"
    );
    reader.running.mock.chain().has_stake = true;
    reader.mine(1);
    assert_eq!(reader.events().await, "");
    assert_eq!(reader.withdrawal(id).await.state, State::Cancelled);
    reader.running.mock.reorganize(7);
    assert_eq!(
        reader.events().await,
        "withdrawal.suspended deposit.pending"
    );
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn under_pow_only_a_longer_branch_or_a_rescan_takes_back_a_settled_deposit() {
    // The explorer lacks the sixth confirmation, or the deposit too, and may be on a branch of its own.
    for (is_plain, lost, mined) in [
        (false, 2, 0),
        (false, 7, 0),
        (false, 7, 7),
        (true, 2, 0),
        (true, 7, 7),
    ] {
        let mut reader = Reader::start().await;
        let (client, mock) = (reader.running.client(), &reader.running.mock);
        let own = client.new_address("faucet", None).await.expect("issued");
        mock.fund(&address(&own.address), &[7_000]);
        reader.mine(6);
        assert_eq!(reader.events().await, "deposit.settled");
        reader.running.mock.shorten(1);
        assert_eq!(reader.events().await, "");
        reader.mine(1);
        assert_eq!(reader.events().await, "");

        reader.running.mock.chain().is_plain = is_plain;
        reader.running.mock.shorten(lost);
        reader.running.mock.lose_mempool();
        reader.mine(mined);
        let refusal = code(client.account_events("faucet", &[]).await);
        assert_eq!(refusal, (503, "explorer-behind".to_owned()));
        if mined > 0 {
            reader.mine(1);
        } else {
            let rescan = call(&reader.running, "faucet/rescan", "key", Some(json!({})));
            assert_eq!(rescan.await.0, 200);
        }
        let expected = if lost == 2 { "confirmed" } else { "dropped" };
        assert_eq!(reader.events().await, format!("deposit.{expected}"));
        reader.running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payout_to_a_receiving_address_is_a_deposit_and_its_batch_no_withdrawal() {
    let mut reader = Reader::start().await;
    let running = &reader.running;
    let (_, bob) = call(
        running,
        "faucet/addresses",
        "bob",
        Some(json!({"label": "bob"})),
    )
    .await;
    let bob = bob["address"].as_str().expect("an address");
    for to in [bob, ELSEWHERE] {
        let body = json!({"address": to, "amount_sat": 500_000});
        call(running, "faucet/payouts", to, Some(body)).await;
    }
    let client = running.client();
    client.flush_payouts("faucet").await.expect("a batch");
    reader.mine(1);
    assert_eq!(
        reader.events().await,
        "deposit.confirmed payout.confirmed payout.confirmed"
    );
    let page = client.deposits("faucet", &[("address", bob)]).await;
    let [deposit] = &page.expect("a page").items[..] else {
        panic!("not one deposit")
    };
    assert_eq!(
        (deposit.label.as_deref(), deposit.amount_sat.to_sat()),
        (Some("bob"), 500_000)
    );
    reader.running.mock.reorganize(1);
    assert_eq!(
        reader.events().await,
        "deposit.pending payout.pending payout.pending"
    );
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_superseded_events_expire() {
    let mut reader = Reader::start().await;
    reader.pay().await;
    assert_eq!(reader.events().await, "withdrawal.pending");
    reader.mine(1);
    assert_eq!(reader.events().await, "withdrawal.confirmed");
    let file = reader
        .running
        .directory
        .path()
        .join("wallets/faucet.sqlite");
    let options = SqliteConnectOptions::new().filename(file);
    let mut database = SqliteConnection::connect_with(&options)
        .await
        .expect("opens");
    let age = "UPDATE account_events SET superseded_at = superseded_at - 31 * 24 * 3600";
    sqlx::raw_sql(age)
        .execute(&mut database)
        .await
        .expect("runs");
    reader.mine(5);
    reader.cursor = None;
    assert_eq!(
        reader.events().await,
        "deposit.settled withdrawal.confirmed withdrawal.settled"
    );
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_request_is_retried_only_until_its_withdrawal_is_reported_as_cancelled() {
    let mut reader = Reader::start().await;
    let client = reader.running.client();
    let (mut retried, mut refunded) = (payment(300_000), payment(200_000));
    (retried.retry, refunded.retry) = (Some(true), Some(true));
    reader.running.mock.chain().rejects = Some("min relay fee not met");
    assert_eq!(
        code(client.send_payment("faucet", &retried, Some("order")).await).0,
        422
    );
    assert_eq!(
        code(
            client
                .send_payment("faucet", &refunded, Some("refunded"))
                .await
        )
        .0,
        422
    );
    reader.running.mock.chain().rejects = None;
    reader.pay().await;
    assert_eq!(
        reader.events().await,
        "withdrawal.pending withdrawal.cancelled"
    );
    let refusal = code(
        client
            .send_payment("faucet", &refunded, Some("refunded"))
            .await,
    );
    assert_eq!(refusal.1, "payment-failed");
    assert_eq!(reader.events().await, "");
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspended_withdrawal_needs_no_request_of_its_own() {
    let mut reader = Reader::start().await;
    let id = reader.pay().await;
    assert_eq!(reader.amend(id, "cancel", 9).await, 201);
    reader.running.mock.chain().requests.clear();
    assert_eq!(reader.events().await, "withdrawal.suspended");
    let requests = reader.running.mock.chain().requests.clone();
    assert_eq!(
        requests
            .iter()
            .filter(|path| path.ends_with("/stake"))
            .count(),
        1
    );
    reader.running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_equal_payment_does_not_take_over_the_id_of_a_rejected_withdrawal() {
    let mut reader = Reader::start().await;
    let client = reader.running.client();
    // Without change, a seeded wallet builds the same transaction each time.
    let mut everything = payment(2_000_000);
    everything.fee_from_amount = true;
    reader.running.mock.chain().rejects = Some("min relay fee not met");
    assert_eq!(
        code(
            client
                .send_payment("faucet", &everything, Some("alice"))
                .await
        )
        .0,
        422
    );
    assert_eq!(reader.events().await, "withdrawal.cancelled");
    reader.running.mock.chain().rejects = None;
    client
        .send_payment("faucet", &everything, Some("bob"))
        .await
        .expect("paid");
    let listed = client
        .withdrawals("faucet", &[])
        .await
        .expect("a page")
        .items;
    assert_eq!(
        Vec::from_iter(listed.iter().map(|it| (it.request_id.as_deref(), it.state))),
        [
            (Some("bob"), State::Pending),
            (Some("alice"), State::Cancelled)
        ]
    );
    reader.running.stop().await;
}
