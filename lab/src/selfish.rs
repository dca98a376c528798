//! Selfish mining: a miner withholds blocks to make other miners' blocks stale.

use std::sync::Arc;

use synod_primitives::Height;
use synod_testkit::anyone_can_spend;

use crate::base_chain::BaseChain;
use crate::progress::Progress;
use crate::race::{ATTACKER, Race};

/// What a selfish miner has earned.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize)]
pub struct SelfishMining {
    /// Blocks of the chain that all agree on.
    pub blocks: u64,
    /// Those that pay the selfish miner.
    pub own: u64,
    /// Blocks of others that became stale.
    pub lost_by_others: u64,
    /// Blocks of its own that became stale.
    pub lost_by_itself: u64,
}

/// Mines `found` blocks, with a selfish miner that has `power` of all hash power. In a tie, the share `gamma` of the
/// honest power mines on the selfish miner's block.
///
/// The strategy is algorithm 1 of Eyal and Sirer (2014). Only a tie without a hidden lead depends on `gamma`: in any
/// other, the honest block becomes stale whichever branch it extends.
#[must_use]
pub fn mine_selfishly(
    base: &Arc<BaseChain>,
    (power, gamma): (f64, f64),
    found: u32,
    seed: u64,
) -> SelfishMining {
    let mut race = Race::new(base, power, seed);
    let mut progress = Progress::start();
    let first = race.public.view().height.0;
    let mut counts = [0_u64; 2];
    let mut is_tied = false;
    for done in 0..found {
        progress.update(|| format!("mined {done} of {found} blocks"));
        let is_selfish = race.draw(power);
        counts[usize::from(is_selfish)] += 1;
        let was_tied = std::mem::take(&mut is_tied);
        if is_selfish {
            race.find_hidden();
            if was_tied {
                race.show(1);
                race.look();
            }
        } else if was_tied && race.draw(gamma) {
            race.find_on_attackers_branch();
            race.look();
        } else {
            race.find_public();
            is_tied = respond(&mut race);
        }
    }
    race.show(race.hidden.len());
    let (blocks, own) = earned(&mut race, first);
    SelfishMining {
        blocks,
        own,
        lost_by_others: counts[0] - (blocks - own),
        lost_by_itself: counts[1] - own,
    }
}

/// Publishes what the strategy demands after an honest block; returns whether the two branches are tied.
fn respond(race: &mut Race) -> bool {
    let [private, public] = [&race.private, &race.public].map(|it| it.view().height.0);
    match private.checked_sub(public) {
        None => race.look(),
        // The lead is about to be lost: the whole branch wins now.
        Some(1) => {
            race.show(race.hidden.len());
            race.look();
        }
        Some(_) => race.show(1),
    }
    private == public
}

/// Counts the blocks since a height, and those that pay the selfish miner.
fn earned(race: &mut Race, first: u32) -> (u64, u64) {
    let payout = anyone_can_spend(ATTACKER);
    let tip = race.public.view().height.0;
    let mut own = 0;
    for height in first + 1..=tip {
        let hash = race.public.chain().active_hash(Height(height));
        let hash = hash.expect("storage is in memory").expect("below the tip");
        let block = race.public.chain_mut().block(hash).expect("it is stored");
        let pays = &block.transactions()[0].outputs()[0].script_pubkey;
        own += u64::from(*pays == payout);
    }
    (u64::from(tip - first), own)
}
