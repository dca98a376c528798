//! Choosing coins by hand, and amending unconfirmed payments.

use synod_wallet_core::{
    bitcoin::{Address, Amount, FeeRate, OutPoint, Transaction, Txid},
    psbt::{self, Context, Overrides, Review},
    wallet::{Funding, Recipient},
};
use synod_wallet_hot::{
    clock::Clock,
    hot::{AmendRequest, Amendment, HotError, HotWallet, Paid},
    store::PaymentState,
};

use crate::{
    hot_program::HotProgram,
    shortcuts::{Shortcuts as _, TestPayment},
    support::{ELSEWHERE, TestWallet, foreign, keys},
};

fn request(amounts: &[Option<u64>], funding: Funding) -> TestPayment {
    let recipients = (9..).zip(amounts).map(|(n, sat)| Recipient {
        address: foreign(n),
        amount: sat.map(Amount::from_sat),
        reference: None,
    });
    TestPayment {
        recipients: recipients.collect(),
        fee_rate: FeeRate::from_sat_per_vb_u32(2),
        funding,
        request_id: None,
        overrides: Overrides::default(),
    }
}

fn from(coins: &[OutPoint]) -> Funding {
    Funding {
        from: coins.to_vec(),
        ..Funding::default()
    }
}

fn amend(amendment: Amendment, txid: Txid, sat_per_vb: Option<u32>) -> AmendRequest {
    AmendRequest {
        amendment,
        txid,
        fee_rate: sat_per_vb.map(FeeRate::from_sat_per_vb_u32),
        cancels_later: false,
        fee_from_amount: false,
        overrides: Overrides::default(),
    }
}

fn code<T>(outcome: Result<T, HotError>) -> &'static str {
    outcome.map(|_| ()).expect_err("refused").code()
}

fn spent(transaction: &Transaction) -> Vec<OutPoint> {
    let inputs = transaction.input.iter().map(|it| it.previous_output);
    let mut spent: Vec<OutPoint> = inputs.collect();
    spent.sort();
    spent
}

fn signed(review: &Review) -> Transaction {
    let descriptors = keys(1).descriptors();
    let context = Context {
        descriptors: Some(&descriptors),
        ..Context::default()
    };
    let reviewed = psbt::review(review.psbt().clone(), context);
    let permitted = reviewed.permit(Overrides::default()).expect("permitted");
    let signed = permitted.sign(&keys(1)).expect("signed");
    psbt::finalize(signed.psbt).expect("complete").1
}

impl TestWallet {
    async fn address(&self) -> Address {
        self.wallet.new_address().await.expect("address").address
    }

    async fn try_pay(&self, request: &TestPayment) -> Result<Paid, HotError> {
        self.wallet
            .pay(&keys(1), Some(&self.explorer), request)
            .await
    }

    async fn pay(&self, amounts: &[Option<u64>], funding: Funding) -> Paid {
        let paid = self.try_pay(&request(amounts, funding)).await;
        paid.expect("paid")
    }

    async fn try_amend(&self, request: &AmendRequest) -> Result<Paid, HotError> {
        let explorer = Some(&self.explorer);
        self.wallet.amend(&keys(1), explorer, request).await
    }

    async fn amend(&self, request: &AmendRequest) -> Paid {
        self.try_amend(request).await.expect("amended")
    }

