//! The double-spend attack: pay a merchant, then revert the payment with a longer branch.

use std::sync::Arc;

use synod_primitives::Transaction;
use synod_testkit::Payer;

use crate::base_chain::BaseChain;
use crate::progress::Progress;
use crate::race::Race;

/// An attacker gives up when its odds to catch up are below this.
const HOPELESS: f64 = 0.000_1;
/// The attacker also gives up once both branches total this many blocks. With half of the hash
/// power it would win every race, but only after an infinite expected time.
pub(crate) const MAX_RACE_BLOCKS: usize = 1_000;

/// The outcome of attempted double spends.
#[derive(Clone, PartialEq, Debug, serde::Serialize)]
pub struct DoubleSpends {
    /// How many payments were made.
    pub attempts: u32,
    /// How many were reverted.
    pub succeeded: u32,
    /// How many races were still open at the limit of their length; they count as failed.
    pub abandoned: u32,
    /// The attacker's stale blocks.
    pub wasted: u64,
    /// Blocks that others had built on, and that were reverted.
    pub reverted: u64,
    /// The first successful attempt, as an example for the report.
    pub example: Option<DoubleSpend>,
}

/// One reverted payment.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
pub struct DoubleSpend {
    /// The transaction that paid the merchant.
    pub paid: String,
    /// The conflicting transaction that replaced it.
    pub instead: String,
    /// Confirmations that the payment had when it was reverted.
    pub confirmations: usize,
    /// Blocks of the attacker's branch.
    pub branch: usize,
}

/// Attempts double spends with a share of the hash power, against merchants who wait for
/// `confirmations`.
///
/// As in Rosenfeld's model, the attacker starts one block ahead. It publishes its branch once the
/// merchant has delivered and the branch is longer.
#[must_use]
pub fn double_spend(
    base: &Arc<BaseChain>,
    (power, confirmations): (f64, u32),
    seed: u64,
) -> DoubleSpends {
    let coins = base.coins.as_ref().expect("there are coins to pay");
    let mut race = Race::new(base, power, seed);
    let mut result = DoubleSpends {
        attempts: base.payments(),
        succeeded: 0,
        abandoned: 0,
        wasted: 0,
        reverted: 0,
        example: None,
    };
    let payer = Payer::new();
    let mut progress = Progress::start();
    for coin in 0..base.payments() {
        progress.update(|| format!("{coin} of {} double spends attempted", base.payments()));
        race.limit_memory(base);
        let paid = payer.pay(coins, coin, 1);
        let instead = payer.pay(coins, coin, 2);
        run_race(&mut race, &paid, &instead, confirmations);
        let (confirmations, branch) = (race.shown.len(), race.hidden.len());
        if branch > confirmations {
            race.show(branch);
        }
        // The merchant's node decides whether the attack has worked.
        let replacement = race.public.coin(instead.outpoint(0));
        if replacement.expect("memory does not fail").is_some() {
            result.succeeded += 1;
            result.reverted += confirmations as u64;
            result.example.get_or_insert(DoubleSpend {
                paid: paid.txid().to_string(),
                instead: instead.txid().to_string(),
                confirmations,
                branch,
            });
        } else {
            result.abandoned += u32::from(confirmations + branch >= MAX_RACE_BLOCKS);
            result.wasted += branch as u64;
            race.hidden.clear();
            if branch == confirmations {
                // A tie would keep the attacker's node on its own branch.
                race.find_public();
            }
        }
        race.look();
        assert_eq!(
            race.public.view().hash,
            race.private.view().hash,
            "one chain is the longest"
        );
    }
    result
}

/// Mines until the merchant has delivered and the private branch is longer, or the attacker gives up.
fn run_race(race: &mut Race, paid: &Transaction, instead: &Transaction, wanted: u32) {
    let now = race.now();
    Race::offer(&mut race.private, instead, now);
    race.find_hidden();
    Race::offer(&mut race.public, paid, now);
    while race.shown.len() < wanted as usize {
        // More of a lead changes nothing, and with nearly all of the power it would grow without limit.
        if race.hidden.len() > wanted as usize {
            race.find_public();
        } else {
            race.find();
        }
    }
    let odds_of_a_block = race.odds_to_gain();
    while let Some(deficit) = race.shown.len().checked_sub(race.hidden.len()) {
        let is_hopeless = libm::pow(odds_of_a_block, (deficit + 1) as f64) < HOPELESS;
        if is_hopeless || race.shown.len() + race.hidden.len() >= MAX_RACE_BLOCKS {
            return;
        }
        race.find();
    }
}
