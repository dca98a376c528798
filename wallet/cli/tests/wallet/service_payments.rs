//! Payments as resources of the service, and the pages of its lists.

use serde_json::Value;
use synod_api::{
    AmountSat, HashHex, WalletClient,
    wallet::{
        CreateWallet, FeeBumpKind, FinalizePsbt, FullWalletPayment, MendPayment,
        PaymentDirection as Direction, PaymentRequest, SignPsbt, WalletPayment,
        WalletPaymentState as State,
    },
};
use synod_wallet_core::bitcoin::Txid;

use crate::{
    paying::payment,
    running::{Running, code},
    support::{ELSEWHERE, address},
};

fn hex(txid: Txid) -> HashHex {
    txid.to_string().parse().expect("a txid")
}

async fn look(client: &WalletClient, txid: HashHex) -> FullWalletPayment {
    client.payment("faucet", txid).await.expect("a payment")
}

async fn listed(client: &WalletClient, query: &[(&str, &str)]) -> Vec<HashHex> {
    let page = client.payments("faucet", query).await.expect("a page");
    page.items.iter().map(|it| it.txid).collect()
}

fn recipients(payment: &WalletPayment) -> Vec<(&str, u64)> {
    let all = payment.recipients.iter();
    all.map(|it| {
        (
            it.address.as_deref().expect("an address"),
            it.amount_sat.to_sat(),
        )
    })
    .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shop_follows_an_incoming_payment_through_a_reorganization_and_a_double_spend() {
    let running = Running::start().await;
    running.faucet(&[1_000]).await;
    let (client, mock) = (running.client(), &running.mock);
    let till = client.new_address("faucet", Some("order 17")).await;
    let till = till.expect("an address").address;
    let sent = mock.pay(&address(&till), &[50_000]);
    let txid = hex(sent);
    let seen = look(&client, txid).await;
    assert_eq!(
        (seen.direction, seen.state),
        (Direction::Incoming, State::Pending)
    );
    assert_eq!(recipients(&seen), [(till.as_str(), 50_000)]);
    assert_eq!(seen.fee_sat.map(AmountSat::to_sat), Some(1000));
    assert_eq!(seen.label.as_deref(), Some("order 17"));
    assert_eq!(listed(&client, &[("address", &till)]).await, [txid]);
    let height = mock.mine();
    mock.mine();
    let mined = look(&client, txid).await;
    assert_eq!(
        (
            mined.state,
            mined.height,
            mined.confirmations,
            mined.is_final
        ),
        (State::Confirmed, Some(height), 2, false)
    );
    mock.reorganize(2);
    let back = look(&client, txid).await;
    assert_eq!(
        (back.state, back.height, back.confirmations),
        (State::Pending, None, 0)
    );
    mock.take_back(sent);
    let thief = mock.chain().posted.last().copied().map(hex);
    let lost = look(&client, txid).await;
    assert_eq!((lost.state, lost.replaced_by), (State::Replaced, thief));
    assert_eq!(recipients(&lost), recipients(&seen));
    let second = hex(mock.pay(&address(&till), &[50_000]));
    assert_eq!(look(&client, second).await.state, State::Pending);
    mock.lose_mempool();
    assert_eq!(look(&client, second).await.state, State::Dropped);
    let third = hex(mock.fund(&address(&till), &[50_000]));
    mock.chain().final_height = Some(100);
    assert!(look(&client, third).await.is_final);
    assert_eq!(
        listed(&client, &[("address", &till)]).await,
        [third, second, txid]
    );
    let unknown = client.payment("faucet", thief.expect("a txid")).await;
    assert_eq!(code(unknown), (404, "not-found".to_owned()));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outgoing_payment_shows_its_recipient_and_its_replacements_also_in_events() {
    let running = Running::start().await;
    running.faucet(&[1_000_000]).await;
    let client = running.client();
    let mut events = client.events("faucet", None);
    assert_eq!(events.next().await.expect("the state").payment, None);
    let mut next = async || {
        loop {
            let event = events.next().await.expect("an event");
            if let Some(payment) = event.payment {
                return (event.kind.name(), payment);
            }
        }
    };
    let request = PaymentRequest {
        label: Some("rent".to_owned()),
        ..payment(50_000)
    };
    let paid = client
        .send_payment("faucet", &request, Some("rent-1"))
        .await
        .expect("paid");
    let first = look(&client, paid.txid).await;
    assert_eq!(
        (first.direction, first.amount_sat.to_sat()),
        (Direction::Outgoing, 50_000)
    );
    assert_eq!(recipients(&first), [(ELSEWHERE, 50_000)]);
    assert_eq!(
        (first.fee_sat, first.vsize),
        (Some(paid.fee_sat), Some(paid.vsize))
    );
    assert_eq!(
        (first.label.as_deref(), first.request_id.as_deref()),
        (Some("rent"), Some("rent-1"))
    );
    assert_eq!(next().await, ("payment", first));
    let mut chain = vec![paid.txid];
    for (mending, direction, label) in [
        (FeeBumpKind::Bump, Direction::Outgoing, Some("rent")),
        (FeeBumpKind::Cancel, Direction::Internal, None),
    ] {
        let (old, how) = (chain[0], MendPayment::default());
        let key = mending.to_string();
        let replace = || client.mend_once("faucet", (old, mending), &how, &key);
        let new = replace().await.expect("replaced").txid;
        assert_eq!(replace().await.expect("repeated").txid, new);
        let (before, after) = (look(&client, old).await, look(&client, new).await);
        assert_eq!(
            (before.state, before.replaced_by),
            (State::Replaced, Some(new))
        );
        assert_eq!((after.state, after.replaces), (State::Pending, Some(old)));
        assert_eq!(
            (after.direction, after.label.as_deref()),
            (direction, label)
        );
        assert_eq!(
            [next().await, next().await],
            [("replaced", before), ("payment", after)]
        );
        chain.insert(0, new);
    }
    running.mock.mine();
    let confirmed = look(&client, chain[0]).await;
    assert_eq!(confirmed.confirmations, 1);
    assert_eq!(next().await, ("confirmed", confirmed));
    assert_eq!(listed(&client, &[]).await[..3], chain);
    assert_eq!(
        listed(&client, &[("direction", "outgoing")]).await,
        chain[1..]
    );
    running.mock.chain().rejects = Some("mempool full");
    assert_eq!(
        code(client.send_payment("faucet", &request, None).await).1,
        "tx-rejected"
    );
    let failed = look(&client, listed(&client, &[("limit", "1")]).await[0]).await;
    assert_eq!(failed.state, State::Failed);
    let error = failed.payment.error;
    assert!(error.is_some_and(|it| it.contains("mempool full")));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_psbt_is_a_payment_from_its_creation_and_its_broadcast_can_be_repeated() {
    let running = Running::start().await;
    let client = running.client();
    let wallet = CreateWallet {
        name: "faucet".to_owned(),
        passphrase: Some("correct horse".to_owned()),
        ..CreateWallet::default()
    };
    let first = client.create(&wallet).await.expect("created").first_address;
    running.mock.fund(&address(&first), &[1_000_000]);
    let draft = async |sat| {
        let request = PaymentRequest {
            recipients: payment(sat).recipients,
            ..PaymentRequest::default()
        };
        client
            .draft_payment("faucet", &request, None)
            .await
            .expect("a PSBT")
    };
    let unwanted = draft(40_000).await.txid;
    let number = look(&client, unwanted)
        .await
        .payment
        .payment
        .expect("a number");
    client
        .release_psbt("faucet", number)
        .await
        .expect("released");
    assert_eq!(look(&client, unwanted).await.state, State::Released);
    let psbt = draft(50_000).await;
    let drafted = look(&client, psbt.txid).await;
    assert_eq!(
        (drafted.state, drafted.fee_sat, drafted.vsize),
        (State::Draft, Some(psbt.fee_sat), None)
    );
    assert_eq!(recipients(&drafted), [(ELSEWHERE, 50_000)]);
    let signed = client
        .sign_psbt("faucet", &SignPsbt { psbt: psbt.psbt })
        .await;
    let mut request = FinalizePsbt {
        psbt: signed.expect("signed").psbt,
        broadcast: true,
    };
    let sent = client
        .finalize_psbt_once(&request, "key")
        .await
        .expect("sent");
    let pending = look(&client, psbt.txid).await;
    assert_eq!(
        (pending.state, pending.vsize),
        (State::Pending, Some(sent.vsize))
    );
    running.mock.mine();
    running.mock.chain().rejects_known = true;
    assert_eq!(
        client.finalize_psbt(&request).await.expect("repeated"),
        sent
    );
    assert_eq!(look(&client, psbt.txid).await.state, State::Confirmed);
    request.broadcast = false;
    assert_eq!(
        code(client.finalize_psbt_once(&request, "key").await).0,
        409
    );
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_list_can_be_read_in_pages() {
    let running = Running::start().await;
    running.faucet(&[1_000]).await;
    let client = running.client();
    for seed in 0..3 {
        let name = format!("wallet-{seed}");
        let kind = synod_wallet_core::keys::ScriptKind::Wpkh;
        running
            .wallets
            .open_from_seed(&name, &[seed; 32], kind)
            .await
            .expect("opened");
        let new = client.new_address("faucet", Some(&name)).await;
        running
            .mock
            .fund(&address(&new.expect("an address").address), &[2_000]);
    }
    let lists = ["addresses", "coins", "history", "labels", "payments"];
    let lists = lists.map(|list| (vec!["wallets", "faucet", list], "items"));
    for (path, field) in [(vec!["wallets"], "wallets")].into_iter().chain(lists) {
        let page = async |limit, cursor: Option<String>| {
            let page = client.page::<Value>(&path, limit, cursor.as_deref()).await;
            page.map(|(body, next)| (body[field].as_array().expect("a list").clone(), next))
        };
        let (all, none) = page(10, None).await.expect("the list");
        let (first, next) = page(2, None).await.expect("a page");
        let rest = (all.len() - 2).try_into().expect("a short list");
        let (second, last) = page(rest, next).await.expect("a page");
        assert_eq!((first.len(), none, last), (2, None, None), "{path:?}");
        assert_eq!([first, second].concat(), all, "{path:?}");
        assert_eq!(code(page(0, None).await).0, 400, "{path:?}");
    }
    running.stop().await;
}
