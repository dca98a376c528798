//! Attributes what a transaction pays to one script to the coins that it spends.
//!
//! Security: a replaced payment gets the credit of its own coins. Separate payments have no coin in common, so together they
//! never get more than was paid, whichever other versions the payer has published.

use std::collections::HashMap;

use synod_primitives::OutPoint;

/// What a replaced transaction would have paid to the script.
pub(super) struct Claim<'c> {
    /// The coins that the winner spends too; at least one.
    pub(super) coins: &'c [OutPoint],
    /// Whether it has further coins, through which another winner may pay it.
    pub(super) has_other_coins: bool,
    pub(super) amounts: Vec<i64>,
}

/// Divides the winner's outputs among its coins. Of equal claims, the first is served first.
pub(super) fn credit_coins(mut claims: Vec<Claim<'_>>, outputs: &[i64]) -> HashMap<OutPoint, i64> {
    // For each coin: the number of its claims, and the fewest coins that one of them has.
    let mut uses: HashMap<OutPoint, (usize, usize)> = HashMap::new();
    for claim in &claims {
        for coin in claim.coins {
            let (count, fewest) = uses.entry(*coin).or_insert((0, usize::MAX));
            *count += 1;
            *fewest = claim.coins.len().min(*fewest);
        }
    }
    claims.sort_by_cached_key(|claim| {
        // A version that merged or extended others follows them, and finds their credit on its coins.
        let is_merged = claim
            .coins
            .iter()
            .any(|coin| uses[coin].1 < claim.coins.len());
        let is_exact = claim.amounts.iter().all(|sat| outputs.contains(sat));
        let sum_sat: i64 = claim.amounts.iter().sum();
        (
            is_merged.then_some(claim.coins.len()),
            !is_exact,
            claim.has_other_coins,
            claim.coins.len(),
            sum_sat,
        )
    });
    let most_used = |claim: &Claim<'_>| claim.coins.iter().copied().max_by_key(|coin| uses[coin].0);
    let mut credits: HashMap<OutPoint, i64> = HashMap::new();
    let mut rest_sat: i64 = outputs.iter().sum();
    for claim in &claims {
        let held_sat: i64 = claim
            .coins
            .iter()
            .filter_map(|coin| credits.get(coin))
            .sum();
        let credit_sat = (claim.amounts.iter().sum::<i64>() - held_sat).clamp(0, rest_sat);
        if let Some(coin) = most_used(claim) {
            *credits.entry(coin).or_default() += credit_sat;
            rest_sat -= credit_sat;
        }
    }
    if let Some(coin) = claims.first().and_then(most_used) {
        *credits.entry(coin).or_default() += rest_sat;
    }
    credits
}
