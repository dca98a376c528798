//! The mining policies: decides when to mine, from the policy, the template and the time.

use std::time::{Duration, Instant};

use synod_api::miner::MiningPolicy;
use synod_service::upstreams::MAX_TIP_LEAD_S;

use crate::work::{Difficulty, Work};

/// How many blocks are mined without waiting on a new chain at the easiest target. After 101 blocks
/// the first coinbase output is mature and can be spent.
pub(crate) const FIRST_BLOCKS: u32 = 101;

/// How far blocks for transactions may run ahead of the node's clock where they cost no work. Header
/// times must rise by a second every six blocks, so this allows a burst of 1,800 blocks. It is half
/// the lead at which other services avoid a node.
const MAX_LEAD: Duration = Duration::from_secs(MAX_TIP_LEAD_S as u64 / 2);

/// What the miner should do now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Decision {
    /// Search the current template.
    Search,
    /// Fetch a new template first: the current one was requested before this time, and may lack
    /// transactions that were in the mempool by then.
    Refresh(Instant),
    /// Wait until this time, or until the template or the settings change.
    WaitUntil(Instant),
    /// Wait until the template or the settings change, or blocks are requested.
    Wait,
}

/// The inputs of a decision, besides the template.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PolicyInput {
    /// The policy.
    pub(crate) policy: MiningPolicy,
    /// The time between two blocks under `interval`, and under `auto` where the difficulty is
    /// capped or constant.
    pub(crate) block_time: Duration,
    /// A random factor on the block time, drawn for each tip. Used by `auto` if the difficulty is
    /// capped.
    pub(crate) jitter: f64,
    /// When `POST /v1/mine` requested the next block, if it did.
    pub(crate) requested: Option<Instant>,
    /// When the tip last changed, as far as this miner saw.
    pub(crate) tip_since: Instant,
    /// The current time.
    pub(crate) now: Instant,
}

/// Returns whether a policy mines when a transaction arrives; only then do mempool changes matter
/// before a block is due.
#[must_use]
pub(crate) fn follows_mempool(policy: MiningPolicy) -> bool {
    matches!(policy, MiningPolicy::Auto | MiningPolicy::OnTx)
}

/// Decides whether to search a template now.
///
/// Requested blocks are always mined. Otherwise the miner waits while a block's time would be ahead
/// of the node's clock, or for a transaction more than [`MAX_LEAD`] ahead, so that a stream of
/// transactions cannot drive header times far into the future.
/// This does not apply to a new chain's [`FIRST_BLOCKS`], or under `auto` where the difficulty
/// adjusts, since blocks never come that fast there.
#[must_use]
pub(crate) fn decide(work: &Work, situation: &PolicyInput) -> Decision {
    if let Some(since) = situation.requested {
        return search_if_asked_since(work, since);
    }
    let template = work.template();
    let is_first = template.bits_is_limit && template.height <= FIRST_BLOCKS;
    let has_transactions = template.transaction_count > 0;
    let (policy, block_time) = match (situation.policy, work.difficulty()) {
        (MiningPolicy::Auto, Difficulty::Capped) => (
            MiningPolicy::Interval,
            situation.block_time.mul_f64(situation.jitter),
        ),
        (policy, _) => (policy, situation.block_time),
    };
    let due = situation.tip_since + block_time;
    let is_due = situation.now >= due;
    let wanted = match policy {
        MiningPolicy::Manual => Decision::Wait,
        MiningPolicy::Auto if work.difficulty() == Difficulty::Adjusting => {
            return Decision::Search;
        }
        _ if is_first => return Decision::Search,
        MiningPolicy::OnTx if !has_transactions => Decision::Wait,
        MiningPolicy::OnTx => Decision::Search,
        MiningPolicy::Auto if has_transactions || is_due => Decision::Search,
        MiningPolicy::Interval if is_due => search_if_asked_since(work, due),
        MiningPolicy::Auto | MiningPolicy::Interval => Decision::WaitUntil(due),
    };
    let mut ahead = work.ahead_of_clock(situation.now);
    if has_transactions && follows_mempool(policy) && work.difficulty() != Difficulty::Adjusting {
        ahead = ahead.saturating_sub(MAX_LEAD);
    }
    match wanted {
        Decision::Search if !ahead.is_zero() => Decision::WaitUntil(situation.now + ahead),
        other => other,
    }
}

