//! The thresholds of warnings that depend on the chain spec.

use synod_chainspec::ChainSpec;
use synod_ledger::Rules;

/// How many epochs may pass without a block before a chain with stake counts as halted.
const MAX_EMPTY_EPOCHS: u64 = 4;
/// The same in block times, for a mined chain. By chance, one block in 500 million takes that long.
const MAX_EMPTY_BLOCK_TIMES: u64 = 20;
/// The least clock offset that is reported, in seconds. Handshakes have whole seconds.
const MIN_OFFSET_S: u64 = 3;
/// The offset from the median of the peers' clocks that is reported on any chain (Core 28: 10 minutes).
const MAX_MEDIAN_OFFSET_S: u64 = 600;

/// Thresholds in seconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Thresholds {
    /// How far a block's time may be ahead of a node's clock.
    pub(super) max_future_s: u64,
    /// The offset between two clocks at which blocks are refused or miss their slot.
    pub(super) clock_s: u64,
    /// The offset from the median of the peers' clocks.
    pub(super) median_clock_s: u64,
    /// The time without a block; `None` where members know when one is due, or the spec does not set the pace.
    pub(super) idle_s: Option<u64>,
}

impl Thresholds {
    pub(super) fn new(spec: &ChainSpec) -> Self {
        let engine = spec.consensus.engine.settings();
        let rules = Rules::from(spec);
        let max_future_s = rules.max_future_s(synod_primitives::Height(u32::MAX));
        let slots = engine.slots();
        let clock_s = slots
            .map_or(max_future_s, |it| it.slot_s.into())
            .max(MIN_OFFSET_S);
        let staked = slots.map(|it| {
            MAX_EMPTY_EPOCHS * u64::from(rules.terms.latest().cycle_slots) * u64::from(it.slot_s)
        });
        let spacing_s = engine
            .block_interval_s()
            .filter(|_| !engine.kind().is_sealed());
        let mined = spacing_s.map(|it| MAX_EMPTY_BLOCK_TIMES * u64::from(it));
        Self {
            max_future_s,
            clock_s,
            median_clock_s: clock_s.min(MAX_MEDIAN_OFFSET_S),
            idle_s: staked.or(mined),
        }
    }
}
