//! Runs payments, and separates the traffic of blocks from that of an idle network.

use std::sync::Arc;
use std::time::Duration;

use synod_chainspec::{EngineKind, MAX_SLOT_S};

use super::Comparison;
use crate::base_chain::BaseChain;
use crate::network::Network;
use crate::queue::Micros;
use crate::report::Report;

/// Payments a second.
pub(super) const PAYMENTS_PER_S: u64 = 2;

/// A run, and what it did each second from its first payment on.
pub(super) struct Run {
    pub(super) report: Report,
    pub(super) rates: Rates,
}

/// Counts per second over all nodes, without relayed payments.
#[derive(Clone, Copy)]
pub(super) struct Rates {
    pub(super) blocks: f64,
    pub(super) messages: f64,
    pub(super) bytes: f64,
    /// The messages between engines, which are signed.
    pub(super) votes: f64,
    pub(super) signatures: f64,
}

impl Rates {
    fn between(start: &Report, end: &Report) -> Self {
        let seconds = (end.lasted - start.lasted).max(1) as f64 / 1e6;
        let rate = |count: fn(&Report) -> u64| (count(end) - count(start)) as f64 / seconds;
        Self {
            blocks: rate(|it| it.active),
            messages: rate(|it| it.traffic.votes + it.traffic.blocks),
            bytes: rate(|it| it.traffic.vote_bytes + it.traffic.block_bytes),
            votes: rate(|it| it.traffic.votes),
            signatures: rate(|it| it.signatures),
        }
    }

    /// Returns the messages and the bytes that one block adds to those of an idle network.
    pub(super) fn per_block(&self, idle: &Self) -> [f64; 2] {
        let added = [self.messages - idle.messages, self.bytes - idle.bytes];
        added.map(|it| {
            if self.blocks > 0.0 {
                it / self.blocks
            } else {
                0.0
            }
        })
    }
}

/// Spends all coins of the base chain, and waits until the payments are final.
pub(super) fn pay(what: &Comparison, base: &Arc<BaseChain>, seed: u64) -> Run {
    let mut setup = what.setup(base.spec.consensus.engine.kind(), seed);
    setup.payments = base.payments();
    setup.payment_every = 1_000_000 / PAYMENTS_PER_S;
    // The third block after the bootstrap.
    setup.timeline_of = Some(3);
    let first_payment = setup.first_payment;
    let mut network = Network::new(base, setup);
    network.run_until(first_payment - 1);
    let start = network.report();
    let report = network.finish();
    let rates = Rates::between(&start, &report);
    Run { report, rates }
}

/// Runs the same network over the same time without payments, and with a block time so long that no block is due.
pub(super) fn idle(what: &Comparison, engine: &'static EngineKind, end: Micros) -> Rates {
    let quiet = Comparison {
        block_time: Some(Duration::from_secs(MAX_SLOT_S.into())),
        ..what.clone()
    };
    let mut setup = quiet.setup(engine, 1);
    // Under proof of work the block time is only a mean, so it needs a wide margin.
    setup.block_time *= 10_000;
    let first_payment = setup.first_payment;
    let mut network = Network::new(&quiet.base(engine, 0), setup);
    network.run_until(first_payment - 1);
    let start = network.report();
    network.run_until(end);
    Rates::between(&start, &network.report())
}