fn search_if_asked_since(work: &Work, since: Instant) -> Decision {
    if work.asked() >= since {
        Decision::Search
    } else {
        Decision::Refresh(since)
    }
}

#[cfg(test)]
mod tests {
    use synod_api::node::Template;

    use super::*;
    use crate::work::Times;
    use crate::work::tests::template;

    const BLOCK_TIME: Duration = Duration::from_secs(5);
    const EVERY: [MiningPolicy; 4] = [
        MiningPolicy::Auto,
        MiningPolicy::Interval,
        MiningPolicy::OnTx,
        MiningPolicy::Manual,
    ];

    /// A test case: a template that arrives `waited` after the tip changed.
    struct Case {
        difficulty: Difficulty,
        template: Template,
        waited: Duration,
        /// How long ago the node was asked for the template.
        age: Duration,
        /// How long ago a block was asked for.
        requested: Option<Duration>,
    }

    impl Case {
        /// Creates a case on a chain with trivial difficulty, like regtest.
        fn free(template: Template, waited: Duration) -> Self {
            Self {
                difficulty: Difficulty::Trivial,
                template,
                waited,
                age: Duration::ZERO,
                requested: None,
            }
        }

        /// Returns the decision, and when the tip changed.
        fn decide(&self, policy: MiningPolicy) -> (Decision, Instant) {
            let tip_since = Instant::now();
            let now = tip_since + self.waited;
            let before = |age: Duration| now.checked_sub(age).expect("the machine ran longer");
            let times = Times {
                asked: before(self.age),
                received: now,
            };
            let work =
                Work::new(self.template.clone(), times, self.difficulty).expect("a template");
            let situation = PolicyInput {
                policy,
                block_time: BLOCK_TIME,
                jitter: 0.5,
                requested: self.requested.map(before),
                tip_since,
                now,
            };
            (decide(&work, &situation), tip_since)
        }
    }

    fn at(height: u32, transaction_count: u32) -> Template {
        Template {
            height,
            transaction_count,
            ..template()
        }
    }

    #[test]
    fn the_first_101_blocks_come_at_once_where_bits_is_the_limit() {
        for policy in [
            MiningPolicy::Auto,
            MiningPolicy::Interval,
            MiningPolicy::OnTx,
        ] {
            let decision = |template| Case::free(template, Duration::ZERO).decide(policy).0;
            assert_eq!(decision(at(101, 0)), Decision::Search);
            assert_ne!(decision(at(102, 0)), Decision::Search);
            let hard = Template {
                bits_is_limit: false,
                ..at(101, 0)
            };
            assert_ne!(decision(hard), Decision::Search);
        }
        let manual = Case::free(at(1, 0), Duration::ZERO).decide(MiningPolicy::Manual);
        assert_eq!(manual.0, Decision::Wait);
    }

    #[test]
    fn interval_waits_for_the_block_time_whatever_waits() {
        for transactions in [0, 1] {
            for difficulty in [
                Difficulty::Trivial,
                Difficulty::Capped,
                Difficulty::Adjusting,
            ] {
                let mut case = Case::free(at(200, transactions), Duration::from_secs(1));
                case.difficulty = difficulty;
                let (early, since) = case.decide(MiningPolicy::Interval);
                assert_eq!(early, Decision::WaitUntil(since + BLOCK_TIME));
                case.waited = BLOCK_TIME;
                assert_eq!(case.decide(MiningPolicy::Interval).0, Decision::Search);
            }
        }
    }

    #[test]
    fn the_block_of_an_interval_has_the_payments_of_the_last_moment() {
        let mut case = Case::free(at(200, 0), BLOCK_TIME + Duration::from_secs(1));
        case.age = Duration::from_secs(2);
        let (decision, since) = case.decide(MiningPolicy::Interval);
        assert_eq!(decision, Decision::Refresh(since + BLOCK_TIME));
    }

