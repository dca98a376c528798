//! A queue that gets refused batches paid by itself. The mock explorer estimates 2 sat/vB.

use std::time::Duration;

use synod_api::{
    AmountSat,
    wallet::{ConfigurePayouts, CreatePayout, PayoutState},
};
use synod_harness::until_some;

use crate::{hot_program::HotProgram, running::Running, support::ELSEWHERE};

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_that_is_refused_or_evicted_at_its_rate_is_replaced_at_the_estimate() {
    for is_evicted in [false, true] {
        let running =
            Running::start_with(|config| config.sync_interval = Duration::from_millis(50)).await;
        running.faucet(&[900_000, 800_000]).await;
        let (client, mock) = (running.client(), &running.mock);
        let mut settings = ConfigurePayouts::default();
        settings.fee_rate_sat_vb = Some(Some(1.0));
        client
            .configure_payouts("faucet", &settings)
            .await
            .expect("configured");
        let payout = CreatePayout::new(
            ELSEWHERE.to_owned(),
            AmountSat::new(50_000).expect("an amount"),
        );
        client
            .create_payout("faucet", &payout, None)
            .await
            .expect("queued");
        mock.chain().min_fee_sat = if is_evicted { 0 } else { 200 };
        client.flush_payouts("faucet").await.expect("a batch");
        mock.chain().min_fee_sat = 200;
        mock.lose_mempool();
        mock.mine();
        let state = async || client.payout("faucet", 1).await.expect("a payout").state;
        until_some("the refusal", || async {
            (state().await == PayoutState::Unsent).then_some(())
        })
        .await;
        let error = async || client.payout_queue("faucet").await.expect("a queue").error;
        assert!(error().await.is_some_and(|it| it.contains("fee")));

        (settings.max_fee_rate_sat_vb, settings.retry_failed) = (Some(Some(10.0)), Some(true));
        client
            .configure_payouts("faucet", &settings)
            .await
            .expect("configured");
        until_some("the new attempt", || async {
            (state().await == PayoutState::Pending).then_some(())
        })
        .await;
        assert_eq!(error().await, None);
        mock.chain().min_fee_sat = 0;
        mock.mine();
        let total = client.balance("faucet").await.expect("a balance").total_sat;
        assert!(
            (1_649_000..1_650_000).contains(&total.to_sat()),
            "paid once"
        );
        running.stop().await;
    }
}

#[test]
fn the_command_line_sets_the_cap_and_reports_a_batch_that_is_stuck_at_it() {
    let program = HotProgram::funded(&[900_000]);
    let queue = program.ok(&["payout", "queue", "--max-fee-rate", "1", "--retry-failed"]);
    assert_eq!(queue["settings"]["retry_failed"], true);
    let to = format!("{ELSEWHERE}:50000");
    program.ok(&["payout", "add", "--to", &to, "--metadata", "customer=a=b"]);
    program.ok(&["payout", "flush"]);
    program.mock.lose_mempool();
    program.mock.mine();
    assert_eq!(
        program.ok(&["payout", "show", "1"])["metadata"]["customer"],
        "a=b"
    );
    assert!(
        program.ok(&["payout", "queue"])["error"]
            .to_string()
            .contains("maximum fee rate")
    );
    let queue = program.ok(&["payout", "queue", "--no-max-fee-rate", "--no-retry-failed"]);
    assert!(queue["error"].is_null() && queue["settings"]["retry_failed"].is_null());
}

#[test]
fn the_cap_limits_a_fixed_fee_rate() {
    let program = HotProgram::funded(&[9_000_000]);
    program.ok(&[
        "payout",
        "queue",
        "--fee-rate",
        "100",
        "--max-fee-rate",
        "5",
    ]);
    program.ok(&["payout", "add", "--to", &format!("{ELSEWHERE}:5000000")]);
    let batch = program.ok(&["payout", "flush"]);
    // One input and two outputs of native SegWit take 141 vbytes.
    let fee_sat = batch["fee_sat"].as_u64();
    assert!(matches!(fee_sat, Some(700..=710)), "{batch}");
}
