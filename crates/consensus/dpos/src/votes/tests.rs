use super::*;
use crate::round::{quorum, shuffle};
use synod_primitives::sha256;

fn delegate(index: u32) -> DelegateHash {
    let mut hash = [0; 20];
    hash[..4].copy_from_slice(&index.to_be_bytes());
    DelegateHash(hash)
}

/// A chain without forks: every delegate states its last block, as an honest one does.
struct Chain {
    votes: Votes,
    quorum: u32,
    last: BTreeMap<u32, u32>,
    final_at: Vec<u32>,
}

impl Chain {
    fn new(slots: u32, voters: u32) -> Self {
        Self {
            votes: in_rounds_of(slots),
            quorum: quorum(voters),
            last: BTreeMap::new(),
            final_at: vec![0],
        }
    }

    fn seal(&mut self, index: u32, votes: bool) -> VotesUndo {
        let before = self.last.get(&index).copied().unwrap_or(0);
        let undo = self.votes.apply(&BlockVote {
            delegate: delegate(index),
            previously_sealed: Height(before),
            since: votes.then_some(Height(1)),
            quorum: self.quorum,
        });
        let height = self.votes.tip().0;
        self.last.insert(index, height);
        self.final_at.push(u32::MAX);
        let upto = self.votes.last_final().0 as usize;
        let open = self.final_at.iter_mut().take(upto + 1).rev();
        open.take_while(|it| **it == u32::MAX)
            .for_each(|it| *it = height);
        undo
    }

    /// Returns the finality lag of each final block: how many blocks were on top of it when it
    /// became final.
    fn lags(&self) -> Vec<u32> {
        let heights = (0u32..).zip(&self.final_at).skip(1);
        heights
            .filter(|(_, at)| **at != u32::MAX)
            .map(|(height, at)| at - height)
            .collect()
    }
}

/// Simulates shuffled rounds of `slots` delegates. The first `standby` of them seal but do not
/// vote.
fn shuffled(slots: u32, standby: u32, rounds: u32) -> Chain {
    let mut chain = Chain::new(slots, slots - standby);
    for round in 0..rounds {
        for index in shuffle(&sha256(&round.to_le_bytes()), slots as usize) {
            let index = u32::from(index);
            chain.seal(index, index >= standby);
        }
    }
    chain
}

#[test]
fn in_a_fixed_order_finality_lags_by_twice_the_quorum_minus_one() {
    for (delegates, lag) in [(1, 1), (4, 5), (7, 9), (21, 29), (101, 135)] {
        let mut chain = Chain::new(delegates, delegates);
        for turn in 0..delegates * 8 {
            chain.seal(turn % delegates, true);
        }
        let quorum = quorum(delegates);
        assert_eq!((quorum - 1) + quorum, lag, "the formula of LIP-0014");
        let lags = chain.lags();
        assert!(lags.len() as u32 > delegates * 5);
        assert!(lags.iter().all(|it| *it == lag), "{delegates}: {lags:?}");
    }
}

/// The means are those of LIP-0014's rule, simulated a second time in another language: 33.6
/// blocks for 21 delegates, 10.2 for 7.
#[test]
fn in_shuffled_orders_no_block_is_final_sooner_than_the_formula_says() {
    for (delegates, least, mean) in [(4, 5, 545..575), (7, 9, 1000..1030), (21, 29, 3330..3380)] {
        let lags = shuffled(delegates, 0, 300).lags();
        assert_eq!(lags.iter().min(), Some(&least));
        let hundredths = lags.iter().sum::<u32>() * 100 / lags.len() as u32;
        assert!(mean.contains(&hundredths), "{delegates}: {hundredths}");
    }
}

/// LIP-0014 prints for 101 active and 2 standby delegates: 135 blocks in the best case, 155 on
/// average for the first block of a round.
#[test]
fn finality_lag_matches_lisks_figures_for_101_active_and_2_standby_delegates() {
    let chain = shuffled(103, 2, 80);
    let lags = chain.lags();
    assert_eq!((68 - 1) + 68, 135);
    let first: Vec<u32> = lags.iter().step_by(103).copied().collect();
    assert!(first.iter().all(|lag| *lag >= 135));
    let mean_tenths = first.iter().sum::<u32>() * 10 / first.len() as u32;
    assert!((1540..=1565).contains(&mean_tenths), "{mean_tenths}");
    assert!(lags.iter().all(|lag| *lag >= 135));
    // The best case itself: the order stays, and the two that do not vote come first in one
    // round and last in the next, so that 136 blocks in a row are votes.
    let mut best = Chain::new(103, 101);
    for round in 0..6 {
        let voters = 0..101;
        let idle = 101..103;
        if round % 2 == 0 {
            idle.chain(voters)
                .for_each(|index| _ = best.seal(index, index < 101));
        } else {
            voters
                .chain(idle)
                .for_each(|index| _ = best.seal(index, index < 101));
        }
    }
    assert_eq!(best.lags().iter().min(), Some(&135));
    assert_eq!(best.lags()[2], 135, "the third block of the first round");
}

