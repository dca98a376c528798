//! Posts the payments of a load, each at its time, and counts the responses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use synod_api::{ClientError, NodeClient};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::coins::{Coin, Payer};

/// The maximum number of concurrent requests.
const CONNECTIONS: usize = 16;
/// How long after the end a payment that is late is still sent.
const GRACE: Duration = Duration::from_secs(1);

/// When the payments of a load are due.
#[derive(Clone, Copy)]
pub(super) struct Schedule {
    start: Instant,
    payments: u64,
    per_second: u32,
    duration: Duration,
}

impl Schedule {
    pub(super) fn from_now(payments: u64, per_second: u32, duration: Duration) -> Self {
        Self {
            start: Instant::now(),
            payments,
            per_second,
            duration,
        }
    }

    /// Waits until a payment, numbered from 0, is due; returns whether to send it.
    async fn wait_for(&self, number: u64) -> bool {
        if number >= self.payments {
            return false;
        }
        let due = self.start + Duration::from_secs(number) / self.per_second;
        // A timer sleeps for at least a millisecond, which a late payment cannot afford.
        if due > Instant::now() {
            sleep_until(due).await;
        }
        self.start.elapsed() < self.duration + GRACE
    }

    /// Waits for the end; returns how long it all took.
    pub(super) async fn finish(self) -> Duration {
        sleep_until(self.start + self.duration).await;
        self.start.elapsed()
    }
}

/// The nodes' responses.
#[derive(Default)]
pub(super) struct Tally {
    /// How long each accepted payment took, in milliseconds.
    waits: Vec<f32>,
    /// The number of rejected payments, by error code.
    pub(super) refused: BTreeMap<String, u64>,
}

impl Tally {
    pub(super) fn accepted(&self) -> u64 {
        self.waits.len() as u64
    }

    /// Returns a percentile of the payments' latency; 0 if none was accepted.
    pub(super) fn percentile_ms(&mut self, percent: usize) -> f64 {
        let Some(place) = (self.waits.len() * percent).div_ceil(100).checked_sub(1) else {
            return 0.0;
        };
        (*self.waits.select_nth_unstable_by(place, f32::total_cmp).1).into()
    }

    fn add(&mut self, other: Self) {
        self.waits.extend(other.waits);
        for (code, count) in other.refused {
            *self.refused.entry(code).or_default() += count;
        }
    }
}

/// Sends all payments. They take the coins in turn, and those of one coin go to one node, so that it has each parent.
pub(super) async fn send_all(
    payer: Payer,
    coins: Vec<Coin>,
    nodes: &[NodeClient],
    schedule: Schedule,
) -> Tally {
    let (payer, all) = (Arc::new(payer), coins.len() as u64);
    let mut senders = JoinSet::new();
    let connections = CONNECTIONS.next_multiple_of(nodes.len().max(1));
    for (first, node) in nodes.iter().cycle().enumerate().take(connections) {
        let own = (0..).zip(coins.iter().copied()).skip(first);
        let own: Vec<(u64, Coin)> = own.step_by(connections).collect();
        let (payer, node) = (Arc::clone(&payer), node.clone());
        senders.spawn(async move { send(&payer, (own, all), &node, schedule).await });
    }
    let mut tally = Tally::default();
    for part in senders.join_all().await {
        tally.add(part);
    }
    tally
}

/// Repeatedly spends a subset of the coins, each given with its index in the full set.
async fn send(
    payer: &Payer,
    (mut coins, all): (Vec<(u64, Coin)>, u64),
    node: &NodeClient,
    schedule: Schedule,
) -> Tally {
    let mut tally = Tally::default();
    for turn in (0..coins.len()).cycle() {
        let (number, coin) = &mut coins[turn];
        if !schedule.wait_for(*number).await {
            break;
        }
        *number += all;
        let (payment, next) = payer.pay(*coin);
        let asked = Instant::now();
        let code = match node.forward_transaction(payment).await {
            Ok(_) => {
                tally.waits.push(asked.elapsed().as_secs_f32() * 1000.0);
                *coin = next;
                continue;
            }
            Err(ClientError::Problem(problem)) => problem.code,
            Err(_) => "unreachable".to_owned(),
        };
        *tally.refused.entry(code).or_default() += 1;
    }
    tally
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latency_percentiles_use_the_nearest_rank() {
        let mut tally = Tally::default();
        assert_eq!(tally.percentile_ms(50), 0.0);
        tally.waits = (1..=200_u8).rev().map(f32::from).collect();
        assert_eq!(
            [tally.percentile_ms(50), tally.percentile_ms(99)],
            [100.0, 198.0]
        );
    }
}
