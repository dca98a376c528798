//! Published formulas that simulated results are compared with.

use synod_chainspec::EngineKind;

/// Returns the probability that an attacker with this share of the hash power and one premined
/// block reverts a payment after `confirmations`.
///
/// Rosenfeld, "Analysis of hashrate-based double-spending" (2014), section 4.
#[must_use]
pub fn rosenfeld_double_spend(power: f64, confirmations: u32) -> f64 {
    let (attacker, honest) = (power, 1.0 - power);
    if attacker >= honest {
        return 1.0;
    }
    let blocks = f64::from(confirmations);
    let mut ways = 1.0;
    let mut held = 0.0;
    for found in 0..=confirmations {
        let found = f64::from(found);
        if found > 0.0 {
            ways *= (found + blocks - 1.0) / found;
        }
        let behind = libm::pow(honest, blocks) * libm::pow(attacker, found);
        let caught_up = libm::pow(honest, found) * libm::pow(attacker, blocks);
        held += ways * (behind - caught_up);
    }
    (1.0 - held).max(0.0)
}

/// Returns the same probability by Nakamoto's formula (2008, section 11), which models the
/// attacker's blocks as Poisson distributed.
#[must_use]
pub fn nakamoto_double_spend(power: f64, confirmations: u32) -> f64 {
    let ratio = power / (1.0 - power);
    if ratio >= 1.0 {
        return 1.0;
    }
    let mean = f64::from(confirmations) * ratio;
    let mut chance = libm::exp(-mean);
    let mut held = 0.0;
    for found in 0..=confirmations {
        if found > 0 {
            chance *= mean / f64::from(found);
        }
        held += chance * (1.0 - libm::pow(ratio, f64::from(confirmations - found)));
    }
    (1.0 - held).max(0.0)
}

/// Returns the share of the blocks that a selfish miner earns, when the share `gamma` of the honest power mines on its
/// block in a tie; `None` from half of the power on, where the paper's Markov chain has no stationary distribution.
///
/// Eyal and Sirer, "Majority is not enough" (2014), section 4.
#[must_use]
pub fn selfish_revenue(power: f64, gamma: f64) -> Option<f64> {
    let (a, g) = (power, gamma);
    let honest = 1.0 - a;
    let earned = a * honest * honest * (4.0 * a + g * (1.0 - 2.0 * a)) - a * a * a;
    (power < 0.5).then(|| earned / (1.0 - a * (1.0 + (2.0 - a) * a)))
}

/// Returns the share of the power above which selfish mining pays.
///
/// Eyal and Sirer (2014), section 4.
#[must_use]
pub fn selfish_threshold(gamma: f64) -> f64 {
    (1.0 - gamma) / (3.0 - 2.0 * gamma)
}

/// Returns the probability that a miner finds a block before it has received the previous one, when a block takes
/// `delay` to reach the average miner and one is found every `interval` on average.
///
/// Decker and Wattenhofer, "Information propagation in the Bitcoin network" (2013), in continuous time.
#[must_use]
pub fn fork_probability(delay: f64, interval: f64) -> f64 {
    1.0 - libm::exp(-delay / interval)
}

/// Returns how many of `nodes` equal participants may be Byzantine: fewer than a third, or none where the protocol
/// assumes crashes alone.
///
/// Buchman, Kwon and Milosevic (2018) for bft, Buterin and Griffith (2017) for pos, LIP-0014 for dpos. Raft and Paxos
/// are specified for non-Byzantine faults.
#[must_use]
pub fn byzantine_tolerated(engine: &EngineKind, nodes: u32) -> u32 {
    if engine.tolerates_lies {
        nodes.saturating_sub(1) / 3
    } else {
        0
    }
}

/// Returns the messages per block without faults: the proposal, and two votes of each member, to
/// all others.
///
/// Buchman, Kwon and Milosevic, "The latest gossip on BFT consensus" (2018), algorithm 1.
#[must_use]
pub fn tendermint_messages(members: u64) -> u64 {
    let others = members.saturating_sub(1);
    others + 2 * members * others
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_near(value: f64, published: f64) -> bool {
        (value - published).abs() < 0.000_000_6
    }

    /// The table of section 11 of Nakamoto's paper.
    #[test]
    fn nakamotos_table() {
        for (confirmations, odds) in [
            (0, 1.0),
            (1, 0.204_587_3),
            (2, 0.050_977_9),
            (3, 0.013_172_2),
            (6, 0.000_242_8),
            (10, 0.000_001_2),
        ] {
            let found = nakamoto_double_spend(0.1, confirmations);
            assert!(is_near(found, odds), "{confirmations}: {found}");
        }
        for (confirmations, odds) in [(5, 0.177_352_3), (10, 0.041_660_5), (50, 0.000_000_6)] {
            let found = nakamoto_double_spend(0.3, confirmations);
            assert!(is_near(found, odds), "{confirmations}: {found}");
        }
    }

    /// Values of table 1 of Rosenfeld's paper, in percent.
    #[test]
    fn rosenfelds_table() {
        for (power, confirmations, percent) in [
            (0.1, 1, 20.0),
            (0.1, 2, 5.6),
            (0.1, 6, 0.059),
            (0.3, 1, 60.0),
            (0.3, 6, 15.645),
            (0.5, 6, 100.0),
        ] {
            let found = 100.0 * rosenfeld_double_spend(power, confirmations);
            assert!(
                (found - percent).abs() < 0.000_6,
                "{power} {confirmations}: {found}"
            );
        }
    }

    /// The paper's thresholds: a third if no honest miner follows in a tie, a quarter if half of them do.
    #[test]
    fn selfish_mining_breaks_even_at_the_threshold() {
        let revenue = |power, gamma| selfish_revenue(power, gamma).unwrap();
        for (gamma, power) in [(0.0, 1.0 / 3.0), (0.5, 0.25)] {
            assert!(is_near(selfish_threshold(gamma), power));
            assert!(is_near(revenue(power, gamma), power));
        }
        assert!(revenue(0.3, 0.0) < 0.3);
        assert!((revenue(0.35, 0.0) - 0.366_51).abs() < 0.000_01);
    }

    #[test]
    fn odds_are_never_negative() {
        for power in [1e-300, 0.01, 0.05, 0.1] {
            for confirmations in 1..=100 {
                assert!(rosenfeld_double_spend(power, confirmations) >= 0.0);
                assert!(nakamoto_double_spend(power, confirmations) >= 0.0);
            }
        }
    }

    #[test]
    fn four_members_send_27_messages_for_a_block() {
        assert_eq!(tendermint_messages(4), 27);
    }
}