#[test]
fn finality_stalls_without_a_quorum_and_resumes_with_one() {
    // 14 of 21 are one short of the quorum of 15.
    let mut chain = Chain::new(21, 21);
    for turn in 0..21 * 10 {
        chain.seal(turn % 21, true);
    }
    let before = chain.votes.last_final();
    for _ in 0..20 {
        (0..14).for_each(|index| _ = chain.seal(index, true));
    }
    let stopped = chain.votes.last_final();
    // The votes that the seven offline delegates had already cast can still finalize blocks.
    assert!(stopped.0 <= before.0 + 29);
    let tip = chain.votes.tip();
    assert!(tip.0 > stopped.0 + 200);
    for _ in 0..20 {
        (0..15).for_each(|index| _ = chain.seal(index, true));
    }
    assert!(chain.votes.last_final() > tip);
}

#[test]
fn a_block_implies_no_vote_if_its_delegate_already_signed_at_that_height() {
    let vote = |previously_sealed| BlockVote {
        delegate: delegate(1),
        previously_sealed: Height(previously_sealed),
        since: Some(Height(1)),
        quorum: 1,
    };
    let mut votes = in_rounds_of(1);
    votes.apply(&vote(1));
    assert_eq!(votes.prevoted(), Height(0), "it has sealed as high before");
    let mut votes = in_rounds_of(1);
    votes.apply(&vote(0));
    assert_eq!(votes.prevoted(), Height(1));
}

#[test]
fn a_delegate_does_not_precommit_below_a_height_it_signed_on_another_branch() {
    // The first of four delegates has sealed height 3 on another branch, so it may have
    // precommitted a conflicting block there.
    let vote = |index, previously_sealed| BlockVote {
        delegate: delegate(index),
        previously_sealed: Height(previously_sealed),
        since: Some(Height(1)),
        quorum: 3,
    };
    let play = |stated| {
        let mut votes = in_rounds_of(4);
        for index in 0..4 {
            votes.apply(&vote(index, 0));
        }
        votes.apply(&vote(0, stated));
        votes.apply(&vote(1, 2));
        votes.apply(&vote(2, 3));
        votes.last_final()
    };
    assert_eq!(play(1), Height(2), "three precommit height 2");
    assert_eq!(
        play(3),
        Height(1),
        "one of them does not precommit height 2"
    );
}

#[test]
fn a_vote_covers_at_most_three_rounds_and_no_height_before_the_delegate_was_active() {
    let vote = |since| BlockVote {
        delegate: delegate(1),
        previously_sealed: Height(0),
        since: Some(Height(since)),
        quorum: 1,
    };
    let nobody = BlockVote {
        delegate: delegate(0),
        since: None,
        ..vote(1)
    };
    let counted = |since| {
        let mut votes = in_rounds_of(2);
        for height in 0..9 {
            votes.apply(&BlockVote {
                previously_sealed: Height(height),
                ..nobody
            });
        }
        votes.apply(&vote(since));
        votes
            .counts
            .iter()
            .filter(|it| it.counts[0].prevotes == 1)
            .count()
    };
    assert_eq!(counted(8), 3, "heights 8, 9 and 10");
    assert_eq!(counted(1), 6, "heights 5 to 10");
}

#[test]
fn undoing_blocks_restores_all_vote_counts() {
    let mut chain = Chain::new(7, 7);
    let mut before = Vec::new();
    let mut state = 7u64;
    for _ in 0..200 {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let index = u32::try_from((state >> 33) % 7).expect("small");
        let votes = chain.votes.clone();
        before.push((votes, chain.seal(index, index != 3)));
    }
    assert!(chain.votes.last_final() > Height(150));
    while let Some((votes, undo)) = before.pop() {
        chain.votes.undo(&undo);
        assert_eq!(chain.votes, votes);
    }
}

#[test]
fn pruning_old_vote_counts_bounds_memory_and_does_not_affect_finality() {
    let mut pruned = Chain::new(7, 7);
    let mut whole = Chain::new(7, 7);
    for turn in 0..700 {
        pruned.seal(turn * 3 % 7, true);
        whole.seal(turn * 3 % 7, true);
        let final_height = pruned.votes.last_final();
        pruned.votes.prune(final_height);
        assert_eq!(pruned.votes.last_final(), whole.votes.last_final());
        assert_eq!(pruned.votes.prevoted(), whole.votes.prevoted());
        assert!(pruned.votes.counted() <= 21 + 9 + 1);
    }
    assert_eq!(whole.votes.counted(), 700);
}

/// Returns an empty count whose vote window is three rounds.
fn in_rounds_of(cycle_slots: u32) -> Votes {
    let terms = synod_chainspec::Terms {
        cycle_slots,
        ..Default::default()
    };
    Votes::new(Height(0), terms.into())
}

#[test]
fn a_delegate_withholds_its_votes_until_its_block_is_above_the_height_that_it_states() {
    let mut chain = Chain::new(4, 4);
    let withheld = [0, 3, 3, 3].map(|stated| {
        chain.last.insert(0, stated);
        chain.seal(0, true);
        chain.votes.is_withholding(&delegate(0))
    });
    // Block 3 states its own height, so it casts no votes either.
    assert_eq!(withheld, [false, true, true, false]);
}
