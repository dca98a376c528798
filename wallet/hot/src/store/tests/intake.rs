//! What queueing a payout reads, counted in the steps of SQLite's virtual machine.

use std::sync::{
    Arc,
    atomic::{AtomicU32, Ordering},
};

use serde_json::{from_value, json};
use synod_wallet_core::{bdk_wallet::KeychainKind, bitcoin::Amount};

use super::{descriptors, store};
use crate::{
    request::Caller,
    store::{Admission, NewPayout, PayoutRow, Store, payouts::MAX_QUEUED_PAYOUTS},
};

const DAY: i64 = 24 * 3600;

fn limited(per_day_sat: u64) -> Caller {
    Caller::Token {
        name: from_value(json!({"id": "till"})).unwrap(),
        limits: from_value(json!({"per_day_sat": per_day_sat})).unwrap(),
    }
}

/// Stores payouts of 1,000 sat: signed for the limited token some seconds ago, or else queued by the operator.
async fn fill(store: &Store, count: u32, age_s: Option<i64>) {
    let statements = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?1) \
         INSERT INTO requests (kind) SELECT 'payout' FROM numbers; \
         INSERT OR IGNORE INTO payments (id, request, state, txid, created_at) VALUES (1, 1, 'broadcast', zeroblob(32), 0); \
         INSERT INTO payouts (request, address, amount_sat, created_at, stage, batch, attempt, limited_by, charged_at) \
         SELECT request, '', 1000, ?1, iif(?2, 'batched', 'queued'), ?2 > 0, ?2 > 0, iif(?2, 'till', NULL), ?2 \
         FROM requests WHERE request NOT IN (SELECT request FROM payouts)";
    let query = sqlx::query(statements)
        .bind(count)
        .bind(age_s.map(|age| store.now(|it| it.business) - age));
    query
        .execute(&mut *store.connection().await.unwrap())
        .await
        .unwrap();
}

/// Queues a payout of 1,000 sat, and returns the result and its steps.
async fn queue(store: &Store, caller: &Caller) -> (Admission, u32) {
    let steps = Arc::new(AtomicU32::new(0));
    let counter = Arc::clone(&steps);
    let mut connection = store.connection().await.unwrap();
    connection
        .lock_handle()
        .await
        .unwrap()
        .set_progress_handler(1, move || {
            counter.fetch_add(1, Ordering::Relaxed);
            true
        });
    drop(connection);
    let payout = NewPayout {
        request_id: None,
        address: descriptors(2)
            .address_at(KeychainKind::External, 0)
            .unwrap(),
        amount: Amount::from_sat(1000),
        label: None,
        reference: None,
        metadata: [].into(),
    };
    let payouts = vec![PayoutRow::new(payout, caller, 0)];
    let admission = store.insert_payouts(payouts).await.unwrap().remove(0);
    (admission, steps.load(Ordering::Relaxed))
}

#[tokio::test]
async fn a_payout_reads_neither_the_queue_nor_the_day_of_its_token() {
    for (caller, age_s) in [(Caller::Operator, None), (limited(100_000_000), Some(60))] {
        let (_directory, store) = store().await;
        let (_, first) = queue(&store, &caller).await;
        fill(&store, 5000, age_s).await;
        let (_, later) = queue(&store, &caller).await;
        assert!(later < 2 * first, "{first}, then {later} steps");
    }
}

#[tokio::test]
async fn the_queue_is_full_exactly_at_its_capacity_without_held_payouts() {
    let (_directory, store) = store().await;
    queue(&store, &limited(1)).await;
    fill(&store, MAX_QUEUED_PAYOUTS - 1, None).await;
    for is_full in [false, true] {
        let (admission, _) = queue(&store, &Caller::Operator).await;
        assert_eq!(matches!(admission, Admission::QueueFull), is_full);
    }
}

#[tokio::test]
async fn the_daily_limit_covers_24_hours_and_the_queue() {
    let (_directory, store) = store().await;
    for age_s in [0, DAY - 3600, DAY - 120, DAY + 1, DAY + 3600] {
        fill(&store, 1, Some(age_s)).await;
    }
    for is_held in [false, true] {
        let (admission, _) = queue(&store, &limited(4000)).await;
        assert!(matches!(admission, Admission::Stored(row) if row.hold.is_some() == is_held));
    }
}
