//! An adversary that corrupts no member and loses no message, but delays those of every leader until it is replaced.

use std::sync::Arc;

use synod_chainspec::EngineKind;

use super::{SECOND, contradiction, run_while};
use crate::base_chain::BaseChain;
use crate::network::Network;
use crate::plan::Step;
use crate::progress::Progress;
use crate::queue::Micros;
use crate::setup::Setup;

/// Payments that wait for a block, from the first second on.
const PAYMENTS: u32 = 10;
/// How long the network gets to finalize them once the adversary has stopped.
const RECOVERY_TIMEOUT: Micros = 600 * SECOND;

/// The outcome of delaying every leader.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct LeaderDelay {
    /// The highest term, ballot or round that a member has reached under attack.
    pub term: u64,
    /// Blocks that were decided under attack.
    pub decided: u32,
    /// The first height at which two members finalized different blocks, during or after the attack.
    pub contradiction: Option<u32>,
    /// The milliseconds from the end of the attack until all payments were final; `None` if they never were.
    pub recovered_ms: Option<u64>,
}

/// Delays every leader of a permissioned network for the given time, and then delivers all messages
/// promptly.
#[must_use]
pub fn delay_leaders(
    engine: &'static EngineKind,
    nodes: u8,
    seconds: u32,
    seed: u64,
) -> LeaderDelay {
    let base = Arc::new(BaseChain::new(engine, nodes, PAYMENTS));
    let mut setup = Setup::new(nodes, seed);
    (setup.payments, setup.first_payment) = (PAYMENTS, SECOND);
    let mut network = Network::new(&base, setup);
    let mut progress = Progress::start();
    let end = u64::from(seconds) * SECOND;
    network.set_leader_delay(true);
    run_while(&mut network, end, &mut progress, |_| true);
    let overviews = (0..network.count()).filter_map(|at| network.member_overview(at));
    let term = overviews.map(|it| it.term).max().unwrap_or(0);
    let decided = network.finals().len() as u32;
    network.set_leader_delay(false);
    network.apply(&Step::Heal);
    let last_final = |network: &Network| {
        let mut payments = network.payments();
        payments.try_fold(end, |last, (_, it)| Some(last.max(it.final_at?)))
    };
    run_while(&mut network, end + RECOVERY_TIMEOUT, &mut progress, |it| {
        last_final(it).is_none()
    });
    LeaderDelay {
        term,
        decided,
        contradiction: contradiction(&network).map(|(_, height)| height.0),
        recovered_ms: last_final(&network).map(|at| (at - end) / 1_000),
    }
}