    /// The coins by amount.
    async fn coins(&self) -> Vec<OutPoint> {
        let mut coins = self.wallet.coins().await.expect("coins");
        coins.sort_by_key(|(coin, _)| coin.amount_sat);
        coins.into_iter().map(|(coin, _)| coin.outpoint).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payment_spends_exactly_the_coins_that_it_names() {
    let test = TestWallet::new(&[100_000, 200_000, 300_000]).await;
    let address = test.address().await;
    test.mock.pay(&address, &[50_000]);
    test.sync().await;
    let coins = test.coins().await;
    test.wallet
        .set_frozen(&coins[1..2], true)
        .await
        .expect("frozen");
    // The first is unconfirmed and from others, the second frozen.
    let named = request(&[Some(30_000)], from(&coins[..2]));
    let preview = test.wallet.preview(&named).await.expect("built");
    let review = preview.review;
    assert_eq!(review.notes.len(), 2, "{:?}", review.notes);
    let paid = test.pay(&[Some(30_000)], from(&coins[..2])).await;
    let mut expected = coins[..2].to_vec();
    expected.sort();
    assert_eq!(spent(&paid.transaction), expected);
    let gone = test.try_pay(&named).await;
    assert_eq!(code(gone), "coin-unknown");
    let draft = request(&[Some(1_000)], from(&coins[2..3]));
    test.wallet.draft(&draft).await.expect("drafted");
    assert_eq!(code(test.try_pay(&draft).await), "coin-held");
    // With --max, what is named is sent, and nothing else.
    let paid = test.pay(&[None], from(&coins[3..])).await;
    assert_eq!(spent(&paid.transaction), coins[3..]);
    assert_eq!(paid.transaction.output.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn frozen_coins_stay_out_of_payments_in_every_process() {
    let test = TestWallet::new(&[100_000, 200_000]).await;
    let other = HotWallet::open(
        test.directory.path(),
        "shop",
        &keys(1).descriptors(),
        0,
        Clock::system(),
    )
    .await;
    let other = other.expect("opens");
    let coins = test.coins().await;
    test.wallet
        .set_frozen(&coins[1..], true)
        .await
        .expect("frozen");
    for wallet in [&test.wallet, &other] {
        let balance = wallet.balance().await.expect("balance");
        assert_eq!(
            (balance.spendable_sat, balance.frozen_sat),
            (100_000, 200_000)
        );
        let wanted = request(&[Some(150_000)], Funding::default());
        assert_eq!(code(wallet.preview(&wanted).await), "insufficient-funds");
    }
    let unknown = [coins[0], OutPoint::new(coins[0].txid, 77)];
    let refused = other.set_frozen(&unknown, true).await;
    assert_eq!(code(refused), "coin-unknown");
    assert_eq!(test.spendable().await, 100_000, "nothing was changed");
    other.set_frozen(&coins, false).await.expect("freed");
    assert_eq!(test.spendable().await, 300_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payment_is_reported_as_failed_when_its_unconfirmed_parent_disappears() {
    let test = TestWallet::new(&[10_000]).await;
    let address = test.address().await;
    let incoming = test.mock.pay(&address, &[500_000]);
    test.sync().await;
    let wanted = request(&[Some(300_000)], Funding::default());
    assert_eq!(code(test.try_pay(&wanted).await), "insufficient-funds");
    let funding = Funding {
        unconfirmed: true,
        ..Funding::default()
    };
    let paid = test.pay(&[Some(300_000)], funding).await;
    test.sync().await;
    test.mock.take_back(incoming);
    test.sync().await;
    assert_eq!(test.states().await, [PaymentState::Failed]);
    assert_eq!(test.spendable().await, 10_000);
    let notices = test.wallet.take_notices().await;
    assert!(notices[0].contains(&paid.txid.to_string()), "{notices:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn fee_from_amount_splits_the_fee_among_the_recipients() {
    let test = TestWallet::new(&[100_000, 200_000, 300_000]).await;
    let funding = Funding {
        fee_from_amount: true,
        ..Funding::default()
    };
    let amounts = [Some(100_000), Some(50_000), Some(60_000)];
    let paid = test.pay(&amounts, funding.clone()).await;
    let fee = paid.fee_sat.expect("fee");
    let rate = fee as f64 / paid.transaction.vsize() as f64;
    assert!((2.0..2.1).contains(&rate), "{rate}");
    for (n, sat) in (9..).zip([
        100_000 - fee / 3 - fee % 3,
        50_000 - fee / 3,
        60_000 - fee / 3,
    ]) {
        let script = foreign(n).script_pubkey();
        let mut outputs = paid.transaction.output.iter();
        let output = outputs.find(|it| it.script_pubkey == script);
        assert_eq!(output.expect("paid").value.to_sat(), sat);
    }
    assert_eq!(test.spendable().await, 600_000 - 210_000);
    // All that there is can be named as an amount.
    let all = test.pay(&[Some(390_000)], funding.clone()).await;
    assert_eq!(all.transaction.output.len(), 1);
    let address = test.address().await;
    test.mock.fund(&address, &[500]);
    test.sync().await;
    let dust = test.try_pay(&request(&[Some(400)], funding)).await;
    assert_eq!(code(dust), "dust");
}

#[tokio::test(flavor = "multi_thread")]
async fn bumping_a_sweep_subtracts_the_fee_from_its_amount() {
    let test = TestWallet::new(&[100_000]).await;
    let first = test.pay(&[None], Funding::default()).await;
    let bump = amend(Amendment::Bump, first.txid, Some(10));
    let preview = test
        .wallet
        .preview_amendment(Some(&test.explorer), &bump)
        .await
        .expect("built");
    let review = preview.review;
    assert!(review.notes[0].contains("instead of"), "{:?}", review.notes);
    let second = test.amend(&bump).await;
    assert_eq!(second.transaction.output.len(), 1);
    assert_eq!(
        second.transaction.output[0].value.to_sat(),
        100_000 - second.fee_sat.expect("fee")
    );
    // A bumped one can be bumped again.
    let third = test
        .amend(&amend(Amendment::Bump, second.txid, Some(20)))
        .await;
    assert!(third.fee_sat > second.fee_sat);
}

#[tokio::test(flavor = "multi_thread")]
async fn bumping_a_changeless_payment_reduces_its_amount_only_when_allowed() {
    let test = TestWallet::new(&[100_000]).await;
    let exact = test.pay(&[Some(99_700)], Funding::default()).await;
    assert_eq!(exact.transaction.output.len(), 1, "no change");
    let mut bump = amend(Amendment::Bump, exact.txid, Some(10));
    assert_eq!(code(test.try_amend(&bump).await), "no-change");
    bump.fee_from_amount = true;
    let less = test.amend(&bump).await;
    assert!(less.transaction.output[0].value.to_sat() < 99_700);
    test.mock.mine();
    // Own coins are taken first, where there are any.
    let address = test.address().await;
    test.mock.fund(&address, &[100_000, 5_000]);
    test.sync().await;
    let coins = test.coins().await;
    let exact = test.pay(&[Some(99_700)], from(&coins[1..])).await;
    let more = test
        .amend(&amend(Amendment::Bump, exact.txid, Some(10)))
        .await;
    assert_eq!(more.transaction.input.len(), 2);
    let mut outputs = more.transaction.output.iter();
    assert!(outputs.any(|output| output.value.to_sat() == 99_700));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_payment_comes_back_less_the_fee() {
    let test = TestWallet::new(&[1_000_000]).await;
    let mut wanted = request(&[Some(300_000)], Funding::default());
    wanted.request_id = Some("order-1".to_owned());
    let first = test.try_pay(&wanted).await.expect("paid");
    let later = test.pay(&[Some(100_000)], Funding::default()).await;
    let mut cancel = amend(Amendment::Cancel, first.txid, None);
    assert_eq!(code(test.try_amend(&cancel).await), "later-payments");
    cancel.cancels_later = true;
    let cancelled = test.amend(&cancel).await;
    let fee = cancelled.fee_sat.expect("fee");
    let both = first.fee_sat.expect("fee") + later.fee_sat.expect("fee");
    assert!(fee > both, "it pays for what it takes away");
    let replaced = [
        PaymentState::Broadcast,
        PaymentState::Replaced,
        PaymentState::Replaced,
    ];
    assert_eq!(test.states().await, replaced);
    assert_eq!(test.spendable().await, 1_000_000 - fee);
    assert_eq!(code(test.try_pay(&wanted).await), "payment-failed");
    // A cancellation can be hurried on.
    test.amend(&amend(Amendment::Bump, cancelled.txid, Some(50)))
        .await;
    test.mock.mine();
    test.sync().await;
    let late = test
        .try_amend(&amend(Amendment::Cancel, first.txid, None))
        .await;
    assert_eq!(code(late), "tx-unknown");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_request_returns_the_latest_fee_bump_of_its_payment() {
    let test = TestWallet::new(&[1_000_000]).await;
    let mut wanted = request(&[Some(300_000)], Funding::default());
    wanted.request_id = Some("order-1".to_owned());
    let first = test.try_pay(&wanted).await.expect("paid");
    let second = test
        .amend(&amend(Amendment::Bump, first.txid, Some(10)))
        .await;
    let third = test.amend(&amend(Amendment::Bump, second.txid, None)).await;
    let again = test.try_pay(&wanted).await.expect("repeat");
    assert_eq!((again.txid, again.is_repeat), (third.txid, true));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payment_is_marked_replaced_once_a_sync_finds_its_unacknowledged_replacement() {
    let test = TestWallet::new(&[1_000_000]).await;
    let first = test.pay(&[Some(300_000)], Funding::default()).await;
    test.mock.chain().silent_posts = true;
    let second = test
        .amend(&amend(Amendment::Bump, first.txid, Some(10)))
        .await;
    assert!(second.unsent.is_some());
    let early = amend(Amendment::Cancel, second.txid, None);
    assert_eq!(code(test.try_amend(&early).await), "tx-unsent");
    assert_eq!(test.states().await[1], PaymentState::Broadcast);
    test.mock.chain().silent_posts = false;
    test.sync().await;
    assert_eq!(
        test.states().await,
        [PaymentState::Broadcast, PaymentState::Replaced]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn cpfp_raises_the_ancestor_package_to_the_target_fee_rate() {
    let test = TestWallet::new(&[5_000]).await;
    let address = test.address().await;
    // A payment from others whose parent is unconfirmed too, and that the wallet cannot reckon.
    let grandparent = test.mock.pay(&foreign(9), &[400_000]);
    let incoming = test.mock.pay_on(grandparent, &address, 399_900);
    test.sync().await;
    let child = test
        .amend(&amend(Amendment::Cpfp, incoming, Some(30)))
        .await;
    let (fee, size) = test.mock.package(&[grandparent, incoming, child.txid]);
    assert!(fee >= 30 * size && fee < 31 * size, "{fee} for {size}");
    assert_eq!(child.transaction.output.len(), 1);
    // An own payment is lifted by its change.
    test.mock.mine();
    test.sync().await;
    let own = test.pay(&[Some(50_000)], Funding::default()).await;
    let child = test
        .amend(&amend(Amendment::Cpfp, own.txid, Some(30)))
        .await;
    let (fee, size) = test.mock.package(&[own.txid, child.txid]);
    assert!(fee >= 30 * size && fee < 31 * size, "{fee} for {size}");
    // A rich parent is mined by itself and lifts nobody.
    let poor = test.pay(&[Some(50_000)], Funding::default()).await;
    let lifted = test
        .amend(&amend(Amendment::Cpfp, poor.txid, Some(10)))
        .await;
    let (fee, size) = test.mock.package(&[poor.txid, lifted.txid]);
    assert!(fee >= 10 * size && fee < 11 * size, "{fee} for {size}");
    let child = lifted;
    let reached = test
        .try_amend(&amend(Amendment::Cpfp, child.txid, Some(5)))
        .await;
    assert_eq!(code(reached), "rate-reached");
    let spent = test
        .try_amend(&amend(Amendment::Cpfp, own.txid, Some(90)))
        .await;
    assert_eq!(code(spent), "nothing-to-raise");
}

#[tokio::test(flavor = "multi_thread")]
async fn cpfp_of_a_small_output_adds_another_input() {
    let test = TestWallet::new(&[100_000]).await;
    let address = test.address().await;
    let incoming = test.mock.pay(&address, &[600]);
    test.sync().await;
    let child = test
        .amend(&amend(Amendment::Cpfp, incoming, Some(20)))
        .await;
    assert_eq!(child.transaction.input.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_externally_signed_replacement_marks_the_original_payment_replaced() {
    for amendment in [Amendment::Bump, Amendment::Cancel] {
        let test = TestWallet::new(&[1_000_000, 50_000]).await;
        let first = test.pay(&[Some(300_000)], Funding::default()).await;
        let request = amend(amendment, first.txid, Some(10));
        let explorer = Some(&test.explorer);
        let drafted = test.wallet.draft_amendment(explorer, &request).await;
        let (review, _) = drafted.expect("drafted");
        test.sync().await;
        assert_eq!(
            test.states().await,
            [PaymentState::Draft, PaymentState::Broadcast],
            "it waits for its signatures"
        );
        let replacement = signed(&review);
        test.explorer
            .broadcast(&replacement, synod_wallet_hot::explorer::Fee::Unchecked)
            .await
            .expect("taken");
        test.sync().await;
        assert_eq!(
            test.states().await,
            [PaymentState::Released, PaymentState::Replaced]
        );
        let coins = test.wallet.coins().await.expect("coins");
        assert!(coins.iter().all(|(_, held)| held.is_none()));
        assert!(test.wallet.take_notices().await.is_empty());
    }
}

#[test]
fn a_watch_only_wallet_does_rbf_cpfp_and_cancellation_with_a_cold_signer() {
    let program = HotProgram::new();
    program.ok(&["create", "vault"]);
    program.ok(&["export", "watch-only", "-w", "vault", "-o", "watch.json"]);
    program.ok(&["create", "shop", "--watch-only", "watch.json"]);
    program.mock.fund(&program.new_address("shop"), &[500_000]);
    let sign_and_send = |name: &str| {
        let signed = format!("signed-{name}");
        let sign = ["psbt", "sign", "-w", "vault", name, "-o", &signed];
        program.ok(&[&sign[..], &["--allow-replacement"]].concat());
        let sent = program.ok(&["tx", "broadcast", &signed]);
        sent["txid"].as_str().expect("txid").to_owned()
    };
    let to = format!("{ELSEWHERE}:200000");
    program.ok(&[
        "psbt", "create", "-w", "shop", "--to", &to, "-o", "pay.psbt",
    ]);
    let mut txid = sign_and_send("pay.psbt");
    assert_eq!(
        program.fails(&["bump", "-w", "shop", &txid, "--fee-rate", "10"], 5),
        "watch-only"
    );
    let steps: [(&str, &[&str]); 3] = [
        ("bump", &["--fee-rate", "10"]),
        ("cpfp", &["--fee-rate", "20"]),
        ("cancel", &[]),
    ];
    for (command, options) in steps {
        let file = format!("{command}.psbt");
        let words = [command, "-w", "shop", &txid, "-o", &file];
        program.ok(&[&words[..], options].concat());
        let next = sign_and_send(&file);
        let is_replaced = command != "cpfp";
        let shown = program.ok(&["history", "-w", "shop"]).to_string();
        assert!(shown.contains(&next), "{command}");
        assert_eq!(!shown.contains(&txid), is_replaced, "{command}");
        txid = next;
    }
    program.mock.mine();
    let balance = program.ok(&["balance", "-w", "shop"]);
    assert_eq!(balance["held_sat"], 0);
}

#[test]
fn coins_are_chosen_on_the_command_line() {
    let program = HotProgram::funded(&[100_000, 200_000]);
    let coins = program.ok(&["utxo", "list"]);
    let coin = |place: usize| coins[place]["outpoint"].as_str().expect("coin").to_owned();
    let pasted = format!(" {} ", coin(0).to_uppercase());
    program.ok(&["utxo", "freeze", &pasted]);
    assert_eq!(program.ok(&["utxo", "list"])[0]["frozen"], true);
    assert_eq!(program.ok(&["balance"])["frozen_sat"], 100_000);
    let to = format!("{ELSEWHERE}:50000");
    let dry = [
        "send",
        "--to",
        &to,
        "--fee-from-amount",
        "--dry-run",
        "--from",
    ];
    let shown = program.ok(&[&dry[..], &[&coin(0)]].concat());
    assert_eq!(shown["inputs"][0]["outpoint"], coins[0]["outpoint"]);
    assert!(shown["sent_sat"].as_u64() < Some(50_000));
    assert!(
        shown["notes"][0]
            .as_str()
            .expect("a note")
            .contains("frozen")
    );
    program.ok(&["utxo", "unfreeze", &coin(0), &coin(1)]);
    assert_eq!(program.ok(&["balance"])["spendable_sat"], 300_000);
    assert_eq!(program.fails(&["utxo", "freeze", "x"], 2), "usage");
    let unknown = format!("{}:0", "00".repeat(32));
    assert_eq!(
        program.fails(&["utxo", "freeze", &unknown], 3),
        "coin-unknown"
    );
}
