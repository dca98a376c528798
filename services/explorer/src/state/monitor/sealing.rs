//! Whether a side of a network with stake seals and finalizes blocks. Seats decide the first, and votes the second.

use std::collections::BTreeSet;

use synod_api::KeyHashHex;
use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{KeyState, ValidatorDetails, ValidatorsQuery, Voter, VoterSet};

use super::progress::{Progress, Quorum};
use super::sample::{NodeSample, ProducerSample, Sample, promptly};
use crate::state::consensus_health::Halt;

/// Assesses the side with these nodes, of which `node` has the highest tip.
pub(super) async fn assess(sample: &Sample, side: &[usize], node: &NodeSample) -> Option<Progress> {
    let query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    let page = promptly(node.client.validators(&query)).await?;
    let sets = promptly(node.client.finality_status()).await?.voter_sets;
    let signs = |it: &ValidatorDetails| match producer(sample, it.delegate) {
        _ if matches!(it.state, KeyState::Slashed | KeyState::Excluded) => false,
        // The chain shows only after some slots that a validator of this network has stopped or returned.
        Some(own) => own.works_on(side) && !(own.has_error && it.is_online == Some(false)),
        None => it.is_online == Some(true),
    };
    let seated = page.validators.iter().filter(|it| it.seat.is_some());
    if !seated.clone().any(signs) {
        return Some(Progress::Stalled(Halt::NoValidator));
    }
    let able = page
        .validators
        .iter()
        .filter(|it| signs(it) && it.votes_above_height.is_none());
    let able = BTreeSet::from_iter(able.map(|it| it.delegate));
    let votes = |it: &Voter| {
        able.contains(&it.delegate) && (it.is_voting || producer(sample, it.delegate).is_some())
    };
    let absent = seated.filter(|it| !signs(it)).count();
    let is_sidelined = |it: &&ValidatorDetails| {
        it.state == KeyState::Jailed
            || producer(sample, it.delegate).is_some_and(|own| !own.works_on(side))
    };
    let sidelined = page.validators.iter().filter(is_sidelined).count();
    Some(match by_votes(&sets, votes, absent, page.engine == "pos") {
        Progress::Finalizing(Quorum::AllValidators) if sidelined > 0 => {
            Progress::Finalizing(Quorum::AllSeated { sidelined })
        }
        progress => progress,
    })
}

pub(super) fn producer(sample: &Sample, delegate: KeyHashHex) -> Option<&ProducerSample> {
    let delegate = delegate.to_string();
    sample
        .producers
        .iter()
        .find(|it| it.delegates.contains(&delegate))
}

/// Describes the set that is furthest from its quorum. `absent` keys have a seat, but do not seal.
fn by_votes(
    sets: &[VoterSet],
    votes: impl Fn(&Voter) -> bool,
    absent: usize,
    is_weighted: bool,
) -> Progress {
    let weights = sets.iter().map(|set| {
        let total: u64 = set.voters.iter().map(|it| it.weight).sum();
        let online: u64 = set
            .voters
            .iter()
            .filter(|it| votes(it))
            .map(|it| it.weight)
            .sum();
        (
            online >= set.quorum,
            online * 1000 / total.max(1),
            online,
            total,
        )
    });
    let (has_quorum, permille, online, total) = weights.min().unwrap_or_default();
    let quorum = match absent {
        _ if online < total || !has_quorum => {
            if is_weighted {
                Quorum::Stake { permille }
            } else {
                Quorum::Delegates { online, total }
            }
        }
        0 => Quorum::AllValidators,
        absent => Quorum::AllVoters { absent },
    };
    if has_quorum {
        Progress::Finalizing(quorum)
    } else {
        Progress::Producing(quorum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(voters: &[(u64, bool)]) -> VoterSet {
        let key = KeyHashHex::from_bytes([0; 20]);
        let mut set = VoterSet::default();
        set.quorum = voters.iter().map(|(weight, _)| weight).sum::<u64>() * 2 / 3 + 1;
        set.voters = Vec::from_iter(
            voters
                .iter()
                .map(|(weight, votes)| Voter::new(key, *weight, *votes)),
        );
        set
    }

    #[test]
    fn finality_needs_more_than_two_thirds() {
        let third: u64 = 2_100_000_000_000_000 / 3;
        let stake = Quorum::Stake { permille: 666 };
        let assess = |extra: u64| {
            let voters = [(2 * third + extra, true), (third - extra, false)];
            by_votes(&[set(&voters)], |it| it.is_voting, 1, true)
        };
        assert_eq!(assess(0), Progress::Producing(stake));
        assert_eq!(assess(1), Progress::Finalizing(stake));
    }

    #[test]
    fn a_handover_is_described_by_its_weaker_set() {
        let (up, down) = ((1, true), (1, false));
        let assess = |sets: &[VoterSet], absent| by_votes(sets, |it| it.is_voting, absent, false);
        let weaker = Quorum::Delegates {
            online: 2,
            total: 3,
        };
        assert_eq!(
            assess(&[set(&[up, up, up, down]), set(&[up, up, down])], 0),
            Progress::Producing(weaker)
        );
        let healthy = [set(&[up; 4])];
        assert_eq!(
            assess(&healthy, 0),
            Progress::Finalizing(Quorum::AllValidators)
        );
        assert_eq!(
            assess(&healthy, 1),
            Progress::Finalizing(Quorum::AllVoters { absent: 1 })
        );
    }
}