    #[test]
    fn auto_searches_always_where_blocks_cost_work() {
        for transactions in [0, 1] {
            let mut case = Case::free(at(200, transactions), Duration::ZERO);
            case.difficulty = Difficulty::Adjusting;
            assert_eq!(case.decide(MiningPolicy::Auto).0, Decision::Search);
        }
    }

    #[test]
    fn auto_keeps_the_block_time_by_waiting_where_the_difficulty_is_capped() {
        let mut case = Case::free(at(200, 1), Duration::ZERO);
        case.difficulty = Difficulty::Capped;
        let (early, since) = case.decide(MiningPolicy::Auto);
        assert_eq!(early, Decision::WaitUntil(since + BLOCK_TIME / 2));
        case.waited = BLOCK_TIME / 2;
        assert_eq!(case.decide(MiningPolicy::Auto).0, Decision::Search);
    }

    #[test]
    fn auto_mines_for_a_payment_or_after_the_block_time_where_blocks_cost_nothing() {
        let auto = |transactions, waited| {
            Case::free(at(200, transactions), waited).decide(MiningPolicy::Auto)
        };
        let (waiting, since) = auto(0, Duration::from_secs(1));
        assert_eq!(waiting, Decision::WaitUntil(since + BLOCK_TIME));
        assert_eq!(auto(0, BLOCK_TIME).0, Decision::Search);
        assert_eq!(auto(1, Duration::ZERO).0, Decision::Search);
    }

    #[test]
    fn on_tx_and_manual_wait_for_what_they_are_named_after() {
        let long = Duration::from_secs(1_000_000);
        let decision = |policy, transactions, waited| {
            Case::free(at(200, transactions), waited).decide(policy).0
        };
        assert_eq!(decision(MiningPolicy::OnTx, 0, long), Decision::Wait);
        assert_eq!(
            decision(MiningPolicy::OnTx, 1, Duration::ZERO),
            Decision::Search
        );
        assert_eq!(decision(MiningPolicy::Manual, 1, long), Decision::Wait);
    }

    #[test]
    fn a_block_on_request_has_what_the_mempool_had_at_the_request() {
        for policy in EVERY {
            let mut case = Case::free(at(200, 0), Duration::from_secs(2));
            case.requested = Some(Duration::from_secs(1));
            assert_eq!(case.decide(policy).0, Decision::Search);
            case.age = Duration::from_secs(1);
            assert_eq!(case.decide(policy).0, Decision::Search);
            case.age += Duration::from_millis(1);
            let (old, since) = case.decide(policy);
            assert_eq!(old, Decision::Refresh(since + Duration::from_secs(1)));
        }
    }

    #[test]
    fn payments_drive_header_times_at_most_five_minutes_into_the_future() {
        let early = |height| Template {
            min_time: 2303,
            ..at(height, 1)
        };
        for policy in [MiningPolicy::Auto, MiningPolicy::OnTx] {
            let at_limit = Template {
                min_time: 2300,
                ..at(200, 1)
            };
            let decision = Case::free(at_limit, Duration::ZERO).decide(policy).0;
            assert_eq!(decision, Decision::Search);
            let (waiting, since) = Case::free(early(200), Duration::ZERO).decide(policy);
            assert_eq!(waiting, Decision::WaitUntil(since + Duration::from_secs(3)));
            let first = Case::free(early(50), Duration::ZERO).decide(policy);
            assert_eq!(first.0, Decision::Search);
        }
        let empty = Template {
            min_time: 2003,
            ..at(200, 0)
        };
        let (waiting, since) = Case::free(empty, BLOCK_TIME).decide(MiningPolicy::Auto);
        let due = since + BLOCK_TIME + Duration::from_secs(3);
        assert_eq!(waiting, Decision::WaitUntil(due));
        let mut hard = Case::free(early(200), Duration::ZERO);
        hard.difficulty = Difficulty::Adjusting;
        assert_eq!(hard.decide(MiningPolicy::Auto).0, Decision::Search);
    }
}
