//! Hoarding coin age under pos: a validator stays offline to let its bond gain weight, and then proposes.

use synod_chainspec::EngineKind;
use synod_testkit::{Author, member_key};

use super::staked_chain::{self, StakedChain};
use crate::progress::Progress;
use crate::rules::Rules;

/// The limits of a bond's age in epochs, as in the preset.
const MIN_AGE: u64 = 4;
const MAX_AGE: u64 = 8;
/// The epochs of a burst: a block uses the age up, but proposers are drawn two epochs ahead.
const BURST_EPOCHS: u64 = 2;
/// The epochs from one burst to the next, so that the bond has its full age again.
const CYCLE_EPOCHS: u64 = MAX_AGE - 1 + BURST_EPOCHS;
/// All stake, in satoshis.
const TOTAL_SAT: f64 = 5e9;
/// The attacker's key; the three keys before it are honest.
const ATTACKER: u8 = 4;

/// The outcome of hoarding coin age.
#[derive(Clone, Copy, Debug, serde::Serialize)]
pub struct CoinAge {
    /// The epochs for which the attacker is offline before each burst.
    pub offline_epochs: u64,
    /// The epochs of a burst.
    pub burst_epochs: u64,
    /// Blocks of the chain.
    pub blocks: u32,
    /// Blocks in the epochs of the bursts.
    pub burst_blocks: u32,
    /// The attacker's blocks, all of which are in the bursts.
    pub own: u32,
}

impl CoinAge {
    /// Returns the share of the slots that is expected of `stake` with the greatest age, against stake with the least.
    #[must_use]
    pub fn expected_share(stake: f64) -> f64 {
        let weight = stake * (MAX_AGE / MIN_AGE) as f64;
        weight / (weight + 1.0 - stake)
    }
}

/// Lets a validator with the share `stake` of all stake hoard its age and spend it, `bursts` times.
#[must_use]
pub fn hoard_coin_age(
    engine: &EngineKind,
    rules: Rules,
    stake: f64,
    bursts: u32,
    seed: u64,
) -> CoinAge {
    let honest_sat = (TOTAL_SAT * (1.0 - stake) / 3.0) as u64;
    let bonds = [
        honest_sat,
        honest_sat,
        honest_sat,
        (TOTAL_SAT * stake) as u64,
    ];
    let settings = format!("min_age_epochs = {MIN_AGE}\nmax_age_epochs = {MAX_AGE}");
    let spec = staked_chain::spec(engine, rules, &settings, &bonds, seed);
    let slots = spec.consensus.engine.settings().slots();
    let epoch_slots = u64::from(slots.expect("pos has slots").per_epoch);
    let honest = Author::new(spec.clone(), &[1, 2, 3]);
    let all = Author::new(spec, &[1, 2, 3, ATTACKER]);
    let attacker = member_key(ATTACKER);
    let mut chain = StakedChain::new(&all);
    let mut progress = Progress::start();
    let mut result = CoinAge {
        offline_epochs: CYCLE_EPOCHS - BURST_EPOCHS,
        burst_epochs: BURST_EPOCHS,
        blocks: 0,
        burst_blocks: 0,
        own: 0,
    };
    let last = u64::from(bursts) * CYCLE_EPOCHS * epoch_slots;
    for slot in 1..=last {
        progress.update(|| format!("slot {slot} of {last}"));
        let is_burst = (slot - 1) / epoch_slots % CYCLE_EPOCHS >= result.offline_epochs;
        if let Some(key) = chain.run_slot(if is_burst { &all } else { &honest }, slot) {
            result.blocks += 1;
            result.burst_blocks += u32::from(is_burst);
            result.own += u32::from(key == attacker);
        }
    }
    result
}
